package clusterctl

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// protocol is what a node says of the versions of the cluster protocol.
type protocol struct {
	cluster int64 // the version of its cluster
	newest  int64 // the newest version that its build speaks
}

// protocolIn reads CLUSTER INFO. The builds of version 1 state nothing.
func protocolIn(info map[string]string) protocol {
	return protocol{max(1, number(info["redwing_protocol_version"])), max(1, number(info["redwing_protocol_version_max"]))}
}

// upgrade is how far an upgrade has come.
type upgrade struct {
	protocol          // the highest that any member states
	older    []string // addresses of the members that do not speak the newest version
	silent   []string // and of those that do not answer
	// speaks is the newest version of each member that answers, by id.
	speaks map[string]int64
}

// newUpgrade sums up what the members of st have said. said[i] is zero if member i has not answered.
func newUpgrade(st *State, said []protocol) upgrade {
	u := upgrade{speaks: map[string]int64{}}
	for _, p := range said {
		u.cluster, u.newest = max(u.cluster, p.cluster), max(u.newest, p.newest)
	}
	for i, p := range said {
		n := &st.Nodes[i]
		if p.newest == 0 {
			u.silent = append(u.silent, n.Addr)
			continue
		}
		u.speaks[n.ID] = p.newest
		if p.newest < u.newest {
			u.older = append(u.older, n.Addr)
		}
	}
	return u
}

// pending says what remains to be done, or returns "" if no member speaks a later version than the
// cluster has.
func (u *upgrade) pending() string {
	switch {
	case u.newest <= u.cluster:
		return ""
	case len(u.older) > 0:
		return fmt.Sprintf("the cluster has protocol version %d: an upgrade to %d has not reached %s", u.cluster, u.newest, abbreviate(strings.Join(u.older, " ")))
	}
	return fmt.Sprintf("the cluster still has protocol version %d, without the safeguards of version %d: run clusterctl finalize-upgrade", u.cluster, u.newest)
}

// PlanFinalizeUpgrade makes the plan that raises the cluster's protocol version to the newest one of its
// members. It fails unless all of them answer and speak that version.
func PlanFinalizeUpgrade(ctx context.Context, c *Conns, seed string) (*Plan, error) {
	st, err := c.State(ctx, seed)
	if err != nil {
		return nil, err
	}
	u := newUpgrade(st, c.protocols(ctx, st))
	switch {
	case len(u.silent) > 0:
		return nil, fmt.Errorf("no answer from %s: every member must confirm the new version (remove-node removes one that is lost)", strings.Join(u.silent, ", "))
	case len(u.older) > 0:
		return nil, fmt.Errorf("protocol version %d is not spoken by %s: upgrade every node first", u.newest, strings.Join(u.older, ", "))
	case u.newest <= u.cluster:
		return &Plan{Title: fmt.Sprintf("the cluster has protocol version %d, the newest that its nodes speak", u.cluster)}, nil
	}
	me := st.Node(st.Self)
	return &Plan{
		Title: fmt.Sprintf("raise the protocol version of the cluster from %d to %d", u.cluster, u.newest),
		Steps: []Step{{Action: RaiseVersion, Node: me.Addr, NodeID: me.ID, Version: u.newest}},
		Notes: []string{fmt.Sprintf("there is no way back: builds without version %d can no longer be members", u.newest)},
	}, nil
}

// protocols asks every member of st, for newUpgrade.
func (c *Conns) protocols(ctx context.Context, st *State) []protocol {
	said := make([]protocol, len(st.Nodes))
	each(len(st.Nodes), func(i int) {
		ctx, cancel := overview(ctx, &st.Nodes[i])
		defer cancel()
		if info, err := c.Fields(ctx, st.Nodes[i].Addr, "CLUSTER", "INFO"); err == nil {
			said[i] = protocolIn(info)
		}
	})
	return said
}

// raiseVersion raises the version and waits until the members that answer have it.
func (s Step) raiseVersion(ctx context.Context, c *Conns) error {
	st, err := c.State(ctx, s.Node)
	if err != nil {
		return err
	}
	if err := s.isNode(st); err != nil {
		return err
	}
	if _, err := c.Do(ctx, s.Node, "CLUSTER", "RAISE-VERSION", s.Version); err != nil {
		return err
	}
	return waitFor(ctx, c.o.Timeout, func() (bool, string, error) {
		i := slices.IndexFunc(c.protocols(ctx, st), func(p protocol) bool { return p.cluster != 0 && p.cluster < s.Version })
		if i >= 0 {
			return false, st.Nodes[i].Addr + " does not have the new version yet", nil
		}
		return true, "", nil
	})
}
