package failover

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/redwingdb/redwing/internal/slots"
	"github.com/redwingdb/redwing/internal/topology"
)

const ms = int64(time.Millisecond)

func testTiming() Timing { return TimingOf(1500*time.Millisecond, 10) }

func TestTimingOf(t *testing.T) {
	for timeout, lease := range map[int64]int64{1500: 600, 15000: 600, 1000: 500, 500: 300, 10: 300} {
		got := TimingOf(time.Duration(timeout*ms), 10)
		if got.Lease != lease*ms || got.Renew != got.Lease/3 || got.LeaseExpiry*100 != got.Lease*105 {
			t.Errorf("cluster-node-timeout %d: %+v", timeout, got)
		}
	}
}

// voterSet is a set of Voters that know each other.
type voterSet struct {
	view   *topology.View
	ids    []topology.NodeID
	voters map[topology.NodeID]*Voter
	now    int64
}

func newVoters(v *topology.View, ids ...topology.NodeID) *voterSet {
	s := &voterSet{view: v, ids: ids, voters: map[topology.NodeID]*Voter{}}
	for _, id := range ids {
		s.voters[id] = NewVoter(testTiming(), id, topology.RunID("run of "+id))
		s.voters[id].SetVoters(s.now, ids)
	}
	return s
}

// heartbeat carries out the leader's heartbeats, and returns its other actions.
func (s *voterSet) heartbeat(l *Leader, actions []Action, gone ...Suspicion) (out []Action) {
	for len(actions) > 0 {
		a, ok := actions[0].(SendHeartbeats)
		if !ok {
			out = append(out, actions[0])
		}
		actions = actions[1:]
		if !ok {
			continue
		}
		for _, id := range a.Voters {
			reply := s.voters[id].Heartbeat(s.now, s.view, s.ids, a.Heartbeat.RaftTerm, a.Heartbeat)
			reply.Suspicions = gone
			actions = append(actions, l.HeartbeatReply(s.now, id, a.Heartbeat, &reply)...)
		}
	}
	return out
}

// promises returns how many of the voters promise to the primary of a shard.
func (s *voterSet) promises(id topology.ShardID) (n int) {
	x := s.view.ShardByID(id)
	for _, v := range s.voters {
		if v.Renew(s.now, s.view, s.ids, x.Primary, Renewal{Seq: 1, Shard: id, Term: x.Term, Run: x.PrimaryRun}).Given {
			n++
		}
	}
	return n
}

// TestVoter has one step for each rule of promises.
func TestVoter(t *testing.T) {
	timing := testTiming()
	view := holderView(3, "run0", 7)
	ids := []topology.NodeID{testID(0), testID(1), testID(2)}
	v := NewVoter(timing, testID(1), "run1")
	renew := func(now int64, term uint64, voters []topology.NodeID) Promise {
		return v.Renew(now, view, voters, testID(0), Renewal{Seq: 1, Shard: testShard(0), Term: term, Run: "run0", Offset: 50})
	}
	seq := uint64(0)
	ask := func(now int64, voters []topology.NodeID, h Heartbeat) HeartbeatReply {
		seq++
		h.Seq, h.RaftTerm = seq, 4
		return v.Heartbeat(now, view, voters, 4, &h)
	}
	about := func(term uint64, depose bool) []Inquiry { return []Inquiry{{testShard(0), term, depose}} }

	if renew(0, 3, ids).Given {
		t.Error("a promise before a leader has told what it replaces")
	}
	ask(0, ids, Heartbeat{Runs: []topology.RunID{"run0"}})
	if renew(0, 3, ids).Given {
		t.Error("a promise after a heartbeat for an earlier run")
	}
	if got := ask(0, ids, Heartbeat{Runs: []topology.RunID{"run1"}, Shards: about(3, false)}); got.Promises[0] != (PromiseState{LeftNanos: timing.LeaseExpiry}) {
		t.Errorf("a new run does not know what earlier ones have promised: %+v", got)
	}
	now := timing.LeaseExpiry
	if got := ask(now, ids, Heartbeat{Shards: about(3, false)}); got.Promises[0] != (PromiseState{}) {
		t.Errorf("%+v", got)
	}
	if got := renew(now, 3, ids); !got.Given || got.Voters != ElectorateOf([]topology.NodeID{ids[2], ids[0], ids[1]}) {
		t.Errorf("%+v", got)
	}
	if renew(now, 2, ids).Given || renew(now, 4, ids).Given {
		t.Error("a promise for another term")
	}
	now += timing.Lease
	if got := ask(now, ids, Heartbeat{Shards: about(3, true)}); got.Promises[0] != (PromiseState{timing.LeaseExpiry - timing.Lease, true, 50, 0, nil}) {
		t.Errorf("%+v", got)
	}
	if renew(now, 3, ids).Given {
		t.Error("a promise to a primary that is being replaced")
	}
	ask(now, ids, Heartbeat{Index: 8})
	if renew(now, 3, ids).Given {
		t.Error("a promise by a voter that may not know the next primary")
	}
	old := Heartbeat{Seq: 1, RaftTerm: 4}
	v.Heartbeat(now, view, ids, 4, &old)
	if renew(now, 3, ids).Given {
		t.Error("an old heartbeat was followed")
	}
	ask(now, ids, Heartbeat{Index: 7})
	if !renew(now, 3, ids).Given {
		t.Error("no promise although the primary stays")
	}
	now += timing.LeaseExpiry
	others := []topology.NodeID{testID(0), testID(1), testID(3)}
	if got := ask(now, others, Heartbeat{Shards: about(3, false)}); got.Promises[0].LeftNanos != timing.LeaseExpiry {
		t.Errorf("what voters have promised among others is not known: %+v", got)
	}
	if renew(now, 3, ids[:1]).Given || renew(now, 3, ids).Given {
		t.Error("a promise by a node that does not vote, or has not heard a leader since")
	}
}

