package clusterctl

import (
	"context"
	"fmt"
	"strings"

	"github.com/redwingdb/redwing/internal/slots"
)

// PlanAddNode makes the plan that adds the new node at addr to the cluster of seed: as a primary
// without slots, or as a replica of the member replicaOf (id, prefix of an id, or address). It
// leaves out what is already done.
func PlanAddNode(ctx context.Context, c *Conns, seed, addr, replicaOf string) (*Plan, error) {
	st, b, err := survey(ctx, c, seed)
	if err != nil {
		return nil, err
	}
	own, err := c.State(ctx, addr)
	if err != nil {
		return nil, err
	}
	me := st.Node(own.Self)
	p := &Plan{Title: "add " + addr + " to the cluster", basis: b}
	if me == nil {
		if own.formed() {
			return nil, fmt.Errorf("%s is already a member of another cluster: reset it first (CLUSTER RESET)", addr)
		}
		if err := c.checkEmpty(ctx, addr); err != nil {
			return nil, err
		}
		p.Steps = append(p.Steps, Step{Action: Meet, Node: addr, Target: seed})
	}
	if replicaOf == "" {
		note := "the node will own no slots; clusterctl rebalance --use-empty gives it its share"
		if me != nil {
			note = "it is a member already"
		}
		p.Notes = append(p.Notes, note)
		return p, nil
	}
	primary, err := st.primary(replicaOf)
	if err != nil {
		return nil, err
	}
	switch {
	case primary.Failed():
		return nil, fmt.Errorf("%s has failed and cannot take a replica", primary.Addr)
	case me == nil:
	case me.ID == primary.ID:
		return nil, fmt.Errorf("%w: %s cannot be a replica of itself", ErrUsage, me.Addr)
	case me.Primary == primary.ID:
		return p, nil
	case !me.Slots.Empty():
		return nil, fmt.Errorf("%s is a member that owns %s and cannot become a replica", me.Addr, Count(me.Slots.Len(), "slot"))
	}
	p.Steps = append(p.Steps, Step{Action: Replicate, Node: addr, NodeID: own.Self, Target: primary.Addr, TargetID: primary.ID})
	return p, nil
}

// PlanRemoveNode makes the plan that removes a member. Its slots move to the other primaries, its
// replicas to the primaries with the fewest. Then the node is reset, or only forgotten if it is
// dead.
func PlanRemoveNode(ctx context.Context, c *Conns, seed, name string) (*Plan, error) {
	st, b, node, err := surveyNode(ctx, c, seed, name)
	if err != nil {
		return nil, err
	}
	p := &Plan{Title: "remove " + node.Addr + " (" + node.ShortID() + ") from the cluster", basis: b}
	alive, err := c.alive(ctx, node)
	if err != nil {
		return nil, err
	}
	if alive {
		// If it does not answer now, it is checked again before it is reset.
		if own, err := c.State(ctx, node.Addr); err == nil {
			if err := own.Node(own.Self).checkOpenSlots(); err != nil {
				return nil, err
			}
		}
	}
	if !node.Slots.Empty() {
		if !alive {
			return nil, fmt.Errorf("%s owns %s and does not answer: bring it back, or fail over to a replica, first; if its data is lost for good, --lose-data gives it up", node.Addr, Count(node.Slots.Len(), "slot"))
		}
		if err := p.drain(st, node); err != nil {
			return nil, err
		}
		if err := p.planLibraries(ctx, c, st); err != nil {
			return nil, err
		}
	}
	if node.IsPrimary() {
		steps, err := moveReplicas(st, node)
		if err != nil {
			return nil, err
		}
		p.Steps = append(p.Steps, steps...)
	}
	other := otherMember(st, node, seed)
	if other == "" {
		return nil, fmt.Errorf("%s is the only live member: there is no cluster to take it out of", node.Addr)
	}
	if alive {
		p.Steps = append(p.Steps, Step{Action: Reset, Node: node.Addr, NodeID: node.ID})
	} else {
		p.Notes = append(p.Notes, node.Addr+" does not answer: it is taken out without being reset. Delete its files before you start it again")
	}
	p.Steps = append(p.Steps, Step{Action: Forget, Node: other, Target: node.Addr, TargetID: node.ID})
	return p, nil
}

