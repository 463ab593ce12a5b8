package persist

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/disk"
	"github.com/redwingdb/redwing/internal/engine"
	"github.com/redwingdb/redwing/internal/slots"
)

var (
	// ErrSaving is returned while a save or a full sync is running.
	ErrSaving = errors.New("persist: a save is under way")
	// ErrBusy is returned while another snapshot is running.
	ErrBusy = errors.New("persist: another snapshot is under way")
	// ErrNoData is returned if the data set is incomplete: it is being loaded, or replaced
	// by that of a primary.
	ErrNoData   = errors.New("persist: there is no whole data set")
	errShutdown = errors.New("persist: the node is shutting down")
)

// fileMode is the mode of RDB files, as in Redis.
const fileMode = 0o644

// SaveSettings may change while the node runs.
type SaveSettings struct {
	Points []SavePoint
	// StopWrites refuses writes if the last save in the background has failed.
	StopWrites         bool
	Version            int // of the RDB; 0: the lowest that holds the data
	Compress, Checksum bool
	NoSync             bool
	KeyDelay           time.Duration
}

// SaverOptions are the dependencies and settings of a Saver.
type SaverOptions struct {
	FS disk.FS
	// Path is the RDB file.
	Path      string
	Keyspace  *engine.Keyspace
	Jobs      *JobLock
	Libraries Libraries
	// Position returns the position of the data, or ErrNoData if the data set is
	// incomplete. It is called at the snapshot point, with all shards locked. nil:
	// NoPosition.
	Position func() (Position, error)
	Settings func() SaveSettings
	// TrackSlots enables MayHaveKeysOf. It adds a pass over all slots to each snapshot point.
	TrackSlots bool
	Clock      clock.Clock
	Logger     *zap.Logger
}

// Saver saves the RDB file of a node. Lock order: data shards -> Saver.mu.
type Saver struct {
	o   SaverOptions
	log *zap.Logger

	ctx    context.Context // cancels saves in the background
	cancel context.CancelFunc
	wg     sync.WaitGroup

	failing     atomic.Bool  // the last save in the background has failed
	saved       atomic.Int64 // Keyspace.Changes at the last save
	done, total atomic.Int64 // keys of the running save

	mu struct {
		sync.Mutex
		policy   savePolicy
		closed   bool
		stop     context.CancelFunc // cancels the save in the background; nil: none is running
		finished chan struct{}      // closed when that save has ended
		since    time.Time          // when it began
		seconds  int64              // duration of the last one, -1: there was none
		saves    int64
		// Saves are numbered before their snapshot points: the last one that has begun, that has
		// replaced the file, and that has failed in the background.
		begun, written, failed int64
		failure                error // of that one
		last                   bool  // the save of a shutdown is running
		// occupied are the slots with keys in the file, or in a save that has begun since.
		occupied slots.Set
	}
}

// SaveStatus is the state of a node's saves. Times are Unix seconds.
type SaveStatus struct {
	Changes     int64 // since the last save
	InProgress  bool  // a save or a full sync is running
	LastSave    int64
	Failed      bool  // the last save in the background failed
	LastSeconds int64 // duration of the last save, -1: there was none
	NowSeconds  int64 // duration of the running one so far, -1: none is running
	Saves       int64 // since the start of the node
	KeysDone    int64
	KeysTotal   int64 // of the running save; an estimate
}

// NewSaver returns the Saver of a node whose data is that of its file.
func NewSaver(o SaverOptions) *Saver {
	if o.Position == nil {
		o.Position = func() (Position, error) { return NoPosition, nil }
	}
	if o.Libraries == nil {
		o.Libraries = NoLibraries{}
	}
	if o.Clock == nil {
		o.Clock = clock.Real{}
	}
	if o.Logger == nil {
		o.Logger = zap.NewNop()
	}
	s := &Saver{o: o, log: o.Logger.Named("save")}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.mu.policy.last, s.mu.seconds = s.now(), -1
	return s
}

func (s *Saver) now() int64 { return s.o.Clock.Now().Unix() }

// Close cancels the save in the background and waits for its end. No other one can begin.
func (s *Saver) Close() {
	s.mu.Lock()
	s.mu.closed = true
	s.mu.Unlock()
	s.cancel()
	s.wg.Wait()
}

// Save saves and returns when the file is written. It waits for a running rewrite of the
// append-only file. It returns ErrSaving, ErrNoData or an error of the file system.
func (s *Saver) Save(ctx context.Context) error {
	if !s.o.Jobs.TryLock(JobSave) {
		if h := s.o.Jobs.Holder(); h == JobSave || h == JobFullSync {
			return ErrSaving
		}
		if _, err := s.o.Jobs.Lock(ctx, JobSave, nil); err != nil {
			return err
		}
	}
	defer s.o.Jobs.Unlock()
	return s.foreground(ctx)
}

