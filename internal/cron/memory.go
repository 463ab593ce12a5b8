package cron

import (
	"sync/atomic"

	"github.com/redwingdb/redwing/internal/effects"
	"github.com/redwingdb/redwing/internal/engine"
)

// Memory counts what a node holds besides its keys.
type Memory struct {
	keyspace *engine.Keyspace
	log      *effects.Log

	backlogBytes atomic.Int64
	peakBytes    atomic.Int64
	written      int64 // at the last Count: the log's offset without the effects of evictions
	offset       int64 // at the last Count
}

// NewMemory returns the counts of a keyspace and its effect log.
func NewMemory(ks *engine.Keyspace, log *effects.Log) *Memory {
	return &Memory{keyspace: ks, log: log}
}

// Count updates the peak and holds the backlog against maxmemory. What replicas have not
// taken yet beyond the backlog's size does not count: evicting keys for it would add their
// deletions to it (Redis 7.2, evict.c, freeMemoryGetNotCountedMemory). For the same
// reason a backlog that is not full yet counts only as far as other writes fill it: the deletion
// of a small key is larger than the key. One goroutine calls Count.
func (m *Memory) Count() {
	b := m.log.Backlog()
	bytes, offset := min(b.Bytes, b.Size), b.First+b.Bytes
	written := offset - m.keyspace.EvictionEffectBytes()
	if offset >= m.offset { // else the log has begun anew
		bytes = min(bytes, m.backlogBytes.Load()+max(0, written-m.written))
	}
	m.offset, m.written = offset, written
	m.keyspace.CountBytes(bytes - m.backlogBytes.Swap(bytes))
	used := m.keyspace.CountedBytes() + m.keyspace.SnapshotBytes() + max(0, m.log.MemoryBytes()-bytes)
	m.peakBytes.Store(max(m.peakBytes.Load(), used))
}

// BacklogBytes returns the bytes of the backlog that the last Count held against maxmemory.
func (m *Memory) BacklogBytes() int64 { return m.backlogBytes.Load() }

// PeakBytes returns the most that any Count has found in use.
func (m *Memory) PeakBytes() int64 { return m.peakBytes.Load() }
