package failover

import (
	"context"
	"slices"
	"time"

	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/topology"
)

// inputs is what one tick has read of the log, the clocks and the leadership.
type inputs struct {
	now       int64 // Options.Mono
	suspended int64 // Options.Suspended
	view      *topology.View
	voters    []topology.NodeID
	raftTerm  uint64
	leads     bool
}

// tick gives the machines the time, the View and the leadership, and carries out what they
// decide. It returns when it should be called again.
func (d *Driver) tick() time.Duration {
	in := inputs{view: d.o.Log.View()}
	in.raftTerm, in.leads = d.leadership()
	in.voters = d.o.Log.Voters()
	in.suspended = d.o.Suspended()
	d.updateConnections(in.view, in.voters)
	in.now = d.o.Mono()
	if !d.followCluster(&in) {
		return clock.UntilBeat(idleTick)
	}
	d.checkSuspension(&in)
	d.checkLeadership(&in)
	d.tickLeader(&in)
	d.renewLease(&in)
	d.checkContact(&in)
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.untilNextTickLocked(in.now)
}

// untilNextTickLocked returns how long the machines have nothing to do. What is not urgent waits for the
// next beat of the process. REQUIRES: d.mu held.
func (d *Driver) untilNextTickLocked(now int64) time.Duration {
	h, l := d.mu.holder, d.mu.leader
	if h == nil {
		return clock.UntilBeat(idleTick)
	}
	soon := func(at int64) time.Duration { return max(time.Millisecond, time.Duration(at-now)) }
	if _, _, until := h.Lease(); until <= now && h.NextAt() != clock.Never {
		return min(soon(h.NextAt()), tickEvery)
	}
	if l != nil && l.Busy(now) {
		return min(soon(l.NextAt(now)), tickEvery)
	}
	switch unanswered := h.Unanswered(now); {
	case unanswered >= doubtAfter:
		return tickEvery
	case unanswered > 0: // an answer makes this longer
		return min(soon(h.NextAt()), soon(now-unanswered+doubtAfter))
	}
	next := min(now+int64(idleTick), h.NextAt())
	if d.leaderSeenAt.Load() == 0 { // see askDownNodes
		next = min(next, now+int64(clock.Beat)/2)
	}
	if l != nil {
		next = min(next, l.NextAt(now))
	}
	return soon(next) + clock.UntilBeatAfter(soon(next))
}

// leadership returns the raft term, and whether this node leads in it.
func (d *Driver) leadership() (term uint64, leads bool) {
	term = d.o.Log.RaftTerm()
	leads = d.o.Log.IsLeader()
	return term, leads && d.o.Log.RaftTerm() == term
}

// followCluster passes the View to the Holder. In another cluster, or another generation of
// it, all machines start again, because nothing that they know is valid there. It returns
// false if there is nothing to do: the node has no cluster, or the driver is closed.
func (d *Driver) followCluster(in *inputs) bool {
	d.mu.Lock()
	var retired *Leader
	if d.mu.cluster != membershipOf(in.view) {
		retired, d.mu.leader = d.mu.leader, nil
		d.enterClusterLocked(in.view)
	}
	active := d.mu.holder != nil && !d.mu.closed
	if active {
		d.setTimingLocked(in.view)
		d.mu.holder.SetView(in.now, in.view)
		d.mu.voter.SetVoters(in.now, d.o.Log.Voters())
	}
	d.publishLocked()
	d.mu.Unlock()
	if active {
		d.retire(retired)
	}
	return active
}

// enterClusterLocked replaces the Holder, the Voter and the Detector. REQUIRES: d.mu held.
func (d *Driver) enterClusterLocked(v *topology.View) {
	d.mu.cluster = membershipOf(v)
	d.mu.holder, d.mu.voter, d.mu.detector, d.mu.leadProposed = nil, nil, nil, 0
	if v.Formed() {
		d.setTimingLocked(v)
		d.mu.holder = NewHolder(d.mu.timing, d.o.Self, d.o.Local.Run())
		d.mu.voter = NewVoter(d.mu.timing, d.o.Self, d.o.Local.Run())
		d.mu.detector = NewDetector(d.mu.timing, d.o.Self)
	}
}

// setTimingLocked takes the times of leases from the cluster, and those of failure detection
// from this node's configuration. REQUIRES: d.mu held.
func (d *Driver) setTimingLocked(v *topology.View) {
	t := TimingOf(time.Duration(v.Config.NodeTimeout())*time.Millisecond, 0)
	t.NodeTimeout = max(int64(d.o.NodeTimeout()), int64(100*time.Millisecond))
	t.Validity = int64(d.o.ValidityFactor()) * t.NodeTimeout
	if t == d.mu.timing {
		return
	}
	d.mu.timing = t
	d.o.Transport.SetPingEvery(min(max(time.Duration(t.NodeTimeout)/3, 100*time.Millisecond), 500*time.Millisecond))
	if d.mu.detector != nil {
		d.mu.detector.t = t
	}
	if d.mu.leader != nil {
		d.mu.leader.t = t
	}
}

