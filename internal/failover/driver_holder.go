package failover

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redwingdb/redwing/internal/bus"
	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/topology"
)

// Errors of Failover and Release.
var (
	// ErrNotReplica is returned when this node should take over but is not a replica.
	ErrNotReplica = errors.New("failover: this node is no replica")
	// ErrNoLeader is returned when no leader of the topology log answers in time, because
	// there is no quorum.
	ErrNoLeader = errors.New("failover: no leader of the topology log answers: a majority of the voters must be running")
	// ErrNotCaughtUp is returned when the replica did not reach the primary's offset in
	// time. The primary continues to serve.
	ErrNotCaughtUp = errors.New("failover: the replica did not catch up in time")
	// ErrNoSuccessor is returned by Release when no replica is alive any more.
	ErrNoSuccessor = errors.New("failover: no replica is there to take over")
	// ErrRefused is returned when the other node refuses. Its reason follows.
	ErrRefused = errors.New("failover: refused")
)

const (
	releaseTimeout = 400 * time.Millisecond
	catchUpWait    = 2 * time.Second
	// successorPoll is how often a primary that has released its shard checks that a
	// replica is still alive.
	successorPoll = 100 * time.Millisecond
)

// renew sends the message of the Holder.
func (d *Driver) renew(v *topology.View, voters []topology.NodeID, a *Renewal, r *Released, ask []topology.NodeID) {
	switch {
	case a != nil:
		p := d.o.Local.Progress()
		a.Offset, a.Watermark = p.Offset, p.Watermark
		body := encode(a)
		for _, to := range ask {
			d.sendRenewal(to, a, body)
		}
	case r != nil:
		stated := *r // the Holder keeps r
		stated.Watermark, r = d.o.Local.Progress().Watermark, &stated
		for _, to := range d.leaders(v, voters, true) {
			if to == d.o.Self {
				d.releaseAcknowledged(d.acceptRelease(to, *r))
				continue
			}
			d.call(to, kindRelease, encode(r), releaseTimeout, func(reply []byte) {
				if got, err := decode[outcome](reply); err == nil {
					d.releaseAcknowledged(got)
				}
			})
		}
	}
	d.askDownNodes(v, voters)
}

// leaders returns the nodes to ask: the leader if one is known, or else every voter. With
// all it returns every voter.
func (d *Driver) leaders(v *topology.View, voters []topology.NodeID, all bool) []topology.NodeID {
	leader := d.o.Log.Leader()
	if hint := d.leaderHint.Load(); leader == "" && hint != nil {
		leader = *hint
	}
	if leader == "" {
		leader = v.LeadNode
	}
	if leader != "" && v.Node(leader) != nil && !all {
		return []topology.NodeID{leader}
	}
	return voters
}

// sendRenewal asks one voter for its promise.
func (d *Driver) sendRenewal(to topology.NodeID, a *Renewal, body []byte) {
	if to == d.o.Self {
		d.promised(to, a, d.answerRenewal(to, a))
		return
	}
	d.o.Transport.Send(string(to), kindRenew, body, func(reply []byte) {
		if p, err := decode[Promise](reply); err == nil {
			d.promised(to, a, p)
		}
	})
}

func (d *Driver) promised(voter topology.NodeID, a *Renewal, p Promise) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.mu.holder == nil || d.mu.closed {
		return
	}
	now := d.o.Mono()
	_, _, until := d.mu.holder.Lease()
	unanswered := d.mu.holder.Unanswered(now)
	d.mu.holder.Promised(voter, a.Seq, a.Shard, a.Term, p)
	d.publishLocked()
	switch {
	case unanswered == 0 || d.mu.holder.Unanswered(now) > 0:
	case until <= now || unanswered >= doubtAfter:
		d.wake() // writers may go on
	default:
		d.alarm.Defer(d.untilNextTickLocked(now))
	}
}

// learnLeader takes from an answer which node leads and which nodes are down.
func (d *Driver) learnLeader(to topology.NodeID, r downReply) {
	if r.Leads {
		d.leaderHint.Store(&to)
		d.leaderSeenAt.Store(d.o.Mono())
		if to != d.o.Self {
			d.setDown(r.Down)
		}
	} else if r.Leader != "" {
		d.leaderHint.Store(&r.Leader)
	}
}

// askDownNodes asks the leader which nodes are down, twice per NodeTimeout, unless its heartbeats tell.
// Until the first answer it asks at every beat: Send drops a request while the bus connects, and a Leaderless
// node suspects all primaries.
func (d *Driver) askDownNodes(v *topology.View, voters []topology.NodeID) {
	d.mu.Lock()
	now := d.o.Mono()
	seenAt, every := d.leaderSeenAt.Load(), d.mu.timing.NodeTimeout/2
	if seenAt == 0 {
		every = min(every, int64(clock.Beat)/2)
	}
	due := d.mu.leader == nil && now-max(d.mu.downAskedAt, seenAt) >= every
	if due {
		d.mu.downAskedAt = now
	}
	d.mu.Unlock()
	if !due {
		return
	}
	for _, to := range d.leaders(v, voters, false) {
		if to == d.o.Self {
			continue
		}
		d.o.Transport.Send(string(to), kindDown, nil, func(reply []byte) {
			if r, err := decode[downReply](reply); err == nil {
				d.learnLeader(to, r)
			}
		})
	}
}

