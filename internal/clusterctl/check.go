package clusterctl

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redwingdb/redwing/internal/slots"
)

// Finding is one error or warning of a check.
type Finding struct {
	Severity string // "error" makes the cluster unhealthy, "warning" does not
	Node     string // address; "": the whole cluster
	Text     string
}

// MarshalJSON implements json.Marshaler.
func (f Finding) MarshalJSON() ([]byte, error) {
	return json.Marshal(struct {
		Severity string `json:"severity"`
		Node     orNull `json:"node"`
		Text     string `json:"text"`
	}{f.Severity, orNull(f.Node), f.Text})
}

// Report is the result of a check.
type Report struct {
	Nodes    int       `json:"node_count"`
	Shards   int       `json:"shard_count"` // primaries with slots
	Covered  int       `json:"slots_covered"`
	Findings []Finding `json:"findings"`

	upgrade upgrade
}

// Healthy reports whether no finding is an error.
func (r *Report) Healthy() bool {
	return !slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Severity == "error" })
}

// MarshalJSON implements json.Marshaler. "healthy" comes first.
func (r *Report) MarshalJSON() ([]byte, error) {
	type fields Report
	return json.Marshal(struct {
		Healthy bool `json:"healthy"`
		*fields
	}{r.Healthy(), (*fields)(r)})
}

func (r *Report) errorf(node, format string, args ...any) {
	r.Findings = append(r.Findings, Finding{"error", node, fmt.Sprintf(format, args...)})
}

func (r *Report) warnf(node, format string, args ...any) {
	r.Findings = append(r.Findings, Finding{"warning", node, fmt.Sprintf(format, args...)})
}

// Check is Inspect, and reports recent losses of data and shards whose function libraries differ.
func Check(ctx context.Context, c *Conns, seed string) (*Report, error) {
	r, err := Inspect(ctx, c, seed)
	if err != nil {
		return nil, err
	}
	st, info, err := c.stateAndInfo(ctx, seed)
	if err != nil {
		return nil, err
	}
	r.reportLibraries(ctx, c, st)
	r.reportLosses(time.Now(), st, info)
	return r, nil
}

// Ages up to which a loss of data is an error, or a warning.
const (
	lossErrorAge   = time.Hour
	lossWarningAge = 7 * 24 * time.Hour
)

// reportLosses reports the losses in CLUSTER INFO.
func (r *Report) reportLosses(now time.Time, st *State, info map[string]string) {
	for i := range number(info["redwing_data_losses"]) {
		loss := parsePairs(info[fmt.Sprintf("redwing_loss%d", i)])
		at := time.UnixMilli(number(loss["time_ms"]))
		if now.Sub(at) > lossWarningAge {
			continue
		}
		name := shortID(loss["node"])
		if n := st.Node(loss["node"]); n != nil {
			name = n.Addr
		}
		how, what := "came back without data", "about "+Count(number(loss["keys"]), "key")
		if loss["behind"] == "true" {
			how, what = "took over with older data", "acknowledged writes"
		}
		report := r.errorf
		if now.Sub(at) > lossErrorAge {
			report = r.warnf
		}
		if loss["given_up"] == "true" { // the operator has decided that
			how, report = "was given up", r.warnf
		}
		if loss["accepted"] == "true" {
			how, report = how+" (accepted)", r.warnf
		}
		report(name, "%s at %s: %s lost %s", how, at.UTC().Format(time.DateTime+"Z"), Count(number(loss["slots"]), "slot"), what)
	}
}

// AcceptLosses records in the cluster that the operator knows of all losses of data so far. Check then
// reports them as warnings.
func AcceptLosses(ctx context.Context, c *Conns, seed string) error {
	_, err := c.Do(ctx, seed, "CLUSTER", "ACCEPT-LOSSES")
	return err
}

// parsePairs parses "name=value,name=value".
func parsePairs(text string) map[string]string {
	out := map[string]string{}
	for pair := range strings.SplitSeq(text, ",") {
		name, value, _ := strings.Cut(pair, "=")
		out[name] = value
	}
	return out
}

