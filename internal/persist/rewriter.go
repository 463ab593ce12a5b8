package persist

import (
	"context"
	"errors"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/disk"
	"github.com/redwingdb/redwing/internal/effects"
	"github.com/redwingdb/redwing/internal/engine"
	"github.com/redwingdb/redwing/internal/persist/aof"
	"github.com/redwingdb/redwing/internal/persist/rdb"
)

// ErrRetryLater is returned by RewriterOptions.Position if no base can be written now.
var ErrRetryLater = errors.New("persist: the data cannot be written to a base now")

// ErrRewriting is returned while a rewrite is running.
var ErrRewriting = errors.New("persist: the append-only file is being rewritten")

// RewriteSettings may change while the node runs.
type RewriteSettings struct {
	// Enabled is appendonly.
	Enabled bool
	// Policy, NoSyncOnRewrite, Timestamps and KeepHistory are those of aof.Options.
	Policy                                   aof.Policy
	NoSyncOnRewrite, Timestamps, KeepHistory bool
	// GrowPercent and MinBytes are auto-aof-rewrite-percentage and -min-size.
	GrowPercent, MinBytes int64
	// Compress, Checksum, NoSync and KeyDelay are those of WriteOptions, for bases.
	Compress, Checksum, NoSync bool
	// Commands: a base is written as requests, not as an RDB (aof-use-rdb-preamble no).
	Commands bool
	KeyDelay time.Duration
	// ForValkey writes an RDB of rdb.VersionValkey instead of the lowest version that can
	// hold the data.
	ForValkey bool
}

// RewriterOptions are the dependencies and settings of a Rewriter.
type RewriterOptions struct {
	FS disk.FS
	// Dir, Sub and Name are those of aof.Options.
	Dir, Sub, Name string
	Log            *effects.Log
	Keyspace       *engine.Keyspace
	Jobs           *JobLock
	Libraries      Libraries
	// Position is SaverOptions.Position. It returns ErrRetryLater if there is data that a
	// base cannot hold, although the increments contain it. The rewrite is then tried again
	// later.
	Position func() (Position, error)
	// Ready reports whether the data set is complete, so a rewrite may begin. It is called
	// with no shard locked.
	Ready func() bool
	// Settings is called for every write to the file, so it must be cheap.
	Settings func() RewriteSettings
	// Changed, Synced and Waited are those of aof.Options.
	Changed func(s aof.State, synced int64)
	Synced  func(offset int64)
	Waited  func(time.Duration)
	Clock   clock.Clock
	Logger  *zap.Logger
}

// Rewriter manages the append-only file of a node. It turns the file on and off by the
// settings, and rewrites it on request, or when it has grown or is broken.
type Rewriter struct {
	o   RewriterOptions
	log *zap.Logger
	aof *aof.AOF

	ctx    context.Context // ends rewrites
	cancel context.CancelFunc
	wake   chan struct{} // capacity 1

	mu struct {
		sync.Mutex
		policy   rewritePolicy
		closed   bool
		stop     context.CancelFunc // cancels the running rewrite; nil: none is running
		finished chan struct{}      // closed when that rewrite has ended
		since    time.Time
		seconds  int64 // duration of the last one, -1: there was none
		failed   bool  // the last one failed
		begun    int64 // since the start
	}
}

// RewriteStatus is the state of the append-only file and its rewrites.
type RewriteStatus struct {
	aof.Info
	Scheduled    bool
	LastSeconds  int64 // duration of the last rewrite, -1: there was none
	NowSeconds   int64 // duration of the running one so far, -1: none is running
	RewriteError bool  // the last rewrite failed
	Begun        int64
	Failures     int // since the last successful rewrite
}

// NewRewriter returns a Rewriter whose file is off.
func NewRewriter(o RewriterOptions) *Rewriter {
	if o.Clock == nil {
		o.Clock = clock.Real{}
	}
	if o.Logger == nil {
		o.Logger = zap.NewNop()
	}
	r := &Rewriter{o: o, log: o.Logger.Named("aof"), wake: make(chan struct{}, 1)}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	r.mu.seconds = -1
	r.aof = aof.New(aof.Options{
		FS: o.FS, Dir: o.Dir, Sub: o.Sub, Name: o.Name, Log: o.Log,
		Policy:          func() aof.Policy { return o.Settings().Policy },
		NoSyncOnRewrite: func() bool { return o.Settings().NoSyncOnRewrite },
		Timestamps:      func() bool { return o.Settings().Timestamps },
		KeepHistory:     func() bool { return o.Settings().KeepHistory },
		Saving:          func() bool { return o.Jobs.Holder() == JobSave },
		TakeSnapshot:    r.takeSnapshot, Changed: o.Changed, Synced: o.Synced, Waited: o.Waited, Clock: o.Clock, Logger: o.Logger,
	})
	return r
}

