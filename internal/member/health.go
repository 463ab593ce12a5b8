package member

import (
	"time"

	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/commands/cluster"
	"github.com/redwingdb/redwing/internal/topology"
)

// What CLUSTER NODES, SHARDS and INFO tell about the state of nodes.

// Health returns the state of a node as this one sees it.
func (c *Cluster) Health(node topology.NodeID) cluster.Health {
	m := c.member.Load()
	if node == c.consensus.Self() {
		h := cluster.Health{Linked: true, Loading: c.o.Loading() || c.data.Replication.Loading(), Offset: c.o.Effects.Offset()}
		h.Suspect, h.Failed = c.outage(m, node)
		return h
	}
	h := cluster.Health{Linked: true}
	if m != nil && m.driver.Down(node) {
		h.Failed, h.Linked = true, false
	}
	if suspect, failed := c.outage(m, node); suspect || failed {
		h.Suspect, h.Failed = suspect, failed
	}
	if _, at := c.bus.Heard(string(node)); at != 0 {
		silent := time.Duration(clock.Mono() - at)
		h.PongReceivedMillis = time.Now().Add(-silent).UnixMilli()
	}
	for _, r := range c.data.Replication.Replicas() {
		if r.Node == string(node) {
			h.Offset, h.Loading = r.Offset, !r.Online
		}
	}
	return h
}

// failoverPatience is how long a shard may have no live primary before it counts as failed. A
// failover takes about a second.
const failoverPatience = 2 * time.Second

// outage reports whether node is the primary of slots that no node serves. failed: for longer
// than a failover takes. suspect: for a shorter time, or this node knows no leader of the
// topology log and cannot tell.
func (c *Cluster) outage(m *membership, node topology.NodeID) (suspect, failed bool) {
	s := c.consensus.View().ShardOf(node)
	if m == nil || s == nil || s.Primary != node || s.Slots.Empty() {
		return false, false
	}
	out := m.driver.Outage(s.ID)
	failed = out >= failoverPatience
	return !failed && (out > 0 || m.driver.Leaderless()), failed
}

// HasQuorum reports whether the cluster serves, as far as this node can tell. It stays true
// during an election of the log's leader.
func (c *Cluster) HasQuorum() bool {
	at := c.quorumAt.Load()
	return c.quorumNow() || at != 0 && c.serving.Load() && clock.Mono()-at < int64(failoverPatience)
}

// noteQuorum keeps the time for HasQuorum, and logs when that changes. It is called ten times a second.
func (c *Cluster) noteQuorum() {
	switch at := c.quorumAt.Load(); {
	case c.quorumNow():
		c.quorumAt.Store(clock.Mono())
		if c.quorumLost {
			c.quorumLost = false
			c.log.Info("a majority of the voters answers again")
		}
	case !c.quorumLost && at != 0 && c.consensus.View().Formed() && clock.Mono()-at >= int64(failoverPatience):
		c.quorumLost = true
		c.log.Warn("no majority of the voters answers: this node serves no keys")
	}
}

// tellCaches makes clients forget what they have cached from this primary, once, when it has been without a lease
// for a third of the node timeout. Soon after that another node may take over, whose writes this one does not
// hear of. Leases are shorter than half of the timeout, so caches are empty before. A lease that is only late
// costs them nothing. It is called after noteQuorum.
func (c *Cluster) tellCaches() {
	v := c.consensus.View()
	s := v.ShardOf(c.consensus.Self())
	grace := int64(v.Config.NodeTimeout()) * int64(time.Millisecond) / 3
	lost := s != nil && s.Primary == c.consensus.Self() && !s.Slots.Empty() && clock.Mono()-c.quorumAt.Load() > grace
	if lost && !c.cutOff {
		c.data.Server.InvalidateCaches()
	}
	c.cutOff = lost
}

// quorumNow reports whether a majority of voters is alive. A primary with slots knows it by its
// lease, which that majority has confirmed. Any other node counts the voters that are not down. Voters that
// hang are not reported as down without a majority, but then no leader answers either.
func (c *Cluster) quorumNow() bool {
	v := c.consensus.View()
	m := c.member.Load()
	if m == nil {
		return false
	}
	if s := v.ShardOf(m.self); s != nil && s.Primary == m.self && !s.Slots.Empty() {
		return c.LeaseUntil(s.ID, s.Term) > clock.Mono()
	}
	voters := v.Voters()
	alive := 0
	for _, id := range voters {
		if id == m.self || !m.driver.Down(id) {
			alive++
		}
	}
	return 2*alive > len(voters) && !m.driver.Leaderless()
}
