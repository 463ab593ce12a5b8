package clusterctl

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"

	"github.com/redwingdb/redwing/internal/clock"
)

// NodeLoad is what a node does. Rates are per second. A figure is nil if the node has not told it.
type NodeLoad struct {
	Addr     string   `json:"addr"`
	Role     string   `json:"role"`
	State    string   `json:"state"` // as in Status
	Ops      *float64 `json:"calls_per_second"`
	CPU      *float64 `json:"cpu_percent"` // of one core
	Memory   *int64   `json:"used_memory"`
	Clients  *int64   `json:"clients"`
	NetIn    *float64 `json:"input_bytes_per_second"`
	NetOut   *float64 `json:"output_bytes_per_second"`
	LagBytes *int64   `json:"lag_bytes"` // as in Status
}

// CommandLoad is what a command costs in the whole cluster.
type CommandLoad struct {
	Command string  `json:"command"`
	Ops     float64 `json:"calls_per_second"`
	CPU     float64 `json:"cpu_percent"`
	Usec    float64 `json:"usec_per_call"`
}

// ClusterLoad is what the cluster does.
type ClusterLoad struct {
	State    string                `json:"state"`
	Covered  int                   `json:"slots_covered"`
	Ops      float64               `json:"calls_per_second"`
	Nodes    []NodeLoad            `json:"nodes"`
	Commands orEmpty[*CommandLoad] `json:"commands"` // those that take most time first
}

// TopCommands is how many commands a ClusterLoad has.
const TopCommands = 8

// Sample is the state of all counters at one time.
type Sample struct {
	at     time.Time
	status *Status
	info   []map[string]string // of status.Nodes; nil: no answer
}

// TakeSample reads the counters of every node.
func TakeSample(ctx context.Context, c *Conns, seed string) (*Sample, error) {
	status, err := ReadStatus(ctx, c, seed)
	if err != nil {
		return nil, err
	}
	s := &Sample{at: time.Now(), status: status, info: make([]map[string]string, len(status.Nodes))}
	each(len(s.info), func(i int) {
		ctx, cancel := context.WithTimeout(ctx, overviewTimeout)
		defer cancel()
		if status.Nodes[i].State != "unreachable" {
			s.info[i], _ = c.Fields(ctx, status.Nodes[i].Addr, "INFO", "all") // no answer: no figures
		}
	})
	return s, ctx.Err()
}

// Since returns the load between an earlier sample and s.
func (s *Sample) Since(old *Sample) *ClusterLoad {
	seconds := max(s.at.Sub(old.at).Seconds(), 0.001)
	load := &ClusterLoad{State: s.status.State, Covered: s.status.Covered}
	commands := map[string]*CommandLoad{}
	for i := range s.status.Nodes {
		n := &s.status.Nodes[i]
		nl := NodeLoad{Addr: n.Addr, Role: n.Role, State: n.stateText(), LagBytes: n.LagBytes}
		now, before := s.info[i], old.infoOf(n.ID)
		if now != nil {
			nl.Memory, nl.Clients = new(number(now["used_memory"])), new(number(now["connected_clients"]))
		}
		if now != nil && before != nil && now["run_id"] == before["run_id"] {
			rate := func(field string) float64 { return max(0, decimal(now[field])-decimal(before[field])) / seconds }
			nl.Ops = new(rate("total_commands_processed"))
			nl.CPU = new(100 * (rate("used_cpu_user") + rate("used_cpu_sys")))
			nl.NetIn, nl.NetOut = new(rate("total_net_input_bytes")), new(rate("total_net_output_bytes"))
			load.Ops += *nl.Ops
			addCommands(commands, now, before, seconds)
		}
		load.Nodes = append(load.Nodes, nl)
	}
	for _, c := range commands {
		load.Commands = append(load.Commands, c)
	}
	slices.SortFunc(load.Commands, func(a, b *CommandLoad) int {
		return cmp.Or(cmp.Compare(b.CPU, a.CPU), cmp.Compare(a.Command, b.Command))
	})
	load.Commands = load.Commands[:min(TopCommands, len(load.Commands))]
	return load
}

func (s *Sample) infoOf(id string) map[string]string {
	for i := range s.status.Nodes {
		if s.status.Nodes[i].ID == id {
			return s.info[i]
		}
	}
	return nil
}

// addCommands adds what the commands of a node have cost between two replies to INFO.
func addCommands(commands map[string]*CommandLoad, now, before map[string]string, seconds float64) {
	for field, value := range now {
		name, ok := strings.CutPrefix(field, "cmdstat_")
		if !ok {
			continue
		}
		a, b := parsePairs(value), parsePairs(before[field])
		calls, usec := decimal(a["calls"])-decimal(b["calls"]), decimal(a["usec"])-decimal(b["usec"])
		if calls <= 0 {
			continue
		}
		c := commands[name]
		if c == nil {
			c = &CommandLoad{Command: name}
			commands[name] = c
		}
		c.Ops += calls / seconds
		c.CPU += usec / seconds / 10_000 // 1e6 microseconds a second are 100 %
		c.Usec = c.CPU * 10_000 / c.Ops
	}
}

// Top shows the load every interval until ctx ends.
func Top(ctx context.Context, c *Conns, seed string, interval time.Duration, show func(*ClusterLoad) error) error {
	old, err := TakeSample(ctx, c, seed)
	for err == nil {
		if clock.Sleep(ctx, interval) != nil {
			return nil
		}
		var now *Sample
		if now, err = TakeSample(ctx, c, seed); err == nil {
			err = show(now.Since(old))
			old = now
		}
	}
	if ctx.Err() != nil {
		return nil // the user has seen enough
	}
	return err
}

// PrintLoad writes a line on the cluster, a table of its nodes and one of the busiest commands.
func PrintLoad(w io.Writer, l *ClusterLoad, colours Colours) error {
	if _, err := fmt.Fprintf(w, "cluster %s, %d of 16384 slots covered, %.0f calls a second\n\n", colours.state(l.State), l.Covered, l.Ops); err != nil {
		return err
	}
	t := newTable(w, "address", "role", "calls/s", "cpu", "memory", "lag", "state")
	for _, n := range l.Nodes {
		ops := orDash(n.Ops, func(v float64) string { return fmt.Sprintf("%.0f", v) })
		cpu := orDash(n.CPU, func(v float64) string { return fmt.Sprintf("%.0f%%", v) })
		t.AppendRow(table.Row{n.Addr, n.Role, ops, cpu, orDash(n.Memory, bytesText), orDash(n.LagBytes, bytesText), colours.state(n.State)})
	}
	alignRight(t, "calls/s", "cpu", "memory", "lag")
	t.Render()
	if len(l.Commands) == 0 {
		return nil
	}
	if _, err := fmt.Fprintln(w); err != nil {
		return err
	}
	t = newTable(w, "command", "calls/s", "cpu", "usec/call")
	for _, c := range l.Commands {
		t.AppendRow(table.Row{shorten(c.Command, 24), fmt.Sprintf("%.0f", c.Ops), fmt.Sprintf("%.1f%%", c.CPU), fmt.Sprintf("%.1f", c.Usec)})
	}
	alignRight(t, "calls/s", "cpu", "usec/call")
	t.Render()
	return nil
}
