package failover

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"

	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/quiet"
	"github.com/redwingdb/redwing/internal/topology"
)

const (
	// tickEvery is how often the machines look at the time while something is under way. It adds
	// to the duration of every step of a failover.
	tickEvery = 10 * time.Millisecond
	// idleTick is how often they do if there is nothing to renew or to send.
	idleTick = 10 * clock.Beat
)

// maxSuspendDrift is how far CLOCK_BOOTTIME may run ahead of CLOCK_MONOTONIC
// between two ticks before the machine counts as having been suspended.
const maxSuspendDrift = int64(5 * time.Millisecond)

// Options of a Driver.
type Options struct {
	Self      topology.NodeID
	Log       Log
	Transport Transport
	Local     Local
	// NodeTimeout is cluster-node-timeout. nil: topology.DefaultNodeTimeout. Leases depend on
	// the timeout of the cluster instead (topology.ClusterConfig).
	NodeTimeout func() time.Duration
	// ValidityFactor is cluster-replica-validity-factor. Default 10.
	ValidityFactor func() int
	// Mono is the clock of leases, in nanoseconds. Default clock.Mono: CLOCK_MONOTONIC
	// through the vDSO costs 24 ns. CLOCK_BOOTTIME is a raw system call in Go and costs 205
	// ns, and the data path reads the clock after every command. With BOOTTIME a lease
	// would expire while the machine is suspended. Instead, the driver compares the two
	// clocks at every tick and voids the lease when they drift apart (Suspended).
	Mono func() int64
	// Suspended returns how long the machine has been suspended since boot, in
	// nanoseconds. Default CLOCK_BOOTTIME - CLOCK_MONOTONIC.
	Suspended func() int64
	Logger    *zap.Logger
	// OnEvent is called with each event, from any goroutine; it must not block.
	OnEvent func(Event)
	// OnLease is called when LeaseUntil or LeaseDue has changed. It must not block or call
	// the Driver.
	OnLease func()
	// OnDown is called when a result of Down has changed. It must not block or call the Driver.
	OnDown func()
}

// Validate names every bad field.
func (o *Options) Validate() error {
	var errs []error
	bad := func(text string) { errs = append(errs, errors.New("failover: "+text)) }
	if !o.Self.Valid() {
		bad("Self is no node id")
	}
	if o.Log == nil {
		bad("Log is missing")
	}
	if o.Transport == nil {
		bad("Transport is missing")
	}
	if o.Local == nil {
		bad("Local is missing")
	}
	return errors.Join(errs...)
}

// Driver runs failover on a node: it gives the machines the time, the bus and the log.
//
// mu guards all machines. It is never held during a call of the log, the bus or the data
// side, except for reads of atomics.
type Driver struct {
	o            Options
	log          *zap.Logger
	events       eventRing
	outages      outages
	lease        atomic.Pointer[publishedLease]
	released     atomic.Pointer[shardTerm]   // the newest Release
	reportAsked  atomic.Pointer[shardTermAt] // the newest request for a Report
	down         atomic.Pointer[map[topology.NodeID]bool]
	leaderHint   atomic.Pointer[topology.NodeID] // the leader that another node has named
	leaderSeenAt atomic.Int64                    // when a leader last answered, or this node led
	electedAt    atomic.Int64                    // when the View last named a new leader
	alarm        *quiet.Alarm                    // of Run
	callSem      chan struct{}                   // one token a call in flight

	// connected is what updateConnections has last passed on. Only Run's goroutine uses it.
	connected struct {
		view   *topology.View
		voters []topology.NodeID
	}

	contact contact

	ctx    context.Context // of Run; calls end with it
	cancel context.CancelFunc
	wg     sync.WaitGroup

	mu struct {
		sync.Mutex
		cluster        membership // the machines below belong to it
		timing         Timing
		holder         *Holder
		voter          *Voter
		detector       *Detector
		leader         *Leader
		leadProposed   uint64 // the raft term whose Lead is being committed; 0: none
		leadTerm       uint64 // of the newest View
		suspended      int64
		handingOver    bool  // a handover is under way here
		downAskedAt    int64 // when the leader was last asked for the nodes that are down
		releaseAckedAt int64 // when a leader last answered a Release
		closed         bool
	}
}

// membership identifies a cluster and its generation.
type membership struct {
	cluster    string
	generation uint64
}

