package effects

import (
	"errors"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/redwingdb/redwing/internal/resp"
	"github.com/redwingdb/redwing/internal/slots"
)

// Errors of readers.
var (
	// ErrTrimmed is returned when the log does not hold the wanted offset.
	ErrTrimmed = errors.New("effects: offset is not in the log")
	// ErrOverrun is returned by a reader that fell behind by more than its limit.
	ErrOverrun = errors.New("effects: reader fell behind its limit")
	// ErrClosed is returned by a reader that was closed.
	ErrClosed = errors.New("effects: reader closed")
)

// noDB, as the selected database, makes the next entry write a SELECT.
const noDB = -1

// maxCopyBytes bounds one copy, since memmove cannot be preempted.
const maxCopyBytes = 64 << 10

// Options are the settings of a Log.
type Options struct {
	// Offset is the replication offset to begin at.
	Offset int64
	// BacklogBytes is how much of the stream is kept while the backlog is on (SetBacklog).
	// 0: 1 MiB.
	BacklogBytes int64
}

// Log is the effect log of a node. Any goroutine may call its methods. A REQUIRES note names
// the shard locks that the caller must hold, so that the log and the data change as one.
type Log struct {
	active  atomic.Bool
	indexed atomic.Bool // there are slot readers: segments index their entries
	offset  atomic.Int64
	perSlot atomic.Pointer[slotOffsets]
	refused atomic.Int64

	mu struct {
		sync.Mutex
		first, last *segment
		spare       []*segment
		segments    int // linked ones
		pinned      int // unlinked ones that readers still look at

		sealed       bool
		keepActive   bool // active even without readers
		localWrites  bool
		db           int // database that the stream has selected, noDB: none
		backlogOn    bool
		backlogBytes int64
		readers      []*Reader
		slotReaders  []*SlotReader
		sleepers     int
		scratch      []byte
	}
}

// slotOffsets holds the newest offset of each slot, guarded by the lock of its shard, and in all
// that of the newest keyless entry, guarded by the locks of all shards.
type slotOffsets struct {
	bySlot [slots.Count]int64
	all    int64
}

// NewLog returns an empty log without readers.
func NewLog(o Options) *Log {
	l := &Log{}
	l.offset.Store(o.Offset)
	l.mu.db = noDB
	if l.mu.backlogBytes = o.BacklogBytes; l.mu.backlogBytes <= 0 {
		l.mu.backlogBytes = 1 << 20
	}
	return l
}

// Active reports whether commands have to collect their effects: the log has readers, or the
// backlog is on. It costs one atomic load. REQUIRES: the shards of the command locked, since
// readers are created under these locks.
func (l *Log) Active() bool { return l.active.Load() }

// Offset returns the offset after the newest byte.
func (l *Log) Offset() int64 { return l.offset.Load() }

// Append writes b as one contiguous block and returns the offset after it. It inserts SELECT
// where the database changes, and MULTI and EXEC around several entries. REQUIRES: the shards
// of b's entries locked (all shards for a keyless entry).
func (l *Log) Append(b *Block) int64 {
	if len(b.Entries) == 0 || !l.active.Load() {
		return l.offset.Load()
	}
	l.mu.Lock()
	if l.mu.sealed {
		return l.refuseAndUnlock()
	}
	l.selectLocked(b.Entries[0].DB)
	last := len(b.Entries) - 1
	if last > 0 {
		l.writeLocked(multiBytes)
	}
	for i := range b.Entries {
		e := &b.Entries[i]
		l.selectLocked(e.DB)
		l.entryLocked(b.Buf[e.Start:e.End], e, i == last)
	}
	if last > 0 {
		l.writeLocked(execBytes)
	}
	return l.publishAndUnlock(b.Entries)
}

var (
	multiBytes = []byte("*1\r\n$5\r\nMULTI\r\n")
	execBytes  = []byte("*1\r\n$4\r\nEXEC\r\n")
)

// AppendEntry writes one request that changes slot in database db, and returns the offset after
// it. It is for changes that the engine makes by itself, such as expiry. REQUIRES: the slot's
// shard locked.
func (l *Log) AppendEntry(slot slots.Slot, db int, args ...[]byte) int64 {
	if !l.active.Load() {
		return l.offset.Load()
	}
	l.mu.Lock()
	if l.mu.sealed {
		return l.refuseAndUnlock()
	}
	l.selectLocked(db)
	l.mu.scratch = resp.AppendCommand(l.mu.scratch[:0], args...)
	e := [1]Entry{{Slot: slot, DB: db}}
	l.entryLocked(l.mu.scratch, &e[0], true)
	return l.publishAndUnlock(e[:])
}

// AppendControl writes a request that changes no data (PING, REPLCONF GETACK) and returns the
// offset after it. The request stands between blocks, never within one.
func (l *Log) AppendControl(args ...[]byte) int64 {
	if !l.active.Load() {
		return l.offset.Load()
	}
	l.mu.Lock()
	if l.mu.sealed { // a late PING or GETACK of a demoted primary: leave it out, uncounted
		defer l.mu.Unlock()
		return l.offset.Load()
	}
	l.mu.scratch = resp.AppendCommand(l.mu.scratch[:0], args...)
	l.writeLocked(l.mu.scratch)
	return l.publishAndUnlock(nil)
}

