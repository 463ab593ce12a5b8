package failover

import (
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/redwingdb/redwing/internal/bus"
	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/topology"
)

const (
	reportTimeout  = 400 * time.Millisecond
	proposeTimeout = 2 * time.Second
	proposePause   = 20 * time.Millisecond
)

func utoa(n uint64) string { return strconv.FormatUint(n, 10) }

// withLeader calls f under the lock if l still leads, and carries out the actions.
func (d *Driver) withLeader(l *Leader, f func(now int64) []Action) {
	d.mu.Lock()
	if d.mu.leader != l || l == nil {
		d.mu.Unlock()
		return
	}
	now := d.o.Mono()
	idle := !l.Busy(now)
	var out []Action
	if v := d.o.Log.View(); membershipOf(v) == d.mu.cluster { // who asks may know a newer one than the last tick
		out = l.SetView(now, v, d.o.Log.Voters())
	}
	out = append(out, f(now)...)
	if idle && l.Busy(now) {
		d.wake() // Run sleeps longer while there is nothing to do
	}
	d.mu.Unlock()
	d.perform(l, out)
}

func (d *Driver) currentLeader() *Leader {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.mu.leader
}

// perform carries out the actions of leader l.
func (d *Driver) perform(l *Leader, actions []Action) {
	for _, a := range actions {
		switch a := a.(type) {
		case SendHeartbeats:
			body := encode(a.Heartbeat)
			for _, voter := range a.Voters {
				d.sendHeartbeat(l, voter, a.Heartbeat, body)
			}
		case AskReports:
			for _, node := range a.Nodes {
				d.askReport(l, node, a.Shard)
			}
		case ProposeEntry:
			d.propose(l, a)
		case LogEvent:
			d.logEvent(a.Event)
		}
	}
}

// call makes a call on its own goroutine, or drops it if too many are in flight. All these
// calls are repeated anyway.
func (d *Driver) call(node topology.NodeID, kind uint8, body []byte, timeout time.Duration, done func([]byte)) {
	select {
	case d.callSem <- struct{}{}:
	default:
		return
	}
	if !d.spawn(func() {
		defer func() { <-d.callSem }()
		ctx, cancel := context.WithTimeout(d.ctx, timeout)
		defer cancel()
		if reply, err := d.o.Transport.Call(ctx, string(node), kind, body); err == nil {
			done(reply)
		}
	}) {
		<-d.callSem
	}
}

func (d *Driver) sendHeartbeat(l *Leader, voter topology.NodeID, h *Heartbeat, body []byte) {
	take := func(r *HeartbeatReply) {
		d.withLeader(l, func(now int64) []Action { return l.HeartbeatReply(now, voter, h, r) })
	}
	if voter == d.o.Self {
		r := d.answerHeartbeat(h)
		take(&r)
		return
	}
	d.o.Transport.Send(string(voter), kindHeartbeat, body, func(reply []byte) {
		if r, err := decode[HeartbeatReply](reply); err == nil {
			take(&r)
		}
	})
}

// answerHeartbeat returns this voter's answer. It reads the View, the voters and the raft term
// under the lock, so that the Voter sees no older ones after newer ones.
func (d *Driver) answerHeartbeat(h *Heartbeat) (r HeartbeatReply) {
	d.mu.Lock()
	defer d.mu.Unlock()
	term := d.o.Log.RaftTerm()
	v := d.o.Log.View()
	if d.mu.voter == nil || membershipOf(v) != d.mu.cluster {
		return HeartbeatReply{RaftTerm: term}
	}
	now := d.o.Mono()
	r = d.mu.voter.Heartbeat(now, v, d.o.Log.Voters(), term, h)
	r.Suspicions, r.Uneasy = d.mu.detector.Suspicions(now, v, func(id topology.NodeID) Contact {
		run, at := d.o.Transport.Heard(string(id))
		return Contact{topology.RunID(run), at, d.o.Transport.Refused(string(id))}
	})
	return r
}

func (d *Driver) askReport(l *Leader, node topology.NodeID, shard topology.ShardID) {
	if node == d.o.Self {
		r := d.report(shard)
		d.withLeader(l, func(now int64) []Action { return l.Report(now, r) })
		return
	}
	d.call(node, kindReport, encode(reportRequest{Shard: shard}), reportTimeout, func(reply []byte) {
		if r, err := decode[Report](reply); err == nil && r.Node == node && r.Shard == shard {
			d.withLeader(l, func(now int64) []Action { return l.Report(now, r) })
		}
	})
}

func (d *Driver) report(shard topology.ShardID) Report {
	if s := d.o.Log.View().ShardByID(shard); s != nil {
		d.reportAsked.Store(&shardTermAt{shardTerm{shard, s.Term}, d.o.Mono()})
	}
	p := d.o.Local.Progress()
	d.mu.Lock()
	if d.mu.holder != nil {
		p = d.mu.holder.Reported(p)
	}
	d.mu.Unlock()
	return Report{Node: d.o.Self, Run: d.o.Local.Run(), Shard: shard, Progress: p}
}