// Release gives up this node's shard at shutdown: writes are held, the lease ends, and the
// leader promotes another copy. It returns when the View shows the new primary, when no
// other copy or no leader is left, or when ctx ends. If the node is not a primary or the
// shard has no other copy, there is nothing to release.
func (d *Driver) Release(ctx context.Context) error {
	v := d.o.Log.View()
	s := v.ShardOf(d.o.Self)
	if s == nil || !v.IsPrimary(d.o.Self, d.o.Local.Run()) || !d.hasSuccessor(v, s) {
		return nil
	}
	offset, err := d.o.Local.HoldWrites(ctx)
	if err != nil {
		return err
	}
	if !d.release(Released{Shard: s.ID, Term: s.Term, Offset: offset, Leaving: true}) {
		return nil
	}
	d.releaseAcknowledged(outcome{OK: true}) // from now on, a leader has NodeTimeout to answer
	for {
		soon, cancel := context.WithTimeout(ctx, successorPoll)
		err := d.awaitTerm(soon, s.ID, s.Term)
		cancel()
		if err == nil || ctx.Err() != nil || d.ctx.Err() != nil {
			return err
		}
		if !d.hasSuccessor(v, s) {
			return ErrNoSuccessor
		}
		d.mu.Lock()
		silent := d.o.Mono()-d.mu.releaseAckedAt >= d.mu.timing.NodeTimeout
		d.mu.Unlock()
		if silent {
			return ErrNoLeader
		}
	}
}

// releaseAcknowledged records that a leader has accepted the Release.
func (d *Driver) releaseAcknowledged(got outcome) {
	if !got.OK {
		return
	}
	d.mu.Lock()
	d.mu.releaseAckedAt = d.o.Mono()
	d.mu.Unlock()
}

// hasSuccessor reports whether a replica of the shard is alive that may be promoted, as far
// as this node knows.
func (d *Driver) hasSuccessor(v *topology.View, s *topology.Shard) bool {
	for _, id := range s.Replicas {
		if n := v.Node(id); !d.Down(id) && (!v.Config.InSyncOnly() || s.IsInSync(id, n.Run)) {
			return true
		}
	}
	return false
}

func (d *Driver) release(r Released) bool {
	d.mu.Lock()
	ok := d.mu.holder != nil && d.mu.holder.Release(d.o.Mono(), r)
	if ok {
		d.released.Store(&shardTerm{r.Shard, r.Term}) // before the end of the lease is visible
	}
	d.publishLocked()
	d.mu.Unlock()
	d.wake()
	return ok
}

// Decline is Holder.Decline.
func (d *Driver) Decline(term uint64) bool {
	v := d.o.Log.View()
	d.mu.Lock()
	declined := true
	if h := d.mu.holder; h != nil {
		h.SetView(d.o.Mono(), v)
		declined = h.Decline(d.o.Mono(), term)
	}
	d.publishLocked()
	d.mu.Unlock()
	d.wake()
	return declined
}

// awaitTerm waits until the View has the shard in a later term.
func (d *Driver) awaitTerm(ctx context.Context, shard topology.ShardID, term uint64) error {
	changed := make(chan struct{}, 1)
	cancel := d.o.Log.Subscribe(func(_, _ *topology.View) {
		select {
		case changed <- struct{}{}:
		default:
		}
	})
	defer cancel()
	for {
		if s := d.o.Log.View().ShardByID(shard); s == nil || s.Term > term {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		case <-d.ctx.Done():
			return d.ctx.Err()
		}
	}
}

// Failover makes this replica the primary of its shard: CLUSTER FAILOVER, FORCE or
// TAKEOVER. It returns when the View shows that, or when ctx ends.
func (d *Driver) Failover(ctx context.Context, mode topology.PromoteMode) error {
	v := d.o.Log.View()
	s := v.ShardOf(d.o.Self)
	if s == nil || s.Primary == d.o.Self {
		return ErrNotReplica
	}
	var err error
	if mode == topology.PromoteGraceful {
		err = d.request(ctx, s.Primary, kindHandover, handoverRequest{s.ID, s.Term})
	} else {
		p := d.o.Local.Progress()
		f := Forced{s.ID, s.Term, d.o.Self, mode, p.empty(s.Term)}
		_, err = d.requestLeader(ctx, kindForce, f, func() outcome { return d.acceptForce(f) })
	}
	if err != nil {
		return err
	}
	return d.awaitTerm(ctx, s.ID, s.Term)
}

