package sim

import (
	"errors"
	"fmt"
	"slices"

	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/failover"
	"github.com/redwingdb/redwing/internal/replication/insync"
	"github.com/redwingdb/redwing/internal/topology"
)

// node is the state that survives a restart: the clock, raft's term and log, the View and
// the disk.
type node struct {
	w    *world
	i    int
	id   topology.NodeID
	rate float64 // speed of its clock, relative to true time
	skew int64

	raftTerm    uint64
	logLen      int // committed entries on its disk
	view        *topology.View
	runs        int
	p           *proc
	folder      folder
	dataOf      map[topology.RunID]*dataSide
	earlierRuns []topology.RunID // runs before the current one
	file        saved
	loading     int64 // how long the next run takes to load its file
}

// saved is the position of the data in a file; zero: no file.
type saved struct {
	term   uint64
	offset int64
}

// save writes the current data to the file.
func (p *proc) save() { p.n.file = saved{p.term, p.offset} }

// proc is one run of a node.
type proc struct {
	n      *node
	run    topology.RunID
	dead   bool
	paused bool
	inbox  []func() // messages that came while it was paused

	holder   *failover.Holder
	voter    *failover.Voter
	detector *failover.Detector
	leader   *failover.Leader
	reports  map[topology.NodeID]report // the last that it has got as a leader

	// the log
	leads           uint64 // the raft term it leads in; 0: none
	elected         int64
	leadProposed    uint64
	pending         []*proposal
	acked           map[int]int64 // by voter: the time of the last heartbeat that it answered
	votes           map[int]bool
	candidate       uint64
	heardLeader     int64
	electionTimeout int64
	hint            *node
	nextBeat        int64
	nextUpdate      int64

	// the bus
	heard   map[int]failover.Contact
	nextBus int64

	// the data
	data             *dataSide
	term, linkedTerm uint64
	offset           int64
	linkedAt         int64
	loadedAt         int64 // when its file will be loaded
	stale            staleLease
}

// staleLease is the lease that a process keeps with the planted bug ignoreRelease.
type staleLease struct {
	shard topology.ShardID
	term  uint64
	until int64
}

type proposal struct {
	entry topology.Entry
	term  uint64
	acks  map[int]bool
	sent  int64
	done  func(error)
}

var errUnknown = errors.New("sim: outcome unknown")

const (
	tick    = 10 * ms
	beat    = 40 * ms
	busPing = 500 * ms
)

// local returns the time of the node's own clock.
func (n *node) local() int64 { return n.skew + int64(float64(n.w.now)*n.rate) }

func (p *proc) now() int64 { return p.n.local() }

// start begins a new run, which has only the disk of the last one.
func (n *node) start() {
	n.runs++
	n.boot(topology.RunID(fmt.Sprintf("%08x%08x", n.i+1, n.runs)))
}

func (n *node) boot(run topology.RunID) {
	w := n.w
	p := &proc{n: n, run: run, heard: map[int]failover.Contact{}, reports: map[topology.NodeID]report{}}
	t := w.timing
	if w.bugs.longLease {
		t.Lease = t.Lease * 2
	}
	p.holder = failover.NewHolder(t, n.id, run)
	p.voter = w.newVoter(n.id, run)
	p.detector = failover.NewDetector(w.timing, n.id)
	if n.p != nil {
		n.earlierRuns = append(n.earlierRuns, n.p.run)
	}
	if w.data {
		p.data = &dataSide{machine: insync.New(p.member())}
		n.dataOf[run] = p.data
	}
	n.p = p
	p.heardLeader = p.now()
	p.electionTimeout = w.between(200*ms, 400*ms)
	p.linkedAt = p.now() - clock.Never
	p.loadedAt = p.now() + n.loading
	if n.file != (saved{}) {
		p.term, p.offset = n.file.term, n.file.offset
	}
	w.logf("node %d starts as %s", n.i, run)
	w.after(w.between(0, tick), p.tick)
}

// enter runs do in this process: now, or after its pause. In a dead process it does
// nothing.
func (p *proc) enter(do func()) {
	switch {
	case p.dead:
	case p.paused:
		p.inbox = append(p.inbox, do)
	default:
		do()
	}
}

