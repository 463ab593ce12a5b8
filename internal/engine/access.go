package engine

import (
	"unsafe"

	"github.com/redwingdb/redwing/internal/engine/table"
	"github.com/redwingdb/redwing/internal/slots"
)

// AccessMode says what an access does with expired keys.
type AccessMode uint8

const (
	// ModePrimary deletes the expired keys that it meets and reports them to the Sink.
	ModePrimary AccessMode = iota
	// ModeReplica hides expired keys and never deletes them.
	ModeReplica
	// ModeApply neither hides nor deletes expired keys. It is for applying a replicated or
	// staged stream.
	ModeApply
)

// Access is one command's use of one database, under the locks of its shards, at one frozen
// time. It is a small value. Its methods REQUIRE the lock of the shard of every slot that
// they are given. Each key must belong to the slot that is given with it.
type Access struct {
	k        *Keyspace
	now      int64
	db       int32
	mode     AccessMode
	noTouch  bool
	sink     Sink // nil: the keyspace's own
	onNewKey func(db int, key []byte)
	lfu      *lfu   // nil: the policy is not LFU
	touched  uint64 // hash of the key whose access was noted last; 0: none
	known    []byte // a key whose hash is knownSum
	knownSum uint64
}

// Known tells the hash of a key, as Keyspace.Prefetch has returned it. The bytes of key must not change
// while the access is in use.
func (a *Access) Known(key []byte, sum uint64) { a.known, a.knownSum = key, sum }

// sum returns the hash of key.
func (a *Access) sum(key []byte) uint64 {
	if len(key) == len(a.known) && unsafe.SliceData(key) == unsafe.SliceData(a.known) && len(key) != 0 {
		return a.knownSum
	}
	return a.k.hash.Sum(key)
}

// Access returns an access to database db at nowMillis, Unix time in milliseconds.
func (k *Keyspace) Access(db int, nowMillis int64, mode AccessMode) (a Access) {
	a.Reset(k, db, nowMillis, mode)
	return a
}

// Reset is Keyspace.Access in place. It is for each command: a copy of fields that were just written
// waits until they have reached the cache.
func (a *Access) Reset(k *Keyspace, db int, nowMillis int64, mode AccessMode) {
	*a = Access{}
	a.k, a.now, a.db, a.mode, a.lfu = k, nowMillis, int32(db), mode, k.eviction.lfu.Load()
}

// DB returns the number of the database.
func (a *Access) DB() int { return int(a.db) }

// Now returns the time of the access in Unix milliseconds.
func (a *Access) Now() int64 { return a.now }

// SetNoTouch makes Find leave the access clock unchanged (CLIENT NO-TOUCH).
func (a *Access) SetNoTouch(on bool) { a.noTouch = on }

// SetSink makes the access report the expired keys that it deletes to s instead of the
// keyspace's sink. nil restores the default.
func (a *Access) SetSink(s Sink) { a.sink = s }

// Sink returns the sink that SetSink has set.
func (a *Access) Sink() Sink { return a.sink }

// ForwardEffect passes a deletion that was reported to the sink of an access on to the
// keyspace's sink, if there is one. REQUIRES: as for Sink.Append.
func (k *Keyspace) ForwardEffect(s slots.Slot, db int, e Effect) {
	if k.sink != nil {
		k.sink.Append(s, db, e)
	}
}

// SetOnNewKey makes the access call f for each key that it creates. key lies in the record.
func (a *Access) SetOnNewKey(f func(db int, key []byte)) { a.onNewKey = f }

// OnNewKey returns the function that SetOnNewKey has set.
func (a *Access) OnNewKey() func(db int, key []byte) { return a.onNewKey }

// keyPos is the position of a key, or the position at which it would be inserted.
type keyPos struct {
	sh    *shard
	sp    *space // nil: the database has no keys in this shard
	t     table.Table
	pos   table.Pos // pos.Ref 0: the key does not exist
	rec   table.Rec
	hash  uint64
	local uint32
}

func (p *keyPos) found() bool { return p.pos.Ref != 0 }

// findLocked finds key even if it has expired.
func (a *Access) findLocked(p *keyPos, s slots.Slot, key []byte) {
	p.sh = &a.k.shards[a.k.ShardOf(s)]
	p.sp = p.sh.spaces[a.db].Load()
	p.hash = a.sum(key)
	p.local = a.k.local(s)
	if p.sp == nil {
		p.pos = table.Pos{}
		return
	}
	a.k.openTableLocked(&p.t, p.sh, p.sp, p.local)
	p.pos = p.t.Find(p.hash, key)
	if p.found() {
		p.rec = table.RecAt(p.sh.arena, p.pos.Ref)
	}
}

// lookupLocked finds key as commands see it: an expired key does not exist.
func (a *Access) lookupLocked(p *keyPos, s slots.Slot, key []byte) bool {
	a.findLocked(p, s, key)
	if !p.found() {
		return false
	}
	if !a.expiredLocked(p.rec) {
		return true
	}
	if a.mode == ModePrimary {
		sink := a.sink
		if sink == nil {
			sink = a.k.sink
		}
		a.k.expireLocked(p, s, int(a.db), sink)
	}
	return false
}

func (a *Access) expiredLocked(r table.Rec) bool {
	at := r.ExpireAt()
	return at != 0 && a.now > at && a.mode != ModeApply
}

// expireLocked deletes the expired key at p, after it has reported it to sink, if there is
// one.
func (k *Keyspace) expireLocked(p *keyPos, s slots.Slot, db int, sink Sink) {
	if sink != nil {
		sink.Append(s, db, Effect{Kind: EffectDelete, Key: p.rec.Key()})
	}
	k.expired.Add(1)
	p.removeLocked()
}

// removeLocked deletes the key at p.
func (p *keyPos) removeLocked() {
	wasVolatile := p.rec.Flags()&table.FlagExpiry != 0
	ref := p.pos.Ref
	p.t.Delete(p.pos)
	p.sh.freeRecordLocked(ref)
	p.sp.removedLocked(p.local, wasVolatile)
	p.pos = table.Pos{}
}

// Find returns the record of key and counts as an access.
func (a *Access) Find(s slots.Slot, key []byte) (Record, bool) {
	r, ok := a.Peek(s, key)
	if ok {
		a.touch(&a.k.shards[a.k.ShardOf(s)], r.rec)
	}
	return r, ok
}

// Peek returns the record of key and does not count as an access.
func (a *Access) Peek(s slots.Slot, key []byte) (Record, bool) {
	// lookupLocked without the keyPos, which a read does not need.
	sh := &a.k.shards[a.k.ShardOf(s)]
	sp := sh.spaces[a.db].Load()
	if sp == nil {
		return Record{}, false
	}
	var t table.Table
	t.A, t.H = sh.arena, &sp.headers[a.k.local(s)]
	pos := t.Find(a.sum(key), key)
	if pos.Ref == 0 {
		return Record{}, false
	}
	r := Record{table.RecAt(sh.arena, pos.Ref), sh.arena}
	if a.expiredLocked(r.rec) {
		var p keyPos
		a.lookupLocked(&p, s, key)
		return Record{}, false
	}
	return r, true
}

// Delete deletes key and reports whether it existed. An expired key does not exist.
func (a *Access) Delete(s slots.Slot, key []byte) bool {
	var p keyPos
	if !a.lookupLocked(&p, s, key) {
		return false
	}
	p.removeLocked()
	return true
}

// Writable reports whether the access may change data by itself. On a replica all changes
// come from the primary.
func (a *Access) Writable() bool { return a.mode != ModeReplica }
