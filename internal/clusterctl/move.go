package clusterctl

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/redwingdb/redwing/internal/migration"
	"github.com/redwingdb/redwing/internal/slots"
)

// slotMove are the slots of one step.
type slotMove struct {
	step Step
	want slots.Set
}

// moveSlots starts atomic slot moves for all steps and follows them until the targets own the
// slots. It skips slots that a target already owns or receives, so an interrupted step can be
// applied again. The nodes in a step stand for their shards, which may fail over at any time.
func (c *Conns) moveSlots(ctx context.Context, steps []Step, pr Progress) error {
	members, jobs, err := c.moveState(ctx, endsOf(steps))
	if err != nil {
		return err
	}
	f := &follower{c: c, members: members, ended: map[string]bool{}, pr: pr}
	for i := range jobs {
		f.ended[jobs[i].Name] = !jobs[i].Running()
	}
	// An interruption does not stop this loop half-way, so that the same command makes the same plan
	// again.
	whole := context.WithoutCancel(ctx)
	for _, s := range steps {
		want, err := slots.ParseSet(s.Slots)
		if err != nil {
			return err
		}
		if err := c.beginMove(whole, s, want); err != nil {
			if n := len(f.moves); n > 0 {
				err = fmt.Errorf("%w; moves that had started continue in the cluster: %d", err, n)
			}
			return err
		}
		f.moves = append(f.moves, slotMove{s, want})
		f.total += want.Len()
	}
	return f.run(ctx)
}

// moveState reads the topology and the jobs from the first of addrs that answers. It reads the
// topology after the jobs, so that a slot whose job has just ended is already with its target.
func (c *Conns) moveState(ctx context.Context, addrs []string) (*State, []Migration, error) {
	st, err := c.AnyState(ctx, addrs)
	if err != nil {
		return nil, nil, err
	}
	jobs, err := c.Migrations(ctx, st)
	if err != nil {
		return nil, nil, err
	}
	st, err = c.AnyState(ctx, addrs)
	return st, jobs, err
}

func endsOf(steps []Step) []string {
	var out []string
	for _, s := range steps {
		out = append(out, s.Node, s.Target)
	}
	return out
}

// beginMove starts a job for the slots of the step that neither have moved nor are moving. Members
// may disagree for a moment about a recent move, so it tries again after a refusal.
func (c *Conns) beginMove(ctx context.Context, s Step, want slots.Set) error {
	deadline := time.Now().Add(min(staleGrace, c.o.Timeout))
	for {
		err := c.tryBegin(ctx, s, want)
		if err == nil || time.Now().After(deadline) {
			return err
		}
		time.Sleep(followPeriod)
	}
}

func (c *Conns) tryBegin(ctx context.Context, s Step, rest slots.Set) error {
	st, jobs, err := c.moveState(ctx, []string{s.Node, s.Target})
	if err != nil {
		return err
	}
	source, target := st.PrimaryOf(s.NodeID), st.PrimaryOf(s.TargetID)
	if target == nil {
		return fmt.Errorf("%w: %s is no longer a member", ErrStalePlan, s.Target)
	}
	rest.Subtract(&target.Slots)
	for i := range jobs {
		if j := &jobs[i]; j.Running() && j.Target == target.ID {
			moving, err := slots.ParseSet(j.Slots)
			if err != nil {
				return err
			}
			rest.Subtract(&moving)
		}
	}
	if rest.Empty() {
		return nil
	}
	if source == nil || !source.Slots.Contains(&rest) {
		return fmt.Errorf("%w: %s no longer owns all of the slots", ErrStalePlan, s.Node)
	}
	args := rangeArgs([]any{"CLUSTER", "MIGRATESLOTS", "SLOTSRANGE"}, &rest)
	_, err = c.Do(ctx, source.Addr, append(append(args, "NODE", target.ID), s.Waivers.args()...)...)
	return err
}

// follower follows jobs. One goroutine uses it.
type follower struct {
	c       *Conns
	pr      Progress
	moves   []slotMove
	total   int             // slots
	ended   map[string]bool // jobs that had ended before
	members *State          // the latest state, for the addresses to ask

	seen       string
	waits      string // why a job does not go on, for an error
	lastChange time.Time
}