func membershipOf(v *topology.View) membership { return membership{v.ClusterID, v.Generation} }

// publishedLease is the lease for the data path.
type publishedLease struct {
	shard     topology.ShardID
	term      uint64
	until     int64
	waitUntil int64 // clients wait for a missing lease until then
}

// leaseWait is how long clients wait for a lease, and for the next primary of a shard that
// this node has released. A planned failover takes about 50 ms, the election of a leader up
// to a second. By default clients give up after 3 s.
const leaseWait = 2 * time.Second

// promotionWait is how long a replica expects a failover after it was asked for a Report.
// The leader that decides asks repeatedly, and decides within some milliseconds.
const promotionWait = 500 * time.Millisecond

// shardTerm is a shard in one of its terms.
type shardTerm struct {
	shard topology.ShardID
	term  uint64
}

// shardTermAt is when a replica was asked for a Report, and in which term.
type shardTermAt struct {
	shardTerm
	at int64
}

// maxCalls limits the calls in flight.
const maxCalls = 1024

// New builds a driver. It answers calls once Run has started.
func New(o Options) (*Driver, error) {
	if err := o.Validate(); err != nil {
		return nil, err
	}
	if o.NodeTimeout == nil {
		o.NodeTimeout = func() time.Duration { return topology.DefaultNodeTimeout }
	}
	if o.ValidityFactor == nil {
		o.ValidityFactor = func() int { return 10 }
	}
	if o.Mono == nil {
		o.Mono = clock.Mono
	}
	if o.Suspended == nil {
		o.Suspended = suspendedNanos
	}
	if o.Logger == nil {
		o.Logger = zap.NewNop()
	}
	d := &Driver{
		o: o, log: o.Logger.Named("failover"),
		alarm:   quiet.NewAlarm(),
		callSem: make(chan struct{}, maxCalls),
	}
	d.ctx, d.cancel = context.WithCancel(context.Background())
	d.lease.Store(new(publishedLease))
	d.released.Store(new(shardTerm))
	d.reportAsked.Store(new(shardTermAt))
	d.down.Store(&map[topology.NodeID]bool{})
	return d, nil
}

// LeaseUntil returns until when (clock.Mono) this node may serve the shard in this term, or
// 0 if it may not. It costs one atomic load.
func (d *Driver) LeaseUntil(shard topology.ShardID, term uint64) int64 {
	c := d.lease.Load()
	if c.term != term || c.shard != shard {
		return 0
	}
	return c.until
}

// LeaseDue returns until when (clock.Mono) clients should wait for a missing lease, or 0 if
// they should not. They wait if this node is the primary in the View and lost its lease
// only recently, or if it has released the shard and the View does not name the next
// primary yet.
func (d *Driver) LeaseDue(shard topology.ShardID, term uint64) int64 {
	c := d.lease.Load()
	if c.term != term || c.shard != shard {
		return 0
	}
	return c.waitUntil
}

// HandedOver reports whether this node has released the shard in that term.
func (d *Driver) HandedOver(shard topology.ShardID, term uint64) bool {
	return *d.released.Load() == shardTerm{shard, term}
}

// PromotionDue returns until when (clock.Mono) this replica may be about to take over the
// shard from the primary of that term, or 0 if it knows of no failover.
func (d *Driver) PromotionDue(shard topology.ShardID, term uint64) int64 {
	a := d.reportAsked.Load()
	if a.shardTerm != (shardTerm{shard, term}) {
		return 0
	}
	return a.at + int64(promotionWait)
}

// Events returns the last events of this node, oldest first.
func (d *Driver) Events() []Event { return d.events.list() }

// Down reports whether a majority of the voters suspects the node, as far as this node
// knows.
func (d *Driver) Down(node topology.NodeID) bool { return (*d.down.Load())[node] }

