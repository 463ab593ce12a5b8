package engine

import (
	"errors"
	"io"

	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/slots"
)

var (
	// ErrSnapshotOverrun is returned when writers filled the queue up to its bound before
	// the caller took its records. The snapshot is incomplete and of no use then.
	ErrSnapshotOverrun = errors.New("engine: snapshot queue over its bound")
	// ErrTooManySnapshots is returned when maxSnapshots are live.
	ErrTooManySnapshots = errors.New("engine: too many snapshots")
)

const (
	// maxSnapshots bounds the number of queues that one write may have to copy to.
	maxSnapshots = 16
	// queueBytes is the default bound of a snapshot's queue.
	queueBytes = 64 << 20
	// chunkBytes is the size at which a chunk is full. It may be exceeded by one chain.
	chunkBytes = 64 << 10
)

// scanBudget bounds what a snapshot reads in one hold of a shard.
type scanBudget struct {
	bytes  int // may be exceeded by one chain or node
	chains int // of tables, or nodes
	roots  int // collections that are pinned; may be exceeded by one chain
}

var defaultScanBudget = scanBudget{bytes: chunkBytes, chains: 128, roots: 16}

// SnapshotOptions say what a snapshot covers and how its queue is bounded.
type SnapshotOptions struct {
	// Slots is the set of slots, nil for all. The snapshot keeps a copy.
	Slots *slots.Set
	// DB is the database; -1 means every visible one.
	DB int
	// AtPoint, if not nil, is called once at the snapshot point, with every shard of the
	// set locked. Everything that the effect log holds at that moment is in the snapshot,
	// and everything later is not.
	AtPoint func()
	// Staged, if not nil, is called after AtPoint and says whether the snapshot also covers the
	// staged keys. Their entries have the numbers of the hidden databases.
	Staged func() bool
	// QueueBytes bounds the records that writers have copied and the caller has not taken
	// yet, in bytes; 0: 64 MiB. Values in spans and big collections are pinned, not copied.
	// Of them only later changes count.
	QueueBytes int64
	// DelayWrites is for a reader that always finishes, such as one that writes a file.
	// While the queue is more than half full, writers are asked to wait
	// (Keyspace.WriteDelay). The queue may then exceed its bound by a twentieth of the
	// memory that was used at the snapshot point.
	DelayWrites bool
	// Spill, if not nil, is for a reader that may be slow, such as one that writes to a
	// socket. What the queue holds beyond half of its bound goes to the file, and writers
	// are asked to wait only for that. When the file has reached SpillBytes (0: no limit),
	// the bound applies again. DelayWrites has no effect then.
	Spill      SpillFile
	SpillBytes int64
}

// Snapshot is the state of a set of slots at one instant, the snapshot point. Nothing is
// stopped for it. The reader scans the tables in steps by calling Next, and a writer first
// copies the records that it is about to change to the snapshot's queue if the scan has not
// reached them yet. So each key is returned exactly once, as it was at the snapshot point.
// One goroutine uses a Snapshot.
type Snapshot struct {
	k      *Keyspace
	slots  *slots.Set
	staged *slots.Set   // the slots that have staged keys; nil: none
	scans  []*spaceScan // those that are not done
	queue  queue
	batch  *Batch // filled by the last Next; its pins are still to be released
	spare  [][]byte
}

