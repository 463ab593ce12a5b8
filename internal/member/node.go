package member

import (
	"context"
	"time"

	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/pubsub"
	"github.com/redwingdb/redwing/internal/replication"
	"github.com/redwingdb/redwing/internal/topology"
)

// What internal/node asks.

// RunID names this life of the process.
func (c *Cluster) RunID() topology.RunID { return c.runID }

// IsPrimary reports whether this run is the primary of its shard.
func (c *Cluster) IsPrimary() bool { return c.View().IsPrimary(c.Self(), c.runID) }

// OwnsSlots reports whether this run is the primary of a shard with slots.
func (c *Cluster) OwnsSlots() bool {
	v := c.View()
	return v.IsPrimary(c.Self(), c.runID) && v.ShardOf(c.Self()).Slots.Len() > 0
}

// MayExpire reports whether active expiry may write effects now.
func (c *Cluster) MayExpire() bool { return c.serving.Load() && !c.handingOver.Load() }

// SyncWrites reports whether clients may ask for synchronous writes.
func (c *Cluster) SyncWrites() bool { return c.sync.allowed.Load() }

// InSync returns what replication asks about synchronous writes.
func (c *Cluster) InSync() *replication.InSync { return c.sync.questions() }

// Publish sends a message to the other nodes (pubsub.Relay.Publish).
func (c *Cluster) Publish(k pubsub.Kind, channel, payload []byte) {
	c.relay.Publish(k, channel, payload)
}

// DataLoaded says whether this run has loaded an append-only file that holds all it ever
// acknowledged. It is called once, before Options.Loaded is closed.
func (c *Cluster) DataLoaded(complete bool) error {
	c.marks.begin()
	return c.runs.Loaded(complete)
}

// DataDropped must be called when this node has dropped its data for those of another.
func (c *Cluster) DataDropped() { c.marks.forget() }

// AtSnapshotPoint must be called before the position of a new file is read. REQUIRES: all shards locked.
func (c *Cluster) AtSnapshotPoint() { c.marks.atSnapshotPoint() }

// Cron is called ten times a second once the data are loaded.
func (c *Cluster) Cron() {
	c.marks.sample()
	c.reportKeys()
	c.noteQuorum()
	c.tellCaches()
}

// SuccessorHas reports whether a replica that may be promoted has acknowledged everything
// before offset.
func (c *Cluster) SuccessorHas(offset int64) bool {
	v := c.View()
	s := v.ShardOf(c.Self())
	if s == nil {
		return false
	}
	for _, r := range c.data.Replication.Replicas() {
		id, run := topology.NodeID(r.Node), topology.RunID(r.Run)
		if n := v.Node(id); n == nil || n.Run != run || id == s.Primary || !s.Has(id) {
			continue
		}
		if r.Online && r.Offset >= offset && (!v.Config.InSyncOnly() || s.IsInSync(id, run)) {
			return true
		}
	}
	return false
}

// Release gives this node's shard up before the process ends.
func (c *Cluster) Release(ctx context.Context) error {
	if m := c.member.Load(); m != nil {
		return m.driver.Release(ctx)
	}
	return nil
}

// Resign hands this node's vote on before the process ends.
func (c *Cluster) Resign(ctx context.Context) { c.consensus.Resign(ctx) }

// RunsAs returns the id under which failover and slot moves run; "" if they do not run.
func (c *Cluster) RunsAs() topology.NodeID {
	if m := c.member.Load(); m != nil {
		return m.self
	}
	return ""
}

// Raft returns whether this node leads the topology log, and the log's term as this node knows it.
func (c *Cluster) Raft() (leader bool, term uint64) {
	return c.consensus.IsLeader(), c.consensus.RaftTerm()
}

// LeaseLeft returns for how long this run may still serve its shard. It is 0 for a replica.
func (c *Cluster) LeaseLeft() time.Duration {
	shard := c.View().ShardOf(c.Self())
	if shard == nil {
		return 0
	}
	return time.Duration(max(0, c.LeaseUntil(shard.ID, shard.Term)-clock.Mono()))
}