func (p *proc) resume() {
	p.paused = false
	inbox := p.inbox
	p.inbox = nil
	for _, do := range inbox {
		p.enter(do)
	}
}

// kill ends the process. The others see that their connections are reset and refused, if
// the network lets them.
func (p *proc) kill() {
	w := p.n.w
	w.logf("node %d is killed", p.n.i)
	p.dead = true
	if p.isVoter() {
		w.voterKilledAt = w.now
	}
	p.stopLeading()
	for _, o := range w.nodes {
		q := o.p
		if q == p || q.dead || w.large != nil && !q.isVoter() { // the others never say so
			continue
		}
		w.after(w.between(5*ms, 40*ms), func() {
			if p.n.p == p && !w.cut[[2]int{q.n.i, p.n.i}] && !w.cut[[2]int{p.n.i, q.n.i}] {
				q.enter(func() { q.refuse(p.n.i) })
			}
		})
	}
}

func (p *proc) refuse(i int) {
	s := p.heard[i]
	s.Refused = true
	p.heard[i] = s
}

func (p *proc) hear(from *proc) {
	p.heard[from.n.i] = failover.Contact{Run: from.run, At: p.now()}
}

// serving returns the shard that the process may serve at this moment, or nil.
func (p *proc) serving() *topology.Shard {
	if p == nil || p.dead {
		return nil
	}
	shard, term, until := p.holder.Lease()
	if p.n.w.bugs.ignoreRelease && p.stale.until > until {
		shard, term, until = p.stale.shard, p.stale.term, p.stale.until
	}
	if shard == "" || until <= p.now() {
		return nil
	}
	s := p.n.view.ShardByID(shard)
	if s == nil || s.Term != term {
		return nil
	}
	return s
}

// tick runs at each tick of the process' own clock.
func (p *proc) tick() {
	if p.dead {
		return
	}
	p.n.w.after(int64(float64(p.untilNextTick())/p.n.rate), p.tick)
	if p.paused {
		return
	}
	p.tickRaft()
	p.tickBus()
	if p.n.w.data {
		p.tickData()
	} else {
		p.tickOffset()
	}
	if p.dead { // it has shut down
		return
	}
	p.tickHolder()
	if l := p.leader; l != nil {
		p.perform(l, l.SetView(p.now(), p.n.view, p.n.w.voters))
		p.perform(l, l.Tick(p.now()))
	}
	p.tickUpdate()
}

// tickBus sends the pings of the bus. Voters are connected to all nodes, and the others to them.
func (p *proc) tickBus() {
	if p.now() < p.nextBus {
		return
	}
	p.nextBus = p.now() + busPing
	voter := p.isVoter()
	p.n.w.large.count(2, 2*pingBytes+downBytes)
	for _, o := range p.n.w.nodes {
		if o.p != p && !o.p.dead && (voter || o.p.isVoter()) {
			p.n.w.large.count(2, 2*pingBytes) // on its connection, and the answer on the other's
			p.n.w.send(p, o.p, func() {})
		}
	}
}

// tickOffset is a small model of the data: the offset of a primary that serves grows, and a
// replica follows the primary in its View.
func (p *proc) tickOffset() {
	v, w := p.n.view, p.n.w
	if p.now() < p.loadedAt {
		return
	}
	if s := p.serving(); s != nil {
		p.term = s.Term
		p.offset++
		return
	}
	s := v.ShardOf(p.n.id)
	if s == nil || s.Primary == p.n.id {
		return
	}
	primary := w.find(s.Primary).p
	if primary.dead || primary.run != s.PrimaryRun {
		return
	}
	// The replica asks once per tick. The answer has the state at that moment.
	w.send(p, primary, func() {
		ps := primary.n.view.ShardOf(primary.n.id)
		if ps == nil || ps.ID != s.ID || ps.Term != s.Term || !primary.n.view.IsPrimary(primary.n.id, primary.run) {
			return
		}
		term, offset := primary.term, primary.offset
		w.send(primary, p, func() {
			cur := p.n.view.ShardOf(p.n.id)
			if cur == nil || cur.ID != s.ID || cur.Term != s.Term || cur.Primary == p.n.id {
				return
			}
			p.term, p.offset, p.linkedTerm, p.linkedAt = term, offset, s.Term, p.now()
		})
	})
}

