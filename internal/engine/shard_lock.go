package engine

import (
	"math/bits"
	"sync"

	"github.com/redwingdb/redwing/internal/slots"
)

// ShardMask is a set of data shards: bit i stands for shard i.
type ShardMask uint64

// Waiter is a caller that could not lock because a shard has an owner.
type Waiter struct {
	// Wake is called once for each refused TryLock, after the owner that refused it has
	// released the shard. No shard's mutex is locked then. Wake must not block.
	Wake func()
}

// shardLock is the lock of a data shard. It is a mutex for short commands, and an owner: a
// long command that keeps the shard while the mutex is free.
//
//	free --TryLock/Lock--> locked --Unlock--> free
//	free --Own--> owned --Disown--> free (and every waiter is woken, in order)
type shardLock struct {
	sync.Mutex
	owned   bool           // guarded by Mutex
	owner   ownerGoroutine // the caller of Own, in checked builds
	waiters []*Waiter      // guarded by Mutex; refused by the current owner, one entry for each TryLock
}

// NumShards returns the number of data shards.
func (k *Keyspace) NumShards() int { return len(k.shards) }

// ShardOf returns the number of the data shard that holds slot s.
func (k *Keyspace) ShardOf(s slots.Slot) int { return int(uint32(s) & k.shardBits) }

// Mask returns the set of the one shard that holds slot s.
func (k *Keyspace) Mask(s slots.Slot) ShardMask { return 1 << (uint32(s) & k.shardBits & 63) }

// AllShards returns the set of all data shards.
func (k *Keyspace) AllShards() ShardMask { return ShardMask(^uint64(0) >> (64 - len(k.shards))) }

// TryLock locks the shards of m in ascending order. If one has an owner, TryLock appends w
// (which may be nil) to that shard's queue, unlocks all shards again and returns false. The
// caller then waits until w is woken and starts again.
func (k *Keyspace) TryLock(m ShardMask, w *Waiter) bool {
	for rest := uint64(m); rest != 0; rest &= rest - 1 {
		i := bits.TrailingZeros64(rest)
		l := &k.shards[i].lock
		l.Lock()
		if !l.owned {
			continue
		}
		if w != nil {
			l.waiters = append(l.waiters, w)
		}
		l.Unlock()
		k.Unlock(m & (1<<i - 1))
		return false
	}
	return true
}

// Unlock unlocks the shards of m, all of which the caller has locked.
func (k *Keyspace) Unlock(m ShardMask) {
	for rest := uint64(m); rest != 0; rest &= rest - 1 {
		k.shards[bits.TrailingZeros64(rest)].lock.Unlock()
	}
}

// Lock locks the shards of m and blocks while one of them has an owner. It is for
// goroutines that may block; event loops use TryLock. REQUIRES: the caller owns none of
// them, or it would wait for itself. Builds with the race detector panic then.
func (k *Keyspace) Lock(m ShardMask) {
	if k.TryLock(m, nil) {
		return
	}
	woken := make(chan struct{}, 1)
	w := &Waiter{Wake: func() { woken <- struct{}{} }}
	for !k.TryLock(m, w) {
		k.checkOwners(m)
		<-woken
	}
}

// Own makes the caller the owner of all shards of m and blocks until it can. The mutexes
// are free when it returns. Until Disown only the caller may use the shards.
func (k *Keyspace) Own(m ShardMask) {
	k.Lock(m)
	k.noteOwner(m)
	k.OwnLocked(m)
}

// OwnLocked makes the caller, which has locked the shards of m, their owner. No other
// command can run between the locks and the ownership. The mutexes are free when it
// returns.
func (k *Keyspace) OwnLocked(m ShardMask) {
	for rest := uint64(m); rest != 0; rest &= rest - 1 {
		k.shards[bits.TrailingZeros64(rest)].lock.owned = true
	}
	k.Unlock(m)
}

// Disown releases the shards of m, which the caller owns, and wakes the waiters.
func (k *Keyspace) Disown(m ShardMask) {
	for rest := uint64(m); rest != 0; rest &= rest - 1 {
		l := &k.shards[bits.TrailingZeros64(rest)].lock
		l.Lock()
		l.owned, l.owner = false, ownerGoroutine{}
		waiters := l.waiters
		l.waiters = nil
		l.Unlock()
		for _, w := range waiters {
			w.Wake()
		}
	}
}
