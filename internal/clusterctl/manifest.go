package clusterctl

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/redwingdb/redwing/internal/disk"
	"github.com/redwingdb/redwing/internal/persist"
	"github.com/redwingdb/redwing/internal/persist/rdb"
	"github.com/redwingdb/redwing/internal/replication"
	"github.com/redwingdb/redwing/internal/slots"
)

// A backup is a folder with an RDB per shard and a manifest, which is written last. Without the
// manifest the backup is incomplete.
const (
	manifestName   = "manifest.json"
	manifestFormat = 1
	// maxManifest bounds the size of a manifest.
	maxManifest = 64 << 20
)

// ErrDamaged is returned when a backup does not match its manifest or has none.
var ErrDamaged = errors.New("the backup is damaged")

// Manifest describes a backup.
type Manifest struct {
	Format  int           `json:"format"`
	Cluster string        `json:"cluster_id"`
	Created time.Time     `json:"created"` // when the last file was complete
	Version string        `json:"redwing_version"`
	Shards  []ShardBackup `json:"shards"`
}

// ShardBackup is the file of one shard. Its data is of one instant, which differs between shards.
type ShardBackup struct {
	Shard  string `json:"shard"`
	File   string `json:"file"` // name in the folder
	Bytes  int64  `json:"bytes"`
	SHA256 string `json:"sha256"` // hexadecimal
	Keys   int64  `json:"keys"`
	// Databases: the keys are in the first ones. 0: in database 0.
	Databases int    `json:"databases,omitempty"`
	Slots     string `json:"slot_ranges"` // separated by spaces
	From      string `json:"from"`        // address of the member that was read
	// ReplID, Offset and Term are the position of the data in the shard's stream.
	ReplID string `json:"repl_id"`
	Offset int64  `json:"offset"`
	Term   uint64 `json:"term"`

	// FormerSlots is the name of Slots in the oldest backups.
	FormerSlots string `json:"slots,omitempty"`
}

// Keys returns the number of keys of all shards.
func (m *Manifest) Keys() (n int64) {
	for i := range m.Shards {
		n += m.Shards[i].Keys
	}
	return n
}

// databases returns how many databases a cluster needs for the backup.
func (m *Manifest) databases() int {
	n := 1
	for i := range m.Shards {
		n = max(n, m.Shards[i].Databases)
	}
	return n
}

// keysOf returns the number of keys of a file.
func (m *Manifest) keysOf(file string) int64 {
	for i := range m.Shards {
		if m.Shards[i].File == file {
			return m.Shards[i].Keys
		}
	}
	return 0
}

// Bytes returns the length of all files.
func (m *Manifest) Bytes() (n int64) {
	for i := range m.Shards {
		n += m.Shards[i].Bytes
	}
	return n
}

