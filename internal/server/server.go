package server

import (
	"context"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/acl"
	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/command"
	"github.com/redwingdb/redwing/internal/observe"
	"github.com/redwingdb/redwing/internal/pubsub"
	"github.com/redwingdb/redwing/internal/replication/insync"
	"github.com/redwingdb/redwing/internal/topology"
)

// Server serves the clients of a node. Serve accepts the connections of one listener until
// Shutdown, which waits for everything that Serve has begun.
type Server struct {
	o          Options
	log        *zap.Logger
	cluster    Cluster
	view       atomic.Pointer[localView]
	leaseUntil func(shard topology.ShardID, term uint64) int64
	observers  *command.Observers
	pause      pause
	hub        *pubsub.Hub
	ping       *command.Spec
	started    int64 // clock.Mono

	stats    counters
	specs    specTable
	observe  *observe.Observer
	monitors monitors
	errors   errorCodes
	slotUses atomic.Pointer[slotUses]    // nil: not counted
	served   atomic.Pointer[servedSlots] // by the last View
	durable  atomic.Int64                // log offset up to which replies may be sent
	runner   command.Runner
	unlogged atomic.Bool // nothing more becomes durable (LoseDurable)
	// confirmed is never nil.
	confirmed atomic.Pointer[insync.Confirmed]
	awaiting  struct {
		sync.Mutex
		heap confirms // by the offset that each waits for
	}
	nextID atomic.Uint64
	count  atomic.Int64 // connections

	notified    atomic.Int64  // sessions that are told of moved slots
	clientBytes atomic.Int64  // buffers of all sessions
	exemptBytes atomic.Int64  // of them, those that do not count towards maxmemory
	evict       chan struct{} // capacity 1: they may have passed maxmemory-clients
	first       chan struct{} // capacity 1: there are clients again

	securityWarned  atomic.Int64 // clock.Mono of the last warning, 0: none
	handshakes      handshakes
	handshakeWarned atomic.Int64 // clock.Mono of the last warning, 0: none

	running sync.WaitGroup // connections and off-loop runs
	mu      struct {
		sync.Mutex
		all       map[uint64]*Session
		conns     map[*conn]struct{}
		loops     []*loop // since the first Serve
		nextLoop  int
		taken     map[net.Conn]struct{} // that a running command uses
		listeners map[net.Listener]struct{}
		waiting   map[*Session]struct{} // whose replies must become durable
		stopping  bool
		stop      chan struct{} // closed when stopping
		serving   bool          // Serve has been called
	}
}

type specTable struct {
	sync.RWMutex
	of map[*command.Spec]*specStats
}

// New returns a server without listeners.
func New(o Options) (*Server, error) {
	if err := o.Validate(); err != nil {
		return nil, err
	}
	if o.Settings == nil {
		o.Settings = NewSettings()
	}
	if o.Logger == nil {
		o.Logger = zap.NewNop()
	}
	if o.Users == nil {
		o.Users = acl.NewUsers(o.Table.Catalog())
	}
	srv := &Server{
		o: o, log: o.Logger.Named("server"), cluster: o.Cluster, observers: o.Observers, hub: o.Hub,
		observe: o.Observe, ping: o.Table.Lookup([]byte("ping")), started: clock.Mono(),
	}
	if srv.observe == nil {
		srv.observe = observe.New()
	}
	srv.runner = command.Runner{
		Keyspace: o.Keyspace, Seen: srv.seenOffset, Admit: srv.admits, Confirm: srv.confirm, ServeLater: srv.serveLater,
	}
	if o.Log != nil {
		srv.runner.Log = o.Log
	}
	if srv.hub == nil {
		srv.hub = pubsub.NewHub()
	}
	if srv.observers == nil {
		srv.observers = command.NewObservers(o.Keyspace, func(channel, payload []byte, offset int64) {
			srv.hub.Publish(pubsub.Channel, channel, payload, offset)
		})
	}
	srv.confirmed.Store(&insync.Confirmed{})
	srv.handshakes = newHandshakes()
	srv.specs.of = make(map[*command.Spec]*specStats)
	if o.Cluster != nil {
		srv.leaseUntil = o.Cluster.LeaseUntil
	}
	srv.mu.all = make(map[uint64]*Session)
	srv.mu.conns = make(map[*conn]struct{})
	srv.mu.taken = make(map[net.Conn]struct{})
	srv.mu.listeners = make(map[net.Listener]struct{})
	srv.mu.waiting = make(map[*Session]struct{})
	srv.mu.stop = make(chan struct{})
	srv.evict, srv.first = make(chan struct{}, 1), make(chan struct{}, 1)
	return srv, nil
}

// Settings returns what CONFIG SET may change.
func (srv *Server) Settings() *Settings { return srv.o.Settings }

// SetDurable says that the log is durable up to offset. Replies that waited for no more are sent.
// Offsets only grow.
func (srv *Server) SetDurable(offset int64) {
	for {
		old := srv.durable.Load()
		if offset <= old {
			return
		}
		if srv.durable.CompareAndSwap(old, offset) {
			break
		}
	}
	srv.wakeDurable()
}

