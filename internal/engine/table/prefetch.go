package table

import (
	"math/bits"
	"unsafe"
)

// PrefetchHeader prefetches the header of the table.
func (t *Table) PrefetchHeader() { prefetchBucket(unsafe.Pointer(t.H)) }

// PrefetchBucket prefetches the bucket that Find reads first. It reads the header. It needs no lock: a table that changes meanwhile costs the
// effect, no more.
//
//go:norace
func (t *Table) PrefetchBucket(hash uint64) {
	if p := t.A.Guess(t.H.arr, uintptr(uint32(hash)&(1<<t.H.lg-1))*BucketBytes); p != nil {
		prefetchBucket(p)
	}
}

// PrefetchRecords prefetches the records that Find will compare with the key, as far as the
// first bucket tells. It reads the bucket, so PrefetchBucket should be called some time
// before. It needs no lock either. With write the records are taken from other cores at once.
//
//go:norace
func (t *Table) PrefetchRecords(hash uint64, write bool) {
	b := (*bucket)(t.A.Guess(t.H.arr, uintptr(uint32(hash)&(1<<t.H.lg-1))*BucketBytes))
	if b == nil {
		return
	}
	low, high := b.match(tagOf(hash))
	for ; low != 0; low &= low - 1 {
		prefetchFor(write, t.A.Guess(b.refs[bits.TrailingZeros64(low)/8], 0))
	}
	for ; high != 0; high &= high - 1 {
		prefetchFor(write, t.A.Guess(b.refs[8+bits.TrailingZeros64(high)/8], 0))
	}
}

// prefetchFor fetches no line in both ways: that takes away what fetching it for a write gains.
func prefetchFor(write bool, record unsafe.Pointer) {
	if write && record != nil {
		PrefetchForWrite(record)
		PrefetchForWrite(unsafe.Add(record, BucketBytes))
		prefetchBucket(unsafe.Add(record, 2*BucketBytes))
		prefetchBucket(unsafe.Add(record, 3*BucketBytes))
		return
	}
	prefetchRecord(record)
}
