package sim

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/redwingdb/redwing/internal/topology"
)

// dataWorld returns the world of a seed. The seed also chooses the settings and the layout.
func dataWorld(seed uint64, plant bugs) *world {
	in := mode{data: true, sync: seed%2 == 0, files: []persistence{rdb, appendOnly, rdb, appendOnly, noFiles}[seed%5], spare: seed%3 == 0}
	return newWorldIn(in, seed, []shape{{2, 1, 3}, {3, 1, 3}, {2, 1, 3}, {3, 0, 3}, {2, 2, 3}, {3, 0, 3}, {1, 2, 3}}[seed%7], plant)
}

// crash kills p, and starts its node again later.
func (w *world) crash(p *proc) {
	if p.dead {
		return
	}
	p.kill()
	p.n.loading = w.duration()
	down := w.between(10*ms, 300*ms)
	if w.chance(30) {
		down = w.between(300*ms, 2500*ms)
	}
	w.after(down, func() { w.restart(p.n, p) })
}

// dataFault is a kind of fault that concerns the data of a node.
type dataFault uint8

const (
	faultCrash dataFault = iota
	faultCrashShard
	faultLoseFiles
	faultShutdown
	faultPause
	faultFullDisk
	faultCutLink
	faultFullSync
	faultIsolate
	faultHandOver
	dataFaults
)

// chooseFaults gives each kind of fault a random weight, which may be 0 (swarm testing). A world with few
// kinds repeats them, and gets to states that an even mix of all kinds undoes.
func (w *world) chooseFaults() {
	w.faults = []dataFault{faultCrash}
	for kind := range dataFaults {
		w.faults = append(w.faults, slices.Repeat([]dataFault{kind}, []int{0, 0, 1, 1, 4}[w.rng.IntN(5)])...)
	}
}

func (w *world) cause(kind dataFault, n *node) {
	p, s := n.p, w.truth.ShardOf(n.id)
	primary := w.find(s.Primary).p
	d := w.between(100*ms, 2500*ms)
	switch kind {
	case faultCrash:
		w.crash(p)
	case faultCrashShard:
		for _, id := range s.Copies() {
			w.crash(w.find(id).p)
		}
	case faultLoseFiles:
		w.crash(p)
		w.logf("node %d loses its files", n.i)
		n.folder.data, n.folder.watermark, n.folder.wipedAt, p.data.shutdown = keyspace{}, nil, w.now, nil
	case faultShutdown:
		p.beginShutdown()
	case faultPause:
		w.pause(p)
	case faultFullDisk:
		w.logf("the disk of node %d is full for %d ms", n.i, d/ms)
		n.folder.full = true
		w.after(d, func() { n.folder.full = false })
	case faultCutLink:
		w.logf("node %d is cut off from node %d for %d ms", n.i, primary.n.i, d/ms)
		w.sever(n.i, primary.n.i, d)
		w.sever(primary.n.i, n.i, d)
	case faultFullSync:
		if !primary.dead && !primary.paused && primary.data.primaryTerm != 0 {
			w.logf("node %d loses its replicas and its backlog", primary.n.i)
			for _, l := range primary.data.links {
				l.closed = true
			}
			primary.data.backlogFrom = primary.emit(effect{kind: effectPing}).at.Offset
		}
	case faultIsolate:
		w.logf("node %d does not reach the other shards for %d ms", n.i, d/ms)
		for _, o := range w.nodes {
			if !s.Has(o.id) {
				w.sever(n.i, o.i, d)
			}
		}
	case faultHandOver:
		w.logf("node %d applies the log late", primary.n.i)
		w.lagging[primary.n] = true
		w.after(d/4, func() { delete(w.lagging, primary.n) })
		w.handOver(primary)
	}
}

// aim causes, with that chance, a few faults in quick succession on the shard of p. It is called at the
// moments when a shard is vulnerable, which faults at random times rarely hit. The first fault is often of
// the kind likely, and on p itself.
func (w *world) aim(p *proc, percent int, likely ...dataFault) {
	if w.calm || !w.chance(percent) {
		return
	}
	copies := w.truth.ShardOf(p.n.id).Copies()
	w.after(w.between(0, w.between(0, w.duration())), func() {
		if w.calm {
			return
		}
		kind, n := w.faults[w.rng.IntN(len(w.faults))], w.find(copies[w.rng.IntN(len(copies))])
		if len(likely) > 0 && w.chance(50) {
			kind, n = likely[0], p.n
		}
		w.cause(kind, n)
		w.aim(p, 40)
	})
}

