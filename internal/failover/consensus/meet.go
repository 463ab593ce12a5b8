package consensus

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/redwingdb/redwing/internal/bus"
	"github.com/redwingdb/redwing/internal/slots"
	"github.com/redwingdb/redwing/internal/topology"
)

// askInfo asks the node at a bus address for its identity.
func (c *Consensus) askInfo(ctx context.Context, addr string) (infoReply, error) {
	s := c.stateCopy()
	data, _, err := c.bus.CallAddr(ctx, addr, openInfo, encode(infoCall{s.Node, s.Incarnation}))
	if err != nil {
		return infoReply{}, err
	}
	return decode[infoReply](data)
}

// removedFrom reports whether this membership of the node has ended in v.
func (n infoCall) removedFrom(v *topology.View) bool {
	last, ok := v.RemovedIncarnation(n.Node)
	return ok && n.Incarnation <= last
}

func (c *Consensus) onInfo(_ bus.Peer, q infoCall) (infoReply, error) {
	s := c.stateCopy()
	v := c.View()
	r := infoReply{
		infoCall: infoCall{s.Node, s.Incarnation}, Run: c.opt.Run, Removed: q.removedFrom(v),
		Cluster: s.Cluster, Generation: s.Generation, Members: len(v.Nodes), Busy: s.Phase != phaseNone, Users: true,
		Speaks: c.opt.speaks, Version: max(s.Version, v.Version()),
	}
	for i := range v.Nodes {
		if len(r.Addrs) < maxJoinAddrs {
			r.Addrs = append(r.Addrs, v.Nodes[i].Addr.Bus())
		}
	}
	for _, id := range v.Voters() {
		if addr := c.bus.LastAddr(string(id)); addr != "" {
			if r.Seen == nil {
				r.Seen = map[topology.NodeID]string{}
			}
			r.Seen[id] = addr
		}
	}
	return r, nil
}

// alone reports whether this node has no other members.
func (c *Consensus) alone() bool {
	v := c.View()
	return !v.Formed() || len(v.Nodes) <= 1
}

// Meet brings this node and the one at a bus address into one cluster. It is symmetric:
//
//	one node alone         it joins the other
//	both alone             the one without a cluster joins the other; if both or none have one, the
//	                       smaller id forms a cluster of one, and the larger joins it
//	both with members      ErrBothFormed
//	both in one cluster    this node stores the address of the other
//	one was removed        topology.ErrRemoved, until it is reset
//
// It returns when the join is done or refused, or when ctx ends. While the other node is
// busy joining elsewhere, it tries again.
func (c *Consensus) Meet(ctx context.Context, addr string) error {
	var last error
	for {
		done, err := c.meetOnce(ctx, addr)
		if done {
			return err
		}
		if err != nil {
			last = err
		}
		select {
		case <-ctx.Done():
			if last != nil {
				return fmt.Errorf("consensus: meet %s: %w (last: %v)", addr, ctx.Err(), last)
			}
			return ctx.Err()
		case <-c.ctx.Done():
			return ErrClosed
		case <-time.After(time.Duration(20+rand.IntN(60)) * time.Millisecond):
		}
	}
}

func (c *Consensus) meetOnce(ctx context.Context, addr string) (done bool, err error) {
	info, err := c.askInfo(ctx, addr)
	if err != nil {
		return false, err
	}
	s := c.stateCopy()
	if info.Node == s.Node {
		return true, nil
	}
	if err := info.checkSupported(); err != nil {
		return true, err
	}
	if info.Cluster != "" && info.Cluster == s.Cluster {
		// A node that was away when it was removed still believes that it is a member.
		if info.Removed {
			return true, removedError(s.Node)
		}
		if info.removedFrom(c.View()) {
			return true, removedError(info.Node)
		}
		// It is already a member, but perhaps at another address than the View has. In this
		// way an operator reconnects members that have all returned at new addresses.
		c.learn(&info, addr)
		c.wakeAll()
		return true, nil
	}
	if info.Busy || s.Phase != phaseNone {
		return false, errBusy
	}
	mine, theirs := c.alone(), info.Members <= 1
	switch {
	case !mine && !theirs:
		return true, ErrBothFormed
	case mine && (!theirs || joinsAlone(&s, &info)):
		if info.Cluster == "" { // it must form a cluster before this node can join it
			return c.askMeet(ctx, addr, openForm, struct{}{}, false)
		}
		err := c.join(ctx, addr, theirs && s.Cluster == "")
		if errors.Is(err, ErrNotAlone) {
			return false, err // another node has joined this one: look again
		}
		if errors.Is(err, topology.ErrForeign) {
			return false, err // the other node has joined another cluster: look again
		}
		return err == nil || topology.IsRefusal(err), err
	}
	if s.Cluster == "" {
		if err := c.Form(ctx, slots.Set{}); err != nil && !errors.Is(err, topology.ErrFormed) {
			return false, err
		}
	}
	return c.askMeet(ctx, addr, openJoinMe, joinMeCall{Addr: c.opt.Node().Addr.Bus(), Unformed: theirs && info.Cluster == ""}, true)
}

// joinsAlone reports whether this node joins the other one if both are alone. A node without a cluster
// joins the one that has formed one, whose users stay. Otherwise the smaller id decides.
func joinsAlone(s *state, other *infoReply) bool {
	if (s.Cluster == "") != (other.Cluster == "") {
		return s.Cluster == ""
	}
	return other.Node < s.Node
}

// removedError is the answer for a node that would otherwise look like a member for ever.
func removedError(node topology.NodeID) error {
	return fmt.Errorf("%w: %s needs a CLUSTER RESET before it can join again", topology.ErrRemoved, node)
}

// askMeet asks the other node to form a cluster or to join. final: if it agrees, MEET is
// done.
func (c *Consensus) askMeet(ctx context.Context, addr string, kind uint8, q any, final bool) (done bool, err error) {
	data, _, err := c.bus.CallAddr(ctx, addr, kind, encode(q))
	if err != nil {
		return false, err
	}
	r, err := decode[meetReply](data)
	switch {
	case err != nil:
		return false, err
	case r.Busy:
		return false, errBusy
	case r.Code != "":
		return true, &RefusalError{Code: r.Code, Text: r.Text}
	case r.Text != "":
		return false, errors.New(r.Text)
	}
	return final, nil
}

func (c *Consensus) onForm(bus.Peer, struct{}) (meetReply, error) {
	ctx, cancel := context.WithTimeout(c.ctx, 5*time.Second)
	defer cancel()
	err := c.Form(ctx, slots.Set{})
	if errors.Is(err, topology.ErrFormed) {
		err = nil
	}
	return toMeetReply(err), nil
}

func (c *Consensus) onJoinMe(from bus.Peer, q joinMeCall) (meetReply, error) {
	ctx, cancel := context.WithTimeout(c.ctx, 5*time.Second)
	defer cancel()
	// The address of the call is reachable, while the announced one may be a wildcard.
	addr := from.Addr
	if addr == "" {
		addr = q.Addr
	}
	return toMeetReply(c.join(ctx, addr, q.Unformed)), nil
}

func toMeetReply(err error) (r meetReply) {
	switch {
	case err == nil:
	case errors.Is(err, ErrJoining), errors.Is(err, context.DeadlineExceeded):
		r.Busy = true
	default:
		r.Code, r.Text = topology.ErrorCode(err), err.Error()
	}
	return r
}
