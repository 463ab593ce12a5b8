package consensus

import (
	"context"
	"fmt"
	"math/bits"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/topology"
)

// maxSteps bounds the changes of one review. It is enough to exchange all voters.
const maxSteps = 3 * topology.MaxVoters

// maintainVoters reviews the voters while this node leads: after each new View and election, when
// a node goes down or comes back, when a node asks for it, and at intervals.
func (c *Consensus) maintainVoters() {
	var s *survey
	var failovers uint64
	idle := max(reviewAgain, c.opt.leaderlessAfter)
	for pause := idle; ; {
		var done chan struct{} // of a request
		select {
		case <-c.ctx.Done():
			return
		case <-c.wake:
		case done = <-c.reviews:
		case <-time.After(clock.UntilBeat(pause)):
		}
		pause = idle
		if m := c.member(); m != nil && m.leads() != nil {
			if s == nil {
				s = newSurvey(c)
			}
			if n := c.View().EventCounts; n.Failovers+n.PlannedFailovers != failovers {
				failovers = n.Failovers + n.PlannedFailovers
				if clock.Sleep(c.ctx, firstLeaseTime) != nil {
					return
				}
			}
			if !c.reviewVoters(m, s, done != nil) {
				pause = reviewAgain
			}
		} else if s = nil; m != nil {
			c.checkMembership(m)
		}
		if done != nil {
			close(done)
		}
	}
}

// reviewVoters follows the plan until that has no more steps. It reports whether the voters are settled;
// if not, the plan may change by the mere passing of time. An idle leader asks only the voters for their
// status. The other nodes are asked before a step, or with everyone.
func (c *Consensus) reviewVoters(m *member, s *survey, everyone bool) (settled bool) {
	for range maxSteps {
		v, f := m.fsm.view(), m.raft.GetConfiguration()
		if m.leads() == nil || c.Joining() || !v.Formed() || f.Error() != nil || c.ctx.Err() != nil {
			return true // the next View or election wakes maintainVoters
		}
		nodes := s.candidates(m, v, f.Configuration(), everyone)
		next := nextStep(nodes, v.VotersWanted(c.isRemoving))
		switch {
		case next.what == stepNone:
			return !slices.ContainsFunc(nodes, func(n candidate) bool { return n.health != up && n.health != gone })
		case !everyone:
			everyone = true
			continue
		}
		fields := []zap.Field{zap.String("step", string(next.what)), zap.String("node", string(nodeOf(next.id)))}
		if err := c.applyStep(m, next); err != nil {
			c.log.Info("voter change failed", append(fields, zap.Error(err))...)
			if next.what != stepAdd {
				return false
			}
			s.failed(v.Node(nodeOf(next.id)))
			continue
		}
		c.log.Info("voters changed", fields...)
	}
	return false
}

// applyStep makes one change of the configuration.
func (c *Consensus) applyStep(m *member, s step) error {
	node := nodeOf(s.id)
	switch s.what {
	case stepTransfer:
		return m.raft.LeadershipTransferToServer(s.id, raft.ServerAddress(node)).Error()
	case stepRemove:
		if err := m.raft.RemoveServer(s.id, 0, attemptTimeout).Error(); err != nil {
			return err
		}
		if !c.opt.Down(node) { // otherwise it finds out when it returns (checkMembership)
			ctx, cancel := context.WithTimeout(c.ctx, callTimeout)
			defer cancel()
			call[struct{}](ctx, c, node, callStopRaft, raftIDCall{string(s.id)})
		}
		return nil
	}
	c.mu.Lock()
	c.mu.adding = string(s.id)
	c.mu.Unlock()
	defer func() {
		c.mu.Lock()
		c.mu.adding = ""
		c.mu.Unlock()
	}()
	ctx, cancel := context.WithTimeout(c.ctx, catchUpTimeout)
	defer cancel()
	starting, started := context.WithTimeout(ctx, startTimeout)
	defer started()
	if _, err := call[struct{}](starting, c, node, callStartRaft, raftIDCall{string(s.id)}); err != nil {
		return err
	}
	if err := m.raft.AddNonvoter(s.id, raft.ServerAddress(node), 0, attemptTimeout).Error(); err != nil {
		return err
	}
	if err := c.awaitSpare(ctx, m, s.id); err != nil {
		return fmt.Errorf("spare %s: %w", node, err)
	}
	if s.replaces != "" {
		if err := m.raft.RemoveServer(s.replaces, 0, attemptTimeout).Error(); err != nil {
			return err
		}
	}
	return m.raft.AddVoter(s.id, raft.ServerAddress(node), 0, attemptTimeout).Error()
}

// awaitSpare waits until a new nonvoter has the entries that are committed now.
func (c *Consensus) awaitSpare(ctx context.Context, m *member, id raft.ServerID) error {
	goal := m.raft.CommitIndex()
	for polls := uint(1); ; polls++ {
		st, err := c.statusOf(nodeOf(id), false)
		switch n := m.fsm.view().Node(nodeOf(id)); {
		case err != nil:
			return err
		case m.leads() == nil:
			return raft.ErrNotLeader
		case n == nil || n.RaftID() != string(id):
			return topology.ErrUnknownNode
		case st.Leaving:
			return ErrClosed
		case !st.Running:
			return errNotMember
		case st.Last >= goal:
			return nil
		}
		// The transport may have pooled connections to a former voter, which that one has closed. After
		// such an error raft tries again only with its next entry, or after commitTimeout.
		if polls > 1 && bits.OnesCount(polls) == 1 {
			m.raft.Barrier(attemptTimeout)
		}
		if err := clock.Sleep(ctx, 5*time.Millisecond); err != nil {
			return fmt.Errorf("it did not catch up: %w", err)
		}
	}
}

// DownChanged must be called when a result of Options.Down has changed. It never blocks.
func (c *Consensus) DownChanged() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}
