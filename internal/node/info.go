package node

import (
	"github.com/redwingdb/redwing/internal/command"
	"github.com/redwingdb/redwing/internal/commands/admin"
	"github.com/redwingdb/redwing/internal/observe"
)

// memoryCounts returns the memory figures of INFO and MEMORY that the engine does not have.
func (n *Node) memoryCounts() admin.MemoryCounts {
	backlog := n.memory.BacklogBytes()
	held := n.effects.Backlog()
	stream := max(0, n.effects.MemoryBytes()-backlog)
	total, current := n.defrag.Millis()
	used := n.scripts.Usage()
	scripts := admin.ScriptCounts{
		Cached: int64(used.Scripts), CacheBytes: used.CacheBytes, StateBytes: used.StateBytes, RunBytes: used.RunBytes,
		Libraries: int64(used.Libraries), Functions: int64(used.Functions), CodeBytes: used.FunctionBytes, FunctionState: used.FunctionStateBytes,
	}
	return admin.MemoryCounts{
		DefragPercent: n.defrag.Percent(), DefragMillis: total, DefragNowMillis: current,
		PeakBytes: n.memory.PeakBytes(), StartupBytes: n.startBytes, BacklogBytes: backlog,
		StreamBytes: stream, ReplicaBytes: min(max(0, held.Bytes-held.Size), stream),
		ClientBytes:       max(0, n.keyspace.BufferBytes()-backlog-scripts.Counted()),
		NotificationBytes: n.server.NotificationBytes(), Scripts: scripts,
	}
}

// serverStats is admin.Stats. The server is built after the commands, so each call looks it
// up.
type serverStats struct{ n *Node }

func (s serverStats) Totals(client command.Client) command.Totals {
	t, r := s.n.server.Totals(client), s.n.repl.Stats()
	t.ReplInBytes, t.ReplOutBytes = r.InBytes.Load(), r.OutBytes.Load()
	t.EvictedScripts = s.n.scripts.Usage().Evicted
	return t
}

func (s serverStats) EventAPI() string { return s.n.server.EventAPI() }

func (s serverStats) EachSpec(client command.Client, f func(*command.Spec, command.SpecCounts)) {
	s.n.server.EachSpec(client, f)
}

func (s serverStats) EachLatency(client command.Client, f func(*command.Spec, *observe.Distribution)) {
	s.n.server.EachLatency(client, f)
}

func (s serverStats) EachError(f func(code string, replies int64)) { s.n.server.EachError(f) }

func (s serverStats) ResetStats(client command.Client) {
	s.n.server.ResetStats(client)
	s.n.server.KeepSlotUses(nil)
	s.n.repl.ResetStats()
	s.n.scripts.ResetStats()
}
