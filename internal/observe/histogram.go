package observe

import (
	"math/bits"
	"sync/atomic"
)

// The buckets of a Histogram: the first 16 are 16 ns wide. After them each power of two has 16, so a
// bucket is at most 6 % wider than the times in it.
const (
	unitBits  = 4 // a bucket is at least 1<<unitBits ns wide
	splitBits = 4 // a power of two has 1<<splitBits buckets
	maxBits   = 30
	buckets   = (maxBits - unitBits - splitBits + 1) << splitBits

	// BucketBits is how many bits the index of a bucket needs.
	BucketBits = 9
)

var _ [1<<BucketBits - buckets]struct{} // else they do not suffice

// Histogram counts calls by how long they took, up to a second.
type Histogram struct{ counts [buckets]atomic.Uint64 }

// Bucket returns the index of the bucket for a call that took nanos.
func Bucket(nanos int64) uint16 {
	v := uint64(min(max(nanos, 0), 1<<maxBits-1)) >> unitBits
	if v < 1<<splitBits {
		return uint16(v)
	}
	shift := bits.Len64(v) - splitBits - 1
	return uint16(uint64(shift)<<splitBits + v>>shift)
}

// bucketEnd returns the first time, in nanoseconds, that is too long for bucket i.
func bucketEnd(i int) int64 {
	if i < 1<<splitBits {
		return int64(i+1) << unitBits
	}
	shift := i>>splitBits - 1
	return int64(i-shift<<splitBits+1) << (shift + unitBits)
}

// Add counts n calls in a bucket.
func (h *Histogram) Add(bucket uint16, n uint64) { h.counts[bucket].Add(n) }

// Distribution is the content of a Histogram at one time.
type Distribution struct {
	Calls  uint64
	counts [buckets]uint64
}

// Distribution returns what h has counted.
func (h *Histogram) Distribution() *Distribution {
	d := &Distribution{}
	for i := range h.counts {
		n := h.counts[i].Load()
		d.counts[i] = n
		d.Calls += n
	}
	return d
}

// Percentile returns the time, in nanoseconds, that percent of the calls did not exceed. It is
// exact to 6 %.
func (d *Distribution) Percentile(percent float64) int64 {
	want := max(uint64(percent/100*float64(d.Calls)+0.5), 1)
	var sum uint64
	for i, n := range d.counts {
		if sum += n; sum >= want {
			return bucketEnd(i) - 1
		}
	}
	return 0
}

// Nanos returns the time of all calls. It is exact to 3 %, or 8 ns a call. No call counts for more than a second.
func (d *Distribution) Nanos() (sum float64) {
	from := int64(0)
	for i, n := range d.counts {
		sum += float64(n) * float64(from+bucketEnd(i)) / 2
		from = bucketEnd(i)
	}
	return sum
}

// EachPower calls f for 1024 ns and every power of two after it: how many calls took less. micros is Redis'
// name for that time (1, 2, 4, 8, 16, 33, 66 and so on), whose buckets end a 128th later. The last one, about a
// second, also has the calls that took longer.
func (d *Distribution) EachPower(f func(micros int64, calls uint64)) {
	var sum uint64
	for i, n := range d.counts {
		sum += n
		if end := bucketEnd(i); end >= 1024 && end&(end-1) == 0 {
			f((end+end/128-1)/1000, sum)
		}
	}
}
