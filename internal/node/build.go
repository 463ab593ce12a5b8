package node

import (
	"fmt"
	"net"
	"os"
	"time"

	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/acl"
	"github.com/redwingdb/redwing/internal/bus"
	"github.com/redwingdb/redwing/internal/command"
	"github.com/redwingdb/redwing/internal/commands"
	"github.com/redwingdb/redwing/internal/commands/admin"
	"github.com/redwingdb/redwing/internal/commands/cluster"
	"github.com/redwingdb/redwing/internal/commands/keys"
	"github.com/redwingdb/redwing/internal/commands/message"
	"github.com/redwingdb/redwing/internal/commands/users"
	"github.com/redwingdb/redwing/internal/cron"
	"github.com/redwingdb/redwing/internal/effects"
	"github.com/redwingdb/redwing/internal/engine"
	"github.com/redwingdb/redwing/internal/member"
	"github.com/redwingdb/redwing/internal/migration"
	"github.com/redwingdb/redwing/internal/observe"
	"github.com/redwingdb/redwing/internal/pubsub"
	"github.com/redwingdb/redwing/internal/replication"
	"github.com/redwingdb/redwing/internal/scripting"
	"github.com/redwingdb/redwing/internal/server"
	"github.com/redwingdb/redwing/internal/slots"
	"github.com/redwingdb/redwing/internal/topology"
)

// buildData builds the keyspace, the effect log and the files.
func (n *Node) buildData() error {
	cfg := n.cfg
	databases := int(cfg.Databases.Get())
	if cfg.ClusterEnabled.Get() {
		databases = int(cfg.ClusterDatabases.Get())
	}
	n.hub = pubsub.NewHub()
	n.observe = observe.New()
	bindObserver(cfg, n.observe)
	n.effects = effects.NewLog(effects.Options{BacklogBytes: cfg.ReplBacklogBytes.Get()})
	deletions := &command.Propagator{Log: n.effects, LazyExpire: cfg.LazyExpire.Get, LazyEvict: cfg.LazyEviction.Get}
	var err error
	n.keyspace, err = engine.New(engine.Options{Databases: databases, Seed: randomSeed(), Sink: deletions, SnapshotBegun: func(nanos int64) {
		n.observe.Events.Add(observe.EventSnapshot, time.Duration(nanos))
	}})
	if err != nil {
		return err
	}
	n.observers = command.NewObservers(n.keyspace, func(channel, payload []byte, offset int64) {
		n.hub.Publish(pubsub.Channel, channel, payload, offset)
	})
	deletions.Observers = n.observers
	bindAll(cfg, func() { n.observers.Tracking.SetMaxKeys(cfg.TrackingMaxKeys.Get()) }, "tracking-table-max-keys")
	bindAll(cfg, func() { n.observers.Events.SetClasses(command.ParseNotifyClasses(cfg.NotifyEvents.Get())) }, "notify-keyspace-events")
	bindLimits(cfg, n.keyspace)
	n.reclaimer = cron.NewReclaimer(cfg, n.keyspace, n.mayDelete, &n.observe.Events)
	n.defrag = cron.NewDefragmenter(cfg, n.keyspace, &n.observe.Events)
	n.memory = cron.NewMemory(n.keyspace, n.effects)
	n.bindEviction()
	n.holds = &migration.Holds{}
	n.staging = migration.NewStaging(n.keyspace, n.holds, n.slotsChanged)
	n.scripts = scripting.New(scripting.Options{
		Keyspace: n.keyspace, Table: func() *command.Table { return n.clients }, Cluster: cfg.ClusterEnabled.Get(),
		BusyAfter: func() time.Duration { return time.Duration(min(cfg.BusyAfterMillis.Get(), 1<<40)) * time.Millisecond },
		Busy:      func() { n.server.RetrySuspended() }, Memory: scriptMemory, Logger: n.log,
	})
	if err := n.buildSaves(); err != nil {
		n.closeData()
		return fmt.Errorf("dir %s: %w", cfg.Dir.Get(), err)
	}
	n.buildRewrites()
	return nil
}

func (n *Node) closeData() {
	n.scripts.Close()
	if n.saves != nil {
		n.saves.Close()
	}
	if n.repl != nil {
		n.repl.Close()
	}
	n.effects.Close()
	n.keyspace.Close()
}

// listen takes the ports of clients.
func (n *Node) listen() (err error) {
	cfg := n.cfg
	if port := int(cfg.Port.Get()); port != 0 && len(cfg.Bind.Get()) > 0 {
		if n.listeners, err = listenAll(cfg.Bind.Get(), port); err != nil {
			return err
		}
	}
	if port := int(cfg.TLS.Port.Get()); port != 0 && len(cfg.Bind.Get()) > 0 {
		if n.secure, err = listenAll(cfg.Bind.Get(), port); err != nil {
			n.closeListeners()
			return err
		}
	}
	if path := cfg.UnixSocket.Get(); path != "" {
		ln, err := listenUnix(path, os.FileMode(cfg.UnixSocketPerm.Get()), cfg.UnixSocketGroup.Get())
		if err != nil {
			n.closeListeners()
			return err
		}
		n.listeners = append(n.listeners, ln)
	}
	return nil
}

