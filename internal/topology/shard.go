package topology

import (
	"slices"

	"github.com/redwingdb/redwing/internal/slots"
)

// Shard is a cluster shard: a primary, its replicas and their slots.
type Shard struct {
	ID ShardID `json:"id"`
	// Term changes only by Promote. Leases, replication and moves are bound to it.
	Term uint64 `json:"term"`
	// Epoch is the config epoch that clients see. It also changes when slots change.
	Epoch uint64 `json:"epoch"`
	// Primary and PrimaryRun identify the one process that may serve Slots. Another run of
	// the same node may not, until a Promote names it.
	Primary    NodeID    `json:"primary"`
	PrimaryRun RunID     `json:"primaryRun"`
	Replicas   []NodeID  `json:"replicas,omitempty"`
	Slots      slots.Set `json:"slots"`
	// Left are the slots that the shard has given to another one with their keys, and has neither
	// owned nor imported since. Views share the set; nil: none. See View.LeftSlots.
	Left *slots.Set `json:"left,omitempty"`
	// InSync are the copies that have every write that was confirmed to a sync client. The
	// primary is one of them, as PrimaryRun or as a later run that continues with its data.
	// SetVersion counts the changes within the term.
	InSync     []Member `json:"inSync"`
	SetVersion uint64   `json:"setVersion"`
	// Keys is about how many keys the shard has, by the last NoteKeys.
	Keys uint64 `json:"keys,omitempty"`
	// Watermark is the newest one of a Promote or a CommitMove; zero: none, or the shard has since gone on
	// with older data. It outlasts terms and primaries, unlike those that the voters hear.
	Watermark Watermark `json:"watermark,omitzero"`
	// Open are slots in a migration by SETSLOT, sorted by slot.
	Open []OpenSlot `json:"open,omitempty"`
}

// Watermark is a position in the history of a shard's data before which a copy lacks a write or moved keys.
type Watermark struct {
	Term   uint64 `json:"term"`
	Offset int64  `json:"offset"`
	// NoKeys: the shard had no keys.
	NoKeys bool `json:"noKeys,omitempty"`
}

func (w Watermark) before(other Watermark) bool {
	return w.Term < other.Term || w.Term == other.Term && w.Offset < other.Offset
}

// Member is a copy of a shard's data: a run of a node.
type Member struct {
	Node NodeID `json:"node"`
	Run  RunID  `json:"run"`
}

// OpenState is the role of a shard in a migration by SETSLOT.
type OpenState string

// The two sides of an open slot.
const (
	Migrating OpenState = "migrating"
	Importing OpenState = "importing"
)

// OpenSlot is a slot that SETSLOT and MIGRATE move.
type OpenSlot struct {
	Slot  slots.Slot `json:"slot"`
	State OpenState  `json:"state"`
	// Peer is the node named in SETSLOT. View.PeerShard follows it through failovers.
	Peer NodeID `json:"peer"`
}

// Has reports whether node is the primary or a replica of s.
func (s *Shard) Has(node NodeID) bool {
	return s.Primary == node || slices.Contains(s.Replicas, node)
}

// Copies returns the primary and the replicas in their order.
func (s *Shard) Copies() []NodeID {
	return append([]NodeID{s.Primary}, s.Replicas...)
}

// IsInSync reports whether the run of node is in the in-sync set.
func (s *Shard) IsInSync(node NodeID, run RunID) bool {
	return slices.Contains(s.InSync, Member{node, run})
}

// inSyncNode reports whether any run of node is in the in-sync set.
func (s *Shard) inSyncNode(node NodeID) bool {
	return slices.ContainsFunc(s.InSync, func(m Member) bool { return m.Node == node })
}

// OpenSlotAt returns the open state of slot in s, or nil.
func (s *Shard) OpenSlotAt(slot slots.Slot) *OpenSlot {
	for i := range s.Open {
		if s.Open[i].Slot == slot {
			return &s.Open[i]
		}
	}
	return nil
}

// PeerShard returns the shard at the other end of an open slot of s, or nil if there is none. The node that
// SETSLOT has named may have been replaced by a failover since, and then been removed or joined another
// shard. The marks belong to the shards, so the one that has the opposite mark is then the peer.
func (v *View) PeerShard(s *Shard, open *OpenSlot) *Shard {
	isOpposite := func(other *Shard) bool {
		if open.State == Importing {
			return other.Slots.Has(open.Slot)
		}
		mark := other.OpenSlotAt(open.Slot)
		return mark != nil && mark.State == Importing
	}
	named := v.ShardOf(open.Peer)
	if named != nil && named.ID == s.ID {
		named = nil
	}
	if named != nil && isOpposite(named) {
		return named
	}
	if named != nil && named.Primary == open.Peer && !named.Slots.Empty() {
		return named // nothing has changed, and its mark is yet to come
	}
	for i := range v.Shards {
		if isOpposite(&v.Shards[i]) {
			return &v.Shards[i]
		}
	}
	return named
}
