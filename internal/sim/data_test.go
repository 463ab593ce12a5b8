package sim

import (
	"context"
	"slices"

	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/disk/disktest"
	"github.com/redwingdb/redwing/internal/failover"
	"github.com/redwingdb/redwing/internal/replication/insync"
	"github.com/redwingdb/redwing/internal/replication/runs"
	"github.com/redwingdb/redwing/internal/topology"
)

// This file is a model of a node's data: its role, the writes of clients, its files and its shutdown. It
// follows internal/member and internal/node.

// persistence is the kind of files from which the nodes of a world start.
type persistence uint8

const (
	noFiles    persistence = iota
	rdb                    // RDB files, with save points
	appendOnly             // append-only files, with appendfsync always
)

// folder is what a node has on its disk.
type folder struct {
	data      keyspace
	watermark *failover.Watermark
	lineage   *disktest.FS // of package runs
	full      bool         // every write fails
	wipedAt   int64        // when the files were last lost; 0: never
}

// dataSide is the data side of one run of a node.
type dataSide struct {
	keyspace
	loaded  bool
	writes  int64 // Keyspace.Writes
	history *runs.History

	// as a primary
	primaryTerm uint64 // in which it has taken over; 0: it is no primary
	takeOverAt  int64  // when the old stream will be drained; 0: it is not being drained
	machine     *insync.Machine
	confirmed   insync.Confirmed
	pending     []*effect     // writes that wait for their replies
	outcomes    []func() bool // outcomes of proposals, which wait for the View
	leaving     topology.Member
	links       []*link
	backlogFrom int64
	fullSyncs   int
	sources     []*source
	targets     []*target

	// as a replica
	upstream *link
	incoming *fullSync
	dropped  *keyspace // the data before a full sync that is not complete; nil: the data are whole

	sampler    failover.Sampler
	stated     *failover.Watermark
	nextSample int64
	evidence

	logging   bool      // the append-only file is complete, and gets every effect
	saving    *keyspace // the snapshot of the running save; a rewrite has one, too
	savedAt   int64     // when it will end
	saveSoon  bool
	saves     int // begun
	lastSaved int // the number of the last save that has succeeded
	shutdown  *shutdown
}

func (p *proc) member() topology.Member { return topology.Member{Node: p.n.id, Run: p.run} }

// seedData gives every part one write, which all copies of its shard have in their files.
func (w *world) seedData() {
	for i := range w.truth.Shards {
		s := &w.truth.Shards[i]
		var k keyspace
		for part := range parts {
			if owns(s, part) {
				w.acked[part] = &write{n: 1}
				k.apply(&effect{k.last, failover.Position{Term: s.Term, Offset: k.last.position().Offset + 1}, effectWrite, part, w.acked[part], nil})
			}
		}
		w.shards[s.ID] = &shardLedger{history: k.last}
		for _, id := range s.Copies() {
			n := w.find(id)
			n.folder = folder{data: k, lineage: disktest.New("/cluster")}
			n.p.load()
			n.p.linkedTerm, n.p.linkedAt = s.Term, n.p.now()
			if w.files == noFiles {
				n.folder.data = keyspace{}
			}
		}
	}
}

// load ends the loading of the files.
func (p *proc) load() {
	w, d, f := p.n.w, p.data, &p.n.folder
	d.loaded, d.keyspace, d.stated = true, f.data, f.watermark
	d.logging = w.files == appendOnly && f.data.last != nil
	d.backlogFrom = d.last.position().Offset
	d.sampler = failover.NewSampler(d.last.position(), 0, f.watermark)
	p.changed()
	var err error
	if d.history, err = runs.Open(f.lineage, "/cluster", p.run, zap.NewNop()); err == nil {
		err = d.history.Loaded(d.logging)
	}
	if err != nil {
		panic(err)
	}
}

// continues returns the runs whose places in the in-sync set this run may keep.
func (p *proc) continues() []topology.RunID {
	if p.n.w.bugs.falseContinues {
		return p.n.earlierRuns[max(0, len(p.n.earlierRuns)-64):]
	}
	return p.data.history.Continues(context.Background())
}

