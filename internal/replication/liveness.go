package replication

import "github.com/redwingdb/redwing/internal/clock"

// LinkAge returns the time since the last byte of the stream came while this node was in sync with
// its primary, in nanoseconds; clock.Never if it never was. Bytes of a handshake do not count.
func (r *Replication) LinkAge() int64 {
	at := r.lastByteAt.Load()
	if at == 0 {
		return clock.Never
	}
	return max(0, r.mono()-at)
}

// SyncsWithoutStages returns how many snapshots for full syncs of the shard's replicas left staged
// slots out, each counted at its snapshot point.
func (r *Replication) SyncsWithoutStages() uint64 { return uint64(r.stats.SyncsWithoutStages.Load()) }
