package migration

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redwingdb/redwing/internal/topology"
)

// A move never makes data less safe than they were. The source drops the slots as soon as CommitMove
// is applied, so the target proposes it only when its files and its replicas have them.
//
// A save can take minutes, and clients of the slots wait from Ready to the commit. So there are two
// steps. persist runs after the snapshot, while the source still serves: it covers the old data.
// confirm runs after Ready: it covers the effects since, which are owed only what any write is owed.
//
// A rejected way is to save after the commit. Between the two, a crash of the shard would lose keys
// that have been in the source's files for months.

var (
	// errSynced is returned if a full sync during an attempt has left the stage out.
	errSynced = errors.New("migration: a replica was fully synced during the attempt")
	errPaused = errors.New("the target is shutting down")
)

// Readiness is what the primary of a target knows of its shard at one step of an attempt.
type Readiness struct {
	// Having are the replicas that have acknowledged all that is staged.
	Having []topology.NodeID
	// Resynced: a full sync during the attempt has left the stage out.
	Resynced bool
	// Paused: the node is shutting down, and its last save may have begun.
	Paused bool
}

// Check returns why the attempt of job may not go on, or nil. It decides the admission of an attempt, the
// end of its snapshot and the proposal of CommitMove, each after the wait for the files. Pure.
func (r Readiness) Check(v *topology.View, job string) error {
	mv := v.Move(job)
	switch {
	case mv == nil:
		return topology.ErrUnknownMove
	case r.Paused:
		return errPaused
	case r.Resynced:
		return errSynced
	}
	need := v.ReplicasNeeded(mv)
	if need == 0 {
		return nil
	}
	replicas := v.ShardByID(mv.Target).Replicas
	var missing []string
	for _, id := range replicas {
		if !slices.Contains(r.Having, id) {
			addr := v.Node(id).Addr
			missing = append(missing, fmt.Sprintf("%s:%d", addr.Host, addr.Port))
		}
	}
	if len(replicas)-len(missing) >= need {
		return nil
	}
	return fmt.Errorf("waiting for replicas of the target: %s", strings.Join(missing, ", "))
}

// checkNoOwnKeys returns an error if this node has keys of a slot of mv that are not known to be
// outdated. They may be the only copy, and the staged keys would replace them.
func (m *Mover) checkNoOwnKeys(v *topology.View, mv *topology.Move) error {
	if !v.AtLeast(topology.Version2) {
		return nil // the log does not know all slots that have left
	}
	left := m.leftSlots(v)
	for slot := range mv.Slots.Each() {
		if !left.Has(slot) && m.o.Keyspace.SlotKeys(slot) > 0 {
			return fmt.Errorf("the target has keys of slot %d that the move would delete: finish their import with SETSLOT and MIGRATE, or delete them there with CLUSTER FLUSHSLOT", slot)
		}
	}
	return nil
}

// awaitReplicas waits until the linked replicas have the log up to offset, and checks the Readiness.
// With commit, Settle waits for this attempt from a successful check on.
func (t *target) awaitReplicas(ctx context.Context, offset int64, commit bool) error {
	m := t.m
	if err := m.o.Replicas.Confirm(ctx, offset); err != nil {
		return err
	}
	r := Readiness{Having: m.o.Replicas.Having(offset), Resynced: m.o.Replicas.SyncsWithoutStages() != t.fullSyncs}
	v := m.o.Topology.View()
	m.mu.Lock()
	defer m.mu.Unlock()
	r.Paused = m.mu.paused
	if err := r.Check(v, t.tag.Job); err != nil {
		return err
	}
	t.committing = t.committing || commit
	return nil
}

// persist tells the source when the files and the replicas have its snapshot.
func (t *target) persist() (err error) {
	if t.progress.keysDone.Load() > 0 {
		err = t.m.o.Files.Persist(t.ctx)
	} else {
		err = t.m.o.Files.Purge(t.ctx, &t.move.slots) // the slots may have been here before
	}
	if err != nil {
		if t.ctx.Err() != nil {
			return err
		}
		return t.m.failJob(t.tag, fmt.Errorf("the target cannot save the slots: %w", err))
	}
	ctx, cancel := context.WithTimeout(t.ctx, 2*t.m.o.NodeTimeout())
	defer cancel()
	if err := t.awaitReplicas(ctx, t.m.o.Log.Offset(), false); err != nil {
		return err
	}
	return t.peer.send(framePersisted, nil)
}

// confirm tells the machine whether it may propose CommitMove.
func (t *target) confirm() error {
	ctx, cancel := context.WithTimeout(t.ctx, 2*t.m.o.NodeTimeout())
	defer cancel()
	offset := t.m.o.Log.Offset()
	err := t.m.o.Files.Confirm(ctx, offset)
	if err == nil {
		err = t.awaitReplicas(ctx, offset, true)
	}
	if err != nil {
		t.progress.fail(err)
		t.post(TargetUnconfirmed)
		return nil
	}
	t.post(TargetConfirmed)
	return nil
}

// Pause stops moves into this node for a shutdown, or lets them go on. While they are paused no
// CommitMove is proposed for the first time, and attempts that have not come so far end. Their jobs stay
// open. Pause does not block.
func (m *Mover) Pause(on bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.mu.paused = on
	for _, t := range m.mu.targets {
		if on && !t.committing {
			_ = t.peer.conn.SetReadDeadline(time.Unix(1, 0)) // fails only if the connection has ended
		}
	}
}

// Settle returns nil once the log has decided every CommitMove that this node has proposed, and the
// slots are attached or dropped. A save after that has all keys that the shard owns. It returns the
// error of ctx. REQUIRES: Pause(true).
func (m *Mover) Settle(ctx context.Context) error {
	m.mu.Lock()
	var undecided []*target
	for _, t := range m.mu.targets {
		if t.committing {
			undecided = append(undecided, t)
		}
	}
	m.mu.Unlock()
	for _, t := range undecided {
		select {
		case <-t.done:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}