// dataProgress is what this copy reports.
func (p *proc) dataProgress() failover.Progress {
	d := p.data
	if !d.loaded {
		return failover.Progress{Loading: true}
	}
	age := p.now() - p.linkedAt
	if p.linkedTerm == 0 {
		age = clock.Never
	}
	return failover.Progress{
		Term: p.term, Offset: p.offset, LinkedTerm: p.linkedTerm, LinkAgeNanos: age,
		FullSync: d.dropped != nil, NoKeys: d.count() == 0, Watermark: d.stated,
	}
}

// tickData runs the data side of one tick.
func (p *proc) tickData() {
	d := p.data
	if !d.loaded {
		if p.now() < p.loadedAt {
			return
		}
		p.load()
	}
	d.outcomes = slices.DeleteFunc(d.outcomes, func(hear func() bool) bool { return hear() })
	p.assumeRole()
	p.tickMoves()
	p.serve()
	p.stepInSync()
	p.tickFiles()
	if p.now() >= d.nextSample {
		d.nextSample = p.now() + 100*ms
		p.sample()
		p.cron()
	}
	p.tickShutdown()
}

// assumeRole takes the role that the View gives to this run.
func (p *proc) assumeRole() {
	w, d := p.n.w, p.data
	s := p.n.view.ShardOf(p.n.id)
	if d.primaryTerm != s.Term {
		d.primaryTerm, d.pending, d.links = 0, nil, nil
	}
	switch {
	case s.Primary != p.n.id:
		d.takeOverAt = 0
		p.follow(s)
	case s.PrimaryRun != p.run:
		p.unlink()
	case d.primaryTerm != 0:
	case d.takeOverAt == 0:
		d.takeOverAt = p.now() + w.between(0, 50*ms)
	case p.now() >= d.takeOverAt:
		p.unlink()
		if d.dropped == nil || w.bugs.noDecline || !p.holder.Decline(p.now(), s.Term) {
			p.takeOver(s)
		}
	}
}

func (p *proc) takeOver(s *topology.Shard) {
	w, d := p.n.w, p.data
	w.logf("node %d takes over term %d at %v", p.n.i, s.Term, d.last.position())
	d.sampler.TakeOver(d.last.position())
	d.primaryTerm, d.takeOverAt, d.dropped, p.linkedTerm = s.Term, 0, nil, s.Term
	d.evidence = evidence{}
	w.checkTakeOver(p, s)
	p.emit(effect{kind: effectPing})
	p.stepInSync()
	p.sample()
}

// emit appends an effect to the stream of this primary.
func (p *proc) emit(e effect) *effect {
	d := p.data
	e.prev, e.at = d.last, failover.Position{Term: d.primaryTerm, Offset: p.offset + 1}
	p.applyEffect(&e)
	p.n.w.noteEffect(p, &e)
	return &e
}

func (p *proc) applyEffect(e *effect) {
	d := p.data
	d.apply(e)
	switch e.kind {
	case effectWrite:
		d.writes++
	case effectAttach, effectResend, effectLeave:
		d.saveSoon = true
	}
	p.changed()
	if d.logging = d.logging && !p.n.folder.full; d.logging {
		p.n.folder.data = d.keyspace
	}
}

// changed must be called after each change of the keyspace.
func (p *proc) changed() {
	d := p.data
	p.term, p.offset = d.last.position().Term, d.last.position().Offset
	for part, st := range d.stages {
		if st != nil && d.staged[part].count() > st.heldBy[p.n].count() {
			st.heldBy[p.n] = d.staged[part]
		}
	}
}

// hasFile reports whether this copy has the append-only file that its settings promise, if any.
func (p *proc) hasFile() bool { return p.n.w.files != appendOnly || p.data.logging }

// durable returns the offset that this copy may acknowledge.
func (p *proc) durable() int64 {
	if p.data.history.DiskOnly() && !p.data.logging {
		return min(p.offset, p.n.folder.data.last.position().Offset)
	}
	return p.offset
}

// serve lets a client write to a primary.
func (p *proc) serve() {
	w, d := p.n.w, p.data
	s := p.serving()
	if s == nil || d.primaryTerm != s.Term {
		return
	}
	w.checkServing(p, s)
	part := w.rng.IntN(parts)
	if !w.chance(w.writePercent) || !owns(s, part) || p.held(part) || d.shutdown != nil || d.confirmed.Refuse ||
		!p.hasFile() && !w.bugs.volatileCounts {
		return
	}
	w.checkWrite(p, s, part)
	had := p.hasFile()
	e := p.emit(effect{kind: effectWrite, part: part, keys: &write{d.keys[part], d.keys[part].count() + 1}})
	switch {
	case had && !p.hasFile(): // the disk has failed, and the client gets an error
	case w.sync:
		d.pending = append(d.pending, e)
	default:
		w.acknowledge(p, e)
	}
}