// Inspect asks every member for its view and reports problems: shards that are not served, members
// that failed or do not answer, slots without an owner, members that disagree, replicas that do not
// follow, missing voters, half-open slots, primaries without a replica, and an unfinished upgrade.
func Inspect(ctx context.Context, c *Conns, seed string) (*Report, error) {
	st, err := c.State(ctx, seed)
	if err != nil {
		return nil, err
	}
	r := &Report{Nodes: len(st.Nodes), Findings: []Finding{}}
	parts := make([]Report, len(st.Nodes))
	info, err := c.Fields(ctx, seed, "CLUSTER", "INFO")
	if err != nil {
		return nil, err
	}
	r.Covered = st.covered(info)
	if err := quorumError(info); err != nil {
		r.errorf("", "%v", err)
		if errors.Is(err, errNoCluster) {
			return r, nil // slots and voters come with the cluster
		}
	}
	covered := st.Covered()
	for _, n := range st.Down() {
		r.errorf(n.Addr, "is the primary of a shard that is down: %d slots are not served (%s)%s", n.Slots.Len(), abbreviate(n.Slots.String()), downReason(info, n.ID))
	}
	if covered.Len() < slots.Count {
		missing := slots.All()
		missing.Subtract(&covered)
		r.errorf("", "%d slots have no owner: %s", missing.Len(), abbreviate(missing.String()))
	}
	said := make([]protocol, len(st.Nodes))
	each(len(st.Nodes), func(i int) { said[i] = parts[i].checkNode(ctx, c, st, &st.Nodes[i]) })
	if err := ctx.Err(); err != nil {
		return nil, fmt.Errorf("interrupted: %w", err)
	}
	for i := range parts {
		r.Findings = append(r.Findings, parts[i].Findings...)
	}
	r.upgrade = newUpgrade(st, said)
	if text := r.upgrade.pending(); text != "" {
		r.warnf("", "%s", text)
	}
	for _, n := range st.Primaries() {
		if n.Slots.Empty() {
			continue
		}
		r.Shards++
		if len(st.ReplicasOf(n.ID)) == 0 {
			r.warnf(n.Addr, "has no replica")
		}
	}
	return r, nil
}

// downReason returns ": " and why no copy replaces the primary id, or "" if CLUSTER INFO does not say.
func downReason(info map[string]string, id string) string {
	for i := range number(info["redwing_shards_down"]) {
		name := fmt.Sprintf("redwing_down%d", i)
		if why := info[name+"_reason"]; why != "" && strings.EqualFold(parsePairs(info[name])["node"], id) {
			return ": " + why
		}
	}
	return ""
}

// errNoQuorum is returned when a node hears no majority of the voters.
var errNoQuorum = errors.New("no majority of the voters answers: nothing is served (if they are lost for good: clusterctl recover --force-quorum)")

// errNoCluster is returned for a new node.
var errNoCluster = errors.New("this node is in no cluster yet: clusterctl create forms one, clusterctl add-node adds the node to another")

// lacksQuorum reads it from CLUSTER INFO.
func lacksQuorum(info map[string]string) bool { return info["redwing_quorum"] == "0" }

// quorumError says why a node hears no majority. info is its CLUSTER INFO.
func quorumError(info map[string]string) error {
	id, known := info["redwing_cluster_id"]
	switch {
	case !lacksQuorum(info):
		return nil
	case known && id == "":
		return errNoCluster
	}
	return errNoQuorum
}

