package failover

import (
	"fmt"

	"github.com/redwingdb/redwing/internal/topology"
)

// State is the progress of the failover of one shard.
//
//	Follow --suspicion, order--> Confirm --lease expired, candidate--> Propose --committed--> Promote
//	  ^ ^--primary answers again---'  ^--------------refused-------------'                       |
//	  '----------------------------- the View shows a new term ---------------------------------'
//
// A restart and a Release of the primary lead to Confirm too. While there is no candidate, the
// primary may renew its lease. With a candidate, the voters are asked to promise it nothing more
// (deposing), and Propose begins when a majority has no promise left. If the outcome is unknown,
// the same proposal is sent again with the same request id. There is never more than one
// proposal per (shard, term).
type State uint8

// The states of a machine.
const (
	Follow State = iota
	Confirm
	Propose
	Promote
)

func (s State) String() string {
	return [...]string{"follow", "confirm", "propose", "promote"}[s]
}

// machine decides the failover of one shard in one term. The Leader owns it, gives it the
// facts and carries out its actions.
type machine struct {
	shard      topology.ShardID
	term       uint64
	oldPrimary topology.NodeID
	state      State

	suspectedAt     int64 // first suspicion
	phases          Phases
	cause           string
	release         *Released
	forced          *Forced
	deposing        bool               // the voters are asked to promise the primary nothing more
	heard           PromiseState       // the newest renewal that the voters know
	logged          topology.Watermark // of the shard, when the reports were requested
	reports         map[topology.NodeID]Report
	reportsAskedAt  int64 // when reports were last requested; 0: not yet
	absentAskedAt   int64 // when they were last requested from suspected copies, too
	collectingSince int64 // since when reports are collected; 0: they are not
	entry           topology.Promote
	waitText        string // of the last EventNoCopy; empty: there was none
	waitLoggedAt    int64
	proposals       uint64
}

// Forced is a CLUSTER FAILOVER FORCE or TAKEOVER.
type Forced struct {
	Shard     topology.ShardID     `json:"shard"`
	Term      uint64               `json:"term"`
	Candidate topology.NodeID      `json:"candidate"`
	Mode      topology.PromoteMode `json:"mode"`
	// Empty: the candidate has no data of the shard.
	Empty bool `json:"empty,omitempty"`
}

// facts is what the Leader knows of a shard now.
type facts struct {
	shard        *topology.Shard
	suspect      bool   // at least one voter suspects the primary's run
	confirmed    bool   // a majority of the voters does
	restarted    bool   // the node has announced another run
	silent       int64  // how long the primary has been silent
	how          string // refused or silent
	leaseExpired bool   // a majority of the voters should have no promise to the primary
	deposed      bool   // a majority has none, and gives none in this term any more
	copies       []copyState
	rule         rule
}

// setState is the only function that changes the state. It panics on a transition that the
// diagram does not have.
func (m *machine) setState(to State) {
	legal := to == Follow ||
		m.state == Follow && to == Confirm ||
		m.state == Confirm && to == Propose ||
		m.state == Propose && (to == Promote || to == Confirm)
	if !legal {
		panic(fmt.Sprintf("failover: shard %s goes from %s to %s", m.shard, m.state, to))
	}
	m.state = to
}

// reset returns to Follow and drops what was collected since the suspicion.
func (m *machine) reset() {
	m.setState(Follow)
	m.suspectedAt, m.reportsAskedAt, m.collectingSince, m.waitText, m.forced, m.deposing = 0, 0, 0, "", nil, false
	m.phases, m.cause, m.reports = noPhases, "", nil
}

var noPhases = Phases{-1, -1, -1, -1, -1}

// step moves on as far as the facts allow.
func (m *machine) step(now int64, t *Timing, f *facts) (out []Action) {
	if m.state == Follow {
		if !f.suspect && !f.restarted && m.release == nil && m.forced == nil {
			return nil
		}
		m.setState(Confirm)
		m.suspectedAt, m.phases = now, noPhases
		m.reports = map[topology.NodeID]Report{}
	}
	if m.state != Confirm {
		return nil
	}
	mode := topology.PromoteAuto
	switch {
	case m.forced != nil:
		return m.stepForced(now, t, f)
	case m.release != nil:
		m.cause = "released"
		if m.release.planned() && !f.restarted { // only PromoteAuto may name a copy outside a lost in-sync set
			mode = topology.PromoteGraceful
		}
	case f.restarted:
		m.cause = "restarted"
	case f.confirmed:
		m.cause = f.how
	case !f.suspect:
		kind := EventRecovered
		if m.waitText != "" {
			kind = EventWaitEnded
		}
		m.reset()
		return []Action{LogEvent{m.event(kind, "", "primary heard again")}}
	default:
		m.phases.Confirmed, m.collectingSince, m.deposing = -1, 0, false
		return nil
	}
	setOnce(&m.phases.Confirmed, now-m.suspectedAt)
	if !f.leaseExpired && m.release == nil {
		m.collectingSince = 0 // what copies have reported will be outdated
		return nil
	}
	setOnce(&m.phases.LeaseExpired, now-m.suspectedAt)
	return append(out, m.decide(now, t, f, mode)...)
}

