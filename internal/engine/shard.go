package engine

import (
	"sync/atomic"
	"unsafe"

	"github.com/redwingdb/redwing/internal/engine/arena"
	"github.com/redwingdb/redwing/internal/engine/table"
	"github.com/redwingdb/redwing/internal/slots"
)

// cacheLine is the unit in which cores take memory from each other, in bytes.
const cacheLine = 64

// shard is a data shard: one lock, one arena, and its slots of every database.
type shard struct {
	lock           shardLock
	changes        atomic.Int64    // what NoteChanges has counted; on the cache line of the lock
	_              [cacheLine]byte // what follows is read by all cores, and rarely written
	arena          *arena.Arena
	index          int
	spaces         []atomic.Pointer[space] // by database; written under lock, nil until its first key
	_              [cacheLine]byte
	detachedTables []*detachedTables              // guarded by lock: flushed and dropped tables, freed in steps
	detachedValues []detachedValue                // guarded by lock: big values, freed in steps, the last one first
	seed           uint64                         // guarded by lock: state of random
	pinned         map[unsafe.Pointer]*pinnedRoot // guarded by lock: by the address of the root
	lazyFree       lazyFree
	pendingFrees   atomic.Int32    // len(detachedTables) + len(detachedValues), readable without the lock
	digits         pairDigits      // guarded by lock: where integers of a listpack are formatted for callbacks
	_              [cacheLine]byte // keeps the locks of neighbours on different cache lines
}

// space is the slots of one shard in one database. Everything except the counters is
// guarded by the shard's lock. FLUSH* and SWAPDB move whole spaces between databases, never
// their contents.
type space struct {
	headers    []table.Header // by local slot number
	expiringIn []uint32       // keys with an expiry, by local slot number
	keys       atomic.Int64
	expiring   atomic.Int64
	ttlMillis  atomic.Int64 // average of the keys with an expiry, see noteTTLsLocked
	rehashes   bitset       // local slots whose table has a rehash in progress

	noWheel     bool // staged slots do not expire
	fieldExpiry bool // a hash here has, or had, a field with an expiry
	wheel       *wheel
	refill      refill

	activeScans []activeScan   // snapshots that are still reading this space
	observers   []slotObserver // by local slot number; made by the first snapshot
}

// activeScan is a snapshot that still reads a space: all slots that it covers, or just one.
type activeScan struct {
	scan *spaceScan
	only int32 // local slot number, -1: all
}

// slotObserver hands the chains of one slot's table to the snapshots that still need them,
// before they change.
type slotObserver struct {
	sp    *space
	local uint32
}

type bitset []uint64

func (b bitset) has(i uint32) bool { return b[i>>6]&(1<<(i&63)) != 0 }
func (b bitset) set(i uint32)      { b[i>>6] |= 1 << (i & 63) }
func (b bitset) clear(i uint32)    { b[i>>6] &^= 1 << (i & 63) }

func (k *Keyspace) newSpace(db int) *space {
	n := slots.Count / len(k.shards)
	return &space{
		headers:    make([]table.Header, n),
		expiringIn: make([]uint32, n),
		rehashes:   make(bitset, (n+63)/64),
		noWheel:    k.hidden(db),
	}
}

func (sp *space) headerBytes() int64 {
	return int64(len(sp.headers)) * int64(unsafe.Sizeof(table.Header{})+unsafe.Sizeof(uint32(0)))
}

// countHeaders counts n bytes of headers as used.
func (k *Keyspace) countHeaders(n int64) {
	k.headerBytes.Add(n)
	k.counted.Add(n)
}

// spaceLocked returns the space of database db and creates it if necessary.
func (k *Keyspace) spaceLocked(sh *shard, db int) *space {
	sp := sh.spaces[db].Load()
	if sp == nil {
		sp = k.newSpace(db)
		k.countHeaders(sp.headerBytes())
		sh.spaces[db].Store(sp)
	}
	return sp
}

// tableLocked returns the table of a local slot.
func (k *Keyspace) tableLocked(sh *shard, sp *space, local uint32) (t table.Table) {
	k.openTableLocked(&t, sh, sp, local)
	return t
}

// openTableLocked is tableLocked in place, for the same reason as Access.Reset.
func (k *Keyspace) openTableLocked(t *table.Table, sh *shard, sp *space, local uint32) {
	t.A, t.H, t.Hash, t.Observer = sh.arena, &sp.headers[local], &k.hash, nil
	if len(sp.activeScans) != 0 {
		t.Observer = sp.observerLocked(local)
	}
}

func (sp *space) observerLocked(local uint32) *slotObserver {
	if sp.observers == nil {
		sp.observers = make([]slotObserver, len(sp.headers))
	}
	h := &sp.observers[local]
	h.sp, h.local = sp, local
	return h
}

// addedLocked counts a key that was added to a slot's table.
func (sp *space) addedLocked(local uint32) {
	sp.keys.Add(1)
	if sp.headers[local].Rehashing() {
		sp.rehashes.set(local)
	}
}

// removedLocked counts a key that was removed from a slot's table.
func (sp *space) removedLocked(local uint32, wasVolatile bool) {
	sp.keys.Add(-1)
	if wasVolatile {
		sp.countVolatileLocked(local, -1)
	}
	if sp.headers[local].Rehashing() {
		sp.rehashes.set(local)
	}
}

func (sp *space) countVolatileLocked(local uint32, n int) {
	sp.expiringIn[local] += uint32(n)
	sp.expiring.Add(int64(n))
}

// freeRecordLocked frees a record that no table holds, with its value. Of a big value only
// the first blocks are freed at once. The rest is freed later, in steps.
func (sh *shard) freeRecordLocked(ref arena.Ref) {
	if r := table.RecAt(sh.arena, ref); r.Flags()&table.FlagRoot != 0 {
		sh.freeRootLocked(r)
	}
	sh.freeBlocks(ref)
}

// freeBlocks frees a record and the span of its value, but not the blocks of a root.
func (sh *shard) freeBlocks(ref arena.Ref) {
	if r := table.RecAt(sh.arena, ref); r.Flags()&table.FlagSpan != 0 {
		span, _ := r.Span()
		sh.arena.Free(span)
	}
	sh.arena.Free(ref)
}