// CountUnlogged advances the offset of a log that is not active by one byte, for writes that it has not
// seen. So of two files of one primary, the one with more writes always has the higher offset. It
// returns the new offset, or 0 if the log is active.
func (l *Log) CountUnlogged() int64 {
	l.mu.Lock()
	if l.active.Load() {
		l.mu.Unlock()
		return 0
	}
	return l.skipAndUnlock(1)
}

// AppendRaw writes a part of the primary's stream verbatim, so that both nodes have the same
// offsets. b.Entries say which parts of b.Buf change which slots. They may be missing if
// WantsEntries returns false. The next Append selects its database again. REQUIRES: the shards
// of b's entries locked.
func (l *Log) AppendRaw(b *Block) int64 {
	l.mu.Lock()
	if !l.active.Load() {
		// The offset still advances: it says how much of the stream this node has applied.
		return l.skipAndUnlock(len(b.Buf))
	}
	l.mu.db = noDB
	at := 0
	for i := range b.Entries {
		e := &b.Entries[i]
		l.writeLocked(b.Buf[at:e.Start])
		l.entryLocked(b.Buf[e.Start:e.End], e, i == len(b.Entries)-1)
		at = e.End
	}
	l.writeLocked(b.Buf[at:])
	return l.publishAndUnlock(b.Entries)
}

// Seal turns the log into that of a replica, or back. In a sealed log only AppendRaw writes, so
// that its offsets stay those of the primary. Other effects are left out and counted (Refused).
func (l *Log) Seal(on bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.sealed = on
	l.refused.Store(0)
}

// Refused returns how many effects were left out since Seal. If there are any, this node's data
// differ from the primary's.
func (l *Log) Refused() int64 { return l.refused.Load() }

// AllowLocalWrites says whether clients may write to this replica (replica-read-only no). The log
// leaves such writes out without counting them as refused.
func (l *Log) AllowLocalWrites(on bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.localWrites = on
}

func (l *Log) refuseAndUnlock() int64 {
	if !l.mu.localWrites {
		l.refused.Add(1)
	}
	l.mu.Unlock()
	return l.offset.Load()
}

// WantsEntries reports whether AppendRaw needs the entries of its block, for slot readers or for
// SlotOffset.
func (l *Log) WantsEntries() bool { return l.indexed.Load() || l.perSlot.Load() != nil }

// StartOffset returns the current offset and makes the next entry select its database, so that a
// reader can start here. REQUIRES: for a snapshot, its shards locked (engine's AtPoint).
func (l *Log) StartOffset() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.db = noDB
	return l.offset.Load()
}

// Reset empties the log and continues at offset, since this node has taken over the data of
// another one. Readers get ErrTrimmed.
func (l *Log) Reset(offset int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for len(l.mu.readers) > 0 {
		l.dropLocked(l.mu.readers[0], ErrTrimmed)
	}
	for len(l.mu.slotReaders) > 0 {
		l.dropSlotLocked(l.mu.slotReaders[0], ErrTrimmed)
	}
	for l.mu.first != nil {
		l.unlinkFirstLocked()
	}
	l.offset.Store(offset)
	l.mu.db = noDB
	if t := l.perSlot.Load(); t != nil {
		l.perSlot.Store(&slotOffsets{all: offset})
	}
	l.updateLocked()
}

// SetBacklog turns the backlog on or off; bytes > 0 changes its size. While it is on, the log
// keeps the newest bytes of the stream for replicas that come back. REQUIRES: all shards locked
// if this makes the log active (engine's AtPoint).
func (l *Log) SetBacklog(on bool, bytes int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.backlogOn = on
	if bytes > 0 {
		l.mu.backlogBytes = bytes
	}
	l.updateLocked()
}

// KeepActive makes offsets advance even without readers, though nothing is kept: replies may
// wait for an offset that no reader has to reach. REQUIRES: all shards locked if this makes the
// log active (engine's AtPoint).
func (l *Log) KeepActive(on bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.keepActive = on
	l.updateLocked()
}

// Backlog describes what the log holds.
type Backlog struct {
	On    bool
	Size  int64 // configured size in bytes
	First int64 // the oldest offset that a reader can start at
	Bytes int64 // how much the log holds from First on
}

// Backlog returns what the log holds.
func (l *Log) Backlog() Backlog {
	l.mu.Lock()
	defer l.mu.Unlock()
	end := l.offset.Load()
	b := Backlog{On: l.mu.backlogOn, Size: l.mu.backlogBytes, First: end}
	if l.mu.first != nil {
		b.First = l.mu.first.base
	}
	b.Bytes = end - b.First
	return b
}

