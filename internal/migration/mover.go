package migration

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/slots"
	"github.com/redwingdb/redwing/internal/topology"
)

// Bounds of a node's moves.
const (
	// maxSources is how many jobs may send slots from a node at once; others wait. A job
	// that waits to connect again does not count, so jobs whose target is down do not block
	// others.
	maxSources = 4
	// maxTargets is how many jobs may bring slots to a node at once. The node refuses
	// others, and their sources try again.
	maxTargets = 16
	// maxEnded is how many ended jobs Status remembers.
	maxEnded = 64
)

// Mover runs the slot moves of a node, as their source and as their target, and finishes
// moves that a former primary has left open.
type Mover struct {
	o         Options
	log       *zap.Logger
	wake      chan struct{}
	sourceSem chan struct{}  // semaphore: one token for each connection as a source, in the order of requests
	sweptTerm atomic.Uint64  // the last term in which this primary has dropped slots that have left
	wg        sync.WaitGroup // every goroutine but Run's

	mu struct {
		sync.Mutex
		ctx     context.Context    // nil unless running
		view    *topology.View     // the newest that onView was given
		sources map[string]*source // one for each open move of the log that leaves this node
		targets map[string]*target
		ended   []Status // oldest first
		paused  bool     // see Pause
	}
}

// New builds a mover. It does nothing before Run.
func New(o Options) (*Mover, error) {
	if err := o.Validate(); err != nil {
		return nil, err
	}
	if o.NodeTimeout == nil {
		o.NodeTimeout = func() time.Duration { return topology.DefaultNodeTimeout }
	}
	if o.Logger == nil {
		o.Logger = zap.NewNop()
	}
	if o.WaitConfirmed == nil {
		o.WaitConfirmed = func(context.Context) error { return nil }
	}
	if o.Refuses == nil {
		o.Refuses = func() error { return nil }
	}
	if o.Replicas == nil {
		o.Replicas = noReplicas{}
	}
	if o.Files == nil {
		o.Files = noFiles{}
	}
	if o.OnSlotsLeft == nil {
		o.OnSlotsLeft = func(*slots.Set) {}
	}
	if o.RateBytes == nil {
		o.RateBytes = func() int64 { return 0 }
	}
	if o.Dir == nil {
		o.Dir = func() string { return "" }
	}
	m := &Mover{o: o, log: o.Logger.Named("migration"), wake: make(chan struct{}, 1), sourceSem: make(chan struct{}, maxSources)}
	m.mu.sources = map[string]*source{}
	m.mu.targets = map[string]*target{}
	o.Staging.Bind(o.Table)
	return m, nil
}

// times returns the times of a job that begins now.
func (m *Mover) times() Times { return DefaultTimes(m.o.NodeTimeout()) }

// Run drives the moves until ctx ends, and returns when all their goroutines have ended.
// Held slots then stay held: only the log can tell who serves them.
func (m *Mover) Run(ctx context.Context) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	m.mu.Lock()
	m.mu.ctx = ctx
	m.mu.Unlock()
	cancel := m.o.Topology.Subscribe(func(_, v *topology.View) { m.onView(v) })
	defer func() {
		cancel()
		m.mu.Lock()
		m.mu.ctx = nil // no goroutine starts from here on
		m.mu.Unlock()
		stop()
		m.wg.Wait()
	}()
	for {
		var again <-chan time.Time
		if soon := m.reconcile(ctx, m.o.Topology.View()); soon != 0 {
			again = time.After(soon)
		}
		select {
		case <-m.wake:
		case <-m.o.Staging.changed:
		case <-again:
		case <-ctx.Done():
			return nil
		}
	}
}

// onView passes a new View to every job, in order, and wakes Run.
func (m *Mover) onView(v *topology.View) {
	m.mu.Lock()
	m.mu.view = v
	for _, s := range m.mu.sources {
		s.facts.put(s.factsIn(v))
	}
	for _, t := range m.mu.targets {
		t.facts.put(t.factsIn(v))
	}
	m.mu.Unlock()
	m.wakeRun()
}

func (m *Mover) wakeRun() {
	select {
	case m.wake <- struct{}{}:
	default:
	}
}

// spawn starts a goroutine that Run waits for. It returns false if the mover does not run.
func (m *Mover) spawn(f func(ctx context.Context)) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.spawnLocked(f)
}

func (m *Mover) spawnLocked(f func(ctx context.Context)) bool {
	ctx := m.mu.ctx
	if ctx == nil {
		return false
	}
	m.wg.Add(1)
	go func() {
		defer m.wg.Done()
		f(ctx)
	}()
	return true
}

// reconcile starts the open jobs whose source is this run, and finishes what former
// primaries have left. It returns what sweep does.
func (m *Mover) reconcile(ctx context.Context, v *topology.View) (again time.Duration) {
	again = m.sweep(v)
	if own := v.ShardOf(m.o.Self); own == nil || m.o.DataTerm() < own.Term {
		return again // the stream of the former primary may still bring writes and stages
	}
	var staged slots.Set // a snapshot would lack their keys
	for _, st := range m.o.Staging.all() {
		staged.Union(&st.slots)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for i := range v.Moves {
		mv := &v.Moves[i]
		if !mv.IsOpen() || m.mu.sources[mv.Job] != nil || !m.primaryOf(v, mv.Source) || mv.Slots.Intersects(&staged) {
			continue
		}
		s := newSource(m, mv)
		if m.spawnLocked(s.run) {
			m.mu.sources[mv.Job] = s
			s.facts.put(s.factsIn(m.newestLocked()))
		}
	}
	return again
}

// newestLocked returns the newest View. A new job starts with it and gets all later ones
// from onView, so it misses none.
func (m *Mover) newestLocked() *topology.View {
	v := m.o.Topology.View()
	if m.mu.view != nil && m.mu.view.Index > v.Index {
		v = m.mu.view
	}
	return v
}

// primaryOf reports whether this run is the primary of shard.
func (m *Mover) primaryOf(v *topology.View, shard topology.ShardID) bool {
	s := v.ShardByID(shard)
	return s != nil && s.Primary == m.o.Self && s.PrimaryRun == m.o.Run
}

// sourceEnded removes a source that has ended.
func (m *Mover) sourceEnded(s *source) {
	m.mu.Lock()
	delete(m.mu.sources, s.move.job)
	m.addEndedLocked(s.progress.status())
	m.mu.Unlock()
	m.wakeRun()
}

// targetEnded removes a target that has ended.
func (m *Mover) targetEnded(t *target) {
	m.mu.Lock()
	if m.mu.targets[t.move.job] == t {
		delete(m.mu.targets, t.move.job)
	}
	m.addEndedLocked(t.progress.status())
	m.mu.Unlock()
	m.wakeRun()
}

// addEndedLocked keeps the last status of each side of a job. REQUIRES: m.mu held.
func (m *Mover) addEndedLocked(s Status) {
	m.mu.ended = slices.DeleteFunc(m.mu.ended, func(o Status) bool { return o.Job == s.Job && o.Role == s.Role })
	if n := len(m.mu.ended); n >= maxEnded {
		m.mu.ended = append(m.mu.ended[:0], m.mu.ended[n-maxEnded+1:]...)
	}
	m.mu.ended = append(m.mu.ended, s)
}