// propose commits a decision. If the outcome is unknown, it reports that after a pause.
func (d *Driver) propose(l *Leader, a ProposeEntry) {
	a.Entry.AtMillis = clock.WallMillis()
	d.spawn(func() {
		ctx, cancel := context.WithTimeout(d.ctx, proposeTimeout)
		_, err := d.o.Log.Propose(ctx, a.Entry)
		cancel()
		if err != nil && !topology.IsRefusal(err) {
			select {
			case <-d.ctx.Done():
				return
			case <-time.After(proposePause):
			}
		}
		d.withLeader(l, func(now int64) []Action { return l.Proposed(now, a.Shard, a.N, err) })
		d.wake()
	})
}

// setHandlers sets or removes the handlers of the calls.
func (d *Driver) setHandlers(on bool) {
	type handler = func(bus.Peer, []byte) ([]byte, error)
	quick := map[uint8]handler{kindHeartbeat: d.onHeartbeat, kindRenew: d.onRenew, kindDown: d.onDown}
	for kind, h := range quick {
		if !on {
			h = nil
		}
		d.o.Transport.HandleQuick(kind, h)
	}
	handlers := map[uint8]handler{
		kindReport:   d.onReport,
		kindRelease:  d.onRelease,
		kindForce:    d.onForce,
		kindHandover: d.onHandover,
		kindGiveUp:   d.onGiveUp,
	}
	for kind, h := range handlers {
		if !on {
			h = nil
		}
		d.o.Transport.HandleRPC(kind, h)
	}
}

func (d *Driver) onHeartbeat(from bus.Peer, req []byte) ([]byte, error) {
	h, err := decode[Heartbeat](req)
	if err != nil {
		return nil, err
	}
	r := d.answerHeartbeat(&h)
	if leader := topology.NodeID(from.Node); r.RaftTerm == h.RaftTerm {
		d.o.Log.LeaderHeard(leader, h.RaftTerm)
		if h.Down != nil {
			d.learnLeader(leader, downReply{Leads: true, Down: h.Down})
		}
	}
	return encode(r), nil
}

func (d *Driver) onRenew(from bus.Peer, req []byte) ([]byte, error) {
	renewal, err := decode[Renewal](req)
	if err != nil {
		return nil, err
	}
	return encode(d.answerRenewal(topology.NodeID(from.Node), &renewal)), nil
}

// answerRenewal returns this voter's promise.
func (d *Driver) answerRenewal(from topology.NodeID, a *Renewal) Promise {
	d.mu.Lock()
	defer d.mu.Unlock()
	v := d.o.Log.View()
	if d.mu.voter == nil || d.mu.closed || membershipOf(v) != d.mu.cluster {
		return Promise{}
	}
	return d.mu.voter.Renew(d.o.Mono(), v, d.o.Log.Voters(), from, *a)
}

// onDown tells which nodes are down, if this node leads.
func (d *Driver) onDown(bus.Peer, []byte) ([]byte, error) {
	if d.currentLeader() == nil {
		return encode(downReply{Leader: d.o.Log.Leader()}), nil
	}
	reply := downReply{Leads: true, Leader: d.o.Self}
	for id := range *d.down.Load() {
		reply.Down = append(reply.Down, id)
	}
	return encode(reply), nil
}

func (d *Driver) onReport(_ bus.Peer, req []byte) ([]byte, error) {
	request, err := decode[reportRequest](req)
	if err != nil {
		return nil, err
	}
	deadline := d.o.Mono() + min(request.WaitMillis, 1000)*int64(time.Millisecond)
	for request.MinOffset > 0 && d.o.Local.Progress().Offset < request.MinOffset && d.o.Mono() < deadline {
		select {
		case <-d.ctx.Done():
			return nil, d.ctx.Err()
		case <-time.After(time.Millisecond):
		}
	}
	return encode(d.report(request.Shard)), nil
}

func (d *Driver) onRelease(from bus.Peer, req []byte) ([]byte, error) {
	r, err := decode[Released](req)
	if err != nil {
		return nil, err
	}
	return encode(d.acceptRelease(topology.NodeID(from.Node), r)), nil
}

func (d *Driver) acceptRelease(from topology.NodeID, r Released) outcome {
	l := d.currentLeader()
	if l == nil {
		return outcome{Text: errNotLeader.Error()}
	}
	d.withLeader(l, func(now int64) []Action { return l.Release(now, from, r) })
	return outcome{OK: true}
}

func (d *Driver) onForce(_ bus.Peer, req []byte) ([]byte, error) {
	f, err := decode[Forced](req)
	if err != nil {
		return nil, err
	}
	return encode(d.acceptForce(f)), nil
}

func (d *Driver) acceptForce(f Forced) outcome {
	l := d.currentLeader()
	if l == nil {
		return outcome{Text: errNotLeader.Error()}
	}
	if f.Mode != topology.PromoteForce && f.Mode != topology.PromoteTakeover {
		return outcome{Code: topology.ErrorCode(topology.ErrBadEntry), Text: "mode"}
	}
	err := errNotLeader
	d.withLeader(l, func(now int64) (out []Action) {
		out, err = l.Force(now, f)
		return out
	})
	if err != nil {
		return outcome{Code: topology.ErrorCode(err), Text: err.Error()}
	}
	return outcome{OK: true}
}

var errNotLeader = errors.New("failover: not the leader")
