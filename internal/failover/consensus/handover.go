package consensus

import (
	"context"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/redwingdb/redwing/internal/bus"
	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/topology"
)

// Votes move ahead of three planned changes, so that the cluster is at no moment weaker for them: the
// shutdown of a node, a planned failover, and the removal of a node. A node states the first two in its
// statusReply, which every leader reads anew, and only asks the leader to review the voters now.

// Resign hands this node's vote on before the process ends, and keeps the node from getting another.
// It returns when the leader has done what it can, when no majority of the voters answers, or after
// handOverTimeout. A vote that no other node can take stays with this node.
func (c *Consensus) Resign(ctx context.Context) {
	if !c.View().AtLeast(topology.Version2) {
		return
	}
	c.leaving.Store(true)
	ctx, cancel := context.WithTimeout(ctx, handOverTimeout)
	defer cancel()
	// Nodes often shut down together, so the majority may be lost at any time.
	for ctx.Err() == nil && c.IsMember() && c.majorityAnswers(ctx) {
		attempt, cancel := context.WithTimeout(ctx, attemptTimeout)
		_, err := c.askLeader(attempt, callReview, []byte("{}"))
		timedOut := attempt.Err() != nil
		cancel()
		if err == nil || !timedOut {
			return
		}
	}
}

// PrepareTakeover gives this replica a vote, if the voters need that to keep a majority of primaries
// through its planned failover. It returns when that is done or ctx ends. The caller calls done after
// the failover, whatever its outcome.
func (c *Consensus) PrepareTakeover(ctx context.Context) (done func()) {
	c.successor.Add(1)
	if c.View().AtLeast(topology.Version2) {
		_, _ = c.askLeader(ctx, callReview, []byte("{}")) // if that fails, the votes follow the failover
	}
	return func() { c.successor.Add(-1) }
}

func (c *Consensus) onReview(bus.Peer, struct{}) (proposeReply, error) {
	ctx, cancel := context.WithTimeout(c.ctx, handOverTimeout)
	defer cancel()
	return c.answerAsLeader(ctx, callReview, nil), nil
}

// awaitReview waits for a review of the voters that begins after the call. The reply is zero if this
// node has led until the end of that review.
func (c *Consensus) awaitReview(ctx context.Context, m *member) proposeReply {
	done := make(chan struct{})
	for request := c.reviews; ; {
		select {
		case request <- done:
			request = nil
		case <-done:
			if m.leads() == nil {
				return proposeReply{NotLeader: true, Leader: c.Leader()}
			}
			return proposeReply{}
		case <-ctx.Done():
			return proposeReply{Unknown: "the voters were not changed in time: " + ctx.Err().Error()}
		case <-c.ctx.Done():
			return proposeReply{NotLeader: true}
		}
	}
}

// demote removes a node from raft's configuration before the log removes it from the cluster.
// nil: continue. The caller calls endRemoval when the outcome of the entry is known.
func (c *Consensus) demote(ctx context.Context, m *member, rm topology.RemoveNode) *proposeReply {
	v := m.fsm.view()
	n := v.Node(rm.Node)
	if n == nil || n.Incarnation != rm.Incarnation || len(v.Nodes) == 1 {
		return nil // topology.Apply decides
	}
	if s := v.ShardOf(n.ID); s != nil && s.Primary == n.ID && !s.Slots.Empty() {
		return nil // the log will refuse, so it keeps its vote
	}
	if v.CheckSuccessor(rm.Node, rm.Successor) != nil {
		return nil // the same
	}
	id := n.RaftID()
	c.mu.Lock()
	c.mu.removing[n.ID] = true
	c.mu.Unlock()
	for pause := false; ; pause = true {
		c.mu.Lock()
		adding := c.mu.adding == id
		c.mu.Unlock()
		f := m.raft.GetConfiguration()
		if f.Error() != nil {
			return &proposeReply{NotLeader: true, Leader: c.Leader()}
		}
		if !adding && !slices.ContainsFunc(f.Configuration().Servers, func(s raft.Server) bool { return string(s.ID) == id }) {
			return nil
		}
		if pause && clock.Sleep(ctx, clock.Beat) != nil {
			return &proposeReply{Unknown: "no other node can take the vote of node " + string(n.ID)}
		}
		if r := c.awaitReview(ctx, m); r.NotLeader || r.Unknown != "" {
			return &r
		}
	}
}

// endRemoval ends what demote has begun.
func (c *Consensus) endRemoval(n topology.NodeID) {
	c.mu.Lock()
	delete(c.mu.removing, n)
	c.mu.Unlock()
}

// isRemoving reports whether a RemoveNode of n is under way at this leader.
func (c *Consensus) isRemoving(n topology.NodeID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mu.removing[n]
}
