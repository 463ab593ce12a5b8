package nemesis

import "slices"

// maxNodes bounds the processes of a cluster, spare ones included.
const maxNodes = 8

// age says how widely a write was spread before the faults began.
type age string

const (
	saved      age = "saved"      // in the memory and the files of every copy
	replicated age = "replicated" // in the memory of every copy
	fresh      age = "fresh"
)

// fate is what has happened to a node in a round.
type fate struct {
	shard   int  // the node that was its primary when the round began; itself for a spare node
	crashed bool // a process has ended without saving
	ended   bool // a process has ended in any way
	changed bool // it has joined or left a shard
	faults  int  // that have aimed at it
}

// promotion is a failover, or the return of a restarted primary (from == to).
type promotion struct {
	from, to int
	seen     instant // by the tester, so after the commit
	// handedOver: from has given the shard up in order, to a copy that had everything.
	handedOver bool
	// afterRestart: the log knew of a new run of from before it chose to.
	afterRestart bool
	// admitsLoss: the event says that writes are or may be lost.
	admitsLoss bool
}

// alarm is a data-loss event.
type alarm struct {
	node    int  // has taken over
	allKeys bool // not only the newest writes are said to be lost
	text    string
}

// incidents is what has happened in a round, as far as it decides which losses docs/durability.md
// allows. Machines never die here: what a process has written to a file stays.
type incidents struct {
	settings
	timed bool // options.timed

	// Writes that were acknowledged before these instants are saved, or replicated.
	savedAt, replicatedAt instant

	nodes      [maxNodes]fate
	promotions []promotion
	alarms     []alarm

	failedTargets []int // of moves that have failed
	// crowded: something other than a failed move may have filled the memory of a shard.
	crowded bool

	// Nodes have the same group if data may have passed between them: they are copies of one shard,
	// or slots were on their way between their shards.
	group [maxNodes]int
	owner [tags]int // the primary of each tag when the round began

	migrated [tags]bool // by MIGRATE, which writes the keys anew at the target
	// doubled: a MIGRATE has failed, and may have left a key on both sides. When a client deletes it
	// at the source, the copy at the target appears, as in Redis.
	doubled [tags]bool
}

// link puts the groups of two nodes together.
func (in *incidents) link(a, b int) {
	from, to := in.group[a], in.group[b]
	for i, g := range in.group {
		if g == from {
			in.group[i] = to
		}
	}
}

// mayHold reports whether a node may have had the keys of a tag.
func (in *incidents) mayHold(node, tag int) bool { return in.group[node] == in.group[in.owner[tag]] }

// stayed reports whether the slot of a tag has been in one shard for the whole round.
func (in *incidents) stayed(tag int) bool {
	for i, f := range in.nodes {
		if in.mayHold(i, tag) && f.shard != in.owner[tag] {
			return false
		}
	}
	return true
}

func (in *incidents) ageOf(w *write) age {
	switch {
	case w.end < in.savedAt:
		return saved
	case w.end < in.replicatedAt:
		return replicated
	}
	return fresh
}

// mayLose reports whether the docs allow the loss of an acknowledged write to a tag. Only a
// promotion loses writes. No move, full sync, rewrite, full disk or orderly stop does by itself.
func (in *incidents) mayLose(w *write, tag int) bool {
	return slices.ContainsFunc(in.promotions, func(p promotion) bool { return in.excuses(p, w, tag) })
}

// reported reports whether the cluster has admitted a loss in a shard that may have had a tag.
func (in *incidents) reported(tag int) bool {
	return slices.ContainsFunc(in.alarms, func(a alarm) bool { return in.mayHold(a.node, tag) }) ||
		slices.ContainsFunc(in.promotions, func(p promotion) bool { return p.admitsLoss && in.mayHold(p.from, tag) })
}

func (in *incidents) excuses(p promotion, w *write, tag int) bool {
	if p.handedOver || !in.mayHold(p.from, tag) {
		return false
	}
	if in.migrated[tag] {
		return in.losesFresh(p)
	}
	switch in.ageOf(w) {
	case saved:
		return false
	case replicated:
		return in.losesReplicated(p)
	}
	return w.call < p.seen && in.losesFresh(p)
}

// forgot reports whether a node may have lost writes that it had in memory.
func (in *incidents) forgot(node int) bool {
	return in.nodes[node].crashed && in.persistence != always
}

// losesFresh reports whether a promotion may lose writes that were acknowledged just before it.
func (in *incidents) losesFresh(p promotion) bool {
	switch {
	case p.afterRestart && in.forgot(p.from):
		return true // the primary may have been the only copy in sync, and its files are behind
	case in.sync || p.from == p.to:
		return false
	}
	// The successor may have lagged. But it must not replace a primary that is back with everything.
	// Whether the leader could hear that primary is known only if no other fault has hit it.
	return !(in.timed && p.afterRestart && in.nodes[p.from].faults == 1)
}

// losesReplicated reports whether a promotion may lose writes that every copy had in memory. The
// successor must have lost them, and the shard must wait for a copy that has kept them. The exception
// is an asynchronous replica that had linked again and was still catching up.
func (in *incidents) losesReplicated(p promotion) bool {
	to := in.nodes[p.to]
	if !to.crashed && !to.changed || !in.losesFresh(p) {
		return false
	}
	witness := func(f fate) bool { return f.shard == to.shard && !f.ended && !f.changed }
	return !in.sync && p.from != p.to || !slices.ContainsFunc(in.nodes[:], witness)
}

// mayBeOutdated reports whether a replica may lack even old data of a tag: it has started from a
// file or empty, or MIGRATE has taken keys of the slot elsewhere.
func (in *incidents) mayBeOutdated(node, tag int) bool {
	return in.nodes[node].ended || in.nodes[node].changed || in.migrated[tag]
}
