package persist

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"strconv"
	"time"

	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/disk"
	"github.com/redwingdb/redwing/internal/engine"
	"github.com/redwingdb/redwing/internal/persist/rdb"
	"github.com/redwingdb/redwing/internal/slots"
)

// readBytes is the size of the read buffer.
const readBytes = 256 << 10

// ReadOptions are the settings of Read.
type ReadOptions struct {
	Keyspace *engine.Keyspace
	// Owned: the caller owns all shards. Otherwise each part of a value locks its shard.
	Owned bool
	// DropExpired ignores expired keys, as a primary does. A replica keeps them, since its
	// stream will delete them.
	DropExpired bool
	// Staged loads the staged keys of the RDB into the hidden databases; the caller then restores
	// Position.Stages. Otherwise they are loaded like all other keys.
	Staged bool
	// Replace replaces existing keys. Without it they are an error.
	Replace bool
	// MaxString bounds the length of a string, in bytes. 0: no limit, so data that was
	// written with a higher proto-max-bulk-len can be read. Memory grows with the bytes
	// that arrive.
	MaxString int64
	// ValidateOnly reads and validates the RDB and loads nothing. It does not find keys, or
	// elements of big values, that occur twice.
	ValidateOnly bool
	// Copy, if set, receives the bytes of the RDB.
	Copy *bufio.Writer
	// Begin, if set, is called before the first key or library, with the position in the
	// RDB.
	Begin func(Position) error
	// Progress, if set, is called every progressKeys keys.
	Progress func(r *Loaded)
	// KeyDelay is the pause after each key (key-load-delay).
	KeyDelay time.Duration
}

// Loaded is the result of Read.
type Loaded struct {
	Keys    int64 // loaded
	Expired int64 // ignored
	Bytes   int64
	Version int
	// UsedMem is the memory that the writing server used, in bytes.
	UsedMem   int64
	AOFBase   bool
	Position  Position
	Libraries [][]byte
}

// progressKeys is the number of keys between two calls of Progress.
const progressKeys = 256

// Read loads an RDB into a keyspace. It reads exactly the bytes of the RDB from src. An
// error contains the offset in the RDB; a part of the keys may be loaded then.
func Read(ctx context.Context, src *bufio.Reader, o ReadOptions) (Loaded, error) {
	if o.MaxString == 0 {
		o.MaxString = math.MaxInt64
	}
	r := reader{o: o, out: Loaded{Position: NoPosition}}
	r.in = rdb.NewReader(src, rdb.ReaderOptions{MaxString: o.MaxString, MaxDB: o.Keyspace.Databases() - 1, Copy: o.Copy})
	if !o.Owned {
		r.keys.Keyspace = o.Keyspace
	}
	err := r.read(ctx)
	r.out.Bytes, r.out.Version = r.in.Offset(), r.in.Version()
	return r.out, err
}

type reader struct {
	o      ReadOptions
	in     *rdb.Reader
	keys   Loader
	out    Loaded
	begun  bool
	staged *slots.Set // the slots whose keys go to the hidden databases; nil: none
}

func (r *reader) read(ctx context.Context) error {
	for {
		ev, err := r.in.Next()
		if err != nil {
			return err
		}
		if ev == rdb.EventAux {
			if err := r.aux(); err != nil {
				return r.at(err)
			}
			continue
		}
		if !r.begun {
			r.begun = true
			if r.o.Begin != nil {
				if err := r.o.Begin(r.out.Position); err != nil {
					return err
				}
			}
		}
		switch ev {
		case rdb.EventFunction:
			r.out.Libraries = append(r.out.Libraries, append([]byte(nil), r.in.Function...))
		case rdb.EventKey:
			if err := r.key(ctx); err != nil {
				return err
			}
		case rdb.EventEnd:
			return nil
		}
	}
}

// at adds the current offset to an error.
func (r *reader) at(err error) error {
	return fmt.Errorf("rdb at byte %d: %w", r.in.Offset(), err)
}

func (r *reader) aux() error {
	name, value := r.in.Aux.Name, r.in.Aux.Value
	switch name {
	case AuxIdentity, auxStages, auxStagedSlots:
		if r.begun {
			return fmt.Errorf("%w: %s behind the first key", rdb.ErrFormat, name)
		}
		if name == auxStagedSlots && r.o.Staged {
			set, err := slots.ParseSet(value)
			if err != nil {
				return fmt.Errorf("%w: %s: %w", rdb.ErrFormat, name, err)
			}
			r.staged = &set
		}
	case auxUsedMem:
		r.out.UsedMem, _ = strconv.ParseInt(value, 10, 64) // a hint
	case auxAOFBase:
		r.out.AOFBase = value == "1"
	}
	return r.out.Position.setField(name, value, r.o.Keyspace.Databases())
}

func (r *reader) key(ctx context.Context) error {
	k := &r.in.Key
	now := time.Now().UnixMilli()
	if n := r.out.Keys + r.out.Expired; n%progressKeys == 0 {
		if err := ctx.Err(); err != nil {
			return err
		}
		if r.o.Progress != nil {
			r.out.Bytes = r.in.Offset()
			r.o.Progress(&r.out)
		}
	}
	if err := clock.Sleep(ctx, r.o.KeyDelay); err != nil {
		return err
	}
	if r.o.ValidateOnly {
		r.out.Keys++
		return nil // Next validates its value
	}
	if r.o.DropExpired && k.ExpireAt != 0 && k.ExpireAt < now {
		r.out.Expired++
		return nil // Next skips its value
	}
	db := k.DB
	if r.staged != nil && r.staged.Has(slots.Of(k.Key)) {
		db = r.o.Keyspace.StagingDB(db)
	}
	r.keys.Access = r.o.Keyspace.Access(db, now, engine.ModeApply)
	if r.o.Replace {
		r.drop(k.Key)
	}
	if err := r.keys.Load(r.in); err != nil {
		if errors.Is(err, ErrKeyTwice) {
			return r.at(fmt.Errorf("key %.64q: %w", k.Key, err))
		}
		return err
	}
	r.out.Keys++
	return nil
}

// drop deletes a key before it is replaced.
func (r *reader) drop(key []byte) {
	slot := slots.Of(key)
	if !r.o.Owned {
		mask := r.o.Keyspace.Mask(slot)
		r.o.Keyspace.Lock(mask)
		defer r.o.Keyspace.Unlock(mask)
	}
	r.keys.Access.Delete(slot, key)
}

// ReadFile loads an RDB file. An error contains its path and the offset. It is
// fs.ErrNotExist if there is no file.
func ReadFile(ctx context.Context, fsys disk.FS, path string, o ReadOptions) (Loaded, error) {
	f, err := fsys.OpenFile(path, os.O_RDONLY, 0)
	if err != nil {
		return Loaded{}, err
	}
	defer f.Close() // nothing was written
	src := bufio.NewReaderSize(f, readBytes)
	done, err := Read(ctx, src, o)
	if err == nil {
		// Bytes after a checksum are ignored: "redis-cli --rdb -" appends the end marker of
		// the transfer. Versions below 5 have no checksum. For them, more bytes may mean
		// that the version number is damaged and a checksum follows.
		if _, end := src.ReadByte(); !errors.Is(end, io.EOF) && done.Version < 5 {
			err = fmt.Errorf("rdb at byte %d: %w: bytes behind the end", done.Bytes, rdb.ErrFormat)
		}
	}
	if err != nil {
		return done, fmt.Errorf("%s: %w", path, err)
	}
	return done, nil
}
