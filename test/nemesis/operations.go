package nemesis

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"

	"github.com/redwingdb/redwing/internal/slots"
)

// operations are what an operator does. A move may be refused or fail. What would leave the cluster
// half changed is repeated until it succeeds, as the docs tell operators to do.
var operations = []*fault{
	{name: "MIGRATESLOTS", operation: 8, aims: aimsNowhere, begins: []moment{atOnce, committed, released}, strike: migrateSlots},
	{name: "clusterctl reshard", operation: 2, aims: aimsNowhere, begins: []moment{atOnce, committed, released}, strike: reshard},
	{name: "SETSLOT and MIGRATE", operation: 6, aims: aimsNowhere, strike: migrateKeys, exclusive: true},
	{name: "add-node", operation: 2, aims: aimsNowhere, begins: []moment{fullSync}, strike: addNode, membership: true},
	{name: "remove-node", operation: 2, strike: removeNode, membership: true, exclusive: true},
}

// excludes reports whether two operations may not be in one round.
func (f *fault) excludes(g *fault) bool {
	return f.exclusive && g.exclusive || f.membership && g.membership
}

// errSkipped is returned when the cluster has no node with which a step makes sense.
var errSkipped = errors.New("skipped")

// ends returns the present primaries of the route, and notes that data may pass between them.
func (a *act) ends() (v *view, from, to *node, err error) {
	v = a.latest()
	from, to = primaryOf(v, a.route.source), primaryOf(v, a.route.target)
	if from == nil || to == nil || from == to {
		return nil, nil, nil, errSkipped
	}
	a.record(func(in *incidents) { in.link(from.index, to.index) })
	return v, from, to, nil
}

// migrateSlots begins an atomic move of the blocks of slots around the tags of the route.
func migrateSlots(a *act, _ *node) error {
	v, from, to, err := a.ends()
	if err != nil {
		return err
	}
	var set slots.Set
	for _, tag := range a.route.tags {
		for slot := slots.Slot(tag * tagSlots); int(slot) < (tag+1)*tagSlots; slot++ {
			if v.slots[from].Has(slot) {
				set.Add(slot)
			}
		}
	}
	if set.Empty() {
		return errSkipped
	}
	a.record(func(*incidents) { a.lastMove = a.route })
	words := cmd("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE")
	for _, r := range set.Ranges() {
		words = append(words, cmd(int(r.From), int(r.To))...)
	}
	a.logf("slots %s from %v to %v", set.String(), from, to)
	_, err = from.ask(append(words, "NODE", v.id[to]))
	return err
}

func reshard(a *act, _ *node) error {
	v, from, to, err := a.ends()
	if err != nil {
		return err
	}
	n := min(len(a.route.tags)*tagSlots, v.slots[from].Len())
	a.logf("%d slots from %v to %v", n, from, to)
	return a.clusterctl(context.Background(), a.anyAwake(nil), cmd("reshard", "--yes", "--from", v.id[from], "--to", v.id[to], "--slots", n)...)
}

// anyAwake returns a member other than but, one that answers if there is one.
func (a *act) anyAwake(but *node) *node {
	others := slices.DeleteFunc(slices.Clone(a.latest().members), func(n *node) bool { return n == but })
	if awake := slices.DeleteFunc(slices.Clone(others), func(n *node) bool { return !n.awake() }); len(awake) > 0 {
		others = awake
	}
	return pick(a.rng, others)
}

// migrateKeys moves up to three slots key by key, as redis-cli does. The slots stay half moved for as
// long as the step lasts.
func migrateKeys(a *act, _ *node) error {
	if _, _, _, err := a.ends(); err != nil {
		return err
	}
	pause := sync.OnceFunc(a.hold)
	return each(a.route.tags[:min(3, len(a.route.tags))], func(tag int) error {
		a.record(func(in *incidents) { in.migrated[tag] = true })
		a.logf("slot %d begins to move", slotOf(tag))
		a.mustSucceed(func() error { return a.migrateSlot(tag, pause) })
		a.logf("slot %d has moved", slotOf(tag))
		return nil
	})
}

