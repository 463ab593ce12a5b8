package consensus

import (
	"cmp"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/redwingdb/redwing/internal/topology"
)

// Every lease and every failover needs a majority of the voters, so the choice of voters decides
// which losses a cluster survives. No choice survives both the loss of all replicas and the loss of
// all primaries. Primaries must outlive their replicas, so of 2k+1 voters k+1 are primaries of slots.
// Exactly k+1, because then a loss of primaries takes the majority only if it takes all of them. The
// other k are replicas of those same primaries, one each: a failover within such a pair leaves the
// number of voting primaries as it is, and as long as every shard keeps a copy, a pair keeps a vote.
//
// The plan is a local search. cost ranks sets of voters, and a voter is exchanged only if that lowers
// the cost. So the search ends, a set that is good enough stays, and a new leader continues where the
// last one has stopped. Each step adds or removes one voter, as raft requires. failover.Voter explains
// why leases are safe across such steps.

// candidate is a member of the cluster or a server of raft's configuration, as the leader sees it.
type candidate struct {
	id    raft.ServerID
	node  topology.NodeID
	shard topology.ShardID
	zone  string

	primary   bool // of a shard with slots
	successor bool // a replica that is about to take over in a planned failover
	pinned    bool
	leader    bool

	seat   seat
	health health
	silent bool // it does not answer, or has a seat while its raft does not run
}

// seat is the part of a node in raft's configuration.
type seat uint8

const (
	noSeat   seat = iota
	nonvoter      // only until it has caught up
	voter
)

// health says how far the plan can count on a node. Only nodes that are up get a vote.
type health uint8

const (
	up      health = iota
	suspect        // it may be only slow, or its shard is failing over: the plan waits for the outcome
	leaving        // it shuts down, and is treated as away
	away           // it may be restarting: it keeps its vote unless a node that is up can take it
	gone           // away for longer than a restart takes, or another node has its address
	lost           // it has lost its stores, so it must leave the configuration before it votes again
	removed        // it is being removed from the cluster, or is no member any more
)

// step is one change of raft's configuration.
type step struct {
	what stepKind
	id   raft.ServerID
	// replaces is a silent voter. It is removed when the new voter has caught up and before that
	// one votes, so the majority never grows while a voter is missing.
	replaces raft.ServerID
}

type stepKind string

const (
	stepNone     stepKind = ""
	stepAdd      stepKind = "add"      // start raft there, AddNonvoter, catch up, then AddVoter
	stepRemove   stepKind = "remove"   // RemoveServer
	stepTransfer stepKind = "transfer" // to id, because the leader itself must be removed
)

// nextStep decides the next change of the voters. want is their number while all nodes are up
// (topology.View.VotersWanted). Pure. Ties go to the node that comes first.
func nextStep(nodes []candidate, want int) step {
	var voters, spares []*candidate
	waits, urgent := false, false
	for i := range nodes {
		switch n := &nodes[i]; {
		case n.seat == nonvoter, n.health == lost:
			return step{what: stepRemove, id: n.id}
		case n.seat == voter:
			voters = append(voters, n)
			urgent = urgent || n.health == leaving || n.health == removed
		case n.health == up:
			spares = append(spares, n)
		}
		waits = waits || nodes[i].health == suspect
	}
	// A change would delay a failover by the length of a lease, and is wasted on a node that is only slow.
	if waits && !urgent {
		return step{}
	}
	size := voterCount(nodes, want)
	p := newPlacement(nodes, size)
	switch {
	case size == 0:
		return step{}
	case len(voters) < size:
		in, _ := p.bestToAdd(voters, spares)
		return step{what: stepAdd, id: in.id}
	case len(voters) > size:
		return p.removal(voters)
	}
	return p.exchange(voters, spares)
}

