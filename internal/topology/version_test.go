package topology

import (
	"bytes"
	"testing"
)

// later is an entry that Version2 has added.
type later struct{ BumpEpoch }

func (later) since() Version { return Version2 }

func currentRuns(v *View) (runs []Member) {
	for _, n := range v.Nodes {
		runs = append(runs, Member{n.ID, n.Run})
	}
	return runs
}

func TestEntryOfALaterVersionIsRefused(t *testing.T) {
	s := pair(t)
	e := later{BumpEpoch{Shard: testShard(0)}}
	s.refused(ErrVersion, e)
	s.refused(ErrVersion, Batch{Entries: []Entry{e.BumpEpoch, e}})
	s.ok(RaiseVersion{Version: Version2, Runs: currentRuns(s.v)})
	s.ok(e)
	s.ok(Batch{Entries: []Entry{e.BumpEpoch, e}})
}

func TestRaiseVersionNeedsEveryCurrentRun(t *testing.T) {
	s := pair(t)
	asked := currentRuns(s.v)
	s.refused(ErrStaleRun, RaiseVersion{Version: Version2, Runs: asked[1:]})
	s.ok(UpdateNode{Node: testNode(2), Incarnation: 1, Run: testRun(9), Addr: member(2, 9).Addr})
	s.refused(ErrStaleRun, RaiseVersion{Version: Version2, Runs: asked})
	asked = currentRuns(s.v)
	s.ok(JoinNode{Node: member(3, 3), Shard: testShard(3)})
	s.refused(ErrStaleRun, RaiseVersion{Version: Version2, Runs: asked})
	if s.v.AtLeast(Version2) {
		t.Fatal("a refused entry has raised the version")
	}
	s.ok(RaiseVersion{Version: Version2, Runs: currentRuns(s.v)})
	if v := s.ok(RaiseVersion{Version: Version1}); v.Version() != Version2 {
		t.Fatalf("version %d", v.Version())
	}
}

func TestNodeMustSpeakTheVersionOfTheCluster(t *testing.T) {
	s := newScript(t, FormCluster{ClusterID: string(testNode(70)), Node: member(0, 0), Shard: testShard(0), Version: Version2})
	join := JoinNode{Node: member(1, 1), Shard: testShard(1)}
	update := UpdateNode{Node: testNode(0), Incarnation: 1, Run: testRun(9), Addr: member(0, 9).Addr}
	for _, speaks := range []Versions{{}, {1, 1}, {3, 4}} {
		join.Speaks, update.Speaks = speaks, speaks
		s.refused(ErrVersion, join)
		s.refused(ErrVersion, update)
	}
	join.Speaks, update.Speaks = Spoken(), Spoken()
	s.ok(join)
	s.ok(update)
}

// A Version1 node ignores what nodes state. The others must arrive at the same View.
func TestStatedVersionsLeaveNoTraceInVersion1(t *testing.T) {
	view := func(speaks Versions) []byte {
		s := pair(t)
		s.ok(JoinNode{Node: member(3, 3), Shard: testShard(3), Speaks: speaks})
		return EncodeView(s.ok(UpdateNode{Node: testNode(2), Incarnation: 1, Run: testRun(9), Addr: member(2, 9).Addr, Speaks: speaks}))
	}
	if silent, stated := view(Versions{}), view(Versions{2, 3}); !bytes.Equal(silent, stated) {
		t.Errorf("%s\n%s", silent, stated)
	}
}
