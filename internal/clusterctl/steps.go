package clusterctl

import (
	"context"
	"fmt"
	"strings"

	"github.com/redwingdb/redwing/internal/slots"
)

// apply runs a step, other than MoveSlots, and waits until the cluster shows the result.
func (s Step) apply(ctx context.Context, c *Conns) error {
	switch s.Action {
	case AssignSlots:
		return s.assignSlots(ctx, c)
	case TakeLost:
		return s.takeLost(ctx, c)
	case Meet:
		return s.meet(ctx, c)
	case Replicate:
		return s.replicate(ctx, c)
	case CopyLibraries:
		return s.copyLibraries(ctx, c)
	case TakeOver:
		return s.takeOver(ctx, c)
	case ForceQuorum:
		return s.forceQuorum(ctx, c)
	case RaiseVersion:
		return s.raiseVersion(ctx, c)
	case Forget:
		return s.forget(ctx, c)
	case Reset:
		return s.reset(ctx, c)
	case Configure:
		return s.configure(ctx, c)
	case PinVoters:
		return s.pinVoters(ctx, c)
	case SetUser, DeleteUser:
		return s.changeUser(ctx, c)
	case Verify:
		return WaitHealthy(ctx, c, s.Node, s.Nodes)
	}
	return fmt.Errorf("unknown step %q", s.Action)
}

// Commands returns the commands by which a step changes the cluster. Whoever applies it must be allowed to
// run them.
func (s Step) Commands() []string {
	switch s.Action {
	case AssignSlots:
		return []string{"CLUSTER ADDSLOTSRANGE"}
	case TakeLost:
		return []string{"CLUSTER DELSLOTSRANGE", "CLUSTER ADDSLOTSRANGE"}
	case Meet:
		return []string{"CLUSTER MEET"}
	case Replicate:
		return []string{"CLUSTER REPLICATE"}
	case TakeOver:
		return []string{"CLUSTER FAILOVER"}
	case MoveSlots:
		return []string{"CLUSTER MIGRATESLOTS"}
	case CopyLibraries:
		return []string{"FUNCTION RESTORE"}
	case Forget:
		return []string{"CLUSTER FORGET"}
	case Reset:
		return []string{"FLUSHALL", "CLUSTER RESET"}
	}
	return nil
}

// rangeArgs appends "from", "to" pairs for ADDSLOTSRANGE and MIGRATESLOTS.
func rangeArgs(args []any, set *slots.Set) []any {
	for _, r := range set.Ranges() {
		args = append(args, int(r.From), int(r.To))
	}
	return args
}

func (s Step) assignSlots(ctx context.Context, c *Conns) error {
	want, err := slots.ParseSet(s.Slots)
	if err != nil {
		return err
	}
	st, err := c.State(ctx, s.Node)
	if err != nil {
		return err
	}
	if me := st.Node(st.Self); me != nil {
		want.Subtract(&me.Slots)
	}
	if want.Empty() {
		return nil
	}
	if covered := st.Covered(); covered.Intersects(&want) {
		return fmt.Errorf("%w: others own slots that %s should take", ErrStalePlan, s.Node)
	}
	_, err = c.Do(ctx, s.Node, rangeArgs([]any{"CLUSTER", "ADDSLOTSRANGE"}, &want)...)
	return err
}

// takeLost takes slots from a shard that is down, by the commands of redis-cli --cluster fix: they
// are deleted and added in one transaction.
func (s Step) takeLost(ctx context.Context, c *Conns) error {
	want, err := slots.ParseSet(s.Slots)
	if err != nil {
		return err
	}
	// The node may learn of the failure a moment later than the one that was asked for the plan.
	served := fmt.Errorf("%w: the slots of %s are served again, or have gone to others", ErrStalePlan, s.Target)
	down, err := c.settled(ctx, func() (bool, error) {
		st, err := c.State(ctx, s.Node)
		if err != nil {
			return false, err
		}
		if err := s.isNode(st); err != nil {
			return false, err
		}
		want.Subtract(&st.Node(st.Self).Slots)
		if want.Empty() {
			return true, nil
		}
		n := st.Node(s.TargetID)
		if n == nil || !n.Slots.Contains(&want) {
			return false, served
		}
		return n.Down(), nil
	})
	switch {
	case err != nil:
		return err
	case !down:
		return served
	case want.Empty():
		return nil
	}
	return c.Tx(ctx, s.Node, rangeArgs([]any{"CLUSTER", "DELSLOTSRANGE"}, &want), rangeArgs([]any{"CLUSTER", "ADDSLOTSRANGE"}, &want))
}

