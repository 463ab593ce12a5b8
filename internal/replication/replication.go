package replication

import (
	"context"
	"errors"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/command"
	"github.com/redwingdb/redwing/internal/effects"
	"github.com/redwingdb/redwing/internal/engine"
	"github.com/redwingdb/redwing/internal/persist"
)

// Options are the settings and collaborators of a Replication.
type Options struct {
	Keyspace *engine.Keyspace
	Log      *effects.Log
	// Cluster: the node demands the Identity of its primary and sends its own, and refuses REPLICAOF.
	Cluster bool
	// Node and Run identify this node to a primary of the same cluster. What Node returns may
	// change. nil: they are not sent.
	Node func() string
	Run  string
	// Settings is called whenever they are needed, but never on the hot path. nil: defaults.
	Settings func() Settings
	// Dial connects to a primary. nil: plain TCP.
	Dial func(ctx context.Context, addr string) (net.Conn, error)
	// AckPeriod is how often a replica acknowledges without being asked.
	// 0: 1 s, or 250 ms where clients may wait for replicas (InSync.Allowed).
	AckPeriod time.Duration
	// SyncQueueBytes bounds the old records that a full sync's snapshot keeps in memory because
	// writers change them while the replica is slow. 0: 64 MiB. More go to a file in Dir. When that
	// reaches Settings.OutputHardBytes, the sync is dropped.
	SyncQueueBytes int64
	// Dir returns the folder for unlinked temporary files. nil: the system's.
	Dir func() string
	// Jobs is shared by everything that takes snapshots of the whole node. nil: its own.
	Jobs *persist.JobLock
	// Libraries are the function libraries, which a full sync includes. nil: there are none.
	Libraries persist.Libraries
	// OnDropData is called when a full sync has dropped all data of this node, before it loads any.
	// No shard is locked. May be nil.
	OnDropData func()
	// Stages describes the slots that moves are bringing to this shard, even if no key has come yet
	// (persist.Position.Stages). ok is false if there are some that a snapshot may not contain. It is
	// called with all shards locked. nil: there are none.
	Stages func() (stages string, ok bool)
	// RestoreStages is given the stages of a full sync, after their keys. No shard is locked. nil:
	// staged keys are loaded like all others.
	RestoreStages func(stages string) error
	// OnReplicaOf is called when REPLICAOF or FAILOVER has made this node a replica of host and
	// port or, with "" and "", a primary. Calls come in order. May be nil.
	OnReplicaOf func(host, port string)
	// Applied is called after each request of the primary's stream, with the primary's address and the
	// database. It must return at once. May be nil.
	Applied func(from net.Addr, db int, args [][]byte)
	// OnDemoted is called when this node has changed from a primary to a replica. Locks are held,
	// so it must return at once. May be nil.
	OnDemoted func()
	// PauseWrites pauses the writes of all clients during a FAILOVER, and resumes them. When
	// PauseWrites(true) returns, the log has every write that was let through. nil: no pause.
	PauseWrites func(on bool)
	// InSync answers questions about synchronous writes. nil: there are none.
	InSync *InSync
	// NewClientID returns an id, as in CLIENT LIST, for a connection to a primary. nil: 0.
	NewClientID func() uint64
	// AOF is the append-only file. nil: there is none.
	AOF AOF
	// Clock is used for pings, timeouts and retries. nil: the machine's.
	Clock  clock.Clock
	Logger *zap.Logger
}