// checkNode adds the findings of one member, and returns its protocol versions if it answers.
func (r *Report) checkNode(ctx context.Context, c *Conns, st *State, n *Node) (said protocol) {
	ctx, cancel := overview(ctx, n)
	defer cancel()
	own, err := c.State(ctx, n.Addr)
	if err != nil {
		r.errorf(n.Addr, "does not answer%s", errorDetail(err))
		return said
	}
	if own.Self != n.ID {
		r.errorf(n.Addr, "is node %s, not %s", shortID(own.Self), n.ShortID())
		return said
	}
	if n.Failed() {
		r.errorf(n.Addr, "answers, but the cluster considers it failed (%s)", strings.Join(n.Flags, ","))
	}
	r.compareViews(n, own, st)
	if self := own.Node(own.Self); self.IsPrimary() { // only the node itself shows them; replicas repeat their primary
		for _, open := range self.Open {
			r.warnf(n.Addr, "has a half-open slot %s: unless a tool moves it now, run redis-cli --cluster fix", open)
		}
	}
	info, err := c.Fields(ctx, n.Addr, "CLUSTER", "INFO")
	if err != nil {
		r.errorf(n.Addr, "%v", err)
		return said
	}
	said = protocolIn(info)
	// Slots without an owner and shards that are down are reported once, not for every member.
	if served := st.Served(); info["cluster_state"] != "ok" && served.Len() == slots.Count {
		r.errorf(n.Addr, "reports cluster_state:%s", info["cluster_state"])
	}
	if has, want := info["redwing_voters"], info["redwing_voters_wanted"]; n.ID == st.Self && number(has) < number(want) {
		r.errorf("", "the topology log has %s of %s voters: until it has all of them, the death of one node may stop the cluster", has, want)
	}
	if _, err := c.doOnce(ctx, n.Addr, "PING"); err != nil && strings.HasPrefix(err.Error(), "BUSY ") {
		r.errorf(n.Addr, "is busy with a script that does not end: SCRIPT KILL or FUNCTION KILL ends it, unless it has written")
	}
	repl, err := c.Fields(ctx, n.Addr, "INFO", "replication", "persistence")
	if err != nil {
		r.errorf(n.Addr, "%v", err)
		return said
	}
	if cannotLog(repl) {
		r.errorf(n.Addr, "%v", errCannotLog)
	}
	if n.IsPrimary() {
		return said
	}
	if repl["role"] != "slave" || repl["master_link_status"] != "up" {
		r.errorf(n.Addr, "is not linked to its primary (role %s, link %s)", repl["role"], repl["master_link_status"])
	}
	return said
}

// compareViews reports where n, which has the view own, disagrees with the node that was asked.
func (r *Report) compareViews(n *Node, own, st *State) {
	for i := range own.Nodes {
		if other := st.Node(own.Nodes[i].ID); own.Nodes[i].Failed() && other != nil && !other.Failed() {
			r.errorf(n.Addr, "considers %s failed, unlike %s", other.Addr, seedName(st))
		}
	}
	if own.Signature() != st.Signature() {
		r.errorf(n.Addr, "sees another topology than %s", seedName(st))
	}
}

// errorDetail returns the reason in parentheses, unless the node just cannot be reached.
func errorDetail(err error) string {
	switch {
	case errors.Is(err, ErrUnreachable):
		return ""
	case errors.Is(err, errSilent):
		return ", but accepts connections: it may hang"
	}
	return " (" + err.Error() + ")"
}

func seedName(st *State) string {
	if me := st.Node(st.Self); me != nil {
		return me.Addr
	}
	return "the node that was asked"
}

// WaitHealthy waits until Inspect finds no error and at least want members. After the timeout it
// returns ErrTimeout with the first remaining error.
func WaitHealthy(ctx context.Context, c *Conns, seed string, want int) error {
	return waitFor(ctx, c.o.Timeout, func() (bool, string, error) {
		r, err := Inspect(ctx, c, seed)
		switch {
		case err != nil:
			return false, err.Error(), nil
		case r.Nodes < want:
			return false, fmt.Sprintf("%d of %d nodes", r.Nodes, want), nil
		case !r.Healthy():
			return false, r.firstError(), nil
		}
		return true, "", nil
	})
}

func (r *Report) firstError() string {
	for _, f := range r.Findings {
		if f.Severity == "error" {
			return joinWords(f.Node, f.Text)
		}
	}
	return ""
}
