package clusterctl

import (
	"context"
	"fmt"

	"github.com/redwingdb/redwing/internal/slots"
)

// RebalanceOptions are the options of PlanRebalance.
type RebalanceOptions struct {
	// Weights are relative shares by member (id, prefix of an id, or address). Default: 1.
	Weights map[string]float64
	// UseEmpty also gives slots to primaries without any.
	UseEmpty bool
	// Threshold is the accepted deviation from a primary's share, in percent. Within it no slot moves.
	Threshold float64
}

// PlanRebalance makes the plan that gives every primary its share of the slots. Running moves count
// as done; applying the plan follows them.
func PlanRebalance(ctx context.Context, c *Conns, seed string, o RebalanceOptions) (*Plan, error) {
	st, b, err := survey(ctx, c, seed)
	if err != nil {
		return nil, err
	}
	weight := map[string]float64{}
	for name, w := range o.Weights {
		n, err := st.primary(name)
		if err != nil {
			return nil, err
		}
		if _, twice := weight[n.ID]; twice {
			return nil, fmt.Errorf("%w: --weight names %s twice", ErrUsage, n.Addr)
		}
		if n.Failed() {
			return nil, fmt.Errorf("%s has failed: its slots cannot be moved", n.Addr)
		}
		weight[n.ID] = w
	}
	var loads []slots.Load
	var notes []string
	if owned := st.Covered(); owned.Len() < slots.Count {
		notes = append(notes, fmt.Sprintf("%d slots have no owner: redis-cli --cluster fix gives them one", slots.Count-owned.Len()))
	}
	for _, n := range st.afterMoves(b.jobs).Primaries() {
		w, named := weight[n.ID]
		if n.Failed() && !n.Slots.Empty() {
			notes = append(notes, fmt.Sprintf("%s has failed: its %d slots stay where they are", n.Addr, n.Slots.Len()))
		}
		if n.Failed() {
			continue
		}
		if n.Slots.Empty() && !o.UseEmpty && !named {
			notes = append(notes, n.Addr+" owns no slots and stays empty; --use-empty gives it its share")
			continue
		}
		if !named {
			w = 1
		}
		loads = append(loads, slots.Load{ID: n.ID, Slots: n.Slots, Weight: w})
	}
	moves, err := slots.Rebalance(loads, o.Threshold)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrUsage, err)
	}
	if err := b.checkFree(moves); err != nil {
		return nil, err
	}
	p := &Plan{Title: fmt.Sprintf("rebalance %s", Count(len(loads), "primary")), basis: b, Notes: notes}
	running, n := b.runningSteps(st, func(_, _ *Node) bool { return true })
	if n > 0 {
		p.Notes = append(p.Notes, runningNote(n))
	}
	p.Steps = append(running, moveSteps(st, moves)...)
	p.noteCopies(st)
	if err := p.planLibraries(ctx, c, st); err != nil {
		return nil, err
	}
	return p, nil
}

// checkFree returns an error if one of the moves has slots that are already moving.
func (b *basis) checkFree(moves []slots.Move) error {
	for i := range moves {
		if moves[i].Slots.Intersects(&b.inFlight) {
			return fmt.Errorf("slots that would have to move are moving already: wait (clusterctl migrations --watch) or cancel those moves first")
		}
	}
	return nil
}

// moveSteps converts the planner's moves to steps.
func moveSteps(st *State, moves []slots.Move) []Step {
	var out []Step
	for _, m := range moves {
		out = append(out, moveStep(st.Node(m.From), st.Node(m.To), &m.Slots))
	}
	return out
}

func moveStep(from, to *Node, set *slots.Set) Step {
	return Step{Action: MoveSlots, Node: from.Addr, NodeID: from.ID, Target: to.Addr, TargetID: to.ID, Slots: set.String(), Count: set.Len()}
}
