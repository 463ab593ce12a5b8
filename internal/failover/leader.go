package failover

import (
	"fmt"
	"slices"
	"time"

	"github.com/redwingdb/redwing/internal/topology"
)

// Action is something that the driver must do for the Leader.
type Action interface{ isAction() }

// The actions of a Leader.
type (
	// SendHeartbeats sends the heartbeat to every voter, this node included.
	SendHeartbeats struct {
		Voters    []topology.NodeID
		Heartbeat *Heartbeat
	}
	// AskReports asks the nodes for a Report of the shard.
	AskReports struct {
		Shard topology.ShardID
		Term  uint64
		Nodes []topology.NodeID
	}
	// ProposeEntry proposes a Promote. The outcome must name N.
	ProposeEntry struct {
		Shard topology.ShardID
		N     uint64
		Entry topology.Promote
	}
	// LogEvent writes a line into the event log.
	LogEvent struct{ Event Event }
)

func (SendHeartbeats) isAction() {}
func (AskReports) isAction()     {}
func (ProposeEntry) isAction()   {}
func (LogEvent) isAction()       {}

// Leader decides failovers. It runs on the leader of the topology log:
// one Leader for each time that the node leads, made after its Lead entry was applied. One
// goroutine at a time calls its methods, with the time of the node's monotonic clock. They
// return what the driver must do. Pure.
type Leader struct {
	t             Timing
	self          topology.NodeID
	raftTerm      uint64
	view          *topology.View
	voters        []topology.NodeID
	electorate    Electorate
	seq           uint64                           // of the last heartbeat
	begun         [2 * maxRounds]int64             // when the last heartbeats were sent, by seq modulo
	roundWanted   bool                             // a shard waits for the next heartbeat
	voterReports  map[topology.NodeID]*voterReport // by voter
	machines      map[topology.ShardID]*machine
	deposedSince  map[topology.ShardID]uint64 // the first heartbeat that deposes the shard's primary
	promotedAt    map[topology.ShardID]int64
	awaitingLease map[topology.ShardID]*promoted // promoted, but without a lease so far
	givingUp      map[topology.ShardID]*givingUp
}

// minRound is the shortest time between two heartbeats.
const minRound = int64(2 * time.Millisecond)

// maxRounds limits how old an answer to a heartbeat may be, in heartbeats.
const maxRounds = 32

// voterReport is a voter's newest answer.
type voterReport struct {
	at         int64 // when the heartbeat that it answers was sent
	seq        uint64
	received   int64
	run        topology.RunID
	current    bool // it knows the leader's raft term and the same voters
	uneasy     bool
	suspicions map[topology.Member]Suspicion
	promises   map[topology.ShardID]shardPromise
}

// shardPromise is what a voter has promised to the primary of a term.
type shardPromise struct {
	term uint64
	PromiseState
}

// promoted is a failover whose new primary has no lease yet.
type promoted struct {
	since, deadline int64
	event           Event
}

// NewLeader returns a Leader for the node that was elected in raftTerm.
func NewLeader(t Timing, self topology.NodeID, raftTerm uint64, v *topology.View, voters []topology.NodeID) *Leader {
	return &Leader{
		t: t, self: self, raftTerm: raftTerm, view: v, voters: voters, electorate: ElectorateOf(voters),
		voterReports:  map[topology.NodeID]*voterReport{},
		machines:      map[topology.ShardID]*machine{},
		deposedSince:  map[topology.ShardID]uint64{},
		promotedAt:    map[topology.ShardID]int64{},
		awaitingLease: map[topology.ShardID]*promoted{},
		givingUp:      map[topology.ShardID]*givingUp{},
	}
}

// RaftTerm returns the raft term in which this Leader leads.
func (l *Leader) RaftTerm() uint64 { return l.raftTerm }

// SetView takes the applied View and the voters of raft's configuration.
func (l *Leader) SetView(now int64, v *topology.View, voters []topology.NodeID) []Action {
	if e := ElectorateOf(voters); e != l.electorate {
		l.voters, l.electorate = voters, e
		l.roundWanted = true // a new voter promises nothing before it has heard from the leader
	}
	if v.Index <= l.view.Index {
		return nil
	}
	for i := range v.Shards {
		s := &v.Shards[i]
		if old := l.view.ShardByID(s.ID); old == nil || old.Term != s.Term {
			l.promotedAt[s.ID] = now
		}
	}
	l.view = v
	for id, m := range l.machines {
		s := v.ShardByID(id)
		if s != nil && s.Term == m.term {
			continue
		}
		delete(l.machines, id)
		if s != nil && (m.state == Propose || m.state == Promote) {
			setOnce(&m.phases.Committed, now-m.suspectedAt)
			l.awaitingLease[id] = &promoted{m.suspectedAt, now + l.t.NodeTimeout, Event{
				Kind: EventFailover, Shard: id, Term: s.Term, From: m.oldPrimary, To: s.Primary,
				Text: topology.Describe(m.entry), Phases: m.phases,
			}}
		}
	}
	for id := range l.promotedAt {
		if v.ShardByID(id) == nil {
			delete(l.promotedAt, id)
		}
	}
	return l.Tick(now)
}

