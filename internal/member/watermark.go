package member

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"

	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/disk"
	"github.com/redwingdb/redwing/internal/failover"
)

// watermarkBytes is the length of the text in watermark.json. It is fixed, so that one write replaces
// the whole file.
const watermarkBytes = 160

// watermarks keeps this node's failover.Watermark: the evidence by which the leader of the log tells
// a copy that has every write from one that has not.
//
// The data path pays nothing for it. The node samples its position and its count of writes ten times a
// second, and at each snapshot point. The first write after a snapshot point causes a sample at once,
// because it is the one that makes the file outdated.
//
// The file is not synced. After a power failure it may be older than it was, like any Watermark.
type watermarks struct {
	c     *Cluster
	wakes chan struct{} // capacity 1
	// stated is the result of current; it is loaded from the file at first.
	stated atomic.Pointer[failover.Watermark]

	mu struct {
		sync.Mutex
		begun   bool   // the data are loaded
		term    uint64 // the last term in which this run was the primary; 0: none
		sampler failover.Sampler
		forFile failover.Watermark
	}
}

func (w *watermarks) path() string { return filepath.Join(directory(w.c.o.Config), "watermark.json") }

// open reads the Watermark of an earlier run. A damaged file is as good as none.
func (w *watermarks) open(c *Cluster) {
	w.c, w.wakes = c, make(chan struct{}, 1)
	switch mark, err := readWatermark(c.o.Disk, w.path()); {
	case err == nil:
		w.stated.Store(mark)
	case !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ENOTDIR): // without its folder the node does not start
		c.log.Warn("watermark not read", zap.String("file", w.path()), zap.Error(err))
	}
}

func readWatermark(fsys disk.FS, path string) (*failover.Watermark, error) {
	f, err := fsys.OpenFile(path, os.O_RDONLY, 0)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, 2*watermarkBytes))
	if err != nil {
		return nil, err
	}
	text, sealed, err := disk.Unseal(text)
	if err != nil || !sealed {
		return nil, disk.ErrDamaged
	}
	mark := new(failover.Watermark)
	return mark, json.Unmarshal(text, mark)
}

// current returns failover.Progress.Watermark.
func (w *watermarks) current() *failover.Watermark { return w.stated.Load() }

// begin takes the first sample. The writes that loading has counted are no new ones.
func (w *watermarks) begin() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.mu.begun, w.mu.sampler = true, failover.NewSampler(w.position(), w.c.o.Keyspace.Writes(), w.stated.Load())
}

// forget forgets the writes so far: the history that replaces them may not have them.
func (w *watermarks) forget() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.mu.sampler = failover.NewSampler(failover.Position{}, w.c.o.Keyspace.Writes(), nil)
}

// takeOver begins the Watermarks of a term in which this run is the primary. before is the position of its data.
func (w *watermarks) takeOver(term uint64, before failover.Position) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.mu.term = term
	w.mu.sampler.TakeOver(before)
	w.sampleLocked()
	w.c.o.Keyspace.SignalNextWrite(w.wakes)
}

// atSnapshotPoint takes a sample for a file that is begun now. REQUIRES: all shards locked.
func (w *watermarks) atSnapshotPoint() {
	w.sample()
	w.c.o.Keyspace.SignalNextWrite(w.wakes)
}

func (w *watermarks) position() failover.Position {
	p := w.c.data.Replication.Progress()
	return failover.Position{Term: p.Term, Offset: p.Offset}
}

func (w *watermarks) sample() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.mu.begun {
		w.sampleLocked()
	}
}

// sampleLocked REQUIRES: w.mu held.
func (w *watermarks) sampleLocked() {
	c, m := w.c, &w.mu
	// A write is counted before its effects are appended. The position is read first, so a write that is
	// not counted yet ends after it.
	now := w.position()
	writes := c.o.Keyspace.Writes()
	if m.sampler.Written(writes) && !c.data.Replication.IsReplica() {
		now.Offset = max(now.Offset, c.o.Effects.CountUnlogged())
	}
	m.sampler.Sample(now, writes)
	if m.term == 0 || c.primaryTerm.Load() != m.term {
		return
	}
	acked, confirmed := m.sampler.Positions(w.acknowledged, c.sync.confirmedUpTo)
	// Staged keys count: the commit of their move may be in the log already.
	mark := failover.Watermark{Term: m.term, Position: acked, NoKeys: c.o.Keyspace.Staged() == 0 && c.o.Keyspace.Keys() == 0}
	if mark != m.forFile {
		m.forFile = mark
		select {
		case w.wakes <- struct{}{}:
		default:
		}
	}
	if mark.Position = confirmed; w.stated.Load() == nil || *w.stated.Load() != mark {
		stated := mark
		w.stated.Store(&stated)
	}
}

// acknowledged reports whether a write that ends at offset may have been acknowledged. With appendfsync
// always that needs the disk, so a file without the write lacks nothing.
func (w *watermarks) acknowledged(offset int64) bool {
	synced, on := w.c.o.Rewrites.File().Synced()
	return !on || synced >= offset || w.c.o.Config.AppendFsync.Get() != "always"
}

// run writes the file whenever the Watermark has changed, until ctx ends.
func (w *watermarks) run(ctx context.Context) {
	var written failover.Watermark
	failing := false
	for ended := false; !ended; {
		select {
		case <-ctx.Done():
			ended = true
			w.sample()
		case <-w.wakes:
		}
		w.mu.Lock()
		if w.mu.begun && w.mu.forFile == written { // woken by a write
			w.sampleLocked()
		}
		mark := w.mu.forFile
		w.mu.Unlock()
		if mark == written {
			continue
		}
		err := w.write(mark)
		if err != nil && !failing {
			w.c.log.Warn("watermark not written", zap.Error(err))
		}
		written, failing = mark, err != nil
	}
}

func (w *watermarks) write(mark failover.Watermark) error {
	text, err := json.Marshal(mark)
	if err != nil {
		return err
	}
	f, err := w.c.o.Disk.OpenFile(w.path(), os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(disk.Seal(fmt.Appendf(nil, "%-*s\n", watermarkBytes-1, text)))
	return errors.Join(err, f.Close())
}
