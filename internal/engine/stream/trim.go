package stream

import (
	"github.com/redwingdb/redwing/internal/engine/listpack"
)

// References say what happens to the pending entries of groups when their entry is deleted
// (Redis 8.2).
type References uint8

const (
	// KeepReferences keeps them.
	KeepReferences References = iota
	// DeleteReferences deletes them with the entry.
	DeleteReferences
	// OnlyAcknowledged keeps an entry that a group has still to read or to acknowledge.
	OnlyAcknowledged
)

// referenced reports whether a group has still to read or to acknowledge id.
func (s Stream) referenced(id ID) bool {
	for i := range s.Groups() {
		g := s.GroupAt(i)
		if g.g.last.Less(id) || g.g.pending.find(s.A, id).ok() {
			return true
		}
	}
	return false
}

// RefRemovedFunc is called with the index of a group whose pending entry id was deleted
// together with the entry. It may be nil.
type RefRemovedFunc func(group int, id ID)

// forget removes id from the pending entries of all groups.
func (s Stream) forget(id ID, onRefRemoved RefRemovedFunc) {
	for i := range s.Groups() {
		if s.GroupAt(i).Ack(id) && onRefRemoved != nil {
			onRefRemoved(i, id)
		}
	}
}

// Trim says which entries to delete from the beginning of a stream.
type Trim struct {
	MaxLen       int64 // number of entries to keep; -1: use MinID
	MinID        ID    // the first id to keep
	Approx       bool  // delete only whole nodes
	Limit        int64 // with Approx: the maximum number of entries to check; 0: no bound
	References   References
	OnRefRemoved RefRemovedFunc // with DeleteReferences
}

// Trim deletes entries from the beginning (t_stream.c, streamTrim) and returns their
// number. With OnlyAcknowledged, edge is the last id that it has deleted; no unreferenced entry
// before edge remains. Otherwise, with Approx, edge is the first id that it has not checked.
// Only an exact trim, or one that handles references, can fail. The entries deleted before the
// error stay deleted.
func (s Stream) Trim(t Trim) (taken int, edge ID, err error) {
	s.last = tail{}
	looked := int64(0)
	var lastTaken ID
	for from, more := (ID{}), true; ; {
		p := s.nodes.ceil(s.A, from)
		if !more || !p.ok() {
			edge = MaxID
			break
		}
		lp := bytesAt(s.A, *p.ref())
		live := number(lp, liveAt)
		if edge = p.id(); t.reached(s) || t.Limit > 0 && looked+live > t.Limit {
			break
		}
		whole := t.takesNode(s, p.id(), lp, live)
		if !whole && t.Approx {
			break
		}
		looked += live
		from, more = p.id().Next()
		if whole && t.References == KeepReferences {
			s.length -= uint64(live)
			taken += int(live)
			s.dropNode(p)
			s.nodes.remove(s.A, p.id())
			continue
		}
		n, failed := s.trimNode(&t, p, whole, &lastTaken)
		if taken += n; failed != nil || !whole {
			err = failed
			break
		}
	}
	if taken > 0 {
		s.findFirst()
	}
	if t.References == OnlyAcknowledged {
		edge = lastTaken
	}
	return taken, edge, err
}

// reached reports whether the stream is short enough.
func (t *Trim) reached(s Stream) bool { return t.MaxLen >= 0 && int64(s.length) <= t.MaxLen }

// takesNode reports whether all entries of a node are to be deleted.
func (t *Trim) takesNode(s Stream, master ID, lp []byte, live int64) bool {
	if t.MaxLen >= 0 {
		return int64(s.length)-live >= t.MaxLen
	}
	h := readHead(lp)
	off := previous(lp, listpack.Last(lp))
	if off < 0 {
		return true
	}
	x := readItem(lp, off, master, &h)
	return x.id.Less(t.MinID)
}

// trimNode marks the first entries of the node at p, or all of them, as deleted, as far as
// references allow it. A node whose other entries are all deleted stays, as in Redis.
// It stores each deleted id in last.
func (s Stream) trimNode(t *Trim, p cursor, whole bool, last *ID) (n int, err error) {
	s.unshareNode(p)
	ref := p.ref()
	h := readHead(bytesAt(s.A, *ref))
	lp, err := reserveCounts(s.A, ref, &h, h.live)
	if err != nil {
		return 0, err
	}
	for off := listpack.Next(lp, h.term); off >= 0; {
		x := readItem(lp, off, p.id(), &h)
		off = x.next(lp)
		if x.flags&flagDeleted != 0 {
			continue
		}
		if !whole && (t.reached(s) || t.MaxLen < 0 && !x.id.Less(t.MinID)) {
			break
		}
		switch t.References {
		case OnlyAcknowledged:
			if s.referenced(x.id) {
				continue
			}
		case DeleteReferences:
			s.forget(x.id, t.OnRefRemoved)
		}
		lp[x.off] |= flagDeleted
		*last = x.id
		s.length--
		n++
	}
	if whole && int64(n) == h.live {
		s.dropNode(p)
		s.nodes.remove(s.A, p.id())
		return n, nil
	}
	return n, setCounts(s.A, ref, &h, int64(n))
}
