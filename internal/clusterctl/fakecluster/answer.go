package fakecluster

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/redwingdb/redwing/internal/slots"
	"github.com/tidwall/redcon"
)

// change are the commands that World.Changes records.
var change = []string{
	"CLUSTER MEET", "CLUSTER ADDSLOTSRANGE", "CLUSTER REPLICATE", "CLUSTER FAILOVER", "CLUSTER FORGET", "CLUSTER RESET",
	"CLUSTER MIGRATESLOTS", "CLUSTER CANCELSLOTMIGRATIONS", "FLUSHALL", "ACL SETUSER", "ACL DELUSER",
}

// answer returns the reply to a command, and a function to call after it is written.
func (n *Node) answer(conn redcon.Conn, name string, args []string) (reply []byte, hook func()) {
	w := n.w
	w.mu.Lock()
	defer w.mu.Unlock()
	if n.password != "" && conn.Context() == nil && name != "AUTH" {
		return failure("NOAUTH Authentication required."), nil
	}
	if slices.Contains(change, name) {
		w.mu.changes = append(w.mu.changes, fmt.Sprintf("%d %s", slices.Index(w.mu.nodes, n), name))
	}
	if text := w.mu.fail[name]; text != "" {
		return failure(text), nil
	}
	switch name {
	case "AUTH":
		return n.auth(conn, args[len(args)-1]), nil
	case "PING":
		return redcon.AppendString(nil, "PONG"), nil
	case "FLUSHALL":
		n.keys = 0
		return ok(), nil
	case "WAIT":
		return redcon.AppendInt(nil, w.linkedLocked(n)), nil
	case "INFO":
		return redcon.AppendBulkString(nil, n.infoLocked()), nil
	case "GET":
		return redcon.AppendNull(nil), nil // a node has only a number of keys
	case "HGETALL":
		return redcon.AppendArray(nil, 0), nil
	case "FUNCTION":
		return n.functionLocked(args), nil
	case "CONFIG":
		return appendTexts(nil, args[1], n.scopeLocked()), nil
	case "ACL LIST":
		return appendTexts(nil, "user bob on sanitize-payload #"+strings.Repeat("ab", 32)+" ~a* resetchannels -@all +get", "user default on nopass sanitize-payload ~* &* +@all"), nil
	case "ACL SETUSER", "ACL DELUSER":
		return ok(), nil
	case "CLUSTER MYSHARDID":
		return redcon.AppendBulkString(nil, strings.Repeat("5", 38)+n.ID[:2]), nil
	case "CLUSTER WRITE-CONCERN":
		return writeConcern(), nil
	case "CLUSTER MYID":
		if n.replaced {
			return redcon.AppendBulkString(nil, strings.Repeat("f", 40)), nil
		}
		return redcon.AppendBulkString(nil, n.ID), nil
	case "CLUSTER INFO":
		return redcon.AppendBulkString(nil, w.clusterInfoLocked(n)), nil
	case "CLUSTER NODES":
		return redcon.AppendBulkString(nil, w.nodesLocked(n)), nil
	case "CLUSTER COUNTKEYSINSLOT":
		if args[0] == n.strayKeySlot {
			return redcon.AppendInt(nil, 1), nil
		}
		return redcon.AppendInt(nil, 0), nil // a node has only a number of keys
	case "CLUSTER GETSLOTMIGRATIONS":
		return w.jobsLocked(n), nil
	case "CLUSTER EVENTS":
		return eventLog(args), nil
	case "CLUSTER MIGRATESLOTS":
		return w.migrateLocked(n, args)
	}
	return w.changeLocked(n, name, args), nil
}

// changeLocked carries out the changes that need no hook. REQUIRES: w.mu held.
func (w *World) changeLocked(n *Node, name string, args []string) []byte {
	switch name {
	case "CLUSTER MEET":
		for _, o := range w.mu.nodes {
			if o.knownAsLocked() == args[0]+":"+args[1] {
				n.cluster = o.cluster
				return ok()
			}
		}
		return failure("ERR no such node")
	case "CLUSTER ADDSLOTSRANGE":
		set, err := parseRanges(args)
		if err != nil {
			return failure("ERR " + err.Error())
		}
		n.slots.Union(&set)
		return ok()
	case "CLUSTER REPLICATE":
		return w.replicateLocked(n, args[0])
	case "CLUSTER FAILOVER":
		return w.failoverLocked(n)
	case "CLUSTER FORGET":
		for _, o := range w.membersLocked(n) {
			if o.ID == args[0] {
				o.leaveLocked()
				return ok()
			}
		}
		return failure("ERR Unknown node " + args[0])
	case "CLUSTER RESET":
		n.leaveLocked()
		return ok()
	case "CLUSTER CANCELSLOTMIGRATIONS":
		for _, j := range w.mu.jobs {
			if j.source == n && j.state == "" {
				j.state = "cancelled"
			}
		}
		return ok()
	}
	return failure("ERR unknown command '" + name + "'")
}

