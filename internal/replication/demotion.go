package replication

import "github.com/redwingdb/redwing/internal/engine"

// A primary that becomes a replica may have writes that its successor lacks: those that had not been
// replicated yet, and those of commands that were running. The latter end after the log has been sealed,
// so no offset tells of them, only effects.Log.Refused.

// Deposed reports whether this node may have writes that its cluster has lost: it was the primary of its
// shard, has not handed it over, and has not been in sync with the successor yet. Clients must not read
// from it.
func (r *Replication) Deposed() bool { return r.deposed.Load() }

// awaitCommands waits for the commands that began while this node was a primary. It returns false if the
// link ends first.
func (l *link) awaitCommands() bool {
	ks := l.r.o.Keyspace
	woken := make(chan struct{}, 1)
	w := &engine.Waiter{Wake: func() { wake(woken) }}
	for i := range ks.NumShards() {
		for !ks.TryLock(1<<i, w) {
			select {
			case <-woken:
			case <-l.ctx.Done():
				return false
			}
		}
		ks.Unlock(1 << i)
	}
	return true
}
