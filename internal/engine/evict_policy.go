package engine

import (
	"math"
	"sync"
	"sync/atomic"
)

// Policy says which keys are evicted when memory is over its limit (maxmemory-policy).
type Policy uint8

// The policies of Redis. A name consists of the set of keys (all, or only those with an
// expiry) and the rule that chooses among them.
const (
	NoEviction Policy = iota
	AllKeysLRU
	AllKeysLFU
	AllKeysRandom
	VolatileLRU
	VolatileLFU
	VolatileRandom
	VolatileTTL
)

var policyNames = [...]string{
	NoEviction: "noeviction", AllKeysLRU: "allkeys-lru", AllKeysLFU: "allkeys-lfu", AllKeysRandom: "allkeys-random",
	VolatileLRU: "volatile-lru", VolatileLFU: "volatile-lfu", VolatileRandom: "volatile-random", VolatileTTL: "volatile-ttl",
}

// String returns Redis' name of p.
func (p Policy) String() string { return policyNames[p] }

// PolicyNamed returns the policy that Redis calls name.
func PolicyNamed(name string) (Policy, bool) {
	for p, n := range policyNames {
		if n == name {
			return Policy(p), true
		}
	}
	return 0, false
}

// LFU reports whether p uses access counters.
func (p Policy) LFU() bool { return p == AllKeysLFU || p == VolatileLFU }

func (p Policy) volatile() bool { return p >= VolatileLRU }
func (p Policy) random() bool   { return p == AllKeysRandom || p == VolatileRandom }

// EvictionSettings are the settings that CONFIG SET may change at run time.
type EvictionSettings struct {
	// LimitBytes is maxmemory: the limit of UsedMemory plus CountBytes. 0: no limit.
	LimitBytes int64
	Policy     Policy
	// Samples is the number of keys of a database that are sampled for one eviction, 1 to
	// 64 (0: 5).
	Samples int
	// LFULogFactor and LFUDecayMinutes are lfu-log-factor and lfu-decay-time.
	LFULogFactor, LFUDecayMinutes int64
}

// eviction is the state of the memory limit.
type eviction struct {
	settings atomic.Pointer[EvictionSettings]
	lfu      atomic.Pointer[lfu] // nil: the policy is not LFU
	// ceiling is the value of counted up to which no closer check is needed: the limit less
	// the bytes that the shards may not have reported. Until all shards use the current
	// settings no value is safe.
	ceiling       atomic.Int64
	external      atomic.Int64 // what CountBytes has added
	snapshotBytes atomic.Int64 // of UsedMemory, about what only snapshots still read
	mu            struct {     // guards changes of the settings and of ceiling
		sync.Mutex
		unapplied bool // some shards do not use the current settings yet
	}

	evictors [4]evictor

	evicted     atomic.Int64
	effectBytes atomic.Int64 // see EvictionEffectBytes
	overSince   atomic.Int64 // clock.Mono() at which memory rose above its limit, 0: it is not over it
	overNanos   atomic.Int64 // total time over the limit
	suspended   atomic.Int32 // callers of SuspendEviction
}

const (
	// maxSlack is the most that a shard may have used without reporting it, in bytes.
	maxSlack = 16 << 10
	// slackShift is the log2 of the fraction of the limit that a shard may leave
	// unreported.
	slackShift = 16
)

// slack returns the bytes that a shard may leave unreported under these settings.
func (s *EvictionSettings) slack() int64 {
	if s.LimitBytes == 0 {
		return maxSlack
	}
	return min(s.LimitBytes>>slackShift, maxSlack)
}

// SetEviction changes the limit and the policy. It locks no shard.
func (k *Keyspace) SetEviction(s EvictionSettings) {
	if s.Samples == 0 {
		s.Samples = 5
	}
	e := &k.eviction
	e.mu.Lock()
	defer e.mu.Unlock()
	if s.Policy.LFU() {
		e.lfu.Store(&lfu{s.LFULogFactor, s.LFUDecayMinutes})
	} else {
		e.lfu.Store(nil)
	}
	e.settings.Store(&s)
	e.mu.unapplied = true
	if s.LimitBytes > 0 {
		e.ceiling.Store(math.MinInt64)
	} else {
		e.ceiling.Store(math.MaxInt64)
	}
}

// Eviction returns the current settings.
func (k *Keyspace) Eviction() EvictionSettings { return *k.eviction.settings.Load() }

// CountBytes adds n bytes, which may be negative, to the counted memory. They are outside
// the keyspace, in buffers of clients and the like.
func (k *Keyspace) CountBytes(n int64) {
	k.eviction.external.Add(n)
	k.counted.Add(n)
}

// BufferBytes returns what CountBytes has added.
func (k *Keyspace) BufferBytes() int64 { return k.eviction.external.Load() }

// countSnapshotBytes adds n bytes, which may be negative, to those that only snapshots
// read.
func (k *Keyspace) countSnapshotBytes(n int64) {
	k.eviction.snapshotBytes.Add(n)
	k.counted.Add(-n)
}

// SnapshotBytes returns about the bytes of big collections and dropped slots that only snapshots still read.
func (k *Keyspace) SnapshotBytes() int64 { return k.eviction.snapshotBytes.Load() }

// DataBytes returns UsedMemory without SnapshotBytes.
func (k *Keyspace) DataBytes() int64 { return k.UsedMemory() - k.eviction.snapshotBytes.Load() }

// CountedBytes returns the memory that counts for the limit: DataBytes and CountBytes.
func (k *Keyspace) CountedBytes() int64 { return k.DataBytes() + k.eviction.external.Load() }

// OverLimit reports whether memory is over its limit. It may also report true from 99.9 %
// of the limit on. It needs no lock and costs two loads.
func (k *Keyspace) OverLimit() bool {
	return k.counted.Sum() > k.eviction.ceiling.Load() && k.overCeiling()
}

func (k *Keyspace) overCeiling() bool {
	e := &k.eviction
	limit := e.settings.Load().LimitBytes
	return limit > 0 && (e.ceiling.Load() != math.MinInt64 || k.CountedBytes() > limit)
}

// applyEviction applies the current settings to the shards. The goroutine of BackgroundStep
// calls it. REQUIRES: no shard locked by the caller.
func (k *Keyspace) applyEviction() {
	e := &k.eviction
	e.mu.Lock()
	unapplied := e.mu.unapplied
	e.mu.Unlock()
	if !unapplied {
		return
	}
	s := e.settings.Load()
	for i := range k.shards {
		if !k.TryLock(1<<i, nil) {
			return // it has an owner: try again next time
		}
		k.shards[i].arena.SetSlack(s.slack())
		k.Unlock(1 << i)
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.settings.Load() != s {
		return // changed in the meantime
	}
	e.mu.unapplied = false
	if s.LimitBytes > 0 {
		e.ceiling.Store(s.LimitBytes - s.slack()*int64(len(k.shards)))
	}
}