// SaveAtShutdown cancels the save in the background and saves, even if another snapshot is
// running. No save begins in the background until it returns, because both would write the same
// temporary file. REQUIRES: there are no writes any more.
func (s *Saver) SaveAtShutdown(ctx context.Context) error {
	setLast := func(on bool) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.mu.last = on
	}
	setLast(true)
	defer setLast(false)
	s.Cancel()
	return s.foreground(ctx)
}

// savePoll is how often AwaitSave looks at the saves.
const savePoll = 5 * time.Millisecond

// AwaitSave returns nil once the file has all data of the moment of the call. It starts a save in
// the background when no other snapshot is running; callers share it. It returns the error of that
// save, or of ctx.
func (s *Saver) AwaitSave(ctx context.Context) error {
	s.mu.Lock()
	after := s.mu.begun
	s.mu.Unlock()
	for {
		s.mu.Lock()
		written, failed, failure := s.mu.written, s.mu.failed, s.mu.failure
		s.mu.Unlock()
		switch {
		case written > after:
			return nil
		case failed > after:
			return failure
		case s.o.Jobs.TryLock(JobSave):
			_ = s.start() // the node is shutting down, which ends ctx
		}
		if err := clock.Sleep(ctx, savePoll); err != nil {
			return err
		}
	}
}

// SaveSoon schedules a save if there are save points and unsaved changes. It does not block and may
// be called with shards locked.
func (s *Saver) SaveSoon() {
	if s.HasSavePoints() && s.changes() > 0 {
		s.Schedule()
	}
}

// Cancel cancels the save in the background, if there is one, and waits for its end.
func (s *Saver) Cancel() {
	s.mu.Lock()
	stop, ended := s.mu.stop, s.mu.finished
	s.mu.Unlock()
	if stop != nil {
		stop()
		<-ended
	}
}

func (s *Saver) foreground(ctx context.Context) error {
	s.mu.Lock()
	s.mu.saves++
	s.mu.Unlock()
	err := s.write(ctx)
	if err != nil {
		s.log.Error("saving failed", zap.String("path", s.o.Path), zap.Error(err))
	}
	return err
}

// Background starts a save in the background. If a save is running it returns ErrSaving. If
// another snapshot is running it returns ErrBusy, or with schedule it schedules the save:
// started is false then.
func (s *Saver) Background(schedule bool) (started bool, err error) {
	if s.o.Jobs.TryLock(JobSave) {
		return true, s.start()
	}
	switch {
	case s.o.Jobs.Holder() != JobRewrite:
		return false, ErrSaving
	case !schedule:
		return false, ErrBusy
	}
	s.Schedule()
	return false, nil
}

// Schedule makes a save start as soon as no other snapshot is running.
func (s *Saver) Schedule() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.policy.scheduled = true
}

// Tick starts a save if one is due. Call it several times a second.
func (s *Saver) Tick() {
	points := s.o.Settings().Points
	changes := s.changes()
	s.mu.Lock()
	due := !s.mu.closed && s.mu.policy.due(s.now(), changes, points)
	s.mu.Unlock()
	if due && s.o.Jobs.TryLock(JobSave) {
		_ = s.start() // the node is shutting down
	}
}

// start starts a save in the background. REQUIRES: the job lock is held. It is released at
// the end.
func (s *Saver) start() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.closed || s.mu.last {
		s.o.Jobs.Unlock()
		return errShutdown
	}
	ctx, cancel := context.WithCancel(s.ctx)
	s.mu.stop, s.mu.finished, s.mu.since = cancel, make(chan struct{}), s.o.Clock.Now()
	s.mu.saves++
	s.mu.policy.began(s.now())
	s.wg.Add(1)
	go func() {
		defer s.wg.Done()
		defer cancel()
		s.log.Info("background saving started")
		err := s.write(ctx)
		s.finished(err)
		s.o.Jobs.Unlock()
	}()
	return nil
}

// finished records the result of the save in the background.
func (s *Saver) finished(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.stop = nil
	close(s.mu.finished)
	s.mu.seconds = int64(s.o.Clock.Now().Sub(s.mu.since) / time.Second)
	switch {
	case err == nil:
		s.log.Info("background saving ended")
	case errors.Is(err, context.Canceled) || errors.Is(err, ErrNoData):
		s.log.Info("background saving cancelled")
	default:
		s.mu.policy.failed()
		s.mu.failed, s.mu.failure = s.mu.begun, err
		s.failing.Store(true)
		s.log.Error("background saving failed", zap.String("path", s.o.Path), zap.Error(err))
	}
}

// KeyspaceFlushed must be called after FLUSHALL. It cancels the running save, and schedules
// a new one if there are save points. It does not block and may be called with shards
// locked.
func (s *Saver) KeyspaceFlushed() {
	points := s.o.Settings().Points
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.stop != nil {
		s.mu.stop()
	}
	s.mu.policy.scheduled = s.mu.policy.scheduled || len(points) > 0
}

// DeniesWrites implements stop-writes-on-bgsave-error. Normally it costs one atomic load.
func (s *Saver) DeniesWrites() bool {
	if !s.failing.Load() {
		return false
	}
	set := s.o.Settings()
	return set.StopWrites && len(set.Points) > 0
}