func appendTexts(out []byte, words ...string) []byte {
	out = redcon.AppendArray(out, len(words))
	for _, word := range words {
		out = redcon.AppendBulkString(out, word)
	}
	return out
}

func ok() []byte { return redcon.AppendString(nil, "OK") }

func failure(text string) []byte { return redcon.AppendError(nil, text) }

func (n *Node) auth(conn redcon.Conn, password string) []byte {
	if password != n.password {
		return failure("WRONGPASS invalid username-password pair or user is disabled.")
	}
	conn.SetContext(true)
	return ok()
}

// leaveLocked puts the node into a cluster of its own. REQUIRES: the world's mutex held.
func (n *Node) leaveLocked() {
	n.cluster = -1 - slices.Index(n.w.mu.nodes, n)
	n.primary, n.slots = nil, slots.Set{}
}

func (w *World) replicateLocked(n *Node, id string) []byte {
	for _, o := range w.membersLocked(n) {
		if o.ID == id && o != n && o.primary == nil && n.slots.Empty() {
			n.primary = o
			return ok()
		}
	}
	return failure("ERR Unknown node " + id)
}

// failoverLocked exchanges the roles of n and its primary. REQUIRES: w.mu held.
func (w *World) failoverLocked(n *Node) []byte {
	old := n.primary
	if old == nil {
		return failure("ERR You should send CLUSTER FAILOVER to a replica")
	}
	for _, o := range w.mu.nodes {
		if o.primary == old {
			o.primary = n
		}
	}
	n.primary, old.primary = nil, n
	n.slots, old.slots = old.slots, slots.Set{}
	return ok()
}

// linkedLocked returns the number of connected replicas of n. REQUIRES: w.mu held.
func (w *World) linkedLocked(n *Node) (count int64) {
	for _, o := range w.mu.nodes {
		if o.primary == n && !o.unlinked && !o.failed {
			count++
		}
	}
	return count
}

func (n *Node) infoLocked() string {
	common := fmt.Sprintf("redis_version:7.2.4\r\nserver_mode:cluster\r\ncluster_enabled:1\r\ndb0:keys=%d,expires=0\r\n", n.keys)
	if n.diskFull {
		common += "aof_last_write_status:err\r\n"
	}
	if n.primary == nil {
		return common + "role:master\r\nmaster_repl_offset:100\r\nused_memory:2048\r\nconnected_clients:3\r\nredwing_version:test\r\n"
	}
	link := "up"
	if n.unlinked {
		link = "down"
	}
	return common + "role:slave\r\nmaster_link_status:" + link + "\r\nslave_repl_offset:90\r\nused_memory:1024\r\nconnected_clients:1\r\nredwing_version:test\r\n"
}

// writeConcern returns the settings of a cluster without synchronous writes.
func writeConcern() []byte {
	out := redcon.AppendArray(nil, 10)
	for _, word := range []string{"run", "1", "sync-writes", "no"} {
		out = redcon.AppendBulkString(out, word)
	}
	for _, name := range []string{"sync-min-copies", "sync-timeout"} {
		out = redcon.AppendInt(redcon.AppendBulkString(out, name), 0)
	}
	return redcon.AppendArray(redcon.AppendBulkString(out, "shards"), 0)
}

func (w *World) clusterInfoLocked(n *Node) string {
	var covered slots.Set
	for _, o := range w.membersLocked(n) {
		if !o.failed {
			covered.Union(&o.slots)
		}
	}
	state := "ok"
	if covered.Len() < slots.Count {
		state = "fail"
	}
	if n.slots.Empty() && len(w.membersLocked(n)) == 1 { // a new node
		return "cluster_state:fail\r\ncluster_current_epoch:0\r\nredwing_cluster_id:\r\nredwing_quorum:0\r\n"
	}
	return "cluster_state:" + state + "\r\ncluster_current_epoch:7\r\nredwing_protocol_version:2\r\nredwing_protocol_version_max:2\r\n" +
		"redwing_pinned_voter_ids:" + w.mu.pinned + "\r\n" + w.mu.losses
}

func (w *World) nodesLocked(n *Node) string {
	var b strings.Builder
	for _, o := range w.membersLocked(n) {
		if o == n || !n.isolated {
			b.WriteString(o.lineLocked(o == n))
		}
	}
	return b.String()
}

