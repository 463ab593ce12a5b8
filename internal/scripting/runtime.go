package scripting

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/command"
	"github.com/redwingdb/redwing/internal/engine"
	"github.com/redwingdb/redwing/internal/lua"
)

// Options are what a Runtime is built of.
type Options struct {
	Keyspace *engine.Keyspace
	// Table returns the commands that scripts may call, under the names that clients use.
	Table func() *command.Table
	// Cluster is set in cluster mode.
	Cluster bool
	// BusyAfter returns after which time a script is busy (busy-reply-threshold). nil: 5 s.
	BusyAfter func() time.Duration
	// Busy is called when a script has become busy, so that the commands that wait for it get their
	// error. It must not block. nil: nobody waits.
	Busy func()
	// Memory returns how many bytes running scripts may hold together, see lua.Budget. nil: a constant.
	Memory func(held int) int
	Logger *zap.Logger
}

// Runtime runs scripts. It is safe for concurrent use.
type Runtime struct {
	o      Options
	log    *zap.Logger
	cache  cache
	budget lua.Budget // of all machines
	// functions are the libraries. Who holds any shard can rely on them.
	functions atomic.Pointer[registry]

	pool       pool
	coroutines chan *coroutine // the idle ones

	watching atomic.Bool
	ending   atomic.Bool // see End
	closed   atomic.Bool
	busy     atomic.Int32 // machines whose run is busy
	running  sync.WaitGroup
}

// pool holds the machines.
type pool struct {
	sync.Mutex
	free []*machine // for scripts
	all  []*machine // those of libraries, too
}

// New returns a Runtime without scripts.
func New(o Options) *Runtime {
	if o.Logger == nil {
		o.Logger = zap.NewNop()
	}
	if o.BusyAfter == nil {
		o.BusyAfter = func() time.Duration { return 5 * time.Second }
	}
	r := &Runtime{o: o, log: o.Logger.Named("script"), coroutines: make(chan *coroutine, maxFree)}
	r.cache.count = o.Keyspace.CountBytes
	r.cache.budget, r.cache.prove = &r.budget, r.prove
	r.budget = lua.Budget{Limit: o.Memory, Held: func(change int) { o.Keyspace.CountBytes(int64(change)) }}
	r.functions.Store(&registry{})
	r.release(r.take()) // scripts that are compiled later know the names of its globals, see lua.Name
	return r
}

// Usage is what scripts and functions take, in bytes. Towards maxmemory count CacheBytes, RunBytes and
// FunctionBytes.
type Usage struct {
	Scripts    int   // cached ones
	CacheBytes int64 // of them
	Evicted    int64 // scripts, since ResetStats
	RunBytes   int64 // that running scripts hold, if it is much
	StateBytes int64 // of the Lua states without RunBytes

	Libraries, Functions int
	FunctionBytes        int64 // texts and code
	FunctionStateBytes   int64 // of their Lua states without RunBytes
}

// Usage returns what scripts take now.
func (r *Runtime) Usage() (u Usage) {
	u.Scripts, u.CacheBytes = r.cache.usage()
	u.Evicted, u.RunBytes = r.cache.evicted.Load(), int64(r.budget.Bytes())
	g := r.functions.Load()
	u.Libraries, u.Functions, u.FunctionBytes = len(g.libraries), g.count(), g.bytes
	for _, m := range r.machines() {
		if m.lib != nil {
			u.FunctionStateBytes += int64(lua.StateBytes)
		} else {
			u.StateBytes += int64(lua.StateBytes)
		}
	}
	return u
}

// ResetStats zeroes Usage.Evicted.
func (r *Runtime) ResetStats() { r.cache.evicted.Store(0) }

// take returns a machine that nobody uses.
func (r *Runtime) take() *machine {
	p := &r.pool
	p.Lock()
	if n := len(p.free); n > 0 {
		m := p.free[n-1]
		p.free = p.free[:n-1]
		p.Unlock()
		return m
	}
	p.Unlock()
	m := newMachine(r, scriptAPI())
	m.state.Globals().SetString("__redis__err__handler", errorHandler)
	m.state.Recycle()
	r.remember(m)
	return m
}

// remember makes a machine known to those who watch runs.
func (r *Runtime) remember(m *machine) {
	r.pool.Lock()
	defer r.pool.Unlock()
	r.pool.all = append(r.pool.all, m)
}

// forget is the opposite of remember.
func (r *Runtime) forget(m *machine) {
	r.pool.Lock()
	defer r.pool.Unlock()
	r.pool.forgetLocked(m)
}

// release gives a machine back.
func (r *Runtime) release(m *machine) {
	if m.lib != nil { // which keeps it
		return
	}
	p := &r.pool
	p.Lock()
	defer p.Unlock()
	if !m.state.Broken() && len(p.free) < maxFree {
		p.free = append(p.free, m)
		return
	}
	p.forgetLocked(m)
}

func (p *pool) forgetLocked(m *machine) {
	if i := slices.Index(p.all, m); i >= 0 {
		p.all = slices.Delete(p.all, i, i+1)
	}
}

// maxFree is how many machines, and how many coroutines, are kept for later runs.
const maxFree = 64

// machines returns all machines.
func (r *Runtime) machines() []*machine {
	r.pool.Lock()
	defer r.pool.Unlock()
	return append([]*machine(nil), r.pool.all...)
}