// TestPromisesOfOneElectorate: promises count only together with those of voters that know the
// same voters.
func TestPromisesOfOneElectorate(t *testing.T) {
	timing := testTiming()
	h := NewHolder(timing, testID(0), "run0")
	h.SetView(0, holderView(1, "run0", 1))
	three, four := ElectorateOf([]topology.NodeID{testID(1), testID(2), testID(3)}), ElectorateOf([]topology.NodeID{testID(1), testID(2), testID(3), testID(4)})
	a, _ := h.Next(1000 * ms)
	promised := func(voter int, e Electorate) int64 {
		h.Promised(testID(voter), a.Seq, a.Shard, a.Term, Promise{true, e})
		_, _, until := h.Lease()
		return until
	}
	promised(1, three)
	if promised(1, three) != 0 || promised(2, four) != 0 || promised(3, four) != 0 {
		t.Error("a lease without a majority of one electorate")
	}
	if promised(1, four) != 1000*ms+timing.Lease {
		t.Error("no lease with a majority")
	}
	// The lease lasts as long as the promises of a majority: here until the oldest of three ends.
	for _, voter := range []int{1, 2} {
		a, _ = h.Next(h.NextAt())
		promised(voter, four)
	}
	if _, _, until := h.Lease(); until != 1000*ms+timing.Lease {
		t.Error("two new promises of four extend the lease")
	}
}

func holderView(term uint64, run topology.RunID, index uint64) *topology.View {
	v := &topology.View{
		Index: index,
		Nodes: []topology.Node{{ID: testID(0), Run: run, Shard: testShard(0)}},
		Shards: []topology.Shard{{ID: testShard(0), Term: term, Primary: testID(0), PrimaryRun: run,
			InSync: []topology.Member{{Node: testID(0), Run: run}}}},
	}
	return v.Seal()
}

