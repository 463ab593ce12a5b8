package persist

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/disk"
	"github.com/redwingdb/redwing/internal/engine"
	"github.com/redwingdb/redwing/internal/persist/rdb"
	"github.com/redwingdb/redwing/internal/resp"
	"github.com/redwingdb/redwing/internal/slots"
)

// syncBytes is how much is written between two syncs, as in Redis. So the last sync has
// little left to write.
const syncBytes = 4 << 20

// WriteOptions are the settings of Write and WriteFile.
type WriteOptions struct {
	// Version is the RDB version: rdb.Version to rdb.VersionLatest, or rdb.VersionValkey.
	// 0: rdb.Version, or in a file the latest if the data needs it.
	Version            int
	Compress, Checksum bool
	// AOFBase: the file is the base of an append-only file.
	AOFBase bool
	// Position is written to the file, as far as it is known.
	Position Position
	// Libraries are the sources of the function libraries.
	Libraries [][]byte
	// AlwaysIdle writes access times under every eviction policy. Otherwise they are
	// written only if the policy uses them, as in Redis.
	AlwaysIdle bool
	// NoSync disables the sync every few MiB (rdb-save-incremental-fsync no).
	NoSync bool
	// KeyDelay is the pause after each key (rdb-key-save-delay).
	KeyDelay time.Duration
	// NowMillis is the Unix time in the file's header. 0: now.
	NowMillis int64
	// Progress, if set, is called after each batch, with its number of keys.
	Progress func(keys int)
}

// Written is the result of Write and WriteFile.
type Written struct {
	Keys, Bytes int64
	Version     int
}

// Write writes a snapshot of ks as an RDB. It reads snap to its end; the caller closes it.
// Encoding and writing happen without locks. If ctx ends, Write returns its error.
func Write(ctx context.Context, w io.Writer, ks *engine.Keyspace, snap *engine.Snapshot, o WriteOptions) (Written, error) {
	out, n, err := write(ctx, w, ks, snap, o, false)
	if err != nil {
		return Written{}, err
	}
	return Written{Keys: n, Bytes: out.Written(), Version: max(o.Version, rdb.Version)}, nil
}

// WriteFile is Write to an empty file. Afterwards the file is complete but not synced. The
// caller closes f.
func WriteFile(ctx context.Context, f disk.File, ks *engine.Keyspace, snap *engine.Snapshot, o WriteOptions) (Written, error) {
	var w io.Writer = f
	if !o.NoSync {
		w = &syncingWriter{f: f}
	}
	out, n, err := write(ctx, w, ks, snap, o, o.Version == 0)
	if err != nil {
		return Written{}, err
	}
	done := Written{Keys: n, Bytes: out.Written(), Version: max(o.Version, rdb.Version)}
	if header := out.Header(); header != nil {
		done.Version = rdb.VersionLatest
		if _, err := f.Seek(0, io.SeekStart); err != nil {
			return Written{}, err
		}
		if _, err := f.Write(header); err != nil {
			return Written{}, err
		}
		if _, err := f.Seek(0, io.SeekEnd); err != nil {
			return Written{}, err
		}
	}
	return done, nil
}

// write writes the RDB and returns its closed writer.
func write(ctx context.Context, w io.Writer, ks *engine.Keyspace, snap *engine.Snapshot, o WriteOptions, raise bool) (out *rdb.Writer, keys int64, err error) {
	if o.Version == 0 {
		o.Version = rdb.Version
	}
	if o.NowMillis == 0 {
		o.NowMillis = time.Now().UnixMilli()
	}
	throttle, staged := newThrottle(), snap.StagedSlots()
	out = rdb.NewWriter(&throttledWriter{ctx, w, throttle}, rdb.WriterOptions{
		Version: o.Version, Compress: o.Compress, Checksum: o.Checksum,
		Sizes: func(db int) (uint64, uint64) { return uint64(ks.Len(db)), uint64(ks.Expires(db)) },
	})
	if err := writeHeader(out, ks, staged, &o); err != nil {
		return nil, 0, err
	}
	policy := ks.Eviction().Policy
	saver := EntryWriter{
		Out: out, Version: o.Version, Raise: raise, NowMillis: o.NowMillis, Freq: policy.LFU(),
		Idle: o.AlwaysIdle || policy == engine.AllKeysLRU || policy == engine.VolatileLRU,
	}
	var batch engine.Batch
	for {
		if err := ctx.Err(); err != nil {
			return nil, 0, err
		}
		err := snap.Next(&batch)
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, 0, err
		}
		n := 0
		err = batch.Each(func(e engine.Entry) error {
			if staged != nil && staged.Has(e.Slot) {
				if e.DB == ks.VisibleDB(e.DB) {
					return nil // attaching the slot drops this key, and a staged one may have its name
				}
				e.DB = ks.VisibleDB(e.DB)
			}
			n++
			return saver.Write(&e)
		})
		if err != nil {
			return nil, 0, err
		}
		keys += int64(n)
		throttle.pause()
		if o.Progress != nil {
			o.Progress(n)
		}
		if err := clock.Sleep(ctx, time.Duration(n)*o.KeyDelay); err != nil {
			return nil, 0, err
		}
	}
	if err := out.Close(); err != nil {
		return nil, 0, err
	}
	return out, keys, ctx.Err()
}

// throttledWriter pauses after each write and fails when ctx ends. This matters for big
// values, which are written at once.
type throttledWriter struct {
	ctx      context.Context
	w        io.Writer
	throttle *throttle
}

func (e *throttledWriter) Write(b []byte) (int, error) {
	if err := e.ctx.Err(); err != nil {
		return 0, err
	}
	n, err := e.w.Write(b)
	e.throttle.pause()
	return n, err
}

// writeHeader writes everything before the keys, in the order of Redis.
func writeHeader(out *rdb.Writer, ks *engine.Keyspace, staged *slots.Set, o *WriteOptions) error {
	fields := [][2]string{
		{auxVersion, resp.RedisVersion},
		{auxBits, "64"},
		{auxCTime, strconv.FormatInt(o.NowMillis/1000, 10)},
		{auxUsedMem, strconv.FormatInt(ks.UsedMemory(), 10)},
	}
	fields = append(fields, o.Position.fields()...)
	if staged != nil {
		fields = append(fields, [2]string{auxStagedSlots, staged.String()})
	}
	base := "0"
	if o.AOFBase {
		base = "1"
	}
	fields = append(fields, [2]string{auxAOFBase, base})
	if o.Position.Identity != "" {
		fields = append(fields, [2]string{AuxIdentity, o.Position.Identity})
	}
	for _, f := range fields {
		if err := out.Aux(f[0], f[1]); err != nil {
			return err
		}
	}
	for _, code := range o.Libraries {
		if err := out.Function(code); err != nil {
			return err
		}
	}
	return nil
}

// syncingWriter syncs a file every syncBytes bytes.
type syncingWriter struct {
	f     disk.File
	since int
}

func (s *syncingWriter) Write(b []byte) (int, error) {
	n, err := s.f.Write(b)
	if err != nil {
		return n, err
	}
	if s.since += n; s.since < syncBytes {
		return n, nil
	}
	s.since = 0
	if err := s.f.Sync(); err != nil {
		return n, fmt.Errorf("sync: %w", err)
	}
	return n, nil
}