// Tick sends heartbeats and moves the machines on. It must be called at NextAt, or more often.
func (l *Leader) Tick(now int64) (out []Action) {
	for i := range l.view.Shards {
		out = append(out, l.step(now, &l.view.Shards[i])...)
	}
	for id, p := range l.awaitingLease {
		if now >= p.deadline {
			delete(l.awaitingLease, id)
			out = append(out, LogEvent{p.event})
		}
	}
	if now >= l.NextAt(now) {
		l.roundWanted = true
	}
	return l.finish(now, out)
}

// finish adds a heartbeat to the actions if one is wanted. Shards that want one at the same time
// share it.
func (l *Leader) finish(now int64, out []Action) []Action {
	if !l.roundWanted || l.seq > 0 && now-l.lastRound() < minRound {
		return out
	}
	l.roundWanted = false
	return append(out, l.beginRound(now))
}

func (l *Leader) lastRound() int64 { return l.begun[l.seq%uint64(len(l.begun))] }

// NextAt is when the next heartbeat is due. There are many while a shard is without a primary or
// may soon be, and few otherwise. A shard that can't be helped gets no special treatment for
// long.
func (l *Leader) NextAt(now int64) int64 {
	if l.seq == 0 {
		return now
	}
	if l.roundWanted {
		return l.lastRound() + minRound
	}
	if l.Busy(now) {
		return l.lastRound() + l.t.Heartbeat
	}
	return l.lastRound() + l.t.Watch
}

// Busy reports whether a shard is without a primary, or may soon be.
func (l *Leader) Busy(now int64) bool {
	if l.roundWanted || len(l.awaitingLease) > 0 || len(l.givingUp) > 0 {
		return true
	}
	for _, r := range l.voterReports {
		if r.uneasy && now-r.received < l.t.Lease {
			return true
		}
	}
	for _, m := range l.machines {
		if m.state != Follow && now-m.suspectedAt < 4*l.t.RestartWait {
			return true
		}
	}
	return false
}

// beginRound makes the next heartbeat. It names every shard that may get another primary.
func (l *Leader) beginRound(now int64) Action {
	l.seq++
	l.begun[l.seq%uint64(len(l.begun))] = now
	h := &Heartbeat{Seq: l.seq, RaftTerm: l.raftTerm, Index: l.view.Index, Down: l.Down(now)}
	for _, r := range l.voterReports {
		h.Runs = append(h.Runs, r.run)
	}
	for i := range l.view.Shards {
		s := &l.view.Shards[i]
		m, g := l.machines[s.ID], l.givingUp[s.ID]
		if g != nil && g.calls == 0 && now-g.askedAt > l.t.Lease {
			delete(l.givingUp, s.ID)
			g = nil
		}
		deposing := m != nil && m.deposing || g != nil
		if !deposing {
			delete(l.deposedSince, s.ID)
		} else if l.deposedSince[s.ID] == 0 {
			l.deposedSince[s.ID] = l.seq
		}
		if deposing || m != nil && m.state != Follow || l.awaitingLease[s.ID] != nil {
			h.Shards = append(h.Shards, Inquiry{s.ID, s.Term, deposing})
		}
	}
	return SendHeartbeats{l.voters, h}
}

// HeartbeatReply takes a voter's answer to the heartbeat h.
func (l *Leader) HeartbeatReply(now int64, voter topology.NodeID, h *Heartbeat, reply *HeartbeatReply) (out []Action) {
	old := l.voterReports[voter]
	if !slices.Contains(l.voters, voter) || h.Seq > l.seq || l.seq-h.Seq >= maxRounds || old != nil && h.Seq <= old.seq {
		return nil
	}
	r := &voterReport{
		at: l.begun[h.Seq%uint64(len(l.begun))], seq: h.Seq, received: now, run: reply.Run, uneasy: reply.Uneasy,
		current:    reply.RaftTerm == l.raftTerm && reply.Voters == l.electorate && len(reply.Promises) == len(h.Shards),
		suspicions: make(map[topology.Member]Suspicion, len(reply.Suspicions)),
	}
	for _, g := range reply.Suspicions {
		r.suspicions[topology.Member{Node: g.Node, Run: g.Run}] = g
	}
	l.voterReports[voter] = r
	if old == nil || old.run != r.run {
		l.roundWanted = true // it promises nothing before it knows that this leader knows its run
	}
	if r.current && len(h.Shards) > 0 {
		r.promises = make(map[topology.ShardID]shardPromise, len(h.Shards))
		for i, q := range h.Shards {
			r.promises[q.Shard] = shardPromise{q.Term, reply.Promises[i]}
		}
		for _, q := range h.Shards {
			out = append(out, l.promiseKnown(now, q)...)
		}
	}
	return l.finish(now, out)
}

