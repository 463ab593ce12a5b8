package clusterctl

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redwingdb/redwing/internal/clusterctl/fakecluster"
	"github.com/redwingdb/redwing/internal/slots"
)

func TestCheck(t *testing.T) {
	for _, c := range []struct {
		name  string
		spoil func(w *fakecluster.World)
		want  string // severity, number of the node, start of the text
		fatal bool
	}{
		{"healthy", func(*fakecluster.World) {}, "", false},
		{"dead replica", func(w *fakecluster.World) { w.Node(2).Kill() }, "error n2 does not answer", true},
		{"failed but alive", func(w *fakecluster.World) { w.Node(3).Fail() }, "error n3 answers, but the cluster considers it failed", true},
		{"uncovered", func(w *fakecluster.World) { w.Node(0).Disown(slots.Range{From: 5, To: 6}) }, "error  2 slots have no owner: 5-6", true},
		{"unlinked", func(w *fakecluster.World) { w.Node(3).Unlink() }, "error n3 is not linked", true},
		{"full disk", func(w *fakecluster.World) { w.Node(1).FillDisk() }, "error n1 cannot write its append-only file", true},
		{"busy script", func(w *fakecluster.World) { w.Fail("PING", "BUSY Redis is busy running a script.") }, "error n0 is busy with a script", true},
		{"blind", func(w *fakecluster.World) { w.Node(3).Isolate() }, "error n3 sees another topology than n0", true},
		{"shard down", func(w *fakecluster.World) { w.Node(1).Kill() }, "error n1 is the primary of a shard that is down: 8192 slots are not served (8192-16383)", true},
		{"failover under way", func(w *fakecluster.World) { w.Node(1).Suspect() }, "error n1 answers, but the cluster considers it failed (master,fail?)", true},
		{"half-open slot", func(w *fakecluster.World) { w.Node(1).SetOpen("[93-<-x]") }, "warning n1 has a half-open slot [93-<-x]", false},
		{"no replica", func(w *fakecluster.World) { w.Node(3).Leave() }, "warning n1 has no replica", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := fakecluster.Formed(t, 2, 1)
			c.spoil(w)
			r := must[*Report](t)(Check(context.Background(), dial(t), w.Node(0).Addr))
			if r.Healthy() == c.fatal {
				t.Errorf("healthy %v: %+v", r.Healthy(), r.Findings)
			}
			var pairs []string
			for i, addr := range w.Addrs() {
				pairs = append(pairs, addr, fmt.Sprintf("n%d", i))
			}
			var got []string
			for _, f := range r.Findings {
				got = append(got, strings.NewReplacer(pairs...).Replace(f.Severity+" "+f.Node+" "+f.Text))
			}
			all := strings.Join(got, "\n")
			if c.want == "" && all != "" || !strings.Contains(all, c.want) {
				t.Errorf("findings:\n%s\nwant %q", all, c.want)
			}
		})
	}
}

// A loss of data is an error for an hour and a warning for a week. WaitHealthy ignores it.
func TestCheckTellsLosses(t *testing.T) {
	w := fakecluster.Formed(t, 2, 0)
	now := time.UnixMilli(1_800_000_000_000)
	st := must[*State](t)(dial(t).State(context.Background(), w.Node(0).Addr))
	for _, c := range []struct {
		age  time.Duration
		more string
		want string
	}{
		{time.Minute, "", "error n1 came back without data at 2027-01-15 07:59:00Z: 8192 slots lost about 12 keys"},
		{time.Minute, ",accepted=true", "warning n1 came back without data (accepted) at 2027-01-15 07:59:00Z: 8192 slots lost about 12 keys"},
		{2 * time.Hour, "", "warning n1 came back without data at 2027-01-15 06:00:00Z: 8192 slots lost about 12 keys"},
		{8 * 24 * time.Hour, "", ""},
	} {
		var r Report
		r.reportLosses(now, st, map[string]string{
			"redwing_data_losses": "1",
			"redwing_loss0":       fmt.Sprintf("node=%s,slots=8192,keys=12,time_ms=%d,given_up=false", w.Node(1).ID, now.Add(-c.age).UnixMilli()) + c.more,
		})
		got := ""
		for _, f := range r.Findings {
			got = strings.ReplaceAll(f.Severity+" "+f.Node+" "+f.Text, w.Node(1).Addr, "n1")
		}
		if got != c.want {
			t.Errorf("after %v: %q, want %q", c.age, got, c.want)
		}
	}
	w.Lose(w.Node(1), time.Now())
	r := must[*Report](t)(Check(context.Background(), dial(t), w.Node(0).Addr))
	if r.Healthy() {
		t.Errorf("%+v", r)
	}
	if err := WaitHealthy(context.Background(), dial(t), w.Node(0).Addr, 2); err != nil {
		t.Error(err)
	}
}

