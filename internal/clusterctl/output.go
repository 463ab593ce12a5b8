package clusterctl

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/jedib0t/go-pretty/v6/text"
)

// Tables fit into 80 columns if addresses have up to 20 characters. Wrapped rows are hard to read.
// The JSON has the remaining fields.

func newTable(w io.Writer, header ...any) table.Writer {
	t := table.NewWriter()
	t.SetOutputMirror(w)
	style := table.StyleDefault
	style.Options = table.OptionsNoBordersAndSeparators
	style.Format.Header = text.FormatUpper
	t.SetStyle(style)
	t.AppendHeader(header)
	return t
}

// PrintStatus writes a line for each shard that is down, a line on the cluster, and a table of its
// members.
func PrintStatus(w io.Writer, s *Status) error {
	if s.isNew {
		if err := printHanging(w, "", errNoCluster.Error()); err != nil {
			return err
		}
	} else if !s.Quorum {
		if err := printHanging(w, "DOWN: ", errNoQuorum.Error()); err != nil {
			return err
		}
	}
	for _, n := range s.Nodes {
		if !slices.Contains(s.Down, n.Addr) {
			continue
		}
		if _, err := fmt.Fprintf(w, "DOWN: the %d slots of %s are not served%s\n", n.Slots, n.Addr, downReason(s.info, n.ID)); err != nil {
			return err
		}
	}
	if s.upgrade != "" {
		if err := printHanging(w, "UPGRADE: ", s.upgrade); err != nil {
			return err
		}
	}
	if _, err := fmt.Fprintf(w, "cluster %s, %d of 16384 slots covered, %s, epoch %d\n\n", s.State, s.Covered, Count(s.Keys, "key"), s.Epoch); err != nil {
		return err
	}
	t := newTable(w, "address", "role", "slots", "keys", "memory", "lag", "state")
	for i := range s.Nodes {
		n := &s.Nodes[i]
		t.AppendRow(table.Row{n.Addr, n.Role, n.Slots, orDash(n.Keys, func(k int64) string { return strconv.FormatInt(k, 10) }), orDash(n.Memory, bytesText), orDash(n.LagBytes, bytesText), n.stateText()})
	}
	alignRight(t, "keys", "memory", "lag")
	t.Render()
	if voters := s.votersText(); voters != "" {
		if _, err := fmt.Fprintln(w); err != nil {
			return err
		}
		return printHanging(w, "voters: ", voters)
	}
	return nil
}

// stateText returns the state in a few words. For a healthy node it says whether the node is in
// sync.
func (n *NodeStatus) stateText() string {
	switch {
	case n.State != "ok":
		return n.State
	case n.Link != "" && n.Link != "up":
		return "link " + string(n.Link)
	case n.InSync == nil:
		return "ok"
	case *n.InSync:
		return "in sync"
	}
	return "not in sync"
}

func orDash[T any](v *T, text func(T) string) string {
	if v == nil {
		return "-"
	}
	return text(*v)
}

func alignRight(t table.Writer, columns ...string) {
	var list []table.ColumnConfig
	for _, name := range columns {
		list = append(list, table.ColumnConfig{Name: name, Align: text.AlignRight, AlignHeader: text.AlignRight})
	}
	t.SetColumnConfigs(list)
}

// PrintNodes writes a table of the members with shortened ids and slot ranges.
func PrintNodes(w io.Writer, st *State) {
	t := newTable(w, "id", "address", "role", "state", "slots", "ranges")
	for _, m := range st.Members() {
		t.AppendRow(table.Row{shortID(m.ID), m.Addr, m.Role, m.State, m.Slots, shorten(m.Ranges, 22)})
	}
	t.Render()
}

// PrintReport writes the findings of a check.
func PrintReport(w io.Writer, r *Report) error {
	for _, f := range r.Findings {
		if err := printHanging(w, fmt.Sprintf("%-7s  ", f.Severity), joinWords(f.Node, f.Text)); err != nil {
			return err
		}
	}
	verdict := "healthy"
	if !r.Healthy() {
		verdict = "unhealthy"
	}
	_, err := fmt.Fprintf(w, "%s: %s, %s, %d of 16384 slots covered\n", verdict, Count(r.Nodes, "node"), Count(r.Shards, "shard"), r.Covered)
	return err
}

// PrintMigrations writes a table of the slot moves, newest first, and their messages.
func PrintMigrations(w io.Writer, jobs []Migration) error {
	if len(jobs) == 0 {
		_, err := fmt.Fprintln(w, "no slots have moved lately")
		return err
	}
	t := newTable(w, "job", "source", "target", "slots", "state")
	var messages strings.Builder
	for i := range jobs {
		j := &jobs[i]
		t.AppendRow(table.Row{shortID(j.Name), nodeText(j.Source, j.SourceAddr), nodeText(j.Target, j.TargetAddr), j.Count(), j.stateText()})
		if j.Message != "" {
			fmt.Fprintf(&messages, "%s: %s\n", shortID(j.Name), j.Message)
		}
	}
	t.Render()
	_, err := io.WriteString(w, messages.String())
	return err
}

