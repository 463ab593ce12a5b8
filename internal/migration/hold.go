package migration

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/redwingdb/redwing/internal/engine"
	"github.com/redwingdb/redwing/internal/slots"
)

// Holds are the slots of this node on which commands must wait because of a slot move. The
// server calls Held before it locks the shards of a command, and again with the shards
// locked. The caller that sets a hold then locks and unlocks these shards (see
// sender.barrier). After that, no command that was admitted before the hold is still
// running.
//
// The zero value holds nothing.
type Holds struct {
	table atomic.Pointer[holdTable] // nil: nothing is held
	mu    struct {
		sync.Mutex
		holders   []holder
		throttles []throttle
		waiters   []holdWaiter // bounded by the number of connections: each waits once
	}
}

// holdTable is the union of all holds. It is immutable.
type holdTable struct {
	writes, all slots.Set  // all is part of writes
	undecided   slots.Set  // part of all
	staged      slots.Set  // part of all
	allSlots    slots.Hold // the strongest hold that is not of staged slots
	throttles   []throttle
}

// throttle holds writes on a set of slots while full returns true: back-pressure.
type throttle struct {
	name string
	set  slots.Set
	full func() bool // takes no lock except the effect log's
}

// holder is the hold of one side of a move, or of one caller of Raise.
type holder struct {
	name string
	set  slots.Set
	hold slots.Hold
	of   holdOf
}

// holdOf says what the slots of a hold are to this node.
type holdOf uint8

const (
	ownedSlots holdOf = iota
	// stagedSlots are not owned yet, or no longer. Commands that touch all slots need not wait for them.
	stagedSlots
	// undecidedSlots may change their owner at any moment, or have just done so. Neither the old
	// nor the new owner redirects clients before it is known who serves the slots: the other node
	// would send them back.
	undecidedSlots
	// proposedSlots are staged and undecided: their CommitMove is proposed.
	proposedSlots
)

type holdWaiter struct {
	slot     slots.Slot
	allSlots bool // waits for all slots
	wake     func()
}

// Held returns the hold on slot. While nothing is held it costs one atomic load.
func (h *Holds) Held(slot slots.Slot) slots.Hold {
	t := h.table.Load()
	level := t.level(slot)
	if t == nil || level != slots.HoldNone {
		return level
	}
	for i := range t.throttles {
		if p := &t.throttles[i]; p.set.Has(slot) && p.full() {
			return slots.HoldThrottled
		}
	}
	return slots.HoldNone
}

// HeldAny returns the strongest hold that applies to commands which touch all slots, such
// as FLUSHALL.
func (h *Holds) HeldAny() slots.Hold {
	return h.table.Load().allSlotsHold()
}

// Staged returns the slots that are staged, or nil if nothing is held. The set is immutable.
func (h *Holds) Staged() *slots.Set {
	if t := h.table.Load(); t != nil {
		return &t.staged
	}
	return nil
}

// AwaitHold calls wake once when the hold on slot may have become weaker, or at once if
// there is none. wake must not block. It may be called from any goroutine, and no lock of
// this package is held then.
func (h *Holds) AwaitHold(slot slots.Slot, wake func()) {
	h.mu.Lock()
	if h.Held(slot) == slots.HoldNone {
		h.mu.Unlock()
		wake()
		return
	}
	h.mu.waiters = append(h.mu.waiters, holdWaiter{slot: slot, wake: wake})
	h.mu.Unlock()
}

// AwaitAny is AwaitHold for commands that touch all slots: it calls wake when any hold
// became weaker, or at once if none applies to them.
func (h *Holds) AwaitAny(wake func()) {
	h.mu.Lock()
	if h.HeldAny() == slots.HoldNone {
		h.mu.Unlock()
		wake()
		return
	}
	h.mu.waiters = append(h.mu.waiters, holdWaiter{allSlots: true, wake: wake})
	h.mu.Unlock()
}

// Undecided reports whether a client has to wait before it is redirected to another owner of
// slot. AwaitHold tells when that has changed.
func (h *Holds) Undecided(slot slots.Slot) bool {
	t := h.table.Load()
	return t != nil && t.undecided.Has(slot)
}

// set sets the hold of name on exactly the slots of set, and wakes the commands that wait
// for a slot whose hold became weaker. HoldNone removes the hold.
func (h *Holds) set(name string, set *slots.Set, hold slots.Hold, of holdOf) {
	h.mu.Lock()
	h.setHolderLocked(holder{name, *set, hold, of})
	h.publishAndUnlock()
}

// setThrottle holds writes on set whenever full returns true. A nil set removes the
// throttle. When full returns false again, its owner calls wakeThrottled.
func (h *Holds) setThrottle(name string, set *slots.Set, full func() bool) {
	h.mu.Lock()
	h.mu.throttles = slices.DeleteFunc(slices.Clone(h.mu.throttles), func(p throttle) bool { return p.name == name })
	if set != nil {
		h.mu.throttles = append(h.mu.throttles, throttle{name, *set, full})
	}
	h.publishAndUnlock()
}

