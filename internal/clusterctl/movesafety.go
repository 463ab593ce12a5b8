package clusterctl

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// ErrUnsafeMove is returned for a plan that moves slots to a shard with a failed replica, unless the
// operator has allowed that.
var ErrUnsafeMove = errors.New("a target has failed replicas")

// Waivers are the risks of a slot move that the operator accepts.
type Waivers struct {
	// SilentReplicas: the move does not wait for replicas of the target that do not answer.
	SilentReplicas bool `json:"allow_silent_replicas,omitempty"`
	// Eviction: the target may evict its own keys to make room.
	Eviction bool `json:"allow_eviction,omitempty"`
}

// args returns the options of CLUSTER MIGRATESLOTS.
func (w Waivers) args() (args []any) {
	if w.SilentReplicas {
		args = append(args, "ALLOW", "SILENT-REPLICAS")
	}
	if w.Eviction {
		args = append(args, "ALLOW", "EVICTION")
	}
	return args
}

// noteCopies adds a note for each target of a move that will keep the keys in fewer copies than their source.
func (p *Plan) noteCopies(st *State) {
	most := map[string]int{} // replicas of the best source, by target
	var targets []string
	for _, s := range p.Steps {
		if s.Action != MoveSlots {
			continue
		}
		if !slices.Contains(targets, s.TargetID) {
			targets = append(targets, s.TargetID)
		}
		most[s.TargetID] = max(most[s.TargetID], len(st.ReplicasOf(s.NodeID)))
	}
	for _, id := range targets {
		addr, replicas := st.Node(id).Addr, st.ReplicasOf(id)
		if len(replicas) < most[id] {
			p.Notes = append(p.Notes, fmt.Sprintf("FEWER COPIES: %s has %s, and the keys that it gets have %d now; add-node --replica-of adds one",
				addr, Count(len(replicas), "replica"), most[id]))
		}
		for _, r := range replicas {
			if r.Failed() {
				p.silent = append(p.silent, r.Addr)
				p.Notes = append(p.Notes, fmt.Sprintf("FEWER COPIES: %s, a replica of %s, has failed and will not get the keys", r.Addr, addr))
			}
		}
	}
}

// Allow gives the moves of p the waivers.
func (p *Plan) Allow(w Waivers) {
	for i := range p.Steps {
		if p.Steps[i].Action == MoveSlots {
			p.Steps[i].Waivers = w
		}
	}
	if w.SilentReplicas {
		p.silent = nil
	}
}

// CheckAllowed returns ErrUnsafeMove if p needs a waiver that it does not have.
func (p *Plan) CheckAllowed() error {
	if len(p.silent) == 0 {
		return nil
	}
	return fmt.Errorf("%w (%s): bring them back, remove them, or accept fewer copies with --allow-silent-replicas", ErrUnsafeMove, strings.Join(p.silent, ", "))
}
