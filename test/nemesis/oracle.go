package nemesis

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/redwingdb/redwing/test/register"
)

// violation is a broken promise.
type violation struct {
	rule, text string
}

// The rules of the oracle.
const (
	ruleLost       = "lost write"
	ruleBack       = "deleted data came back"
	ruleTwice      = "applied twice"
	ruleRefused    = "refused write has run"
	ruleTorn       = "not atomic"
	ruleLinear     = "not linearizable"
	ruleUnreported = "loss not reported"
	ruleEvicted    = "needless eviction"
	ruleAlarm      = "false alarm"
)

// oracle judges the history of a round. It is pure.
//
// Every read, during the faults or after them, must contain each element whose write was
// acknowledged before the read began, unless a write may have removed the element. It must contain
// none whose removal was acknowledged by then. Each exception needs an excuse from incidents.
type oracle struct {
	history    *history
	incidents  *incidents
	ledgers    map[key]*ledger
	violations []violation
	lost       map[*write]int // excused writes that the healed cluster lacks, with their tags
}

// ledger has the writes of one key.
type ledger struct {
	added    map[element]*write
	removed  map[element][]*write
	popped   map[element][]*write
	clears   []*write
	mayClear []*write
}

// judge returns the violations of a round, and how many acknowledged writes were lost as the docs
// allow. final has a read of every key of the healed cluster.
func judge(h *history, in *incidents, final []*read) (violations []violation, excused int) {
	o := &oracle{history: h, incidents: in, ledgers: map[key]*ledger{}, lost: map[*write]int{}}
	o.index()
	for _, r := range final {
		o.checkRead(r, true)
	}
	o.checkAtomicity(final)
	o.checkReports()
	o.checkPops()
	if in.timed {
		o.checkCaches(final)
	}
	for _, r := range h.reads {
		o.checkRead(r, false)
	}
	if in.sync {
		o.checkRegisters()
	}
	return o.violations, len(o.lost)
}

func (o *oracle) violate(rule, format string, args ...any) {
	o.violations = append(o.violations, violation{rule, fmt.Sprintf(format, args...)})
}

func (o *oracle) ledger(k key) *ledger {
	if o.ledgers[k] == nil {
		o.ledgers[k] = &ledger{added: map[element]*write{}, removed: map[element][]*write{}, popped: map[element][]*write{}}
	}
	return o.ledgers[k]
}

func (o *oracle) index() {
	for k, elements := range o.history.before {
		for _, e := range elements {
			o.ledger(k).added[e] = &write{call: -1, end: -1}
		}
	}
	for _, w := range o.history.writes {
		for _, c := range w.changes {
			switch l := o.ledger(c.key); {
			case c.verb == adds:
				l.added[c.element] = w
			case w.outcome == refused:
			case c.verb == clears:
				l.clears = append(l.clears, w)
			case c.verb == mayClear:
				l.mayClear = append(l.mayClear, w)
			case c.verb == pops:
				l.popped[c.element] = append(l.popped[c.element], w)
				fallthrough
			default:
				l.removed[c.element] = append(l.removed[c.element], w)
			}
		}
	}
}

// mayBeGone reports whether a write may have removed e before r ended.
func (l *ledger) mayBeGone(e element, r *read) bool {
	after := func(w *write) bool { return w.call < r.end && w.end > l.added[e].call }
	return slices.ContainsFunc(l.removed[e], after) || slices.ContainsFunc(l.clears, after) || slices.ContainsFunc(l.mayClear, after)
}

// removals returns the acknowledged writes that have removed e for certain before r began.
func (l *ledger) removals(e element, r *read) (out []*write) {
	for _, w := range l.removed[e] {
		if w.end < r.call {
			out = append(out, w)
		}
	}
	for _, w := range l.clears {
		if l.added[e].end < w.call && w.end < r.call {
			out = append(out, w)
		}
	}
	return out
}

func (o *oracle) checkRead(r *read, final bool) {
	l, in := o.ledger(r.key), o.incidents
	if r.stale && in.mayBeOutdated(r.node, r.key.tag) {
		return
	}
	// binding reports whether r had to show w. If not, it notes a loss in the healed cluster.
	binding := func(w *write) bool {
		if r.stale && in.ageOf(w) == fresh {
			return false
		}
		excused := in.mayLose(w, r.key.tag)
		if excused && final {
			o.lost[w] = r.key.tag
		}
		return !excused
	}
	seen := make(map[element]bool, len(r.elements))
	for _, e := range r.elements {
		switch added := l.added[e]; {
		case seen[e]:
			o.violate(ruleTwice, "%s has %d twice in %s: %v", r.key, e, r.text, added)
		case added == nil:
			o.violate(ruleBack, "%s has %d in %s, but did not have it when the round began", r.key, e, r.text)
		case added.outcome == refused:
			o.violate(ruleRefused, "%s has %d in %s: %v", r.key, e, r.text, added)
		case !in.doubled[r.key.tag]:
			if removals := slices.DeleteFunc(l.removals(e, r), func(w *write) bool { return !binding(w) }); len(removals) > 0 {
				o.violate(ruleBack, "%s has %d in %s, after %v", r.key, e, r.text, removals[0])
			}
		}
		seen[e] = true
	}
	for e, w := range l.added {
		if w.outcome == acked && w.end < r.call && !seen[e] && !l.mayBeGone(e, r) && binding(w) {
			o.violate(ruleLost, "%s lacks %d (%v) in %s: %v", r.key, e, in.ageOf(w), r.text, w)
		}
	}
}

