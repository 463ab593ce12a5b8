package consensus

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/bus"
	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/slots"
	"github.com/redwingdb/redwing/internal/topology"
)

// maxJoinAddrs limits the members' addresses that a joining node stores.
const maxJoinAddrs = 16

// Join makes this node, with its slots, a member of the cluster of the node at a bus
// address. Before it sends anything, it writes the phase "joining" to disk and stops
// serving. A refusal undoes both. If ctx ends while the outcome is unknown, the node
// continues to ask in the background.
func (c *Consensus) Join(ctx context.Context, addr string) error { return c.join(ctx, addr, false) }

// join is Join. If unformed is set, the node joins only while it has no cluster: two nodes that join
// each other would wait for ever.
func (c *Consensus) join(ctx context.Context, addr string, unformed bool) error {
	if !c.lock(ctx) {
		return c.endError(ctx)
	}
	defer c.unlock()
	s := c.stateCopy()
	if s.Phase != phaseNone || unformed && s.Cluster != "" {
		return ErrJoining
	}
	info, err := c.askInfo(ctx, addr)
	switch {
	case err != nil:
		return err
	case info.Cluster == "":
		return fmt.Errorf("node %s: %w", info.Node, topology.ErrNotFormed)
	case info.Cluster == s.Cluster:
		return nil
	case info.Node == s.Node:
		return fmt.Errorf("node %s: %w", s.Node, topology.ErrMember)
	case info.Busy:
		return ErrJoining
	}
	if err := c.checkVersion(&info); err != nil {
		return err
	}
	if err := c.beginJoin(ctx, &s, addr, info); err != nil {
		return err
	}
	err = c.finishJoin(ctx)
	if err != nil && c.Joining() && c.ctx.Err() == nil {
		c.wg.Go(c.resumeJoin)
	}
	return err
}

// beginJoin stops serving, refuses new entries for this node's own log, and stores the
// join. REQUIRES: c.lifecycle held.
func (c *Consensus) beginJoin(ctx context.Context, s *state, addr string, info infoReply) error {
	if !c.alone() {
		return ErrNotAlone
	}
	c.opt.Serving(false)
	undo := func(err error) error {
		c.gate.Lock()
		c.mu.Lock()
		c.mu.state.Phase = phaseNone
		c.mu.Unlock()
		c.gate.Unlock()
		c.opt.Serving(true)
		return err
	}
	// From here on the node's own log takes no new entry. The barrier waits for earlier
	// ones.
	c.gate.Lock()
	c.mu.Lock()
	c.mu.state.Phase = phaseJoining
	c.mu.Unlock()
	c.gate.Unlock()
	if m := c.member(); m != nil {
		if err := m.raft.Barrier(attemptTimeout).Error(); err != nil {
			return undo(fmt.Errorf("consensus: own log before joining: %w", err))
		}
		if v := m.fsm.view(); len(v.Nodes) > 1 {
			return undo(ErrNotAlone)
		}
	}
	v := c.View()
	if m := c.member(); m != nil {
		v = m.fsm.view()
	}
	var owned slots.Set
	if sh := v.ShardOf(s.Node); sh != nil {
		owned = sh.Slots
	}
	term, epoch, keys := c.opt.Highest()
	e := topology.JoinNode{
		Header: topology.Header{Request: randomHex(32), AtMillis: clock.WallMillis()},
		Node:   c.self(s), Shard: s.Shard, Slots: owned, Keys: keys, Speaks: c.opt.speaks,
		HighestTerm: max(term, v.TermCounter), HighestEpoch: max(epoch, v.EpochCounter),
	}
	s.Phase = phaseJoining
	s.Join = &pendingJoin{Cluster: info.Cluster, Generation: info.Generation, Entry: topology.EncodeEntry(e)}
	s.Join.Addrs = append(s.Join.Addrs, addr)
	for _, a := range info.Addrs {
		if a != addr && len(s.Join.Addrs) < maxJoinAddrs {
			s.Join.Addrs = append(s.Join.Addrs, a)
		}
	}
	if err := c.setState(*s); err != nil {
		return undo(err)
	}
	return nil
}

