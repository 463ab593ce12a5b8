package nemesis

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// untilEnd is the duration of a fault that lasts until the round ends. Such faults end in reverse
// order, so the node that failed first returns last.
const untilEnd = time.Duration(-1)

// step is one fault of a schedule. It begins a delay after its moment, and the next step does not
// wait for its end.
type step struct {
	fault *fault
	who   role
	at    moment
	cause int // the earlier step that leads to the moment
	delay time.Duration
	lasts time.Duration
	seed  uint64 // for the choices that the fault makes
}

// schedule is the plan of a round. It depends on the seed alone.
type schedule struct {
	// directives are names and values for all nodes. They stretch the windows in which faults matter.
	directives []string
	lag        time.Duration // of the streams from primaries to replicas
	back       bool          // reverse the last atomic move
	steps      []step
	// pause is the time from the end of the last timed step to the end of the others.
	pause time.Duration
}

// newSchedule draws a schedule.
//
// Faults drawn independently would rarely meet: a loss needs two or three of them in one shard, each
// within a window that another has opened. So a schedule has one shard in focus, and three parts, of
// which the first two may be missing: a handicap takes the shard's redundancy away, an operation
// puts its data in motion, and blows hit its primary, mostly at moments that earlier steps lead to.
// Any other fault may come in between, at any role.
func newSchedule(rng *rand.Rand, s settings) *schedule {
	g := generator{rng: rng, settings: s}
	g.back = g.chance(40)
	g.lag = pick(rng, []time.Duration{0, 0, 10 * time.Millisecond, 50 * time.Millisecond})
	g.directives = directives(pick(rng, []string{"0", "2000", "5000"}), pick(rng, []string{"0", "0", "1000"}),
		pick(rng, []string{"0", "500kb", "2mb"}), pick(rng, []string{"16kb", "1mb"}))
	primary, replica, shard := target, targetReplica, targetShard
	if g.chance(30) {
		primary, replica, shard = source, sourceReplica, sourceShard
	}

	g.maybeStray()
	if g.chance(55) {
		f := draw(rng, func(f *fault) int { return f.handicap })
		g.add(f, f.aim(replica, primary, replica), 75)
	}
	for odds := 65; g.chance(odds); odds = 10 {
		f := draw(rng, func(f *fault) int { return f.operation })
		if !slices.ContainsFunc(g.steps, func(st step) bool { return f.excludes(st.fault) }) {
			g.add(f, f.aim(pick(rng, []role{primary, replica}), primary, replica), 40)
		}
	}
	g.maybeStray()
	for blows := pick(rng, []int{0, 1, 1, 1, 1, 2, 2, 2, 2, 3}); blows > 0; blows-- {
		f, who := draw(rng, func(f *fault) int { return f.blow }), primary
		// Only an RDB file is much older than the memory, so there the end of whole shards matters most.
		if f.aims == aimsAtGroups && (g.chance(15) || s.persistence == rdb && g.chance(20)) {
			who = pick(rng, []role{shard, everyone})
		}
		g.add(f, f.aim(who, primary, replica), min(10+50*(blows-1), 60))
	}
	g.maybeStray()
	g.pause = g.between(300, 900)
	return &g.schedule
}

// generator is a schedule while it is drawn.
type generator struct {
	schedule
	settings
	rng *rand.Rand
}

func (g *generator) chance(percent int) bool { return g.rng.IntN(100) < percent }

func (g *generator) between(lo, hi int) time.Duration {
	return time.Duration(lo+g.rng.IntN(hi-lo)) * time.Millisecond
}

// add appends a step, which lasts until the end with a chance of lasting percent.
func (g *generator) add(f *fault, who role, lasting int) {
	st := step{fault: f, who: who, delay: g.between(0, pick(g.rng, []int{50, 300, 800})), lasts: untilEnd, seed: g.rng.Uint64()}
	if !g.chance(lasting) {
		st.lasts = g.between(0, pick(g.rng, []int{300, 2000}))
	}
	if n := len(g.steps); n > 0 && g.chance(65) {
		if st.cause = n - 1; g.chance(20) {
			st.cause = g.rng.IntN(n)
		}
		if st.at = pick(g.rng, g.steps[st.cause].moments(g.settings)); st.at != atOnce {
			st.delay = g.between(0, pick(g.rng, []int{1, 30, 400}))
		}
	}
	g.steps = append(g.steps, st)
}

// maybeStray may append any fault at any role.
func (g *generator) maybeStray() {
	if !g.chance(25) {
		return
	}
	f := draw(g.rng, func(f *fault) int { return f.stray })
	primary, replica := pick(g.rng, []role{source, target}), pick(g.rng, []role{sourceReplica, targetReplica})
	g.add(f, f.aim(pick(g.rng, []role{primary, replica, leader, leader, anyone}), primary, replica), 30)
	if st := &g.steps[len(g.steps)-1]; st.at != atOnce && f.aims <= aimsAtGroups && g.chance(40) {
		st.who = subject
	}
}

// directives returns the pairs that schedules vary. The delays are microseconds a key.
func directives(saveDelay, loadDelay, moveRate, backlog string) []string {
	return []string{"rdb-key-save-delay", saveDelay, "key-load-delay", loadDelay, "cluster-move-max-rate", moveRate, "repl-backlog-size", backlog}
}

// draw picks a fault by weight.
func draw(rng *rand.Rand, weight func(*fault) int) *fault {
	var urn []*fault
	for _, f := range slices.Concat(faults, operations) {
		urn = append(urn, slices.Repeat([]*fault{f}, weight(f))...)
	}
	return pick(rng, urn)
}

// moments returns those that the step can lead to before the round ends.
func (st *step) moments(s settings) []moment {
	out := slices.Clone(st.fault.begins)
	if st.lasts != untilEnd {
		out = append(out, st.fault.ends...)
	}
	replica := st.who == sourceReplica || st.who == targetReplica
	return slices.DeleteFunc(out, func(m moment) bool {
		switch m {
		case promoted:
			return replica && st.fault.aims != aimsAtReplica || st.who == everyone || st.who == sourceShard || st.who == targetShard
		case setChanged:
			return !s.sync || !replica
		case rewriting:
			return s.persistence == rdb
		case lastSave, saving:
			return s.persistence != rdb
		}
		return false
	})
}

func (st *step) String() string {
	text := fmt.Sprint("after ", st.delay)
	if st.at != atOnce {
		text = fmt.Sprintf("%v after %q", st.delay, st.at)
	}
	text = strings.TrimSpace(fmt.Sprintf("%s: %s %s", text, st.fault.name, st.who))
	if st.lasts == untilEnd {
		return text + ", until the end"
	}
	return fmt.Sprintf("%s, for %v", text, st.lasts)
}

func (s *schedule) String() string {
	text := fmt.Sprintf("%s, lag %v", strings.Join(s.directives, " "), s.lag)
	for i := range s.steps {
		text += fmt.Sprintf("\n  %d. %v", i+1, &s.steps[i])
	}
	return text
}
