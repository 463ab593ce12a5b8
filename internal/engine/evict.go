package engine

import (
	"math"
	"sync"
	"time"

	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/engine/arena"
	"github.com/redwingdb/redwing/internal/engine/table"
	"github.com/redwingdb/redwing/internal/slots"
)

// EvictResult is the result of Evict.
type EvictResult uint8

const (
	// EvictOK: memory is within its limit.
	EvictOK EvictResult = iota
	// EvictRunning: memory is over its limit and eviction is under way. The budget is
	// spent, or another caller is evicting.
	EvictRunning
	// EvictFailed: memory is over its limit and there is no key to evict.
	EvictFailed
)

const (
	// poolSize is the number of candidates that an evictor keeps between evictions (as
	// Redis).
	poolSize = 16
	// sampleDatabases bounds the databases of a shard that are sampled for one eviction.
	sampleDatabases = 16
	// sampleBuckets and sampleRecords bound what is scanned for the samples of a database.
	sampleBuckets = 64
	sampleRecords = 128
)

// evictor evicts keys for one caller at a time and keeps the candidates that it has
// sampled. A keyspace has several evictors: an event loop that finds one busy takes the
// next. Lock order: evictor -> data shard.
type evictor struct {
	mu struct {
		sync.Mutex
		policy Policy
		pool   [poolSize]candidate // the best of the samples, worst first
		n      int
		seed   uint64
	}
}

// candidate is a key that may be evicted. It is identified by its hash, never by a ref,
// since records move.
type candidate struct {
	score uint64 // the highest is evicted first; its meaning depends on the policy
	hash  uint64
	db    int32
	slot  slots.Slot
}

// Evict deletes keys by the policy until memory is within its limit, for about as long as
// budget. It first frees memory that waits to be freed. It holds one shard at a time, for
// one key or a few buckets. REQUIRES: no shard locked by the caller.
func (k *Keyspace) Evict(nowMillis int64, budget time.Duration) EvictResult {
	if !k.OverLimit() {
		k.recordOverLimit(false)
		return EvictOK
	}
	if k.eviction.suspended.Load() > 0 {
		return EvictOK
	}
	result := EvictRunning
	for i := range k.eviction.evictors {
		if e := &k.eviction.evictors[i]; e.mu.TryLock() {
			result = k.evictToLimitLocked(e, nowMillis, clock.Mono()+int64(budget))
			e.mu.Unlock()
			break
		}
	}
	k.recordOverLimit(result != EvictOK)
	return result
}

// SuspendEviction makes Evict delete nothing and report EvictOK until resume is called, once. It is for a
// caller that adds memory which it can take back. The caller must watch OverLimit and do so.
func (k *Keyspace) SuspendEviction() (resume func()) {
	k.eviction.suspended.Add(1)
	return func() { k.eviction.suspended.Add(-1) }
}

func (k *Keyspace) evictToLimitLocked(e *evictor, now, end int64) EvictResult {
	set := k.eviction.settings.Load()
	if e.mu.policy != set.Policy {
		e.mu.policy, e.mu.n = set.Policy, 0
	}
	for k.OverLimit() {
		if !k.freeDetached() {
			if set.Policy == NoEviction || !k.evictOneLocked(e, set, now) && !k.canEvict(set.Policy) {
				return EvictFailed
			}
		}
		if clock.Mono() >= end {
			return EvictRunning
		}
	}
	return EvictOK
}

// recordOverLimit counts the time for which memory is over its limit.
func (k *Keyspace) recordOverLimit(over bool) {
	e := &k.eviction
	since := e.overSince.Load()
	switch {
	case over && since == 0:
		e.overSince.CompareAndSwap(0, clock.Mono())
	case !over && since != 0 && e.overSince.CompareAndSwap(since, 0):
		e.overNanos.Add(clock.Mono() - since)
	}
}

// freeDetached frees some detached memory and reports whether there was any.
func (k *Keyspace) freeDetached() (freed bool) {
	for i := range k.shards {
		sh := &k.shards[i]
		if sh.pendingFrees.Load() == 0 || !k.TryLock(1<<i, nil) {
			continue
		}
		freed = k.freeDetachedLocked(sh, stepBuckets, stepBlocks)
		k.Unlock(1 << i)
		if freed {
			return true
		}
	}
	return false
}

