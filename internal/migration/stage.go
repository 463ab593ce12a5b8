package migration

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/redwingdb/redwing/internal/command"
	"github.com/redwingdb/redwing/internal/engine"
	"github.com/redwingdb/redwing/internal/slots"
)

// ErrNoStage is returned for data of a tag that has no stage here, or of a slot outside of
// it.
var ErrNoStage = errors.New("migration: no such stage")

// Staging owns the staged slots of a node, in the keyspace's hidden databases. The target's
// primary stages what the source sends, and its replicas get the same through its effect
// log. Staged slots are invisible and never expire; each belongs to one tag. Only the
// commands of Specs change them, so all copies of a shard agree.
type Staging struct {
	ks    *engine.Keyspace
	holds *Holds
	table atomic.Pointer[command.Table]
	// lastName counts the stages that this process has named as a primary. No other run has
	// the same term as primary, so term and count make a unique name.
	lastName atomic.Uint64
	changed  chan struct{} // capacity 1: there is a new stage, or slots have departed
	saveSoon func()
	departed departed

	mu struct {
		sync.Mutex
		stages map[string]*stage // by name; bounded, since their slots are disjoint
	}
}

// stage is the staged data of one connection. Staging.mu guards its fields.
type stage struct {
	tag       Tag
	name      string    // "targetTerm.number": short, since every staged effect contains it
	slots     slots.Set // not yet attached
	described bool      // a snapshot contains the stage
}

// NewStaging returns the staging area of ks, in which nothing is staged yet. saveSoon is called, with
// shards locked, when the RDB file is outdated because slots have come or gone. It must not block.
func NewStaging(ks *engine.Keyspace, holds *Holds, saveSoon func()) *Staging {
	s := &Staging{ks: ks, holds: holds, saveSoon: saveSoon, changed: make(chan struct{}, 1), departed: departed{holds: holds}}
	s.mu.stages = map[string]*stage{}
	return s
}

// Bind sets the table of all commands. That table contains Specs, so it is made later.
func (s *Staging) Bind(t *command.Table) { s.table.Store(t) }

// newName returns a name for a stage that this run makes as primary of term.
func (s *Staging) newName(term uint64) string {
	return fmt.Sprintf("%d.%d", term, s.lastName.Add(1))
}

// Busy reports whether there is a stage.
func (s *Staging) Busy() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.mu.stages) > 0
}

// Describe returns the stages for a snapshot, one line "name tag slots" for each. REQUIRES: all
// shards locked.
func (s *Staging) Describe() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	var lines []string
	for _, st := range s.mu.stages {
		st.described = true
		lines = append(lines, fmt.Sprintf("%s %s %s", st.name, st.tag, &st.slots))
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

// Restore opens the stages that Describe has returned, after their keys were loaded from the
// snapshot. REQUIRES: there is no stage.
func (s *Staging) Restore(stages string) error {
	for line := range strings.Lines(stages) {
		name, rest, _ := strings.Cut(line, " ")
		tagText, ranges, _ := strings.Cut(rest, " ")
		tag, ok := ParseTag(tagText)
		set, err := slots.ParseSet(ranges)
		if !ok || err != nil || set.Empty() {
			return fmt.Errorf("migration: %.200q describes no stage", line)
		}
		s.open(stage{tag: tag, name: name, described: true}, &set)
	}
	return nil
}

// Reset drops all stages. A node calls it when a full sync replaces its whole data. REQUIRES: no shard locked.
func (s *Staging) Reset() {
	s.departed.release()
	for _, st := range s.all() {
		s.ks.Lock(s.mask(&st.slots))
		s.drop(st.name)
		s.ks.Unlock(s.mask(&st.slots))
	}
}

// all returns a copy of every stage.
func (s *Staging) all() []stage {
	s.mu.Lock()
	defer s.mu.Unlock()
	out := make([]stage, 0, len(s.mu.stages))
	for _, st := range s.mu.stages {
		out = append(out, *st)
	}
	return out
}

// remaining returns the slots of a stage that are not yet attached.
func (s *Staging) remaining(name string) (slots.Set, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if st := s.mu.stages[name]; st != nil {
		return st.slots, true
	}
	return slots.Set{}, false
}

// has reports whether the stage called name contains slot. Attached slots are no longer in
// it.
func (s *Staging) has(name []byte, slot slots.Slot) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	st := s.mu.stages[string(name)]
	return st != nil && st.slots.Has(slot)
}

// mask returns the data shards of set.
func (s *Staging) mask(set *slots.Set) engine.ShardMask { return shardMask(s.ks, set) }

func shardMask(ks *engine.Keyspace, set *slots.Set) (m engine.ShardMask) {
	all := ks.AllShards()
	for slot := range set.Each() {
		if m |= ks.Mask(slot); m == all {
			break
		}
	}
	return m
}

// byShard calls visit with the slots of set, one data shard at a time.
func byShard(ks *engine.Keyspace, set *slots.Set, visit func(m engine.ShardMask, part *slots.Set)) {
	parts := make(map[engine.ShardMask]*slots.Set)
	for slot := range set.Each() {
		m := ks.Mask(slot)
		if parts[m] == nil {
			parts[m] = &slots.Set{}
		}
		parts[m].Add(slot)
	}
	for i := range ks.NumShards() {
		if part := parts[1<<i]; part != nil {
			visit(1<<i, part)
		}
	}
}

// begin opens an empty stage for tag, or adds to it. Slots of set leave their former
// stages, whose connections have ended. REQUIRES: the shards of set locked.
func (s *Staging) begin(tag Tag, name string, set *slots.Set) {
	s.empty(set)
	s.open(stage{tag: tag, name: name}, set)
}