func TestCheckNeedsTheSeed(t *testing.T) {
	_, err := Check(context.Background(), dial(t), "127.0.0.1:1")
	wantErr(t, err, ErrUnreachable)
}

func TestWaitHealthyTimesOut(t *testing.T) {
	w := fakecluster.Formed(t, 2, 0)
	wantErr(t, WaitHealthy(context.Background(), dialShortTimeout(t), w.Node(0).Addr, 3), ErrTimeout, "2 of 3 nodes")
	w.Node(1).Kill()
	wantErr(t, WaitHealthy(context.Background(), dialShortTimeout(t), w.Node(0).Addr, 2), ErrTimeout, "8192 slots are not served")
}

func TestPrintReport(t *testing.T) {
	var b strings.Builder
	r := &Report{Nodes: 3, Shards: 2, Covered: 16000, Findings: []Finding{
		{"error", "", "384 slots have no owner: 0-383"}, {"warning", "10.0.0.1:7000", "has no replica"},
		{"error", "", "the topology log has 1 of 5 voters: until it has all of them, the death of one node may stop the cluster"},
	}}
	if err := PrintReport(&b, r); err != nil {
		t.Fatal(err)
	}
	const want = `error    384 slots have no owner: 0-383
warning  10.0.0.1:7000 has no replica
error    the topology log has 1 of 5 voters: until it has all of them, the death
         of one node may stop the cluster
unhealthy: 3 nodes, 2 shards, 16000 of 16384 slots covered
`
	if b.String() != want {
		t.Errorf("got\n%s\nwant\n%s", b.String(), want)
	}
}

// Members may disagree on who has failed: then the network is broken between two of them.
func TestMembersDisagree(t *testing.T) {
	seen := "id2 127.0.0.1:2@12 master - 0 0 2 connected 8192-16383\n"
	st := must[*State](t)(ParseNodes("id1 127.0.0.1:1@11 myself,master - 0 0 1 connected 0-8191\n" + seen))
	own := must[*State](t)(ParseNodes("id1 127.0.0.1:1@11 myself,master - 0 0 1 connected 0-8191\n" + strings.Replace(seen, "master", "master,fail?", 1)))
	var r Report
	r.compareViews(&st.Nodes[0], own, st)
	if len(r.Findings) != 1 || r.Findings[0].Text != "considers 127.0.0.1:2 failed, unlike 127.0.0.1:1" {
		t.Error(r.Findings)
	}
}

func TestNoQuorum(t *testing.T) {
	st := must[*State](t)(ParseNodes("id1 127.0.0.1:1@11 myself,master - 0 0 1 connected 0-16383\n"))
	if n := st.covered(map[string]string{"cluster_state": "fail", "cluster_slots_ok": "16384", "redwing_quorum": "0"}); n != 0 {
		t.Errorf("%d slots are served", n)
	}
	var b strings.Builder
	if err := PrintStatus(&b, &Status{State: "fail"}); err != nil || !strings.HasPrefix(b.String(), "DOWN: no majority of the voters answers") {
		t.Error(b.String(), err)
	}
}

// A node that hangs does not delay the overview of the others for long, and check says that it hangs.
func TestHangingNode(t *testing.T) {
	w := fakecluster.Formed(t, 2, 1)
	hung := w.Node(2)
	hung.Hang()
	began := time.Now()
	s, err := ReadStatus(context.Background(), dial(t), w.Node(0).Addr)
	if err != nil || s.Healthy {
		t.Fatal(s, err)
	}
	if took := time.Since(began); took > callTimeout/2 {
		t.Errorf("it took %v", took)
	}
	r, err := Check(context.Background(), dial(t), w.Node(0).Addr)
	if err != nil || !slices.Contains(r.Findings, Finding{"error", hung.Addr, "does not answer, but accepts connections: it may hang"}) {
		t.Error(r, err)
	}
}

func TestStatus(t *testing.T) {
	w := fakecluster.Formed(t, 2, 1)
	w.Node(0).SetKeys(5)
	w.Node(2).SetKeys(5)
	w.Node(3).Kill()
	s := must[*Status](t)(ReadStatus(context.Background(), dial(t), w.Node(1).Addr))
	if s.State != "ok" || s.Covered != slots.Count || s.Keys != 5 || s.Epoch != 7 || s.Healthy || len(s.Nodes) != 4 {
		t.Errorf("%+v", s)
	}
	byAddr := map[string]NodeStatus{}
	for _, n := range s.Nodes {
		byAddr[n.Addr] = n
	}
	if n := byAddr[w.Node(2).Addr]; n.Role != "replica" || string(n.Primary) != w.Node(0).Addr || *n.LagBytes != 10 || n.Link != "up" || n.State != "ok" || *n.Memory != 1024 || !n.Healthy {
		t.Errorf("replica %+v", n)
	}
	if n := byAddr[w.Node(3).Addr]; n.State != "unreachable" || n.Healthy || n.Keys != nil {
		t.Errorf("dead replica %+v", n)
	}
	var b strings.Builder
	if err := PrintStatus(&b, s); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"cluster ok, 16384 of 16384 slots covered, 5 keys, epoch 7\n", "2.00K", "unreachable"} {
		if !strings.Contains(b.String(), want) {
			t.Errorf("%q is not in\n%s", want, b.String())
		}
	}
	b.Reset()
	if err := PrintJSON(&b, s); err != nil || !json.Valid([]byte(b.String())) {
		t.Errorf("%v in %s", err, b.String())
	}
}