// canEvict reports whether there are keys that p may evict.
func (k *Keyspace) canEvict(p Policy) bool {
	for db := range k.databases {
		if p.volatile() && k.Expires(db) > 0 || !p.volatile() && k.Len(db) > 0 {
			return true
		}
	}
	return false
}

// evictOneLocked adds samples of a shard to the pool and deletes the best candidate. The
// shard is chosen at random, weighted by its bytes. It returns false if nothing was
// deleted: no key was found, or the shard has an owner. REQUIRES: e.mu held.
func (k *Keyspace) evictOneLocked(e *evictor, set *EvictionSettings, now int64) bool {
	p := set.Policy
	sh := k.pickShardLocked(e, p)
	if sh == nil || !k.TryLock(1<<sh.index, nil) {
		return false
	}
	e.sampleShardLocked(k, sh, set, now)
	for e.mu.n > 0 {
		e.mu.n--
		c := e.mu.pool[e.mu.n]
		if at := &k.shards[k.ShardOf(c.slot)]; at != sh {
			k.Unlock(1 << sh.index)
			sh = at
			if !k.TryLock(1<<sh.index, nil) {
				return false
			}
		}
		if k.evictLocked(sh, p, c, now) {
			k.Unlock(1 << sh.index)
			return true
		}
	}
	k.Unlock(1 << sh.index)
	return false
}

// evictLocked deletes the candidate, unless it was deleted or used since it was sampled.
func (k *Keyspace) evictLocked(sh *shard, p Policy, c candidate, now int64) bool {
	sp := sh.spaces[c.db].Load()
	if sp == nil {
		return false
	}
	at := keyPos{sh: sh, sp: sp, hash: c.hash, local: k.local(c.slot)}
	at.t = k.tableLocked(sh, sp, at.local)
	at.pos = at.t.FindPart(c.hash, func(r table.Rec) bool { return k.hash.Sum(r.Key()) == c.hash })
	if !at.found() {
		return false
	}
	at.rec = table.RecAt(sh.arena, at.pos.Ref)
	if score, ok := k.scoreOf(p, at.rec, now); !ok || score < c.score {
		return false
	}
	if k.sink != nil {
		k.sink.Append(c.slot, int(c.db), Effect{Kind: EffectEvict, Key: at.rec.Key()})
	}
	k.eviction.evicted.Add(1)
	k.eviction.effectBytes.Add(int64(len(at.rec.Key()) + deletionBytes))
	at.removeLocked()
	return true
}

// deletionBytes is about what the effect that deletes a key takes besides the name, rounded up.
const deletionBytes = 32

// EvictionEffectBytes returns about how many bytes all evictions so far have added to the stream of effects.
func (k *Keyspace) EvictionEffectBytes() int64 { return k.eviction.effectBytes.Load() }

// scoreOf returns the score of r under p, and false if p may not evict it. See Redis 7.2,
// evict.c, evictionPoolPopulate.
func (k *Keyspace) scoreOf(p Policy, r table.Rec, now int64) (uint64, bool) {
	if p.volatile() && r.Flags()&table.FlagExpiry == 0 {
		return 0, false
	}
	switch p {
	case AllKeysLFU, VolatileLFU:
		l := k.eviction.lfu.Load()
		if l == nil { // the policy is just being changed
			return 0, false
		}
		return uint64(0xff - l.decayed(r.LRU(), now)), true
	case VolatileTTL:
		return math.MaxUint64 - uint64(max(r.ExpireAt(), 0)), true
	case AllKeysRandom, VolatileRandom:
		return 0, true
	}
	return uint64(idleMillis(r.LRU(), now)), true
}

// pickShardLocked returns a shard with keys that p may evict. It is chosen at random,
// weighted by its bytes. If it has none, the next shard that has some is returned.
// REQUIRES: e.mu held.
func (k *Keyspace) pickShardLocked(e *evictor, p Policy) *shard {
	total := int64(0)
	for i := range k.shards {
		total += k.shards[i].arena.Used()
	}
	at := 0
	if total > 0 {
		for n := int64(e.randomLocked() % uint64(total)); at < len(k.shards)-1; at++ {
			if n -= k.shards[at].arena.Used(); n < 0 {
				break
			}
		}
	}
	for i := range k.shards {
		sh := &k.shards[(at+i)&int(k.shardBits)]
		for db := range k.databases {
			if sp := sh.spaces[db].Load(); sp != nil && sp.evictable(p) > 0 {
				return sh
			}
		}
	}
	return nil
}

