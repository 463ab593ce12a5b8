package engine

import (
	"errors"
	"fmt"
	"math/bits"
	"runtime"
	"sync/atomic"

	"github.com/redwingdb/redwing/internal/engine/arena"
	"github.com/redwingdb/redwing/internal/engine/table"
	"github.com/redwingdb/redwing/internal/slots"
)

// KeepTTL, given as expireAt, keeps the expiry that the key has.
const KeepTTL int64 = -1

// ErrNoSpace is returned when the address range of a data shard (16 GiB, or what the
// system's limits allowed) is exhausted, or a value is too long for a record. Nothing
// was changed.
var ErrNoSpace = errors.New("engine: data shard out of space")

// Options are the settings of a Keyspace, fixed for its life.
type Options struct {
	// Shards is the number of data shards, a power of two from 1 to 64.
	// 0: 16 x GOMAXPROCS rounded up to a power of two, at most 64.
	Shards int
	// Databases is the number of visible databases, at least 1 (0: 1). Each has a hidden
	// one beside it, for slots that are being received.
	Databases int
	// Seed keys the hash of the tables, so that users cannot flood a bucket.
	Seed uint64
	// ShardBytes is the address range reserved for a shard. 0 means 16 GiB, which is also
	// the maximum. The system's limits may make it smaller.
	ShardBytes int64
	// Sink receives the changes that the engine makes by itself. May be nil.
	Sink Sink
	// SnapshotBegun, if not nil, is told for how many nanoseconds a new snapshot has held up commands.
	SnapshotBegun func(nanos int64)
}

// Validate names every bad field.
func (o *Options) Validate() error {
	var errs []error
	if o.Shards < 0 || o.Shards > 64 || o.Shards&(o.Shards-1) != 0 {
		errs = append(errs, fmt.Errorf("engine: Shards %d is not a power of two from 1 to 64", o.Shards))
	}
	if o.Databases < 0 || o.Databases > 1<<16 {
		errs = append(errs, fmt.Errorf("engine: Databases %d is not from 1 to 65536", o.Databases))
	}
	if o.ShardBytes < 0 {
		errs = append(errs, fmt.Errorf("engine: ShardBytes %d is negative", o.ShardBytes))
	}
	return errors.Join(errs...)
}

func (o *Options) withDefaults() Options {
	d := *o
	if d.Shards == 0 {
		d.Shards = min(64, 1<<bits.Len(uint(16*runtime.GOMAXPROCS(0)-1)))
	}
	if d.Databases == 0 {
		d.Databases = 1
	}
	return d
}

// Keyspace is the data of a node. Its methods are safe for concurrent use; those that
// need locks of data shards say REQUIRES.
type Keyspace struct {
	shards    []shard
	shardBits uint32 // len(shards) - 1
	shardLog  uint8
	databases int
	hash      table.Hasher
	sink      Sink
	onField   func() // see OnFieldExpiry; may be nil
	limits    atomic.Pointer[Limits]
	nextWrite atomic.Pointer[chan<- struct{}] // see SignalNextWrite

	counted     arena.Account // about UsedMemory plus what CountBytes has added
	headerBytes atomic.Int64  // of all spaces
	eviction    eviction
	defrag      defrag

	freeWaiters   atomic.Int32 // waits of WhenFreed that are not over
	moved         atomic.Int64 // see NoteMoved
	expired       atomic.Int64 // keys deleted because they had expired
	expiredFields atomic.Int64 // fields deleted because they had expired
	expireNanos   atomic.Int64 // see Stats
	expireCuts    atomic.Int64
	snapshots     atomic.Int32 // live ones
	snapshotsMade atomic.Int64
	snapshotNanos atomic.Int64 // see Stats
	snapshotBegun func(nanos int64)
	scanBudget    scanBudget
	pressure      pressure
	nextStep      atomic.Uint32
}

// New returns an empty keyspace.
func New(o Options) (*Keyspace, error) {
	if err := o.Validate(); err != nil {
		return nil, err
	}
	o = o.withDefaults()
	k := &Keyspace{
		shards:        make([]shard, o.Shards),
		shardBits:     uint32(o.Shards - 1),
		shardLog:      uint8(bits.TrailingZeros(uint(o.Shards))),
		databases:     o.Databases,
		hash:          table.NewHasher(o.Seed),
		sink:          o.Sink,
		snapshotBegun: o.SnapshotBegun,
		scanBudget:    defaultScanBudget,
	}
	k.SetLimits(DefaultLimits())
	if err := k.reserve(o.ShardBytes); err != nil {
		return nil, err
	}
	for i := range k.shards {
		k.shards[i].index = i
		k.shards[i].seed = o.Seed + uint64(i)
		k.shards[i].arena.SetAccount(&k.counted)
		k.shards[i].spaces = make([]atomic.Pointer[space], 2*o.Databases)
	}
	for i := range k.eviction.evictors {
		k.eviction.evictors[i].mu.seed = ^(o.Seed + uint64(i))
	}
	k.SetEviction(EvictionSettings{})
	return k, nil
}

// minShardBytes is the smallest range of a shard worth starting with.
const minShardBytes = 64 << 20

// reserve gives every shard an arena of the given size. If the system's limits refuse that,
// it takes half of the largest power of two that they allow: the rest of the process needs
// addresses too.
func (k *Keyspace) reserve(bytes int64) error {
	if bytes == 0 {
		bytes = arena.MaxBytes
	}
	err := k.tryReserve(bytes)
	if err == nil {
		return nil
	}
	for half := bytes / 2; half/2 >= minShardBytes; half /= 2 {
		if k.tryReserve(half) == nil {
			k.Close()
			return k.tryReserve(half / 2)
		}
	}
	return err
}