// promiseKnown moves on the shard of an inquiry that was answered.
func (l *Leader) promiseKnown(now int64, q Inquiry) (out []Action) {
	s := l.view.ShardByID(q.Shard)
	if s == nil || s.Term != q.Term {
		return nil
	}
	if p := l.awaitingLease[s.ID]; p != nil && l.countPromises(s, func(r *voterReport, x PromiseState) bool { return x.Given }) {
		delete(l.awaitingLease, s.ID)
		p.event.Phases.Serving = now - p.since
		out = append(out, LogEvent{p.event})
	}
	return append(out, l.step(now, s)...)
}

// countPromises reports whether is returns true for the answers of a majority of the voters about
// this shard in its term.
func (l *Leader) countPromises(s *topology.Shard, is func(*voterReport, PromiseState) bool) bool {
	n := 0
	for _, v := range l.voters {
		if r := l.voterReports[v]; r != nil && r.current {
			if p, ok := r.promises[s.ID]; ok && p.term == s.Term && is(r, p.PromiseState) {
				n++
			}
		}
	}
	return l.isMajority(n)
}

// leaseExpired reports whether a majority of the voters should have no promise to the primary by
// now. It may get new ones.
func (l *Leader) leaseExpired(now int64, s *topology.Shard) bool {
	return l.countPromises(s, func(r *voterReport, p PromiseState) bool { return now-r.received >= p.LeftNanos })
}

// deposed reports whether no lease of the shard's term is valid, or will be: a majority of the
// voters has no promise to its primary, and gives it none.
func (l *Leader) deposed(s *topology.Shard) bool {
	since := l.deposedSince[s.ID]
	return since != 0 && l.countPromises(s, func(r *voterReport, p PromiseState) bool { return r.seq >= since && p.LeftNanos == 0 })
}

// Release takes a primary's Release.
func (l *Leader) Release(now int64, from topology.NodeID, r Released) []Action {
	s := l.view.ShardByID(r.Shard)
	if s == nil || s.Term != r.Term || s.Primary != from || s.PrimaryRun != r.Run {
		return nil
	}
	m := l.machine(s)
	if m.release == nil {
		m.release = &r
		if w := r.Watermark; w != nil && w.Term == s.Term {
			m.heard.Watermark = w
		}
	}
	return l.finish(now, l.step(now, s))
}

// Force takes an order to promote a replica. If that can't begin, it returns a topology
// error.
func (l *Leader) Force(now int64, f Forced) ([]Action, error) {
	s := l.view.ShardByID(f.Shard)
	switch {
	case s == nil:
		return nil, fmt.Errorf("shard %.40s: %w", f.Shard, topology.ErrUnknownShard)
	case s.Term != f.Term:
		return nil, fmt.Errorf("shard %s term %d: %w", s.ID, s.Term, topology.ErrStaleTerm)
	case !slices.Contains(s.Replicas, f.Candidate):
		return nil, fmt.Errorf("node %.40s: %w", f.Candidate, topology.ErrNotMember)
	}
	m := l.machine(s)
	if m.state == Propose || m.state == Promote {
		return nil, nil // a failover is already being committed
	}
	m.forced = &f
	return l.finish(now, l.step(now, s)), nil
}

// Report takes the report of a copy.
func (l *Leader) Report(now int64, r Report) []Action {
	s := l.view.ShardByID(r.Shard)
	if s == nil || !s.Has(r.Node) {
		return nil
	}
	m := l.machine(s)
	if m.state != Confirm {
		return nil
	}
	r.at = now
	m.reports[r.Node] = r
	return l.finish(now, l.step(now, s))
}

// Proposed takes the outcome of a ProposeEntry.
func (l *Leader) Proposed(now int64, shard topology.ShardID, n uint64, err error) []Action {
	m := l.machines[shard]
	if m == nil {
		return nil
	}
	out := l.complete(m.proposed(now, n, err))
	l.roundWanted = l.roundWanted || !m.deposing // the primary may renew again
	return l.finish(now, out)
}

