package consensus

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redwingdb/redwing/internal/bus"
	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/topology"
)

// Propose commits an entry, through the leader from any node, and returns when it is
// applied here. index is the index of the entry, or of its first application if the log has
// already seen its request id. A refusal is one of topology's errors. After any other error
// the outcome is unknown: the entry may still be applied later. To find out, propose it
// again with the same request id. An entry without a request id gets one.
func (c *Consensus) Propose(ctx context.Context, e topology.Entry) (index uint64, err error) {
	if !c.Formed() {
		return 0, topology.ErrNotFormed
	}
	if err := c.View().Admits(e); err != nil { // here, since the leader may be of an older build
		return 0, fmt.Errorf("%s: %w", e.Kind(), err)
	}
	e = withRequestID(e)
	data := topology.EncodeEntry(e)
	if len(data) > topology.MaxEntryBytes {
		return 0, fmt.Errorf("entry of %d bytes: %w", len(data), topology.ErrBadEntry)
	}
	r, err := c.askLeader(ctx, callPropose, data)
	if err != nil {
		return 0, err
	}
	if _, err := c.Await(ctx, r.Index); err != nil {
		return r.Index, err
	}
	return r.Index, r.err()
}

// withRequestID gives an entry a request id if it has none.
func withRequestID(e topology.Entry) topology.Entry {
	if e.RequestID() != "" {
		return e
	}
	h := topology.Header{Request: randomHex(32), AtMillis: clock.WallMillis()}
	if b, ok := e.(topology.Batch); ok {
		b.Header = h
		return b
	}
	return topology.Batch{Header: h, Entries: []topology.Entry{e}}
}

// Fresh returns a View that is at least as new as the leader's at the time of the call.
func (c *Consensus) Fresh(ctx context.Context) (*topology.View, error) {
	if !c.Formed() {
		return c.View(), nil
	}
	r, err := c.askLeader(ctx, callFresh, []byte("{}"))
	if err != nil {
		return nil, err
	}
	c.NoteIndex(r.Index)
	return c.Await(ctx, r.Index)
}

// CatchUp waits until the View has the newest index that another node has reported. It
// pulls the View from the leader or a voter instead of waiting for the stream. All callers
// that wait share one pull.
func (c *Consensus) CatchUp(ctx context.Context) error {
	heard := c.NewestIndex()
	if c.View().Index >= heard {
		return nil
	}
	if c.pulling.CompareAndSwap(false, true) && !c.spawn(func() {
		defer c.pulling.Store(false)
		c.pull(heard)
	}) {
		c.pulling.Store(false)
		return ErrClosed
	}
	_, err := c.Await(ctx, heard)
	return err
}

// pull requests a View of at least index, first from the most likely leader.
func (c *Consensus) pull(index uint64) {
	ctx, cancel := context.WithTimeout(c.ctx, callTimeout)
	defer cancel()
	for _, n := range c.targets("") {
		if c.View().Index >= index || ctx.Err() != nil {
			return
		}
		c.pullFrom(ctx, n)
	}
}

// pullFrom takes the View of a member if that is newer.
func (c *Consensus) pullFrom(ctx context.Context, n topology.NodeID) {
	data, err := c.bus.Call(ctx, string(n), callView, encode(awaitCall{c.View().Index}))
	if err != nil || len(data) <= 2 {
		return
	}
	if v, err := topology.DecodeView(data); err == nil {
		c.publish(v, 0, nil)
	}
}

// spawn starts a goroutine that Close waits for. It returns false if the Consensus is
// closed.
func (c *Consensus) spawn(f func()) bool {
	c.gate.RLock() // Close takes it for writing once, after cancel
	defer c.gate.RUnlock()
	if c.ctx.Err() != nil {
		return false
	}
	c.wg.Go(f)
	return true
}

// targets returns the nodes to ask, the most likely leader first.
func (c *Consensus) targets(hint topology.NodeID) []topology.NodeID {
	self := c.Self()
	v := c.View()
	out := make([]topology.NodeID, 0, 8)
	add := func(n topology.NodeID) {
		if n == "" || n == self {
			return
		}
		for _, have := range out {
			if have == n {
				return
			}
		}
		out = append(out, n)
	}
	add(hint)
	add(c.Leader())
	if l := c.leaderHint.Load(); l != nil {
		add(*l)
	}
	for _, n := range c.Voters() {
		add(n)
	}
	for _, n := range v.Voters() {
		add(n)
	}
	// The View may be old, and any member may know more.
	for i := range v.Nodes {
		if len(out) >= 16 {
			break
		}
		add(v.Nodes[i].ID)
	}
	return out
}

// maxHops limits how often askLeader follows a hint without a pause.
const maxHops = 4

