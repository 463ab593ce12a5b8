package clusterctl

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/redwingdb/redwing/internal/clusterctl/fakecluster"
)

// TestAssemble follows a cluster from its first node to one that grows.
func TestAssemble(t *testing.T) {
	w, c := fakecluster.New(t, 1), dial(t)
	o := newAssembler(AssembleOptions{Nodes: 2, Replicas: 1})
	next := func(title, state string) {
		t.Helper()
		o.Places = w.Addrs()
		plan, why, err := o.next(context.Background(), c)
		if err != nil || why != state || (plan == nil) != (title == "") || plan != nil && !strings.HasPrefix(plan.Title, title) {
			t.Fatalf("want %q%q, got %+v %q %v", title, state, plan, why, err)
		}
		if plan != nil {
			if err := plan.Apply(context.Background(), c, NewTerminal(&strings.Builder{}, false)); err != nil {
				t.Fatal(err)
			}
		}
	}
	next("", "waiting for nodes: 1 of 2 answer")
	w.Add()
	next("create a cluster", "")
	next("", "the cluster has 2 nodes")
	w.Add()
	next("add ", "") // as a primary, because no replica is missing
	w.Add()
	next("add ", "") // as its replica
	next("rebalance", "")
	next("", "the cluster has 4 nodes")
	w.Node(3).Leave()
	next("", "the cluster has 3 nodes") // a node that was removed stays out

	o.filled["gone"] = true
	for i := range keepRuns {
		o.runs[fmt.Sprint("gone:", i)] = "run"
	}
	next("", "the cluster has 3 nodes")
	if len(o.runs) != 4 || o.filled["gone"] {
		t.Errorf("it remembers %d addresses, and the ids %v", len(o.runs), o.filled)
	}
}

func TestPlaces(t *testing.T) {
	got := strings.Join(expandPlaces(context.Background(), []string{"127.0.0.1:7000-7002", "[::1]:1"}), " ")
	if want := "127.0.0.1:7000 127.0.0.1:7001 127.0.0.1:7002 [::1]:1"; got != want {
		t.Errorf("got %s", got)
	}
	for _, bad := range []string{"a", "a:b", "a:2-1", "a:0", "a:1-65536"} {
		wantErr(t, (&AssembleOptions{Places: []string{bad}, Nodes: 1}).Validate(), ErrUsage, bad)
	}
	wantErr(t, (&AssembleOptions{Nodes: 1, Replicas: 1}).Validate(), ErrUsage, "--nodes 1")
}
