package member

import (
	"context"
	"time"

	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/slots"
	"github.com/redwingdb/redwing/internal/topology"
)

// What the data path asks (server.Cluster).

// View returns the newest applied topology.
func (c *Cluster) View() *topology.View { return c.consensus.View() }

// Self returns this node's id.
func (c *Cluster) Self() topology.NodeID { return c.consensus.Self() }

// LeaseUntil returns until when this run may serve the shard. It is 0 until this run has taken
// over the shard's data for that term, and during a join.
func (c *Cluster) LeaseUntil(shard topology.ShardID, term uint64) int64 {
	m := c.member.Load()
	if m == nil || c.primaryTerm.Load() != term || !c.serving.Load() {
		return 0
	}
	return m.driver.LeaseUntil(shard, term)
}

// AwaitLease calls wake when this run may serve the shard, or another node does. A nil wake
// only asks whether that is expected.
func (c *Cluster) AwaitLease(shard topology.ShardID, term uint64, wake func()) (until int64) {
	m, v := c.member.Load(), c.consensus.View()
	s := v.ShardByID(shard)
	if m == nil || !c.serving.Load() || s == nil || s.Term != term {
		return 0
	}
	now := clock.Mono()
	switch {
	case s.Primary != m.self:
		until = m.driver.PromotionDue(shard, term)
	case s.PrimaryRun != c.runID:
		return 0 // only a Promote helps, which may take long
	default:
		if until = m.driver.LeaseDue(shard, term); until == 0 {
			until = now + int64(time.Second) // the View is newer than what the driver has seen
		}
	}
	if until <= now {
		return 0
	}
	if wake == nil {
		return until
	}
	c.leases.add(wake)
	if c.LeaseUntil(shard, term) > now || c.consensus.View() != v {
		wake() // the change came before leases.add
	}
	return until
}

// HandedOver reports whether this node has handed the shard over in that term.
func (c *Cluster) HandedOver(shard topology.ShardID, term uint64) bool {
	m := c.member.Load()
	return m != nil && m.driver.HandedOver(shard, term)
}

// Held returns which commands on slot have to wait.
func (c *Cluster) Held(slot slots.Slot) slots.Hold { return c.o.Holds.Held(slot) }

// AwaitHold calls wake once, when the hold of slot may have changed.
func (c *Cluster) AwaitHold(slot slots.Slot, wake func()) { c.o.Holds.AwaitHold(slot, wake) }

// Undecided reports whether it is not known yet which node serves slot, because it is just moving.
func (c *Cluster) Undecided(slot slots.Slot) bool { return c.o.Holds.Undecided(slot) }

// HeldAny is Held for commands that touch every slot.
func (c *Cluster) HeldAny() slots.Hold { return c.o.Holds.HeldAny() }

// AwaitAny is AwaitHold for commands that touch every slot.
func (c *Cluster) AwaitAny(wake func()) { c.o.Holds.AwaitAny(wake) }

// Unattached returns a slot that this node owns as a primary although its keys are still staged.
// While nothing is held it costs one atomic load.
func (c *Cluster) Unattached() (slot slots.Slot, ok bool) {
	staged := c.o.Holds.Staged()
	if staged == nil {
		return 0, false
	}
	self := c.consensus.Self()
	if s := c.consensus.View().ShardOf(self); s != nil && s.Primary == self {
		return staged.FirstIn(&s.Slots)
	}
	return 0, false
}

// Endpoint returns the host that clients are told for a node, as
// cluster-preferred-endpoint-type says.
func (c *Cluster) Endpoint(n *topology.Node) string {
	switch c.o.Config.EndpointType.Get() {
	case "hostname":
		if n.Hostname == "" {
			return "?"
		}
		return n.Hostname
	case "unknown-endpoint":
		return ""
	}
	return n.Addr.Host
}

// Freshen fetches the newest View that this node has heard of.
func (c *Cluster) Freshen(wake func()) bool {
	if c.consensus.NewestIndex() <= c.consensus.View().Index {
		return false
	}
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), freshenTimeout)
		defer cancel()
		_ = c.consensus.CatchUp(ctx) // if it fails, the current View redirects the client
		wake()
	}()
	return true
}

// freshenTimeout is how long a client that would be redirected waits for a newer View.
const freshenTimeout = 100 * time.Millisecond