// hear takes what a voter knows of the primary's renewals.
func (m *machine) hear(p PromiseState) {
	if w := m.heard.Watermark; w != nil && (p.Watermark == nil || p.Watermark.Position.Compare(w.Position) < 0) {
		p.Watermark = w
	}
	if !m.heard.Given || p.Offset >= m.heard.Offset {
		m.heard = p
	}
}

func setOnce(phase *int64, at int64) {
	if *phase < 0 {
		*phase = at
	}
}

// stepForced carries out FORCE, which waits until the lease has expired, and TAKEOVER,
// which does not. In both cases the primary gets no promises any more.
func (m *machine) stepForced(now int64, t *Timing, f *facts) []Action {
	setOnce(&m.phases.Confirmed, now-m.suspectedAt)
	m.deposing = true
	if m.forced.Mode != topology.PromoteTakeover {
		if !f.deposed {
			return nil
		}
		setOnce(&m.phases.LeaseExpired, now-m.suspectedAt)
	}
	m.cause = "ordered"
	for i := range f.copies {
		if c := &f.copies[i]; c.node.ID == m.forced.Candidate {
			if f.rule.inSyncOnly && m.forced.Mode != topology.PromoteTakeover && !c.inSync {
				break
			}
			e := topology.Promote{Mode: m.forced.Mode, Lost: -1, Empty: m.forced.Empty && !f.shard.Slots.Empty()}
			if el := m.election(now, t, f); c.report != nil { // the shard was waiting, and the order ends that
				e.Empty, e.Behind = el.loss(c)
			}
			return m.propose(now, c, e)
		}
	}
	note := LogEvent{m.event(EventNoCopy, m.forced.Candidate, "the ordered candidate may not take over")}
	m.reset()
	return []Action{note}
}

// election adds the reports to the copies of f, and returns the input of the choice.
func (m *machine) election(now int64, t *Timing, f *facts) *election {
	for i := range f.copies {
		c := &f.copies[i]
		c.eligible = c.node.ID != f.shard.Primary || c.node.Run != f.shard.PrimaryRun ||
			m.release != nil && !m.release.Leaving
		switch r, ok := m.reports[c.node.ID]; {
		case !ok || m.collectingSince == 0 || r.at < m.collectingSince:
		case r.Progress.Loading || r.Run != c.node.Run:
			c.starting = now-r.at < t.NodeTimeout
		case c.eligible:
			c.report = &r
		}
	}
	return &election{
		t: t, shard: f.shard, copies: f.copies, rule: f.rule, heard: m.heard.Watermark, silent: f.silent, waited: now - m.collectingSince,
	}
}

// decide asks the copies for reports, and proposes the best copy once no other is awaited.
func (m *machine) decide(now int64, t *Timing, f *facts, mode topology.PromoteMode) (out []Action) {
	if m.logged != f.shard.Watermark { // a move was committed, and the copies may have got its keys since they reported
		m.logged, m.collectingSince = f.shard.Watermark, 0
	}
	if m.collectingSince == 0 {
		m.collectingSince, m.reportsAskedAt = now, 0
		if m.release != nil && m.release.Report != nil && m.release.Report.Progress.reached(Position{m.logged.Term, m.logged.Offset}) {
			r := *m.release.Report
			r.at = now
			m.reports[r.Node] = r
		}
	}
	el := m.election(now, t, f)
	pick := el.choose()
	waitedEnough := el.waited >= t.ReportWait
	ready := pick.best != nil && len(pick.missing) == 0 && pick.barred == nil
	askEvery := 2 * t.Heartbeat
	if m.release != nil && m.release.planned() {
		// The primary is alive and has all data. It goes on in a new term only if no
		// replica catches up in time.
		if c := m.successor(f); c != nil {
			pick, ready = choice{best: c, class: classCurrent}, true
		} else if !waitedEnough {
			ready, askEvery = false, t.Heartbeat
		}
	}
	if ready && (f.deposed || m.release != nil) { // who has released serves no more in this term
		e := topology.Promote{Mode: mode, Lost: m.estimateLoss(t, f, pick), SetVoid: pick.setVoid}
		e.Empty, e.Behind = el.loss(pick.best)
		if w := el.required(pick.best); w != nil && f.rule.version2 {
			e.Watermark = topology.Watermark{Term: w.Position.Term, Offset: w.Position.Offset, NoKeys: w.NoKeys}
		}
		return m.propose(now, pick.best, e)
	}
	// If the candidate is lost, the primary may renew again. New reports get some time.
	m.deposing = ready || m.deposing && !waitedEnough
	if m.reportsAskedAt == 0 || now-m.reportsAskedAt >= askEvery {
		m.reportsAskedAt = now
		// A node that is loading its files has not announced its new run, so the voters suspect it.
		// Calls to silent nodes take long, and are made rarely.
		absent := waitedEnough && !ready && now-m.absentAskedAt >= t.NodeTimeout/3
		if absent {
			m.absentAskedAt = now
		}
		out = append(out, AskReports{m.shard, m.term, copiesToAsk(f.copies, absent)})
	}
	if !ready && now-max(m.collectingSince, m.waitLoggedAt) > t.NodeTimeout {
		if node, text := el.waitReason(pick); text != m.waitText {
			m.waitText, m.waitLoggedAt = text, now
			out = append(out, LogEvent{m.event(EventNoCopy, node, text)})
		}
	}
	return out
}

