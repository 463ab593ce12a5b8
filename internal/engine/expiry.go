package engine

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/engine/arena"
	"github.com/redwingdb/redwing/internal/engine/table"
	"github.com/redwingdb/redwing/internal/slots"
)

// SetExpireAt sets the expiry of key to atMillis, or removes it if that is 0. It reports
// false if the key does not exist. A past time does not delete the key at once.
func (a *Access) SetExpireAt(s slots.Slot, key []byte, atMillis int64) (bool, error) {
	var p keyPos
	if !a.lookupLocked(&p, s, key) {
		return false, nil
	}
	oldAt := p.rec.ExpireAt()
	if oldAt == atMillis {
		return true, nil
	}
	p.t.BeforeChange(p.pos)
	if oldAt == 0 || atMillis == 0 {
		if err := p.reshapeLocked(p.rec.Flags() ^ table.FlagExpiry); err != nil {
			return true, ErrNoSpace
		}
	}
	if atMillis != 0 {
		p.rec.SetExpireAt(atMillis)
	}
	a.expiryChangedLocked(&p, oldAt)
	return true, nil
}

// reshapeLocked changes the flags of the record at p, in place if its block allows that. A
// value in a span stays where it is. REQUIRES: p.t.BeforeChange(p.pos).
func (p *keyPos) reshapeLocked(flags byte) error {
	old := p.rec
	l := table.Layout{Kind: old.Kind(), Flags: flags, KeyLen: len(old.Key()), ValueLen: len(old.Value())}
	if arena.Fits(old.Size(), l.Size()) {
		old.Reshape(l)
		return nil
	}
	ar := p.sh.arena
	ref, err := ar.Alloc(l.Size())
	if err != nil {
		return err
	}
	rec := table.RecAt(ar, ref)
	rec.Init(l, old.LRU(), old.Key())
	copy(rec.Value(), old.Value())
	p.t.Replace(p.pos, ref)
	ar.Free(p.pos.Ref)
	p.pos.Ref, p.rec = ref, rec
	return nil
}

// expiryChangedLocked updates the counters and the wheel after the record at p got its
// current expiry in place of oldAt. If the record has FlagInWheel, the wheel has an older
// entry for it. That entry checks the key no later than oldAt, so a later expiry needs no
// new entry.
func (a *Access) expiryChangedLocked(p *keyPos, oldAt int64) {
	at := p.rec.ExpireAt()
	if oldAt == 0 && at == 0 {
		return
	}
	switch {
	case oldAt == 0:
		p.sp.countVolatileLocked(p.local, 1)
	case at == 0:
		p.sp.countVolatileLocked(p.local, -1)
		return
	}
	if p.rec.Flags()&table.FlagInWheel != 0 && oldAt != 0 && at >= oldAt {
		return
	}
	p.sp.addToWheelLocked(p.sh.arena, p.rec, p.local, p.hash, at, a.now)
}

// addToWheelLocked puts an entry for the record rec into the wheel, which checks the key
// once the time at has passed.
func (sp *space) addToWheelLocked(a *arena.Arena, rec table.Rec, local uint32, hash uint64, at, now int64) {
	if sp.noWheel {
		rec.SetInWheel(false)
		return
	}
	if sp.wheel == nil {
		sp.wheel = &wheel{}
	}
	rec.SetInWheel(sp.wheel.insert(a, entryOf(local, hash), at, now))
}

const (
	// expireBatch bounds the wheel entries fired in one hold of a shard.
	expireBatch = 64
	// expireRounds bounds a step whose budget never ends.
	expireRounds = 1 << 20
)

// ExpireStep deletes keys that have expired at nowMillis and returns their number. It holds
// one shard at a time, until no key is due or budget is spent. One goroutine calls it about
// every 100 ms, on primaries only. It skips shards that have an owner.
func (k *Keyspace) ExpireStep(nowMillis int64, budget time.Duration) (expired int) {
	began := clock.Mono()
	end := began + int64(budget)
	defer func() { k.expireNanos.Add(clock.Mono() - began) }()
	first := int(k.nextStep.Add(1))
	rounds := 0
	for i := range k.shards {
		sh := &k.shards[(first+i)%len(k.shards)]
		for more := true; more && rounds < expireRounds; rounds++ {
			if !k.TryLock(1<<sh.index, nil) {
				break
			}
			var n int
			if n, more = k.expireShardLocked(sh, nowMillis); !more {
				k.noteTTLsLocked(sh, nowMillis)
			}
			k.Unlock(1 << sh.index)
			expired += n
			if clock.Mono() >= end {
				k.expireCuts.Add(1)
				return expired
			}
		}
	}
	return expired
}