func (w *world) find(id topology.NodeID) *node {
	if n := w.byID[id]; n != nil {
		return n
	}
	panic("sim: no node " + id)
}

func (p *proc) progress() failover.Progress {
	if p.data != nil {
		return p.dataProgress()
	}
	if p.now() < p.loadedAt {
		return failover.Progress{Loading: true}
	}
	return failover.Progress{Term: p.term, Offset: p.offset, LinkedTerm: p.linkedTerm, LinkAgeNanos: p.now() - p.linkedAt}
}

// tickHolder renews the lease, or repeats the Release.
func (p *proc) tickHolder() {
	w := p.n.w
	p.holder.SetView(p.now(), p.n.view)
	ask, release := p.holder.Next(p.now())
	if ask == nil && release == nil {
		return
	}
	to := w.voters
	if ask != nil {
		to = p.holder.Ask(p.now(), to)
	}
	for _, id := range to {
		q := w.find(id).p
		var do func()
		if ask == nil {
			r := *release
			if !w.bugs.bareRelease {
				r.Watermark = p.progress().Watermark
			}
			do = func() { q.acceptRelease(p, &r) }
		} else {
			a := *ask
			a.Offset, a.Watermark = p.offset, p.progress().Watermark
			do = func() { q.acceptRenewal(p, a) }
		}
		if q == p {
			do()
		} else if !q.dead {
			w.send(p, q, do)
		}
	}
}

func (p *proc) acceptRelease(from *proc, r *failover.Released) {
	if l := p.leader; l != nil {
		p.perform(l, l.Release(p.now(), from.n.id, *r))
	}
}

func (p *proc) acceptRenewal(from *proc, a failover.Renewal) {
	w := p.n.w
	promise := p.voter.Renew(p.now(), p.n.view, w.voters, from.n.id, a)
	if w.bugs.oneVoter {
		promise.Voters.Size = 1
	}
	answer := func() { from.holder.Promised(p.n.id, a.Seq, a.Shard, a.Term, promise) }
	if from == p {
		answer()
		return
	}
	w.large.countCall(a, promise)
	w.send(p, from, answer)
}

// perform carries out the actions of the leader.
func (p *proc) perform(l *failover.Leader, actions []failover.Action) {
	w := p.n.w
	for _, a := range actions {
		switch a := a.(type) {
		case failover.SendHeartbeats:
			for _, id := range a.Voters {
				p.heartbeatTo(l, w.find(id).p, a.Heartbeat)
			}
		case failover.AskReports:
			for _, id := range a.Nodes {
				q := w.find(id).p
				if q == p {
					p.takeReport(l, q.report(a))
					continue
				}
				w.send(p, q, func() {
					r := q.report(a)
					w.send(q, p, func() { p.takeReport(l, r) })
				})
			}
		case failover.ProposeEntry:
			e := a.Entry
			if w.bugs.barePromote {
				e.Watermark = p.n.view.ShardByID(e.Shard).Watermark
			}
			if w.bugs.noFence {
				e.RaftTerm = 0
			}
			w.logf("node %d proposes: %s", p.n.i, topology.Describe(e))
			w.trap(p)
			if w.onPropose != nil {
				w.onPropose(p, e)
			}
			propose := func() {
				p.propose(e, func(err error) {
					p.withLeader(l, func() []failover.Action { return l.Proposed(p.now(), a.Shard, a.N, err) })
				})
			}
			if w.data {
				w.checkChoice(p, e)
				w.after(w.lateness(w.find(e.Candidate).p)/4, func() { p.enter(propose) })
			} else {
				propose()
			}
		case failover.LogEvent:
			w.logf("node %d notes %s: %s", p.n.i, a.Event.Kind, a.Event.Text)
			if a.Event.Kind == failover.EventFailover {
				w.failovers = append(w.failovers, a.Event)
			}
		}
	}
}

func (p *proc) report(a failover.AskReports) report {
	r := report{Report: failover.Report{Node: p.n.id, Run: p.run, Shard: a.Shard, Progress: p.holder.Reported(p.progress())}, term: a.Term}
	if p.data != nil {
		r.data = p.data.keyspace
	}
	return r
}