func TestHolder(t *testing.T) {
	timing := testTiming()
	h := NewHolder(timing, testID(0), "run0")
	until := func() int64 {
		_, _, u := h.Lease()
		return u
	}
	if a, r := h.Next(0); a != nil || r != nil {
		t.Fatal("asks before there is a View")
	}
	h.SetView(0, holderView(1, "run0", 1))
	a, _ := h.Next(1000 * ms)
	if a == nil || a.Term != 1 {
		t.Fatalf("%+v", a)
	}
	if again, _ := h.Next(1000*ms + 1); again != nil {
		t.Fatal("asks without a pause")
	}
	granted := func(seq uint64, shard topology.ShardID, term uint64) {
		h.Promised(testID(1), seq, shard, term, Promise{true, ElectorateOf([]topology.NodeID{testID(1)})})
	}
	granted(a.Seq+1, a.Shard, a.Term)
	granted(a.Seq, a.Shard, a.Term+1)
	if until() != 0 {
		t.Fatal("a lease that nobody gave")
	}
	granted(a.Seq, a.Shard, a.Term)
	if until() != 1000*ms+timing.Lease {
		t.Fatal("the lease does not run from when the renewal was sent")
	}
	b, _ := h.Next(1200 * ms)
	h.Void(1300 * ms)
	granted(b.Seq, b.Shard, b.Term)
	if until() != 0 {
		t.Fatal("an answer from before the suspension was taken")
	}
	c, _ := h.Next(1300 * ms)
	granted(c.Seq, c.Shard, c.Term)
	if !h.Release(1400*ms, Released{Shard: testShard(0), Term: 1}) || until() != 0 {
		t.Fatal("Release does not end the lease")
	}
	granted(c.Seq, c.Shard, c.Term)
	if _, r := h.Next(1400 * ms); r == nil || until() != 0 {
		t.Fatal("a late answer undid the Release, or it is not told")
	}
	if _, r := h.Next(1600 * ms); r == nil {
		t.Fatal("the Release is told once only")
	}
	h.SetView(1700*ms, holderView(2, "run0", 2))
	h.SetView(1700*ms, holderView(1, "run0", 1)) // late
	d, r := h.Next(1700 * ms)
	if r != nil || d == nil || d.Term != 2 {
		t.Fatalf("%+v %+v", d, r)
	}
	granted(d.Seq, d.Shard, d.Term)
	h.SetView(1800*ms, holderView(2, "run1", 3)) // another run is the primary
	if shard, _, u := h.Lease(); shard != "" || u != 0 || h.Release(1800*ms, Released{Shard: testShard(0), Term: 2}) {
		t.Fatal("the lease outlived its run")
	}
}

// TestRenewalAsksAll: if a voter of the majority that was asked has died, all are asked before the
// primary doubts its contact and makes its writers wait.
func TestRenewalAsksAll(t *testing.T) {
	voters := []topology.NodeID{testID(0), testID(1), testID(2), testID(3), testID(4)}
	h := NewHolder(testTiming(), testID(0), "run0")
	h.SetView(0, holderView(1, "run0", 1))
	answer := func(seq uint64, from []topology.NodeID) {
		for _, id := range from {
			h.Promised(id, seq, testShard(0), 1, Promise{true, ElectorateOf(voters)})
		}
	}
	next := func(from int64) (now int64, seq uint64) {
		for now = from; ; now += 10 * ms { // as Driver does while a renewal is unanswered
			if a, _ := h.Next(now); a != nil {
				return now, a.Seq
			}
		}
	}
	first, seq := next(0)
	if got := h.Ask(first, voters); len(got) != 5 {
		t.Fatalf("%d voters are asked for the first lease", len(got))
	}
	answer(seq, voters)
	began, seq := next(first)
	asked := h.Ask(began, voters)
	if len(asked) != 3 {
		t.Fatalf("%d voters are asked for a renewal", len(asked))
	}
	answer(seq, asked[:2]) // the third is dead
	again, seq := next(began)
	if got := h.Ask(again, voters); len(got) != 5 || again-began >= doubtAfter {
		t.Fatalf("%d voters are asked after %d ms", len(got), (again-began)/ms)
	}
	answer(seq, slices.DeleteFunc(slices.Clone(voters), func(id topology.NodeID) bool { return id == asked[2] }))
	if h.Unanswered(again) != 0 {
		t.Fatal("the lease is not renewed")
	}
}

func TestWatchAccusesNobodyAtFirst(t *testing.T) {
	timing := testTiming()
	w := NewDetector(timing, testID(9))
	v := holderView(1, "run0", 1)
	contact := Contact{}
	contactOf := func(topology.NodeID) Contact { return contact }
	if got, _ := w.Suspicions(0, v, contactOf); len(got) != 0 {
		t.Fatalf("%v", got)
	}
	if got, _ := w.Suspicions(timing.NodeTimeout-1, v, contactOf); len(got) != 0 {
		t.Fatalf("%v", got)
	}
	if got, _ := w.Suspicions(timing.NodeTimeout, v, contactOf); len(got) != 1 || got[0].Refused || got[0].SilentNanos != timing.NodeTimeout {
		t.Fatalf("%v", got)
	}
	// Another run of the node says nothing about the one that is the primary.
	contact = Contact{Run: "run1", At: timing.NodeTimeout}
	if got, _ := w.Suspicions(timing.NodeTimeout, v, contactOf); len(got) != 1 || got[0].Run != "run0" {
		t.Fatalf("%v", got)
	}
	contact = Contact{Run: "run0", At: timing.NodeTimeout}
	if got, _ := w.Suspicions(timing.NodeTimeout+1, v, contactOf); len(got) != 0 {
		t.Fatalf("%v", got)
	}
	contact.Refused = true
	if got, _ := w.Suspicions(timing.NodeTimeout+2, v, contactOf); len(got) != 1 || !got[0].Refused {
		t.Fatalf("%v", got)
	}
	// The process has left the cluster and joined again. It was silent between.
	contact.Refused = false
	v.Nodes[0].Incarnation++
	if got, _ := w.Suspicions(3*timing.NodeTimeout, v, contactOf); len(got) != 0 {
		t.Fatalf("%v", got)
	}
}

