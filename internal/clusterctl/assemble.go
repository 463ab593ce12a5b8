package clusterctl

import (
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/slots"
)

// AssembleOptions say which cluster Assemble makes.
type AssembleOptions struct {
	// Places are where nodes may run: "host:port" or "host:port-port". A name stands for all of its
	// addresses.
	Places   []string
	Nodes    int  // the cluster is created as soon as so many answer
	Replicas int  // per primary
	Once     bool // end when nothing is left to do
}

// Validate names every bad field.
func (o *AssembleOptions) Validate() error {
	if o.Replicas < 0 || o.Nodes <= o.Replicas {
		return fmt.Errorf("%w: --nodes %d are too few for --replicas %d", ErrUsage, o.Nodes, o.Replicas)
	}
	for _, place := range o.Places {
		if _, _, _, err := splitPlace(place); err != nil {
			return err
		}
	}
	return nil
}

// waiting begins the state of a cluster that cannot be created yet.
const waiting = "waiting for nodes: "

// assemblePause is the time between two looks at the nodes.
const assemblePause = 2 * time.Second

// Assemble creates a cluster of the nodes at the given places, and adds those that appear later, until
// ctx ends. It is for containers, where nobody types commands. say tells what it does.
func Assemble(ctx context.Context, c *Conns, o AssembleOptions, pr Progress, say func(string)) error {
	if err := o.Validate(); err != nil {
		return err
	}
	a, last := newAssembler(o), ""
	for ctx.Err() == nil {
		plan, state, err := a.next(ctx, c)
		if err == nil && plan != nil {
			say(plan.Title)
			if err = plan.Apply(ctx, c, pr); err == nil {
				continue
			}
		}
		if err != nil {
			state = err.Error() // a node may have gone; the next look tells
		}
		if state != last && ctx.Err() == nil {
			say(state)
			last = state
		}
		if o.Once && err == nil && !strings.HasPrefix(state, waiting) {
			return nil
		}
		if clock.Sleep(ctx, assemblePause) != nil {
			break
		}
	}
	return nil
}

// keepRuns is the number of addresses from which those that no place names any more are forgotten. Not at once:
// a name may lose an address for a moment.
const keepRuns = 4096

// assembler remembers enough not to undo what remove-node does.
type assembler struct {
	AssembleOptions
	// runs has the run ids of processes that were seen as members, by address. One that is no member any more
	// has been removed. It is added again only after a restart.
	runs map[string]string
	// filled has the ids of nodes that were seen with slots. They have given them away on purpose.
	filled map[string]bool
}

func newAssembler(o AssembleOptions) *assembler {
	return &assembler{o, map[string]string{}, map[string]bool{}}
}

// next returns the next thing to do. If there is none, state says why.
func (a *assembler) next(ctx context.Context, c *Conns) (plan *Plan, state string, err error) {
	addrs := expandPlaces(ctx, a.Places)
	if len(a.runs) > keepRuns {
		maps.DeleteFunc(a.runs, func(addr, _ string) bool { return !slices.Contains(addrs, addr) })
	}
	states, runs := make([]*State, len(addrs)), make([]string, len(addrs))
	each(len(addrs), func(i int) {
		ctx, cancel := context.WithTimeout(ctx, overviewTimeout)
		defer cancel()
		if info, err := c.Fields(ctx, addrs[i], "INFO", "server"); err == nil { // else there is no node
			runs[i] = info["run_id"]
			states[i], _ = c.State(ctx, addrs[i]) // the next look may tell
		}
	})
	var fresh, formed []string
	member := ""
	for i, st := range states {
		switch {
		case st == nil:
			continue
		case !st.formed():
			delete(a.filled, st.Self) // it may return with the same id
			if run, was := a.runs[addrs[i]]; !was || run != runs[i] {
				fresh = append(fresh, addrs[i])
			}
			continue
		}
		formed = append(formed, addrs[i])
		a.runs[addrs[i]] = runs[i]
		if !st.Node(st.Self).Slots.Empty() {
			a.filled[st.Self] = true
		}
		if covered := st.Covered(); member == "" && covered.Len() == slots.Count {
			member = addrs[i]
		}
	}
	answering := append(formed, fresh...)
	if member == "" {
		if len(answering) < a.Nodes {
			return nil, fmt.Sprintf(waiting+"%d of %d answer", len(answering), a.Nodes), nil
		}
		plan, err = PlanCreate(ctx, c, answering[:a.Nodes], a.Replicas)
		return plan, "", err
	}
	if len(fresh) > 0 {
		st, err := c.State(ctx, member)
		if err != nil {
			return nil, "", err
		}
		plan, err = PlanAddNode(ctx, c, member, fresh[0], a.bereft(st))
		return plan, "", err
	}
	return a.fill(ctx, c, member)
}

// bereft returns a primary that has too few replicas, or "".
func (a *assembler) bereft(st *State) string {
	for _, p := range st.Primaries() {
		if !p.Failed() && len(st.ReplicasOf(p.ID)) < a.Replicas {
			return p.ID
		}
	}
	return ""
}

// fill gives slots to primaries that never had any.
func (a *assembler) fill(ctx context.Context, c *Conns, member string) (plan *Plan, state string, err error) {
	st, err := c.State(ctx, member)
	if err != nil {
		return nil, "", err
	}
	maps.DeleteFunc(a.filled, func(id string, _ bool) bool { return st.Node(id) == nil })
	if slices.ContainsFunc(st.Primaries(), func(p *Node) bool { return p.Slots.Empty() && !p.Failed() && !a.filled[p.ID] }) {
		plan, err = PlanRebalance(ctx, c, member, RebalanceOptions{UseEmpty: true, Threshold: 2})
		if err != nil || !plan.Empty() {
			return plan, "", err
		}
	}
	return nil, fmt.Sprintf("the cluster has %s", Count(len(st.Nodes), "node")), nil
}

// splitPlace parses "host:port" and "host:port-port".
func splitPlace(place string) (host string, first, last int, err error) {
	host, ports, err := net.SplitHostPort(place)
	low, high, isRange := strings.Cut(ports, "-")
	if !isRange {
		high = low
	}
	first, lowErr := strconv.Atoi(low)
	last, highErr := strconv.Atoi(high)
	if err != nil || lowErr != nil || highErr != nil || first < 1 || last > 65535 || first > last || last-first >= 1000 {
		return "", 0, 0, fmt.Errorf("%w: %q: want host:port or host:port-port", ErrUsage, place)
	}
	return host, first, last, nil
}

// expandPlaces returns the addresses of valid places. Names that are not known yet are left out.
func expandPlaces(ctx context.Context, places []string) (addrs []string) {
	for _, place := range places {
		host, first, last, err := splitPlace(place)
		if err != nil {
			continue
		}
		hosts, err := net.DefaultResolver.LookupHost(ctx, host)
		if err != nil {
			continue
		}
		slices.Sort(hosts)
		for _, host := range hosts {
			for port := first; port <= last; port++ {
				addrs = append(addrs, net.JoinHostPort(host, strconv.Itoa(port)))
			}
		}
	}
	return addrs
}
