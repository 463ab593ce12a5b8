package clusterctl

import (
	"context"
	"errors"
	"fmt"

	"github.com/redwingdb/redwing/internal/slots"
)

// PlanCreate makes the plan that turns new nodes into a cluster in which every primary has the
// given number of replicas. The first node forms the cluster, the others join. Primaries and their
// replicas are on different hosts if possible. If the cluster exists in part, the plan completes
// it.
func PlanCreate(ctx context.Context, c *Conns, addrs []string, replicas int) (*Plan, error) {
	if replicas < 0 {
		return nil, fmt.Errorf("%w: --replicas %d is negative", ErrUsage, replicas)
	}
	primaries := len(addrs) / (replicas + 1)
	if primaries < 1 {
		return nil, fmt.Errorf("%w: %d nodes are too few for %d replicas per primary", ErrUsage, len(addrs), replicas)
	}
	if err := checkAddrs(addrs); err != nil {
		return nil, err
	}
	f, err := readInitialState(ctx, c, addrs)
	if err != nil {
		return nil, err
	}
	p := layout(addrs, primaries)
	if err := f.prune(p, len(addrs)-primaries); err != nil {
		return nil, err
	}
	switch {
	case len(addrs) < 3:
		p.Notes = append(p.Notes, "fewer than 3 nodes: if the node with the only voter dies, there is no automatic failover")
	case replicas == 0:
		p.Notes = append(p.Notes, "no replicas: if a primary dies, its slots are not served until it comes back")
	}
	return p, nil
}

func checkAddrs(addrs []string) error {
	var errs []error
	seen := map[string]bool{}
	for _, addr := range addrs {
		if _, _, err := splitAddr(addr); err != nil {
			errs = append(errs, fmt.Errorf("%w: %w", ErrUsage, err))
		} else if seen[addr] {
			errs = append(errs, fmt.Errorf("%w: %s is named twice", ErrUsage, addr))
		}
		seen[addr] = true
	}
	return errors.Join(errs...)
}

// initialState is the state of the future members.
type initialState struct {
	addrs []string
	nodes map[string]*State // as each node sees the cluster, by address
	hub   string            // the node that the others join; "": all nodes are new
}

func readInitialState(ctx context.Context, c *Conns, addrs []string) (*initialState, error) {
	states := make([]*State, len(addrs))
	errs := make([]error, len(addrs))
	each(len(addrs), func(i int) { states[i], errs[i] = c.State(ctx, addrs[i]) })
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	f := &initialState{addrs: addrs, nodes: map[string]*State{}}
	addrOf := map[string]string{} // by id
	for i, addr := range addrs {
		id := states[i].Self
		if other, twice := addrOf[id]; twice {
			return nil, fmt.Errorf("%w: %s and %s are the same node %s", ErrUsage, other, addr, shortID(id))
		}
		addrOf[id] = addr
		f.nodes[addr] = states[i]
		if f.hub == "" && states[i].formed() {
			f.hub = addr
		}
	}
	each(len(addrs), func(i int) { errs[i] = f.check(ctx, c, addrs[i], addrOf) })
	return f, errors.Join(errs...)
}

// formed reports whether the node has slots or is in a cluster with others.
func (s *State) formed() bool {
	covered := s.Covered()
	return len(s.Nodes) > 1 || !covered.Empty()
}

// check returns an error if a node has keys or is a member of another cluster.
func (f *initialState) check(ctx context.Context, c *Conns, addr string, addrOf map[string]string) error {
	st := f.nodes[addr]
	for i := range st.Nodes {
		if n := &st.Nodes[i]; addrOf[n.ID] == "" {
			return fmt.Errorf("%s is already a member of a cluster with %s: remove it there (clusterctl remove-node) or reset it (CLUSTER RESET) first", addr, n.Addr)
		}
	}
	if !st.formed() {
		return c.checkEmpty(ctx, addr)
	}
	if f.nodes[f.hub].Node(st.Self) == nil {
		return fmt.Errorf("%s and %s are members of different clusters", f.hub, addr)
	}
	return nil
}

func (c *Conns) checkEmpty(ctx context.Context, addr string) error {
	n, err := c.keysOf(ctx, addr)
	if err != nil {
		return err
	}
	if n > 0 {
		return fmt.Errorf("%s is not empty: it holds %s", addr, Count(n, "key"))
	}
	return nil
}

