package clusterctl

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// votersIn returns the ids of the voters and of the pinned nodes in CLUSTER INFO, sorted.
func votersIn(info map[string]string) (voters, pinned []string) {
	ids := func(field string) []string {
		return strings.FieldsFunc(info[field], func(r rune) bool { return r == ',' })
	}
	return ids("redwing_voter_ids"), ids("redwing_pinned_voter_ids")
}

// PlanPinVoters makes the plan after which exactly the named nodes are pinned as voters. Without
// names, the cluster chooses all voters again.
func PlanPinVoters(ctx context.Context, c *Conns, seed string, names []string) (*Plan, error) {
	st, info, err := c.stateAndInfo(ctx, seed)
	if err != nil {
		return nil, err
	}
	if len(names) > 0 && protocolIn(info).cluster < 2 {
		return nil, errors.New("voters can be pinned from protocol version 2 on: upgrade every node, then run clusterctl finalize-upgrade")
	}
	p := &Plan{Title: "let the cluster choose its voters"}
	s := Step{Action: PinVoters, Node: seed}
	for _, name := range names {
		n, err := st.Find(name)
		if err != nil {
			return nil, err
		}
		if slices.Contains(s.VoterIDs, n.ID) {
			return nil, fmt.Errorf("%w: %s is named twice", ErrUsage, n.Addr)
		}
		s.Voters, s.VoterIDs = append(s.Voters, n.Addr), append(s.VoterIDs, n.ID)
		if n.Failed() {
			p.Notes = append(p.Notes, n.Addr+" has failed: another node votes in its place until it is back")
		}
	}
	if len(names) > 0 {
		p.Title = "pin " + Count(len(names), "voter")
		p.Notes = append(p.Notes, "pinned nodes vote whatever their role and zone: if most voters are lost together, nothing is served")
	}
	if _, pinned := votersIn(info); !slices.Equal(pinned, slices.Sorted(slices.Values(s.VoterIDs))) {
		p.Steps = []Step{s}
	}
	return p, nil
}

// pinVoters waits until the pinned nodes that have not failed vote, as far as the cluster has votes
// for them, and no more nodes than it wants.
func (s Step) pinVoters(ctx context.Context, c *Conns) error {
	args := []any{"CLUSTER", "PIN-VOTERS"}
	for _, id := range s.VoterIDs {
		args = append(args, id)
	}
	if _, err := c.Do(ctx, s.Node, args...); err != nil {
		return err
	}
	return waitFor(ctx, c.o.Timeout, func() (bool, string, error) {
		st, info, err := c.stateAndInfo(ctx, s.Node)
		if err != nil {
			return false, err.Error(), nil
		}
		voters, pinned := votersIn(info)
		if slices.ContainsFunc(voters, func(id string) bool { return !slices.Contains(pinned, id) }) {
			for _, id := range pinned {
				if n := st.Node(id); n != nil && !n.Failed() && !slices.Contains(voters, id) {
					return false, n.Addr + " does not vote yet", nil
				}
			}
		}
		return int64(len(voters)) <= number(info["redwing_voters_wanted"]), "former voters still vote", nil
	})
}

// votersText lists the voters for people; "" if the cluster does not name them.
func (s *Status) votersText() string {
	var words []string
	for i := range s.Nodes {
		switch n := &s.Nodes[i]; {
		case n.Voter && n.Pinned:
			words = append(words, n.Addr+" (pinned)")
		case n.Voter:
			words = append(words, n.Addr)
		case n.Pinned:
			words = append(words, n.Addr+" (pinned, no vote now)")
		}
	}
	return strings.Join(words, ", ")
}
