package admin

import (
	"os"
	"runtime/metrics"
	"strconv"
	"strings"

	"github.com/redwingdb/redwing/internal/command"
	"github.com/redwingdb/redwing/internal/engine"
)

// MemoryCounts are bytes that the engine does not count, and the work of active
// defragmentation.
type MemoryCounts struct {
	PeakBytes    int64 // the most that was ever counted
	StartupBytes int64 // counted at the start
	BacklogBytes int64 // of the backlog, held against maxmemory
	StreamBytes  int64 // of the stream beyond the backlog, not held against maxmemory
	ReplicaBytes int64 // of StreamBytes, what replicas have not taken yet
	ClientBytes  int64 // buffers of clients, held against maxmemory
	// NotificationBytes are buffers of clients with invalidations and keyspace events, not held against maxmemory.
	NotificationBytes int64
	Scripts           ScriptCounts

	DefragPercent   int64 // of a core that active defragmentation takes, 0: it does not run
	DefragMillis    int64 // how long it has run in all
	DefragNowMillis int64 // since it last began; 0: it does not run
}

// ScriptCounts are the scripts and functions of a node, and their bytes.
type ScriptCounts struct {
	Cached        int64 // scripts
	CacheBytes    int64 // their texts and code, held against maxmemory
	StateBytes    int64 // of the interpreters that run them, not held against maxmemory
	RunBytes      int64 // what scripts and functions hold that run, held against maxmemory
	Libraries     int64
	Functions     int64
	CodeBytes     int64 // their texts and code, held against maxmemory
	FunctionState int64 // of the interpreters of the libraries, not held against maxmemory
}

// Counted returns the bytes that are held against maxmemory.
func (s *ScriptCounts) Counted() int64 { return s.CacheBytes + s.RunBytes + s.CodeBytes }

// memory is where the bytes of the process are. The Go heap outside client buffers, and
// empty pages, are not part of used.
//
//	used - exempt = what counts against maxmemory
//	used = exempt + startup + backlog + clients + scripts + tables + dataset
type memory struct {
	MemoryCounts
	used     int64
	exempt   int64 // of used, what eviction cannot free and would even make grow
	overhead int64 // of used, all but keys and values
	dataset  int64 // of used, keys and values
	heap     int64 // objects of the Go heap
	rss      int64 // resident
	system   int64 // RAM of the machine
	arenas   engine.Stats
}

func (d *Deps) memory() memory {
	var m memory
	if d.Memory != nil {
		m.MemoryCounts = d.Memory()
	}
	m.arenas = d.Keyspace.Stats()
	// Each part is read once, so that the sums in INFO are right while clients write.
	m.exempt = m.StreamBytes + m.NotificationBytes + d.Keyspace.SnapshotBytes()
	m.used = m.exempt + d.Keyspace.DataBytes() + m.BacklogBytes + m.ClientBytes + m.Scripts.Counted()
	m.PeakBytes = max(m.PeakBytes, m.used)
	m.overhead = min(m.used, m.exempt+m.StartupBytes+m.BacklogBytes+m.ClientBytes+m.Scripts.Counted()+m.arenas.HeaderBytes)
	m.dataset = m.used - m.overhead
	sample := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	metrics.Read(sample)
	if sample[0].Value.Kind() == metrics.KindUint64 {
		m.heap = int64(sample[0].Value.Uint64())
	}
	if text, err := os.ReadFile("/proc/self/statm"); err == nil {
		if words := strings.Fields(string(text)); len(words) > 1 {
			pages, _ := strconv.ParseInt(words[1], 10, 64)
			m.rss = pages * int64(os.Getpagesize())
		}
	}
	m.system = systemMemory()
	return m
}

// active returns the bytes of arena pages that hold blocks, resident those of all pages that
// may be resident.
func (m *memory) active() int64   { return m.arenas.ActiveBytes }
func (m *memory) resident() int64 { return m.arenas.ActiveBytes + m.arenas.IdleBytes }

func ratio(a, b int64) float64 { return float64(a) / float64(max(b, 1)) }