// followPeriod is how often a follower reads the state.
const followPeriod = 100 * time.Millisecond

func (f *follower) run(ctx context.Context) error {
	f.lastChange = time.Now()
	tick := time.NewTicker(followPeriod)
	defer tick.Stop()
	for {
		over, err := f.poll(ctx)
		if over || err != nil {
			return err
		}
		if time.Since(f.lastChange) > f.c.o.Timeout {
			return fmt.Errorf("%w: no progress for %v%s; the moves continue in the cluster, clusterctl migrations shows them", ErrTimeout, f.c.o.Timeout, f.waits)
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
		}
		if ctx.Err() != nil {
			return fmt.Errorf("interrupted: %w; the moves continue in the cluster: run the same command again, or clusterctl migrations --watch, to follow them", ctx.Err())
		}
	}
}

// poll reads the state once. It returns true if every slot is with its target. If no node answers,
// it returns false: run has a timeout.
func (f *follower) poll(ctx context.Context) (over bool, err error) {
	st, err := f.c.AnyState(ctx, f.members.addrs())
	if err != nil {
		return false, nil
	}
	f.members = st
	left, err := f.left(st)
	if err != nil {
		return false, err
	}
	if left == 0 {
		f.pr.Moved(f.total, f.total, 1, "done")
		return true, nil
	}
	jobs, err := f.c.Migrations(ctx, st)
	if err != nil {
		return false, nil
	}
	var running []Migration
	for i := range f.moves {
		mine, err := f.jobsOf(st, &f.moves[i], jobs)
		if err != nil {
			return false, err
		}
		running = append(running, mine...)
	}
	phase := "waiting"
	if len(running) > 0 {
		phase = phases(running)
	}
	f.pr.Moved(f.total-left, f.total, share(f.total-left, f.total, running), phase)
	f.waits = ""
	saving := false // a save of all data shows no progress here; the target ends the job if it fails
	for i := range running {
		saving = saving || running[i].State == migration.PhasePersist
		if running[i].Message != "" {
			f.waits = " (" + string(running[i].Message) + ")"
		}
	}
	if now := fmt.Sprint(left, phase); now != f.seen || saving {
		f.seen, f.lastChange = now, time.Now()
	}
	return false, nil
}

// left returns the number of slots that are not with their target yet.
func (f *follower) left(st *State) (n int, err error) {
	for i := range f.moves {
		set, err := f.moves[i].left(st)
		if err != nil {
			return 0, err
		}
		n += set.Len()
	}
	return n, nil
}

func (w *slotMove) left(st *State) (slots.Set, error) {
	target := st.PrimaryOf(w.step.TargetID)
	if target == nil {
		return slots.Set{}, fmt.Errorf("%w: %s is no longer a member", ErrStalePlan, w.step.Target)
	}
	left := w.want
	left.Subtract(&target.Slots)
	return left, nil
}

// jobsOf returns the running jobs of a slotMove. It returns an error if the newest job has ended
// without moving the slots.
func (f *follower) jobsOf(st *State, w *slotMove, jobs []Migration) (running []Migration, err error) {
	left, err := w.left(st)
	if err != nil || left.Empty() {
		return nil, err
	}
	target := st.PrimaryOf(w.step.TargetID).ID
	var last *Migration
	for i := range jobs {
		j := &jobs[i]
		if f.ended[j.Name] || j.Target != target || !j.covers(&left) {
			continue
		}
		if j.Running() {
			running = append(running, *j)
		} else if last == nil {
			last = j // jobs has the newest first
		}
	}
	if len(running) == 0 && last != nil && !last.succeeded() { // after a success, this state may just be older
		return nil, fmt.Errorf("the move from %s to %s ended before %d slots had moved: %s",
			w.step.Node, w.step.Target, left.Len(), strings.TrimSpace(last.State+" "+string(last.Message)))
	}
	return running, nil
}

// addrs returns the addresses of the members, live ones first.
func (s *State) addrs() []string {
	var alive, failed []string
	for i := range s.Nodes {
		if n := &s.Nodes[i]; n.Failed() {
			failed = append(failed, n.Addr)
		} else {
			alive = append(alive, n.Addr)
		}
	}
	return append(alive, failed...)
}
