package migration

import (
	"context"
	"fmt"
	"time"

	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/slots"
	"github.com/redwingdb/redwing/internal/topology"
)

// How soon a sweep is repeated. The data change without a new View.
const (
	sweepStagesAgain   = time.Second
	sweepPromotedAgain = 5 * time.Millisecond
)

// sweep finishes what former primaries have left. On a primary it attaches a replicated
// stage if its attempt has won, drops it if not, and drops keys of slots that have left the
// shard. A stage is held until then, so a promoted replica serves none of its
// slots too early. On a replica the stream attaches and drops stages. There sweep drops
// those that the stream will never name again. It returns how soon it is to be repeated, 0: at the
// next View or stage.
func (m *Mover) sweep(v *topology.View) (again time.Duration) {
	m.o.Staging.departed.follow(v, m.o.Self)
	shard := v.ShardOf(m.o.Self)
	if shard == nil {
		return 0
	}
	primary := v.IsPrimary(m.o.Self, m.o.Run)
	if primary && m.o.DataTerm() < shard.Term {
		return sweepPromotedAgain // it still applies what its predecessor has sent
	}
	for _, st := range m.o.Staging.all() {
		m.mu.Lock()
		t := m.mu.targets[st.tag.Job]
		live := t != nil && t.name == st.name
		m.mu.Unlock()
		switch {
		case live:
		case primary:
			m.resolveOnPrimary(v, shard, &st)
		default:
			m.resolveOnReplica(v, shard, &st)
		}
	}
	// The evidence of version 1 is weaker, so it is used only once, for the data that a primary takes over.
	if primary && (m.sweptTerm.Swap(shard.Term) != shard.Term || v.AtLeast(topology.Version2)) {
		m.dropLeftSlots(v)
	}
	if m.o.Staging.Busy() {
		return sweepStagesAgain
	}
	return 0
}

// dropLeftSlots drops the keys of slots that have left the shard. They come from a file that is older
// than the move, or from a former primary that ended before it had dropped them. A running job drops its
// slots itself.
func (m *Mover) dropLeftSlots(v *topology.View) {
	left := m.leftSlots(v)
	m.mu.Lock()
	for _, s := range m.mu.sources {
		left.Subtract(&s.move.slots)
	}
	m.mu.Unlock()
	var outdated slots.Set
	for slot := range left.Each() {
		if m.o.Keyspace.SlotKeys(slot) > 0 {
			outdated.Add(slot)
		}
	}
	if !outdated.Empty() {
		m.dropMovedSlots(&outdated, (*topology.View).LeftSlots)
		m.log.Info("dropped outdated keys of slots that have moved away", zap.Int("slots", outdated.Len()))
	}
}

// PrepareImport must return nil before this node proposes to mark slot as importing. The mark protects
// all keys of the slot, also those that a restart or a failover brings back. So if the slot has left the
// shard, its outdated keys are first dropped from memory, from the files and from the linked replicas. That
// takes a save only if none has ended since the slot left. PrepareImport waits until this run is the primary
// and has taken the data over. It returns an error if ctx ends or the save fails.
func (m *Mover) PrepareImport(ctx context.Context, slot slots.Slot) error {
	for {
		v := m.o.Topology.View()
		if v.IsPrimary(m.o.Self, m.o.Run) && m.o.DataTerm() >= v.ShardOf(m.o.Self).Term {
			break
		}
		if err := clock.Sleep(ctx, sweepPromotedAgain); err != nil {
			return err
		}
	}
	v := m.o.Topology.View()
	if left := m.leftSlots(v); !left.Has(slot) || !v.AtLeast(topology.Version2) {
		return nil
	}
	set := slots.SetOf(slots.Range{From: slot, To: slot})
	if m.o.Keyspace.SlotKeys(slot) > 0 {
		m.dropMovedSlots(&set, (*topology.View).LeftSlots)
	}
	// A drop by another goroutine empties the slot before it appends its effect, both under this lock.
	mask := m.o.Keyspace.Mask(slot)
	m.o.Keyspace.Lock(mask)
	offset := m.o.Log.Offset()
	m.o.Keyspace.Unlock(mask)
	err := m.o.Files.Purge(ctx, &set)
	if err == nil {
		err = m.o.Replicas.Confirm(ctx, offset)
	}
	if err != nil {
		// Not %w: after a deadline, callers would take the outcome of the import for unknown.
		return fmt.Errorf("a file or a replica still has outdated keys of slot %d, try again: %v", slot, err)
	}
	return nil
}

// won reports whether the attempt of st was committed.
func (st *stage) won(v *topology.View, shard *topology.Shard) bool {
	info := moveInfo{job: st.tag.Job, target: shard.ID, slots: st.slots}
	return info.factsIn(v).Won(st.tag)
}

// lost reports whether v shows that the attempt of st cannot win any more. v may be older
// than the stage, which came by the stream. So an attempt that v does not know is not lost.
func (st *stage) lost(v *topology.View) bool {
	mv := v.Move(st.tag.Job)
	switch {
	case mv == nil:
		return false
	case mv.Attempt == st.tag.Attempt:
		return mv.State == topology.MoveAborted
	}
	return mv.Attempt > st.tag.Attempt
}

// resolveOnPrimary attaches or drops a stage that has no connection.
func (m *Mover) resolveOnPrimary(v *topology.View, shard *topology.Shard, st *stage) {
	if st.won(v, shard) {
		// Slots without staged keys are only released. A full sync may have emptied the
		// stage and brought the records as normal keys.
		bare := m.emptySlots(st)
		m.o.Staging.releaseEmpty(st.name, &bare)
		// A stage from an old file may have slots that the shard no longer owns, or has never got.
		foreign := st.slots
		foreign.Subtract(&shard.Slots)
		m.o.Staging.dropSlots(st.name, &foreign)
		// It is unknown which replicas have the stage, so all records are sent again.
		m.attach(st.tag, st.name, nil, 0)
		m.log.Info("attached slots that a former primary has staged", zap.String("job", st.tag.Job), zap.Int("slots", st.slots.Len()))
	}
	// If it has won, this releases the slots without keys at the replicas.
	if err := m.newStager().run(firstSlot(&st.slots), subDrop, []byte(st.name)); err != nil {
		m.log.Error("could not drop staged slots", zap.String("job", st.tag.Job), zap.Error(err))
	}
}

// resolveOnReplica drops a stage that will never be attached. If the attempt has won, the
// records may still be on their way: the View overtakes the stream of a replica that lags. Only
// when the stream is that of a later primary are the slots without staged keys known to stay so,
// and released. That primary may not know the stage.
func (m *Mover) resolveOnReplica(v *topology.View, shard *topology.Shard, st *stage) {
	switch {
	case st.lost(v):
		mask := shardMask(m.o.Keyspace, &st.slots)
		m.o.Keyspace.Lock(mask)
		m.o.Staging.drop(st.name)
		m.o.Keyspace.Unlock(mask)
	case st.won(v, shard) && m.o.DataTerm() > st.tag.TargetTerm:
		bare := m.emptySlots(st)
		m.o.Staging.releaseEmpty(st.name, &bare)
	}
}

// emptySlots returns the slots of a stage that have no staged keys.
func (m *Mover) emptySlots(st *stage) (bare slots.Set) {
	for slot := range st.slots.Each() {
		if m.o.Keyspace.SlotStaged(slot) == 0 {
			bare.Add(slot)
		}
	}
	return bare
}