// RestartDurable says that the log is durable up to offset, whatever was said before: the log
// has begun again, or offset is the largest there is, since no reply waits for durability any
// more.
func (srv *Server) RestartDurable(offset int64) {
	srv.unlogged.Store(false)
	srv.durable.Store(offset)
	srv.wakeDurable()
}

// LoseDurable says that nothing becomes durable until RestartDurable. Writes that wait, and
// those that follow, are answered by an error, since it is unknown whether they survive. Reads
// no longer wait.
func (srv *Server) LoseDurable() {
	srv.unlogged.Store(true)
	srv.wakeDurable()
}

// wakeDurable wakes all sessions that wait for durability.
func (srv *Server) wakeDurable() {
	srv.mu.Lock()
	defer srv.mu.Unlock()
	for s := range srv.mu.waiting {
		delete(srv.mu.waiting, s)
		s.post()
	}
}

// deliver sends what was written to the replicas.
func (srv *Server) deliver() {
	if srv.o.Deliver != nil {
		srv.o.Deliver()
	}
}

// commit makes what was written as durable as it has to be before replies are sent.
func (srv *Server) commit(inPlace bool) {
	if srv.o.Commit != nil {
		srv.o.Commit(inPlace)
	}
}

// awaitDurable makes the next SetDurable wake s. The owner calls it before the last check
// whether its delayed replies may be sent.
func (srv *Server) awaitDurable(s *Session) {
	srv.mu.Lock()
	srv.mu.waiting[s] = struct{}{}
	srv.mu.Unlock()
}

// localView is a View and this node's id in it.
type localView struct {
	view *topology.View
	self topology.NodeID
}

// currentView returns the View and this node's id. REQUIRES: cluster mode.
func (srv *Server) currentView() *localView {
	v := srv.cluster.View()
	p := srv.view.Load()
	if p == nil || p.view != v {
		p = &localView{v, srv.cluster.Self()}
		srv.view.Store(p)
	}
	return p
}

// spawn runs f in a goroutine that Shutdown waits for.
func (srv *Server) spawn(f func()) {
	srv.running.Add(1)
	go func() {
		defer srv.running.Done()
		f()
	}()
}

// take registers a socket that a command works on, so that Shutdown closes it. After Shutdown
// it is closed here.
func (srv *Server) take(nc net.Conn) {
	srv.mu.Lock()
	defer srv.mu.Unlock()
	if srv.mu.stopping {
		nc.Close()
	}
	srv.mu.taken[nc] = struct{}{}
}

func (srv *Server) untake(nc net.Conn) {
	srv.mu.Lock()
	defer srv.mu.Unlock()
	delete(srv.mu.taken, nc)
}

func (srv *Server) register(s *Session) {
	srv.mu.Lock()
	defer srv.mu.Unlock()
	s.id = srv.nextID.Add(1)
	srv.mu.all[s.id] = s
}

func (srv *Server) unregister(s *Session) {
	srv.mu.Lock()
	defer srv.mu.Unlock()
	delete(srv.mu.all, s.id)
	delete(srv.mu.waiting, s)
}

// sessions returns all sessions by id.
func (srv *Server) sessions() []*Session {
	srv.mu.Lock()
	out := make([]*Session, 0, len(srv.mu.all))
	for _, s := range srv.mu.all {
		out = append(out, s)
	}
	srv.mu.Unlock()
	slices.SortFunc(out, func(a, b *Session) int {
		if a.id < b.id {
			return -1
		}
		return 1
	})
	return out
}

// Clients returns the number of connections.
func (srv *Server) Clients() int {
	srv.mu.Lock()
	defer srv.mu.Unlock()
	return len(srv.mu.all)
}

// EventAPI returns what waits for most sockets: "epoll", or "goroutine" without event loops.
func (srv *Server) EventAPI() string {
	srv.mu.Lock()
	defer srv.mu.Unlock()
	if len(srv.mu.loops) > 0 {
		return "epoll"
	}
	return "goroutine"
}

// Redirected returns how many commands did not run because of their route (MOVED, TRYAGAIN).
func (srv *Server) Redirected() int64 { return srv.stats.redirected.Load() }

func (srv *Server) needsAuth() bool { return srv.o.Users.NeedsPassword() }

// Shutdown closes listeners and connections and waits until all of them have ended, or ctx
// does. Replies that are ready are sent if the sockets take them at once.
func (srv *Server) Shutdown(ctx context.Context) error {
	srv.mu.Lock()
	if !srv.mu.stopping {
		srv.mu.stopping = true
		close(srv.mu.stop)
	}
	for ln := range srv.mu.listeners {
		ln.Close()
	}
	conns := make([]*conn, 0, len(srv.mu.conns))
	for c := range srv.mu.conns {
		conns = append(conns, c)
	}
	for nc := range srv.mu.taken {
		nc.Close() // ends what its command does with it
	}
	srv.mu.Unlock()
	for _, c := range conns {
		c.shutdown()
	}
	srv.mu.Lock()
	for _, l := range srv.mu.loops {
		l.end()
	}
	srv.mu.loops = nil
	srv.mu.Unlock()
	done := make(chan struct{})
	go func() {
		srv.running.Wait()
		close(done)
	}()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func upper(s string) string { return strings.ToUpper(s) }
