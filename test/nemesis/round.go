package nemesis

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/redwingdb/redwing/test/register"
)

// round is one schedule, played on a healthy cluster and judged.
type round struct {
	*testbed
	schedule *schedule
	route    *route
	began    time.Time
	history  history
	clients  clients
	excused  int // acknowledged writes that were lost as the docs allow

	mu         sync.Mutex // guards what follows, and testbed.lastMove
	incidents  incidents
	wipes      []wipe
	removed    *node
	journal    []entry
	violations []violation
}

// entry is a line of the report of a round.
type entry struct {
	at   instant
	text string
}

func (r *round) now() instant { return time.Since(r.began) }

func (r *round) record(f func(*incidents)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f(&r.incidents)
}

func (r *round) logf(format string, args ...any) {
	r.record(func(*incidents) { r.journal = append(r.journal, entry{r.now(), fmt.Sprintf(format, args...)}) })
}

func (r *round) wipe(w wipe) { r.record(func(*incidents) { r.wipes = append(r.wipes, w) }) }

func (r *round) violate(rule string, err error) {
	r.record(func(*incidents) { r.violations = append(r.violations, violation{rule, err.Error()}) })
}

// require waits for a condition. If it does not come, that is a violation of rule.
func (r *round) require(rule string, condition func() error) bool {
	err := await(func() error {
		for _, n := range r.nodes {
			if err := n.death(); err != nil {
				r.violate(ruleDied, err)
				return nil
			}
		}
		return condition()
	})
	if err != nil {
		r.violate(rule, err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.violations) == 0
}

// playRound plays the round that rng determines. After violations the testbed is of no further use.
func (b *testbed) playRound(rng *rand.Rand) *round {
	r := &round{testbed: b, schedule: newSchedule(rng, b.settings), began: time.Now()}
	defer r.clients.closeIdle(nil)
	v := b.latest()
	r.route = chooseRoute(rng, v, b.lastMove, r.schedule.back)
	r.history.before = b.content
	r.incidents = incidents{settings: b.settings, timed: b.timed}
	for i := range maxNodes {
		r.incidents.group[i], r.incidents.nodes[i].shard = i, i
	}
	for _, n := range b.nodes {
		shard := cmp.Or(v.primary[n], n).index
		n.note(func(f *fate) { *f = fate{shard: shard} })
		r.incidents.link(n.index, shard)
	}
	for tag := range tags {
		r.incidents.owner[tag] = v.owner(tag).index
		r.clients.owner[tag].Store(v.owner(tag))
	}
	for _, p := range v.primaries() {
		r.logf("%v is the primary of %v with %d slots", p, v.copies(p), v.slots[p].Len())
	}
	r.logf("source %v, target %v, leader %v", r.route.source, r.route.target, b.latestLeader())

	var final []*read
	if r.prepare(rng) {
		ctx, stop := context.WithCancel(context.Background())
		var working sync.WaitGroup
		seed := rng.Uint64()
		working.Go(func() { r.work(ctx, seed) })
		b.network.SetLag(r.schedule.lag)
		r.playSteps(stop)
		b.network.SetLag(0)
		working.Wait()
		final = r.inspect()
	}
	r.conclude(final)
	return r
}

// prepare writes the saved and the replicated data, and sets the directives of the schedule.
func (r *round) prepare(rng *rand.Rand) bool {
	// forTags runs f for all tags, and waits until the replicas have the writes. If a stall has caused
	// a failover, some may be lost already, so they stay fresh.
	forTags := func(since *instant, f func(*call)) bool {
		var all []*call
		for tag := range tags {
			all = append(all, r.newCall(tag, rng))
		}
		_ = each(all, func(c *call) error { f(c); return nil })
		written := r.now()
		if !r.require(ruleStuck, r.caughtUp) {
			return false
		}
		if !slices.ContainsFunc(r.eventsSoFar(), func(e event) bool { return e.kind == "failover" }) {
			*since = written
		}
		return true
	}
	in := &r.incidents
	return forTags(&in.savedAt, func(c *call) {
		for _, k := range keysOf(c.tag) {
			if c.db = k.db; len(r.content[k]) == 0 {
				c.addTo(k)
			}
		}
	}) && r.require(ruleStuck, r.saveAll) && forTags(&in.replicatedAt, func(c *call) {
		for range 4 {
			c.add()
			c.remove()
		}
		r.require(ruleStuck, func() error {
			return c.settleRegister(register.Op{Write: true, Value: fmt.Sprint(r.lastElement.Add(1))})
		})
	}) && r.require(ruleStuck, func() error { return r.configure(r.schedule.directives) })
}

// settleRegister runs an operation that must be acknowledged: the first write or the last read.
func (c *call) settleRegister(op register.Op) error {
	if c.runRegister(op) != acked {
		return fmt.Errorf("slot %d is not served", slotOf(c.tag))
	}
	return nil
}

func (b *testbed) configure(pairs []string) error {
	return each(b.nodes, func(n *node) error { return n.configure(b.args[n.index], pairs...) })
}

// repairPause separates the ends of the faults that last until the end of the round.
const repairPause = 300 * time.Millisecond

// playSteps plays the schedule, calls repaired when all faults were told to end, and returns when
// they have ended.
func (r *round) playSteps(repaired func()) {
	var acts sync.WaitGroup
	var marks []logMark
	var timed, lasting []chan struct{}
	for i := range r.schedule.steps {
		st := &r.schedule.steps[i]
		a := act{round: r, step: st, rng: rand.New(rand.NewPCG(st.seed, 0))}
		if st.at != atOnce {
			a.subject = awaitMoment(r.nodes, marks[st.cause], st.at)
			if a.subject == nil {
				r.logf("%q has not come", st.at)
			} else if r.logf("%v says %q", a.subject, st.at); st.at == promoted {
				_, _ = r.poll(a.subject, 50*time.Millisecond) // roles have changed; follow would learn it later
			}
		}
		time.Sleep(st.delay)
		marks = append(marks, markLogs(r.nodes))
		end := make(chan struct{})
		victims := []*node{nil}
		if st.who == "" {
			r.logf("step %d: %s", i+1, st.fault.name)
		} else {
			victims = a.resolve(st.who)
			r.logf("step %d: %s %v", i+1, st.fault.name, victims)
		}
		if st.lasts == untilEnd {
			lasting = append(lasting, end)
		} else {
			timed = append(timed, end)
			time.AfterFunc(st.lasts, func() { close(end) })
		}
		for j, n := range victims {
			a := a
			a.rng = rand.New(rand.NewPCG(st.seed, uint64(1+j)))
			a.hold = func() {
				<-end
				if j > 0 { // the nodes of a group return in any order
					time.Sleep(time.Duration(a.rng.IntN(300)) * time.Millisecond)
				}
				if n != nil {
					r.logf("step %d ends: %s %v", i+1, st.fault.name, n)
				}
			}
			if n != nil {
				n.note(func(f *fate) { f.faults++ })
			}
			acts.Go(func() {
				if err := st.fault.strike(&a, n); err != nil {
					r.logf("step %d: %v", i+1, err)
				}
			})
		}
	}
	for _, end := range timed {
		<-end
	}
	time.Sleep(r.schedule.pause)
	for _, end := range slices.Backward(lasting) {
		close(end)
		time.Sleep(repairPause)
	}
	repaired()
	acts.Wait()
	r.logf("all faults have ended")
}

// inspect waits until the cluster has healed, checks its invariants, and returns its content.
func (r *round) inspect() (final []*read) {
	if r.removed != nil {
		r.incidents.nodes[r.removed.index] = r.removed.note(func(*fate) {})
		if err := r.removed.renew(); err != nil {
			r.violate(ruleStuck, err)
		}
	}
	calm := append(directives("0", "0", "0", "1mb"), "maxmemory", "0")
	if !r.require(ruleStuck, func() error { return r.configure(calm) }) || !r.require(ruleStuck, r.healed) {
		return nil
	}
	r.logf("healed")
	rng := rand.New(rand.NewPCG(0, 0))
	for tag := range tags {
		if r.sync && !r.require(ruleStuck, func() error { return r.newCall(tag, rng).settleRegister(register.Op{Read: true}) }) {
			return nil
		}
	}
	// The content counts only if all copies have it, and no failover has come between.
	r.require(ruleStuck, func() error {
		before, err := r.agreed()
		if err != nil {
			return err
		}
		if final, err = r.readAll(); err != nil {
			return err
		}
		if !r.require(ruleStray, r.noStrayKeys) || !r.require(ruleDiffers, r.equalCopies) {
			return nil
		}
		after, err := r.agreed()
		if err == nil && after.index != before.index {
			err = errors.New("the topology keeps changing")
		}
		return err
	})
	return final
}

// conclude completes the incidents and asks the oracle, if the content of the cluster is known.
func (r *round) conclude(final []*read) {
	in := &r.incidents
	in.replicatedAt = max(in.replicatedAt, in.savedAt)
	for _, n := range r.nodes {
		if n != r.removed {
			in.nodes[n.index] = n.note(func(*fate) {})
		}
	}
	events := r.eventsSoFar()
	r.forgetEvents(len(events))
	for _, e := range events {
		r.journal = append(r.journal, entry{e.seen.Sub(r.began), "event: " + e.text})
	}
	in.addEvents(events, r.began)
	if final == nil {
		return
	}
	for _, w := range r.wipes {
		r.history.addWrite(w.expand(in))
	}
	violations, excused := judge(&r.history, in, final)
	r.violations, r.excused = append(r.violations, violations...), excused
	r.content = map[key][]element{}
	for _, rd := range final {
		r.content[rd.key] = rd.elements
	}
}

// addEvents derives the promotions and alarms from the events of a round.
func (in *incidents) addEvents(events []event, began time.Time) {
	restarted := map[*node]bool{} // since its last promotion
	for _, e := range events {
		switch e.kind {
		case "restarted":
			restarted[e.node] = true
		case "moved":
			in.crowded = true
		case "move-failed":
			if e.node != nil {
				in.failedTargets = append(in.failedTargets, e.node.index)
			}
		case "data-loss":
			in.alarms = append(in.alarms, alarm{e.node.index, e.keys > 0, e.text})
		case "failover", "resumed":
			from := cmp.Or(e.peer, e.node)
			in.promotions = append(in.promotions, promotion{
				from: from.index, to: e.node.index, seen: e.seen.Sub(began), afterRestart: restarted[from],
				admitsLoss: e.lostBytes != 0 && !strings.Contains(e.text, "no synchronous write lost"),
				handedOver: e.mode == "graceful" || e.cause == "released" && e.lostBytes == 0 && !restarted[from],
			})
			restarted[e.node] = false
		}
	}
}

// maxShown bounds the violations of one rule in a report.
const maxShown = 5

// report describes the round: its violations, its schedule, and what happened when.
func (r *round) report() string {
	var b strings.Builder
	count := map[string]int{}
	for _, v := range r.violations {
		if count[v.rule]++; count[v.rule] <= maxShown {
			fmt.Fprintf(&b, "%s: %s\n", v.rule, v.text)
		}
	}
	fmt.Fprintf(&b, "violations: %v\nschedule: %v\n", count, r.schedule)
	fmt.Fprintf(&b, "seconds since %s:\n", r.began.UTC().Format("15:04:05.000"))
	slices.SortStableFunc(r.journal, func(x, y entry) int { return cmp.Compare(x.at, y.at) })
	for _, e := range r.journal {
		fmt.Fprintf(&b, "%8s %s\n", seconds(e.at), e.text)
	}
	return r.named(b.String())
}
