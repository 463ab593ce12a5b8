package member

import (
	"slices"

	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/topology"
)

// tellLosses logs new losses of data that the topology log names. The leader logs them all,
// other nodes only their own.
func (c *Cluster) tellLosses(before, now *topology.View) {
	for i := range now.Losses {
		l := &now.Losses[i]
		if l.Index <= before.Index || l.Run != c.runID && !c.consensus.IsLeader() {
			continue
		}
		fields := []zap.Field{
			zap.String("node", string(l.Node)), zap.String("shard", string(l.Shard)), zap.Int("slots", l.Slots), zap.Uint64("keys", l.Keys),
		}
		// redis-cli gives slots up one by one: that is one loss that grows.
		same := func(old topology.Loss) bool { return old.GivenUp && old.Run == l.Run }
		switch {
		case l.Behind:
			c.log.Error("data lost: a shard goes on with older data than it had acknowledged", fields[:3]...)
		case !l.GivenUp:
			c.log.Error("data lost: the only copy of a shard has come back empty", fields...)
		case !slices.ContainsFunc(before.Losses, same):
			c.log.Warn("data lost: slots are given up with their keys", fields...)
		}
	}
}