// checkOpenSlots returns an error if a node is source or target of a move by CLUSTER SETSLOT. It
// may have the only copy of keys in slots that it does not own. n must be as the node itself
// reports.
func (n *Node) checkOpenSlots() error {
	if n == nil || len(n.Open) == 0 {
		return nil
	}
	return fmt.Errorf("%s has half-open slots (%s), and perhaps keys of them: repair them first, with redis-cli --cluster fix", n.Addr, strings.Join(n.Open, " "))
}

// alive reports whether the member answers at its address. A node that has lost its data folder
// comes back as another node. err is only that of ctx.
func (c *Conns) alive(ctx context.Context, n *Node) (alive bool, err error) {
	id, err := c.Text(ctx, n.Addr, "CLUSTER", "MYID")
	if ctx.Err() != nil {
		return false, err
	}
	return err == nil && id == n.ID || err != nil && strings.Contains(err.Error(), "LOADING "), nil
}

// drain adds the steps that distribute the slots of node over the other primaries that own slots.
func (p *Plan) drain(st *State, node *Node) error {
	if steps, n := p.basis.runningSteps(st, func(_, to *Node) bool { return to.ID == node.ID }); len(steps) > 0 {
		return fmt.Errorf("%d slots are moving to %s now: wait (clusterctl migrations --watch) or cancel that first", n, node.Addr)
	}
	running, n := p.basis.runningSteps(st, func(from, _ *Node) bool { return from.ID == node.ID })
	if n > 0 {
		p.Notes = append(p.Notes, runningNote(n))
	}
	ahead := st.afterMoves(p.basis.jobs)
	loads := []slots.Load{{ID: node.ID, Slots: ahead.Node(node.ID).Slots}} // weight 0: it keeps none
	for _, o := range ahead.Primaries() {
		if o.ID != node.ID && !o.Slots.Empty() && !o.Failed() {
			loads = append(loads, slots.Load{ID: o.ID, Slots: o.Slots, Weight: 1})
		}
	}
	if len(loads) == 1 {
		return fmt.Errorf("%s is the only primary with slots: no other can take them", node.Addr)
	}
	moves, err := slots.Rebalance(loads, 0)
	if err != nil {
		return err
	}
	if err := p.basis.checkFree(moves); err != nil {
		return err
	}
	p.Steps = append(p.Steps, append(running, moveSteps(st, moves)...)...)
	p.noteCopies(st)
	return nil
}

// moveReplicas returns the steps that give the replicas of node to other primaries.
func moveReplicas(st *State, node *Node) ([]Step, error) {
	var steps []Step
	extra := map[string]int{}
	for _, r := range st.ReplicasOf(node.ID) {
		if r.Failed() {
			return nil, fmt.Errorf("%s, a replica of %s, has failed: bring it back or remove it first", r.Addr, node.Addr)
		}
		var best *Node
		for _, n := range st.Primaries() {
			if n.ID == node.ID || n.Slots.Empty() || n.Failed() {
				continue
			}
			if best == nil || len(st.ReplicasOf(n.ID))+extra[n.ID] < len(st.ReplicasOf(best.ID))+extra[best.ID] {
				best = n
			}
		}
		if best == nil {
			return nil, fmt.Errorf("no other primary can take the replica %s", r.Addr)
		}
		extra[best.ID]++
		steps = append(steps, Step{Action: Replicate, Node: r.Addr, NodeID: r.ID, Target: best.Addr, TargetID: best.ID})
	}
	return steps, nil
}

// otherMember returns the address of a member that can forget node: seed, if that is another node.
func otherMember(st *State, node *Node, seed string) string {
	if st.Self != node.ID {
		return seed
	}
	for i := range st.Nodes {
		// A replica refuses to forget its primary.
		if n := &st.Nodes[i]; n.ID != node.ID && !n.Failed() && n.IsPrimary() {
			return n.Addr
		}
	}
	return ""
}
