package sim

import (
	"github.com/redwingdb/redwing/internal/failover"
	"github.com/redwingdb/redwing/internal/migration"
	"github.com/redwingdb/redwing/internal/slots"
	"github.com/redwingdb/redwing/internal/topology"
)

// parts is the number of ranges into which the slots are divided. A part is written to and moved as a
// whole. The first slots of 1, 2 and 3 shards are first slots of parts.
const parts = 6

func firstSlot(part int) slots.Slot { return slots.Slot(part * slots.Count / parts) }

func slotsOf(part int) slots.Set {
	return slots.SetOf(slots.Range{From: firstSlot(part), To: firstSlot(part+1) - 1})
}

func owns(s *topology.Shard, part int) bool { return s.Slots.Has(firstSlot(part)) }

// write is a write to a part, and stands for the keys of the part after it. nil: no keys. Immutable.
type write struct {
	prev *write
	n    int // the number of writes up to this one
}

func (a *write) count() int {
	if a == nil {
		return 0
	}
	return a.n
}

// includes reports whether the keys a have the write b and all before it.
func (a *write) includes(b *write) bool { return a.common(b) == b }

// common returns the last write that both a and b include.
func (a *write) common(b *write) *write {
	for a != b {
		if a.count() < b.count() {
			a, b = b, a
		}
		a = a.prev
	}
	return a
}

// stage is the hidden place for a part on the copies of a move's target.
type stage struct {
	tag  migration.Tag
	part int

	// Only the invariants read these.
	begun    int64
	snapshot *write           // the keys of the source when the attempt began
	heldBy   map[*node]*write // the newest staged keys that each copy has had
}

// won reports whether v shows that the attempt of st was committed.
func (st *stage) won(v *topology.View) bool {
	mv := v.Move(st.tag.Job)
	return mv != nil && migration.FactsOf(mv).Won(st.tag)
}

type effectKind uint8

const (
	effectPing   effectKind = iota
	effectWrite             // a client has written keys
	effectBegin             // stage is opened
	effectPut               // keys are staged
	effectAttach            // the staged keys become visible
	effectResend            // keys become visible, whatever was staged
	effectDrop              // stage is dropped
	effectLeave             // the keys of part are dropped
)

// effect is one entry of a primary's stream, and stands for the history up to it. Immutable.
type effect struct {
	prev  *effect
	at    failover.Position
	kind  effectKind
	part  int
	keys  *write
	stage *stage
}

func (e *effect) position() failover.Position {
	if e == nil {
		return failover.Position{}
	}
	return e.at
}

// after returns the effects of the history e that other lacks, the newest first, and whether other is a
// prefix of e.
func (e *effect) after(other *effect) (missing []*effect, prefix bool) {
	prefix = true
	for e != other {
		if e.position().Offset >= other.position().Offset {
			missing, e = append(missing, e), e.prev
		} else {
			other, prefix = other.prev, false
		}
	}
	return missing, prefix
}

// keyspace is the data of a copy, a file or a full sync. Assignment takes a snapshot.
type keyspace struct {
	last         *effect
	keys, staged [parts]*write
	stages       [parts]*stage
}

func (k *keyspace) apply(e *effect) {
	k.last = e
	i := e.part
	staged := e.stage != nil && k.stages[i] == e.stage
	switch {
	case e.kind == effectWrite && k.keys[i] != e.keys.prev:
		k.keys[i] = &write{n: 1} // this copy has diverged
	case e.kind == effectWrite, e.kind == effectLeave:
		k.keys[i] = e.keys
	case e.kind == effectBegin:
		k.stages[i], k.staged[i] = e.stage, nil
	case e.kind == effectPut && staged:
		k.staged[i] = e.keys
	case e.kind == effectAttach && staged:
		k.keys[i], k.stages[i], k.staged[i] = k.staged[i], nil, nil
	case e.kind == effectResend:
		k.keys[i], k.stages[i], k.staged[i] = e.keys, nil, nil
	case e.kind == effectDrop && staged:
		k.stages[i], k.staged[i] = nil, nil
	}
}

// count returns the number of visible keys: one for each part that has any.
func (k *keyspace) count() (n uint64) {
	for _, keys := range k.keys {
		if keys != nil {
			n++
		}
	}
	return n
}

// served returns the keys of part that a primary with these data would serve under v.
func (k *keyspace) served(v *topology.View, part int) *write {
	if k.staged[part] != nil && k.stages[part].won(v) {
		return k.staged[part]
	}
	return k.keys[part]
}