// stepInSync runs the machine of package insync and answers the writes that it confirms.
func (p *proc) stepInSync() {
	w, d := p.n.w, p.data
	if !w.sync {
		return
	}
	s := p.n.view.ShardOf(p.n.id)
	inSync := s.IsInSync(p.n.id, p.run) && w.files == appendOnly
	if !inSync || d.logging || d.history.DiskOnly() {
		d.history.Update(inSync, p.offset, p.durable())
	}
	copies := make([]insync.Copy, 0, 3)
	for _, l := range p.openLinks() {
		copies = append(copies, l.Copy)
	}
	var proposal *insync.Proposal
	if d.confirmed, proposal = d.machine.Step(p.now(), p.n.view, p.durable(), copies); proposal != nil {
		p.proposeInSync(proposal)
	}
	if len(d.pending) == 0 {
		return
	}
	if p.serving() == nil && !w.bugs.lateReply {
		d.pending = nil // their clients get errors
	}
	for confirmed := p.confirmedOffset(copies); len(d.pending) > 0 && d.pending[0].at.Offset <= confirmed; d.pending = d.pending[1:] {
		w.acknowledge(p, d.pending[0])
	}
}

// isConfirmed reports whether no synchronous reply would wait for offset.
func (p *proc) isConfirmed(offset int64) bool {
	return !p.n.w.sync || p.data.confirmed.Term == p.data.primaryTerm && p.data.confirmed.Offset >= offset
}

// confirmedOffset returns the offset that the primary considers confirmed: the machine's,
// unless a bug is planted.
func (p *proc) confirmedOffset(copies []insync.Copy) int64 {
	w, d := p.n.w, p.data
	if !w.bugs.viewOnly && !w.bugs.majority && !w.bugs.leavingOut {
		return d.confirmed.Offset
	}
	set := p.n.view.ShardOf(p.n.id).InSync
	if !w.bugs.viewOnly && slices.ContainsFunc(copies, func(c insync.Copy) bool { return !slices.Contains(set, c.Member) }) {
		return d.confirmed.Offset // the copy may be joining, which is the other bug
	}
	acked := []int64{p.offset}
	for _, m := range set {
		if m == p.member() || w.bugs.leavingOut && m == d.leaving {
			continue
		}
		acked = append(acked, 0)
		if i := slices.IndexFunc(copies, func(c insync.Copy) bool { return c.Member == m && !c.Volatile }); i >= 0 {
			acked[len(acked)-1] = copies[i].Offset
		}
	}
	slices.Sort(acked)
	if w.bugs.majority {
		return max(d.confirmed.Offset, acked[(len(acked)-1)/2])
	}
	return max(d.confirmed.Offset, acked[0])
}

// proposeInSync sends a change of the in-sync set to the leader. The answer may be lost.
func (p *proc) proposeInSync(x *insync.Proposal) {
	w := p.n.w
	if e, ok := x.Entry.(topology.ShrinkInSync); ok {
		p.data.leaving = e.Member
	}
	p.forward(x.Entry, func(index uint64, err error) {
		p.data.outcomes = append(p.data.outcomes, func() bool {
			if p.n.view.Index < index {
				return false
			}
			p.data.machine.Proposed(p.now(), x.N, err)
			return true
		})
	})
	w.after(second, func() { p.enter(func() { p.data.machine.Proposed(p.now(), x.N, errUnknown) }) })
}

// sample updates the Watermarks.
func (p *proc) sample() {
	d, f := p.data, &p.n.folder
	d.sampler.Sample(d.last.position(), d.writes)
	if d.primaryTerm == 0 {
		return
	}
	acked, confirmed := d.sampler.Positions(func(int64) bool { return true }, p.isConfirmed)
	noKeys := d.count() == 0 && d.staged == [parts]*write{}
	d.stated = &failover.Watermark{Term: d.primaryTerm, Position: confirmed, NoKeys: noKeys}
	if !f.full {
		f.watermark = &failover.Watermark{Term: d.primaryTerm, Position: acked, NoKeys: noKeys}
	}
	p.noteSample()
}