// finishJoin sends the stored entry until its outcome is known, and acts on it. REQUIRES:
// c.lifecycle held, phaseJoining.
func (c *Consensus) finishJoin(ctx context.Context) error {
	s := c.stateCopy()
	var last error
	q := encode(joinCall{Cluster: s.Join.Cluster, Generation: s.Join.Generation, Entry: s.Join.Entry})
	for {
		for _, addr := range s.Join.Addrs {
			attempt, cancel := context.WithTimeout(ctx, 2*time.Second)
			data, peer, err := c.bus.CallAddr(attempt, addr, openJoin, q)
			cancel()
			if err != nil {
				last = err
				continue
			}
			r, err := decode[proposeReply](data)
			switch {
			case err != nil:
				last = err
			case r.NotLeader || r.Unknown != "":
				last = fmt.Errorf("node %s: %w", peer.Node, unanswered(r))
			case r.Code != "":
				return c.refused(&s, r.err())
			default:
				v, err := topology.DecodeView(r.View)
				if err == nil && v.ClusterID != s.Join.Cluster {
					err = fmt.Errorf("node %s sent the view of cluster %s", peer.Node, v.ClusterID)
				}
				if err != nil {
					last = err
					continue
				}
				return c.joined(&s, v)
			}
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("consensus: join: %w (last: %v)", ctx.Err(), last)
		case <-c.ctx.Done():
			return ErrClosed
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// joined gives up this node's own cluster and takes the View of the one it has joined.
// REQUIRES: c.lifecycle held.
func (c *Consensus) joined(s *state, v *topology.View) error {
	// The node's own raft stops before the state changes: it must not speak under the new
	// cluster's id. After a crash here, the node asks for the join again.
	if err := c.stopMember(true); err != nil && !errors.Is(err, ErrPoisoned) {
		c.log.Warn("old raft log not deleted", zap.Error(err))
	}
	next := *s
	if s.Cluster != v.ClusterID { // else it follows a new generation
		next.dissolve(s.Cluster)
	}
	next.Cluster, next.Generation, next.Phase, next.Member, next.Join = v.ClusterID, v.Generation, phaseNone, false, nil
	next.Version = v.Version()
	if err := saveView(c.opt.Dir, v); err != nil {
		c.log.Warn("view not saved", zap.Error(err))
	}
	if err := c.setState(next); err != nil {
		return err
	}
	c.setIdentity(&next)
	c.replace(v)
	c.opt.Serving(true)
	c.log.Info("joined", zap.String("cluster", v.ClusterID), zap.Int("nodes", len(v.Nodes)))
	return nil
}

// refused returns to the membership before the join. REQUIRES: c.lifecycle held.
func (c *Consensus) refused(s *state, why error) error {
	next := *s
	next.Phase, next.Join = phaseNone, nil
	if errors.Is(why, topology.ErrRemoved) && s.Cluster == "" {
		// It was removed from that cluster before, and can only return with a higher
		// incarnation.
		next.Incarnation += 1 + uint64(rand.IntN(16))
	}
	if err := c.setState(next); err != nil {
		return err
	}
	if next.Member && c.member() == nil {
		if err := c.startMember(false); err != nil {
			c.log.Error("raft log cannot be opened", zap.Error(err))
		}
	}
	if next.Incarnation != s.Incarnation {
		c.replace(c.localView(&next))
	}
	c.opt.Serving(true)
	c.wakeAll()
	return why
}

// resumeJoin asks for the outcome of a join until it is known.
func (c *Consensus) resumeJoin() {
	for c.ctx.Err() == nil && c.Joining() {
		if !c.lock(c.ctx) {
			return
		}
		if !c.Joining() {
			c.unlock()
			return
		}
		ctx, cancel := context.WithTimeout(c.ctx, 5*time.Second)
		err := c.finishJoin(ctx)
		cancel()
		c.unlock()
		if err != nil {
			c.log.Warn("outcome of a join is unknown", zap.Error(err))
		}
	}
}

// onJoin proposes the JoinNode of another node and answers with the View that contains it.
//
// If this node has dissolved the cluster in question, the answer is final. The node would
// not have left that cluster with another member in it, so the join was never committed
// there.
func (c *Consensus) onJoin(from bus.Peer, q joinCall) (r proposeReply, err error) {
	ctx, cancel := context.WithTimeout(c.ctx, 2*time.Second)
	defer cancel()
	e, err := topology.DecodeEntry(q.Entry)
	if err != nil {
		return r, err
	}
	join, ok := e.(topology.JoinNode)
	if !ok || join.Request == "" || string(join.Node.ID) != from.Node {
		return r, fmt.Errorf("a join of node %s sent by %s: %w", join.Node.ID, from.Node, topology.ErrBadEntry)
	}
	s := c.stateCopy()
	switch {
	case slices.Contains(s.Dissolved, q.Cluster):
		r.refuse(fmt.Errorf("cluster %s has joined another: %w", q.Cluster, topology.ErrForeign))
		return r, nil
	case s.Phase != phaseNone || s.Cluster != q.Cluster:
		r.Unknown = errBusy.Error()
		return r, nil
	case s.Generation > q.Generation:
		r.refuse(fmt.Errorf("cluster %s is of generation %d: %w", q.Cluster, s.Generation, topology.ErrForeign))
		return r, nil
	}
	if err := cmp.Or(checkDatabases(c.View(), &join.Node), c.checkJoiner(ctx, from)); err != nil {
		r.refuse(err)
		return r, nil
	}
	index, err := c.Propose(ctx, join)
	r.Index = index
	switch {
	case err == nil:
		v := c.View()
		if v.Node(join.Node.ID) == nil {
			// It has joined and was removed since. For the joining node that is a refusal.
			r.refuse(fmt.Errorf("node %s: %w", join.Node.ID, topology.ErrRemoved))
			break
		}
		r.View = topology.EncodeView(v)
	case topology.IsRefusal(err):
		r.refuse(err)
	default:
		r.Unknown = err.Error()
	}
	return r, nil
}

// checkDatabases refuses a node if no member has as many databases: it could not take all keys of
// the others, or they not all of its own. The members may differ while an operator changes their
// number, one restart after the other.
func checkDatabases(v *topology.View, n *topology.Node) error {
	if len(v.Nodes) == 0 || slices.ContainsFunc(v.Nodes, func(m topology.Node) bool { return m.Databases == n.Databases }) {
		return nil
	}
	return fmt.Errorf("%w: node %s has %d, the cluster %d (cluster-databases)", topology.ErrDatabases, n.ID, max(1, n.Databases), max(1, v.Nodes[0].Databases))
}
