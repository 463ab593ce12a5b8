package nemesis

import (
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// aims says which roles a fault can take.
type aims uint8

const (
	aimsAtNode aims = iota
	aimsAtGroups
	aimsAtPrimary
	aimsAtReplica
	aimsNowhere
)

// fault is something that a schedule can do to the cluster.
type fault struct {
	name string
	// The weights with which it is drawn for each part of a schedule: see newSchedule.
	handicap, operation, blow, stray int
	aims                             aims
	// begins are the moments that it may lead to, ends those that its end may lead to.
	begins, ends []moment
	// strike causes the fault, calls act.hold if the fault lasts, and undoes it. An error is only
	// noted: other faults may be in the way.
	strike func(a *act, n *node) error
	// exclusive and membership are for operations: see excludes.
	exclusive, membership bool
}

// aim returns who, or the role that the fault needs instead.
func (f *fault) aim(who, primary, replica role) role {
	switch f.aims {
	case aimsAtPrimary:
		return primary
	case aimsAtReplica:
		return replica
	case aimsNowhere:
		return ""
	}
	return who
}

// act is a step while it is played.
type act struct {
	*round
	*step
	rng     *rand.Rand
	subject *node  // has logged the moment of the step
	hold    func() // returns when the fault is to end
}

var faults = []*fault{
	{name: "kill", handicap: 3, blow: 10, stray: 4, aims: aimsAtGroups, begins: []moment{promoted, promoted, setChanged}, ends: []moment{loaded, fullSync}, strike: kill},
	{name: "terminate", handicap: 1, blow: 5, stray: 2, aims: aimsAtGroups, begins: []moment{lastSave, promoted}, ends: []moment{loaded}, strike: terminate},
	{name: "freeze", handicap: 1, blow: 1, stray: 3, begins: []moment{promoted, setChanged}, strike: freeze},
	{name: "leave behind", handicap: 5, stray: 1, aims: aimsAtReplica, begins: []moment{setChanged}, ends: []moment{fullSync}, strike: leaveBehind},
	{name: "partition", handicap: 1, blow: 2, stray: 6, begins: []moment{promoted, setChanged}, strike: partition},
	{name: "fail over to", blow: 3, stray: 2, aims: aimsAtReplica, begins: []moment{promoted, linkBroken}, strike: failOver},
	{name: "fill the disk of", handicap: 3, stray: 2, strike: fillDisk},
	{name: "break the links of", stray: 3, aims: aimsAtPrimary, begins: []moment{linkBroken, resync}, strike: breakLinks},
	{name: "force a full sync of", handicap: 3, stray: 3, aims: aimsAtReplica, begins: []moment{fullSync, fullSync, rewriting}, strike: forceFullSync},
	{name: "save", stray: 4, begins: []moment{saving, rewriting}, strike: save},
	{name: "limit the memory of", handicap: 2, stray: 1, aims: aimsAtPrimary, strike: limitMemory},
	{name: "flush", stray: 3, aims: aimsAtPrimary, strike: flush},
}

// commandLimit is how long a fault waits for the reply of a node, which another fault may have frozen.
const commandLimit = 3 * time.Second

func kill(a *act, n *node) error {
	n.kill(a.seed%4 > 0)
	a.hold()
	n.restart()
	return nil
}

func terminate(a *act, n *node) error {
	n.terminate()
	a.logf("%v has ended", n)
	a.hold()
	n.restart()
	return nil
}

func freeze(a *act, n *node) error {
	n.freeze(1)
	a.hold()
	n.freeze(-1)
	return nil
}

// leaveBehind freezes a replica and ends its link, so that no socket buffers what it misses.
func leaveBehind(a *act, n *node) (err error) {
	n.freeze(1)
	if primary := a.latest().primary[n]; primary != nil && primary != n {
		err = breakLinks(a, primary)
	}
	a.hold()
	n.freeze(-1)
	return err
}

// forceFullSync keeps a replica away while its primary writes more than the largest backlog holds.
func forceFullSync(a *act, n *node) error {
	v := a.latest()
	primary := v.primary[n]
	own := v.tagsOf(primary)
	if primary == n || len(own) == 0 {
		return errSkipped
	}
	a.record(func(in *incidents) { in.crowded = true })
	n.freeze(1)
	defer n.freeze(-1)
	name := hashTags[own[0]] + "flood"
	_, err := primary.askWithin(commandLimit, cmd("CLIENT", "KILL", "TYPE", "replica"), cmd("CLIENT", "WRITE-CONCERN", "ASYNC"),
		cmd("SET", name, strings.Repeat("x", 1200<<10)), cmd("DEL", name))
	return err
}

// partition cuts a node off in one direction or in both: from all others, from the leader, or from a
// random half.
func partition(a *act, n *node) error {
	peers := slices.Clone(a.nodes)
	switch a.rng.IntN(4) {
	case 0:
		peers = a.resolve(leader)
	case 1:
		peers = slices.DeleteFunc(peers, func(*node) bool { return a.rng.IntN(2) == 0 })
	}
	way := pick(a.rng, []string{"from", "to", "from and to"})
	a.logf("%v loses the packets %s %v", n, way, peers)
	set := func(cut bool) {
		for _, p := range peers {
			if p != n && way != "to" {
				a.network.SetCut(p.index, n.index, cut)
			}
			if p != n && way != "from" {
				a.network.SetCut(n.index, p.index, cut)
			}
		}
	}
	for _, p := range peers {
		p.note(func(f *fate) { f.faults++ })
	}
	set(true)
	a.hold()
	set(false)
	return nil
}

func failOver(_ *act, n *node) error {
	_, err := n.askWithin(commandLimit, cmd("CLUSTER", "FAILOVER"))
	return err
}

func fillDisk(a *act, n *node) error {
	err := n.fillDisk(1)
	a.hold()
	_ = n.fillDisk(-1) // fails only if the process has just ended
	return err
}

func breakLinks(_ *act, n *node) error {
	_, err := n.askWithin(commandLimit, cmd("CLIENT", "KILL", "TYPE", "replica"))
	return err
}

func save(a *act, n *node) error {
	_, err := n.askWithin(commandLimit, a.saveCommand())
	return err
}

func (s settings) saveCommand() command {
	if s.persistence == rdb {
		return cmd("BGSAVE")
	}
	return cmd("BGREWRITEAOF")
}

// clientBytes is more than the clients add to a shard in one round.
const clientBytes = 200 << 10

// limitMemory sets maxmemory near the used memory. Only cache keys have an expiry, so only they may
// be evicted.
func limitMemory(a *act, n *node) error {
	replies, err := n.askWithin(commandLimit, cmd("INFO", "memory"))
	if err != nil {
		return err
	}
	room := pick(a.rng, []int64{-64 << 10, clientBytes, clientBytes})
	a.record(func(in *incidents) { in.crowded = in.crowded || room < clientBytes })
	limit := number(infoFields(replies[0])["used_memory"]) + room
	a.wipe(wipe{write: write{call: a.now(), outcome: unsure, node: n.index, text: "eviction"}, db: 0, cacheOnly: true})
	if _, err := n.ask(cmd("CONFIG", "SET", "maxmemory", limit)); err != nil {
		return err
	}
	a.hold()
	_, err = n.ask(cmd("CONFIG", "SET", "maxmemory", 0))
	return err
}

// flush empties one database of a shard, or all.
func flush(a *act, n *node) error {
	w := wipe{write: write{node: n.index}, db: a.rng.IntN(databases+1) - 1}
	commands := []command{cmd("FLUSHALL")}
	if w.db >= 0 {
		commands = []command{cmd("FLUSHDB")}
	}
	c, err := a.clients.get(endpoint{node: n, db: max(w.db, 0)})
	if err != nil {
		return err
	}
	defer c.Close()
	w.call = a.now()
	replies, err := c.pipeline(patience, commands...)
	w.end, w.outcome, w.text = a.now(), unsure, describe(commands...)
	if err == nil {
		w.outcome, err = outcomeOf(replies[0]), firstError(replies)
	}
	a.wipe(w)
	return err
}

// wipe is a write to all keys of a node. Which keys those are is known when the round has ended.
type wipe struct {
	write
	db        int // -1: all
	cacheOnly bool
}

// expand returns the write with its changes. Where slots were moving, a key may have escaped.
func (w wipe) expand(in *incidents) *write {
	for tag := range tags {
		for _, k := range keysOf(tag) {
			if !in.mayHold(w.node, tag) || w.db >= 0 && k.db != w.db || w.cacheOnly && k.kind != kindCache {
				continue
			}
			c := change{key: k, verb: mayClear}
			if in.stayed(tag) && !w.cacheOnly {
				c.verb = clears
			}
			w.changes = append(w.changes, c)
		}
	}
	return &w.write
}
