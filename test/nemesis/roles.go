package nemesis

import (
	"math/rand/v2"
	"slices"
)

// role is what a fault aims at. It is resolved when the fault strikes, so after a failover "source"
// is the new primary. Every round has a source and a target shard, even if no slot moves.
type role string

const (
	source        role = "source"
	sourceReplica role = "replica of source"
	sourceShard   role = "shard of source"
	target        role = "target"
	targetReplica role = "replica of target"
	targetShard   role = "shard of target"
	leader        role = "leader"
	subject       role = "node of that moment"
	anyone        role = "any node"
	everyone      role = "all nodes"
)

// route is the way of the slots that move in a round.
type route struct {
	source, target []*node // the copies when the round began
	tags           []int
}

// chooseRoute picks two shards, and some tags of the first. With back it reverses the last atomic move, if
// the slots are still where that has left them.
func chooseRoute(rng *rand.Rand, v *view, last *route, back bool) *route {
	if back && last != nil {
		from, to := v.owner(last.tags[0]), primaryOf(v, last.source)
		if to != nil && from != to {
			there := slices.DeleteFunc(slices.Clone(last.tags), func(tag int) bool { return v.owner(tag) != from })
			return &route{v.copies(from), v.copies(to), there}
		}
	}
	from := v.owner(rng.IntN(tags)) // big shards give more often, which keeps the cluster balanced
	to := pick(rng, slices.DeleteFunc(v.primaries(), func(n *node) bool { return n == from }))
	own := v.tagsOf(from)
	rng.Shuffle(len(own), func(i, j int) { own[i], own[j] = own[j], own[i] })
	if rng.IntN(5) > 0 {
		own = own[:1+rng.IntN((len(own)+1)/2)]
	}
	return &route{v.copies(from), v.copies(to), own}
}

// primaryOf returns the present primary of former copies of a shard, or nil if all have left.
func primaryOf(v *view, copies []*node) *node {
	for _, n := range copies {
		if p := v.primary[n]; p != nil {
			return p
		}
	}
	return nil
}

// resolve returns the nodes that have a role now. There may be none.
func (a *act) resolve(who role) []*node {
	v := a.latest()
	primary := primaryOf(v, a.route.source)
	if who == target || who == targetReplica || who == targetShard {
		primary = primaryOf(v, a.route.target)
	}
	var one *node
	switch who {
	case everyone:
		return v.members
	case sourceShard, targetShard:
		return v.copies(primary)
	case source, target:
		one = primary
	case sourceReplica, targetReplica:
		one = pick(a.rng, slices.DeleteFunc(v.copies(primary), func(n *node) bool { return n == primary }))
	case leader:
		one = a.latestLeader()
	case subject:
		one = a.subject
	case anyone:
		one = pick(a.rng, v.members)
	}
	if one == nil {
		return nil
	}
	return []*node{one}
}