// FileLoaded must be called when the keyspace has been loaded from the file.
func (s *Saver) FileLoaded() {
	s.saved.Store(s.o.Keyspace.Changes())
	s.noteOccupied()
}

// noteOccupied adds the slots that have keys, staged or not, to those of the file, and returns them.
// REQUIRES: the keyspace does not change.
func (s *Saver) noteOccupied() (occupied slots.Set) {
	if !s.o.TrackSlots {
		return occupied
	}
	for slot := range slots.Slot(slots.Count) {
		if s.o.Keyspace.SlotKeys(slot)+s.o.Keyspace.SlotStaged(slot) > 0 {
			occupied.Add(slot)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.occupied.Union(&occupied)
	return occupied
}

// MayHaveKeysOf reports whether the file, or a running save, may have keys of a slot of set.
// REQUIRES: SaverOptions.TrackSlots.
func (s *Saver) MayHaveKeysOf(set *slots.Set) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.occupied.Intersects(set)
}

// Path returns the path of the RDB file.
func (s *Saver) Path() string { return s.o.Path }

// HasSavePoints reports whether there are save points. Then the node also saves at
// shutdown.
func (s *Saver) HasSavePoints() bool { return len(s.o.Settings().Points) > 0 }

func (s *Saver) changes() int64 { return s.o.Keyspace.Changes() - s.saved.Load() }

// LastSave returns the time of the last successful save, in Unix seconds.
func (s *Saver) LastSave() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.policy.last
}

// Status returns the state of the saves.
func (s *Saver) Status() SaveStatus {
	holder := s.o.Jobs.Holder()
	s.mu.Lock()
	defer s.mu.Unlock()
	st := SaveStatus{
		Changes: s.changes(), InProgress: holder == JobSave || holder == JobFullSync,
		LastSave: s.mu.policy.last, Failed: s.failing.Load(),
		LastSeconds: s.mu.seconds, NowSeconds: -1, Saves: s.mu.saves,
	}
	if s.mu.stop != nil {
		st.NowSeconds = int64(s.o.Clock.Now().Sub(s.mu.since) / time.Second)
	}
	if st.InProgress {
		st.KeysDone, st.KeysTotal = s.done.Load(), s.total.Load()
	}
	return st
}

// write takes a snapshot and replaces the file.
func (s *Saver) write(ctx context.Context) (err error) {
	s.mu.Lock()
	s.mu.begun++
	number := s.mu.begun
	s.mu.Unlock()
	set := s.o.Settings()
	ks := s.o.Keyspace
	position, changes := NoPosition, int64(0)
	var failed error
	var libraries [][]byte
	var occupied slots.Set
	snap, err := ks.Snapshot(engine.SnapshotOptions{
		DB: -1, DelayWrites: true,
		AtPoint: func() {
			position, failed = s.o.Position()
			libraries = s.o.Libraries.Libraries()
			changes, occupied = ks.Changes(), s.noteOccupied()
		},
		Staged: func() bool { return position.Stages != "" },
	})
	if err != nil {
		return err
	}
	defer snap.Close()
	if failed != nil {
		return failed
	}
	s.done.Store(0)
	s.total.Store(ks.Keys())
	var wrote Written
	err = disk.Replace(s.o.FS, s.o.Path, tempName(os.Getpid()), fileMode, func(f disk.File) error {
		wrote, err = WriteFile(ctx, f, ks, snap, WriteOptions{
			Version: set.Version, Compress: set.Compress, Checksum: set.Checksum, NoSync: set.NoSync, KeyDelay: set.KeyDelay,
			Position: position, Libraries: libraries, NowMillis: s.o.Clock.Now().UnixMilli(),
			Progress: func(n int) { s.done.Add(int64(n)) },
		})
		return err
	})
	if err != nil {
		return err
	}
	s.saved.Store(changes)
	s.failing.Store(false)
	s.mu.Lock()
	s.mu.policy.succeeded(s.now())
	s.mu.written, s.mu.occupied = number, occupied
	s.mu.Unlock()
	s.log.Info("saved", zap.String("path", s.o.Path), zap.Int64("keys", wrote.Keys), zap.Int64("bytes", wrote.Bytes))
	return nil
}

// tempName returns the name of the file that process pid writes.
func tempName(pid int) string { return fmt.Sprintf("temp-%d.rdb", pid) }

// RemoveTemporary removes incomplete files of ended processes from dir. alive reports
// whether another process is running.
func RemoveTemporary(fsys disk.FS, dir string, alive func(pid int) bool) error {
	entries, err := fsys.ReadDir(dir)
	if err != nil {
		return err
	}
	var errs []error
	for _, e := range entries {
		var pid int
		if n, _ := fmt.Sscanf(e.Name(), "temp-%d.rdb", &pid); n != 1 || tempName(pid) != e.Name() {
			continue
		}
		if pid != os.Getpid() && alive(pid) {
			continue
		}
		errs = append(errs, fsys.Remove(filepath.Join(dir, e.Name())))
	}
	return errors.Join(errs...)
}