// Replication is the replication of one node. New builds it, Start gives it the command table and
// starts its periodic work, Close ends every link and waits.
//
// The upstream is the primary that this node follows. In either role it may have replicas.
type Replication struct {
	o     Options
	log   *zap.Logger
	stats Stats

	// Set by Start.
	table     *command.Table
	observers *command.Observers
	publish   func(shard bool, channel, payload []byte)

	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup

	// Locks are taken in this order: roleMu, applyMu, shards, mu.
	roleMu  sync.Mutex // held by REPLICAOF and the steps of FAILOVER that change the role
	applyMu sync.Mutex // held while the requests of one read of the upstream's stream are applied

	isReplica atomic.Bool // this node's role
	linkUp    atomic.Bool // in sync with the upstream
	demoted   atomic.Bool // it was a primary, and has not been in sync since
	deposed   atomic.Bool // see Deposed
	loading   atomic.Bool // the data are being replaced, or are incomplete since a full sync failed

	lastByteAt   atomic.Int64 // clock.Mono of the newest byte of a stream in sync, 0: never
	loadDirectly atomic.Bool  // do not spool the next RDB to disk
	fileOutdated atomic.Bool  // a full sync has replaced the data, and the append-only file has not noticed yet

	// ack controls acknowledgements to the upstream besides the periodic ones.
	ack struct {
		due  atomic.Bool   // the upstream has asked since the last fsync: acknowledge after the next
		wake chan struct{} // capacity 1
	}

	writers     atomic.Pointer[[]*streamWriter] // of the replicas that take the stream; nil: none yet
	waiterCount atomic.Int32                    // len(mu.waiters)

	// quorum is min-replicas-to-write, and the replicas that counted for it at the last check.
	quorum struct{ min, good atomic.Int32 }

	// legacy is about replicas that cannot read expiring fields (legacy.go).
	legacy struct {
		attached  atomic.Bool // such a replica has connected since a field last got an expiry
		newExpiry atomic.Bool // a field got an expiry since the newest snapshot was begun
	}

	mu struct {
		sync.Mutex
		closed   bool
		data     dataState
		upstream upstreamState

		replicas        []*replicaConn // in the order in which they came
		noReplicasSince int64          // clock.Mono; 0: there are some
		lastPing        int64          // clock.Mono
		handshakes      map[uint64]*handshake
		openSyncs       map[audience]*sharedSync // full syncs that replicas can still join
		legacyFrom      int64                    // the stream from here on may be sent to legacy replicas

		failover *failover // nil: none is running
		waiters  map[*waiter]struct{}
		getAckAt int64 // offset after the newest GETACK
	}
}

// dataState says what the data of this node are. The effect log has the offset.
type dataState struct {
	history    history
	identity   Identity // of the stream: this node's own as a primary, the last one applied as a replica
	linkedTerm uint64   // term of the newest stream that this node was in sync with, 0: none yet
	streamDB   int      // as a replica: the database that the stream has selected, -1: none
	// recovered: the data come from a file, and this run has no role yet. If the backlog is on, the
	// history comes from the file too.
	recovered bool
	dirty     bool // a full sync was interrupted: the data are incomplete, and only a full sync helps
	mayResume bool // the upstream may be asked to continue from here (partial resync)
}

// upstreamState is the primary that this node follows.
type upstreamState struct {
	target *Target // nil: this node is a primary
	link   *link
	// lastLink is closed when the newest link, which may have been stopped, has ended.
	lastLink <-chan struct{}
}

// Stats are counters for INFO.
type Stats struct {
	SyncFull           atomic.Int64
	SyncPartialOK      atomic.Int64
	SyncPartialErr     atomic.Int64
	SyncDropped        atomic.Int64 // full syncs given up because the snapshot or the replica was too slow
	SyncsWithoutStages atomic.Int64 // snapshots for members of the shard that left staged slots out
	SyncSnapshots      atomic.Int64 // snapshots taken for full syncs, counted at the snapshot point
	InBytes            atomic.Int64 // received from primaries
	OutBytes           atomic.Int64 // sent to replicas
}

// New returns the replication of a primary without replicas.
func New(o Options) *Replication {
	if o.Settings == nil {
		o.Settings = func() Settings { return Settings{} }
	}
	if o.AOF == nil {
		o.AOF = noAOF{}
	}
	if o.Clock == nil {
		o.Clock = clock.Real{}
	}
	if o.Logger == nil {
		o.Logger = zap.NewNop()
	}
	if o.Jobs == nil {
		o.Jobs = persist.NewJobLock()
	}
	if o.Libraries == nil {
		o.Libraries = persist.NoLibraries{}
	}
	if o.Dial == nil {
		o.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
			return (&net.Dialer{}).DialContext(ctx, "tcp", addr)
		}
	}
	if o.Dir == nil {
		o.Dir = func() string { return "" }
	}
	if o.SyncQueueBytes <= 0 {
		o.SyncQueueBytes = 64 << 20
	}
	r := &Replication{o: o, log: o.Logger.Named("replication")}
	r.ack.wake = make(chan struct{}, 1)
	r.ctx, r.cancel = context.WithCancel(context.Background())
	r.mu.data.history = newHistory()
	r.mu.data.streamDB = -1
	r.mu.openSyncs = map[audience]*sharedSync{}
	r.mu.handshakes = map[uint64]*handshake{}
	r.mu.waiters = map[*waiter]struct{}{}
	r.mu.noReplicasSince = o.Clock.Mono()
	r.legacy.attached.Store(true)
	o.Keyspace.OnFieldExpiry(r.fieldExpires)
	return r
}

