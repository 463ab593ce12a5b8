package member

import (
	"context"
	"errors"
	"net"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/acl"
	"github.com/redwingdb/redwing/internal/bus"
	"github.com/redwingdb/redwing/internal/command"
	"github.com/redwingdb/redwing/internal/config"
	"github.com/redwingdb/redwing/internal/disk"
	"github.com/redwingdb/redwing/internal/effects"
	"github.com/redwingdb/redwing/internal/engine"
	"github.com/redwingdb/redwing/internal/failover"
	"github.com/redwingdb/redwing/internal/failover/consensus"
	"github.com/redwingdb/redwing/internal/migration"
	"github.com/redwingdb/redwing/internal/persist"
	"github.com/redwingdb/redwing/internal/pubsub"
	"github.com/redwingdb/redwing/internal/replication"
	"github.com/redwingdb/redwing/internal/replication/insync"
	"github.com/redwingdb/redwing/internal/replication/runs"
	"github.com/redwingdb/redwing/internal/slots"
	"github.com/redwingdb/redwing/internal/topology"
)

// Options are what a Cluster is built of.
type Options struct {
	Config   *config.Config
	Listener net.Listener // of the bus
	TLS      *bus.TLS     // nil: the bus is not encrypted
	// Host returns the address under which others reach this node if cluster-announce-ip
	// does not say it.
	Host      func() string
	Disk      disk.FS
	Keyspace  *engine.Keyspace
	Observers *command.Observers
	Effects   *effects.Log
	Saves     *persist.Saver
	Rewrites  *persist.Rewriter
	Holds     *migration.Holds
	Staging   *migration.Staging
	Hub       *pubsub.Hub
	// Loading reports whether the files of this node are being loaded, Loaded is closed when
	// that has ended for the first time.
	Loading func() bool
	Loaded  <-chan struct{}
	Logger  *zap.Logger
}

// Data is the data path of this node. It is built after the Cluster, because it asks that
// for leases.
type Data struct {
	Replication *replication.Replication
	Server      Server
	Table       *command.Table
	Users       *acl.Users
	// RefusesWrites returns why the node refuses writes of clients at the moment, or nil.
	RefusesWrites func() error
}

// Server is what a Cluster tells the server (server.Server).
type Server interface {
	// Rerouted makes blocked clients check where their keys are now.
	Rerouted()
	// ViewChanged tells clients of slots that have another primary. It never blocks.
	ViewChanged(old, now *topology.View)
	// InvalidateCaches tells clients to forget what they have cached from this node. It never blocks.
	InvalidateCaches()
	// KeepSlotUses forgets the statistics of slots that are not in set.
	KeepSlotUses(set *slots.Set)
	// SetConfirmed says how far the in-sync copies have confirmed the effect log.
	SetConfirmed(v insync.Confirmed)
	// SweepUnconfirmed answers clients that have waited too long for a confirmation.
	SweepUnconfirmed()
	// DropRevoked closes the connections of users that have lost too much to stay.
	DropRevoked(lost []*acl.Account, client command.Client)
}

// Cluster is this node's part in its cluster. It implements server.Cluster for the data
// path and cluster.Control for the CLUSTER commands.
type Cluster struct {
	o         Options
	data      Data
	log       *zap.Logger
	runID     topology.RunID
	bus       *bus.Bus
	consensus *consensus.Consensus
	relay     *pubsub.Relay // messages to and from other nodes
	sync      *syncWrites
	runs      *runs.History
	marks     watermarks
	leases    leaseWaits
	users     clusterUsers

	serving     atomic.Bool // false while the outcome of a join is unknown
	keyCount    keyCount
	primaryTerm atomic.Uint64 // term whose data this run has taken over as primary; 0: none
	quorumAt    atomic.Int64  // clock.Mono when quorumNow was last true
	quorumLost  bool          // noteQuorum has logged it; only Cron uses it
	cutOff      bool          // tellCaches has told the clients; only Cron uses it
	handingOver atomic.Bool   // writes are held for a graceful failover
	epoch       atomic.Uint64 // set by SET-CONFIG-EPOCH
	member      atomic.Pointer[membership]
	relink      chan struct{} // has a token after Relink
	resetting   sync.Mutex    // held during a RESET, which ends everything that runs under an id

	mu struct {
		sync.Mutex
		ctx context.Context // of Run; nil before it
	}
}