// wakeThrottled wakes the commands that wait for a slot of name's throttle. It costs one
// mutex if no command waits.
func (h *Holds) wakeThrottled(name string) {
	h.mu.Lock()
	at := slices.IndexFunc(h.mu.throttles, func(p throttle) bool { return p.name == name })
	if at < 0 || len(h.mu.waiters) == 0 {
		h.mu.Unlock()
		return
	}
	t := h.table.Load()
	h.wakeAndUnlock(func(w *holdWaiter) bool {
		return !w.allSlots && h.mu.throttles[at].set.Has(w.slot) && t.level(w.slot) == slots.HoldNone
	})
}

// publishAndUnlock publishes the new union of all holds and wakes the commands whose hold
// became weaker. REQUIRES: h.mu held.
func (h *Holds) publishAndUnlock() {
	before := h.table.Load()
	after := h.unionLocked()
	h.table.Store(after)
	h.wakeAndUnlock(func(w *holdWaiter) bool {
		if w.allSlots {
			return after.allSlotsHold() < before.allSlotsHold()
		}
		return after.level(w.slot) < before.level(w.slot) || before.throttled(w.slot) && !after.throttled(w.slot)
	})
}

// wakeAndUnlock removes the waiters for which the function returns true, unlocks h.mu and
// wakes them. REQUIRES: h.mu held.
func (h *Holds) wakeAndUnlock(which func(w *holdWaiter) bool) {
	var woken []holdWaiter
	kept := h.mu.waiters[:0]
	for i := range h.mu.waiters {
		if w := h.mu.waiters[i]; which(&w) {
			woken = append(woken, w)
		} else {
			kept = append(kept, w)
		}
	}
	clear(h.mu.waiters[len(kept):])
	h.mu.waiters = kept
	h.mu.Unlock()
	for _, w := range woken {
		w.wake()
	}
}

// setHolderLocked adds, replaces or removes a hold. REQUIRES: h.mu held.
func (h *Holds) setHolderLocked(p holder) {
	at := slices.IndexFunc(h.mu.holders, func(o holder) bool { return o.name == p.name })
	switch gone := p.hold == slots.HoldNone || p.set.Empty(); {
	case at < 0 && gone:
	case at < 0:
		h.mu.holders = append(h.mu.holders, p)
	case gone:
		h.mu.holders = slices.Delete(h.mu.holders, at, at+1)
	default:
		h.mu.holders[at] = p
	}
}

// unionLocked REQUIRES: h.mu held.
func (h *Holds) unionLocked() *holdTable {
	if len(h.mu.holders)+len(h.mu.throttles) == 0 {
		return nil
	}
	t := &holdTable{throttles: h.mu.throttles}
	for i := range h.mu.holders {
		p := &h.mu.holders[i]
		t.writes.Union(&p.set)
		if p.hold == slots.HoldAll {
			t.all.Union(&p.set)
			if p.of == undecidedSlots || p.of == proposedSlots {
				t.undecided.Union(&p.set)
			}
			if p.of == stagedSlots || p.of == proposedSlots {
				t.staged.Union(&p.set)
			}
		}
		if p.of != stagedSlots {
			t.allSlots = max(t.allSlots, p.hold)
		}
	}
	return t
}

func (t *holdTable) throttled(slot slots.Slot) bool {
	return t != nil && slices.ContainsFunc(t.throttles, func(p throttle) bool { return p.set.Has(slot) })
}

func (t *holdTable) allSlotsHold() slots.Hold {
	if t == nil {
		return slots.HoldNone
	}
	return t.allSlots
}

func (t *holdTable) level(slot slots.Slot) slots.Hold {
	switch {
	case t == nil || !t.writes.Has(slot):
		return slots.HoldNone
	case t.all.Has(slot):
		return slots.HoldAll
	}
	return slots.HoldWrites
}

// Set holds the slots of set for another reason than a slot move. Commands that were admitted
// before may still run. A name has one hold; Lower ends it.
func (h *Holds) Set(name string, set *slots.Set, hold slots.Hold) { h.set(name, set, hold, ownedSlots) }

// Raise is Set that returns when no command that was admitted before the hold still runs on the
// slots.
func (h *Holds) Raise(name string, set *slots.Set, hold slots.Hold, ks *engine.Keyspace) {
	h.Set(name, set, hold)
	var mask engine.ShardMask
	for slot := range set.Each() {
		mask |= ks.Mask(slot)
	}
	ks.Lock(mask)
	ks.Unlock(mask)
}

// Undecide makes the hold of name one of slots that change their owner now: clients are not redirected either.
func (h *Holds) Undecide(name string, set *slots.Set) {
	h.set(name, set, slots.HoldAll, undecidedSlots)
}

// Lower ends the hold of name and wakes the commands that waited for it.
func (h *Holds) Lower(name string) { h.set(name, &slots.Set{}, slots.HoldNone, ownedSlots) }