func (k *Keyspace) tryReserve(bytes int64) error {
	for i := range k.shards {
		a, err := arena.New(bytes)
		if err != nil {
			k.Close()
			return fmt.Errorf("engine: shard %d of %d: %w", i, len(k.shards), err)
		}
		k.shards[i].arena = a
	}
	return nil
}

// Close returns all memory to the system. The keyspace must not be in use, and cannot be
// used again.
func (k *Keyspace) Close() {
	for i := range k.shards {
		if a := k.shards[i].arena; a != nil {
			// Unmapping what New mapped fails only if the arena is corrupt.
			if err := a.Close(); err != nil {
				panic(fmt.Sprintf("engine: release shard %d: %v", i, err))
			}
			k.shards[i].arena = nil
		}
	}
}

// Databases returns the number of visible databases.
func (k *Keyspace) Databases() int { return k.databases }

// StagingDB returns the number of the hidden database beside db. It holds the keys of db in the
// slots that a move is receiving. The number of a hidden database is returned unchanged.
func (k *Keyspace) StagingDB(db int) int {
	if k.hidden(db) {
		return db
	}
	return k.databases + db
}

// VisibleDB is the reverse of StagingDB.
func (k *Keyspace) VisibleDB(db int) int { return db % k.databases }

func (k *Keyspace) hidden(db int) bool { return db >= k.databases }

// Len returns the number of keys of database db, including expired ones that are not
// deleted yet. It needs no lock.
func (k *Keyspace) Len(db int) (n int64) {
	for i := range k.shards {
		if sp := k.shards[i].spaces[db].Load(); sp != nil {
			n += sp.keys.Load()
		}
	}
	return n
}

// Keys returns the number of keys of all databases, as Len counts them.
func (k *Keyspace) Keys() (n int64) {
	for db := range k.databases {
		n += k.Len(db)
	}
	return n
}

// Expires returns the number of keys of database db that have an expiry. It needs no lock.
func (k *Keyspace) Expires(db int) (n int64) {
	for i := range k.shards {
		if sp := k.shards[i].spaces[db].Load(); sp != nil {
			n += sp.expiring.Load()
		}
	}
	return n
}

// SlotLen returns the number of keys of slot s in database db. It needs no lock.
func (k *Keyspace) SlotLen(db int, s slots.Slot) int {
	sp := k.shards[k.ShardOf(s)].spaces[db].Load()
	if sp == nil {
		return 0
	}
	return sp.headers[k.local(s)].Len()
}

// SlotKeys returns the number of keys of slot s in all databases, as SlotLen counts them.
func (k *Keyspace) SlotKeys(s slots.Slot) (n int) {
	for db := range k.databases {
		n += k.SlotLen(db, s)
	}
	return n
}

// Staged returns the number of staged keys. It needs no lock.
func (k *Keyspace) Staged() (n int64) {
	for db := range k.databases {
		n += k.Len(k.StagingDB(db))
	}
	return n
}

// SlotStaged returns the number of staged keys of slot s. It needs no lock.
func (k *Keyspace) SlotStaged(s slots.Slot) (n int) {
	for db := range k.databases {
		n += k.SlotLen(k.StagingDB(db), s)
	}
	return n
}

// NoteChanges counts n changes of keys or elements that a command has made in slot.
func (k *Keyspace) NoteChanges(s slots.Slot, n int64) {
	k.shards[k.ShardOf(s)].changes.Add(n)
	if k.nextWrite.Load() != nil {
		k.signalWrite()
	}
}

// SignalNextWrite makes the next NoteChanges send on ch, unless that would block.
func (k *Keyspace) SignalNextWrite(ch chan<- struct{}) { k.nextWrite.Store(&ch) }

func (k *Keyspace) signalWrite() {
	if ch := k.nextWrite.Swap(nil); ch != nil {
		select {
		case *ch <- struct{}{}:
		default:
		}
	}
}

// NoteMoved counts n keys that came or went with their slots. They are changes, but no writes: an
// earlier file lacks nothing if it still has the keys that went, or has staged those that came.
func (k *Keyspace) NoteMoved(n int64) { k.moved.Add(n) }

// Changes returns the sum of what NoteChanges and NoteMoved have counted. It needs no lock. With all
// shards locked, as in AtPoint, the sum belongs exactly to the current data.
func (k *Keyspace) Changes() int64 { return k.Writes() + k.moved.Load() }

// Writes is Changes without NoteMoved.
func (k *Keyspace) Writes() (n int64) {
	for i := range k.shards {
		n += k.shards[i].changes.Load()
	}
	return n
}

// UsedMemory returns the bytes of all allocated blocks and tables. It needs no lock.
func (k *Keyspace) UsedMemory() int64 {
	n := k.headerBytes.Load()
	for i := range k.shards {
		n += k.shards[i].arena.Used()
	}
	return n
}

// local returns the number of slot s within its shard.
func (k *Keyspace) local(s slots.Slot) uint32 { return uint32(s) >> k.shardLog }

// slotOf is the reverse of ShardOf and local.
func (k *Keyspace) slotOf(shard int, local uint32) slots.Slot {
	return slots.Slot(local<<k.shardLog | uint32(shard))
}