// Run drives failover until ctx ends or Close is called.
func (d *Driver) Run(ctx context.Context) error {
	stop := context.AfterFunc(ctx, d.cancel)
	defer stop()
	d.setHandlers(true)
	defer d.setHandlers(false)
	cancel := d.o.Log.Subscribe(func(_, v *topology.View) { d.followView(v) })
	defer cancel()
	defer d.doubtWrites(false)
	d.updateOutages()
	d.mu.Lock()
	d.mu.suspended = d.o.Suspended()
	d.mu.Unlock()
	d.spawn(func() {
		if err := onResume(d.ctx, d.wake); err != nil {
			d.log.Warn("the end of a suspension will be noticed late", zap.Error(err))
		}
	})
	d.o.Log.OnElection(d.wake)
	defer d.o.Log.OnElection(nil)
	defer d.alarm.Close()
	defer context.AfterFunc(d.ctx, d.wake)()
	for d.ctx.Err() == nil {
		d.alarm.Sleep(d.tick())
	}
	d.stop()
	return nil
}

// Close ends Run and waits for everything started by it.
func (d *Driver) Close() {
	d.cancel()
	d.stop()
}

// stop ends the lease and waits for the goroutines.
func (d *Driver) stop() {
	d.mu.Lock()
	d.mu.closed = true
	d.mu.leader = nil
	d.mu.Unlock()
	d.lease.Store(new(publishedLease))
	d.wg.Wait()
}

// spawn runs f on a goroutine that Close waits for. It returns false if the driver is
// closed.
func (d *Driver) spawn(f func()) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.mu.closed {
		return false
	}
	d.wg.Add(1)
	go func() {
		defer d.wg.Done()
		f()
	}()
	return true
}

// wake makes Run tick now.
func (d *Driver) wake() { d.alarm.Wake() }

// followView passes a new View to the Holder at once, so that the lease of an old term ends
// now and not at the next tick.
func (d *Driver) followView(v *topology.View) {
	d.mu.Lock()
	if v.LeadTerm != d.mu.leadTerm {
		d.mu.leadTerm = v.LeadTerm
		d.electedAt.Store(d.o.Mono())
	}
	if d.mu.holder != nil && membershipOf(v) == d.mu.cluster {
		d.mu.holder.SetView(d.o.Mono(), v)
		d.publishLocked()
	}
	d.mu.Unlock()
	d.updateOutages()
	d.wake()
}

// publishLocked makes the lease visible to the data path. REQUIRES: d.mu held.
func (d *Driver) publishLocked() {
	var c publishedLease
	if h := d.mu.holder; h != nil {
		c.shard, c.term, c.until = h.Lease()
		if since := h.MissingSince(); since != 0 {
			c.waitUntil = since + int64(leaseWait)
		}
	}
	if *d.lease.Load() != c {
		d.lease.Store(&c)
		if d.o.OnLease != nil {
			d.o.OnLease()
		}
	}
}

// setDown stores the nodes that are down, for Down.
func (d *Driver) setDown(ids []topology.NodeID) {
	old := *d.down.Load()
	same := len(old) == len(ids)
	for _, id := range ids {
		same = same && old[id]
	}
	if same {
		return
	}
	m := make(map[topology.NodeID]bool, len(ids))
	for _, id := range ids {
		m[id] = true
	}
	d.down.Store(&m)
	d.updateOutages()
	if d.o.OnDown != nil {
		d.o.OnDown()
	}
}

// logEvent writes an event into the event log and the log file.
func (d *Driver) logEvent(e Event) {
	e.AtMillis = clock.WallMillis()
	d.events.add(e)
	level := zap.InfoLevel
	if e.Kind == EventNoCopy {
		level = zap.ErrorLevel // no node serves the shard
	}
	fields := []zap.Field{zap.String("kind", string(e.Kind)), zap.String("shard", string(e.Shard)), zap.Uint64("term", e.Term),
		zap.String("node", string(e.To)), zap.String("from", string(e.From)), zap.String("text", e.Text),
		zap.Int64("confirmed_ms", millis(e.Phases.Confirmed)), zap.Int64("lease_over_ms", millis(e.Phases.LeaseExpired)),
		zap.Int64("promoted_ms", millis(e.Phases.Committed)), zap.Int64("serving_ms", millis(e.Phases.Serving))}
	absent := func(f zap.Field) bool { return f.Integer < 0 || f.Type == zapcore.StringType && f.String == "" }
	d.log.Log(level, "failover event", slices.DeleteFunc(fields, absent)...)
	if d.o.OnEvent != nil {
		d.o.OnEvent(e)
	}
}

func millis(nanos int64) int64 {
	if nanos < 0 {
		return -1
	}
	return nanos / int64(time.Millisecond)
}