// Start sets what is built after the Replication, and starts the periodic work. The table applies
// the upstream's stream, o observes changed keys, and publish sends messages in the stream to this
// node's subscribers. It is called once, before Follow and before any connection is served.
func (r *Replication) Start(t *command.Table, o *command.Observers, publish func(shard bool, channel, payload []byte)) {
	r.table, r.observers, r.publish = t, o, publish
	r.cron()
	r.wg.Add(1)
	go func() {
		defer r.wg.Done()
		r.runCron()
	}()
}

// Close ends all links and waits for their goroutines.
func (r *Replication) Close() {
	r.mu.Lock()
	r.mu.closed = true
	r.mu.Unlock()
	r.cancel()
	r.dropReplicas("shutdown")
	r.wg.Wait()
}

func (r *Replication) settings() Settings { return r.o.Settings().withDefaults() }

// IsReplica reports whether this node's role is that of a replica.
func (r *Replication) IsReplica() bool { return r.isReplica.Load() }

// LinkUp reports whether this node is in sync with its primary.
func (r *Replication) LinkUp() bool { return r.linkUp.Load() && r.o.Log.Refused() == 0 }

// Primary returns the address of the primary that this node follows, "host:port", or "" if it is one.
func (r *Replication) Primary() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	if t := r.mu.upstream.target; t != nil {
		return t.Host + ":" + strconv.Itoa(t.Port)
	}
	return ""
}

// Loading reports whether a data set is being received, or is incomplete because that failed.
func (r *Replication) Loading() bool { return r.loading.Load() }

// Stats returns the counters.
func (r *Replication) Stats() *Stats { return &r.stats }

// ResetStats zeroes those that INFO shows (CONFIG RESETSTAT).
func (r *Replication) ResetStats() {
	s := &r.stats
	for _, c := range []*atomic.Int64{&s.SyncFull, &s.SyncPartialOK, &s.SyncPartialErr, &s.InBytes, &s.OutBytes} {
		c.Store(0)
	}
}

// Progress says how much of its shard's stream a node has.
type Progress struct {
	Term     uint64 // of the newest effect applied; on a primary its own
	Offset   int64
	Linked   uint64 // term of the newest stream that the node was in sync with; 0: none since the process started
	FullSync bool   // the data are incomplete: the node is no candidate
}

// Progress returns the progress of this node.
func (r *Replication) Progress() Progress {
	r.mu.Lock()
	defer r.mu.Unlock()
	p := Progress{Term: r.mu.data.identity.Term, Offset: r.o.Log.Offset(), Linked: r.mu.data.linkedTerm, FullSync: r.mu.data.dirty}
	switch {
	case !r.isReplica.Load():
		if !r.mu.data.recovered {
			p.Linked = p.Term
		}
	case r.mu.upstream.target != nil && !r.mu.data.identity.sameShard(r.mu.upstream.target.Identity):
		p.Term, p.Offset, p.Linked = 0, 0, 0 // the data belong to another shard
	}
	return p
}

// writeIdentityLocked writes this node's identity into the stream. REQUIRES: r.mu held.
func (r *Replication) writeIdentityLocked() {
	if s := r.mu.data.identity.String(); s != "" {
		r.o.Log.AppendControl([]byte("PING"), []byte(s))
	}
}

