package consensus

import (
	"context"
	"slices"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/bus"
	"github.com/redwingdb/redwing/internal/clock"
)

// checkMembership stops the raft of a member that raft's configuration no longer has: a
// voter that was replaced while it was down returns with its stores, and no leader contacts
// it. Only the answer of the leader counts, given after a barrier. Called by maintainVoters
// only.
func (c *Consensus) checkMembership(m *member) {
	if _, id := m.raft.LeaderWithID(); id != "" {
		m.leaderlessSince = clock.Mono()
		return
	}
	invitations := m.invitations.Load()
	if invitations > 0 && clock.Mono()-m.leaderlessSince < int64(c.opt.leaderlessAfter) {
		return // it has just been added, or the leader has just died
	}
	if c.View().Node(c.Self()) == nil || slices.Contains(c.View().Voters(), c.Self()) {
		return
	}
	for _, n := range c.targets("") {
		ctx, cancel := context.WithTimeout(c.ctx, callTimeout)
		r, err := call[membershipReply](ctx, c, n, callMembership, raftIDCall{string(m.id)})
		cancel()
		if err != nil || !r.Leader {
			continue
		}
		if r.Known || !c.lock(c.ctx) {
			return
		}
		defer c.unlock()
		if c.member() != m || m.invitations.Load() != invitations {
			return // the leader has begun to add this node since its answer
		}
		c.log.Info("another voter has replaced this node while it was away")
		if err := c.leaveRaft(string(m.id)); err != nil {
			c.log.Warn("raft log not closed", zap.Error(err))
		}
		return
	}
}

func (c *Consensus) onMembership(_ bus.Peer, q raftIDCall) (membershipReply, error) {
	m := c.member()
	if m == nil || m.leads() == nil || m.raft.Barrier(attemptTimeout).Error() != nil {
		return membershipReply{}, nil
	}
	f := m.raft.GetConfiguration()
	if f.Error() != nil {
		return membershipReply{}, nil
	}
	c.mu.Lock()
	adding := c.mu.adding == q.RaftID
	c.mu.Unlock()
	known := adding || slices.ContainsFunc(f.Configuration().Servers, func(s raft.Server) bool { return string(s.ID) == q.RaftID })
	return membershipReply{Leader: true, Known: known}, nil
}

func (c *Consensus) onStatus(bus.Peer, struct{}) (statusReply, error) {
	r := statusReply{Index: c.View().Index, Lost: c.lost.Load(), Leaving: c.leaving.Load(), Successor: c.successor.Load() > 0}
	if m := c.member(); m != nil && !m.guard.failed.Load() {
		r.Running, r.RaftID, r.Term, r.Last = true, string(m.id), m.raft.CurrentTerm(), m.raft.LastIndex()
	}
	return r, nil
}

// onStartRaft opens this node's raft stores, because a leader is about to add it.
func (c *Consensus) onStartRaft(_ bus.Peer, q raftIDCall) (struct{}, error) {
	ctx, cancel := context.WithTimeout(c.ctx, catchUpTimeout)
	defer cancel()
	if !c.lock(ctx) {
		return struct{}{}, ErrClosed
	}
	defer c.unlock()
	s := c.stateCopy()
	if s.raftID() != q.RaftID || s.Phase != phaseNone || s.Cluster == "" {
		return struct{}{}, errNotMember
	}
	if !s.Member {
		s.Member = true
		if err := c.setState(s); err != nil {
			return struct{}{}, err
		}
	}
	if err := c.startMember(true); err != nil {
		return struct{}{}, err
	}
	if m := c.member(); m != nil {
		m.invitations.Add(1)
	}
	return struct{}{}, nil
}

// onStopRaft closes them: this node has left raft's configuration.
func (c *Consensus) onStopRaft(_ bus.Peer, q raftIDCall) (struct{}, error) {
	ctx, cancel := context.WithTimeout(c.ctx, catchUpTimeout)
	defer cancel()
	if !c.lock(ctx) {
		return struct{}{}, ErrClosed
	}
	defer c.unlock()
	return struct{}{}, c.leaveRaft(q.RaftID)
}

// leaveRaft stops raft, if this node has that id. Intact stores are kept, because the node may be added
// again under the same id. With an empty log it would then vote for anyone, also for a former voter that
// returns with a configuration from before the removal, and those two could be a majority of that
// configuration. REQUIRES: c.lifecycle held.
func (c *Consensus) leaveRaft(raftID string) error {
	s := c.stateCopy()
	if s.raftID() != raftID || s.Phase != phaseNone {
		return errNotMember
	}
	s.Member = false
	if err := c.setState(s); err != nil {
		return err
	}
	return c.stopMember(c.lost.Load())
}