var errBusEnded = errors.New("the bus has ended")

// membership is what runs under one node id: a hard reset ends it and begins another.
type membership struct {
	self   topology.NodeID
	driver *failover.Driver
	mover  *migration.Mover
	cancel context.CancelFunc
	wg     sync.WaitGroup
}

// New reads the cluster directory. It closes the listener if it fails.
func New(o Options) (_ *Cluster, err error) {
	c := &Cluster{o: o, log: o.Logger.Named("cluster"), runID: consensus.NewRunID(), relink: make(chan struct{}, 1)}
	c.serving.Store(true)
	c.sync = newSyncWrites(c)
	c.users.c = c
	c.marks.open(c)
	if c.runs, err = runs.Open(o.Disk, directory(o.Config), c.runID, c.log); err != nil {
		return nil, errors.Join(err, o.Listener.Close())
	}
	if c.bus, err = bus.New(bus.Options{Listener: o.Listener, Secret: []byte(o.Config.BusSecret.Get()), TLS: o.TLS, Logger: o.Logger}); err != nil {
		return nil, errors.Join(err, o.Listener.Close())
	}
	c.consensus, err = consensus.Open(consensus.Options{
		Dir: directory(o.Config), Run: c.runID, Bus: c.bus, Node: c.announced, NodeTimeout: c.nodeTimeout(),
		Highest:   func() (term, epoch, keys uint64) { return 0, c.epoch.Load(), uint64(o.Keyspace.Keys()) },
		Users:     c.users.first,
		Serving:   c.setServing,
		Continues: c.runs.Continues,
		Down:      c.isDown,
		Seeds:     o.Config.BusSeeds(),
		Logger:    o.Logger,
	})
	if err != nil {
		return nil, errors.Join(err, c.bus.Close())
	}
	c.relay = pubsub.NewRelay(pubsub.RelayOptions{
		Hub: o.Hub, Logger: c.log.Named("messages"),
		Dial: func(ctx context.Context, node string) (net.Conn, error) {
			return c.bus.Dial(ctx, bus.ProtoMessages, node)
		},
	})
	return c, nil
}

// Attach gives the Cluster the data path of its node, and the node the users of its cluster. It is
// called once, before Run and before the node accepts clients.
func (c *Cluster) Attach(d Data) {
	c.data = d
	c.consensus.Subscribe(func(_, _ *topology.View) { c.users.follow() }) // until it is closed
	c.users.follow()
}

// directory returns the path of the cluster's files.
func directory(cfg *config.Config) string {
	if d := cfg.ClusterDir.Get(); d != "" {
		return d
	}
	return filepath.Join(cfg.Dir.Get(), "cluster")
}

func (c *Cluster) nodeTimeout() time.Duration {
	return time.Duration(c.o.Config.ClusterNodeTimeoutMillis.Get()) * time.Millisecond
}

// isDown reports whether a majority of voters considers a node down, as far as this node knows.
func (c *Cluster) isDown(id topology.NodeID) bool {
	m := c.member.Load()
	return m != nil && m.driver.Down(id)
}