// TestOneProposalATerm: after an unknown outcome the same request is proposed again. After
// a refusal the primary may renew.
func TestOneProposalATerm(t *testing.T) {
	v := topology.NewView()
	for i, e := range []topology.Entry{
		topology.FormCluster{ClusterID: string(testID(50)), Node: topology.Node{ID: testID(0), Incarnation: 1, Run: "0000000000000001"}, Shard: testShard(0)},
		topology.JoinNode{Node: topology.Node{ID: testID(1), Incarnation: 1, Run: "0000000000000002", Priority: 100}, Shard: testShard(1)},
		topology.SetReplicaOf{Node: testID(1), Incarnation: 1, Shard: testShard(0)},
	} {
		next, err := topology.Apply(v, uint64(i+1), e)
		if err != nil {
			t.Fatal(err)
		}
		v = next
	}
	s := v.ShardByID(testShard(0))
	voters := newVoters(v, testID(1))
	l := NewLeader(testTiming(), testID(1), 3, v, voters.ids)
	voters.now = 10_000 * ms
	tick := func() []Action { return voters.heartbeat(l, l.Tick(voters.now)) }
	tick()
	voters.now += 10 * ms
	tick()
	renew := func() bool { return voters.promises(s.ID) == 1 }
	if !renew() {
		t.Fatal("no lease for the primary")
	}
	voters.now += 100 * ms
	actions, err := l.Force(voters.now, Forced{Shard: s.ID, Term: s.Term, Candidate: testID(1), Mode: topology.PromoteForce})
	if err != nil {
		t.Fatal(err)
	}
	voters.heartbeat(l, actions)
	if renew() {
		t.Fatal("a lease after the decision")
	}
	if l.State(s.ID) != Confirm {
		t.Fatalf("%v before the lease is over", l.State(s.ID))
	}
	voters.now += 1000 * ms
	proposal := func(actions []Action) *ProposeEntry {
		var out *ProposeEntry
		for _, a := range actions {
			if p, ok := a.(ProposeEntry); ok {
				if out != nil {
					t.Fatal("two proposals")
				}
				out = &p
			}
		}
		return out
	}
	first := proposal(tick())
	voters.now += 100 * ms
	if first == nil || first.Entry.RaftTerm != 3 || first.Entry.Candidate != testID(1) || proposal(tick()) != nil {
		t.Fatalf("%+v", first)
	}
	again := proposal(l.Proposed(voters.now, s.ID, first.N, errors.New("timeout")))
	if again == nil || again.Entry.Request != first.Entry.Request {
		t.Fatalf("%+v", again)
	}
	if proposal(l.Proposed(voters.now, s.ID, first.N+1, nil)) != nil || l.State(s.ID) != Propose {
		t.Fatal("the outcome of another proposal was taken")
	}
	voters.now += 100 * ms
	tick()
	if renew() {
		t.Fatal("a lease while the outcome is unknown")
	}
	l.Proposed(voters.now, s.ID, first.N, topology.ErrStaleRun)
	voters.now += 100 * ms
	tick()
	if !renew() {
		t.Fatal("no lease after the refusal")
	}
}

// TestWaitEnds: people who have read that a shard waits also read that its primary is back.
func TestWaitEnds(t *testing.T) {
	m, timing := &machine{shard: testShard(0), term: 1}, testTiming()
	now := int64(1000 * ms)
	var got []EventKind
	step := func(f facts) {
		f.shard = &topology.Shard{ID: testShard(0), Primary: testID(0), Term: 1}
		for _, a := range m.step(now, &timing, &f) {
			if e, ok := a.(LogEvent); ok {
				got = append(got, e.Event.Kind)
			}
		}
		now += timing.NodeTimeout + ms
	}
	dead := facts{suspect: true, confirmed: true, leaseExpired: true}
	step(dead)
	step(facts{}) // it was back before anything was noted
	step(dead)
	step(dead)
	step(facts{})
	if want := []EventKind{EventRecovered, EventNoCopy, EventWaitEnded}; !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}

