package member

import (
	"context"
	"errors"
	"fmt"

	"github.com/redwingdb/redwing/internal/commands/cluster"
	"github.com/redwingdb/redwing/internal/migration"
	"github.com/redwingdb/redwing/internal/topology"
)

// CLUSTER MIGRATESLOTS and its relatives.

// MigrateSlots opens one job for each request. If one is refused, it cancels those before it.
func (c *Cluster) MigrateSlots(ctx context.Context, moves []cluster.MoveRequest) (begun []string, err error) {
	m := c.member.Load()
	if m == nil {
		return nil, errNotStarted
	}
	v := c.consensus.View()
	for _, r := range moves {
		job, err := beginMove(ctx, v, m.mover, r)
		if err != nil {
			for _, id := range begun {
				if cancelErr := m.mover.Cancel(ctx, id); cancelErr != nil && !errors.Is(cancelErr, topology.ErrUnknownMove) {
					err = fmt.Errorf("%w; job %s goes on: %w", err, id, cancelErr)
				}
			}
			return nil, err
		}
		begun = append(begun, job)
	}
	return begun, nil
}

func beginMove(ctx context.Context, v *topology.View, mover *migration.Mover, r cluster.MoveRequest) (job string, err error) {
	target := v.ShardOf(r.Target)
	if target == nil {
		return "", topology.ErrUnknownNode
	}
	var source *topology.Shard
	for slot := range r.Slots.Each() {
		source = v.Owner(slot)
		break
	}
	if source == nil {
		return "", topology.ErrNotOwner
	}
	return mover.Begin(ctx, source.ID, target.ID, r.Slots, r.Waivers)
}

// Progress returns how far a job is, if this node takes or took part in it.
func (c *Cluster) Progress(job string) cluster.Progress {
	m := c.member.Load()
	if m == nil {
		return cluster.Progress{}
	}
	for _, s := range m.mover.Status() {
		if s.Job == job {
			return cluster.Progress{
				Phase: s.Phase, Message: s.Message, LastAckMillis: s.AckedMillis, BehindBytes: s.LagBytes,
				KeysDone: s.KeysDone, KeysTotal: s.KeysTotal, HeldMillis: s.HeldMicros / 1000,
			}
		}
	}
	return cluster.Progress{}
}

// CancelMove cancels an open job.
func (c *Cluster) CancelMove(ctx context.Context, job string) (cancelled bool, err error) {
	m := c.member.Load()
	if m == nil {
		return false, errNotStarted
	}
	err = m.mover.Cancel(ctx, job)
	if errors.Is(err, topology.ErrUnknownMove) {
		return false, nil
	}
	return err == nil, err
}

// PauseMoves stops slot moves into this node for a shutdown, or lets them go on.
func (c *Cluster) PauseMoves(on bool) {
	if m := c.member.Load(); m != nil {
		m.mover.Pause(on)
	}
}

// SettleMoves waits until no slot can come to this node any more, for at most the node timeout.
// REQUIRES: PauseMoves(true).
func (c *Cluster) SettleMoves(ctx context.Context) error {
	m := c.member.Load()
	if m == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, c.nodeTimeout())
	defer cancel()
	return m.mover.Settle(ctx)
}
