package migration

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/redwingdb/redwing/internal/topology"
)

// A target that refuses writes, before the move or in its middle, ends the job at once and says why. The
// source keeps its slots, and its writers see nothing.
func TestTargetWithoutRoom(t *testing.T) {
	for name, frames := range map[string]int64{"before": 0, "midway": 5} {
		t.Run(name, func(t *testing.T) { targetWithoutRoom(t, frames) })
	}
}

// targetWithoutRoom moves slots to a target that refuses writes after a number of frames.
func targetWithoutRoom(t *testing.T, frames int64) {
	c, a1, a2, b1, b2 := newCluster(t)
	var asked atomic.Int64
	b1.refuses = func() error {
		if asked.Add(1) > frames {
			return errors.New("OOM")
		}
		return nil
	}
	m := load(t, a1, 20_000)
	stop := writers(c, m, 2)
	job, err := a1.mover.Begin(context.Background(), shardA, shardB, lowSlots(12_000), topology.Waivers{})
	if err != nil {
		t.Fatal(err)
	}
	c.settled(t, job, topology.MoveAborted, a1, b1)
	stop()
	if why := c.move(job).Reason; !strings.Contains(why, "the target refuses writes: OOM") {
		t.Errorf("the log says %q", why)
	}
	if attempts := c.move(job).Attempt; attempts != 1 {
		t.Errorf("%d attempts", attempts)
	}
	for _, n := range []*testNode{b1, b2} {
		eventually(t, "nothing is staged", func() bool { return !n.staging.Busy() && n.ks.Len(n.ks.StagingDB(0)) == 0 })
	}
	c.settled(t, job, topology.MoveAborted, a1, b1)
	m.verify(t, c.log.newest.Load(), map[topology.ShardID][]*testNode{shardA: {a1, a2}, shardB: {b1, b2}})
}