// parseRanges parses "from", "to", ...
func parseRanges(args []string) (set slots.Set, err error) {
	for i := 0; i+1 < len(args); i += 2 {
		from, errFrom := strconv.Atoi(args[i])
		to, errTo := strconv.Atoi(args[i+1])
		if errFrom != nil || errTo != nil || from > to || to >= slots.Count {
			return set, fmt.Errorf("bad range %s-%s", args[i], args[i+1])
		}
		set.AddRange(slots.Range{From: slots.Slot(from), To: slots.Slot(to)})
	}
	return set, nil
}

// migrateLocked starts a job: SLOTSRANGE from to ... NODE id. REQUIRES: w.mu held.
func (w *World) migrateLocked(n *Node, args []string) ([]byte, func()) {
	for len(args) > 2 && args[len(args)-2] == "ALLOW" {
		args = args[:len(args)-2]
	}
	set, err := parseRanges(args[1 : len(args)-2])
	if err != nil {
		return failure("ERR " + err.Error()), nil
	}
	if !n.slots.Contains(&set) {
		return failure("ERR Slots are not served by this node."), nil
	}
	for _, j := range w.mu.jobs {
		if j.state == "" && j.slots.Intersects(&set) {
			return failure("ERR Slot is already being moved by job " + j.name), nil
		}
	}
	for _, o := range w.membersLocked(n) {
		if o.ID != args[len(args)-1] {
			continue
		}
		j := &job{name: fmt.Sprintf("%02d%s", len(w.mu.jobs), strings.Repeat("0", 38)), source: n, target: o, slots: set, left: w.mu.polls}
		w.mu.jobs = append(w.mu.jobs, j)
		hook := w.mu.onJob
		w.mu.onJob = nil
		return ok(), hook
	}
	return failure("ERR Unknown node"), nil
}

// jobsLocked lists the jobs from or to n, newest first. Each listing advances the running jobs.
// REQUIRES: w.mu held.
func (w *World) jobsLocked(n *Node) []byte {
	var mine []*job
	for _, j := range slices.Backward(w.mu.jobs) {
		if j.source != n && j.target != n {
			continue
		}
		mine = append(mine, j)
		if j.state == "" && !w.mu.stuck && j.source == n {
			if j.left--; j.left < 0 {
				w.commitLocked(j)
			}
		}
	}
	out := redcon.AppendArray(nil, len(mine))
	for _, j := range mine {
		out = n.appendJobLocked(out, j)
	}
	return out
}

func (n *Node) appendJobLocked(out []byte, j *job) []byte {
	operation, state, done := "IMPORT", j.state, 0
	if j.source == n {
		operation = "EXPORT"
	}
	if state == "" {
		state = "copy"
		done = max(0, 10-j.left)
	}
	return appendFields(out,
		"name", j.name, "operation", operation, "slot_ranges", j.slots.String(),
		"target_node", j.target.ID, "source_node", j.source.ID,
		"create_time", slices.Index(n.w.mu.jobs, j)+1, "last_update_time", 9,
		"state", state, "message", j.message, "remaining_repl_size", 0, "keys_done", done, "keys_total", 10,
	)
}

// eventLog is the same for all clusters: a failover, and the loss of the shard.
func eventLog(args []string) []byte {
	events := [][]any{
		{"event", 1, "time_ms", 1_000_000, "kind", "failover", "text", "10.0.0.2:7000 took over from 10.0.0.1:7000", "node", "10.0.0.2:7000",
			"node_id", strings.Repeat("2", 40), "peer", "10.0.0.1:7000", "peer_id", strings.Repeat("1", 40), "mode", "auto", "cause", "silent",
			"lost_bytes", -1, "confirmed_ms", 500, "lease_over_ms", 600, "proposed_ms", 601, "promoted_ms", 610, "serving_ms", 640},
		{"event", 2, "time_ms", 2_000_000, "kind", "data-loss", "text", "DATA LOSS", "node", "10.0.0.2:7000", "node_id", strings.Repeat("2", 40),
			"slots", 100, "keys", 12},
	}
	after, _ := strconv.Atoi(args[len(args)-1])
	events = events[min(after, len(events)):]
	out := redcon.AppendArray(nil, len(events))
	for _, e := range events {
		out = appendFields(out, e...)
	}
	return out
}

// appendFields writes names and their values, strings or ints.
func appendFields(out []byte, fields ...any) []byte {
	out = redcon.AppendArray(out, len(fields))
	for _, f := range fields {
		if v, ok := f.(int); ok {
			out = redcon.AppendInt(out, int64(v))
			continue
		}
		out = redcon.AppendBulkString(out, f.(string))
	}
	return out
}