// File returns the append-only file.
func (r *Rewriter) File() *aof.AOF { return r.aof }

// base is the snapshot from which a base is written.
type base struct {
	r    *Rewriter
	ctx  context.Context
	snap *engine.Snapshot
	pos  Position

	libraries [][]byte
	commands  bool
}

// takeSnapshot takes the snapshot for a base.
func (r *Rewriter) takeSnapshot(ctx context.Context, at func(aof.Stream) error) (aof.Snapshot, error) {
	b := &base{r: r, ctx: ctx, commands: r.o.Settings().Commands}
	var failed error
	snap, err := r.o.Keyspace.Snapshot(engine.SnapshotOptions{
		DB: -1, DelayWrites: true,
		AtPoint: func() {
			b.libraries = r.o.Libraries.Libraries()
			if b.pos, failed = r.o.Position(); failed == nil {
				failed = at(aof.Stream{Offset: b.pos.Offset, DB: b.pos.StreamDB, Identity: b.pos.Identity})
			}
		},
		Staged: func() bool { return b.pos.Stages != "" },
	})
	if err != nil {
		return nil, err
	}
	b.commands = b.commands && b.pos.Stages == "" // only an RDB can hold staged keys
	if b.snap = snap; failed != nil {
		snap.Close()
		return nil, failed
	}
	return b, nil
}

// Write implements aof.Snapshot.
func (b *base) Write(f disk.File) error {
	set := b.r.o.Settings()
	if b.commands {
		return WriteCommands(b.ctx, f, b.snap, WriteOptions{NoSync: set.NoSync, KeyDelay: set.KeyDelay, Position: b.pos, Libraries: b.libraries})
	}
	version := 0
	if set.ForValkey {
		version = rdb.VersionValkey
	}
	_, err := WriteFile(b.ctx, f, b.r.o.Keyspace, b.snap, WriteOptions{
		Version:  version,
		Compress: set.Compress, Checksum: set.Checksum, NoSync: set.NoSync, KeyDelay: set.KeyDelay, AOFBase: true,
		Position: b.pos, Libraries: b.libraries, NowMillis: b.r.o.Clock.Now().UnixMilli(),
	})
	return err
}

// Commands implements aof.Snapshot.
func (b *base) Commands() bool { return b.commands }

// Close implements aof.Snapshot.
func (b *base) Close() { b.snap.Close() }

// Run turns the file on and off when its settings change, until ctx ends. REQUIRES: the data is
// loaded, and the file was started if it is enabled.
func (r *Rewriter) Run(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-r.wake:
			if r.unwanted() {
				r.turnOff()
			}
			r.startIfDue()
		}
	}
}

// Tick starts a rewrite if one is due. It is called ten times a second, and does not wait for the
// file.
func (r *Rewriter) Tick() {
	if r.unwanted() {
		r.SettingsChanged()
	} else {
		r.startIfDue()
	}
}