// successor returns a copy that has all data of the primary that released the shard: the
// candidate that it named, or any copy if it named none.
func (m *machine) successor(f *facts) *copyState {
	for i := range f.copies {
		c := &f.copies[i]
		named := c.node.ID == m.release.Candidate || m.release.Candidate == ""
		if named && c.node.ID != f.shard.Primary && c.report != nil &&
			c.report.Progress.reached(Position{m.term, m.release.Offset}) && (!f.rule.inSyncOnly || c.inSync) {
			return c
		}
	}
	return nil
}

// copiesToAsk returns the copies that answer, and with absent also those that are silent.
func copiesToAsk(copies []copyState, absent bool) []topology.NodeID {
	var out []topology.NodeID
	for i := range copies {
		if c := &copies[i]; c.eligible && !c.suspected || absent && !c.dead {
			out = append(out, c.node.ID)
		}
	}
	return out
}

// estimateLoss estimates the bytes of effects that the failover loses; -1: unknown. A primary that
// is cut off writes on until it misses the voters (Driver.checkContact). A replica that has not heard from
// its primary for long lacks nothing if that had nothing to send.
func (m *machine) estimateLoss(t *Timing, f *facts, pick choice) int64 {
	p := pick.best.report.Progress
	switch {
	case m.release != nil && m.release.Declined:
	case m.release != nil:
		return max(0, m.release.Offset-p.Offset)
	case p.LinkedTerm == f.shard.Term && m.heard.Given:
		last := m.heard.Offset
		if m.cause == "silent" {
			last += int64(float64(m.heard.PerSecond) / 1e9 * float64(t.Renew+doubtAfter))
		}
		return max(0, last-p.Offset)
	}
	return -1
}

// propose proposes c. e has the mode and the fields about losses.
func (m *machine) propose(now int64, c *copyState, e topology.Promote) []Action {
	m.proposals++
	e.Shard, e.Term, e.Candidate, e.Run, e.Cause = m.shard, m.term, c.node.ID, c.node.Run, m.cause
	if c.report != nil {
		e.CandidateTerm, e.Offset = c.report.Progress.Term, c.report.Progress.Offset
	}
	m.entry = e
	m.phases.Proposed = now - m.suspectedAt
	m.setState(Propose)
	m.deposing = true
	return []Action{ProposeEntry{m.shard, m.proposals, m.entry}}
}

// proposed takes the outcome of proposal n.
func (m *machine) proposed(now int64, n uint64, err error) []Action {
	if m.state != Propose || n != m.proposals {
		return nil
	}
	switch {
	case err == nil:
		m.phases.Committed = now - m.suspectedAt
		m.setState(Promote)
		return nil
	case topology.IsRefusal(err):
		m.setState(Confirm)
		m.forced, m.collectingSince, m.phases.Proposed, m.deposing = nil, 0, -1, false
		return []Action{LogEvent{m.event(EventRefused, m.entry.Candidate, err.Error())}}
	}
	// The outcome is unknown. The log applies the same request only once. If this node no
	// longer leads, the next Lead shows it.
	return []Action{ProposeEntry{m.shard, n, m.entry}}
}

func (m *machine) event(kind EventKind, to topology.NodeID, text string) Event {
	return Event{Kind: kind, Shard: m.shard, Term: m.term, To: to, Text: text, Phases: m.phases}
}