// cron is a primary's periodic work: pings in the stream, and the number of keys in the log.
func (p *proc) cron() {
	w, d := p.n.w, p.data
	if d.primaryTerm == 0 {
		return
	}
	if w.chance(20) {
		p.emit(effect{kind: effectPing})
	}
	if s := p.n.view.ShardOf(p.n.id); d.count() > 2*s.Keys {
		p.forward(topology.NoteKeys{Shard: s.ID, Term: d.primaryTerm, Keys: d.count()}, nil)
	}
}

// tickFiles begins and ends saves, and the rewrite that completes an append-only file.
func (p *proc) tickFiles() {
	w, d, f := p.n.w, p.data, &p.n.folder
	switch {
	case d.saving != nil && p.now() < d.savedAt:
	case d.saving != nil && f.full:
		d.saving = nil
	case d.saving != nil && w.files == rdb:
		f.data, d.saving, d.lastSaved = *d.saving, nil, d.saves
		w.logf("node %d has saved %v", p.n.i, f.data.last.position())
	case d.saving != nil:
		f.data, d.saving, d.logging = d.keyspace, nil, true
		w.logf("node %d has a complete file", p.n.i)
	case d.dropped != nil:
	case !p.hasFile(), w.files == rdb && d.shutdown == nil && (d.saveSoon || w.rng.IntN(400) == 0):
		p.beginSave()
	}
}

func (p *proc) beginSave() {
	w, d := p.n.w, p.data
	p.sample()
	snapshot := d.keyspace
	d.saving, d.savedAt, d.saveSoon = &snapshot, p.now()+w.duration(), false
	d.saves++
}

// duration returns how long a save, a rewrite or a transfer of all keys takes.
func (w *world) duration() int64 {
	if w.chance(25) {
		return w.between(200*ms, 1200*ms)
	}
	return w.between(10*ms, 100*ms)
}

// shutdown is an orderly stop. Each step ends when its condition holds, or at until.
type shutdown struct {
	term     uint64 // in which the node was the primary when it began; 0: none
	step     shutdownStep
	until    int64
	released bool
}

type shutdownStep uint8

const (
	awaitReplicas shutdownStep = iota
	awaitSuccessor
	awaitCommits
	awaitSave
	exited // with all data in its file
)

const shutdownTimeout = second

// beginShutdown pauses writes and moves.
func (p *proc) beginShutdown() {
	if d := p.data; !p.dead && d.loaded && d.shutdown == nil {
		p.n.w.logf("node %d shuts down", p.n.i)
		d.shutdown = &shutdown{term: d.primaryTerm, until: p.now() + shutdownTimeout}
	}
}

func (p *proc) tickShutdown() {
	w, d, x := p.n.w, p.data, p.data.shutdown
	if x == nil {
		return
	}
	next := func(done bool) bool {
		if done = done || p.now() >= x.until; done {
			x.step, x.until = x.step+1, p.now()+shutdownTimeout
		}
		return done
	}
	switch x.step {
	case awaitReplicas:
		online := len(p.having(0))
		if next(online == 0 || len(p.having(p.offset)) > 0) && online > 0 {
			s := p.n.view.ShardOf(p.n.id)
			x.released = true
			p.holder.Release(p.now(), failover.Released{Shard: s.ID, Term: s.Term, Offset: p.offset, Leaving: true})
		}
	case awaitSuccessor:
		next(!x.released || d.primaryTerm == 0)
	case awaitCommits:
		settled := w.bugs.commitInShutdown || !slices.ContainsFunc(d.targets, func(t *target) bool { return t.committing })
		if next(settled) && w.files == rdb && d.dropped == nil {
			p.beginSave()
		}
	case awaitSave:
		if w.files == rdb && d.saving != nil {
			return
		}
		saved := w.files == rdb && d.lastSaved == d.saves || d.logging
		if !saved && w.files != noFiles && d.dropped == nil && !x.released {
			w.logf("node %d cannot save, and goes on", p.n.i)
			d.shutdown = nil
			return
		}
		p.sample()
		if saved && d.dropped == nil {
			x.step = exited
		}
		w.crash(p)
		w.checkShutdown(w.truth.ShardOf(p.n.id))
	}
}
