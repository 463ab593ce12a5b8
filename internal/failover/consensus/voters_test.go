package consensus

import (
	"slices"
	"testing"
	"time"

	"github.com/redwingdb/redwing/internal/bus"
	"github.com/redwingdb/redwing/internal/topology"
)

// follower returns a voter that neither leads nor has slots, and the other nodes.
func follower(nodes []*node) (*node, []*node) {
	i := 1 + slices.IndexFunc(nodes[1:], func(n *node) bool { return n.c.IsMember() && !n.c.IsLeader() })
	return nodes[i], slices.Delete(slices.Clone(nodes), i, i+1)
}

// patient keeps the silence of a voter from being a reason to replace it.
func patient(o *Options) { o.voterDeadAfter, o.voterGoneAfter = time.Hour, time.Hour }

func awaitVoters(t *testing.T, at *node, want ...*node) {
	t.Helper()
	var ids []topology.NodeID
	for _, n := range want {
		ids = append(ids, n.id())
	}
	slices.Sort(ids)
	eventually(t, 30*time.Second, "the wanted voters", func() bool { return slices.Equal(at.c.View().Voters(), ids) })
}

// pinVoters pins nodes, and waits until they are the voters in the View of via.
func pinVoters(t *testing.T, via *node, nodes []*node) {
	t.Helper()
	var e topology.PinVoters
	for _, n := range nodes {
		e.Nodes = append(e.Nodes, n.id())
	}
	if _, err := via.c.Propose(within(t, 30*time.Second), e); err != nil {
		t.Fatal(err)
	}
	awaitVoters(t, via, nodes...)
}

// TestResign: another node gets the vote of a follower that shuts down, and then that of the leader.
func TestResign(t *testing.T) {
	t.Parallel()
	nodes := cluster(t, 4, patient)
	first, rest := follower(nodes)
	first.c.Resign(t.Context())
	awaitVoters(t, first, rest...)
	first.shutdown()
	first.boot(first.addr)
	settled(t, nodes, 4)
	second := leader(t, nodes)
	second.c.Resign(t.Context())
	awaitVoters(t, first, slices.DeleteFunc(nodes, func(n *node) bool { return n == second })...)
}

// TestNewIDAtVotersAddress: the voter is gone, however short its silence has been.
func TestNewIDAtVotersAddress(t *testing.T) {
	t.Parallel()
	old, rest := follower(cluster(t, 4, patient))
	old.kill()
	old.dir = t.TempDir()
	old.boot(old.addr)
	awaitVoters(t, rest[0], rest...)
}

// TestOnlyPrimaryOutlivesReplicas: the votes of replicas that are gone come back with them.
func TestOnlyPrimaryOutlivesReplicas(t *testing.T) {
	t.Parallel()
	nodes := cluster(t, 3, func(o *Options) { o.voterDeadAfter, o.voterGoneAfter = time.Second, time.Second })
	nodes[1].kill()
	awaitVoters(t, nodes[0], nodes[0])
	nodes[2].kill()
	if _, err := nodes[0].c.Propose(within(t, 30*time.Second), bump(nodes[0].c.View())); err != nil {
		t.Fatal(err)
	}
	for _, n := range nodes[1:] {
		n.boot(n.addr)
	}
	settled(t, nodes, 3)
}

// TestAllVotersReplaced: pinned nodes become the only voters, and a node that was away meanwhile finds them.
func TestAllVotersReplaced(t *testing.T) {
	t.Parallel()
	nodes := cluster(t, 7)
	pinVoters(t, nodes[0], nodes[:3])
	settled(t, nodes, 7)
	absent := nodes[6]
	absent.shutdown()
	pinVoters(t, nodes[3], nodes[3:6])
	settled(t, nodes[:6], 7)
	absent.boot(absent.addr)
	awaitVoters(t, absent, nodes[3:6]...)
}

// TestFormerVoterRemembers: a node that becomes a voter again has its term and its log from the first moment.
func TestFormerVoterRemembers(t *testing.T) {
	t.Parallel()
	former, rest := follower(cluster(t, 4, patient))
	before, _ := former.c.statusOf(former.id(), false)
	former.c.Resign(t.Context())
	eventually(t, 30*time.Second, "the end of its raft", func() bool { return !former.c.IsMember() })
	for _, n := range rest {
		n.kill()
	}
	if _, err := former.c.onStartRaft(bus.Peer{}, raftIDCall{before.RaftID}); err != nil {
		t.Fatal(err)
	}
	if now, _ := former.c.statusOf(former.id(), false); now.Term < before.Term || now.Last < before.Last {
		t.Errorf("%+v, and before its removal %+v", now, before)
	}
}

// TestFormerVoterKnowsCurrentVoters: a leader starts raft at a former voter, and fails before it adds that node.
// The node must go on asking the current voters for its lease, not those of its old log.
func TestFormerVoterKnowsCurrentVoters(t *testing.T) {
	t.Parallel()
	nodes := cluster(t, 6, func(o *Options) { patient(o); o.leaderlessAfter = time.Hour })
	former := nodes[0]
	status, _ := former.c.statusOf(former.id(), false)
	pinVoters(t, former, nodes[1:4])
	eventually(t, 30*time.Second, "the end of its raft", func() bool { return !former.c.IsMember() })
	pinVoters(t, former, nodes[3:])
	if _, err := former.c.onStartRaft(bus.Peer{}, raftIDCall{status.RaftID}); err != nil {
		t.Fatal(err)
	}
	if got, want := former.c.Voters(), former.c.View().Voters(); !slices.Equal(got, want) {
		t.Errorf("voters %v, want %v", got, want)
	}
}
