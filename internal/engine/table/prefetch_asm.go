//go:build amd64 || arm64

package table

import "unsafe"

// prefetchBucket prefetches the cache line at p. It never faults and never waits.
//
//go:noescape
func prefetchBucket(p unsafe.Pointer)

// prefetchRecord prefetches four cache lines from p on, the size of most records with a
// packed collection. It never faults and never waits.
//
//go:noescape
func prefetchRecord(p unsafe.Pointer)

// PrefetchForWrite takes the cache line at p from other cores. It never faults and never waits.
//
//go:noescape
func PrefetchForWrite(p unsafe.Pointer)