// noteChange makes the mover sweep.
func (s *Staging) noteChange() {
	select {
	case s.changed <- struct{}{}:
	default:
	}
}

// open adds set to the stage with the name of fresh, which becomes that stage if there is none.
func (s *Staging) open(fresh stage, set *slots.Set) {
	name := fresh.name
	s.mu.Lock()
	var shrunk []stage
	for _, st := range s.mu.stages {
		if st.name == name || !st.slots.Intersects(set) {
			continue
		}
		st.slots.Subtract(set)
		shrunk = append(shrunk, *st)
		if st.slots.Empty() {
			delete(s.mu.stages, st.name)
		}
	}
	st := s.mu.stages[name]
	if st == nil {
		st = &fresh
		s.mu.stages[name] = st
		s.noteChange()
	}
	st.slots.Union(set)
	now := st.slots
	s.mu.Unlock()
	s.holds.set(stageHolder(name), &now, slots.HoldAll, stagedSlots)
	for i := range shrunk {
		s.holds.set(stageHolder(shrunk[i].name), &shrunk[i].slots, slots.HoldAll, stagedSlots)
	}
}

// attach moves the staged slots of set into the node's keyspace and ends their hold. It
// ignores slots that are not in the stage. REQUIRES: the shards of set locked.
func (s *Staging) attach(name string, set *slots.Set) (attached slots.Set) {
	s.mu.Lock()
	st := s.mu.stages[name]
	if st == nil {
		s.mu.Unlock()
		return attached
	}
	attached = st.slots
	attached.Intersect(set)
	s.mu.Unlock()
	for slot := range attached.Each() {
		s.ks.NoteMoved(int64(s.ks.SlotStaged(slot) + s.ks.SlotKeys(slot)))
		s.ks.AttachStaged(slot)
	}
	s.removeSlots(name, &attached)
	s.saveSoon()
	return attached
}

// leave drops the keys of slots that have left the shard. REQUIRES: the shards of set locked.
func (s *Staging) leave(set *slots.Set) {
	for slot := range set.Each() {
		s.ks.NoteMoved(int64(s.ks.SlotKeys(slot)))
		s.ks.DropSlot(slot)
	}
	s.saveSoon()
}

// releaseEmpty removes those slots of set from the stage that have no staged keys.
// REQUIRES: no shard locked.
func (s *Staging) releaseEmpty(name string, set *slots.Set) {
	byShard(s.ks, set, func(m engine.ShardMask, part *slots.Set) {
		s.ks.Lock(m)
		defer s.ks.Unlock(m)
		for slot := range part.Each() {
			if s.ks.SlotStaged(slot) != 0 {
				part.Remove(slot)
			}
		}
		s.removeSlots(name, part)
	})
}

// dropSlots deletes some slots of a stage, with their data. REQUIRES: no shard locked.
func (s *Staging) dropSlots(name string, set *slots.Set) {
	byShard(s.ks, set, func(m engine.ShardMask, part *slots.Set) {
		s.ks.Lock(m)
		defer s.ks.Unlock(m)
		staged, _ := s.remaining(name)
		part.Intersect(&staged)
		s.empty(part)
		s.removeSlots(name, part)
	})
}

// drop deletes a stage and its data. REQUIRES: the shards of its slots locked.
func (s *Staging) drop(name string) {
	set, _ := s.remaining(name)
	s.empty(&set)
	s.removeSlots(name, &set)
}

// empty deletes the staged data of set. REQUIRES: its shards locked.
func (s *Staging) empty(set *slots.Set) {
	for slot := range set.Each() {
		s.ks.DropStaged(slot)
	}
}

// removeSlots removes slots from a stage and ends their hold.
func (s *Staging) removeSlots(name string, gone *slots.Set) {
	s.mu.Lock()
	st := s.mu.stages[name]
	if st == nil {
		s.mu.Unlock()
		return
	}
	st.slots.Subtract(gone)
	rest, described := st.slots, st.described
	if rest.Empty() {
		delete(s.mu.stages, name)
	}
	s.mu.Unlock()
	if rest.Empty() && described {
		s.ks.NoteMoved(1) // the file may still have the stage
		s.saveSoon()
	}
	s.holds.set(stageHolder(name), &rest, slots.HoldAll, stagedSlots)
}

// holdUndecided makes the hold of a stage apply to all clients, those that would be redirected and
// those whose commands touch all slots too. From then on the slots may become this node's own at
// any moment.
func (s *Staging) holdUndecided(name string) {
	if set, ok := s.remaining(name); ok {
		s.holds.set(stageHolder(name), &set, slots.HoldAll, proposedSlots)
	}
}

func stageHolder(name string) string { return "stage " + name }

// checkInvariants is for tests: stages are disjoint, held, and contain all staged keys.
func (s *Staging) checkInvariants() error {
	s.ks.Lock(s.ks.AllShards())
	defer s.ks.Unlock(s.ks.AllShards())
	var union slots.Set
	for _, st := range s.all() {
		if st.slots.Intersects(&union) {
			return fmt.Errorf("stage %s overlaps another", st.name)
		}
		if st.slots.Empty() {
			return fmt.Errorf("stage %s is empty", st.name)
		}
		union.Union(&st.slots)
	}
	for slot := range slots.Slot(slots.Count) {
		n := s.ks.SlotStaged(slot)
		if n != 0 && !union.Has(slot) {
			return fmt.Errorf("%d keys staged in slot %d under no tag", n, slot)
		}
		if union.Has(slot) && s.holds.Held(slot) != slots.HoldAll {
			return fmt.Errorf("staged slot %d is not held", slot)
		}
	}
	return nil
}
