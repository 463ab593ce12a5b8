package member

import (
	"context"
	"slices"
	"time"

	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/persist/aof"
	"github.com/redwingdb/redwing/internal/slots"
	"github.com/redwingdb/redwing/internal/topology"
)

// firstBasePoll is how often a move looks whether the append-only file is complete.
const firstBasePoll = 10 * time.Millisecond

// moveFiles are the files from which this node would start, as the target of a move waits for them
// (migration.Files): the append-only file if it is enabled, otherwise the RDB file if there are save points.
type moveFiles struct{ *Cluster }

// Persist implements migration.Files.
func (f moveFiles) Persist(ctx context.Context) error {
	cfg, file := f.o.Config, f.o.Rewrites.File()
	for cfg.AppendOnly.Get() && file.State() != aof.On {
		if err := file.Failure(); err != nil {
			return err
		}
		if err := clock.Sleep(ctx, firstBasePoll); err != nil {
			return err
		}
	}
	switch {
	case cfg.AppendOnly.Get():
		return f.awaitLog(ctx, f.o.Effects.Offset(), cfg.AppendFsync.Get() != "no")
	case f.o.Saves.HasSavePoints():
		return f.o.Saves.AwaitSave(ctx)
	}
	return nil
}

// Purge implements migration.Files.
func (f moveFiles) Purge(ctx context.Context, set *slots.Set) error {
	if f.o.Config.AppendOnly.Get() || f.o.Saves.HasSavePoints() && f.o.Saves.MayHaveKeysOf(set) {
		return f.Persist(ctx)
	}
	return nil
}

// Confirm implements migration.Files.
func (f moveFiles) Confirm(ctx context.Context, offset int64) error {
	if !f.o.Config.AppendOnly.Get() {
		return nil
	}
	return f.awaitLog(ctx, offset, f.o.Config.AppendFsync.Get() == "always")
}

// awaitLog waits until the append-only file is written up to offset, or synced.
func (f moveFiles) awaitLog(ctx context.Context, offset int64, synced bool) error {
	if synced {
		return f.o.Rewrites.File().AwaitSynced(ctx, offset)
	}
	return f.o.Rewrites.File().AwaitWritten(ctx, offset)
}

// saveAfterMigrate starts a save when a slot of this shard is no longer open by SETSLOT. MIGRATE moves keys
// by ordinary writes, so they are in no RDB file of their new shard before its next save. The tools that
// send it cannot wait for a save of all data for each slot.
func (c *Cluster) saveAfterMigrate(before, now *topology.View) {
	self := c.consensus.Self()
	was, is := before.ShardOf(self), now.ShardOf(self)
	if was != nil && is != nil && !c.o.Config.AppendOnly.Get() &&
		slices.ContainsFunc(was.Open, func(o topology.OpenSlot) bool { return is.OpenSlotAt(o.Slot) == nil }) {
		c.o.Saves.SaveSoon()
	}
}
