package aof

import (
	"context"
	"errors"
	"math"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/disk"
	"github.com/redwingdb/redwing/internal/effects"
)

// Policy is appendfsync: when written data is synced to disk.
type Policy uint8

const (
	EverySecond Policy = iota
	Always             // before a write is acknowledged
	Never              // when the system does it
)

// State is the state of an AOF.
//
//	Off --Rewrite--> Starting --base written--> On --Close--> Off
//	          ^          |                       |
//	          |          v error                 | failed write or fsync, or reader dropped by the log
//	          '------- Broken <------------------'
type State uint8

const (
	Off      State = iota
	Starting       // writing an increment whose base is not complete yet
	On
	Broken // nothing is written and the files do not change until a rewrite
)

var (
	// ErrBusy is returned by Rewrite while another rewrite is running.
	ErrBusy = errors.New("aof: a rewrite is under way")
	// ErrOff is returned while the AOF is not on.
	ErrOff = errors.New("aof: nothing is written")
	// ErrClosed is returned by Rewrite if the AOF was closed while it ran.
	ErrClosed = errors.New("aof: closed")
)

// Stream is a position in the effect log.
type Stream struct {
	Offset   int64
	DB       int    // database that the stream has selected; -1: the next effect selects one
	Identity string // where the effects were written, "" outside of a cluster
}

// Snapshot is the data set at the snapshot point.
type Snapshot interface {
	// Write writes the data set to f.
	Write(f disk.File) error
	// Commands reports whether Write uses a CommandBase. Otherwise it writes an RDB.
	Commands() bool
	Close()
}

// Options are the dependencies and settings of an AOF.
type Options struct {
	FS   disk.FS
	Dir  string // folder of the node's files (dir)
	Sub  string // folder in Dir (appenddirname)
	Name string // appendfilename
	Log  *effects.Log

	// Policy, NoSyncOnRewrite, Timestamps and KeepHistory are appendfsync,
	// no-appendfsync-on-rewrite, aof-timestamp-enabled and aof-disable-auto-gc. They are
	// called whenever the value is needed.
	Policy          func() Policy
	NoSyncOnRewrite func() bool
	Timestamps      func() bool
	KeepHistory     func() bool
	// Saving reports whether a snapshot is being written to disk. It is for
	// NoSyncOnRewrite.
	Saving func() bool

	// TakeSnapshot takes a snapshot. At the snapshot point, with all data shards locked, it
	// calls at with the position of the log. A request that changes no data may follow in
	// the log. ctx ends Write.
	TakeSnapshot func(ctx context.Context, at func(Stream) error) (Snapshot, error)
	// Changed is called after each state change, with the offset up to which effects are on
	// disk. The AOF's lock is held, so it must not block.
	Changed func(s State, synced int64)
	// Synced is called when the log is on disk up to offset, or when NoSyncOnRewrite allows
	// to treat it as synced. The AOF's lock is held, so it must not block.
	Synced func(offset int64)

	// Waited, if not nil, is told how long clients waited for a sync, with the policy Always.
	Waited func(time.Duration)
	// LagBytes is how far the file may be behind the log before writes must wait. 0: 64
	// MiB.
	LagBytes int64
	// Clock is for everysec. nil: the system's.
	Clock  clock.Clock
	Logger *zap.Logger
}

const (
	defaultLag = 64 << 20
	// maxLagFactor times LagBytes is the lag at which the log drops the file's reader.
	// Replica streams and expiry do not wait, so the lag may exceed LagBytes.
	maxLagFactor = 8
)