// closeListeners is for a node that does not start.
func (n *Node) closeListeners() {
	closeAll(n.listeners)
	closeAll(n.secure)
}

// buildCluster takes the bus port and builds the node's part in its cluster.
func (n *Node) buildCluster() error {
	ln, err := busListener(n.cfg)
	if err != nil {
		return err
	}
	var secure *bus.TLS
	if n.cfg.TLS.Cluster.Get() {
		secure = &bus.TLS{Accept: n.certs.Nodes, Dial: n.certs.Dial}
	}
	addrs := &machineAddrs{read: net.InterfaceAddrs}
	n.cluster, err = member.New(member.Options{
		TLS:    secure,
		Config: n.cfg, Listener: ln, Host: func() string { return announcedHost(n.cfg.Bind.Get(), addrs) },
		Disk: n.disk, Keyspace: n.keyspace, Observers: n.observers, Effects: n.effects, Saves: n.saves, Rewrites: n.rewrites, Holds: n.holds, Staging: n.staging, Hub: n.hub,
		Loading: n.loading.now, Loaded: n.loading.done, Logger: n.log,
	})
	if err == nil {
		n.logCluster.Store(n.cluster)
	}
	return err
}

// buildServer builds replication, the command table and the server.
func (n *Node) buildServer() (err error) {
	cfg := n.cfg
	n.repl = replication.New(n.replicationOptions())
	if n.table, err = command.NewTable(n.specs()...); err != nil {
		return err
	}
	if n.clients, err = n.clientTable(); err != nil {
		return err
	}
	if err := n.buildUsers(); err != nil {
		return err
	}
	n.staging.Bind(n.table)
	settings := server.NewSettings()
	bindSettings(cfg, settings)
	if err := n.bindMaxClients(func() { settings.MaxClients.Store(cfg.MaxClients.Get()) }); err != nil {
		return err
	}
	o := server.Options{
		Table: n.clients, Keyspace: n.keyspace, Log: n.effects, Replica: n.repl, Users: n.users,
		Settings: settings, Logger: n.log, Hub: n.hub, Observers: n.observers,
		Loops:   eventLoops(cfg.IOThreads.Get()),
		Deliver: func() { n.repl.Deliver() },
		Commit:  n.commitAOF,
		Conditions: server.Conditions{
			OverMemory: n.reclaimer.OverMemory, FewReplicas: n.fewReplicas, Loading: n.isLoading, DiskError: n.saves.DeniesWrites,
			WriteDelay: n.keyspace.WriteDelay, Unlogged: n.unlogged, ThrottleWriter: n.holdWriter,
			Busy: n.scripts.Busy, Deposed: n.repl.Deposed,
		},
		Links: n.links, Observe: n.observe, Zone: cfg.AvailabilityZone.Get,
	}
	if n.cluster != nil {
		o.Cluster = n.cluster
	}
	if n.server, err = server.New(o); err != nil {
		return err
	}
	n.server.CountSlots(n.cluster != nil && cfg.SlotStats.Get())
	cfg.OnChange("cluster-slot-stats-enabled", func() error {
		n.server.CountSlots(n.cluster != nil && cfg.SlotStats.Get())
		return nil
	})
	if n.cluster != nil {
		n.cluster.Attach(member.Data{Replication: n.repl, Server: n.server, Table: n.table, Users: n.users, RefusesWrites: n.refusesWrites})
		for _, directive := range []string{
			"replica-priority", "cluster-replica-no-failover", "availability-zone", "cluster-announce-ip", "cluster-announce-port",
			"cluster-announce-tls-port", "cluster-announce-bus-port", "cluster-announce-hostname", "cluster-announce-client-ipv4",
			"cluster-announce-client-ipv6", "cluster-announce-client-port", "cluster-announce-client-tls-port",
		} {
			cfg.OnChange(directive, func() error { n.cluster.Announce(); return nil })
		}
	}
	n.bindReplication()
	n.bindShutdown()
	n.repl.Start(n.table, n.observers, func(shard bool, channel, payload []byte) {
		kind := pubsub.Channel
		if shard {
			kind = pubsub.Shard
		}
		n.hub.Publish(kind, channel, payload, 0)
	})
	return nil
}

// demoted unblocks clients that wait for keys when the node becomes a replica. In a cluster
// they are redirected to the new primary instead.
func (n *Node) demoted() {
	if n.cluster == nil {
		n.server.UnblockAll()
	}
}

// fewReplicas is the check of min-replicas-to-write. Every write calls it.
func (n *Node) fewReplicas() bool { return n.cfg.MinReplicas.Get() > 0 && n.repl.FewReplicas() }

// syncs returns the counts of resyncs for INFO.
func (n *Node) syncs() (full, partial, refused int64) {
	st := n.repl.Stats()
	return st.SyncFull.Load(), st.SyncPartialOK.Load(), st.SyncPartialErr.Load()
}