// prune removes steps that are already done. It returns an error if the existing cluster has
// another layout than p.
func (f *initialState) prune(p *Plan, replicas int) error {
	if f.hub == "" {
		return nil
	}
	st := f.nodes[f.hub]
	covered := st.Covered()
	if len(st.Nodes) == len(f.addrs) && covered.Len() == slots.Count && len(st.Nodes)-len(st.Primaries()) == replicas {
		p.Steps = nil
		return nil
	}
	var left []Step
	if first := p.Steps[0].Node; st.Node(f.nodes[first].Self) == nil { // others have begun without it
		left = append(left, Step{Action: Meet, Node: first, Target: f.hub})
	}
	for _, s := range p.Steps {
		todo, err := f.todo(st, s)
		if err != nil {
			return err
		}
		if todo.Action != "" {
			left = append(left, todo)
		}
	}
	p.Steps = left
	return nil
}

// todo returns the part of a step that is not done yet; the zero Step if it is done.
func (f *initialState) todo(st *State, s Step) (Step, error) {
	me := st.Node(f.nodes[s.Node].Self)
	switch s.Action {
	case Meet:
		if me != nil {
			return Step{}, nil
		}
		s.Target = f.hub
	case AssignSlots:
		return f.slotsLeft(st, s, me)
	case Replicate:
		if me == nil {
			return s, nil
		}
		if !me.IsPrimary() {
			return Step{}, nil // it may have changed its primary since
		}
		if !me.Slots.Empty() {
			return Step{}, fmt.Errorf("%s should become a replica but owns %s: the cluster already has another layout", s.Node, Count(me.Slots.Len(), "slot"))
		}
	}
	return s, nil
}

func (f *initialState) slotsLeft(st *State, s Step, me *Node) (Step, error) {
	rest, err := slots.ParseSet(s.Slots)
	if err != nil {
		return s, err
	}
	if me != nil {
		if !me.IsPrimary() {
			return s, fmt.Errorf("%s should become a primary but is a replica: the cluster already has another layout", s.Node)
		}
		rest.Subtract(&me.Slots)
	}
	for i := range st.Nodes {
		if n := &st.Nodes[i]; n != me && n.Slots.Intersects(&rest) {
			return s, fmt.Errorf("%s should own slots that %s owns: the cluster already has another layout; clusterctl add-node and rebalance change it", s.Node, n.Addr)
		}
	}
	if rest.Empty() {
		return Step{}, nil
	}
	s.Slots, s.Count = rest.String(), rest.Len()
	return s, nil
}

// layout distributes the primaries over the hosts and the slots evenly over the primaries. A
// replica goes to the primary with the fewest replicas, on another host if possible.
func layout(addrs []string, primaries int) *Plan {
	order := interleaveHosts(addrs)
	heads, tail := order[:primaries], order[primaries:]
	p := &Plan{Title: fmt.Sprintf("create a cluster of %s and %s", Count(primaries, "primary"), Count(len(tail), "replica"))}
	for i, addr := range heads {
		if i > 0 {
			p.Steps = append(p.Steps, Step{Action: Meet, Node: addr, Target: heads[0]})
		}
		from, to := i*slots.Count/primaries, (i+1)*slots.Count/primaries-1
		r := slots.Range{From: slots.Slot(from), To: slots.Slot(to)}
		p.Steps = append(p.Steps, Step{Action: AssignSlots, Node: addr, Slots: r.String(), Count: r.Len()})
	}
	load := make([]int, primaries)
	for _, addr := range tail {
		best := 0
		for i := range heads {
			if betterPrimary(load, heads, addr, i, best) {
				best = i
			}
		}
		load[best]++
		p.Steps = append(p.Steps,
			Step{Action: Meet, Node: addr, Target: heads[0]},
			Step{Action: Replicate, Node: addr, Target: heads[best]})
	}
	p.Steps = append(p.Steps, Step{Action: Verify, Node: heads[0], Nodes: len(addrs)})
	return p
}

// betterPrimary reports whether primary i is a better choice for the replica than primary best.
func betterPrimary(load []int, heads []string, replica string, i, best int) bool {
	if load[i] != load[best] {
		return load[i] < load[best]
	}
	return hostOf(heads[i]) != hostOf(replica) && hostOf(heads[best]) == hostOf(replica)
}

// interleaveHosts orders addresses so that hosts alternate.
func interleaveHosts(addrs []string) []string {
	var hosts []string
	byHost := map[string][]string{}
	for _, a := range addrs {
		h := hostOf(a)
		if _, ok := byHost[h]; !ok {
			hosts = append(hosts, h)
		}
		byHost[h] = append(byHost[h], a)
	}
	out := make([]string, 0, len(addrs))
	for len(out) < len(addrs) {
		for _, h := range hosts {
			if q := byHost[h]; len(q) > 0 {
				out, byHost[h] = append(out, q[0]), q[1:]
			}
		}
	}
	return out
}