// AOF is the append-only file of a node. Its methods may be called from any goroutine.
type AOF struct {
	o   Options
	log *zap.Logger

	state        atomic.Int32 // State; changed with mu held
	written      atomic.Int64 // log offset up to which the file is written; MaxInt64: nothing waits for it
	waiting      atomic.Bool  // there are waiters
	failure      atomic.Pointer[error]
	syncing      atomic.Bool // an fsync is running
	delayed      atomic.Int64
	bufferBytes  atomic.Int64
	currentBytes atomic.Int64 // size of the current increment
	olderBytes   atomic.Int64 // size of the files before it
	rewriteBytes atomic.Int64 // size of all files after the last rewrite, or at start
	rewriting    atomic.Bool  // a rewrite is running
	rewrites     atomic.Int64 // successful ones
	replaced     atomic.Bool  // the data set was replaced, and the new base is not complete yet
	lastSynced   atomic.Int64 // synced when the state was last On

	// files guards the manifest. Lock order: files -> mu.
	files struct {
		sync.Mutex
		manifest *Manifest
		// The last numbers used. A process uses none twice: after a failed write of a
		// manifest it is unknown whether the manifest names the file.
		baseSeq, incrSeq int64
	}
	writer atomic.Pointer[writer] // nil: none; changed with mu held
	synced atomic.Int64           // log offset up to which effects are on disk; changed with mu held
	mu     struct {
		sync.Mutex
		rotation *rotation
		waiters  []func()
		changed  chan struct{} // closed when synced or the state changes; nil: nothing waits
	}
}

// rotation is a request to start a new increment at an offset of the log.
type rotation struct {
	offset int64
	done   chan error
}

// New returns an AOF that is off.
func New(o Options) *AOF {
	if o.LagBytes <= 0 {
		o.LagBytes = defaultLag
	}
	if o.Clock == nil {
		o.Clock = clock.Real{}
	}
	if o.Logger == nil {
		o.Logger = zap.NewNop()
	}
	a := &AOF{o: o, log: o.Logger.Named("aof")}
	a.written.Store(math.MaxInt64)
	a.files.manifest = &Manifest{}
	return a
}

func (a *AOF) dir() string             { return filepath.Join(a.o.Dir, a.o.Sub) }
func (a *AOF) path(name string) string { return filepath.Join(a.o.Dir, a.o.Sub, name) }
func (a *AOF) State() State            { return State(a.state.Load()) }

// setStateLocked changes the state. REQUIRES: a.mu held.
func (a *AOF) setStateLocked(s State) {
	if a.State() == On {
		a.lastSynced.Store(a.synced.Load())
	}
	a.state.Store(int32(s))
	// Changed comes before writes go on: it is what makes their replies wait for the new file.
	if a.o.Changed != nil {
		a.o.Changed(s, a.synced.Load())
	}
	if s == On || s == Off {
		a.replaced.Store(false)
	}
	a.wakeWaitersLocked()
	a.notifyLocked()
}

// Failure returns the error of the last write or fsync. Until it is nil, no write can be
// acknowledged. It is nil if the AOF is off.
func (a *AOF) Failure() error {
	if p := a.failure.Load(); p != nil {
		return *p
	}
	return nil
}

// Synced returns the log offset up to which effects are on disk. ok is false if the AOF is
// not on. The offset then stays where it was: an increment without its base is of no use. It takes
// no lock.
func (a *AOF) Synced() (offset int64, ok bool) {
	if offset = a.synced.Load(); a.State() == On {
		return offset, true
	}
	return a.lastSynced.Load(), false
}