// Snapshot takes a snapshot: it locks the shards of the set, calls AtPoint and unlocks
// them. The caller must not have locked or own any shard.
func (k *Keyspace) Snapshot(o SnapshotOptions) (*Snapshot, error) {
	s := &Snapshot{k: k}
	mask := k.AllShards()
	if o.Slots != nil {
		set := *o.Slots
		s.slots, mask = &set, 0
		for slot := range set.Each() {
			mask |= k.Mask(slot)
		}
	}
	if k.snapshots.Add(1) > maxSnapshots {
		k.snapshots.Add(-1)
		return nil, ErrTooManySnapshots
	}
	s.queue.init(k, &o)
	began := clock.Mono()
	k.Lock(mask)
	defer func() {
		k.Unlock(mask)
		held := clock.Mono() - began
		k.snapshotsMade.Add(1)
		k.snapshotNanos.Store(held)
		if k.snapshotBegun != nil {
			k.snapshotBegun(held)
		}
	}()
	if o.AtPoint != nil {
		o.AtPoint()
	}
	if o.Staged != nil && o.Staged() && k.Staged() > 0 {
		s.staged = &slots.Set{}
		for slot := range slots.Slot(slots.Count) {
			if k.SlotStaged(slot) > 0 {
				s.staged.Add(slot)
			}
		}
	}
	for i := range k.shards {
		if mask&(1<<i) == 0 {
			continue
		}
		sh := &k.shards[i]
		for db := range sh.spaces {
			covered := db == o.DB || o.DB == -1 && !k.hidden(db) || s.staged != nil && k.hidden(db)
			if sp := sh.spaces[db].Load(); sp != nil && covered {
				w := &spaceScan{snap: s, sh: sh, sp: sp, db: db}
				sp.activeScans = append(sp.activeScans, activeScan{w, -1})
				s.scans = append(s.scans, w)
			}
		}
	}
	return s, nil
}

// StagedSlots returns the slots that have staged keys in the snapshot (SnapshotOptions.Staged), or nil.
func (s *Snapshot) StagedSlots() *slots.Set { return s.staged }

// Next fills b with some entries: records that writers have copied, or else those of the
// next bounded step of the scan. The entries are valid until the next call of Next or
// Close. Next returns io.EOF after the last entry, ErrSnapshotOverrun if the queue exceeded
// its bound, and errors of the spill file.
func (s *Snapshot) Next(b *Batch) error {
	s.releaseBatch()
	p := &chunk{buf: s.buffer()}
	for {
		queued, err := s.queue.take()
		if err != nil {
			s.recycle(queued)
			return err
		}
		if queued != nil {
			s.keepBuffer(p.buf)
			p = queued
			break
		}
		if len(s.scans) == 0 {
			s.keepBuffer(p.buf)
			return io.EOF
		}
		w := s.scans[0]
		mask := ShardMask(1) << w.sh.index
		s.k.Lock(mask)
		if w.stepLocked(p) {
			w.endLocked()
			s.scans = s.scans[1:]
		}
		s.k.Unlock(mask)
		if len(p.buf) > 0 {
			break
		}
	}
	b.chunk = p
	s.batch = b
	return nil
}

func (s *Snapshot) buffer() []byte {
	if n := len(s.spare); n > 0 {
		b := s.spare[n-1]
		s.spare = s.spare[:n-1]
		return b[:0]
	}
	return make([]byte, 0, chunkBytes+4<<10)
}

func (s *Snapshot) keepBuffer(b []byte) {
	if len(s.spare) < 2 && cap(b) >= chunkBytes && cap(b) <= 4*chunkBytes {
		s.spare = append(s.spare, b)
	}
}

// recycle releases the pins of a chunk and keeps its buffer for the next one.
func (s *Snapshot) recycle(p *chunk) {
	if p != nil {
		s.unpin(p)
		if !p.sealed { // else it may still be being written to the file
			s.keepBuffer(p.buf)
		}
	}
}

func (s *Snapshot) releaseBatch() {
	if s.batch == nil {
		return
	}
	p := s.batch.chunk
	s.batch.chunk, s.batch = nil, nil
	s.recycle(p)
}

func (s *Snapshot) unpin(p *chunk) {
	for _, pin := range p.pins {
		if pin.sh == nil {
			continue
		}
		mask := ShardMask(1) << pin.sh.index
		s.k.Lock(mask)
		pin.sh.arena.Unpin(pin.ref)
		s.k.Unlock(mask)
	}
	for _, pin := range p.roots {
		pin.release()
	}
	p.pins, p.roots = nil, nil
}

// Close ends the snapshot, even before its last entry. Calling it again does nothing. The
// caller must not have locked or own any shard.
func (s *Snapshot) Close() {
	if s.k == nil {
		return
	}
	s.releaseBatch()
	for _, w := range s.scans {
		mask := ShardMask(1) << w.sh.index
		s.k.Lock(mask)
		w.endLocked()
		s.k.Unlock(mask)
	}
	s.scans = nil
	for _, p := range s.queue.close() {
		s.unpin(p)
	}
	s.k.snapshots.Add(-1)
	s.k = nil
}
