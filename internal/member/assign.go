package member

import (
	"context"
	"time"

	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/commands/cluster"
	"github.com/redwingdb/redwing/internal/engine"
	"github.com/redwingdb/redwing/internal/failover"
	"github.com/redwingdb/redwing/internal/slots"
	"github.com/redwingdb/redwing/internal/topology"
)

// CLUSTER ADDSLOTS, DELSLOTS, SETSLOT and their relatives.

// AddSlots gives unassigned slots to this node's shard. A node without a cluster forms one.
func (c *Cluster) AddSlots(ctx context.Context, set slots.Set) error {
	if !c.consensus.Formed() {
		return c.consensus.Form(ctx, set)
	}
	s := c.consensus.View().ShardOf(c.consensus.Self())
	if s == nil {
		return topology.ErrUnknownNode
	}
	return c.propose(ctx, topology.AssignSlots{Header: header(), Shard: s.ID, Add: set})
}

// AddSlotTo gives an unassigned slot to any shard. A node without a cluster forms one.
func (c *Cluster) AddSlotTo(ctx context.Context, slot slots.Slot, to topology.ShardID) error {
	set := slots.SetOf(slots.Range{From: slot, To: slot})
	if !c.consensus.Formed() {
		return c.consensus.Form(ctx, set)
	}
	return c.propose(ctx, topology.AssignSlots{Header: header(), Shard: to, Add: set})
}

// TakeLostSlots gives this node's shard slots of a shard whose copies are all dead. Their keys
// are lost.
func (c *Cluster) TakeLostSlots(ctx context.Context, from topology.ShardID, set slots.Set) error {
	v, m := c.consensus.View(), c.member.Load()
	mine, lost := v.ShardOf(c.consensus.Self()), v.ShardByID(from)
	if mine == nil || lost == nil || m == nil {
		return topology.ErrUnknownShard
	}
	index, err := m.driver.GiveUp(ctx, failover.GiveUpOrder{
		Request: header().Request, Shard: from, Term: lost.Term, Recipient: mine.ID, Slots: set,
	})
	if err != nil {
		return err
	}
	if _, err := c.consensus.Await(ctx, index); err != nil {
		return err
	}
	c.consensus.Settle(ctx, index)
	return nil
}

// BumpEpoch gives this node's shard a new config epoch.
func (c *Cluster) BumpEpoch(ctx context.Context) error {
	s := c.consensus.View().ShardOf(c.consensus.Self())
	if s == nil {
		return topology.ErrUnknownNode
	}
	return c.propose(ctx, topology.BumpEpoch{Header: header(), Shard: s.ID})
}

// AcceptLosses records that an operator knows of all losses that this node knows of.
func (c *Cluster) AcceptLosses(ctx context.Context) error {
	return c.propose(ctx, topology.AcceptLosses{Header: header(), UpTo: c.consensus.View().Index})
}

// OpenSlot marks a slot of this node's shard as migrating to a node, or importing from it.
func (c *Cluster) OpenSlot(ctx context.Context, slot slots.Slot, state topology.OpenState, peer topology.NodeID) error {
	s := c.consensus.View().ShardOf(c.consensus.Self())
	if s == nil {
		return topology.ErrUnknownNode
	}
	if m := c.member.Load(); m != nil && state == topology.Importing {
		if err := m.mover.PrepareImport(ctx, slot); err != nil {
			return err
		}
	}
	return c.propose(ctx, topology.SetOpenSlot{Header: header(), Shard: s.ID, Slot: slot, State: state, Peer: peer})
}

// CloseSlot removes that mark.
func (c *Cluster) CloseSlot(ctx context.Context, slot slots.Slot) error {
	s := c.consensus.View().ShardOf(c.consensus.Self())
	if s == nil {
		return topology.ErrUnknownNode
	}
	return c.propose(ctx, topology.CloseSlot{Header: header(), Shard: s.ID, Slot: slot})
}

// DelSlots removes slots from this node's shard. It stops serving them first, and resumes only
// if the log refuses the change. While the outcome is unknown the slots stay held and the
// entry is proposed again; it is applied only once.
func (c *Cluster) DelSlots(ctx context.Context, set slots.Set) error {
	s := c.consensus.View().ShardOf(c.consensus.Self())
	if s == nil {
		return errNotPrimary
	}
	return c.cede(ctx, topology.AssignSlots{Shard: s.ID, Del: set}, set, nil)
}

// GiveSlot gives a slot of this node's shard to another one, after MIGRATE has moved its keys
// there. It is refused if keys are left here or have been moved to a third shard.
func (c *Cluster) GiveSlot(ctx context.Context, slot slots.Slot, to topology.ShardID) error {
	set := slots.SetOf(slots.Range{From: slot, To: slot})
	return c.cede(ctx, topology.AssignSlots{Shard: to, Add: set}, set, func() error {
		// No MIGRATE runs now, and a client that sends one has marked the slot before.
		if err := keysElsewhere(c.consensus.View(), slot, to); err != nil {
			return err
		}
		ks := c.o.Keyspace
		mask := ks.Mask(slot)
		ks.Lock(mask)
		defer ks.Unlock(mask)
		var err error
		for db := range ks.Databases() {
			a := ks.Access(db, clock.WallMillis(), engine.ModePrimary)
			a.SlotKeys(slot, 1, func([]byte) { err = cluster.ErrSlotHasKeys(slot) })
		}
		return err
	})
}

// keysElsewhere returns an error if the slot is marked as migrating to another shard than to.
func keysElsewhere(v *topology.View, slot slots.Slot, to topology.ShardID) error {
	owner := v.Owner(slot)
	if owner == nil {
		return topology.ErrNotOwner
	}
	if open := owner.OpenSlotAt(slot); open != nil {
		if peer := v.PeerShard(owner, open); peer != nil && peer.ID != to {
			return cluster.ErrSlotMigrating(slot, peer.Primary)
		}
	}
	return nil
}

// cede proposes e, which takes slots from this node's shard, and holds them until the outcome
// is known. check, unless nil, is called when no command runs on them any more.
func (c *Cluster) cede(ctx context.Context, e topology.AssignSlots, set slots.Set, check func() error) error {
	v := c.consensus.View()
	s := v.ShardOf(c.consensus.Self())
	if s == nil || !v.IsPrimary(c.consensus.Self(), c.runID) {
		return errNotPrimary
	}
	e.Header, e.Releases = header(), []topology.Release{{Shard: s.ID, Term: s.Term, Slots: set}}
	hold := "cede " + e.Request
	c.o.Holds.Raise(hold, &set, slots.HoldAll, c.o.Keyspace)
	if check != nil {
		if err := check(); err != nil {
			c.o.Holds.Lower(hold)
			return err
		}
	}
	c.o.Holds.Undecide(hold, &set) // until the new owner knows, it would send clients back
	err := c.propose(ctx, e)
	if err == nil || topology.IsRefusal(err) {
		c.o.Holds.Lower(hold)
		return err
	}
	c.spawn(func(run context.Context) {
		for run.Err() == nil {
			if err := c.propose(run, e); err == nil || topology.IsRefusal(err) {
				c.o.Holds.Lower(hold)
				return
			}
			select { // some errors come without delay
			case <-run.Done():
			case <-time.After(proposeAgain):
			}
		}
	})
	return err
}