// migrateSlot moves the slot of a tag to the target of the route, from any state that an earlier
// attempt has left. It calls pause when some keys have moved.
func (a *act) migrateSlot(tag int, pause func()) error {
	v, slot := a.latest(), int(slotOf(tag))
	from, to := v.owner(tag), primaryOf(v, a.route.target)
	assign := cmd("CLUSTER", "SETSLOT", slot, "NODE", v.id[to])
	if from == to {
		_, err := to.ask(assign)
		return err
	}
	if _, err := to.ask(cmd("CLUSTER", "SETSLOT", slot, "IMPORTING", v.id[from])); err != nil {
		return err
	}
	if _, err := from.ask(cmd("CLUSTER", "SETSLOT", slot, "MIGRATING", v.id[to])); err != nil {
		return err
	}
	host, port, _ := net.SplitHostPort(to.announced)
	for db := 0; db < databases; {
		replies, err := from.ask(cmd("SELECT", db), cmd("CLUSTER", "GETKEYSINSLOT", slot, 10))
		if err != nil {
			return err
		}
		keys := cmd("KEYS")
		for _, k := range replies[1].Items {
			keys = append(keys, k.Text)
		}
		if len(keys) == 1 {
			db++
			continue
		}
		// MIGRATE never times out, and replaces only after BUSYKEY: a RESTORE that arrives late
		// must not overwrite later writes.
		migrate := cmd("MIGRATE", host, port, "", db, patience.Milliseconds())
		if _, err = from.ask(cmd("SELECT", db), slices.Concat(migrate, keys)); err != nil {
			a.record(func(in *incidents) { in.doubled[tag] = true })
			if strings.Contains(err.Error(), "BUSYKEY") {
				a.logf("slot %d: BUSYKEY, so MIGRATE replaces", slot)
				_, err = from.ask(cmd("SELECT", db), slices.Concat(migrate, cmd("REPLACE"), keys))
			}
		}
		if err != nil {
			return err
		}
		pause()
	}
	if _, err := to.ask(assign); err != nil {
		return err
	}
	_, err := from.ask(assign)
	return err
}

// addNode adds the spare node, mostly as a replica of the shard that has the fewest.
func addNode(a *act, _ *node) error {
	v := a.latest()
	i := slices.IndexFunc(a.nodes, func(n *node) bool { return v.primary[n] == nil })
	if i < 0 {
		return errSkipped
	}
	spare := a.nodes[i]
	spare.note(func(f *fate) { f.changed = true })
	var shard []*node
	if a.rng.IntN(4) > 0 {
		shard = v.copies(slices.MinFunc(v.primaries(), func(p, q *node) int { return len(v.copies(p)) - len(v.copies(q)) }))
		a.record(func(in *incidents) { in.link(spare.index, shard[0].index) })
	}
	a.logf("%v joins %v", spare, shard)
	a.mustSucceed(func() error {
		args := cmd("add-node", "--yes", spare.announced)
		if primary := primaryOf(a.latest(), shard); primary == spare {
			return nil
		} else if primary != nil {
			args = append(args, "--replica-of", primary.announced)
		}
		return a.clusterctl(context.Background(), a.anyAwake(spare), args...)
	})
	return nil
}

// removeNode removes a member, unless fewer than four nodes or two shards with slots would remain.
func removeNode(a *act, n *node) error {
	v := a.latest()
	others := slices.DeleteFunc(v.primaries(), func(p *node) bool { return p == v.primary[n] || v.slots[p].Empty() })
	if len(v.members) <= 4 || v.primary[n] == nil || len(others) == 0 || len(v.primaries()) <= 2 && v.primary[n] == n {
		return errSkipped
	}
	// If n is the primary by the time of the plan, its slots and replicas go to all other shards.
	for _, m := range v.copies(n) {
		m.note(func(f *fate) { f.changed = true })
	}
	a.record(func(in *incidents) {
		for _, p := range v.primaries() {
			in.link(n.index, p.index)
		}
		a.removed = n
	})
	a.mustSucceed(func() error {
		if a.latest().primary[n] == nil {
			return nil
		}
		return a.clusterctl(context.Background(), a.anyAwake(n), "remove-node", "--yes", v.id[n])
	})
	return nil
}

// mustSucceed repeats an operation. One that still fails long after the repair is a violation.
func (a *act) mustSucceed(f func() error) {
	last := ""
	err := await(func() error {
		err := f()
		if err != nil && err.Error() != last {
			last = err.Error()
			a.logf("%s: %v", a.fault.name, err)
		}
		return err
	})
	if err != nil {
		a.violate(ruleStuck, fmt.Errorf("%s cannot be finished: %w", a.fault.name, err))
	}
}