// expireShardLocked fires at most expireBatch entries of a shard.
func (k *Keyspace) expireShardLocked(sh *shard, now int64) (expired int, more bool) {
	var due [expireBatch]wheelEntry
	limit, fields := expireBatch, expireFieldsBatch
	for db := range k.databases {
		sp := sh.spaces[db].Load()
		if sp == nil {
			continue
		}
		for _, w := range [2]*wheel{sp.wheel, sp.refill.old} {
			if w == nil || w.n == 0 {
				continue
			}
			n := 0
			limit -= w.advance(sh.arena, now, limit, func(e wheelEntry) {
				due[n] = e
				n++
			})
			expired += k.fireAllLocked(sh, sp, db, due[:n], now, &fields)
			if limit == 0 {
				return expired, true
			}
		}
	}
	return expired, false
}

const (
	// ttlSamples is from how many keys of a space a step estimates the average time to live.
	ttlSamples = 16
	// ttlWeight is the weight of all earlier steps beside that of the new one (Redis 7.2, expire.c).
	ttlWeight = 49
)

// noteTTLsLocked renews the average times to live of a shard's spaces. The samples are neighbours
// after a random position.
func (k *Keyspace) noteTTLsLocked(sh *shard, now int64) {
	for db := range k.databases {
		sp := sh.spaces[db].Load()
		if sp == nil {
			continue
		}
		n := sp.expiring.Load()
		if n == 0 {
			sp.ttlMillis.Store(0)
			continue
		}
		sum, found, passed := int64(0), int64(0), 0
		t := k.tableLocked(sh, sp, sp.slotOfKey(VolatileTTL, rand.Int64N(n)))
		t.Sample(rand.Uint64(), sampleBuckets, func(_ arena.Ref, r table.Rec) bool {
			if at := r.ExpireAt(); at > now {
				sum += at - now
				found++
			}
			passed++
			return found < ttlSamples && passed < sampleRecords
		})
		if found == 0 {
			continue
		}
		mean := sum / found
		if old := sp.ttlMillis.Load(); old != 0 {
			mean = old + (mean-old)/(ttlWeight+1)
		}
		sp.ttlMillis.Store(mean)
	}
}

// AverageTTL estimates the average time to live of the keys of database db that have an expiry, in
// milliseconds. It is 0 until ExpireStep has run. It needs no lock.
func (k *Keyspace) AverageTTL(db int) int64 {
	sum, keys := 0.0, 0.0
	for i := range k.shards {
		if sp := k.shards[i].spaces[db].Load(); sp != nil {
			if ttl := sp.ttlMillis.Load(); ttl != 0 {
				n := float64(sp.expiring.Load())
				sum += n * float64(ttl)
				keys += n
			}
		}
	}
	return int64(sum / max(keys, 1))
}

// fireAllLocked fires entries that are due. It prefetches the memory of a few lookups at a
// time: one after the other, they would mostly wait for memory.
func (k *Keyspace) fireAllLocked(sh *shard, sp *space, db int, due []wheelEntry, now int64, fields *int) (expired int) {
	for group := range slices.Chunk(due, PrefetchMax) {
		for _, e := range group {
			t := k.tableLocked(sh, sp, e.local())
			t.PrefetchBucket(e.hash())
		}
		for _, e := range group {
			t := k.tableLocked(sh, sp, e.local())
			t.PrefetchRecords(e.hash(), true)
		}
		for _, e := range group {
			if k.fireLocked(sh, sp, db, e, now, fields) {
				expired++
			}
		}
	}
	return expired
}

// fireLocked checks the key that an entry stands for. An expired key is deleted, and a key
// that lives longer gets a new entry. fields is the number of hash fields that may still be
// deleted in this hold of the shard.
func (k *Keyspace) fireLocked(sh *shard, sp *space, db int, e wheelEntry, now int64, fields *int) (expired bool) {
	p := keyPos{sh: sh, sp: sp, hash: e.hash(), local: e.local()}
	p.t = k.tableLocked(sh, sp, p.local)
	p.pos = p.t.FindPart(e.hash(), func(r table.Rec) bool {
		return r.Flags()&table.FlagInWheel != 0 && k.hash.Sum(r.Key())&(1<<hashBits-1) == e.hash()
	})
	if !p.found() {
		return false
	}
	p.rec = table.RecAt(sh.arena, p.pos.Ref)
	slot := k.slotOf(sh.index, p.local)
	if at := p.rec.ExpireAt(); at != 0 && now > at {
		k.expireLocked(&p, slot, db, k.sink)
		return true
	}
	if hasFieldExpiry(p.rec) {
		*fields -= k.expireFieldsLocked(&p, slot, db, now, max(*fields, minExpiredFields))
		if !p.found() {
			return true
		}
	}
	if at := dueAt(sh, p.rec); at != 0 {
		sp.addToWheelLocked(sh.arena, p.rec, p.local, p.hash, at, now)
	} else {
		p.rec.SetInWheel(false)
	}
	return false
}
