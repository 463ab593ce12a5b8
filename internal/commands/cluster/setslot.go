package cluster

import (
	"context"
	"fmt"

	"github.com/redwingdb/redwing/internal/command"
	"github.com/redwingdb/redwing/internal/resp"
	"github.com/redwingdb/redwing/internal/slots"
	"github.com/redwingdb/redwing/internal/topology"
)

// Texts of Redis 7.2 (cluster.c).
var (
	errSetSlotReplica = resp.NewError("ERR You can use SETSLOT only with masters.")
	errSetSlotAction  = resp.NewError("ERR Invalid CLUSTER SETSLOT action or number of arguments. Try CLUSTER HELP")
	errSetSlotTarget  = resp.NewError("ERR Target node is not a master")
)

// ErrSlotHasKeys is returned when a slot is given away before its keys.
func ErrSlotHasKeys(slot slots.Slot) *resp.Error {
	return resp.NewError(fmt.Sprintf("ERR Can't assign hashslot %d to a different node while I still hold keys for this hash slot.", slot))
}

// ErrSlotMigrating is returned when a slot is given to a node other than the one that its
// keys have gone to.
func ErrSlotMigrating(slot slots.Slot, peer topology.NodeID) *resp.Error {
	return resp.NewError(fmt.Sprintf("ERR Slot %d is migrating to %s, which may have keys of it", slot, peer))
}

// setSlot is how tools for Redis move a slot, key by key:
//
//	CLUSTER SETSLOT slot IMPORTING source   at the target
//	CLUSTER SETSLOT slot MIGRATING target   at the source
//	MIGRATE                                 at the source, until it has no key of the slot
//	CLUSTER SETSLOT slot NODE target        at the target, at the source, and at all others
//	CLUSTER SETSLOT slot STABLE             gives up
//
// Tools of Valkey add TIMEOUT millis.
func (d *Deps) setSlot(c *command.Ctx) error {
	s := d.localView()
	if !s.isPrimary() {
		return errSetSlotReplica
	}
	slot, err := command.ParseSlot(c.Args[2])
	if err != nil {
		return err
	}
	action, args := c.Args[3], c.Args[4:]
	if n := len(args); n >= 2 && command.Is(args[n-2], "timeout") {
		args = args[:n-2]
	}
	mine := s.view.Owner(slot) == s.shard()
	switch {
	case command.Is(action, "stable") && len(args) == 0:
		if !mine && s.shard().OpenSlotAt(slot) != nil && d.keysOverlooked(slot) {
			return errKeysOverlooked(slot)
		}
		return d.change(c, func(ctx context.Context) error { return d.Control.CloseSlot(ctx, slot) })
	case len(args) != 1:
		return errSetSlotAction
	case command.Is(action, "migrating"):
		if !mine {
			return resp.NewError(fmt.Sprintf("ERR I'm not the owner of hash slot %d", slot))
		}
		return d.openSlot(c, s, slot, topology.Migrating, args[0])
	case command.Is(action, "importing"):
		if mine {
			return resp.NewError(fmt.Sprintf("ERR I'm already the owner of hash slot %d", slot))
		}
		return d.openSlot(c, s, slot, topology.Importing, args[0])
	case command.Is(action, "node"):
		return d.bindSlot(c, s, slot, args[0])
	}
	return errSetSlotAction
}

// keysOverlooked reports whether this node has keys of a slot, but none in database 0. That is what
// `redis-cli --cluster fix` (7.0, 8.0) leaves on the old owner before it sends STABLE: it knows no other
// database. Without the mark nothing would tell of these keys, and no client could reach them.
func (d *Deps) keysOverlooked(slot slots.Slot) bool {
	return d.Keyspace.SlotLen(0, slot) == 0 && d.Keyspace.SlotKeys(slot) > 0
}

func errKeysOverlooked(slot slots.Slot) *resp.Error {
	return resp.NewError(fmt.Sprintf("ERR Slot %d still has keys here in databases above 0: move them with valkey-cli --cluster fix, or delete them with CLUSTER FLUSHSLOT", slot))
}

func (d *Deps) openSlot(c *command.Ctx, s *localView, slot slots.Slot, state topology.OpenState, id []byte) error {
	peer := s.view.Node(topology.NodeID(id))
	if peer == nil {
		return resp.QuoteError("ERR I don't know about node ", string(id))
	}
	if s.primaryOf(peer.Shard) != peer.ID {
		return errSetSlotTarget
	}
	return d.change(c, func(ctx context.Context) error { return d.Control.OpenSlot(ctx, slot, state, peer.ID) })
}

// bindSlot gives a slot to a node. Only the owner can do that, since it alone knows that it
// has no keys left. Tools tell the target first, which therefore replies OK and changes
// nothing.
func (d *Deps) bindSlot(c *command.Ctx, s *localView, slot slots.Slot, id []byte) error {
	to := s.view.Node(topology.NodeID(id))
	if to == nil {
		return unknownNode(id)
	}
	if s.primaryOf(to.Shard) != to.ID {
		return errSetSlotTarget
	}
	owner := s.view.Owner(slot)
	open := s.shard().OpenSlotAt(slot)
	switch {
	case owner != nil && owner.ID == to.Shard:
		if open == nil {
			c.Out.OK()
			return nil
		}
		return d.change(c, func(ctx context.Context) error { return d.Control.CloseSlot(ctx, slot) })
	case owner == s.shard() && owner != nil:
		return d.change(c, func(ctx context.Context) error { return d.Control.GiveSlot(ctx, slot, to.Shard) })
	case owner == nil:
		return d.change(c, func(ctx context.Context) error { return d.Control.AddSlotTo(ctx, slot, to.Shard) })
	case owner != nil && to.ID == s.self && open != nil && !s.health(owner.Primary).Failed:
		c.Out.OK()
		return nil
	}
	return resp.NewError(fmt.Sprintf("ERR Slot %d is owned by %s: send this to that node", slot, owner.Primary))
}
