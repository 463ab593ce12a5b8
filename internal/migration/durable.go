package migration

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/slots"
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

// settlePoll is how often Settle looks at the attempts.
const settlePoll = 5 * time.Millisecond

// checkReplicas returns an error that names the missing replicas, unless as many as the job needs
// have acknowledged offset.
func (m *Mover) checkReplicas(v *topology.View, job string, offset int64) error {
	mv := v.Move(job)
	if mv == nil {
		return topology.ErrUnknownMove
	}
	need := v.ReplicasNeeded(mv)
	if need == 0 {
		return nil
	}
	replicas, having := v.ShardByID(mv.Target).Replicas, m.o.Replicas.Having(offset)
	var missing []string
	for _, id := range replicas {
		if !slices.Contains(having, id) {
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
func (m *Mover) checkNoOwnKeys(v *topology.View, mv *topology.Move, left *slots.Set) error {
	if !v.AtLeast(topology.Version2) {
		return nil // the log does not know all slots that have left
	}
	for slot := range mv.Slots.Each() {
		if !left.Has(slot) && m.o.Keyspace.SlotKeys(slot) > 0 {
			return fmt.Errorf("the target has keys of slot %d that the move would delete: finish their import with SETSLOT and MIGRATE, or delete them there with CLUSTER FLUSHSLOT", slot)
		}
	}
	return nil
}

// awaitReplicas waits until the linked replicas have the log up to offset, and checks that
// they are enough.
func (t *target) awaitReplicas(ctx context.Context, offset int64) error {
	if err := t.m.o.Replicas.Confirm(ctx, offset); err != nil {
		return err
	}
	if t.m.o.Replicas.SyncsWithoutStages() != t.fullSyncs {
		return errSynced
	}
	return t.m.checkReplicas(t.m.o.Topology.View(), t.tag.Job, offset)
}

// persist tells the source when the files and the replicas have its snapshot.
func (t *target) persist() error {
	if t.progress.keysDone.Load() > 0 || t.returning {
		if err := t.m.o.Files.Persist(t.ctx); err != nil {
			if t.ctx.Err() != nil {
				return err
			}
			return t.m.failJob(t.tag, fmt.Errorf("the target cannot save the slots: %w", err))
		}
	}
	ctx, cancel := context.WithTimeout(t.ctx, 2*t.m.o.NodeTimeout())
	defer cancel()
	if err := t.awaitReplicas(ctx, t.m.o.Log.Offset()); err != nil {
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
		err = t.awaitReplicas(ctx, offset)
	}
	if err == nil {
		err = t.beginCommit()
	}
	if err != nil {
		t.progress.fail(err)
		t.post(TargetUnconfirmed)
		return nil
	}
	t.post(TargetConfirmed)
	return nil
}

// beginCommit makes Settle wait for this attempt, unless the mover is paused.
func (t *target) beginCommit() error {
	t.m.mu.Lock()
	defer t.m.mu.Unlock()
	if t.m.mu.paused {
		return errPaused
	}
	t.committing = true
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
	for m.committing() {
		if err := clock.Sleep(ctx, settlePoll); err != nil {
			return err
		}
	}
	return nil
}

func (m *Mover) committing() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, t := range m.mu.targets {
		if t.committing {
			return true
		}
	}
	return false
}