func (p *proc) takeReport(l *failover.Leader, r report) {
	r.at = p.n.w.now
	p.reports[r.Node] = r
	for _, r := range p.n.w.plantInReports(p, r) {
		p.withLeader(l, func() []failover.Action { return l.Report(p.now(), r.Report) })
	}
}

func (p *proc) withLeader(l *failover.Leader, f func() []failover.Action) {
	if p.leader == l && !p.dead {
		out := l.SetView(p.now(), p.n.view, p.n.w.voters)
		p.perform(l, append(out, f()...))
	}
}

// heartbeatTo sends a heartbeat to a voter.
func (p *proc) heartbeatTo(l *failover.Leader, q *proc, h *failover.Heartbeat) {
	w := p.n.w
	look := func(id topology.NodeID) failover.Contact { return q.heard[w.find(id).i] }
	answer := func() *failover.HeartbeatReply {
		r := q.voter.Heartbeat(q.now(), q.n.view, w.voters, q.n.raftTerm, w.plantIn(h))
		r.Suspicions, r.Uneasy = q.detector.Suspicions(q.now(), q.n.view, look)
		return &r
	}
	take := func(r *failover.HeartbeatReply) {
		p.withLeader(l, func() []failover.Action { return l.HeartbeatReply(p.now(), q.n.id, h, r) })
	}
	if q == p {
		take(answer())
		return
	}
	if q.dead {
		return
	}
	w.send(p, q, func() {
		r := answer()
		w.large.countCall(h, r)
		w.send(q, p, func() { take(r) })
	})
}

// newVoter returns the Voter of a run, with the planted bugs.
func (w *world) newVoter(id topology.NodeID, run topology.RunID) *failover.Voter {
	t := w.timing
	if w.bugs.noWait {
		t.LeaseExpiry = 0
	}
	v := failover.NewVoter(t, id, run)
	now := w.find(id).local()
	if w.bugs.forgetful {
		now -= clock.Never
	}
	v.SetVoters(now, w.voters)
	if w.bugs.uninformed {
		v.Heartbeat(now, w.truth, w.voters, 1, &failover.Heartbeat{RaftTerm: 1, Runs: []topology.RunID{run}})
	}
	return v
}

// plantIn returns the heartbeat as a voter with a planted bug understands it.
func (w *world) plantIn(h *failover.Heartbeat) *failover.Heartbeat {
	if !w.bugs.noDepose && !w.bugs.staleView {
		return h
	}
	x := *h
	if w.bugs.staleView {
		x.Index = 0
	}
	if w.bugs.noDepose {
		x.Shards = slices.Clone(h.Shards)
		for i := range x.Shards {
			x.Shards[i].Depose = false
		}
	}
	return &x
}

// tickUpdate announces this run until the View has it.
func (p *proc) tickUpdate() {
	me := p.n.view.Node(p.n.id)
	if me == nil || me.Run == p.run || p.now() < p.nextUpdate || p.data != nil && !p.data.loaded {
		return
	}
	p.nextUpdate = p.now() + 100*ms
	u := topology.UpdateNode{Node: p.n.id, Incarnation: me.Incarnation, Run: p.run, Addr: me.Addr, Priority: me.Priority}
	if p.data != nil {
		u.Continues, u.Speaks = p.continues(), topology.Spoken()
	}
	p.forward(u, nil)
}

// forward proposes an entry through the current leader. done, if not nil, gets the outcome and the index of
// the leader's View, unless the answer is lost.
func (p *proc) forward(e topology.Entry, done func(index uint64, err error)) {
	w := p.n.w
	for _, o := range w.nodes {
		q := o.p
		if q.dead || q.leads == 0 {
			continue
		}
		answer := func(err error) {
			switch index := q.n.view.Index; {
			case done == nil:
			case q == p:
				done(index, err)
			default:
				w.send(q, p, func() { done(index, err) })
			}
		}
		if q == p {
			p.propose(e, answer)
		} else {
			w.send(p, q, func() { q.propose(e, answer) })
		}
	}
}