// lateness returns how long a decision about the shard of p is on its way to the log. If that is long,
// faults hit the shard in the meantime.
func (w *world) lateness(p *proc) int64 {
	if w.calm || !w.chance(25) {
		return 0
	}
	w.aim(p, 100, faultFullSync)
	return w.between(50*ms, 2*second)
}

// every calls do at random intervals until the world is calm.
func (w *world) every(lo, hi int64, do func()) {
	w.after(w.between(lo, hi), func() {
		if !w.calm {
			do()
			w.every(lo, hi, do)
		}
	})
}

// settled reports whether the cluster is healthy, all moves have ended, and all copies of a shard are equal.
func (w *world) settled() bool {
	if len(w.truth.OpenMoves("")) > 0 || !w.healthy() {
		return false
	}
	return !slices.ContainsFunc(w.nodes, func(n *node) bool {
		d, s := n.p.data, w.truth.ShardOf(n.id)
		primary := w.find(s.Primary).p.data
		return primary.primaryTerm != s.Term || d.keyspace != primary.keyspace || d.stages != [parts]*stage{} || d.shutdown != nil
	})
}

// dataHistory runs one seed: moves and writes under random faults, then healing. After that the cluster
// must settle.
func dataHistory(seed uint64, plant bugs) (*world, error) {
	w := dataWorld(seed, plant)
	w.calm = true
	w.run(1500 * ms)
	w.calm = false
	w.chooseFaults()
	w.net = network{lossPercent: 2, slowPercent: 6, dupPercent: 3, slowMax: w.between(10*ms, 500*ms)}
	w.every(100*ms, 600*ms, w.beginMove)
	w.every(200*ms, 3*second, func() { w.writePercent = []int{0, 10, 100, 100}[w.rng.IntN(4)] })
	w.every(200*ms, 4*second, w.fault)
	w.every(200*ms, 3*second, func() { w.aim(w.nodes[w.rng.IntN(len(w.nodes))].p, 100) })
	w.run(w.now + 9*second)
	if w.violation != nil {
		return w, w.violation
	}
	w.heal()
	w.writePercent = 0
	// A source may have just begun its longest pause between two connections.
	if w.until(w.now+20*second, w.settled) < 0 && w.violation == nil {
		for _, n := range w.nodes {
			d := n.p.data
			w.logf("node %d has %v, stages %v, shutdown %v", n.i, d.last.position(), d.stages, d.shutdown)
			for _, s := range d.sources {
				w.logf("node %d is the source of %s: %v", n.i, s.job.Tag(), s.job.State())
			}
			for _, t := range d.targets {
				w.logf("node %d is the target of %s: %v", n.i, t.job.Tag(), t.job.State())
			}
		}
		return w, errors.New("20 s after healing the cluster has not settled")
	}
	for i := range w.truth.Shards {
		w.checkTakeOver(w.find(w.truth.Shards[i].Primary).p, &w.truth.Shards[i])
	}
	return w, w.violation
}

// TestDurability checks the rules of docs/durability.md in random histories. -sim.seed replays a seed that
// failed.
func TestDurability(t *testing.T) {
	first, count := seedRange(2000, 100, 20)
	var acknowledged, moved, failovers, losses int
	for seed := first; seed < first+count; seed++ {
		w, err := dataHistory(seed, bugs{})
		if err != nil {
			t.Fatalf("seed %d %+v: %v\n%s\nreplay with -run TestDurability -sim.seed=%d", seed, w.mode, err, strings.Join(w.trace, "\n"), seed)
		}
		if *seedFlag != 0 {
			t.Log(strings.Join(w.trace, "\n"))
		}
		w.checkViews(t)
		acknowledged, moved, failovers, losses = acknowledged+w.acknowledged, moved+w.moved, failovers+len(w.failovers), losses+w.losses
	}
	t.Logf("%d writes acknowledged, %d moves, %d failovers, %d losses that the rules allow", acknowledged, moved, failovers, losses)
	if n := int(count); n >= 20 && (acknowledged < 100*n || moved < n || failovers < n) {
		t.Error("the histories are too tame")
	}
}