// State returns the state of the failover of a shard.
func (l *Leader) State(shard topology.ShardID) State {
	if m := l.machines[shard]; m != nil {
		return m.state
	}
	return Follow
}

func (l *Leader) machine(s *topology.Shard) *machine {
	m := l.machines[s.ID]
	if m == nil {
		m = &machine{shard: s.ID, term: s.Term, oldPrimary: s.Primary, phases: noPhases}
		l.machines[s.ID] = m
	}
	return m
}

// step moves the machine of one shard on.
func (l *Leader) step(now int64, s *topology.Shard) []Action {
	m := l.machines[s.ID]
	ev := l.evidenceAgainst(now, s.Primary, s.PrimaryRun)
	n := l.view.Node(s.Primary)
	restarted := n != nil && n.Run != s.PrimaryRun
	if ev.suspecting == 0 && !restarted && (m == nil || m.state == Follow && m.release == nil && m.forced == nil) {
		return nil
	}
	if m == nil {
		m = l.machine(s)
	}
	for _, r := range l.voterReports {
		if p, ok := r.promises[s.ID]; ok && p.term == s.Term && p.Given {
			m.hear(p.PromiseState)
		}
	}
	f := &facts{
		shard: s, suspect: ev.suspecting > 0, confirmed: l.isMajority(ev.suspecting), restarted: restarted,
		silent: ev.silent, how: "silent", leaseExpired: l.leaseExpired(now, s), deposed: l.deposed(s),
		rule: rule{l.view.Config.InSyncOnly(), l.view.InSyncLost(s), l.view.AtLeast(topology.Version2)},
	}
	// A new primary has the time of one lease to ask for its first. Otherwise old suspicions
	// against its process could depose it at once.
	if at, ok := l.promotedAt[s.ID]; ok && now-at < l.t.LeaseExpiry {
		f.leaseExpired = false
	}
	if ev.refused > 0 {
		f.how = "refused"
	}
	if m.state == Follow || m.state == Confirm {
		for _, id := range s.Copies() {
			if c := l.view.Node(id); c != nil {
				ev := l.evidenceAgainst(now, id, c.Run)
				f.copies = append(f.copies, copyState{node: c, inSync: l.view.MayLead(s, c), suspected: l.isMajority(ev.suspecting), dead: l.isMajority(ev.refused)})
			}
		}
	}
	state, deposing := m.state, m.deposing
	out := l.complete(m.step(now, &l.t, f))
	l.roundWanted = l.roundWanted || state == Follow && m.state != Follow || deposing != m.deposing
	return out
}

// complete completes the entries that a machine proposes.
func (l *Leader) complete(actions []Action) []Action {
	for i, a := range actions {
		if a, ok := a.(ProposeEntry); ok {
			a.Entry.RaftTerm = l.raftTerm
			a.Entry.Request = fmt.Sprintf("promote/%s/%d/%d/%d", a.Shard, a.Entry.Term, l.raftTerm, a.N)
			actions[i] = a
		}
	}
	return actions
}

// evidence sums up the voters' valid suspicions of one process.
type evidence struct {
	suspecting int   // voters that suspect it
	refused    int   // those of them whose connection was reset and is refused
	silent     int64 // the longest silence
}

// isMajority reports whether n voters are a majority.
func (l *Leader) isMajority(n int) bool { return n >= majority(len(l.voters)) }

func (l *Leader) evidenceAgainst(now int64, node topology.NodeID, run topology.RunID) (w evidence) {
	for _, v := range l.voters {
		e := l.voterReports[v]
		if e == nil || len(e.suspicions) == 0 || now-e.at > l.t.EvidenceAge {
			continue
		}
		if g, ok := e.suspicions[topology.Member{Node: node, Run: run}]; ok {
			w.suspecting++
			w.silent = max(w.silent, g.SilentNanos)
			if g.Refused {
				w.refused++
			}
		}
	}
	return w
}

// Down returns the nodes that a majority of the voters suspects.
func (l *Leader) Down(now int64) []topology.NodeID {
	out := []topology.NodeID{}
	for i := range l.view.Nodes {
		n := &l.view.Nodes[i]
		run := n.Run
		if s := l.view.ShardByID(n.Shard); s != nil && s.Primary == n.ID {
			run = s.PrimaryRun
		}
		if l.isMajority(l.evidenceAgainst(now, n.ID, run).suspecting) {
			out = append(out, n.ID)
		}
	}
	return out
}