// announced returns what this node tells others about itself: addresses, zone and priority.
func (c *Cluster) announced() topology.Node {
	cfg := c.o.Config
	addr := topology.Addr{Host: cfg.AnnounceIP.Get(), Port: int(cfg.AnnouncePort.Get()), BusPort: int(cfg.AnnounceBusPort.Get())}
	if addr.Host == "" {
		addr.Host = c.o.Host()
	}
	if addr.Port == 0 {
		addr.Port = int(cfg.Port.Get())
	}
	if addr.TLSPort = int(cfg.AnnounceTLSPort.Get()); addr.TLSPort == 0 {
		addr.TLSPort = int(cfg.TLS.Port.Get())
	}
	if addr.BusPort == 0 {
		addr.BusPort = cfg.BusPort()
	}
	addr.ClientIPv4, addr.ClientIPv6 = cfg.AnnounceClientIPv4.Get(), cfg.AnnounceClientIPv6.Get()
	addr.ClientPort, addr.ClientTLSPort = int(cfg.AnnounceClientPort.Get()), int(cfg.AnnounceClientTLSPort.Get())
	n := topology.Node{
		Run: c.runID, Addr: addr, Hostname: cfg.AnnounceHostname.Get(),
		Zone: cfg.AvailabilityZone.Get(), Priority: replicaPriority(cfg),
	}
	if databases := c.o.Keyspace.Databases(); databases > 1 {
		n.Databases = databases
	}
	return n
}

func replicaPriority(cfg *config.Config) int {
	if cfg.ReplicaNoFailover.Get() {
		return 0
	}
	return int(cfg.ReplicaPriority.Get())
}

// setServing stops serving during a join. When it returns, no command that was admitted
// before is still running.
func (c *Cluster) setServing(on bool) {
	c.serving.Store(on)
	if !on {
		mask := c.o.Keyspace.AllShards()
		c.o.Keyspace.Lock(mask)
		c.o.Keyspace.Unlock(mask)
	}
}

// Run serves the bus and follows the View until ctx ends.
func (c *Cluster) Run(ctx context.Context) error {
	changed, cancel := c.viewChanges()
	defer cancel()
	defer c.consensus.Subscribe(c.tellLosses)()
	defer c.consensus.Subscribe(c.saveAfterMigrate)()
	defer c.consensus.Subscribe(c.data.Server.ViewChanged)()
	c.mu.Lock()
	c.mu.ctx = ctx
	c.mu.Unlock()
	if err := c.enter(ctx); err != nil {
		return err
	}
	c.bus.Handle(bus.ProtoMove, func(conn net.Conn, peer bus.Peer) {
		if m := c.member.Load(); m != nil {
			m.mover.Serve(conn, topology.NodeID(peer.Node))
			return
		}
		_ = conn.Close() // there is no mover to read from it
	})
	c.bus.Handle(bus.ProtoMessages, func(conn net.Conn, _ bus.Peer) { c.relay.Serve(conn) })
	busDone := make(chan error, 1)
	go func() { busDone <- c.bus.Run(ctx) }()
	gossipDone := make(chan struct{})
	go func() {
		defer close(gossipDone)
		changed, cancel := c.viewChanges()
		defer cancel()
		if err := c.gossips(ctx, changed); err != nil && ctx.Err() == nil {
			c.log.Warn("no gossip", zap.Error(err)) // only hints are missing
		}
	}()
	defer func() { <-gossipDone }()
	var workers sync.WaitGroup
	defer workers.Wait()
	workers.Go(func() { c.sync.run(ctx) })
	workers.Go(func() { c.marks.run(ctx) })
	loaded := c.o.Loaded
	for {
		var again <-chan time.Time
		c.reachAll(c.consensus.View())
		if loaded == nil && !c.assume(ctx, c.consensus.View()) {
			again = time.After(assumeAgain)
		}
		select {
		case <-again:
		case <-loaded:
			loaded = nil // from here on the node takes roles
		case <-ctx.Done():
			c.leave()
			return <-busDone
		case err := <-busDone:
			c.leave()
			if err == nil {
				err = errBusEnded // which ends the node
			}
			return err
		case <-changed:
		case <-c.relink:
		}
	}
}

// moves returns a function that runs the slot moves as soon as the data are loaded. Slots
// that are staged in a file are incomplete before.
func (c *Cluster) moves(m *migration.Mover) func(context.Context) error {
	return func(ctx context.Context) error {
		select {
		case <-c.o.Loaded:
			return m.Run(ctx)
		case <-ctx.Done():
			return nil
		}
	}
}

