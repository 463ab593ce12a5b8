package engine

import (
	"github.com/redwingdb/redwing/internal/engine/arena"
	"github.com/redwingdb/redwing/internal/engine/table"
	"github.com/redwingdb/redwing/internal/slots"
)

// detachedTables are the tables of a flushed database or a dropped slot. They are freed in
// steps, once no snapshot needs them.
type detachedTables struct {
	sp      *space         // a whole space, or nil
	headers []table.Header // its tables, or the one of a dropped slot
	scans   []slotScan     // snapshots that cover the dropped slot
	next    int            // the first table that is not free yet
	pos     uint64         // the first bucket of it that is not free yet
	serial  uint64         // counts the detached tables of a shard

	// A dropped slot that waits for a snapshot is measured in steps (measureStepLocked).
	cursor      uint64
	measured    bool
	exemptBytes int64 // its share of Keyspace.SnapshotBytes
}

// slotScan is a snapshot that may still have to read a slot.
type slotScan struct {
	scan  *spaceScan
	local uint32
}

// Flush empties database db. Its time does not depend on the number of keys. REQUIRES:
// AllShards, locked or owned.
func (k *Keyspace) Flush(db int) {
	for i := range k.shards {
		sh := &k.shards[i]
		if sp := sh.spaces[db].Swap(nil); sp != nil {
			sh.freeTablesLaterLocked(&detachedTables{sp: sp, headers: sp.headers}, sp.keys.Load())
		}
	}
}

// FlushAll empties every visible database. REQUIRES: AllShards, locked or owned.
func (k *Keyspace) FlushAll() {
	for db := range k.databases {
		k.Flush(db)
	}
}

// FlushStaged deletes all staged keys. REQUIRES: AllShards, locked or owned.
func (k *Keyspace) FlushStaged() {
	for db := range k.databases {
		k.Flush(k.StagingDB(db))
	}
}

// SwapDB exchanges two visible databases. REQUIRES: AllShards, locked or owned.
func (k *Keyspace) SwapDB(a, b int) {
	for i := range k.shards {
		spaces := k.shards[i].spaces
		x, y := spaces[a].Load(), spaces[b].Load()
		spaces[a].Store(y)
		spaces[b].Store(x)
	}
}

// DropSlot removes slot s from every visible database. Its time does not depend on the number
// of keys. REQUIRES: Mask(s).
func (k *Keyspace) DropSlot(s slots.Slot) {
	for db := range k.databases {
		k.DropSlotIn(db, s)
	}
}

// DropStaged deletes the staged keys of slot s, as DropSlot does. REQUIRES: Mask(s).
func (k *Keyspace) DropStaged(s slots.Slot) {
	for db := range k.databases {
		k.DropSlotIn(k.StagingDB(db), s)
	}
}

// DropSlotIn removes slot s from database db alone, which may be a hidden one. REQUIRES: Mask(s).
func (k *Keyspace) DropSlotIn(db int, s slots.Slot) {
	sh := &k.shards[k.ShardOf(s)]
	sp := sh.spaces[db].Load()
	if sp == nil {
		return
	}
	local := k.local(s)
	n := sp.headers[local].Len()
	if n == 0 {
		return
	}
	g := &detachedTables{headers: make([]table.Header, 1)}
	for _, w := range sp.activeScans {
		if w.concernsLocked(local) {
			w.scan.copiedLocked(local)
			g.scans = append(g.scans, slotScan{w.scan, local})
		}
	}
	g.headers[0].MoveFrom(&sp.headers[local])
	sp.uncountSlotLocked(local, n)
	sh.freeTablesLaterLocked(g, int64(n))
}

// uncountSlotLocked subtracts the n keys of a slot whose table was moved away from the
// counters.
func (sp *space) uncountSlotLocked(local uint32, n int) {
	sp.keys.Add(int64(-n))
	sp.countVolatileLocked(local, -int(sp.expiringIn[local]))
	sp.rehashes.clear(local)
}

// AttachStaged moves the staged tables of slot s to the visible databases, whose own tables of
// the slot are dropped. Its time does not depend on the number of keys. Keys with an expiry
// enter the wheel in the background. REQUIRES: Mask(s).
func (k *Keyspace) AttachStaged(s slots.Slot) {
	for db := range k.databases {
		k.DropSlotIn(db, s)
		k.attachStagedOf(db, s)
	}
}

