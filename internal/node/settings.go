package node

import (
	"math"
	"time"

	"github.com/redwingdb/redwing/internal/acl"
	"github.com/redwingdb/redwing/internal/config"
	"github.com/redwingdb/redwing/internal/observe"
	"github.com/redwingdb/redwing/internal/replication"
	"github.com/redwingdb/redwing/internal/server"
)

// bindAll calls apply now, and when CONFIG SET changes one of the directives.
func bindAll(cfg *config.Config, apply func(), directives ...string) {
	apply()
	for _, directive := range directives {
		cfg.OnChange(directive, func() error { apply(); return nil })
	}
}

// bindSettings copies directives into the settings of the server, now and when CONFIG SET
// changes one.
func bindSettings(cfg *config.Config, set *server.Settings) {
	bind := func(directive string, apply func()) { bindAll(cfg, apply, directive) }
	bind("proto-max-bulk-len", func() { set.MaxBulk.Store(cfg.MaxBulkBytes.Get()) })
	bind("io-batch-delay", func() { set.BatchDelayMicros.Store(cfg.BatchDelayMicros.Get()) })
	bind("client-query-buffer-limit", func() { set.QueryBuffer.Store(cfg.QueryBufferBytes.Get()) })
	bind("client-output-buffer-limit", func() {
		normal := cfg.OutputLimits.Get().Normal
		set.OutputHard.Store(normal.HardBytes)
		set.OutputSoft.Store(normal.SoftBytes)
		set.OutputSoftSecs.Store(normal.SoftSeconds)
		subs := cfg.OutputLimits.Get().PubSub
		set.PubSubHard.Store(subs.HardBytes)
		set.PubSubSoft.Store(subs.SoftBytes)
		set.PubSubSoftSecs.Store(subs.SoftSeconds)
	})
	bind("maxmemory-clients", func() { set.ClientMemory.Store(cfg.ClientMemory.Get()) })
	bind("tls-auth-clients-user", func() {
		set.CertUser.Store(int32(map[string]server.CertUser{"CN": server.CertUserCN, "URI": server.CertUserURI}[cfg.TLS.ClientsUser.Get()]))
	})
	bind("timeout", func() { set.TimeoutSecs.Store(cfg.TimeoutSeconds.Get()) })
	bind("tcp-keepalive", func() { set.KeepAliveSecs.Store(cfg.TCPKeepaliveSeconds.Get()) })
	set.ReplicationTLS.Store(cfg.TLS.Replication.Get()) // bindTLS applies its changes
	bind("protected-mode", func() { set.ProtectedMode.Store(cfg.ProtectedMode.Get()) })
	bind("replica-serve-stale-data", func() { set.ServeStale.Store(cfg.ServeStaleData.Get()) })
	bind("cluster-require-full-coverage", func() { set.FullCoverage.Store(cfg.RequireFullCoverage.Get()) })
	bind("cluster-allow-reads-when-down", func() { set.ReadsWhenDown.Store(cfg.AllowReadsWhenDown.Get()) })
	bind("cluster-allow-pubsubshard-when-down", func() { set.ShardChannelsWhenDown.Store(cfg.AllowPubSubShardWhenDown.Get()) })
	set.DebugCommand.Store(int32(debugCommand(cfg.EnableDebug.Get()))) // fixed at start
}

// bindObserver copies directives into o, now and when CONFIG SET changes one.
func bindObserver(cfg *config.Config, o *observe.Observer) {
	bindAll(cfg, func() {
		o.Configure(observe.Settings{
			SlowMicros: cfg.SlowLogMicros.Get(), SlowLen: cfg.SlowLogLen.Get(),
			RequestBytes: cfg.LargeRequestBytes.Get(), RequestsLen: cfg.LargeRequestLen.Get(),
			ReplyBytes: cfg.LargeReplyBytes.Get(), RepliesLen: cfg.LargeReplyLen.Get(),
			EventMillis: cfg.LatencyEventMillis.Get(),
		})
		o.Untracked.Store(!cfg.LatencyTracking.Get())
	},
		"slowlog-log-slower-than", "slowlog-max-len", "latency-monitor-threshold", "latency-tracking",
		"commandlog-request-larger-than", "commandlog-large-request-max-len", "commandlog-reply-larger-than", "commandlog-large-reply-max-len")
}

func debugCommand(word string) server.DebugCommand {
	switch word {
	case "yes":
		return server.DebugYes
	case "local":
		return server.DebugLocal
	}
	return server.DebugNo
}

// replicationSettings returns the directives of replication.
func (n *Node) replicationSettings() replication.Settings {
	c := n.cfg
	limit := c.OutputLimits.Get().Replica
	port := int(c.ReplicaAnnouncePort.Get())
	if port == 0 {
		port = c.ClientPort(c.TLS.Replication.Get())
	}
	seconds := func(i *config.Int) time.Duration {
		return time.Duration(min(i.Get(), int64(math.MaxInt64/time.Second))) * time.Second
	}
	user, password := c.MasterUser.Get(), c.MasterAuth.Get()
	if n.cluster != nil && n.cluster.LinkKey() != "" {
		user, password = acl.ReplicaUser, n.cluster.LinkKey()
	}
	return replication.Settings{
		AnnouncePort: port, AnnounceIP: c.ReplicaAnnounceIP.Get(),
		User: user, Password: password,
		PingPeriod: seconds(&c.ReplPingSeconds), Timeout: seconds(&c.ReplTimeoutSeconds),
		BacklogBytes: c.ReplBacklogBytes.Get(), BacklogTTL: orNever(seconds(&c.ReplBacklogTTLSeconds)),
		SyncDelay: seconds(&c.SyncDelaySeconds), SyncReplicas: int(c.SyncMaxReplicas.Get()),
		OutputHardBytes: unlimited(limit.HardBytes), OutputSoftBytes: unlimited(limit.SoftBytes),
		OutputSoftTime: time.Duration(limit.SoftSeconds) * time.Second,
		MinReplicas:    int(c.MinReplicas.Get()), MinReplicasMaxLag: orNever(seconds(&c.MinReplicasLagSeconds)),
		Priority: int(c.ReplicaPriority.Get()), Unannounced: !c.ReplicaAnnounced.Get(),
		ServeWritable: !c.ReplicaReadOnly.Get(),
		NoCompress:    !c.RDBCompression.Get(), NoChecksum: !c.RDBChecksum.Get(),
	}
}

// orNever turns a 0 in redis.conf into -1, which means never in replication.Settings.
func orNever(d time.Duration) time.Duration {
	if d == 0 {
		return -1
	}
	return d
}

// bindReplication applies directives immediately that replication would otherwise read up to a
// second later.
func (n *Node) bindReplication() {
	bindAll(n.cfg, func() {
		n.server.Settings().ReplicaReadOnly.Store(n.cfg.ReplicaReadOnly.Get())
		n.repl.Reconfigured()
	}, "repl-backlog-size", "repl-backlog-ttl", "min-replicas-to-write", "min-replicas-max-lag", "replica-read-only")
}

// unlimited turns a 0 in redis.conf into -1, which means no limit in replication.Settings.
func unlimited(bytes int64) int64 {
	if bytes == 0 {
		return -1
	}
	return bytes
}