// checkSuspension voids the lease if the machine was suspended since the last tick.
func (d *Driver) checkSuspension(in *inputs) {
	d.mu.Lock()
	suspended := in.suspended-d.mu.suspended > maxSuspendDrift
	d.mu.suspended = in.suspended
	if suspended {
		d.mu.holder.Void(in.now)
		d.publishLocked()
	}
	d.mu.Unlock()
	if suspended {
		d.logEvent(Event{Kind: EventSuspend, Text: "the machine was suspended; its lease is void", Phases: noPhases})
	}
}

// checkLeadership drops the Leader of an earlier raft term, and starts a new one if this
// node leads.
func (d *Driver) checkLeadership(in *inputs) {
	d.mu.Lock()
	var retired *Leader
	if l := d.mu.leader; l != nil && (!in.leads || l.RaftTerm() != in.raftTerm) {
		retired, d.mu.leader = l, nil
	}
	start := in.leads && d.mu.leader == nil && d.mu.leadProposed != in.raftTerm
	if start {
		d.mu.leadProposed = in.raftTerm
	}
	d.mu.Unlock()
	d.retire(retired)
	if start {
		d.spawn(func() { d.startLeader(in.raftTerm) })
	}
}

// retire logs that a Leader leads no more; nil: none did.
func (d *Driver) retire(l *Leader) {
	if l == nil {
		return
	}
	d.logEvent(Event{Kind: EventLeader, Term: l.RaftTerm(), From: d.o.Self, Text: "leads no more", Phases: noPhases})
}

// startLeader commits the Lead entry of this raft term. Only then does it make the Leader,
// which may decide at once.
func (d *Driver) startLeader(term uint64) {
	ctx, cancel := context.WithTimeout(d.ctx, 2*time.Second)
	defer cancel()
	_, err := d.o.Log.Propose(ctx, topology.Lead{
		Header:   topology.Header{Request: "lead/" + string(d.o.Self) + "/" + utoa(term), AtMillis: clock.WallMillis()},
		RaftTerm: term, Node: d.o.Self,
	})
	now, leads := d.leadership()
	v, voters := d.o.Log.View(), d.o.Log.Voters()
	d.mu.Lock()
	started := false
	switch {
	case d.mu.leadProposed != term || d.mu.closed:
	case err == nil && leads && now == term && v.LeadTerm == term && membershipOf(v) == d.mu.cluster:
		d.mu.leader = NewLeader(d.mu.timing, d.o.Self, term, v, voters)
		started = true
	case err != nil && topology.IsRefusal(err):
		// A later leader has committed its Lead. This node tries again in its next raft term.
	default:
		d.mu.leadProposed = 0 // the next tick tries again, with the same request id
	}
	d.mu.Unlock()
	if started {
		d.logEvent(Event{Kind: EventLeader, Term: term, To: d.o.Self, Text: "leads", Phases: noPhases})
		d.wake()
	}
}

// tickLeader moves the Leader on, if this node has one.
func (d *Driver) tickLeader(in *inputs) {
	d.mu.Lock()
	leader := d.mu.leader
	var out []Action
	if leader != nil {
		out = append(leader.SetView(in.now, in.view, in.voters), leader.Tick(in.now)...)
		d.setDown(leader.Down(in.now))
		d.leaderSeenAt.Store(in.now)
	}
	d.mu.Unlock()
	d.perform(leader, out)
}

// renewLease sends what the Holder wants to send now.
func (d *Driver) renewLease(in *inputs) {
	d.mu.Lock()
	renewal, release := d.mu.holder.Next(in.now)
	ask := d.mu.holder.Ask(in.now, in.voters)
	d.mu.Unlock()
	d.renew(in.view, in.voters, renewal, release, ask)
}

// updateConnections tells the bus to which nodes it must stay connected, if that has
// changed. Only Run's goroutine calls it.
func (d *Driver) updateConnections(v *topology.View, voters []topology.NodeID) {
	if d.connected.view == v && slices.Equal(d.connected.voters, voters) {
		return
	}
	d.connected.view, d.connected.voters = v, voters
	d.o.Transport.KeepConnected(d.peersToConnect(v, voters))
}

// peersToConnect returns all nodes for a voter, which watches them, and the voters for any
// other node.
func (d *Driver) peersToConnect(v *topology.View, voters []topology.NodeID) []string {
	var out []string
	isVoter := false
	for _, id := range voters {
		isVoter = isVoter || id == d.o.Self
		out = append(out, string(id))
	}
	if !isVoter {
		return out
	}
	out = out[:0]
	for i := range v.Nodes {
		out = append(out, string(v.Nodes[i].ID))
	}
	return out
}