// rssOver returns the resident memory divided by bytes, but by 1 MiB at least, which an empty Redis uses. An empty
// node counts no bytes, and a ratio of millions would ruin every graph that it is in.
func (m *memory) rssOver(bytes int64) float64 { return ratio(m.rss, max(bytes, 1<<20)) }

func (d *Deps) infoMemory(f *fields, _ *command.Ctx) {
	m := d.memory()
	st := m.arenas
	set := d.Keyspace.Eviction()
	sized := func(name string, n int64) {
		f.add(name, n)
		f.add(name+"_human", human(n))
	}
	sized("used_memory", m.used)
	sized("used_memory_rss", m.rss)
	sized("used_memory_peak", m.PeakBytes)
	f.addf("used_memory_peak_perc", "%.2f%%", 100*ratio(m.used, m.PeakBytes))
	f.add("used_memory_overhead", m.overhead)
	f.add("used_memory_startup", m.StartupBytes)
	f.add("used_memory_dataset", m.dataset)
	f.addf("used_memory_dataset_perc", "%.2f%%", 100*ratio(m.dataset, m.used-m.StartupBytes))
	f.add("used_memory_go_heap", m.heap)
	f.add("allocator_allocated", st.ArenaBytes)
	f.add("allocator_active", m.active())
	f.add("allocator_resident", m.resident())
	sized("total_system_memory", m.system)
	infoScripts(f, &m.Scripts)
	sized("maxmemory", set.LimitBytes)
	f.add("maxmemory_policy", set.Policy)
	f.addf("allocator_frag_ratio", "%.2f", ratio(m.active(), st.ArenaBytes))
	f.add("allocator_frag_bytes", m.active()-st.ArenaBytes)
	f.addf("allocator_rss_ratio", "%.2f", ratio(m.resident(), m.active()))
	f.add("allocator_rss_bytes", m.resident()-m.active())
	f.addf("rss_overhead_ratio", "%.2f", m.rssOver(m.resident()))
	f.add("rss_overhead_bytes", m.rss-m.resident())
	f.addf("mem_fragmentation_ratio", "%.2f", m.rssOver(m.used))
	f.add("mem_fragmentation_bytes", m.rss-m.used)
	f.add("mem_not_counted_for_evict", m.exempt)
	f.add("mem_replication_backlog", m.BacklogBytes)
	f.add("mem_total_replication_buffers", m.BacklogBytes+m.StreamBytes)
	f.add("mem_clients_slaves", m.ReplicaBytes)
	f.add("mem_clients_normal", m.ClientBytes+m.NotificationBytes)
	f.add("mem_cluster_links", 0)
	f.add("mem_aof_buffer", 0)
	f.add("mem_allocator", "arena")
	f.add("active_defrag_running", m.DefragPercent)
	f.add("lazyfree_pending_objects", st.PendingObjects)
	f.add("lazyfreed_objects", st.FreedObjects)
}

// infoScripts adds the fields of scripts and functions. used_memory_lua is the old name of
// used_memory_vm_eval. Redis 7.2, server.c, genRedisInfoString.
func infoScripts(f *fields, s *ScriptCounts) {
	eval := s.StateBytes + s.RunBytes
	f.add("used_memory_lua", eval)
	f.add("used_memory_vm_eval", eval)
	f.add("used_memory_lua_human", human(eval))
	f.add("used_memory_scripts_eval", s.CacheBytes)
	f.add("number_of_cached_scripts", s.Cached)
	f.add("number_of_functions", s.Functions)
	f.add("number_of_libraries", s.Libraries)
	f.add("used_memory_vm_functions", s.FunctionState)
	f.add("used_memory_vm_total", eval+s.FunctionState)
	f.add("used_memory_vm_total_human", human(eval+s.FunctionState))
	f.add("used_memory_functions", s.CodeBytes)
	f.add("used_memory_scripts", s.CacheBytes+s.CodeBytes)
	f.add("used_memory_scripts_human", human(s.CacheBytes+s.CodeBytes))
}
