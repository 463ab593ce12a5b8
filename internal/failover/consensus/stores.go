package consensus

import (
	"errors"
	"fmt"
	"runtime"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// ErrPoisoned is returned by raft's log store after an access has failed or taken too long.
var ErrPoisoned = errors.New("consensus: raft's store is poisoned")

// guard runs every access to a node's raft stores on one goroutine, with a deadline.
// Otherwise a leader whose disk stalls would continue its heartbeats, and so stay the
// leader, for ever. After the first error or timeout the stores are poisoned for good. The
// log store then returns errors. Writers of the stable store are parked, because raft
// panics if such a write fails. The channel poisoned tells the owner, which takes this
// node's raft off the network and continues as a non-voter.
type guard struct {
	deadline time.Duration
	work     chan access
	quit     chan struct{} // closed by stop: ends the worker and parked writers
	idle     chan struct{} // closed when the worker has ended
	poisoned chan struct{} // closed on the first failure
	failed   atomic.Bool
	once     sync.Once
	quitOnce sync.Once
	cause    atomic.Pointer[error]
}

// access is one use of a store. f may only write to variables that it owns, because its
// caller may have returned before it ends.
type access struct {
	f    func() error
	done chan error // capacity 1
}

func newGuard(deadline time.Duration) *guard {
	g := &guard{
		deadline: deadline, work: make(chan access),
		quit: make(chan struct{}), idle: make(chan struct{}), poisoned: make(chan struct{}),
	}
	go func() {
		defer close(g.idle)
		for {
			select {
			case <-g.quit:
				return
			case a := <-g.work:
				a.done <- safely(a.f)
			}
		}
	}()
	return g
}

func (g *guard) poison(err error) {
	g.once.Do(func() {
		g.cause.Store(&err)
		g.failed.Store(true)
		close(g.poisoned)
	})
}

// stop ends the worker when its current access returns. The stores must not be used after
// that.
func (g *guard) stop() { g.quitOnce.Do(func() { close(g.quit) }) }

// errPanicked is returned by safely.
var errPanicked = errors.New("damaged store")

// safely runs f and returns an error if it panics. raft-wal and its meta database trust their files: one
// without its tables leads to a nil pointer there, and reads of a truncated one, which is mapped, fault.
func safely(f func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%w: %v", errPanicked, p)
		}
	}()
	return f()
}

// errStalled is returned when an access takes too long.
var errStalled = errors.New("store: deadline exceeded")

// do runs f. A missing entry is an answer, not a failure.
func (g *guard) do(f func() error) error { return g.doWithin(g.deadline, f) }

// deadlineTicks is in how many ticks a deadline is counted. A ticker drops the ticks that it misses, so a
// pause of the whole process (SIGSTOP, a migrated virtual machine) is not taken for a stalled disk.
const deadlineTicks = 10

func (g *guard) doWithin(deadline time.Duration, f func() error) error {
	if g.failed.Load() {
		return ErrPoisoned
	}
	t := time.NewTicker(deadline / deadlineTicks)
	defer t.Stop()
	a := access{f: f, done: make(chan error, 1)}
	work, quit, poisoned := g.work, g.quit, g.poisoned
	for ticks := 0; ticks < deadlineTicks; {
		select {
		case work <- a:
			work, quit, poisoned = nil, nil, nil // only the outcome or the deadline ends an access that has begun
		case <-quit:
			return ErrPoisoned
		case <-poisoned:
			return ErrPoisoned
		case err := <-a.done:
			if err != nil && !errors.Is(err, raft.ErrLogNotFound) {
				g.poison(err)
			}
			return err
		case <-t.C:
			ticks++
		}
	}
	g.poison(errStalled)
	return ErrPoisoned
}

// park blocks a writer of a poisoned stable store until stop, and then ends its goroutine.
// raft panics if such a write fails, and must not continue as if it had succeeded.
func (g *guard) park(err error) error {
	if err == nil {
		return nil
	}
	<-g.quit
	runtime.Goexit()
	return err
}

// guardedLog is raft's log store behind the guard.
type guardedLog struct {
	g *guard
	s raft.LogStore
}

func (l *guardedLog) FirstIndex() (uint64, error) { return l.index(l.s.FirstIndex) }
func (l *guardedLog) LastIndex() (uint64, error)  { return l.index(l.s.LastIndex) }

func (l *guardedLog) index(get func() (uint64, error)) (uint64, error) {
	n := new(uint64)
	err := l.g.do(func() (err error) {
		*n, err = get()
		return err
	})
	if err != nil {
		return 0, err
	}
	return *n, nil
}

func (l *guardedLog) GetLog(index uint64, log *raft.Log) error {
	got := new(raft.Log)
	err := l.g.do(func() error { return l.s.GetLog(index, got) })
	if err == nil {
		*log = *got
	}
	return err
}

func (l *guardedLog) StoreLog(log *raft.Log) error { return l.StoreLogs([]*raft.Log{log}) }

func (l *guardedLog) StoreLogs(logs []*raft.Log) error {
	return l.g.do(func() error { return l.s.StoreLogs(logs) })
}

func (l *guardedLog) DeleteRange(min, max uint64) error {
	return l.g.do(func() error { return l.s.DeleteRange(min, max) })
}

// IsMonotonic tells raft that the store allows no gaps, which is raft-wal's rule.
func (l *guardedLog) IsMonotonic() bool {
	m, ok := l.s.(raft.MonotonicLogStore)
	return ok && m.IsMonotonic()
}

// guardedStable is raft's stable store behind the guard.
type guardedStable struct {
	g *guard
	s raft.StableStore
}

func (s *guardedStable) Set(key, val []byte) error {
	return s.g.park(s.g.do(func() error { return s.s.Set(key, val) }))
}

func (s *guardedStable) SetUint64(key []byte, val uint64) error {
	return s.g.park(s.g.do(func() error { return s.s.SetUint64(key, val) }))
}

func (s *guardedStable) Get(key []byte) ([]byte, error) {
	got := new([]byte)
	err := s.g.do(func() (err error) {
		*got, err = s.s.Get(key)
		return err
	})
	if err != nil {
		return nil, err
	}
	return *got, nil
}

func (s *guardedStable) GetUint64(key []byte) (uint64, error) {
	n := new(uint64)
	err := s.g.do(func() (err error) {
		*n, err = s.s.GetUint64(key)
		return err
	})
	if err != nil {
		return 0, err
	}
	return *n, nil
}
