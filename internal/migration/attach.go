package migration

import (
	"fmt"
	"strconv"

	"github.com/redwingdb/redwing/internal/effects"
	"github.com/redwingdb/redwing/internal/engine"
	"github.com/redwingdb/redwing/internal/slots"
	"github.com/redwingdb/redwing/internal/topology"
)

// attach makes the slots of a stage this node's own, one data shard at a time, and tells
// the replicas. If a full sync has left the stage out (cuts differs from before), that replica lacks
// the staged records, so they are sent again. A full sync takes its snapshot under the shard
// locks, so the comparison holds while one is held.
func (m *Mover) attach(tag Tag, name string, cuts func() uint64, before uint64) {
	ks := m.o.Keyspace
	set, ok := m.o.Staging.remaining(name)
	if !ok {
		return
	}
	byShard(ks, &set, func(mask engine.ShardMask, part *slots.Set) {
		var block effects.Block
		ks.Lock(mask)
		defer ks.Unlock(mask)
		again := m.o.Log.Active() && (cuts == nil || cuts() != before)
		attached := m.o.Staging.attach(name, part)
		if !again {
			block.Add(firstSlot(part), 0, cmdStage, subAttach, []byte(name), []byte(part.String()))
			m.o.Log.Append(&block)
			return
		}
		for slot := range attached.Each() {
			m.resendSlot(tag, name, slot)
		}
	})
}

// resendSlot appends an empty stage, all records of the slot and ATTACH to the log. A
// replica then has the same slot as this node, whatever it had staged. REQUIRES: the slot's
// shard locked.
func (m *Mover) resendSlot(tag Tag, name string, slot slots.Slot) {
	var block effects.Block
	number := []byte(fmt.Sprint(slot))
	block.Add(slot, 0, cmdStage, subBegin, []byte(name), []byte(tag.String()), number)
	cut := newRecordEncoder(m.o.Keyspace)
	var batch engine.Batch
	for db := range m.o.Keyspace.Databases() {
		a := m.o.Keyspace.Access(db, 0, engine.ModeApply)
		var keys [][]byte
		a.SlotKeys(slot, m.o.Keyspace.SlotLen(db, slot), func(key []byte) {
			keys = append(keys, append([]byte(nil), key...))
		})
		for _, key := range keys {
			e, ok := a.Entry(slot, key, &batch)
			if !ok {
				continue
			}
			_ = cut.each(&e, func(meta, value []byte) error {
				block.Add(slot, db, cmdStage, subPut, []byte(name), number, key, meta, value)
				return nil
			})
		}
	}
	block.Add(slot, 0, cmdStage, subAttach, []byte(name), number)
	m.o.Log.Append(&block)
}

// dropMovedSlots drops the slots of set that have left this shard by evidence, here and, by an effect, at the
// replicas. The engine frees the memory in steps. A slot that has come back stays: it gets keys only
// under its data shard's lock, and after the View says that this shard owns or imports it. So under
// that lock the View is right.
func (m *Mover) dropMovedSlots(set *slots.Set, evidence func(*topology.View, *topology.Shard) slots.Set) {
	var block effects.Block
	byShard(m.o.Keyspace, set, func(mask engine.ShardMask, part *slots.Set) {
		m.o.Keyspace.Lock(mask)
		defer m.o.Keyspace.Unlock(mask)
		v := m.o.Topology.View()
		own := v.ShardOf(m.o.Self)
		if own == nil {
			return
		}
		left := evidence(v, own)
		if part.Intersect(&left); part.Empty() {
			return
		}
		m.o.Staging.leave(part)
		block.Reset()
		if v.AtLeast(topology.Version2) {
			block.Add(firstSlot(part), 0, cmdLeave, strconv.AppendUint(nil, v.Index, 10), []byte(part.String()))
		} else {
			block.Add(firstSlot(part), 0, cmdLeave, []byte(part.String()))
		}
		m.o.Log.Append(&block)
	})
	m.o.OnSlotsLeft(set)
}

// leftSlots returns the slots that have left this node's shard.
func (m *Mover) leftSlots(v *topology.View) slots.Set {
	if own := v.ShardOf(m.o.Self); own != nil {
		return v.LeftSlots(own)
	}
	return slots.Set{}
}

func firstSlot(set *slots.Set) slots.Slot {
	for slot := range set.Each() {
		return slot
	}
	return 0
}