func (m *Migration) stateText() string {
	if !m.Running() || m.KeysTotal == 0 {
		return m.State
	}
	return fmt.Sprintf("%s %d%%", m.State, min(100, 100*m.KeysDone/m.KeysTotal))
}

// PrintManifest writes the content of a backup.
func PrintManifest(w io.Writer, m *Manifest) error {
	if _, err := fmt.Fprintf(w, "backup of cluster %s, %s, %s, %s\n\n", dash(shortID(m.Cluster)), m.Created.Format(time.RFC3339), Count(m.Keys(), "key"), bytesText(m.Bytes())); err != nil {
		return err
	}
	t := newTable(w, "file", "keys", "size", "slots", "read from")
	for i := range m.Shards {
		s := &m.Shards[i]
		t.AppendRow(table.Row{s.File, s.Keys, bytesText(s.Bytes), shorten(s.Slots, 14), s.From})
	}
	t.Render()
	return nil
}

// Count returns "1 key" or "2 keys", "1 primary" or "2 primaries".
func Count[N int | int64 | uint64](n N, one string) string {
	if n == 1 {
		return "1 " + one
	}
	if stem, ok := strings.CutSuffix(one, "ry"); ok {
		return fmt.Sprintf("%d %sries", n, stem)
	}
	return fmt.Sprintf("%d %ss", n, one)
}

// PrintRestore writes the result of a restore.
func PrintRestore(w io.Writer, r *RestoreResult) error {
	text := fmt.Sprintf("restored: %s in the backup", Count(r.Keys, "key"))
	if r.Kept > 0 {
		text += fmt.Sprintf(", %d of them already in the cluster and left unchanged", r.Kept)
	}
	if r.Skipped > 0 {
		text += fmt.Sprintf(", %d of them restored before", r.Skipped)
	}
	if r.Compared > 0 {
		text += fmt.Sprintf("; %d compared", r.Compared)
	}
	if _, err := fmt.Fprintf(w, "%s; %s in the cluster\n", text, Count(r.Total, "key")); err != nil {
		return err
	}
	return printNotes(w, r.Notes)
}

func printNotes(w io.Writer, notes []string) error {
	for _, n := range notes {
		if err := printHanging(w, "note: ", n); err != nil {
			return err
		}
	}
	return nil
}

// PrintImport writes the result of an import.
func PrintImport(w io.Writer, r *ImportResult) error {
	if _, err := fmt.Fprintf(w, "imported: the cluster has %s\n%d copied, %s followed, %s read again\n%s compared, %d repaired, cut over in %d ms\n\n",
		Count(r.Total, "key"), r.Keys, Count(r.Writes, "write"), Count(r.Recopied, "key"), Count(r.Compared, "key"), r.Repaired, r.PausedMS); err != nil {
		return err
	}
	if r.Resumed+r.Restarted > 0 {
		if _, err := fmt.Fprintf(w, "connections to the source broke: %d continued, %d started over\n\n", r.Resumed, r.Restarted); err != nil {
			return err
		}
	}
	t := newTable(w, "source", "keys", "offset")
	for _, s := range r.Sources {
		t.AppendRow(table.Row{s.Addr, s.Keys, s.Offset})
	}
	t.Render()
	return printNotes(w, r.Notes)
}

// columns is the width of a terminal into which output should fit.
const columns = 80

// printHanging writes text after label. If it is long, it goes on in the next lines, below its beginning.
// After a label that takes more than half of the line, such as a host name, it begins in the next line.
func printHanging(w io.Writer, label, long string) error {
	indent, line := len(label), label
	if indent > columns/2 && indent+len(long) > columns {
		indent, line = 8, strings.TrimRight(label, " ")+"\n"+strings.Repeat(" ", 8)
	}
	at := indent
	for i, word := range strings.Fields(long) {
		switch {
		case i == 0:
		case at+1+len(word) > columns:
			line += "\n" + strings.Repeat(" ", indent)
			at = indent
		default:
			line += " "
			at++
		}
		line += word
		at += len(word)
	}
	_, err := fmt.Fprintln(w, line)
	return err
}

func nodeText(id string, addr orNull) string {
	if addr == "" {
		return dash(shortID(id))
	}
	return string(addr)
}

func joinWords(a, b string) string {
	if a == "" {
		return b
	}
	return a + " " + b
}

func dash(s string) string {
	if s == "" {
		return "-"
	}
	return s
}

// bytesText formats a size: 512B, 1.50K, 3.25M.
func bytesText(n int64) string {
	units := []string{"B", "K", "M", "G", "T"}
	v, i := float64(n), 0
	for v >= 1024 && i < len(units)-1 {
		v, i = v/1024, i+1
	}
	if i == 0 {
		return fmt.Sprintf("%dB", n)
	}
	return fmt.Sprintf("%.2f%s", v, units[i])
}
