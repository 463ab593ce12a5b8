package clusterctl

import (
	"context"
	"errors"
	"fmt"
	"strconv"
)

// PlanFailover makes the plan by which the replica name takes over from its primary. Nothing is to do
// if it is a primary already.
func PlanFailover(ctx context.Context, c *Conns, seed, name string) (*Plan, error) {
	st, b, successor, err := surveyNode(ctx, c, seed, name)
	if err != nil {
		return nil, err
	}
	p := &Plan{Title: "make " + successor.Addr + " the primary of its shard", basis: b}
	if successor.IsPrimary() {
		p.Notes = append(p.Notes, "it is the primary already")
		return p, nil
	}
	if _, linked, err := c.copyOffset(ctx, successor); err != nil {
		return nil, err
	} else if !linked {
		return nil, fmt.Errorf("%s has no link to its primary; if that hangs or is dead for good, send CLUSTER FAILOVER FORCE to the replica", successor.Addr)
	}
	p.takeOver(st, successor)
	return p, nil
}

// PlanDrain makes the plan by which the replica with the newest data takes over from the primary name.
// Nothing is to do if the node has no slots.
func PlanDrain(ctx context.Context, c *Conns, seed, name string) (*Plan, error) {
	st, b, node, err := surveyNode(ctx, c, seed, name)
	if err != nil {
		return nil, err
	}
	p := &Plan{Title: "let a replica take over from " + node.Addr, basis: b}
	switch {
	case !node.IsPrimary():
		p.Notes = append(p.Notes, "it is a replica")
		return p, nil
	case node.Slots.Empty():
		p.Notes = append(p.Notes, "it has no slots")
		return p, nil
	}
	var successor *Node
	newest := int64(-1)
	for _, r := range st.ReplicasOf(node.ID) {
		if r.Failed() {
			continue // it may hang
		}
		// A replica that does not answer does not matter if there is another one.
		soon, cancel := overview(ctx, r)
		offset, linked, err := c.copyOffset(soon, r)
		cancel()
		if err == nil && linked && offset > newest {
			successor, newest = r, offset
		}
	}
	if successor == nil {
		return nil, fmt.Errorf("%s has no linked replica that could take over; clusterctl rebalance --weight %s=0 moves its slots to the other primaries", node.Addr, node.Addr)
	}
	p.takeOver(st, successor)
	p.Notes = append(p.Notes, "clients that rarely send a command may need 10 seconds to learn of the change: stop the node after that")
	return p, nil
}

func (p *Plan) takeOver(st *State, successor *Node) {
	s := Step{Action: TakeOver, Node: successor.Addr, NodeID: successor.ID, TargetID: successor.Primary}
	if old := st.Node(successor.Primary); old != nil {
		s.Target = old.Addr
	}
	p.Steps = append(p.Steps, s)
}

// errCannotLog is returned for a node that refuses writes, or would as a primary.
var errCannotLog = errors.New("cannot write its append-only file, and a primary then refuses writes: is its disk full?")

// cannotLog reads it from INFO persistence.
func cannotLog(info map[string]string) bool { return info["aof_last_write_status"] == "err" }

// copyOffset returns the replication offset of a replica, and whether it is linked to its primary. It
// fails if the replica could not take writes.
func (c *Conns) copyOffset(ctx context.Context, n *Node) (offset int64, linked bool, err error) {
	info, err := c.Fields(ctx, n.Addr, "INFO", "replication", "persistence")
	if err != nil {
		return 0, false, err
	}
	if cannotLog(info) {
		return 0, false, fmt.Errorf("%s %w", n.Addr, errCannotLog)
	}
	offset, err = strconv.ParseInt(info["slave_repl_offset"], 10, 64)
	return offset, info["master_link_status"] == "up", err
}

// takeOver makes the step's node the primary, and waits until it and the old one show that.
func (s Step) takeOver(ctx context.Context, c *Conns) error {
	st, err := c.State(ctx, s.Node)
	if err != nil {
		return err
	}
	if err := s.isNode(st); err != nil {
		return err
	}
	me := st.Node(st.Self)
	if me.IsPrimary() {
		return nil
	}
	if me.Primary != s.TargetID {
		return fmt.Errorf("%w: %s follows another primary now", ErrStalePlan, s.Node)
	}
	// A node that has just started suspects its primary for a moment. If that lasts, its refusal says what to do.
	if _, err := c.settled(ctx, func() (bool, error) {
		st, err := c.State(ctx, s.Node)
		return err == nil && (st.Node(s.TargetID) == nil || !st.Node(s.TargetID).Failed()), err
	}); err != nil {
		return err
	}
	if _, err := c.Do(ctx, s.Node, "CLUSTER", "FAILOVER"); err != nil {
		return err
	}
	return waitFor(ctx, c.o.Timeout, func() (bool, string, error) {
		for _, addr := range []string{s.Node, s.Target} {
			st, err := c.State(ctx, addr)
			if err != nil {
				return false, err.Error(), nil
			}
			if n := st.Node(s.NodeID); n == nil || !n.IsPrimary() {
				return false, s.Node + " is still a replica", nil
			}
		}
		return true, "", nil
	})
}