func (n *Node) replicationOptions() replication.Options {
	o := replication.Options{
		Dial: n.dialer(&n.cfg.TLS.Replication), Keyspace: n.keyspace, Log: n.effects, Settings: n.replicationSettings, Logger: n.log, Dir: n.cfg.Dir.Get,
		OnDropData: n.dataDropped, Stages: n.stages, OnReplicaOf: n.cfg.SetReplicaOf, OnDemoted: n.demoted,
		Jobs: n.turns, Libraries: n.scripts, AOF: aofForReplication{n},
		NewClientID: func() uint64 { return n.server.NewClientID() },
		Applied:     func(from net.Addr, db int, args [][]byte) { n.server.ShowApplied(from, db, args) },
		PauseWrites: func(on bool) { n.server.PauseWrites(server.PauseForFailover, on) },
	}
	if n.cluster != nil {
		o.Cluster, o.RestoreStages = true, n.staging.Restore
		o.InSync = n.cluster.InSync()
		o.Node, o.Run = func() string { return string(n.cluster.Self()) }, string(n.cluster.RunID())
	}
	return o
}

// specs returns the specs of every command.
func (n *Node) specs() [][]command.Spec {
	return append(commands.OnKeys(keys.Deps{
		Cluster: n.cluster != nil, LazyFlush: n.cfg.LazyUserFlush.Get, FreeSoon: n.reclaimer.Wake,
		Flushed: n.saves.KeyspaceFlushed, SyncWrites: n.syncWrites, Connections: &n.migrateConns, Dial: n.dialer(&n.cfg.TLS.Cluster),
		OwnSlots: n.ownSlots(),
	}),
		server.Specs(),
		message.Specs(n.messageDeps()),
		n.scripts.Specs(),
		n.repl.Specs(),
		n.staging.Specs(),
		admin.Specs(admin.Deps{
			Config: n.cfg, Keyspace: n.keyspace, Share: n.share(), View: n.view(),
			Table:    func() *command.Table { return n.clients },
			Identity: admin.Identity{Version: Version, RunID: randomHex(40), StartedAt: time.Now()},
			Stats:    serverStats{n}, Rates: n.rates, Observe: n.observe,
			Memory: n.memoryCounts, Certificates: n.certs.Report, Denied: func() acl.Counts { return n.users.Log.Counts() },
			OwnSlots: n.ownSlots(),
			Syncs:    n.syncs, Replication: n.repl.Info, Host: n.hostInfo, Loading: n.isLoading,
			Saves: n.saves, Rewrites: n.rewrites, ReloadAOF: n.reloadAOF, LoadStatus: n.loadStatus, Reload: n.reload,
			Shutdown: n.shutdown.Ask, AbortShutdown: n.shutdown.Abort, ShutdownWaits: n.shutdown.WaitsMillis, Done: n.shutdown.Begun,
			ChangeReplicationID: n.repl.ChangeID,
			MigrateConns:        n.migrateConns.Load,
			SetActiveExpire:     n.reclaimer.SetActiveExpire,
			Crash:               n.crash,
			Log:                 func(text string) { n.log.Info("DEBUG LOG", zap.String("text", text)) },
		}),
		users.Specs(users.Deps{
			Users: func() *acl.Users { return n.users }, Update: n.updateUsers, Table: func() *command.Table { return n.clients }, File: n.aclFile,
			DropRevoked: func(lost []*acl.Account, client command.Client) { n.server.DropRevoked(lost, client) },
			Logger:      n.log,
		}),
		cluster.Specs(cluster.Deps{Control: n.control(), Keyspace: n.keyspace, Config: n.cfg, SlotUse: func(s slots.Slot) (command.SlotUse, bool) { return n.server.SlotUse(s) }}),
	)
}

// crash ends the process at once, as a fault of the program would: DEBUG SEGFAULT tests what clients and
// the cluster do then.
func (n *Node) crash(why string) {
	n.log.Error("crashed on request", zap.String("debug", why))
	os.Exit(2) // as Go does after a panic
}

// ownSlots returns a function that returns the slots of this node's shard, nil in plain mode.
func (n *Node) ownSlots() func() slots.Set {
	if n.cluster == nil {
		return nil
	}
	return func() (own slots.Set) {
		if shard := n.cluster.View().ShardOf(n.cluster.Self()); shard != nil {
			own = shard.Slots
		}
		return own
	}
}

// syncWrites reports whether clients may ask for synchronous writes.
func (n *Node) syncWrites() bool { return n.cluster != nil && n.cluster.SyncWrites() }

// messageDeps sends published messages over the bus in a cluster, otherwise to the replicas in
// the effect log.
func (n *Node) messageDeps() message.Deps {
	if n.cluster != nil {
		return message.Deps{Hub: n.hub, Relay: n.cluster.Publish}
	}
	return message.Deps{Hub: n.hub, Log: n.effects}
}

// view returns what reads the topology; nil in plain mode.
func (n *Node) view() func() *topology.View {
	if n.cluster == nil {
		return nil
	}
	return n.cluster.View
}

// control returns the node's part in its cluster, nil in plain mode.
func (n *Node) control() cluster.Control {
	if n.cluster == nil {
		return nil
	}
	return n.cluster
}