// TestEstimateLoss: a primary that was only silent may have been cut off, and have gone on writing for
// a while.
func TestEstimateLoss(t *testing.T) {
	timing, shard := testTiming(), &topology.Shard{Term: 5}
	m := machine{heard: PromiseState{Given: true, Offset: 9000, PerSecond: 20_000}}
	for cause, want := range map[string]int64{"refused": 100, "silent": 100 + 20*(timing.Renew+doubtAfter)/ms} {
		m.cause = cause
		best := &copyState{report: &Report{Progress: Progress{Term: 5, LinkedTerm: 5, Offset: 8900}}}
		for _, class := range []class{classCurrent, classLagging} { // an idle primary sends little
			if got := m.estimateLoss(&timing, &facts{shard: shard}, choice{best: best, class: class}); got != want {
				t.Errorf("%s, class %d: %d bytes, want %d", cause, class, got, want)
			}
		}
	}
}

// TestGiveUpOfLiveShard: slots are taken from a shard only if every copy of it is dead and
// its lease has expired. It gets no lease until the outcome is known.
func TestGiveUpOfLiveShard(t *testing.T) {
	v := topology.NewView()
	for i, e := range []topology.Entry{
		topology.FormCluster{ClusterID: string(testID(50)), Node: topology.Node{ID: testID(0), Incarnation: 1, Run: "0000000000000001"}, Shard: testShard(0)},
		topology.JoinNode{Node: topology.Node{ID: testID(1), Incarnation: 1, Run: "0000000000000002"}, Shard: testShard(1), Slots: slots.All()},
		topology.JoinNode{Node: topology.Node{ID: testID(2), Incarnation: 1, Run: "0000000000000003"}, Shard: testShard(2)},
		topology.SetReplicaOf{Node: testID(2), Incarnation: 1, Shard: testShard(1)},
	} {
		var err error
		if v, err = topology.Apply(v, uint64(i+1), e); err != nil {
			t.Fatal(err)
		}
	}
	voters := newVoters(v, testID(0))
	l := NewLeader(testTiming(), testID(0), 3, v, voters.ids)
	s := v.ShardByID(testShard(1))
	primary, replica := Suspicion{Node: testID(1), Run: "0000000000000002"}, Suspicion{Node: testID(2), Run: "0000000000000003"}
	order := func(gone ...Suspicion) (topology.GiveUp, error) {
		voters.now += 400 * ms
		voters.heartbeat(l, l.Tick(voters.now), gone...)
		return l.GiveUp(voters.now, GiveUpOrder{Request: "r", Shard: s.ID, Term: s.Term, Recipient: testShard(0), Slots: s.Slots})
	}
	order()
	order()
	if voters.promises(s.ID) != 1 {
		t.Fatal("no lease for the primary")
	}
	for name, gone := range map[string][]Suspicion{"both live": nil, "the replica lives": {primary}, "the primary lives": {replica}, "the lease may be alive": {primary, replica}} {
		if _, err := order(gone...); !errors.Is(err, topology.ErrNotReleased) {
			t.Errorf("%s: %v", name, err)
		}
	}
	e, err := order(primary, replica)
	for range 3 {
		if err != nil {
			e, err = order(primary, replica)
		}
	}
	if err != nil || e.RaftTerm != 3 || e.Slots != s.Slots {
		t.Fatalf("%+v, %v", e, err)
	}
	if voters.promises(s.ID) != 0 {
		t.Error("a lease while the entry may be applied")
	}
	l.GiveUpDone(s.ID)
	order()
	if voters.promises(s.ID) != 1 {
		t.Error("no lease once the outcome is known")
	}
}

// TestDecline: a run without its data declines a promotion once.
func TestDecline(t *testing.T) {
	h := NewHolder(testTiming(), testID(0), "run0")
	dropped := Progress{Term: 1, Offset: 50, FullSync: true}
	follow := func(term uint64) { h.SetView(0, holderView(term, "other", term)) }
	declines := func(term uint64, want bool) {
		t.Helper()
		h.SetView(0, holderView(term, "run0", term))
		for range 2 {
			if got := h.Decline(0, term); got != want {
				t.Fatalf("term %d: declined %v", term, got)
			}
		}
		if _, r := h.Next(0); (r != nil && r.Declined) != want || (h.Reported(dropped).Term == 0) != want {
			t.Fatalf("term %d: sends %+v, reports %+v", term, r, h.Reported(dropped))
		}
	}
	follow(1)
	declines(2, true)
	declines(3, false) // the leader has found no other copy
	follow(4)
	declines(5, true)
}