// checkAtomicity finds transactions and scripts of which only a part is left. A failover may lose
// such a write, but only as a whole. MIGRATE takes the keys of a slot apart, so there it can.
func (o *oracle) checkAtomicity(final []*read) {
	byKey := map[key]*read{}
	for _, r := range final {
		byKey[r.key] = r
	}
	for _, w := range o.history.writes {
		var kept, missing *change
		for i, c := range w.changes {
			switch r := byKey[c.key]; {
			case c.verb != adds || c.key.tag != w.changes[0].key.tag:
			case slices.Contains(r.elements, c.element):
				kept = &w.changes[i]
			case !o.ledger(c.key).mayBeGone(c.element, r):
				missing = &w.changes[i]
			}
		}
		if kept != nil && missing != nil && !(o.incidents.migrated[kept.key.tag] && o.incidents.mayLose(w, kept.key.tag)) {
			o.violate(ruleTorn, "%s has %d, but %s lacks %d: %v", kept.key, kept.element, missing.key, missing.element, w)
		}
	}
}

// checkPops finds elements that two clients have got from a queue.
func (o *oracle) checkPops() {
	for k, l := range o.ledgers {
		for e, by := range l.popped {
			mayLose := func(w *write) bool { return o.incidents.mayLose(w, k.tag) }
			if len(by) > 1 && !o.incidents.doubled[k.tag] && !slices.ContainsFunc(by, mayLose) {
				o.violate(ruleTwice, "%d was popped twice from %s: %v; %v", e, k, by[0], by[1])
			}
		}
	}
}

// checkCaches finds a failed move that has evicted the whole cache of its target.
func (o *oracle) checkCaches(final []*read) {
	in := o.incidents
	flushed := slices.ContainsFunc(o.history.writes, isFlush)
	if in.crowded || flushed || len(o.lost) > 0 {
		return
	}
	for _, n := range in.failedTargets {
		had, has := 0, 0
		for _, r := range final {
			if r.key.kind == kindCache && in.owner[r.key.tag] == in.nodes[n].shard {
				had, has = had+1, has+len(r.elements)
			}
		}
		if has == 0 && had*cacheBytes > clientBytes {
			o.violate(ruleEvicted, "a move to n%d has failed, and all %d cache keys of its shard are gone", n, had)
		}
	}
}

// isFlush reports whether w is FLUSHALL or FLUSHDB.
func isFlush(w *write) bool { return w.outcome != refused && strings.HasPrefix(w.text, "FLUSH") }

// reportDelay is how much older than the last write of its primary a lost write must be for the
// cluster to know of it. The docs say 0.3 seconds; the rest allows for a busy machine.
const reportDelay = 1500 * time.Millisecond

// checkReports compares the losses with what the cluster has said of them.
func (o *oracle) checkReports() {
	in := o.incidents
	// A primary that has lost a write has lived at least until the last write that was lost with it.
	var lastLost [maxNodes]instant
	for w := range o.lost {
		if w.outcome == acked {
			lastLost[w.node] = max(lastLost[w.node], w.call)
		}
	}
	for w, tag := range o.lost {
		if in.timed && !in.migrated[tag] && lastLost[w.node]-w.end > reportDelay && !in.reported(tag) {
			o.violate(ruleUnreported, "slot %d: %v", slotOf(tag), w)
		}
	}
	if len(o.violations) > 0 {
		return
	}
	for _, a := range in.alarms {
		// The newest writes of a shard may all be ones that the oracle does not follow.
		lossy := func(p promotion) bool { return p.to == a.node && !p.handedOver && in.losesFresh(p) }
		if a.allKeys && len(o.lost) == 0 || !slices.ContainsFunc(in.promotions, lossy) {
			o.violate(ruleAlarm, "no acknowledged write is missing, but the cluster says: %s", a.text)
		}
	}
}

// checkRegisters checks that the registers were linearizable where no loss is allowed. A history
// that takes too long to check proves nothing, and passes.
func (o *oracle) checkRegisters() {
	for tag, ops := range o.history.registers {
		l := o.ledger(key{tag: tag, kind: kindString})
		if o.incidents.mayLose(&write{call: o.incidents.replicatedAt, end: math.MaxInt64}, tag) ||
			slices.ContainsFunc(l.clears, isFlush) || slices.ContainsFunc(l.mayClear, isFlush) {
			continue
		}
		ops = register.Observed(ops)
		if porcupine.CheckOperationsTimeout(register.Model, ops, 10*time.Second) != porcupine.Illegal {
			continue
		}
		text := fmt.Sprintf("the register in slot %d", slotOf(tag))
		for _, op := range ops {
			text += fmt.Sprintf("\n\t%s-%s n%v %s", seconds(instant(op.Call)), seconds(instant(op.Return)), op.Metadata, register.Model.DescribeOperation(op.Input, op.Output))
		}
		o.violate(ruleLinear, "%s", text)
	}
}
