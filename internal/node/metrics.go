package node

import (
	"bytes"
	"net/http"
	"time"

	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/command"
	"github.com/redwingdb/redwing/internal/engine"
	"github.com/redwingdb/redwing/internal/metrics"
	"github.com/redwingdb/redwing/internal/observe"
	"github.com/redwingdb/redwing/internal/resp"
	"github.com/redwingdb/redwing/internal/web"
)

// handleMonitoring answers monitoring systems and supervisors on http-port.
func (n *Node) handleMonitoring() {
	n.web.Handle("GET /metrics", web.Monitors, http.HandlerFunc(n.serveMetrics))
	n.web.Handle("GET /livez", web.Anyone, probe(n.liveChecks))
	n.web.Handle("GET /readyz", web.Anyone, probe(n.readyChecks))
}

func (n *Node) serveMetrics(w http.ResponseWriter, _ *http.Request) {
	state := metrics.Node{Info: n.reply("INFO", "everything"), Now: time.Now(), SlowCommands: n.observe.Slow.Len()}
	for _, e := range n.observe.Slow.Newest(1) {
		state.LastSlowID, state.LastSlowTook = e.ID, time.Duration(e.Value)*time.Microsecond
	}
	for _, e := range n.observe.Events.All() {
		if len(e.Samples) > 0 {
			last := e.Samples[len(e.Samples)-1]
			state.Spikes = append(state.Spikes, metrics.Spike{Event: e.Name, At: time.Unix(last.Unix, 0), Took: time.Duration(last.Millis) * time.Millisecond})
		}
	}
	n.server.EachLatency(nil, func(spec *command.Spec, d *observe.Distribution) {
		l := metrics.Latency{Command: spec.FullName(), Micros: d.Nanos() / 1000}
		d.EachPower(func(micros int64, calls uint64) {
			l.Buckets = append(l.Buckets, metrics.Bucket{Micros: micros, Calls: calls})
		})
		state.Latencies = append(state.Latencies, l)
	})
	if n.cluster != nil {
		state.ClusterInfo = n.reply("CLUSTER", "INFO")
		leader, term := n.cluster.Raft()
		state.Raft = &metrics.Raft{Leader: leader, Term: term, Lease: n.cluster.LeaseLeft()}
	}
	w.Header().Set("Content-Type", metrics.ContentType)
	_, _ = w.Write(metrics.Append(nil, &state)) // the client may have gone
}

// reply returns the text that a command without keys replies, such as INFO. The statistics do not count
// it. It is empty if the command fails.
func (n *Node) reply(words ...string) string {
	args := make([][]byte, len(words))
	for i, word := range words {
		args[i] = []byte(word)
	}
	spec, unknown := n.table.Resolve(args)
	if unknown != nil {
		return ""
	}
	var out resp.Writer
	c := command.Ctx{Spec: spec, Args: args, Keyspace: n.keyspace, DB: n.keyspace.Access(0, clock.WallMillis(), engine.ModeReplica), Out: &out}
	if spec.Run(&c) != nil {
		return ""
	}
	_, text, _ := bytes.Cut(out.Buf, []byte("\r\n")) // after the length
	return string(text)
}
