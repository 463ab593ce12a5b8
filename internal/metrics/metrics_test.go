package metrics

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"
)

const info = "# Server\r\nredwing_version:1\r\ngo_version:go1\r\nuptime_in_seconds:10\r\n" +
	"# Memory\r\nused_memory:1024\r\nused_memory_human:1K\r\n" +
	"# Persistence\r\nrdb_last_bgsave_status:err\r\n" +
	"# Replication\r\nrole:master\r\nslave0:ip=::1,port=7001,state=online,offset=90,lag=1\r\nmaster_repl_offset:100\r\n" +
	"# Commandstats\r\ncmdstat_config|get:calls=2,usec=3000000,usec_per_call=1.50,rejected_calls=1,failed_calls=0\r\n" +
	"# Latencystats\r\nlatency_percentiles_usec_config|get:p50=1.5,p99.9=2\r\n" +
	"# Cluster\r\nredwing_data_losses:1\r\n" +
	"redwing_last_failover:time_ms=2000,node=10.0.0.1:7000,mode=auto,lost_bytes=7,confirmed_ms=12,serving_ms=-1\r\n" +
	"# Keyspace\r\ndb0:keys=3,expires=1,avg_ttl=1500\r\n"

func example() []byte {
	return Append(nil, &Node{
		Info: info, ClusterInfo: "cluster_state:ok\r\nredwing_data_losses:32\r\nredwing_bus_dropped_late:4\r\n", Now: time.Unix(100, 0),
		Latencies: []Latency{{"config|get", 5, []Bucket{{1, 0}, {2, 1}, {4, 2}}}},
		Spikes:    []Spike{{Event: `a"b`, At: time.Unix(50, 0), Took: time.Second}},
		Raft:      &Raft{Leader: true, Term: 5, Lease: 500 * time.Millisecond},
	})
}

func TestAppend(t *testing.T) {
	text := string(example())
	for _, want := range []string{
		"# TYPE redis_memory_used_bytes gauge\nredis_memory_used_bytes 1024\n",
		"redis_rdb_last_bgsave_status 0\n",
		"redis_cluster_state 1\n",
		"redis_start_time_seconds 90\n",
		"# TYPE redis_commands_duration_seconds_total counter\n" + `redis_commands_duration_seconds_total{cmd="config|get"} 3` + "\n",
		`redis_latency_percentiles_usec{cmd="config|get",quantile="99.9"} 2` + "\n" +
			`redis_latency_percentiles_usec_sum{cmd="config|get"} 3e+06` + "\n" + `redis_latency_percentiles_usec_count{cmd="config|get"} 2` + "\n",
		`redis_commands_latencies_usec_bucket{cmd="config|get",le="1"} 0` + "\n" + `redis_commands_latencies_usec_bucket{cmd="config|get",le="2"} 1` + "\n" +
			`redis_commands_latencies_usec_bucket{cmd="config|get",le="+Inf"} 2` + "\n" +
			`redis_commands_latencies_usec_sum{cmd="config|get"} 5` + "\n" + `redis_commands_latencies_usec_count{cmd="config|get"} 2` + "\n",
		`redwing_replica_lag_bytes{slave_ip="::1",slave_port="7001",slave_state="online"} 10` + "\n",
		`redis_db_avg_ttl_seconds{db="db0"} 1.5` + "\n",
		"redwing_data_losses_total 1\n",
		`redwing_bus_dropped_total{reason="late"} 4` + "\n",
		`redwing_last_failover_phase_seconds{phase="confirmed"} 0.012` + "\n# ",
		`redis_latency_spike_last{event_name="a\"b"} 50` + "\n",
		"redwing_lease_seconds 0.5\n",
		"redwing_raft_leader 1\n",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is missing", want)
		}
	}
	if t.Failed() {
		t.Log(text)
	}
}

func TestEveryMetricHasHelp(t *testing.T) {
	text := string(example()) + string(Append(nil, &Node{Info: "role:slave\r\n"}))
	if without := regexp.MustCompile(`(?m)^# HELP \S+ $`).FindAllString(text, -1); without != nil {
		t.Errorf("%q", without)
	}
}

// TestFormat has Prometheus read the text.
func TestFormat(t *testing.T) {
	if _, err := exec.LookPath("promtool"); err != nil {
		t.Skip("promtool is not installed (Debian's package prometheus)")
	}
	cmd := exec.Command("promtool", "check", "metrics")
	cmd.Stdin = strings.NewReader(string(example()))
	out, err := cmd.CombinedOutput()
	// 3: it can read the text, and would choose other names than redis_exporter.
	if err != nil && cmd.ProcessState.ExitCode() != 3 {
		t.Errorf("%v: %s", err, out)
	}
}

// TestDeployedNames checks that the dashboard and the alerts ask for metrics that there are.
func TestDeployedNames(t *testing.T) {
	replica := Append(nil, &Node{Info: "role:slave\r\n" + info, ClusterInfo: "cluster_state:ok\r\n"})
	known := string(example()) + string(replica)
	for _, n := range names {
		known += n.metric + " "
	}
	for _, path := range []string{"../../deploy/alerts.yml", "../../deploy/grafana.json"} {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		found := regexp.MustCompile(`\b(redis|redwing)_[a-z_]+`).FindAllString(string(text), -1)
		if len(found) < 10 {
			t.Errorf("%s: only %q", path, found)
		}
		for _, metric := range found {
			if !regexp.MustCompile(`\b` + metric + `\b`).MatchString(known) {
				t.Errorf("%s: there is no metric %s", path, metric)
			}
		}
	}
}
