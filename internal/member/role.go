package member

import (
	"context"
	"time"

	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/failover"
	"github.com/redwingdb/redwing/internal/replication"
	"github.com/redwingdb/redwing/internal/slots"
	"github.com/redwingdb/redwing/internal/topology"
)

const (
	// promoteTimeout bounds how long a new primary waits for the end of the old stream.
	promoteTimeout = 5 * time.Second
	// assumeAgain is the pause before assume is called again after it has failed.
	assumeAgain = 100 * time.Millisecond
)

// assume takes the role that the View gives to this run.
//
//	not a member, or no cluster    a primary without a mark
//	primary, this run              primary of (shard, term); serves once it has a lease
//	the same, amid a full sync     none, if it declines (failover.Holder.Decline)
//	primary, but an earlier run    none: only a Promote makes this run the primary
//	otherwise                      replica of the shard's primary
//
// One goroutine calls it, in the order of Views; it may skip some. It returns false if the
// role could not be taken and the call must be repeated.
func (c *Cluster) assume(ctx context.Context, v *topology.View) (taken bool) {
	defer c.data.Server.Rerouted() // clients may wait for keys of slots that have left
	c.leases.wake()                // clients that wait for the next primary can be redirected now
	defer c.leases.wake()          // and a new primary may serve its own
	self := c.consensus.Self()
	s := v.ShardOf(self)
	if s != nil {
		c.data.Server.KeepSlotUses(&s.Slots)
	}
	switch {
	case c.consensus.Formed() && !v.Formed():
		return true // the first View of the cluster has not come yet
	case !v.Formed() || s == nil:
		return c.bePrimary(ctx, 0, replication.Identity{})
	case s.Primary == self && s.PrimaryRun == c.runID:
		return c.bePrimary(ctx, s.Term, identityOf(v, s))
	case s.Primary == self:
		c.primaryTerm.Store(0)
	default:
		c.primaryTerm.Store(0)
		c.follow(v, s)
	}
	return true
}

func identityOf(v *topology.View, s *topology.Shard) replication.Identity {
	return replication.Identity{Cluster: v.ClusterID, Shard: string(s.ID), Term: s.Term, Run: string(s.PrimaryRun)}
}

func (c *Cluster) bePrimary(ctx context.Context, term uint64, identity replication.Identity) (taken bool) {
	if c.primaryTerm.Load() == term && term != 0 {
		return true
	}
	if m := c.member.Load(); term != 0 && c.data.Replication.StopFullSync() && m != nil && m.driver.Decline(term) {
		c.log.Warn("promotion declined: the data were dropped for a full sync", zap.Uint64("term", term))
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, promoteTimeout)
	defer cancel()
	before := c.marks.position()
	if err := c.data.Replication.Promote(ctx, identity); err != nil {
		c.log.Error("the old stream did not end; serving nothing", zap.Uint64("term", term), zap.Error(err))
		return false
	}
	if term != 0 {
		c.sync.begin()
	}
	c.marks.takeOver(term, before)
	c.primaryTerm.Store(term)
	c.marks.sample()
	return true
}

func (c *Cluster) follow(v *topology.View, s *topology.Shard) {
	p := v.Node(s.Primary)
	if p == nil {
		return // View.Check makes this impossible
	}
	c.data.Replication.Follow(replication.Target{
		Host: p.Addr.Host, Port: p.Addr.PortFor(c.o.Config.TLS.Replication.Get()), Identity: identityOf(v, s), Terms: v.TermCounter,
		HandedOver: c.HandedOver(s.ID, c.data.Replication.Identity().Term),
	})
}

// Relink makes a replica connect to the port of its primary that the configuration asks for now.
func (c *Cluster) Relink() {
	select {
	case c.relink <- struct{}{}:
	default:
	}
}

// dataSide is this node's data as failover sees them (failover.Local).
type dataSide struct{ *Cluster }

// Run returns the id of this run.
func (d dataSide) Run() topology.RunID { return d.runID }

// Progress returns how far this node's copy is.
func (d dataSide) Progress() failover.Progress {
	if d.o.Loading() {
		return failover.Progress{Loading: true}
	}
	p := d.data.Replication.Progress()
	v, identity := d.consensus.View(), d.data.Replication.Identity()
	if s := v.ShardOf(d.consensus.Self()); s == nil || identity.Shard != string(s.ID) || identity.Cluster != v.ClusterID {
		p.Term, p.Offset, p.Linked = 0, 0, 0 // data of another shard, or none
	}
	return failover.Progress{
		Term: p.Term, Offset: p.Offset, LinkedTerm: p.Linked, FullSync: p.FullSync,
		NoKeys:       d.o.Keyspace.Keys() == 0,
		LinkAgeNanos: d.data.Replication.LinkAge(),
		Watermark:    d.marks.current(),
	}
}

// The names of holds on all slots: during a graceful failover, and while this node may be cut off.
const (
	handoverHold = "handover"
	doubtHold    = "doubt"
)

// HoldWrites parks the writers of every slot and returns the end of the effect log.
func (d dataSide) HoldWrites(ctx context.Context) (offset int64, err error) {
	d.handingOver.Store(true)
	all := slots.All()
	d.o.Holds.Raise(handoverHold, &all, slots.HoldWrites, d.o.Keyspace)
	d.sync.settleShortly(ctx)
	return d.o.Effects.Offset(), nil
}

// ResumeWrites lets the writers continue.
func (d dataSide) ResumeWrites() {
	d.o.Holds.Lower(handoverHold)
	d.handingOver.Store(false)
}

// DoubtWrites makes new writes wait while this node may be cut off from the cluster.
func (d dataSide) DoubtWrites(on bool) {
	if !on {
		d.o.Holds.Lower(doubtHold)
		return
	}
	all := slots.All()
	d.o.Holds.Set(doubtHold, &all, slots.HoldWrites)
}
