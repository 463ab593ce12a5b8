package topology

import (
	"fmt"
	"slices"
)

// MaxVoters is the number of voters of the largest clusters. Each voter watches every node, and each
// primary renews its lease with a majority of them.
const MaxVoters = 11

// Voters returns the ids of the voters, sorted.
func (v *View) Voters() []NodeID { return v.nodesWith(func(n *Node) bool { return n.Voter }) }

// PinnedVoters returns the ids of the nodes that PinVoters has named, sorted.
func (v *View) PinnedVoters() []NodeID { return v.nodesWith(func(n *Node) bool { return n.Pinned }) }

func (v *View) nodesWith(is func(*Node) bool) (out []NodeID) {
	for i := range v.Nodes {
		if is(&v.Nodes[i]) {
			out = append(out, v.Nodes[i].ID)
		}
	}
	return out
}

// VotersWanted returns how many voters the cluster has while all its nodes are up. Nodes for which
// except is true do not count; nil: all do.
func (v *View) VotersWanted(except func(NodeID) bool) int {
	nodes, pinned := 0, 0
	for i := range v.Nodes {
		if n := &v.Nodes[i]; except == nil || !except(n.ID) {
			nodes++
			if n.Pinned {
				pinned++
			}
		}
	}
	shards := v.Size()
	if !v.AtLeast(Version2) {
		shards = max(shards, 3) // Version1 nodes report fewer than five voters as a fault
	}
	return VotersFor(nodes, shards, pinned)
}

// VotersFor returns the number of voters for a cluster of so many nodes, shards with slots, and pinned
// voters. It is odd.
func VotersFor(nodes, shards, pinned int) int {
	voters := 5
	for from := 16; from <= nodes && voters < MaxVoters; from *= 2 {
		voters += 2
	}
	switch {
	case pinned >= 3:
		voters = pinned | 1
	case shards >= 2:
		// The primaries must be a majority. A single one cannot be, because it could not be replaced.
		voters = min(voters, 2*shards-1)
	}
	return max(1, min(voters, (nodes-1)|1))
}

// PinVoters replaces the set of nodes that vote whenever they are up, whatever their role and zone.
// Three or more are the only voters, with one other if their number is even. Without Nodes, the leader
// chooses all voters. The removal of a node ends its pin.
type PinVoters struct {
	Header
	Nodes []NodeID `json:"nodes,omitempty"` // at most MaxVoters
}

// Kind returns the entry's kind.
func (PinVoters) Kind() Kind { return KindPinVoters }

func (PinVoters) since() Version { return Version2 }

func (e PinVoters) apply(b *builder) error {
	if err := b.checkFormed(); err != nil {
		return err
	}
	if len(e.Nodes) > MaxVoters {
		return fmt.Errorf("%d voters, at most %d: %w", len(e.Nodes), MaxVoters, ErrBadEntry)
	}
	for _, id := range e.Nodes {
		if _, err := b.node(id); err != nil {
			return err
		}
	}
	for i := range b.Nodes {
		b.Nodes[i].Pinned = slices.Contains(e.Nodes, b.Nodes[i].ID)
	}
	b.event(Event{Kind: EventConfig, Text: Describe(e)})
	return nil
}