// Status lists shards that are down first, and does not count their slots as covered.
func TestStatusOfLostShard(t *testing.T) {
	w := fakecluster.Formed(t, 3, 1)
	print := func() (*Status, string) {
		t.Helper()
		s := must[*Status](t)(ReadStatus(context.Background(), dial(t), w.Node(0).Addr))
		var b strings.Builder
		if err := PrintStatus(&b, s); err != nil {
			t.Fatal(err)
		}
		return s, b.String()
	}
	w.Node(2).Suspect()
	if s, text := print(); len(s.Down) != 0 || s.Covered != slots.Count || !strings.HasPrefix(text, "cluster ok, 16384 of 16384") {
		t.Errorf("while a failover is under way: %+v\n%s", s, text)
	}
	w.Node(2).Kill()
	w.Node(5).Kill()
	s, text := print()
	if want := "DOWN: the 5462 slots of " + w.Node(2).Addr + " are not served\ncluster fail, 10922 of 16384 "; !strings.HasPrefix(text, want) {
		t.Errorf("got\n%s\nwant %q", text, want)
	}
	if len(s.Down) != 1 || s.Nodes[0].Addr != w.Node(2).Addr || s.Nodes[1].Addr != w.Node(5).Addr || s.Nodes[2].Addr != w.Node(0).Addr {
		t.Errorf("%+v", s)
	}
}

func TestPrintNodes(t *testing.T) {
	st := must[*State](t)(ParseNodes(nodesText))
	var b strings.Builder
	PrintNodes(&b, st)
	const want = ` ID        ADDRESS          ROLE     STATE  SLOTS  RANGES            
 e7d1eecc  127.0.0.1:30001  primary  ok      5461  0-5460            
 07c37dfe  127.0.0.1:30004  replica  ok         0                    
 67ed2db8  127.0.0.1:30002  primary  fail    5462  5461-10922        
 292f8b36  ::1:30003        primary  ok      5079  10923-16000 16383 
 e7d1aaaa  127.0.0.1:30009  primary  ok         0                    
`
	if b.String() != want {
		t.Errorf("got\n%s\nwant\n%s", b.String(), want)
	}
}

func TestPasswords(t *testing.T) {
	w := fakecluster.Formed(t, 1, 0)
	w.Node(0).SetPassword("secret")
	for _, c := range []struct{ password, word string }{{"", "asks for a password"}, {"wrong", "refuses the password"}, {"secret", ""}} {
		conns := NewConns(Options{Password: c.password})
		defer conns.Close()
		_, err := conns.State(context.Background(), w.Node(0).Addr)
		if c.word == "" {
			if err != nil {
				t.Error(err)
			}
			continue
		}
		wantErr(t, err, ErrDenied, c.word, w.Node(0).Addr)
	}
}

func TestPlainNode(t *testing.T) {
	w := fakecluster.New(t, 1)
	w.Fail("CLUSTER NODES", "ERR This instance has cluster support disabled")
	_, err := dial(t).State(context.Background(), w.Node(0).Addr)
	wantErr(t, err, nil, "not a cluster node")
}

func TestUnreachable(t *testing.T) {
	for addr, word := range map[string]string{
		"127.0.0.1:1": "connection refused",
		"bad..name:1": "no such host",
	} {
		_, err := dial(t).State(context.Background(), addr)
		wantErr(t, err, ErrUnreachable, addr, word)
	}
	_, err := dial(t).State(context.Background(), "nonsense")
	wantErr(t, err, ErrUsage, "host:port")
}

// Who asks a new node is not told to recover a cluster.
func TestNewNode(t *testing.T) {
	w, c := fakecluster.New(t, 1), dial(t)
	r := must[*Report](t)(Check(t.Context(), c, w.Node(0).Addr))
	if len(r.Findings) != 1 || r.Healthy() || r.Findings[0].Text != errNoCluster.Error() {
		t.Errorf("%+v", r)
	}
	var b strings.Builder
	if err := PrintStatus(&b, must[*Status](t)(ReadStatus(t.Context(), c, w.Node(0).Addr))); err != nil || !strings.HasPrefix(b.String(), "this node is in no cluster yet") {
		t.Errorf("%v\n%s", err, b.String())
	}
}