// voterCount returns how many voters there should be now, or 0 if no number gives a majority that
// is up. It is odd, because an even number survives no more losses than one less.
func voterCount(nodes []candidate, want int) int {
	var alive, expected, voters, shards int
	primaryUp := false
	for i := range nodes {
		n := &nodes[i]
		if n.primary {
			shards, primaryUp = shards+1, n.health == up
		}
		if n.seat == voter && n.health != removed {
			voters++
		}
		if n.health == up {
			alive++
		} else if n.seat == voter && n.health <= away {
			expected++
		}
	}
	size := min(want, alive+expected, 2*alive-1)
	if size%2 == 0 {
		size--
	}
	// The loss of a single voter needs an operator. That risk is taken only for a primary that has
	// all slots: it then outlives its last replica, and no failover is possible anyway.
	if size < 3 && min(want, voters) >= 3 && !(shards == 1 && primaryUp) {
		size = 3
	}
	if alive <= size/2 {
		return 0
	}
	return max(size, 0)
}

// placement compares sets of voters.
type placement struct {
	majority  int
	successor map[topology.ShardID]*candidate
}

func newPlacement(nodes []candidate, size int) placement {
	p := placement{majority: size/2 + 1, successor: map[topology.ShardID]*candidate{}}
	for i := range nodes {
		if n := &nodes[i]; n.successor {
			p.successor[n.shard] = n
		}
	}
	return p
}

// cost is what is wrong with a set of voters, the gravest first. Less is better.
type cost [8]int

func (c cost) less(o cost) bool { return slices.Compare(c[:], o[:]) < 0 }

func (p placement) cost(voters []*candidate) cost {
	var silent, notUp, unpinned, largestZone, sameZone, primaries, pairs, removedOnes int
	for _, n := range voters {
		inZone, paired := 0, false
		for _, o := range voters {
			inZone += count(o.zone == n.zone)
			paired = paired || n.primary && o != n && o.shard == n.shard
		}
		largestZone, sameZone = max(largestZone, inZone), sameZone+inZone
		// A shard in a planned failover counts only if its primary votes before and after.
		next := p.successor[n.shard]
		primaries += count(n.primary && n.health == up && (next == nil || slices.Contains(voters, next)))
		pairs += count(paired)
		silent += count(n.silent)
		notUp += count(n.health != up)
		removedOnes += count(n.health == removed)
		unpinned += count(!n.pinned)
	}
	return cost{
		notUp,
		silent, // a voter that answers is still needed to commit the removal of the others
		removedOnes,
		unpinned,
		max(0, largestZone-(p.majority-1)), // the loss of one zone leaves a majority
		max(primaries-p.majority, p.majority-primaries),
		sameZone,
		-pairs,
	}
}

func count(is bool) int {
	if is {
		return 1
	}
	return 0
}

// bestToAdd returns the spare with which the voters cost least, and that cost; nil without spares.
func (p placement) bestToAdd(voters, spares []*candidate) (best *candidate, least cost) {
	with := append(slices.Clone(voters), nil)
	for _, n := range spares {
		with[len(voters)] = n
		if c := p.cost(with); best == nil || c.less(least) {
			best, least = n, c
		}
	}
	return best, least
}

// removal returns the step that removes the voter without which the others cost least. Among equals
// the leader stays.
func (p placement) removal(voters []*candidate) step {
	out := slices.MinFunc(voters, func(a, b *candidate) int {
		x, y := p.cost(without(voters, a)), p.cost(without(voters, b))
		return cmp.Or(slices.Compare(x[:], y[:]), count(a.leader)-count(b.leader))
	})
	if !out.leader {
		return step{what: stepRemove, id: out.id}
	}
	next := slices.MinFunc(without(voters, out), func(a, b *candidate) int { return cmp.Compare(a.health, b.health) })
	return step{what: stepTransfer, id: next.id}
}

// exchange returns the first step of the exchange of one voter that lowers the cost most, if any
// does. A voter that answers is removed by a later step, after the new one votes.
func (p placement) exchange(voters, spares []*candidate) step {
	var s step
	least := p.cost(voters)
	for _, out := range voters {
		if in, c := p.bestToAdd(without(voters, out), spares); in != nil && c.less(least) {
			s, least = step{what: stepAdd, id: in.id}, c
			if out.silent {
				s.replaces = out.id
			}
		}
	}
	return s
}

func without(voters []*candidate, n *candidate) []*candidate {
	return slices.DeleteFunc(slices.Clone(voters), func(o *candidate) bool { return o == n })
}