// evictable returns the number of keys of sp that p may evict.
func (sp *space) evictable(p Policy) int64 {
	if p.volatile() {
		return sp.expiring.Load()
	}
	return sp.keys.Load()
}

// sampleShardLocked adds samples of each database of sh to the pool.
func (e *evictor) sampleShardLocked(k *Keyspace, sh *shard, set *EvictionSettings, now int64) {
	first, left := 0, sampleDatabases
	if k.databases > sampleDatabases || set.Policy.random() {
		first = int(e.randomLocked() % uint64(k.databases))
	}
	for i := range k.databases {
		db := (first + i) % k.databases
		sp := sh.spaces[db].Load()
		if sp == nil || sp.evictable(set.Policy) == 0 {
			continue
		}
		e.sampleLocked(k, sh, sp, db, set, now)
		if left--; left == 0 || set.Policy.random() && e.mu.n > 0 {
			return
		}
	}
}

// sampleLocked adds samples of a space to the pool. They are neighbours after a random
// position, weighted by the counts of the slots. If keys that p may evict are rare, they
// are taken from the expiry wheel.
func (e *evictor) sampleLocked(k *Keyspace, sh *shard, sp *space, db int, set *EvictionSettings, now int64) {
	p, left := set.Policy, set.Samples
	if p.random() {
		left = 1
	}
	take := func(local uint32, r table.Rec) {
		if score, ok := k.scoreOf(p, r, now); ok {
			e.offerLocked(candidate{score, k.hash.Sum(r.Key()), int32(db), k.slotOf(sh.index, local)})
			left--
		}
	}
	local, passed := sp.slotOfKey(p, int64(e.randomLocked()%uint64(sp.evictable(p)))), 0
	for range sp.headers {
		if sp.evictableIn(p, local) > 0 {
			t := k.tableLocked(sh, sp, local)
			t.Sample(e.randomLocked(), sampleBuckets, func(_ arena.Ref, r table.Rec) bool {
				take(local, r)
				passed++
				return left > 0 && passed < sampleRecords
			})
		}
		if left <= 0 || passed >= sampleRecords {
			break
		}
		if local++; int(local) == len(sp.headers) {
			local = 0
		}
	}
	if left == set.Samples && p.volatile() && sp.wheel != nil {
		sp.wheel.sample(sh.arena, e.randomLocked(), left, func(w wheelEntry) bool {
			t := k.tableLocked(sh, sp, w.local())
			pos := t.FindPart(w.hash(), func(r table.Rec) bool {
				return r.Flags()&table.FlagExpiry != 0 && k.hash.Sum(r.Key())&(1<<hashBits-1) == w.hash()
			})
			if pos.Ref == 0 {
				return false
			}
			take(w.local(), table.RecAt(sh.arena, pos.Ref))
			return true
		})
	}
}

// evictableIn is evictable for one slot.
func (sp *space) evictableIn(p Policy, local uint32) int64 {
	if p.volatile() {
		return int64(sp.expiringIn[local])
	}
	return int64(sp.headers[local].Len())
}

// slotOfKey returns the local slot of the n-th key that p may evict.
func (sp *space) slotOfKey(p Policy, n int64) uint32 {
	for local := range sp.headers {
		if n -= sp.evictableIn(p, uint32(local)); n < 0 {
			return uint32(local)
		}
	}
	return 0
}

// offerLocked inserts c into the pool, in order, unless the pool is full of better ones.
func (e *evictor) offerLocked(c candidate) {
	pool := &e.mu.pool
	at := 0
	for at < e.mu.n && pool[at].score < c.score {
		at++
	}
	for i := range e.mu.n {
		if o := &pool[i]; o.hash == c.hash && o.db == c.db && o.slot == c.slot {
			return
		}
	}
	if e.mu.n < poolSize {
		copy(pool[at+1:], pool[at:e.mu.n])
		pool[at] = c
		e.mu.n++
		return
	}
	if at > 0 { // drop the worst one
		copy(pool[:at-1], pool[1:at])
		pool[at-1] = c
	}
}

// randomLocked returns 64 random bits.
func (e *evictor) randomLocked() uint64 { return splitmix(&e.mu.seed) }