// askLeader sends a request to the leader until it is answered or ctx ends, even if the
// leader or the voters change.
func (c *Consensus) askLeader(ctx context.Context, kind uint8, data []byte) (proposeReply, error) {
	var last error
	var hint topology.NodeID
	pause := 5 * time.Millisecond
	hops := 0 // since the last pause: two nodes may name each other as the leader
	for {
		if c.Joining() {
			return proposeReply{}, ErrJoining
		}
		if m := c.member(); m != nil && m.leads() != nil {
			r := c.answerAsLeader(ctx, kind, data)
			if !r.NotLeader && r.Unknown == "" {
				return r, nil
			}
			last = unanswered(r)
		}
		asked := hint
		for i, n := range c.targets(hint) {
			if i > 0 && c.IsLeader() {
				break
			}
			attempt, cancel := context.WithTimeout(ctx, attemptTimeout)
			reply, err := c.bus.Call(attempt, string(n), kind, data)
			cancel()
			if err != nil {
				last = err
				if ctx.Err() != nil {
					break
				}
				continue
			}
			r, err := decode[proposeReply](reply)
			if err != nil {
				last = err
				continue
			}
			if !r.NotLeader && r.Unknown == "" {
				return r, nil
			}
			last = unanswered(r)
			if r.Leader != "" && r.Leader != n && r.Leader != hint {
				hint = r.Leader
				break // ask it at once
			}
		}
		if hops++; hint != asked && hint != "" && hops < maxHops && ctx.Err() == nil {
			continue
		}
		hint, hops = "", 0
		select {
		case <-ctx.Done():
			if last == nil {
				last = errors.New("no leader")
			}
			return proposeReply{}, fmt.Errorf("consensus: %w (last: %v)", ctx.Err(), last)
		case <-c.ctx.Done():
			return proposeReply{}, ErrClosed
		case <-time.After(pause):
		}
		pause = min(2*pause, 50*time.Millisecond)
	}
}

func unanswered(r proposeReply) error {
	if r.NotLeader {
		return errors.New("not the leader")
	}
	return errors.New(r.Unknown)
}

// answerAsLeader answers a request if this node leads. NotLeader: ask another node.
func (c *Consensus) answerAsLeader(ctx context.Context, kind uint8, data []byte) (r proposeReply) {
	m := c.member()
	if m == nil || m.leads() == nil {
		return proposeReply{NotLeader: true, Leader: c.Leader()}
	}
	if kind == callReview {
		return c.awaitReview(ctx, m)
	}
	if kind == callFresh {
		// A committed barrier of this term proves that no other node leads.
		if err := m.raft.Barrier(attemptTimeout).Error(); err != nil {
			return c.replyForRaftError(m, err)
		}
		return proposeReply{Index: m.fsm.view().Index}
	}
	e, err := topology.DecodeEntry(data)
	if err != nil {
		r.refuse(err)
		return r
	}
	if rm, ok := removal(e); ok {
		again := c.demote(ctx, m, rm)
		defer c.endRemoval(rm.Node)
		if again != nil {
			return *again
		}
	}
	c.gate.RLock()
	if c.Joining() {
		c.gate.RUnlock()
		return proposeReply{Unknown: ErrJoining.Error()}
	}
	f := m.raft.Apply(data, attemptTimeout)
	c.gate.RUnlock()
	if err := f.Error(); err != nil {
		return c.replyForRaftError(m, err)
	}
	a := f.Response().(applied)
	r.Index = max(a.index, 1)
	if a.err != nil {
		r.refuse(a.err)
	}
	return r
}

// replyForRaftError distinguishes errors for which another node must be asked from those
// after which the outcome is unknown.
func (c *Consensus) replyForRaftError(m *member, err error) proposeReply {
	switch {
	case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrLeadershipTransferInProgress), errors.Is(err, raft.ErrRaftShutdown):
		_, id := m.raft.LeaderWithID()
		return proposeReply{NotLeader: true, Leader: nodeOf(id)}
	}
	return proposeReply{Unknown: err.Error()}
}

// removal returns the RemoveNode in an entry, if any.
func removal(e topology.Entry) (topology.RemoveNode, bool) {
	switch e := e.(type) {
	case topology.RemoveNode:
		return e, true
	case topology.Batch:
		for _, inner := range e.Entries {
			if rm, ok := inner.(topology.RemoveNode); ok {
				return rm, true
			}
		}
	}
	return topology.RemoveNode{}, false
}

func (c *Consensus) onPropose(_ bus.Peer, req []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(c.ctx, removeTimeout)
	defer cancel()
	return encode(c.answerAsLeader(ctx, callPropose, req)), nil
}

func (c *Consensus) onFresh(bus.Peer, struct{}) (proposeReply, error) {
	return c.answerAsLeader(c.ctx, callFresh, nil), nil
}

func (c *Consensus) onAwait(_ bus.Peer, q awaitCall) (awaitCall, error) {
	c.NoteIndex(q.Index)
	ctx, cancel := context.WithTimeout(c.ctx, settleTimeout)
	defer cancel()
	v, err := c.Await(ctx, q.Index)
	if err != nil {
		return awaitCall{c.View().Index}, nil
	}
	return awaitCall{v.Index}, nil
}

// onView answers with the View if it is newer than the caller's.
func (c *Consensus) onView(_ bus.Peer, q awaitCall) (any, error) {
	v := c.View()
	if v.Index <= q.Index {
		return struct{}{}, nil
	}
	return v, nil
}

// Settle waits until every node that answers within 500 ms has applied index. Topology
// commands call it after Propose, so that their client finds the change on all nodes.
func (c *Consensus) Settle(ctx context.Context, index uint64) {
	ctx, cancel := context.WithTimeout(ctx, settleTimeout)
	defer cancel()
	self := c.Self()
	var wg sync.WaitGroup
	for _, n := range c.View().Nodes {
		if n.ID == self || c.opt.Down(n.ID) {
			continue
		}
		wg.Go(func() {
			if r, err := call[awaitCall](ctx, c, n.ID, callAwait, awaitCall{index}); err == nil {
				c.NoteIndex(r.Index)
			}
		})
	}
	wg.Wait()
}