// SettingsChanged makes Run apply changed settings soon. It never blocks.
func (r *Rewriter) SettingsChanged() {
	r.aof.Wake()
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// unwanted reports whether the file is on although it is disabled.
func (r *Rewriter) unwanted() bool { return !r.o.Settings().Enabled && r.aof.State() != aof.Off }

func (r *Rewriter) turnOff() {
	r.Cancel()
	if err := r.aof.Close(); err != nil {
		r.log.Warn("append-only file turned off; its last write had failed", zap.Error(err))
	}
}

// startIfDue starts a rewrite if one is due. The first one turns the file on.
func (r *Rewriter) startIfDue() {
	set := r.o.Settings()
	state := r.aof.State()
	if !set.Enabled && state != aof.Off {
		return
	}
	now := r.o.Clock.Now().Unix()
	r.mu.Lock()
	p := &r.mu.policy
	info := r.aof.Info()
	due := p.scheduled || set.Enabled && state == aof.On && grown(info.CurrentBytes, info.BaseBytes, set.GrowPercent, set.MinBytes)
	if due {
		limited, minutes := p.paused(now)
		if minutes > 0 {
			r.log.Warn("rewriting the append-only file has failed repeatedly; retrying later", zap.Int64("minutes", minutes))
		}
		due = !limited
	}
	due = due || set.Enabled && (state == aof.Off || state == aof.Broken) && p.retry(now)
	due = due && r.mu.stop == nil && !r.mu.closed && r.o.Ready()
	r.mu.Unlock()
	if due && r.o.Jobs.TryLock(JobRewrite) {
		_ = r.startBackground() // the node is shutting down
	}
}

// Background is BGREWRITEAOF. It starts a rewrite, or schedules one if wait is set or
// another snapshot is running; started says which. It returns ErrRewriting if a rewrite is
// running.
func (r *Rewriter) Background(wait bool) (started bool, err error) {
	r.mu.Lock()
	if r.mu.stop != nil {
		r.mu.Unlock()
		return false, ErrRewriting
	}
	if wait || !r.o.Jobs.TryLock(JobRewrite) {
		r.mu.policy.requested()
		r.mu.Unlock()
		return false, nil
	}
	r.mu.Unlock()
	return true, r.startBackground()
}

// startBackground starts a rewrite in the background. REQUIRES: the job lock is held. It is
// released at the end.
func (r *Rewriter) startBackground() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.mu.closed || r.mu.stop != nil {
		r.o.Jobs.Unlock()
		return ErrRewriting
	}
	ctx, cancel := context.WithCancel(r.ctx)
	r.mu.stop, r.mu.finished, r.mu.since = cancel, make(chan struct{}), r.o.Clock.Now()
	r.mu.begun++
	r.mu.policy.began(r.mu.since.Unix())
	go func() {
		defer cancel()
		r.log.Info("background rewriting started")
		err := r.aof.Rewrite(ctx, r.o.Settings().Enabled)
		r.o.Jobs.Unlock()
		r.finished(err)
	}()
	return nil
}

// Start writes the first base and starts the file. It returns when that is done. REQUIRES:
// no other snapshot is taken.
func (r *Rewriter) Start(ctx context.Context) error { return r.aof.Rewrite(ctx, true) }

// finished records the result of a rewrite.
func (r *Rewriter) finished(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.mu.stop = nil
	close(r.mu.finished)
	r.mu.seconds = int64(r.o.Clock.Now().Sub(r.mu.since) / time.Second)
	switch {
	case err == nil:
		r.log.Info("background rewriting ended")
	case errors.Is(err, ErrRetryLater), errors.Is(err, aof.ErrClosed):
		// Slots that are moving here, or a file that is being turned off, prevent it. Both
		// will end.
		r.mu.policy.scheduled = true
		return
	case errors.Is(err, context.Canceled), errors.Is(err, ErrNoData):
		r.log.Info("background rewriting cancelled", zap.Error(err))
		return
	default:
		r.log.Error("background rewriting failed", zap.Error(err))
	}
	r.mu.failed = err != nil
	r.mu.policy.ended(err == nil)
}

// Cancel cancels the rewrite in the background, if there is one, and waits for its end.
func (r *Rewriter) Cancel() {
	r.mu.Lock()
	stop, ended := r.mu.stop, r.mu.finished
	r.mu.Unlock()
	if stop != nil {
		stop()
		<-ended
	}
}

// Close writes and syncs the rest of the log and closes the file. REQUIRES: Run has ended.
func (r *Rewriter) Close() error {
	r.mu.Lock()
	r.mu.closed = true
	r.mu.Unlock()
	r.cancel()
	r.Cancel()
	return r.aof.Close()
}

// Status returns the state of the file and its rewrites.
func (r *Rewriter) Status() RewriteStatus {
	info := r.aof.Info()
	r.mu.Lock()
	defer r.mu.Unlock()
	st := RewriteStatus{
		Info: info, Scheduled: r.mu.policy.scheduled, LastSeconds: r.mu.seconds, NowSeconds: -1,
		RewriteError: r.mu.failed, Begun: r.mu.begun, Failures: r.mu.policy.failures,
	}
	if r.mu.stop != nil {
		st.Rewriting = true
		st.NowSeconds = int64(r.o.Clock.Now().Sub(r.mu.since) / time.Second)
	}
	return st
}
