package engine

import (
	"math"
	"unsafe"

	"github.com/redwingdb/redwing/internal/engine/table"
	"github.com/redwingdb/redwing/internal/slots"
)

const (
	// bucketBytesPerKey is about the share of a key in its table (docs/format/record.md).
	bucketBytesPerKey = 9
	// wheelBytesPerKey is about the share of an expiry in its 256-byte chunk of the wheel.
	wheelBytesPerKey = 8
)

// Elements returns the number of elements of r, a key of slot s, that have blocks of their
// own: 0 for a string or a packed value.
func (a *Access) Elements(s slots.Slot, r Record) int {
	if r.rec.Flags()&table.FlagRoot == 0 {
		return 0
	}
	return opsOf(r.Type()).len(&a.k.shards[a.k.ShardOf(s)], r.rec.Root())
}

// MemoryUsage returns the bytes of r, a key of slot s, with its value and its share of the
// table. In a collection it measures the given number of samples, or all elements if that
// is 0.
func (a *Access) MemoryUsage(s slots.Slot, r Record, samples int64) int64 {
	return a.k.shards[a.k.ShardOf(s)].memoryUsage(r.rec, int(min(samples, math.MaxInt32)))
}

func (sh *shard) memoryUsage(r table.Rec, samples int) int64 {
	n := Record{r, sh.arena}.RefSize() + bucketBytesPerKey
	if r.Flags()&table.FlagRoot != 0 {
		n += opsOf(typeOf(r)).size(sh, r.Root(), samples)
	}
	return n
}

// TableBytes returns about how many bytes the tables of a database take. It estimates the
// buckets, since counting them would need a lock.
func (k *Keyspace) TableBytes(db int) (main, expires int64) {
	for i := range k.shards {
		sp := k.shards[i].spaces[db].Load()
		if sp == nil {
			continue
		}
		main += int64(len(sp.headers))*int64(unsafe.Sizeof(table.Header{})) + sp.keys.Load()*bucketBytesPerKey
		expires += int64(len(sp.headers))*int64(unsafe.Sizeof(uint32(0))) + sp.expiring.Load()*wheelBytesPerKey
	}
	return main, expires
}

// Purge returns the free pages of all shards to the system. It locks one shard at a time
// and may block. REQUIRES: no shard locked by the caller.
func (k *Keyspace) Purge() {
	for i := range k.shards {
		sh := &k.shards[i]
		for more := true; more; {
			k.Lock(1 << i)
			idle, ok := sh.arena.TakeIdle()
			k.Unlock(1 << i)
			if more = ok; ok {
				sh.arena.Advise(idle)
				k.Lock(1 << i)
				sh.arena.PutBack(idle)
				k.Unlock(1 << i)
			}
		}
	}
}

// EachArena calls f for each shard with the bytes of allocated blocks, of the pages that
// hold them, of free pages that may be resident, and of the reserved range.
func (k *Keyspace) EachArena(f func(shard int, used, active, idle, limit int64)) {
	for i := range k.shards {
		a := k.shards[i].arena
		f(i, a.Used(), a.ActiveBytes(), a.IdleBytes(), a.Limit())
	}
}
