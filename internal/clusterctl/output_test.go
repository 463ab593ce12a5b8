package clusterctl

import (
	"fmt"
	"io"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/redwingdb/redwing/internal/clusterctl/fakecluster"
	"github.com/redwingdb/redwing/internal/slots"
)

func TestCount(t *testing.T) {
	for want, got := range map[string]string{
		"0 keys": Count(0, "key"), "1 key": Count(1, "key"), "1 primary": Count(1, "primary"), "3 primaries": Count(3, "primary"),
		"n0                    gives 1 slot to n1 (7)": Step{Action: MoveSlots, Node: "n0", Target: "n1", Slots: "7", Count: 1}.String(),
	} {
		if got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

// Every table of six nodes with usual addresses fits into 80 columns, even with large figures and
// errors.
func TestTablesFit(t *testing.T) {
	const widest = 80
	addr := func(i int) string { return fmt.Sprintf("192.168.100.%d:7000", 101+i) }
	st := &State{}
	status := &Status{State: "ok", Covered: 16384, Keys: 98765432, Epoch: 12345}
	settings := &Settings{SyncWrites: "always"}
	manifest := &Manifest{Cluster: strings.Repeat("c", 40), Created: time.Unix(1e9, 0).UTC()}
	imported := &ImportResult{Keys: 98765432, Writes: 98765432, Total: 98765432}
	var jobs []Migration
	for i := range 6 {
		n := Node{ID: fmt.Sprintf("%040d", i), Addr: addr(i), Flags: []string{"master"}}
		if i < 3 {
			n.Slots, _ = slots.ParseSet(fmt.Sprintf("%d-%d %d-%d %d", i*5000, i*5000+2000, i*5000+2500, i*5000+4000, i*5000+4500))
		} else {
			n.Primary = fmt.Sprintf("%040d", i-3)
		}
		st.Nodes = append(st.Nodes, n)
	}
	for i := range st.Nodes {
		n := NodeStatus{Member: st.member(&st.Nodes[i]), Keys: new(int64(98765432)), Memory: new(int64(123) << 30), InSync: new(false)}
		if n.Role == "replica" {
			n.LagBytes = new(int64(123) << 20)
		}
		if i == 5 {
			n.State = "unreachable"
		}
		status.Nodes = append(status.Nodes, n)
		jobs = append(jobs, Migration{
			Name: strings.Repeat("a", 40), State: "handoff", SourceAddr: orNull(addr(0)), TargetAddr: orNull(addr(i)),
			Slots: st.Nodes[0].Slots.String(), KeysDone: 98765, KeysTotal: 98765,
		})
		manifest.Shards = append(manifest.Shards, ShardBackup{
			File: "shard-12345678.rdb", Bytes: 123 << 30, Keys: 98765432, Slots: st.Nodes[0].Slots.String(), From: addr(i),
		})
		settings.Shards = append(settings.Shards, InSyncSet{
			Shard: n.ID, Copies: 3, MinCopies: 2, InSync: []string{st.Nodes[0].ID, st.Nodes[1].ID, st.Nodes[2].ID},
		})
		imported.Sources = append(imported.Sources, ImportSource{addr(i), 98765432, 123 << 40})
	}
	for name, print := range map[string]func(w io.Writer) error{
		"status":     func(w io.Writer) error { return PrintStatus(w, status) },
		"nodes":      func(w io.Writer) error { PrintNodes(w, st); return nil },
		"migrations": func(w io.Writer) error { return PrintMigrations(w, jobs) },
		"config":     func(w io.Writer) error { return PrintSettings(w, settings, st) },
		"backup":     func(w io.Writer) error { return PrintManifest(w, manifest) },
		"events": func(w io.Writer) error {
			for i := range 6 {
				if err := PrintEvent(w, Event{Text: addr(i) + " took over from " + addr(0) + ", which was silent: confirmed after 501ms, lease over after 602ms"}); err != nil {
					return err
				}
			}
			return nil
		},
		"import": func(w io.Writer) error { return PrintImport(w, imported) },
		"top": func(w io.Writer) error {
			load := &ClusterLoad{State: "ok", Covered: 16384, Ops: 1234567}
			for _, n := range status.Nodes {
				load.Nodes = append(load.Nodes, NodeLoad{Addr: n.Addr, Role: n.Role, State: n.stateText(), Ops: new(1234567.0), CPU: new(1234.0), Memory: n.Memory, Clients: new(int64(10000)), LagBytes: n.LagBytes})
			}
			load.Commands = []*CommandLoad{{"cluster|getkeysinslot-and-more", 1234567, 1234, 123456}}
			return PrintLoad(w, load, false)
		},
		"doctor": func(w io.Writer) error {
			e := &Examination{}
			for i := range 6 {
				e.add("certificates", "warning", addr(i), "runs on the machine of its primary %s: they die together", addr(0))
			}
			return PrintExamination(w, e, false)
		},
	} {
		var b strings.Builder
		if err := print(&b); err != nil {
			t.Fatal(err)
		}
		if strings.Count(b.String(), "\n") < 7 {
			t.Errorf("%s: not all nodes are there\n%s", name, b.String())
		}
		for line := range strings.Lines(b.String()) {
			if n := len(strings.TrimSuffix(line, "\n")); n > widest {
				t.Errorf("%s: %d columns:\n%s", name, n, b.String())
				break
			}
		}
	}
}

// What a dead node does is unknown, not 0.
func TestLoadOfDeadNode(t *testing.T) {
	w, c := fakecluster.Formed(t, 1, 1), dial(t)
	w.Node(1).Kill()
	s := must[*Sample](t)(TakeSample(t.Context(), c, w.Node(0).Addr))
	var b strings.Builder
	if err := PrintLoad(&b, s.Since(s), false); err != nil {
		t.Fatal(err)
	}
	if !regexp.MustCompile(regexp.QuoteMeta(w.Node(1).Addr) + ` +replica +- +- +- +- +unreachable`).MatchString(b.String()) {
		t.Error(b.String())
	}
}
