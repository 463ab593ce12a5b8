package topology

import (
	"strings"
	"testing"
)

// The event of a failover to an in-sync copy raises no false alarm, and gives no false comfort.
func TestEventOfSynchronousFailover(t *testing.T) {
	for _, c := range []struct {
		inSync bool
		entry  Promote
		want   string
	}{
		{true, Promote{Mode: PromoteAuto, Lost: 12}, "; no synchronous write lost, up to 12 bytes of unconfirmed or asynchronous ones"},
		{true, Promote{Mode: PromoteForce, Lost: -1}, "; no synchronous write lost"},
		{true, Promote{Mode: PromoteAuto, Lost: 12, Behind: true}, "; up to 12 bytes of writes lost"},
		{true, Promote{Mode: PromoteAuto, Lost: 12, SetVoid: true}, "; up to 12 bytes of writes lost"},
		{false, Promote{Mode: PromoteTakeover, Lost: -1}, "; writes may be lost"},
	} {
		s := pair(t)
		s.ok(RaiseVersion{Version: Version2, Runs: currentRuns(s.v)})
		s.ok(SetClusterConfig{SyncWrites: SyncAlways})
		p := c.entry
		p.Shard, p.Term, p.Candidate, p.Run = testShard(0), s.shard(0).Term, testNode(2), testRun(2)
		if c.inSync {
			s.ok(GrowInSync{Shard: p.Shard, Term: p.Term, Member: Member{p.Candidate, p.Run}})
		}
		if got := s.ok(p).LastFailover().String(); !strings.HasSuffix(got, c.want) {
			t.Errorf("%+v: %q, want the end %q", c.entry, got, c.want)
		}
	}
}

// TestEvents checks what people read of a cluster's life.
func TestEvents(t *testing.T) {
	s := pair(t)
	at := Header{AtMillis: 1000}
	s.ok(AssignSlots{Header: at, Shard: testShard(0), Del: setOf(0, 9), Releases: []Release{{testShard(0), s.shard(0).Term, setOf(0, 9)}}})
	for i := range 5 { // as redis-cli does
		s.ok(AssignSlots{Header: at, Shard: testShard(1), Add: setOf(i, i)})
	}
	s.ok(BeginMove{Header: at, Job: "j", Source: testShard(0), Target: testShard(1), Slots: setOf(10, 19)})
	s.ok(AbortMove{Header: at, Job: "j", Attempt: 1, Final: true, Reason: "cancelled"})
	s.ok(BeginMove{Header: at, Job: "k", Source: testShard(0), Target: testShard(1), Slots: setOf(10, 19)})
	s.ok(CommitMove{at, "k", 1, s.shard(0).Term, s.shard(1).Term, 0})
	s.ok(Batch{at, []Entry{Lead{RaftTerm: 3, Node: testNode(1)}}})
	s.ok(Promote{Header: at, Shard: testShard(0), Term: s.shard(0).Term, Candidate: testNode(2), Run: testRun(2), Mode: PromoteAuto, Cause: "refused", Lost: 12})
	s.refused(ErrStaleTerm, NoteEvent{at, EventFailover, testShard(0), s.shard(0).Term - 1, "", &Phases{}})
	s.ok(NoteEvent{at, EventFailover, testShard(0), s.shard(0).Term, "", &Phases{100, 600, 601, 610, 640}})
	s.ok(Promote{Header: at, Shard: testShard(0), Term: s.shard(0).Term, Candidate: testNode(0), Run: testRun(0), Mode: PromoteGraceful, Cause: "released"})
	s.ok(UpdateNode{Header: at, Node: testNode(1), Incarnation: 1, Run: testRun(9), Addr: Addr{Host: "10.0.0.9", Port: 7001}})
	s.ok(Promote{Header: at, Shard: testShard(1), Term: s.shard(1).Term, Candidate: testNode(1), Run: testRun(9), Mode: PromoteAuto, Cause: "restarted"})
	s.ok(NoteEvent{at, EventWaiting, testShard(1), s.shard(1).Term, "no copy can take over", nil})
	s.ok(NoteEvent{at, EventWaitEnded, testShard(1), s.shard(1).Term, "", nil})
	s.ok(NoteKeys{at, testShard(1), s.shard(1).Term, 7})
	s.ok(GiveUp{Header: at, Shard: testShard(1), Term: s.shard(1).Term, RaftTerm: 3, Slots: s.shard(1).Slots})
	s.ok(RemoveNode{Header: at, Node: testNode(1), Incarnation: 1})
	s.ok(SetClusterConfig{Header: at, SyncWrites: SyncAllowed})
	s.ok(AcceptLosses{at, s.v.Index}) // given up: there is nothing to accept
	want := `10.0.0.1:7000 has formed the cluster with 8192 slots
10.0.0.1:7001 has joined the cluster with 8192 slots
10.0.0.1:7002 has joined the cluster
10.0.0.1:7002 is a replica of 10.0.0.1:7000 now
10 slots of 10.0.0.1:7000 given up
5 slots assigned to 10.0.0.1:7001
10 slots not moved from 10.0.0.1:7000 to 10.0.0.1:7001: cancelled
10 slots moved from 10.0.0.1:7000 to 10.0.0.1:7001
10.0.0.1:7001 leads the topology log
10.0.0.1:7002 took over from 10.0.0.1:7000, which has ended: confirmed after 100ms, lease over after 600ms, promoted after 610ms, serving after 640ms; up to 12 bytes of writes lost
10.0.0.1:7000 took over from 10.0.0.1:7002 as planned; no write lost
10.0.0.9:7001 has restarted
10.0.0.9:7001 serves its slots again after a restart
8207 slots of 10.0.0.9:7001 not served: no copy can take over
10.0.0.9:7001 serves its 8207 slots again: it was only silent
DATA LOSS: about 7 keys in 8207 slots of 10.0.0.9:7001, given up by the operator
10.0.0.9:7001 has left the cluster
cluster settings: sync-writes allowed`
	var got []string
	last := uint64(0)
	for i := range s.v.Events {
		e := &s.v.Events[i]
		if e.ID <= last {
			t.Errorf("event %d after %d", e.ID, last)
		}
		last = e.ID
		got = append(got, e.String())
	}
	if text := strings.Join(got, "\n"); text != want {
		t.Errorf("got\n%s\nwant\n%s", text, want)
	}
	if c := (EventCounts{last, 1, 1, 1, 1}); s.v.EventCounts != c {
		t.Errorf("counts %+v, want %+v", s.v.EventCounts, c)
	}
	if e := s.v.LastFailover(); e == nil || e.Mode != PromoteGraceful {
		t.Errorf("the last failover is %+v", e)
	}
	for i := range 2 * maxEvents {
		s.ok(UpdateNode{Node: testNode(0), Incarnation: 1, Run: testRun(100 + i)})
	}
	if n := len(s.v.Events); n != maxEvents || s.v.EventCounts.Events != last+2*maxEvents {
		t.Errorf("%d events, %+v", n, s.v.EventCounts)
	}
}
