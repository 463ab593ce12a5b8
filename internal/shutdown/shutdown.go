package shutdown

import (
	"context"
	"errors"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/clock"
)

// Node is what a shutdown does to its node.
type Node interface {
	// PauseWrites pauses the writes of all clients, or resumes them. To pause, it waits for those that run.
	PauseWrites(on bool)
	// ScriptStuck reports whether PauseWrites waits for a script that has written and may never end.
	ScriptStuck() bool
	// NeedsSave reports whether an exit without Save would lose data that mode asks to keep.
	NeedsSave(mode Mode) bool
	// Offset returns the end of the effect log.
	Offset() int64
	// Lagging returns the replicas that have to acknowledge more before a shutdown at offset
	// goes on.
	Lagging(offset int64) []Replica
	// AskReplicas asks the replicas for their offsets.
	AskReplicas()
	// HasSuccessors reports whether this node is a primary with replicas in good state.
	HasSuccessors() bool
	// Save saves the data as mode says.
	Save(ctx context.Context, mode Mode) error
}

// Shard is this node's place in its cluster.
type Shard interface {
	// OwnsSlots reports whether this node is the primary of a shard with slots.
	OwnsSlots() bool
	// IsPrimary reports whether this node is still the primary of its shard.
	IsPrimary() bool
	// Release gives the shard up, to a replica if there is one.
	Release(ctx context.Context) error
	// Resign hands the node's vote to another node, if it has one. It cannot be taken back.
	Resign(ctx context.Context)
}

// Clients are the connections of the node's server.
type Clients interface {
	// Clients returns how many there are.
	Clients() int
	// CloseIdle closes the connections that have been idle for that long.
	CloseIdle(idle time.Duration)
	// RetrySuspended makes suspended commands check where they may run now.
	RetrySuspended()
}

// Replica is one that lacks a part of the effect log.
type Replica struct {
	Addr     string
	LagBytes int64
}

// Options are what a Shutdown is built of.
type Options struct {
	Node    Node
	Clients Clients
	Shard   Shard // nil in plain mode
	// Limit returns how long replicas are waited for, and how long handing over may take
	// (shutdown-timeout). 0: neither is done.
	Limit func() time.Duration
	// SignalMode returns how a signal ends the node.
	SignalMode func(os.Signal) Mode
	// Reopen is called on SIGHUP, which ends nothing.
	Reopen func()
	Logger *zap.Logger
}

// Shutdown connects those who ask for the end of a node, SHUTDOWN and signals, with Run,
// which brings it about.
type Shutdown struct {
	o Options

	requests chan request
	aborts   chan chan bool
	until    atomic.Int64  // clock.Mono at which the wait for replicas ends, 0: there is none
	ended    chan struct{} // closed when nothing is served any more
	// draining is closed when PauseWrites has returned; nil if no call is under way. It belongs to Run.
	draining chan struct{}

	mu struct {
		sync.Mutex
		begun chan struct{} // closed while a shutdown is under way
	}
}

// request is one SHUTDOWN.
type request struct {
	mode   Mode
	failed chan error // capacity 1
}

var (
	errAborted = errors.New("node: the shutdown was aborted")
	// ErrInterrupted is what Run returns after a second signal that was SIGINT.
	ErrInterrupted = errors.New("stopped by a second signal; nothing was saved")
	// errOwnsSlots is returned if a shutdown with SAFE would leave slots without a node.
	errOwnsSlots = errors.New("this node owns slots, and hands them to no replica; shut down without SAFE, or with FORCE")
)

// New returns a Shutdown that has not begun. Bind gives it its node.
func New() *Shutdown {
	s := &Shutdown{requests: make(chan request), aborts: make(chan chan bool), ended: make(chan struct{})}
	s.mu.begun = make(chan struct{})
	return s
}

// Bind says what a shutdown acts on. It is called once, before Run.
func (s *Shutdown) Bind(o Options) { s.o = o }

// Begun returns a channel that is closed while a shutdown is under way, or when the next one
// begins.
func (s *Shutdown) Begun() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.begun
}

func (s *Shutdown) setBegun(on bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if on {
		close(s.mu.begun)
	} else {
		s.mu.begun = make(chan struct{})
	}
}

// Ask begins a shutdown or joins the one under way. It returns nil when nothing can stop it
// any more, or the reason for which it was given up.
func (s *Shutdown) Ask(mode Mode) error {
	r := request{mode, make(chan error, 1)}
	select {
	case s.requests <- r:
	case <-s.ended:
		return nil
	}
	select {
	case err := <-r.failed:
		return err
	case <-s.ended:
		return nil
	}
}

// Abort gives up a shutdown that waits for replicas; false if there is none. One that has
// come further may still fail, so Abort waits for its result.
func (s *Shutdown) Abort() bool {
	done := make(chan bool, 1)
	select {
	case s.aborts <- done:
	case <-s.ended:
		return false
	}
	select {
	case ok := <-done:
		return ok
	case <-s.ended:
		return false
	}
}

// WaitsMillis returns for how long replicas are still waited for, if they are.
func (s *Shutdown) WaitsMillis() (millis int64, waits bool) {
	until := s.until.Load()
	return max(0, until-clock.Mono()) / int64(time.Millisecond), until != 0
}

// Drained reports whether no write was running any more when Run returned. If one was, the data cannot be
// read or freed, and the process must exit as in a crash.
func (s *Shutdown) Drained() bool { return s.draining == nil }

// End is called when nothing is served any more: every Ask returns.
func (s *Shutdown) End() { close(s.ended) }

// Ended returns a channel that End closes.
func (s *Shutdown) Ended() <-chan struct{} { return s.ended }