// requestLeader sends a request to the current leader and repeats it until a leader
// answers. If this node leads, it calls here instead.
func (d *Driver) requestLeader(ctx context.Context, kind uint8, order any, here func() outcome) (outcome, error) {
	for {
		v := d.o.Log.View()
		for _, to := range d.leaders(v, d.o.Log.Voters(), false) {
			var got outcome
			if to == d.o.Self {
				got = here()
			} else if reply, err := d.o.Transport.Call(ctx, string(to), kind, encode(order)); err == nil {
				got, _ = decode[outcome](reply)
			}
			if got.OK {
				return got, nil
			}
			if got.Code != "" {
				return got, fmt.Errorf("%w: %w: %s", ErrRefused, topology.ErrorFromCode(got.Code), got.Text)
			}
		}
		d.leaderHint.Store(nil)
		select {
		case <-ctx.Done():
			return outcome{}, fmt.Errorf("%w: %w", ErrNoLeader, ctx.Err())
		case <-d.ctx.Done():
			return outcome{}, d.ctx.Err()
		case <-time.After(50 * time.Millisecond):
		}
	}
}

func (d *Driver) request(ctx context.Context, to topology.NodeID, kind uint8, req any) error {
	reply, err := d.o.Transport.Call(ctx, string(to), kind, encode(req))
	if err != nil {
		return err
	}
	got, err := decode[outcome](reply)
	if err != nil {
		return err
	}
	if !got.OK {
		return fmt.Errorf("%w: %s", ErrRefused, got.Text)
	}
	return nil
}

// onHandover is a replica's request for a planned failover: this primary holds its writes,
// waits until the replica has all data, and releases the shard. Before the Release the
// primary can still go on. After it, the log decides.
func (d *Driver) onHandover(from bus.Peer, req []byte) ([]byte, error) {
	a, err := decode[handoverRequest](req)
	if err != nil {
		return nil, err
	}
	if err := d.handover(topology.NodeID(from.Node), a); err != nil {
		d.logEvent(Event{Kind: EventHandover, Shard: a.Shard, Term: a.Term, From: d.o.Self, To: topology.NodeID(from.Node),
			Text: "handover given up: " + err.Error(), Phases: noPhases})
		return encode(outcome{Text: err.Error()}), nil
	}
	return encode(outcome{OK: true}), nil
}

func (d *Driver) handover(to topology.NodeID, a handoverRequest) error {
	v := d.o.Log.View()
	s := v.ShardByID(a.Shard)
	if s == nil || s.Term != a.Term || !v.IsPrimary(d.o.Self, d.o.Local.Run()) || s.Primary != d.o.Self {
		return topology.ErrStaleTerm
	}
	if !s.Has(to) {
		return topology.ErrNotMember
	}
	if n := v.Node(to); v.Config.InSyncOnly() && !s.IsInSync(to, n.Run) {
		return topology.ErrNotInSync
	}
	d.mu.Lock()
	busy := d.mu.handingOver
	d.mu.handingOver = true
	d.mu.Unlock()
	if busy {
		return errors.New("a handover is under way")
	}
	defer func() {
		d.mu.Lock()
		d.mu.handingOver = false
		d.mu.Unlock()
	}()
	ctx, cancel := context.WithTimeout(d.ctx, catchUpWait)
	defer cancel()
	offset, err := d.o.Local.HoldWrites(ctx)
	if err != nil {
		return err
	}
	report, err := d.awaitCopy(ctx, to, s, offset)
	if err != nil {
		d.o.Local.ResumeWrites()
		return err
	}
	if !d.release(Released{Shard: s.ID, Term: s.Term, Offset: offset, Candidate: to, Report: &report}) {
		d.o.Local.ResumeWrites()
		return topology.ErrStaleTerm
	}
	// From here on these slots are served only in a new term. The hold ends when the View
	// shows it.
	d.spawn(func() {
		if d.awaitTerm(d.ctx, s.ID, s.Term) == nil {
			d.o.Local.ResumeWrites()
		}
	})
	return nil
}

// awaitCopy waits until the replica has reached offset, and returns what it says then.
func (d *Driver) awaitCopy(ctx context.Context, to topology.NodeID, s *topology.Shard, offset int64) (Report, error) {
	for {
		r, err := d.copyReport(ctx, to, reportRequest{s.ID, offset, 500})
		if err != nil {
			return r, fmt.Errorf("%w: %w", ErrNotCaughtUp, err)
		}
		if r.Progress.reached(Position{s.Term, offset}) {
			return r, nil
		}
		if ctx.Err() != nil {
			return r, ErrNotCaughtUp
		}
	}
}

// copyReport asks a copy for a Report.
func (d *Driver) copyReport(ctx context.Context, to topology.NodeID, request reportRequest) (Report, error) {
	reply, err := d.o.Transport.Call(ctx, string(to), kindReport, encode(request))
	if err != nil {
		return Report{}, err
	}
	return decode[Report](reply)
}

// InSyncPeer returns another copy of s that is in the in-sync set and has just answered;
// empty: none.
func (d *Driver) InSyncPeer(ctx context.Context, s *topology.Shard) topology.NodeID {
	for _, m := range s.InSync {
		if m.Node == d.o.Self {
			continue
		}
		soon, cancel := context.WithTimeout(ctx, reportTimeout)
		r, err := d.copyReport(soon, m.Node, reportRequest{Shard: s.ID})
		cancel()
		if err == nil && r.Run == m.Run && !r.Progress.FullSync {
			return m.Node
		}
	}
	return ""
}
