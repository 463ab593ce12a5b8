package clusterctl

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/slots"
)

// basis is the topology for which a plan was made. The zero basis matches every cluster.
type basis struct {
	seed      string
	signature string
	jobs      []Migration // the slot moves running then
	inFlight  slots.Set
}

// surveyNode is survey for a plan about one member. name is its address or id, as for State.Find.
func surveyNode(ctx context.Context, c *Conns, seed, name string) (*State, basis, *Node, error) {
	st, b, err := survey(ctx, c, seed)
	if err != nil {
		return nil, basis{}, nil, err
	}
	node, err := st.Find(name)
	return st, b, node, err
}

// survey reads the topology of the cluster of seed, and its running slot moves.
func survey(ctx context.Context, c *Conns, seed string) (*State, basis, error) {
	st, err := c.State(ctx, seed)
	if err != nil {
		return nil, basis{}, err
	}
	jobs, err := c.Migrations(ctx, st)
	if err != nil {
		if info, infoErr := c.Fields(ctx, seed, "CLUSTER", "INFO"); infoErr == nil && lacksQuorum(info) {
			err = quorumError(info)
		}
		return nil, basis{}, err
	}
	// Read the topology again after the jobs: if a job has ended meanwhile, its slots have moved.
	if st, err = c.State(ctx, seed); err != nil {
		return nil, basis{}, err
	}
	b := basis{seed: seed}
	for _, j := range jobs {
		if !j.Running() {
			continue
		}
		set, err := slots.ParseSet(j.Slots)
		if err != nil {
			return nil, basis{}, fmt.Errorf("job %s: %w", shortID(j.Name), err)
		}
		b.jobs = append(b.jobs, j)
		b.inFlight.Union(&set)
	}
	ahead := st.afterMoves(b.jobs)
	b.signature = ahead.Signature()
	return st, b, nil
}

// staleGrace is how long members may disagree about a recent change before a plan counts as stale.
const staleGrace = 2 * time.Second

// checkUnchanged returns ErrStalePlan if the topology has changed since the plan was made. A move
// that was running then may have ended, but not failed.
func (b *basis) checkUnchanged(ctx context.Context, c *Conns) error {
	if b.seed == "" {
		return nil
	}
	same, err := c.settled(ctx, func() (bool, error) {
		_, now, err := survey(ctx, c, b.seed)
		return err == nil && now.signature == b.signature, err
	})
	if err == nil && !same {
		err = fmt.Errorf("%w: run the command again to see a new one", ErrStalePlan)
	}
	return err
}

// settled asks ok until it is true or an error, at most for staleGrace. It returns false if that time
// has passed.
func (c *Conns) settled(ctx context.Context, ok func() (bool, error)) (bool, error) {
	deadline := time.Now().Add(min(staleGrace, c.o.Timeout))
	for {
		if done, err := ok(); done || err != nil {
			return done, err
		}
		if time.Now().After(deadline) {
			return false, nil
		}
		if clock.Sleep(ctx, 50*time.Millisecond) != nil {
			return false, fmt.Errorf("interrupted: %w", ctx.Err())
		}
	}
}

// movable returns the slots of a member that are not moving already.
func (b *basis) movable(n *Node) slots.Set {
	set := n.Slots
	set.Subtract(&b.inFlight)
	return set
}

// afterMoves returns the state after the running jobs have succeeded.
func (s *State) afterMoves(jobs []Migration) *State {
	out := &State{Self: s.Self, Nodes: slices.Clone(s.Nodes)}
	for _, j := range jobs {
		set, err := slots.ParseSet(j.Slots)
		target := out.PrimaryOf(j.Target)
		if err != nil || target == nil {
			continue // survey has checked the ranges
		}
		for i := range out.Nodes {
			out.Nodes[i].Slots.Subtract(&set)
		}
		target.Slots.Union(&set)
	}
	return out
}

// runningSteps returns the running moves accepted by pick as steps of a plan. Applying them only
// follows the moves.
func (b *basis) runningSteps(st *State, pick func(from, to *Node) bool) ([]Step, int) {
	var out []Step
	count := 0
	for _, j := range b.jobs {
		from, to := st.PrimaryOf(j.Source), st.PrimaryOf(j.Target)
		set, err := slots.ParseSet(j.Slots)
		if from == nil || to == nil || err != nil || !pick(from, to) {
			continue
		}
		out = append(out, moveStep(from, to, &set))
		count += set.Len()
	}
	return out, count
}

func runningNote(n int) string {
	return fmt.Sprintf("%d of these slots are moving already; the command follows those moves", n)
}
