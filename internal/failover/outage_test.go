package failover

import (
	"testing"
	"time"

	"github.com/redwingdb/redwing/internal/slots"
	"github.com/redwingdb/redwing/internal/topology"
)

// TestOutage: an outage lasts from the end of the primary's process until a new run is
// promoted, even if the node returns in between.
func TestOutage(t *testing.T) {
	v := topology.NewView()
	index := uint64(0)
	apply := func(e topology.Entry) {
		t.Helper()
		index++
		next, err := topology.Apply(v, index, e)
		if err != nil {
			t.Fatal(err)
		}
		v = next
	}
	const step = int64(recoveryTime) * 2 / 5
	var out map[topology.ShardID]outage
	at := int64(0) // in steps
	is := func(since int64, down ...topology.NodeID) {
		t.Helper()
		at++
		now := at * step
		dead := map[topology.NodeID]bool{}
		for _, id := range down {
			dead[id] = true
		}
		out = nextOutages(out, now, v, dead)
		got := int64(0)
		if o, ok := out[testShard(0)]; ok && !o.over(now) {
			got = o.since / step
		}
		if got != since {
			t.Fatalf("at %d: out since %d, want %d", at, got, since)
		}
	}
	node := func(i int) topology.Node {
		return topology.Node{ID: testID(i), Incarnation: 1, Run: "0000000000000001", Priority: 100}
	}
	apply(topology.FormCluster{ClusterID: string(testID(50)), Node: node(0), Shard: testShard(0), Slots: slots.All()})
	apply(topology.JoinNode{Node: node(1), Shard: testShard(1)})
	apply(topology.SetReplicaOf{Node: testID(1), Incarnation: 1, Shard: testShard(0)})
	promote := func(to topology.NodeID, run topology.RunID) {
		t.Helper()
		apply(topology.Promote{Shard: testShard(0), Term: v.ShardByID(testShard(0)).Term, Candidate: to, Run: run, Mode: topology.PromoteAuto})
	}
	is(0)
	is(0, testID(1)) // a replica
	is(3, testID(0))
	is(3) // a new leader of the log has heard no voter yet
	is(3, testID(0))
	apply(topology.UpdateNode{Node: testID(0), Incarnation: 1, Run: "0000000000000002", Priority: 100})
	is(3) // the process is back, but serves nothing yet
	promote(testID(0), "0000000000000002")
	is(0)
	is(8, testID(0))
	is(8) // it was only silent
	is(8)
	is(8)
	is(0)
	is(13, testID(0))
	promote(testID(1), "0000000000000001")
	is(0, testID(0))
}

// TestElectionEndsLeaderless: a node that learns of a new leader from the View has not asked that leader yet,
// and must not report all primaries as failing meanwhile.
func TestElectionEndsLeaderless(t *testing.T) {
	p := &peer{c: &cluster{t: t}}
	p.c.mu.view = topology.NewView()
	now := int64(time.Hour)
	d, err := New(Options{Self: testID(0), Log: p, Transport: p.bus, Local: p, Mono: func() int64 { return now }})
	if err != nil {
		t.Fatal(err)
	}
	defer d.alarm.Close()
	for i, step := range []struct {
		leadTerm uint64
		want     bool
	}{{0, true}, {1, false}, {1, true}, {2, false}} {
		now += int64(time.Hour)
		v := topology.NewView()
		v.LeadTerm = step.leadTerm
		if d.followView(v); d.Leaderless() != step.want {
			t.Errorf("step %d: leaderless is not %v", i, step.want)
		}
	}
}