// Follow makes this node a replica of t. It returns at once: the link connects in the background,
// and again whenever the connection ends. If the node follows that server already, only the
// demanded identity changes.
func (r *Replication) Follow(t Target) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.mu.closed {
		return
	}
	wasReplica := r.isReplica.Load()
	if own := r.mu.data.identity; !wasReplica {
		r.demoted.Store(true)
		r.deposed.Store(r.o.Cluster && own.sameShard(t.Identity) && own.Term != t.Identity.Term && !t.HandedOver)
	}
	r.isReplica.Store(true)
	if old := r.mu.upstream.target; old != nil && old.sameServer(t) && r.mu.upstream.link != nil {
		r.mu.upstream.target = &t
		return
	}
	r.mu.upstream.target = &t
	if !wasReplica {
		if r.Deposed() { // a write that ends now is no local write of a writable replica
			r.o.Log.AllowLocalWrites(false)
		}
		r.o.Log.Seal(true)
		// What this node wrote as a primary belongs to its own history, which the new primary may
		// share (Redis keeps a "cached primary" made of itself for this).
		r.mu.data.mayResume = r.o.Log.Backlog().On
		if !r.mu.data.recovered {
			r.mu.data.streamDB = -1
		}
		r.mu.data.recovered = false
		r.mu.data.linkedTerm = 0
		r.wakeWaitersLocked()
		if r.o.OnDemoted != nil {
			r.o.OnDemoted()
		}
	}
	r.stopLinkLocked()
	r.startLinkLocked()
}

// StopFullSync ends a full sync and lets no other begin, so that the data stay as they are until
// Promote or Follow is called. It reports whether they have been dropped.
func (r *Replication) StopFullSync() (dropped bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.linkUp.Load() {
		r.mu.upstream.target = nil // Promote drains the link, which does not connect again
	} else {
		r.stopLinkLocked()
	}
	return r.mu.data.dirty
}

// Promote makes this node a primary whose stream has the given identity. It waits until the old
// stream is no longer applied. In a cluster all that has arrived of it is applied first, for at most
// drainMax. Replicas of the old primary can continue with this node, since its
// new history shares the old one up to here. On a primary, Promote only changes the identity.
func (r *Replication) Promote(ctx context.Context, identity Identity) error {
	r.dropOtherShard(identity)
	r.mu.Lock()
	r.mu.upstream.target = nil
	last := r.mu.upstream.lastLink
	if l := r.mu.upstream.link; l != nil && identity.Term != 0 && r.linkUp.Load() {
		l.drain()
		defer time.AfterFunc(drainMax, l.cancel).Stop()
	} else {
		r.stopLinkLocked()
	}
	r.mu.Unlock()
	if last != nil {
		select {
		case <-last:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.mu.upstream.target != nil {
		return errors.New("replication: told to follow while being promoted")
	}
	r.stopLinkLocked()
	if !r.isReplica.Load() {
		if r.mu.data.recovered {
			// Other nodes may have more of that history than the file.
			r.mu.data.recovered = false
			if r.o.Log.Backlog().On {
				r.mu.data.history.shift(r.o.Log.StartOffset())
			}
		}
		if r.mu.data.identity != identity {
			r.mu.data.identity = identity
			r.writeIdentityLocked()
		}
		return nil
	}
	offset := r.o.Log.StartOffset() // the next effect selects its database
	switch {
	case r.mu.data.dirty:
		// An interrupted full sync has left nothing, so no history is shared.
		r.mu.data.history = newHistory()
		r.o.Log.Reset(offset)
	case !r.mu.data.mayResume || r.o.Log.Refused() > 0:
		// The data differ from the log: a request could not be applied, or the log has refused a
		// write of this node's own.
		r.mu.data.history = newHistory()
	default:
		r.mu.data.history.shift(offset)
	}
	r.mu.getAckAt = 0 // offsets may have gone back since the last GETACK
	r.mu.data.identity = identity
	r.mu.data.dirty = false
	r.loading.Store(false)
	r.o.Log.Seal(false)
	r.isReplica.Store(false)
	r.deposed.Store(false)
	r.mu.noReplicasSince = r.mono() // the other replicas have repl-backlog-ttl to connect to this node
	r.countGoodLocked()
	r.writeIdentityLocked()
	// They reconnect and learn the new id.
	r.dropReplicasLocked("promotion")
	r.log.Info("promoted", zap.Int64("offset", offset), zap.Uint64("term", identity.Term))
	return nil
}

// mono returns monotonic nanoseconds.
func (r *Replication) mono() int64 { return r.o.Clock.Mono() }

func since(now, then int64) time.Duration { return time.Duration(now - then) }

// wake wakes the goroutine that receives from ch, which has a capacity of 1. It never blocks.
func wake(ch chan<- struct{}) {
	select {
	case ch <- struct{}{}:
	default:
	}
}
