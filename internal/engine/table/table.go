package table

import (
	"math/bits"
	"sync/atomic"
	"unsafe"

	"github.com/redwingdb/redwing/internal/engine/arena"
)

// Header is the part of a table that is kept between uses: 16 bytes. A shard has one for
// each slot and database. The zero value is an empty table.
type Header struct {
	arr   arena.Ref // the bucket array, or during a rehash the new one; 0: none
	aux   arena.Ref // the rehash in progress; 0: none
	count atomic.Uint32
	lg    uint8 // log2 of the buckets of arr
	_     [3]uint8
}

// Len returns the number of records. It may be called without the table's lock.
func (h *Header) Len() int { return int(h.count.Load()) }

// Rehashing reports whether a rehash is in progress.
func (h *Header) Rehashing() bool { return h.aux != 0 }

// MoveFrom moves the table of from to h and leaves from empty.
func (h *Header) MoveFrom(from *Header) {
	h.arr, h.aux, h.lg = from.arr, from.aux, from.lg
	h.count.Store(from.count.Load())
	from.arr, from.aux, from.lg = 0, 0, 0
	from.count.Store(0)
}

// Observer is told of changes before they are made, so that snapshots can copy the old
// state.
type Observer interface {
	// BeforeChange is called before the chain of bucket i of the array arr, or a record in
	// it, changes.
	BeforeChange(arr arena.Ref, i uint32)
	// BeforeArrayFree is called before the array arr is freed. It holds no record then.
	BeforeArrayFree(arr arena.Ref)
}

// Table is a table in use: its header, its arena, and its observer.
type Table struct {
	A        *arena.Arena
	H        *Header
	Hash     *Hasher
	Observer Observer // may be nil
}

// Pos is the position of a record, valid until the table changes.
//
// It has four fields, so that the compiler keeps it in registers.
type Pos struct {
	Ref    arena.Ref // 0: there is none
	place  uint8
	bucket *bucket
	chain
}

// chain names a bucket of an array with its overflow buckets.
type chain struct {
	arr   arena.Ref
	index uint32
}

// bucketFor returns the array and the bucket that may hold a key with this hash. During a
// rehash that is the old array for buckets that have not moved yet.
func (t *Table) bucketFor(hash uint64) (arena.Ref, uint32) {
	if t.H.aux != 0 {
		m := t.rehash()
		if i := uint32(hash) & (1<<m.lg - 1); i >= m.pos {
			return m.old, i
		}
	}
	return t.H.arr, uint32(hash) & (1<<t.H.lg - 1)
}

// Find returns the position of the record of key, whose hash is hash.
func (t *Table) Find(hash uint64, key []byte) Pos {
	if t.H.arr == 0 {
		return Pos{}
	}
	arr, index := t.bucketFor(hash)
	tag := tagOf(hash)
	for b := bucketAt(t.A, arr, index); ; b = overflow(t.A, b.next) {
		low, high := b.match(tag)
		for ; low != 0; low &= low - 1 {
			i := bits.TrailingZeros64(low) / 8
			if RecAt(t.A, b.refs[i]).KeyIs(key) {
				return Pos{b.refs[i], uint8(i), b, chain{arr, index}}
			}
		}
		for ; high != 0; high &= high - 1 {
			i := 8 + bits.TrailingZeros64(high)/8
			if RecAt(t.A, b.refs[i]).KeyIs(key) {
				return Pos{b.refs[i], uint8(i), b, chain{arr, index}}
			}
		}
		if b.next == 0 {
			return Pos{}
		}
	}
}

// FindPart returns the first record that accept accepts among those whose hash may have the
// given low 50 bits.
func (t *Table) FindPart(hash50 uint64, accept func(Rec) bool) Pos {
	if t.H.arr == 0 {
		return Pos{}
	}
	arr, index := t.bucketFor(hash50)
	tag := tagOf(hash50)
	for b := bucketAt(t.A, arr, index); ; b = overflow(t.A, b.next) {
		for i := range b.len() {
			if b.tags[i] == tag && accept(RecAt(t.A, b.refs[i])) {
				return Pos{b.refs[i], uint8(i), b, chain{arr, index}}
			}
		}
		if b.next == 0 {
			return Pos{}
		}
	}
}

// BeforeChange tells the observer that the record at p, or its ref, is about to change. It
// must be called before any change of a record in the table and before Replace.
func (t *Table) BeforeChange(p Pos) {
	if t.Observer != nil {
		t.Observer.BeforeChange(p.arr, p.index)
	}
}

// Replace replaces the record at p by ref, a record of the same key. REQUIRES:
// BeforeChange(p).
func (t *Table) Replace(p Pos, ref arena.Ref) { p.bucket.refs[p.place] = ref }

// Insert adds the record ref, whose key must be new, and returns its position. On error
// nothing has changed.
func (t *Table) Insert(hash uint64, ref arena.Ref) (Pos, error) {
	if t.H.arr == 0 {
		arr, err := t.A.Alloc(BucketBytes)
		if err != nil {
			return Pos{}, err
		}
		*bucketAt(t.A, arr, 0) = bucket{}
		t.H.arr, t.H.lg = arr, 0
	}
	t.resizeOnInsert()
	arr, index := t.bucketFor(hash)
	if t.Observer != nil {
		t.Observer.BeforeChange(arr, index)
	}
	b := bucketAt(t.A, arr, index)
	for b.next != 0 {
		b = overflow(t.A, b.next)
	}
	n := b.len()
	if n == bucketSlots {
		next, err := t.A.Alloc(BucketBytes)
		if err != nil {
			return Pos{}, err
		}
		b.next = next
		b, n = overflow(t.A, next), 0
		*b = bucket{}
	}
	b.tags[n], b.refs[n] = tagOf(hash), ref
	t.H.count.Store(t.H.count.Load() + 1)
	return Pos{ref, uint8(n), b, chain{arr, index}}, nil
}

// Delete removes the record at p from the table. The caller frees it. The last record of
// the chain moves to its place.
func (t *Table) Delete(p Pos) {
	t.BeforeChange(p)
	last := bucketAt(t.A, p.arr, p.index)
	var before *bucket
	for last.next != 0 {
		before, last = last, overflow(t.A, last.next)
	}
	n := last.len() - 1
	p.bucket.tags[p.place], p.bucket.refs[p.place] = last.tags[n], last.refs[n]
	last.tags[n], last.refs[n] = 0, 0
	if n == 0 && before != nil {
		t.A.Free(before.next)
		before.next = 0
	}
	t.H.count.Store(t.H.count.Load() - 1)
	t.resizeOnDelete()
}

// Buckets returns the number of chains in all arrays of the table.
func (t *Table) Buckets() uint64 {
	if t.H.arr == 0 {
		return 0
	}
	n := uint64(1) << t.H.lg
	if t.H.aux != 0 {
		n += 1 << t.rehash().lg
	}
	return n
}

// rehash is the state of a rehash. Buckets of the old array below pos have moved.
type rehash struct {
	old arena.Ref
	pos uint32
	lg  uint8 // log2 of the buckets of old
}

func (t *Table) rehash() *rehash { return (*rehash)(t.A.At(t.H.aux)) }

const rehashBytes = int(unsafe.Sizeof(rehash{}))
