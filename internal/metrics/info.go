package metrics

import (
	"maps"
	"slices"
	"strconv"
	"strings"
)

// translation reads the fields of INFO.
type translation struct {
	families
	fields   map[string]string // for metrics that need several
	replicas []string          // values of slave0, slave1, ...
}

// read translates the lines of a reply.
func (t *translation) read(text string) {
	for line := range strings.Lines(text) {
		field, value, ok := strings.Cut(strings.TrimRight(line, "\r\n"), ":")
		if !ok {
			continue
		}
		if _, twice := t.fields[field]; twice {
			continue // INFO and CLUSTER INFO share some fields
		}
		t.fields[field] = value
		if n, known := names[field]; known {
			t.add(n.of(field), "", wordValue(value))
			continue
		}
		t.readList(field, value)
	}
}

// readList translates fields whose value is a list such as calls=3,usec=12.
func (t *translation) readList(field, value string) {
	list := parseList(value)
	if command, ok := strings.CutPrefix(field, "cmdstat_"); ok {
		t.add(name{"redis_commands_total", counter, "Calls of each command"}, "", list["calls"], "cmd", command)
		t.add(name{"redis_commands_duration_seconds_total", counter, "Time that each command has run"}, "", list["usec"]/1e6, "cmd", command)
		t.add(name{"redis_commands_rejected_calls_total", counter, "Calls that were refused before they ran"}, "", list["rejected_calls"], "cmd", command)
		t.add(name{"redis_commands_failed_calls_total", counter, "Calls that ran and replied an error"}, "", list["failed_calls"], "cmd", command)
	} else if command, ok := strings.CutPrefix(field, "latency_percentiles_usec_"); ok {
		t.addLatency(command, value)
	} else if code, ok := strings.CutPrefix(field, "errorstat_"); ok {
		t.add(name{"redis_errors_total", counter, "Error replies, by their code"}, "", list["count"], "err", code)
	} else if reason, ok := strings.CutPrefix(field, "redwing_bus_dropped_"); ok {
		t.add(name{"redwing_bus_dropped_total", counter, "Connections and frames between nodes that were dropped"}, "", number(value), "reason", reason)
	} else if isNumbered(field, "db") {
		t.add(name{"redis_db_keys", gauge, "Keys of each database"}, "", list["keys"], "db", field)
		t.add(name{"redis_db_keys_expiring", gauge, "Keys with an expiry"}, "", list["expires"], "db", field)
		t.add(name{"redis_db_avg_ttl_seconds", gauge, "Average time until they expire"}, "", list["avg_ttl"]/1000, "db", field)
	} else if isNumbered(field, "slave") {
		t.replicas = append(t.replicas, value)
	} else if field == "redwing_last_failover" {
		t.addFailover(list)
	}
}

// addLatency adds the percentiles of a command: p50=1.003,p99=8.015.
func (t *translation) addLatency(command, value string) {
	n := name{"redis_latency_percentiles_usec", summary, "Percentiles of all calls since the start"}
	for part := range strings.SplitSeq(value, ",") {
		percentile, usec, _ := strings.Cut(part, "=")
		t.add(n, "", number(usec), "cmd", command, "quantile", strings.TrimPrefix(percentile, "p"))
	}
	calls := parseList(t.fields["cmdstat_"+command])
	t.add(n, "_sum", calls["usec"], "cmd", command)
	t.add(n, "_count", calls["calls"], "cmd", command)
}

// addReplica adds a replica of this node: ip=10.0.0.2,port=7000,state=online,offset=1,lag=0.
func (t *translation) addReplica(value string) {
	list := parseList(value)
	labels := []string{"slave_ip", "", "slave_port", "", "slave_state", ""}
	for part := range strings.SplitSeq(value, ",") {
		key, word, _ := strings.Cut(part, "=")
		for i := 0; i < len(labels); i += 2 {
			if labels[i] == "slave_"+key {
				labels[i+1] = word
			}
		}
	}
	t.add(name{"redis_connected_slave_offset_bytes", gauge, "Offset that the replica has confirmed"}, "", list["offset"], labels...)
	t.add(name{"redis_connected_slave_lag_seconds", gauge, "Time since the replica last confirmed"}, "", list["lag"], labels...)
	t.add(name{"redwing_replica_lag_bytes", gauge, "Writes that the replica has not confirmed"}, "",
		max(0, number(t.fields["master_repl_offset"])-list["offset"]), labels...)
}

// addFailover adds the last failover of the cluster. Its phases end so long after the first suspicion.
func (t *translation) addFailover(list map[string]float64) {
	t.add(name{"redwing_last_failover_timestamp_seconds", gauge, "When the last failover of the cluster was"}, "", list["time_ms"]/1000)
	t.add(name{"redwing_last_failover_lost_bytes", gauge, "Writes that it may have lost"}, "", list["lost_bytes"])
	for _, field := range slices.Sorted(maps.Keys(list)) {
		if phase, ok := strings.CutSuffix(field, "_ms"); ok && phase != "time" && list[field] >= 0 { // -1: it did not happen
			t.add(name{"redwing_last_failover_phase_seconds", gauge, "From the first suspicion to the end of each phase"}, "", list[field]/1000, "phase", phase)
		}
	}
}

// parseList returns the numbers of a list such as calls=3,usec=12.
func parseList(text string) map[string]float64 {
	list := map[string]float64{}
	for part := range strings.SplitSeq(text, ",") {
		if key, value, ok := strings.Cut(part, "="); ok {
			list[key] = number(value)
		}
	}
	return list
}

// isNumbered reports whether field is prefix and a number, such as db0.
func isNumbered(field, prefix string) bool {
	digits, ok := strings.CutPrefix(field, prefix)
	if !ok {
		return false
	}
	_, err := strconv.ParseUint(digits, 10, 32)
	return err == nil
}

// labels returns fields as names and values.
func (t *translation) labels(fields ...string) []string {
	var out []string
	for _, field := range fields {
		out = append(out, field, t.fields[field])
	}
	return out
}

// number returns 0 for what is none.
func number(text string) float64 {
	v, err := strconv.ParseFloat(text, 64)
	if err != nil {
		return 0
	}
	return v
}

// wordValue returns the number, or 1 for a word that means all is well.
func wordValue(text string) float64 {
	switch text {
	case "ok", "up":
		return 1
	}
	return number(text)
}
