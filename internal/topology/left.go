package topology

import "github.com/redwingdb/redwing/internal/slots"

// LeftSlots returns the slots of which the log proves that s has no current keys: they went to another
// shard together with their keys. Keys of these slots that a copy of s still has, from an old file or a
// stream that broke off, are outdated. This is the only evidence on which a node deletes keys because
// it does not own their slot.
//
// Not to own a slot is no evidence. A shard may hold the only copy of such keys: while it imports the
// slot, after SETSLOT STABLE or DELSLOTS, and after a recovery that has lost the entry of a move.
func (v *View) LeftSlots(s *Shard) (left slots.Set) {
	if !v.AtLeast(Version2) {
		return v.MovedAway(s)
	}
	if s.Left != nil {
		left = *s.Left
	}
	return left
}

// MovedAway returns the slots that the last atomic moves have taken from s, and that s neither owns nor
// imports now. That is all that Version1 knows. It does not show whether an import has begun and ended since,
// so RaiseVersion does not copy it to Shard.Left. It is exact for the source of a move, which lets no key in
// from before the commit until it has dropped the slots.
func (v *View) MovedAway(s *Shard) (left slots.Set) {
	for i := range v.Moves {
		switch m := &v.Moves[i]; {
		case m.State != MoveCommitted:
		case m.Source == s.ID:
			left.Union(&m.Slots)
		case m.Target == s.ID:
			left.Subtract(&m.Slots)
		}
	}
	left.Subtract(&s.Slots)
	for _, o := range s.Open {
		left.Remove(o.Slot)
	}
	return left
}

// MayLackMovedKeys reports whether a replica of s that has applied the stream up to offset may lack the keys
// that an atomic move has brought for slot. The View overtakes the stream of a replica that the move did not
// wait for. From the Watermark on, the replica has the stage of the move, which holds its readers.
func (v *View) MayLackMovedKeys(s *Shard, slot slots.Slot, offset int64) bool {
	if offset >= s.Watermark.Offset {
		return false
	}
	for i := range v.Moves {
		if m := &v.Moves[i]; m.State == MoveCommitted && m.Target == s.ID && m.Slots.Has(slot) {
			return true
		}
	}
	return false
}

// markLeft records that the slots of set have left s with their keys.
func (b *builder) markLeft(s *Shard, set *slots.Set) {
	if !b.AtLeast(Version2) {
		return
	}
	left := *set
	if s.Left != nil {
		left.Union(s.Left)
	}
	s.Left = &left
}

// unmarkLeft records that s may get keys of set again.
func (s *Shard) unmarkLeft(set *slots.Set) {
	if s.Left == nil || !s.Left.Intersects(set) {
		return
	}
	left := *s.Left
	left.Subtract(set)
	if s.Left = &left; left.Empty() {
		s.Left = nil
	}
}