// dataTerm is migration.Options.DataTerm.
func (c *Cluster) dataTerm() uint64 {
	if c.o.Loading() {
		return 0 // the stages of a file are not complete
	}
	return c.data.Replication.Identity().Term
}

// enter starts what runs under the node's current id.
func (c *Cluster) enter(ctx context.Context) error {
	o := &c.o
	m := &membership{self: c.consensus.Self()}
	var err error
	if m.driver, err = failover.New(failover.Options{
		Self: m.self, Log: c.consensus, Transport: c.bus, Local: dataSide{c}, NodeTimeout: c.nodeTimeout,
		ValidityFactor: func() int { return int(o.Config.ReplicaValidityFactor.Get()) },
		Logger:         o.Logger, OnLease: c.leases.wake, OnEvent: c.noteEvent, OnDown: c.consensus.DownChanged,
	}); err != nil {
		return err
	}
	if m.mover, err = migration.New(migration.Options{
		Self: m.self, Run: c.runID, Keyspace: o.Keyspace, Log: o.Effects, Table: c.data.Table,
		Staging: o.Staging, Holds: o.Holds, Topology: c.consensus,
		Dial: func(ctx context.Context, node topology.NodeID) (net.Conn, error) {
			return c.bus.Dial(ctx, bus.ProtoMove, string(node))
		},
		Replicas: c.copies(), Files: moveFiles{c}, DataTerm: c.dataTerm,
		WaitConfirmed: c.sync.settled, Refuses: c.data.RefusesWrites,
		OnSlotsLeft: o.Observers.SlotsLeft, NodeTimeout: c.nodeTimeout, Logger: o.Logger,
		RateBytes: o.Config.MoveRateBytes.Get, Dir: o.Config.Dir.Get,
	}); err != nil {
		return err
	}
	ctx, m.cancel = context.WithCancel(ctx)
	for name, f := range map[string]func(context.Context) error{"failover": m.driver.Run, "migration": c.moves(m.mover)} {
		m.wg.Add(1)
		go func() {
			defer m.wg.Done()
			if err := f(ctx); err != nil && ctx.Err() == nil {
				c.log.Error("a part of the cluster code has stopped", zap.String("part", name), zap.Error(err))
			}
		}()
	}
	c.member.Store(m)
	return nil
}

// leave ends what enter has started.
func (c *Cluster) leave() {
	m := c.member.Swap(nil)
	if m == nil {
		return
	}
	m.cancel()
	m.driver.Close()
	m.wg.Wait()
}

// reachAll tells the relay which nodes there are.
func (c *Cluster) reachAll(v *topology.View) {
	self := c.consensus.Self()
	mine := v.ShardOf(self)
	var nodes, sameShard []string
	for i := range v.Nodes {
		n := &v.Nodes[i]
		if n.ID == self {
			continue
		}
		nodes = append(nodes, string(n.ID))
		if mine != nil && n.Shard == mine.ID {
			sameShard = append(sameShard, string(n.ID))
		}
	}
	c.relay.SetPeers(nodes, sameShard)
}

// Close ends what New has started.
func (c *Cluster) Close() {
	c.relay.Close()
	if err := errors.Join(c.consensus.Close(), c.bus.Close()); err != nil {
		c.log.Warn("cluster not closed cleanly", zap.Error(err))
	}
}

// copies are the other copies of this node's shard as slot moves ask for them.
func (c *Cluster) copies() migration.Replicas {
	repl := c.data.Replication
	attached := &migration.LinkedReplicas{
		States: func() (out []migration.ReplicaState) {
			for _, r := range repl.Replicas() {
				out = append(out, migration.ReplicaState{Node: topology.NodeID(r.Node), Online: r.Online, Offset: r.Offset, Silent: r.Lag})
			}
			return out
		},
		StagelessSyncs: repl.SyncsWithoutStages, Log: c.o.Effects, NodeTimeout: c.nodeTimeout,
	}
	return syncedCopies{attached, c.sync}
}