// AwaitSynced waits until the log is on disk up to offset. It returns an error if the AOF
// is not on or ctx ends.
func (a *AOF) AwaitSynced(ctx context.Context, offset int64) error {
	for {
		a.mu.Lock()
		if a.State() != On {
			a.mu.Unlock()
			return ErrOff
		}
		if a.synced.Load() >= offset {
			a.mu.Unlock()
			return nil
		}
		if a.mu.changed == nil {
			a.mu.changed = make(chan struct{})
		}
		changed := a.mu.changed
		a.mu.Unlock()
		a.Commit(false)
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// writtenPoll is how often AwaitWritten looks at the file.
const writtenPoll = time.Millisecond

// AwaitWritten waits until the log is in the file up to offset, so that it survives the end of the
// process. It returns an error if the AOF is not on or ctx ends.
func (a *AOF) AwaitWritten(ctx context.Context, offset int64) error {
	for {
		a.Commit(true)
		written := a.written.Load()
		switch {
		case a.State() != On:
			return ErrOff
		case written >= offset:
			return nil
		}
		if err := clock.Sleep(ctx, writtenPoll); err != nil {
			return err
		}
	}
}

// notifyLocked wakes the callers of AwaitSynced. REQUIRES: a.mu held.
func (a *AOF) notifyLocked() {
	if a.mu.changed != nil {
		close(a.mu.changed)
		a.mu.changed = nil
	}
}

// Behind reports whether writes must wait because the file is too far behind the log. With Always they
// also wait for the first base after a full sync: a replica that is promoted before could not keep
// them. It costs three atomic loads.
func (a *AOF) Behind() bool {
	return a.o.Log.Offset()-a.written.Load() > a.o.LagBytes || a.replaced.Load() && a.o.Policy() == Always && a.Failure() == nil
}

// AwaitRoom calls wake once when the file has caught up or is closed. If that is so
// already, it returns false and never calls wake. wake must not block.
func (a *AOF) AwaitRoom(wake func()) (waiting bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.waiting.Store(true) // set before the check, so the writer sees the waiter or the caller sees the progress
	if !a.Behind() {
		return false
	}
	a.mu.waiters = append(a.mu.waiters, wake)
	return true
}

// wakeWaitersLocked wakes all waiters of AwaitRoom. REQUIRES: a.mu held.
func (a *AOF) wakeWaitersLocked() {
	a.waiting.Store(false)
	for _, wake := range a.mu.waiters {
		wake()
	}
	a.mu.waiters = nil
}

// Wake makes the writer, and the writes that wait, check the settings.
func (a *AOF) Wake() {
	if a.replaced.Load() {
		a.mu.Lock()
		a.wakeWaitersLocked()
		a.mu.Unlock()
	}
	if w := a.writer.Load(); w != nil {
		w.wakeUp()
	}
}

// Commit must be called before writes are acknowledged. With inPlace it returns when the
// log is written to the file, by this or another caller, so the writes survive the end of
// the process. It does not wait for an fsync or a new increment. With Always it also syncs
// the file if that is faster than waking the writer's goroutine. In all other cases that
// goroutine does the work, at once if a client waits for it. If there is nothing to do,
// Commit costs two atomic loads.
func (a *AOF) Commit(inPlace bool) {
	w := a.writer.Load()
	end := a.o.Log.Offset()
	if w == nil || end <= a.written.Load() {
		return
	}
	always := a.o.Policy() == Always
	switch {
	case always && !w.fastSync.Load(): // the append has woken the goroutine
	case inPlace:
		w.writeInPlace(end, always)
	case always:
		w.wakeUp()
	}
}

// Info is the state of an AOF for INFO and the rewrite policy.
type Info struct {
	State         State
	Rewriting     bool
	Rewrites      int64
	CurrentBytes  int64
	BaseBytes     int64
	BufferBytes   int64
	PendingFsync  bool
	DelayedFsyncs int64
	Failure       error
}

// Info returns the current state.
func (a *AOF) Info() Info {
	return Info{
		State: a.State(), Rewriting: a.rewriting.Load(), Rewrites: a.rewrites.Load(),
		CurrentBytes: a.olderBytes.Load() + a.currentBytes.Load(), BaseBytes: a.rewriteBytes.Load(), BufferBytes: a.bufferBytes.Load(),
		PendingFsync: a.syncing.Load(), DelayedFsyncs: a.delayed.Load(), Failure: a.Failure(),
	}
}

// Close writes and syncs the rest of the log and turns the AOF off.
func (a *AOF) Close() error {
	a.mu.Lock()
	w := a.writer.Load()
	if w != nil {
		w.mu.until = a.o.Log.Offset()
		w.mu.stopping = true
		w.wakeUp()
	}
	a.mu.Unlock()
	if w != nil {
		<-w.done
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	err := a.Failure()
	a.failure.Store(nil)
	a.written.Store(math.MaxInt64)
	a.o.Log.KeepActive(false)
	a.setStateLocked(Off)
	return err
}
