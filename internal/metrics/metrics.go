package metrics

import (
	"strconv"
	"time"
)

// ContentType is the media type of the text.
const ContentType = "text/plain; version=0.0.4; charset=utf-8"

// Node is what the text is made of.
type Node struct {
	Info        string // reply to INFO EVERYTHING
	ClusterInfo string // reply to CLUSTER INFO; empty without a cluster
	Now         time.Time

	SlowCommands int           // entries of the slow log
	LastSlowID   int64         // of the newest entry
	LastSlowTook time.Duration // by the newest entry
	Latencies    []Latency     // of the commands that have run
	Spikes       []Spike       // the newest of each kind
	Raft         *Raft         // nil without a cluster
}

// Latency says how long the calls of a command took.
type Latency struct {
	Command string
	Micros  float64 // of the calls in Buckets; INFO also has those of times without latency-tracking
	// Buckets ascend, and the last one has all calls. Empty ones must be there too: Prometheus can add up the
	// histograms of several nodes only if they have the same buckets.
	Buckets []Bucket
}

// Bucket counts the calls that took less than Micros.
type Bucket struct {
	Micros int64
	Calls  uint64
}

// Spike is a latency event.
type Spike struct {
	Event string
	At    time.Time
	Took  time.Duration
}

// Raft is the node's part in the topology log, and its lease.
type Raft struct {
	Leader bool
	Term   uint64
	// Lease is for how long this node may still serve its slots without an answer of the voters. 0: it
	// holds no lease, as a replica does.
	Lease time.Duration
}

// Append appends the metrics of a node to dst.
func Append(dst []byte, n *Node) []byte {
	t := translation{families: families{}, fields: map[string]string{}}
	t.add(name{"redis_up", gauge, "1: the node answers"}, "", 1)
	t.read(n.Info)
	t.read(n.ClusterInfo)
	t.addNode(n)
	return t.appendText(dst)
}

// addNode adds what is not in INFO, or is spread over several of its fields.
func (t *translation) addNode(n *Node) {
	t.add(name{"redis_instance_info", gauge, "Always 1. The labels describe the node"}, "", 1, t.labels("role", "redis_version", "redis_build_id", "redis_mode", "os", "maxmemory_policy", "tcp_port", "run_id", "process_id")...)
	t.add(name{"redwing_build_info", gauge, "Always 1. The labels describe the program"}, "", 1, "version", t.fields["redwing_version"], "go_version", t.fields["go_version"])
	t.add(name{"redis_config_maxmemory", gauge, "The setting maxmemory, in bytes"}, "", number(t.fields["maxmemory"]))
	t.add(name{"redis_start_time_seconds", gauge, "When the node started"}, "", float64(n.Now.Unix())-number(t.fields["uptime_in_seconds"]))
	t.add(name{"redis_latest_fork_seconds", gauge, "How long all commands waited for the last snapshot to begin"}, "", number(t.fields["latest_fork_usec"])/1e6)
	if usec := number(t.fields["host_disk_sync_usec"]); usec > 0 {
		t.add(name{"redwing_disk_sync_seconds", gauge, "How long the disk needs to make a small write durable"}, "", usec/1e6)
	}
	if t.fields["role"] == "slave" {
		t.add(name{"redis_slave_info", gauge, "Always 1. The labels describe the replica"}, "", 1, t.labels("master_host", "master_port", "slave_read_only")...)
		primary := t.labels("master_host", "master_port")
		t.add(name{"redis_master_link_up", gauge, "1: the replica is linked to its primary"}, "", wordValue(t.fields["master_link_status"]), primary...)
		for _, field := range []string{"master_last_io_seconds_ago", "master_sync_in_progress", "slave_repl_offset"} {
			t.add(name{"redis_" + field, gauge, ""}.of(field), "", number(t.fields[field]), primary...)
		}
	}
	for _, replica := range t.replicas {
		t.addReplica(replica)
	}
	t.add(name{"redis_slowlog_length", gauge, "Entries of the slow log"}, "", float64(n.SlowCommands))
	t.add(name{"redis_slowlog_last_id", gauge, "Id of its newest entry"}, "", float64(n.LastSlowID))
	t.add(name{"redis_last_slow_execution_duration_seconds", gauge, "How long the newest command in the slow log took"}, "", n.LastSlowTook.Seconds())
	for _, l := range n.Latencies {
		t.addHistogram(l)
	}
	for _, s := range n.Spikes {
		t.add(name{"redis_latency_spike_last", gauge, "When the newest latency event of each kind was"}, "", float64(s.At.Unix()), "event_name", s.Event)
		t.add(name{"redis_latency_spike_duration_seconds", gauge, "How long the newest latency event of each kind took"}, "", s.Took.Seconds(), "event_name", s.Event)
	}
	if r := n.Raft; r != nil {
		leader := 0.0
		if r.Leader {
			leader = 1
		}
		t.add(name{"redwing_raft_leader", gauge, "1: this node leads the topology log"}, "", leader)
		t.add(name{"redwing_raft_term", gauge, "Term of the topology log. It grows with each election"}, "", float64(r.Term))
		t.add(name{"redwing_lease_seconds", gauge, "How long this node may serve its slots if no voter answers from now on. 0: it has no lease, as a replica"}, "", r.Lease.Seconds())
	}
}

// addHistogram adds the times of the calls of a command.
func (t *translation) addHistogram(l Latency) {
	n := name{"redis_commands_latencies_usec", histogram, "How long the calls of each command took"}
	var calls float64
	for i, b := range l.Buckets {
		bound := strconv.FormatInt(b.Micros, 10)
		if i == len(l.Buckets)-1 {
			bound = "+Inf"
		}
		calls = float64(b.Calls)
		t.add(n, "_bucket", calls, "cmd", l.Command, "le", bound)
	}
	t.add(n, "_sum", l.Micros, "cmd", l.Command)
	t.add(n, "_count", calls, "cmd", l.Command)
}