// ReadManifest reads the manifest of the backup in dir. It returns ErrDamaged if there is no valid
// one.
func ReadManifest(fsys disk.FS, dir string) (*Manifest, error) {
	f, err := fsys.OpenFile(filepath.Join(dir, manifestName), os.O_RDONLY, 0)
	if errors.Is(err, fs.ErrNotExist) {
		if _, err := fsys.Stat(dir); err != nil {
			return nil, err
		}
		return nil, fmt.Errorf("%w: %s has no %s: it does not hold a complete backup", ErrDamaged, dir, manifestName)
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	m := &Manifest{}
	dec := json.NewDecoder(io.LimitReader(f, maxManifest))
	if err := dec.Decode(m); err != nil {
		return nil, fmt.Errorf("%w: %s: %w", ErrDamaged, manifestName, err)
	}
	for i := range m.Shards {
		s := &m.Shards[i]
		s.Slots, s.FormerSlots = cmp.Or(s.Slots, s.FormerSlots), ""
	}
	return m, m.check()
}

// check returns an error for a manifest that this tool cannot have written.
func (m *Manifest) check() error {
	if m.Format != manifestFormat {
		return fmt.Errorf("%s has format %d, this clusterctl reads format %d", manifestName, m.Format, manifestFormat)
	}
	if len(m.Shards) == 0 {
		return fmt.Errorf("%w: %s names no file", ErrDamaged, manifestName)
	}
	var all slots.Set
	for i := range m.Shards {
		s := &m.Shards[i]
		if s.File == "" || s.File != filepath.Base(s.File) || s.File == "." || s.File == ".." {
			return fmt.Errorf("%w: %s names the file %q", ErrDamaged, manifestName, s.File)
		}
		set, err := slots.ParseSet(s.Slots)
		if err != nil {
			return fmt.Errorf("%w: %s: %w", ErrDamaged, manifestName, err)
		}
		if all.Intersects(&set) {
			return fmt.Errorf("%w: %s: two shards own the same slots", ErrDamaged, manifestName)
		}
		all.Union(&set)
	}
	if n := all.Len(); n != slots.Count {
		return fmt.Errorf("%w: %s covers %d of %d slots", ErrDamaged, manifestName, n, slots.Count)
	}
	return nil
}

// write writes the manifest to dir.
func (m *Manifest) write(fsys disk.FS, dir string) error {
	path := filepath.Join(dir, manifestName)
	return disk.Replace(fsys, path, manifestName+".part", 0o600, func(f disk.File) error { return PrintJSON(f, m) })
}

// rdbScan reads an RDB, and counts and hashes its bytes.
type rdbScan struct {
	sum       hash.Hash
	bytes     int64
	rdb       *rdb.Reader
	src       *bufio.Reader
	identity  replication.Identity
	keys      int64
	databases int      // the first ones have all keys so far
	libraries [][]byte // texts of the function libraries
}

// newRDBScan returns a scan of src. The bytes are also written to copy if that is not nil.
func newRDBScan(src io.Reader, copy io.Writer) *rdbScan {
	s := &rdbScan{sum: sha256.New()}
	s.src = bufio.NewReaderSize(readerFunc(func(b []byte) (int, error) {
		n, err := src.Read(b)
		if n > 0 {
			s.bytes += int64(n)
			s.sum.Write(b[:n]) // it never fails (hash.Hash)
			if copy != nil {
				if _, werr := copy.Write(b[:n]); werr != nil {
					return n, werr
				}
			}
		}
		return n, err
	}), 256<<10)
	s.rdb = rdb.NewReader(s.src, rdb.ReaderOptions{MaxDB: maxDB, MaxString: maxString})
	return s
}

// maxDB is the highest database that a node can have.
const maxDB = 1<<16 - 1

// maxString bounds the length of one string in an RDB.
const maxString = 4 << 30

type readerFunc func(b []byte) (int, error)

func (f readerFunc) Read(b []byte) (int, error) { return f(b) }

// next moves to the next key, whose value can be read from s.rdb. It returns false at the end.
func (s *rdbScan) next() (bool, error) {
	for {
		ev, err := s.rdb.Next()
		if err != nil {
			return false, err
		}
		switch ev {
		case rdb.EventKey:
			s.keys++
			s.databases = max(s.databases, s.rdb.Key.DB+1)
			return true, nil
		case rdb.EventAux:
			if s.rdb.Aux.Name == persist.AuxIdentity {
				s.identity, _ = replication.ParseIdentity(s.rdb.Aux.Value) // unknown in an RDB of another server
			}
		case rdb.EventFunction:
			s.libraries = append(s.libraries, bytes.Clone(s.rdb.Function))
		case rdb.EventEnd:
			if _, err := s.src.ReadByte(); !errors.Is(err, io.EOF) {
				return false, errors.Join(fmt.Errorf("%w: bytes after the end of the RDB", rdb.ErrFormat), err)
			}
			return false, nil
		}
	}
}

// all reads up to the end. It calls progress from time to time.
func (s *rdbScan) all(ctx context.Context, progress func(bytes, keys int64)) error {
	for {
		more, err := s.next()
		if err != nil || !more {
			progress(s.bytes, s.keys)
			return err
		}
		if s.keys%1024 == 0 {
			progress(s.bytes, s.keys)
			if ctx.Err() != nil {
				return fmt.Errorf("interrupted: %w", ctx.Err())
			}
		}
	}
}

func (s *rdbScan) sha256() string { return hex.EncodeToString(s.sum.Sum(nil)) }

// VerifyBackup reads all files of the backup in dir and compares them with the manifest: length,
// checksum, validity of the RDB, number of keys.
func VerifyBackup(ctx context.Context, fsys disk.FS, dir string, pr Progress) (*Manifest, error) {
	m, err := ReadManifest(fsys, dir)
	if err != nil {
		return nil, err
	}
	total, before := m.Bytes(), int64(0)
	var errs []error
	for i := range m.Shards {
		s := &m.Shards[i]
		err := s.verify(ctx, fsys, dir, func(bytes, _ int64) {
			pr.Copied(share64(before+bytes, total), fmt.Sprintf("%s of %s of the backup checked", bytesText(before+bytes), bytesText(total)))
		})
		if err != nil {
			errs = append(errs, err)
		}
		before += s.Bytes
	}
	pr.Done()
	return m, errors.Join(errs...)
}

func share64(done, total int64) float64 { return float64(done) / float64(max(1, total)) }

func (s *ShardBackup) verify(ctx context.Context, fsys disk.FS, dir string, progress func(bytes, keys int64)) error {
	f, err := fsys.OpenFile(filepath.Join(dir, s.File), os.O_RDONLY, 0)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	defer f.Close()
	if info, err := f.Stat(); err != nil {
		return err
	} else if info.Size() != s.Bytes {
		return fmt.Errorf("%w: %s has %d bytes, the manifest says %d", ErrDamaged, s.File, info.Size(), s.Bytes)
	}
	sc := newRDBScan(f, nil)
	err = sc.all(ctx, progress)
	if ctx.Err() != nil {
		return err
	}
	if _, more := io.Copy(io.Discard, sc.src); more != nil { // the checksum covers the whole file
		return more
	}
	switch {
	case sc.sha256() != s.SHA256:
		return fmt.Errorf("%w: the checksum of %s is not that of the manifest", ErrDamaged, s.File)
	case err != nil:
		return fmt.Errorf("%w: %s: %w", ErrDamaged, s.File, err)
	case sc.keys != s.Keys:
		return fmt.Errorf("%w: %s has %d keys, the manifest says %d", ErrDamaged, s.File, sc.keys, s.Keys)
	}
	return nil
}