// MemoryBytes returns the bytes of the log's segments.
func (l *Log) MemoryBytes() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return int64(l.mu.segments+l.mu.pinned+len(l.mu.spare)) * segmentBytes
}

// TrackSlots makes the log remember the newest offset of each slot from now on. Every slot
// starts at the current offset. REQUIRES: all shards locked.
func (l *Log) TrackSlots() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.perSlot.Load() == nil {
		l.perSlot.Store(&slotOffsets{all: l.offset.Load()})
	}
}

// SlotOffset returns the offset after the newest effect of slot, or 0 if slots are not tracked.
// REQUIRES: the slot's shard locked.
func (l *Log) SlotOffset(slot slots.Slot) int64 {
	t := l.perSlot.Load()
	if t == nil {
		return 0
	}
	return max(t.bySlot[slot], t.all)
}

// Close frees the memory. Readers get ErrClosed. No append may follow.
func (l *Log) Close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for len(l.mu.readers) > 0 {
		l.dropLocked(l.mu.readers[0], ErrClosed)
	}
	for len(l.mu.slotReaders) > 0 {
		l.dropSlotLocked(l.mu.slotReaders[0], ErrClosed)
	}
	l.mu.backlogOn = false
	l.updateLocked()
}

// selectLocked writes SELECT if the stream has selected another database.
func (l *Log) selectLocked(db int) {
	if db == l.mu.db {
		return
	}
	l.mu.db = db
	var digits, line [32]byte
	d := strconv.AppendInt(digits[:0], int64(db), 10)
	b := append(line[:0], "*2\r\n$6\r\nSELECT\r\n$"...)
	b = strconv.AppendInt(b, int64(len(d)), 10)
	l.writeLocked(append(b, '\r', '\n'))
	l.writeLocked(append(append(line[:0], d...), '\r', '\n'))
}

// entryLocked writes the bytes b of e, and indexes e for slot readers.
func (l *Log) entryLocked(b []byte, e *Entry, last bool) {
	if l.indexed.Load() {
		l.indexLocked(len(b), e, last)
	}
	l.writeLocked(b)
}

func (l *Log) indexLocked(n int, e *Entry, last bool) {
	s := l.roomLocked()
	ref := entryRef{at: uint32(s.n), n: uint32(n), slot: uint16(e.Slot), db: uint16(e.DB)}
	if last {
		ref.flags |= lastOfBlock
	}
	if e.Keyless {
		ref.flags |= keyless
	}
	s.index = append(s.index, ref)
	for _, r := range l.mu.slotReaders {
		if e.Keyless || r.set.Has(e.Slot) {
			r.lagBytes += int64(n)
		}
	}
}

// writeLocked appends b to the stream. Readers see it only after publishAndUnlock.
func (l *Log) writeLocked(b []byte) {
	for len(b) > 0 {
		s := l.roomLocked()
		n := copy(s.buf[s.n:], b[:min(len(b), maxCopyBytes)])
		s.n += n
		b = b[n:]
	}
}

// publishAndUnlock makes the written bytes visible and wakes sleeping readers.
func (l *Log) publishAndUnlock(entries []Entry) int64 {
	end := l.mu.last.end()
	l.offset.Store(end)
	if t := l.perSlot.Load(); t != nil {
		for i := range entries {
			if entries[i].Keyless {
				t.all = end
			} else {
				t.bySlot[entries[i].Slot] = end
			}
		}
	}
	if l.mu.sleepers > 0 {
		l.wakeLocked()
	}
	l.mu.Unlock()
	return end
}

// skipAndUnlock advances the offset of a log that is not active.
func (l *Log) skipAndUnlock(n int) int64 {
	for l.mu.first != nil {
		l.unlinkFirstLocked() // left over from a reader that was dropped during an append
	}
	end := l.offset.Add(int64(n))
	l.mu.Unlock()
	return end
}

func (l *Log) wakeLocked() {
	end := l.offset.Load()
	for _, r := range l.mu.readers {
		if r.sleeping && r.wakeAt <= end {
			r.sleeping = false
			l.mu.sleepers--
			r.wake <- struct{}{} // has room: each sleep gets one token
		}
	}
	for _, r := range l.mu.slotReaders {
		if r.sleeping {
			r.sleeping = false
			l.mu.sleepers--
			r.wake <- struct{}{}
		}
	}
}

// updateLocked derives whether the log is active, after readers or the backlog have changed, and
// frees or creates segments accordingly.
func (l *Log) updateLocked() {
	active := l.mu.keepActive || l.mu.backlogOn || len(l.mu.readers) > 0 || len(l.mu.slotReaders) > 0
	l.active.Store(active)
	l.indexed.Store(len(l.mu.slotReaders) > 0)
	if !active {
		for l.mu.first != nil {
			l.unlinkFirstLocked()
		}
		for _, s := range l.mu.spare {
			freeSegment(s)
		}
		l.mu.spare = nil
		return
	}
	l.trimLocked()
	if l.mu.last == nil {
		l.addSegmentLocked()
	}
}