// TestPlantedLosses plants the errors that the rules prevent, one at a time. Random histories must
// violate the rule that each one concerns.
func TestPlantedLosses(t *testing.T) {
	const most = 3000
	for _, c := range []struct {
		name  string
		plant bugs
		rule  rule
		found uint64 // where -short begins: the first seed that finds it, until the model or the machines change
	}{
		{"replies wait for a majority of the set", bugs{majority: true}, ruleInSync, 4},
		{"replies do not wait for a copy that grows", bugs{viewOnly: true}, ruleInSync, 2},
		{"replies do not wait for a copy that leaves", bugs{leavingOut: true}, ruleInSync, 2},
		{"a copy of the set drops its data", bugs{dropInSet: true}, ruleInSync, 60},
		{"replies are sent without a lease", bugs{lateReply: true}, ruleOwner, 434},
		{"a run keeps its place without its data", bugs{falseContinues: true}, ruleInSync, 4},
		{"a copy without a file is in sync", bugs{volatileCounts: true}, ruleInSync, 8},
		{"a full sync leaves stages out", bugs{stagelessSync: true}, ruleInSync, 158},
		{"a file does not wait for a silent replica", bugs{impatientFile: true}, ruleReplace, 2},
		{"a replica goes before a restarted primary", bugs{roleFirst: true}, ruleReplace, 1},
		{"a copy takes over amid a full sync", bugs{noDecline: true}, ruleReplace, 231},
		{"a target commits during its last save", bugs{commitInShutdown: true}, ruleMove, 122},
		{"a target commits before it has saved", bugs{unsavedMove: true}, ruleMove, 2},
		{"keys from an old file stay", bugs{noSweep: true}, ruleLeft, 2},
		{"no watermark covers moved keys", bugs{bareCommit: true}, ruleReported, 7},
		{"a watermark ends with its term", bugs{barePromote: true}, ruleReported, 167},
		{"a watermark ends with a release", bugs{bareRelease: true}, ruleReported, 350},
		{"a watermark covers pings", bugs{lateWatermark: true}, ruleOnlyLoss, 108},
	} {
		t.Run(c.name, func(t *testing.T) {
			first := uint64(1)
			if testing.Short() || raceEnabled {
				first = c.found
			}
			for seed := first; seed < first+most; seed++ {
				if _, err := dataHistory(seed, c.plant); errors.Is(err, c.rule) {
					t.Logf("caught at seed %d: %v", seed, err)
					return
				}
			}
			t.Fatalf("not caught within %d seeds", most)
		})
	}
}

// plantInReports returns the reports as a leader with a planted bug understands r.
func (w *world) plantInReports(leader *proc, r report) []report {
	s, p := leader.n.view.ShardByID(r.Shard), &r.Progress
	restarted := r.Node == s.Primary && r.Run != s.PrimaryRun && p.Term != 0
	out := []report{r}
	switch {
	case w.bugs.roleFirst && restarted && !w.sync && slices.ContainsFunc(s.Replicas, func(id topology.NodeID) bool { return w.find(id).p.linkedTerm == s.Term }):
		out[0].Progress.Offset = 0
	case w.bugs.impatientFile && restarted && w.sync && leader.n.view.InSyncLost(s):
		for _, id := range s.Replicas {
			if n := leader.n.view.Node(id); w.find(id).p.paused && !s.IsInSync(id, n.Run) {
				empty := report{}
				empty.Node, empty.Run, empty.Shard = id, n.Run, s.ID
				out = append(out, empty)
			}
		}
	}
	return out
}

// TestOutsiderBeforeEmpty: while a replica is away, its primary continues alone, and then
// loses its memory. The replica, which lacks only a few writes, must take over, and not the
// empty primary. That holds also if the primary had begun a planned failover.
func TestOutsiderBeforeEmpty(t *testing.T) {
	for seed := uint64(1); seed <= 20; seed++ {
		w := newWorldIn(mode{data: true, sync: true}, seed, shape{3, 1, 3}, bugs{})
		w.calm = true
		alone := func(want bool) func() bool {
			return func() bool {
				p := w.primaryOf(shardID(0))
				return p != nil && (len(p.serving().InSync) == 1) == want
			}
		}
		if w.until(w.now+4*second, alone(false)) < 0 {
			t.Fatalf("seed %d: the replica never was in sync\n%s", seed, strings.Join(w.trace, "\n"))
		}
		p := w.primaryOf(shardID(0))
		r := w.find(p.serving().Replicas[0]).p
		r.paused = true
		if w.until(w.now+4*second, alone(true)) < 0 {
			t.Fatalf("seed %d: the silent replica stays in the set\n%s", seed, strings.Join(w.trace, "\n"))
		}
		had := r.offset
		if seed%2 == 0 {
			w.handOver(p)
			w.run(w.now + 25*ms)
		}
		p.kill()
		r.resume()
		w.after(w.between(0, 500*ms), func() { w.restart(p.n, p) })
		if w.until(w.now+5*second, func() bool { return w.primaryOf(shardID(0)) == r }) < 0 || w.emptied != 0 || r.offset < had || had == 0 {
			t.Fatalf("seed %d: the replica with the data (%d, now %d) does not take over\n%s", seed, had, r.offset, strings.Join(w.trace, "\n"))
		}
	}
}