func (k *Keyspace) attachStagedOf(db int, s slots.Slot) {
	sh := &k.shards[k.ShardOf(s)]
	from := sh.spaces[k.StagingDB(db)].Load()
	local := k.local(s)
	if from == nil || from.headers[local].Len() == 0 {
		return
	}
	to := k.spaceLocked(sh, db)
	for _, w := range to.activeScans {
		if w.concernsLocked(local) {
			// The new table is not part of this snapshot. Recording the slot's arrays
			// before it arrives makes its chains count as copied.
			w.scan.copiedLocked(local)
		}
	}
	for _, w := range from.activeScans {
		if w.concernsLocked(local) {
			w.scan.copiedLocked(local)
			to.activeScans = append(to.activeScans, activeScan{w.scan, int32(local)})
			w.scan.attachedTo = append(w.scan.attachedTo, to)
		}
	}
	n, volatile := from.headers[local].Len(), int(from.expiringIn[local])
	rehashing := from.headers[local].Rehashing()
	to.headers[local].MoveFrom(&from.headers[local])
	from.uncountSlotLocked(local, n)
	to.keys.Add(int64(n))
	to.countVolatileLocked(local, volatile)
	if rehashing {
		to.rehashes.set(local)
	}
	if from.fieldExpiry {
		to.fieldExpiry = true
		k.notifyFieldExpiry()
	}
	if volatile > 0 || from.fieldExpiry {
		to.refill.add(local, len(to.headers))
	}
}

// neededLocked reports whether a live snapshot may still read g.
func (g *detachedTables) neededLocked() bool {
	if g.sp != nil {
		return len(g.sp.activeScans) != 0
	}
	for _, h := range g.scans {
		if h.scan.needsLocked(h.local) {
			return true
		}
	}
	return false
}

// freeTablesStepLocked frees at most n buckets of g and reports whether all are free.
func (k *Keyspace) freeTablesStepLocked(sh *shard, g *detachedTables, n int) bool {
	for ; g.next < len(g.headers); g.next++ {
		t := table.Table{A: sh.arena, H: &g.headers[g.next], Hash: &k.hash}
		before, done := g.pos, false
		g.pos, done = t.Drain(g.pos, n, func(ref arena.Ref) { sh.freeRecordLaterLocked(ref) })
		if !done {
			return false
		}
		// An empty table costs as much as a bucket.
		if n -= max(1, int(g.pos-before)); n <= 0 && g.next+1 < len(g.headers) {
			g.next, g.pos = g.next+1, 0
			return false
		}
		g.pos = 0
	}
	if g.sp == nil {
		return true
	}
	for _, w := range []*wheel{g.sp.wheel, g.sp.refill.old} {
		if w != nil && !w.drain(sh.arena, max(n, 1)) {
			return false
		}
	}
	k.countHeaders(-g.sp.headerBytes())
	return true
}

// measureStepLocked exempts the records in about n buckets of a dropped slot from maxmemory. Only a
// snapshot still reads them, and no key must be evicted for them. Evict does this before it evicts.
func (k *Keyspace) measureStepLocked(sh *shard, g *detachedTables, n int) {
	t := table.Table{A: sh.arena, H: &g.headers[0], Hash: &k.hash}
	bytes := int64(0)
	for ; n > 0 && !g.measured; n-- {
		g.cursor = t.Scan(g.cursor, func(r table.Rec) { bytes += sh.memoryUsage(r, detachedSamples) })
		g.measured = g.cursor == 0
	}
	g.exemptBytes += bytes
	k.countSnapshotBytes(bytes)
}

// freeDetachedTablesLocked frees at most n buckets of detached tables that no snapshot
// needs, or measures those of a dropped slot that one needs. It reports whether there were any.
func (k *Keyspace) freeDetachedTablesLocked(sh *shard, n int) (freed bool) {
	for i, g := range sh.detachedTables {
		if g.neededLocked() {
			if g.sp != nil || g.measured {
				continue
			}
			k.measureStepLocked(sh, g, n)
		} else if k.freeTablesStepLocked(sh, g, n) {
			k.countSnapshotBytes(-g.exemptBytes)
			sh.detachedTables = append(sh.detachedTables[:i], sh.detachedTables[i+1:]...)
			sh.pendingFrees.Add(-1)
		}
		return true
	}
	return false
}