func (s Step) meet(ctx context.Context, c *Conns) error {
	own, err := c.State(ctx, s.Node)
	if err != nil {
		return err
	}
	target, err := c.State(ctx, s.Target)
	if err != nil {
		return err
	}
	member := target.Node(target.Self)
	at := member.announced(s.Target)
	if target.Node(own.Self) == nil {
		if err := c.seedLibraries(ctx, target, s.Target, s.Node); err != nil {
			return err
		}
		host, port, err := splitAddr(at)
		if err != nil {
			return err
		}
		if host, err = resolve(host); err != nil {
			return err
		}
		if _, err := c.Do(ctx, s.Node, "CLUSTER", "MEET", host, port, member.BusPort); err != nil {
			return err
		}
	}
	return waitFor(ctx, c.o.Timeout, func() (bool, string, error) {
		there, err := c.State(ctx, s.Target)
		if err != nil {
			return false, err.Error(), nil
		}
		here, err := c.State(ctx, s.Node)
		if err != nil {
			return false, err.Error(), nil
		}
		ok := there.Node(own.Self) != nil && here.Node(target.Self) != nil
		if ok && there.Node(own.Self).Failed() {
			// It was a member before and failed. The others must hear from it first.
			return false, fmt.Sprintf("%s has joined, but the cluster considers it failed", s.Node), nil
		}
		return ok, fmt.Sprintf("%s and %s do not list each other yet: can %s reach %s?", s.Target, s.Node, s.Node, at), nil
	})
}

// announced returns the address at which other members reach the node. The operator's address, such
// as 127.0.0.1, may be valid on this machine only. It is returned if the node does not know its own
// address.
func (n *Node) announced(dialled string) string {
	if host, _, err := splitAddr(n.Addr); err != nil || host == "" {
		return dialled
	}
	return n.Addr
}

func (s Step) replicate(ctx context.Context, c *Conns) error {
	primary, err := c.Text(ctx, s.Target, "CLUSTER", "MYID")
	if err != nil {
		return err
	}
	if s.TargetID != "" && s.TargetID != primary {
		return fmt.Errorf("%w: %s is now node %s", ErrStalePlan, s.Target, shortID(primary))
	}
	var st *State
	if err := waitFor(ctx, c.o.Timeout, func() (bool, string, error) {
		if st, err = c.State(ctx, s.Node); err != nil {
			return false, err.Error(), nil
		}
		return st.Node(primary) != nil, s.Node + " has not heard of " + s.Target + " yet", nil
	}); err != nil {
		return err
	}
	if err := s.isNode(st); err != nil {
		return err
	}
	if me := st.Node(st.Self); me == nil || me.Primary != primary {
		if _, err := c.Do(ctx, s.Node, "CLUSTER", "REPLICATE", primary); err != nil {
			return err
		}
	}
	return waitFor(ctx, c.o.Timeout, func() (bool, string, error) {
		info, err := c.Fields(ctx, s.Node, "INFO", "replication")
		if err != nil {
			return false, err.Error(), nil
		}
		return info["role"] == "slave" && info["master_link_status"] == "up", s.Node + " is not linked to its primary yet", nil
	})
}

// isNode returns ErrStalePlan if another node than planned answers at the step's address.
func (s Step) isNode(st *State) error {
	if s.NodeID != "" && s.NodeID != st.Self {
		return fmt.Errorf("%w: %s is now node %s", ErrStalePlan, s.Node, shortID(st.Self))
	}
	return nil
}

func (s Step) forget(ctx context.Context, c *Conns) error {
	st, err := c.State(ctx, s.Node)
	if err != nil {
		return err
	}
	if st.Node(s.TargetID) != nil {
		if _, err := c.Do(ctx, s.Node, "CLUSTER", "FORGET", s.TargetID); err != nil {
			return err
		}
	}
	return waitFor(ctx, c.o.Timeout, func() (bool, string, error) {
		st, err := c.State(ctx, s.Node)
		if err != nil {
			return false, err.Error(), nil
		}
		return st.Node(s.TargetID) == nil, s.Target + " is still listed", nil
	})
}

func (s Step) reset(ctx context.Context, c *Conns) error {
	// A reset deletes the data for good, so nothing may depend on the node. It may hear a little later
	// than others that its slots have gone.
	var st *State
	var me *Node
	free, err := c.settled(ctx, func() (ok bool, err error) {
		if st, err = c.State(ctx, s.Node); err != nil {
			return false, err
		}
		if err := s.isNode(st); err != nil {
			return false, err
		}
		me = st.Node(st.Self)
		return !st.formed() || me.Slots.Empty() && len(st.ReplicasOf(me.ID)) == 0, nil
	})
	switch {
	case err != nil:
		return err
	case !st.formed():
		return nil
	case !free:
		return fmt.Errorf("%w: %s has slots or replicas again", ErrStalePlan, s.Node)
	}
	if err := me.checkOpenSlots(); err != nil {
		return fmt.Errorf("%w: %w", ErrStalePlan, err)
	}
	if me.IsPrimary() {
		// Delete keys that it may have without owning their slots.
		if _, err := c.Do(ctx, s.Node, "FLUSHALL"); err != nil && !strings.Contains(err.Error(), "READONLY") {
			return err
		}
	}
	_, err = c.Do(ctx, s.Node, "CLUSTER", "RESET", "SOFT")
	return err
}
