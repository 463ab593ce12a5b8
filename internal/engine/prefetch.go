package engine

import (
	"unsafe"

	"github.com/redwingdb/redwing/internal/engine/table"
	"github.com/redwingdb/redwing/internal/slots"
)

const (
	// PrefetchMax is the maximum number of keys for one call of Prefetch.
	PrefetchMax = 16
	// prefetchKeys is the number of keys from which on a data shard is worth prefetching.
	// The records of a smaller one are in the cache anyway, and prefetching costs more than
	// it saves.
	prefetchKeys = 1000
)

// Prefetch brings the memory that Find will touch for each of keys into the cache, for all
// keys at once instead of one after the other. With many keys a lookup is mostly two waits
// for memory. keys[i] is of slot in[i]. It changes nothing and needs no lock. The hashes of the
// keys are in sums then, for Access.Known; 0: none. write says that they will probably change.
func (k *Keyspace) Prefetch(db int, write bool, in []slots.Slot, keys [][]byte, sums *[PrefetchMax]uint64) {
	keys = keys[:min(len(keys), PrefetchMax)]
	var tables [PrefetchMax]table.Table
	for i, key := range keys {
		sums[i] = 0
		if t := &tables[i]; k.guessTable(t, db, in[i]) {
			t.PrefetchHeader()
			sums[i] = k.hash.Sum(key)
		}
	}
	for i := range keys {
		if sums[i] != 0 {
			tables[i].PrefetchBucket(sums[i])
		}
	}
	for i := range keys {
		if sums[i] != 0 {
			tables[i].PrefetchRecords(sums[i], write)
		}
	}
}

// guessTable sets t to the table of a slot, for prefetching. It returns false if that would not pay.
func (k *Keyspace) guessTable(t *table.Table, db int, s slots.Slot) bool {
	sh := &k.shards[k.ShardOf(s)]
	sp := sh.spaces[db].Load()
	if sp == nil || sp.keys.Load() < prefetchKeys {
		return false
	}
	t.A, t.H = sh.arena, &sp.headers[k.local(s)]
	return true
}

// PrefetchElements is Prefetch for elements of one key, if that is a big hash, set or sorted set. It does
// nothing if the key's shard has an owner. REQUIRES: no shard locked by the caller.
func (k *Keyspace) PrefetchElements(db int, write bool, s slots.Slot, key []byte, elems [][]byte) {
	if !k.TryLock(k.Mask(s), nil) {
		return
	}
	defer k.Unlock(k.Mask(s))
	a := k.Access(db, 0, ModeApply)
	r, ok := a.Peek(s, key)
	if !ok || r.Encoding() != EncHashtable && r.Encoding() != EncSkiplist {
		return
	}
	t := table.Table{A: r.a, H: (*table.Header)(r.a.At(r.rec.Root()))} // these roots begin with their table
	var room [PrefetchMax]uint64
	sums := room[:min(len(elems), PrefetchMax)]
	for i := range sums {
		sums[i] = k.hash.Sum(elems[i])
		t.PrefetchBucket(sums[i])
	}
	for _, sum := range sums {
		t.PrefetchRecords(sum, write)
	}
}

// PrefetchLock fetches the lock of a slot's data shard from the core that had it last. It pays one command
// ahead: earlier, that core may take it back.
func (k *Keyspace) PrefetchLock(s slots.Slot) {
	table.PrefetchForWrite(unsafe.Pointer(&k.shards[k.ShardOf(s)].lock))
}
