package sim

import (
	"slices"
	"strconv"
	"time"

	"github.com/redwingdb/redwing/internal/migration"
	"github.com/redwingdb/redwing/internal/topology"
)

// This file drives the machines of package migration, as its source, target and sweep do.

// source is the source's side of a job.
type source struct {
	p    *proc
	id   string
	part int
	job  *migration.SourceJob
	conn *moveConn

	following bool   // the snapshot is sent
	sent      *write // the keys as far as they are sent
	holding   bool
	holds     int
	fenceAt   int64 // the offset that must be confirmed before the fence is sent; 0: none is due
}

// target is the target's side of an attempt.
type target struct {
	p     *proc
	job   *migration.TargetJob
	stage *stage
	conn  *moveConn

	fullSyncs  int    // without stages, before the stage began
	returning  bool   // the part has been in this shard before
	await      func() // is called at each tick while the attempt waits for files and replicas
	caughtUpAt int64  // when it will lack few enough effects for a hold
	committing bool
	lateness   int64 // of its proposals
	watermark  int64
}

// moveConn is a connection from a source to a target. Frames arrive in order, or never again.
type moveConn struct {
	id      uint64
	source  *source
	peer    *proc
	target  *target
	stalled bool
	arrival int64 // of the last frame
}

func (c *moveConn) send(from, to *proc, do func()) {
	w := from.n.w
	if c.stalled = c.stalled || w.cut[[2]int{from.n.i, to.n.i}]; c.stalled {
		return
	}
	c.arrival = max(c.arrival, w.now+min(w.delay(), w.delay()))
	w.at(c.arrival, func() { to.enter(do) })
}

func (c *moveConn) toSource(do func(*source)) {
	c.send(c.peer, c.source.p, func() {
		if c.source.conn == c {
			do(c.source)
		}
	})
}

func (c *moveConn) tellSource(kind migration.SourceEventKind) {
	c.toSource(func(s *source) { s.tell(kind) })
}

func (c *moveConn) toTarget(do func(*target)) {
	c.send(c.source.p, c.peer, func() {
		if t := c.target; t != nil && t.job.State() == migration.TargetStage && t.p.data.primaryTerm == t.stage.tag.TargetTerm {
			t.tell(migration.TargetHeard)
			do(t)
		}
	})
}

// beginMove orders a move of a random part, as an operator does.
func (w *world) beginMove() {
	part, to, l := w.rng.IntN(parts), &w.truth.Shards[w.rng.IntN(len(w.truth.Shards))], w.leader()
	for i := range w.truth.Shards {
		if from := &w.truth.Shards[i]; l != nil && from != to && owns(from, part) && w.truth.MoveOn(firstSlot(part)) == nil {
			w.jobs++
			job := "part" + strconv.Itoa(part) + "-" + strconv.Itoa(w.jobs)
			l.forward(topology.BeginMove{Job: job, Source: from.ID, Target: to.ID, Slots: slotsOf(part)}, nil)
		}
	}
}

func partOf(mv *topology.Move) (part int) {
	for !mv.Slots.Has(firstSlot(part)) {
		part++
	}
	return part
}

func (w *world) moveTimes() migration.Times {
	return migration.DefaultTimes(time.Duration(w.timing.NodeTimeout))
}

func (p *proc) facts(job string) migration.Facts {
	f := migration.FactsOf(p.n.view.Move(job))
	f.IsPrimary = p.n.view.IsPrimary(p.n.id, p.run)
	return f
}

// held reports whether commands on part wait.
func (p *proc) held(part int) bool {
	return p.data.stages[part] != nil || slices.ContainsFunc(p.data.sources, func(s *source) bool { return s.part == part && s.holding })
}

func (p *proc) tickMoves() {
	d, v := p.data, p.n.view
	for _, t := range d.targets {
		t.tick()
	}
	d.targets = slices.DeleteFunc(d.targets, func(t *target) bool { return t.job.State() == migration.TargetDone })
	for _, s := range d.sources {
		s.tick()
	}
	d.sources = slices.DeleteFunc(d.sources, func(s *source) bool { return s.job.State() == migration.SourceDone })
	if d.primaryTerm == 0 {
		return
	}
	shard := v.ShardOf(p.n.id)
	p.sweep(shard)
	for i := range v.Moves {
		if mv := &v.Moves[i]; mv.IsOpen() && mv.Source == shard.ID && !slices.ContainsFunc(d.sources, func(s *source) bool { return s.id == mv.Job }) {
			d.sources = append(d.sources, &source{p: p, id: mv.Job, part: partOf(mv), job: migration.NewSourceJob(p.n.w.moveTimes())})
		}
	}
}

// sweep resolves the stages of former primaries, and drops the keys of parts that have left.
func (p *proc) sweep(shard *topology.Shard) {
	d, v := p.data, p.n.view
	for part, st := range d.stages {
		switch {
		case st == nil || slices.ContainsFunc(d.targets, func(t *target) bool { return t.stage == st }):
		case st.won(v) && d.staged[part] != nil && owns(shard, part):
			p.emit(effect{kind: effectResend, part: part, keys: d.staged[part]})
		default:
			p.emit(effect{kind: effectDrop, part: part, stage: st})
		}
	}
	for part, keys := range d.keys {
		if keys != nil && !owns(shard, part) && !p.isSource(part) && !p.n.w.bugs.noSweep {
			p.dropIfLeft(part)
		}
	}
}

func (p *proc) isSource(part int) bool {
	return slices.ContainsFunc(p.data.sources, func(s *source) bool { return s.part == part })
}

func (p *proc) hasLeft(part int) bool {
	left := p.n.view.LeftSlots(p.n.view.ShardOf(p.n.id))
	return left.Has(firstSlot(part))
}

func (p *proc) dropIfLeft(part int) {
	if p.data.primaryTerm != 0 && p.hasLeft(part) {
		p.emit(effect{kind: effectLeave, part: part})
	}
}

func (s *source) tick() {
	p := s.p
	s.step(migration.SourceEvent{Kind: migration.SourceLogApplied, Facts: p.facts(s.id)})
	s.step(migration.SourceEvent{Kind: migration.SourceTick})
	c := s.conn
	switch {
	case c == nil:
	case c.peer.dead && !c.stalled:
		s.tell(migration.SourceLost)
	case s.following:
		s.sendKeys(p.data.keys[s.part])
		s.fence()
		fallthrough
	default:
		if p.n.w.chance(10) {
			c.toTarget(func(*target) {})
		}
	}
}

func (s *source) sendKeys(keys *write) {
	if keys != s.sent {
		s.sent = keys
		s.conn.toTarget(func(t *target) { t.put(keys) })
	}
}

// fence sends the fence of a hold, once no reply waits for its confirmation.
func (s *source) fence() {
	if s.fenceAt == 0 || !s.p.isConfirmed(s.fenceAt) {
		return
	}
	c, hold := s.conn, s.holds
	s.fenceAt = 0
	c.toTarget(func(*target) {
		c.toSource(func(*source) {
			if s.holds == hold {
				s.tell(migration.SourceFenced)
			}
		})
	})
}

// tell passes an event of the current connection.
func (s *source) tell(kind migration.SourceEventKind) {
	if s.conn != nil {
		s.step(migration.SourceEvent{Kind: kind, Conn: s.conn.id})
	}
}

func (s *source) step(ev migration.SourceEvent) {
	p := s.p
	w := p.n.w
	for _, a := range s.job.Step(p.now(), ev) {
		switch c := s.conn; a.Kind {
		case migration.SourceDoDial:
			v := p.n.view
			c := &moveConn{id: a.Conn, source: s, peer: w.find(v.ShardByID(v.Move(s.id).Target).Primary).p}
			s.conn = c
			c.send(p, c.peer, func() { c.peer.admit(c, a.Tag) })
		case migration.SourceDoCopy:
			snapshot := p.data.keys[s.part]
			c.target.stage.snapshot = snapshot
			w.after(w.duration(), func() {
				p.enter(func() {
					if s.conn == c {
						s.sendKeys(snapshot)
						s.following = true
						c.toTarget((*target).persist)
					}
				})
			})
		case migration.SourceDoHold:
			s.holding, s.fenceAt = true, p.offset
		case migration.SourceDoSeal:
			s.tell(migration.SourceSealed)
		case migration.SourceDoReady:
			c.toTarget(func(t *target) { t.tell(migration.TargetReady) })
		case migration.SourceDoRelease:
			s.holding, s.fenceAt = false, 0
			s.holds++
		case migration.SourceDoAbort:
			p.forward(topology.AbortMove{Job: s.id, Attempt: a.Tag.Attempt}, nil)
		case migration.SourceDoClose:
			if c != nil {
				c.toTarget(func(t *target) { t.tell(migration.TargetLost) })
			}
			s.conn, s.following, s.sent = nil, false, nil
		case migration.SourceDoDropSlots:
			p.dropIfLeft(s.part)
		}
	}
}

// admit begins an attempt on the target's primary, or refuses it.
func (p *proc) admit(c *moveConn, tag migration.Tag) {
	w, d, v := p.n.w, p.data, p.n.view
	mv := v.Move(tag.Job)
	if mv == nil || p.facts(tag.Job) != (migration.Facts{Tag: tag, IsPrimary: true}) || d.primaryTerm != tag.TargetTerm ||
		(migration.Readiness{Having: p.having(0), Paused: p.movesPaused()}).Check(v, tag.Job) != nil {
		c.tellSource(migration.SourceLost)
		return
	}
	for _, old := range d.targets {
		if old.stage.part != partOf(mv) {
			continue
		}
		if old.tell(migration.TargetLost); old.job.State() != migration.TargetDone {
			c.tellSource(migration.SourceLost)
			return
		}
	}
	st := &stage{tag: tag, part: partOf(mv), begun: w.now, heldBy: map[*node]*write{}}
	c.target = &target{
		p: p, job: migration.NewTargetJob(w.moveTimes(), tag, p.now()), stage: st, conn: c, fullSyncs: d.fullSyncs, returning: p.hasLeft(st.part),
	}
	d.targets = append(d.targets, c.target)
	w.logf("node %d admits %s", p.n.i, tag)
	p.emit(effect{kind: effectBegin, part: st.part, stage: st})
	c.tellSource(migration.SourceAccepted)
}

func (p *proc) movesPaused() bool { return p.data.shutdown != nil && !p.n.w.bugs.commitInShutdown }

func (t *target) put(keys *write) {
	t.watermark = t.p.emit(effect{kind: effectPut, part: t.stage.part, keys: keys, stage: t.stage}).at.Offset
}

func (t *target) tick() {
	c := t.conn
	f := t.p.facts(t.stage.tag.Job)
	f.IsPrimary = t.p.data.primaryTerm == t.stage.tag.TargetTerm // in a later term the sweep resolves the stage
	t.step(migration.TargetEvent{Kind: migration.TargetLogApplied, Facts: f})
	t.tell(migration.TargetTick)
	switch {
	case t.job.State() == migration.TargetDone:
	case c.source.p.dead && !c.stalled && t.job.State() == migration.TargetStage:
		t.tell(migration.TargetLost)
	case t.await != nil:
		t.await()
		fallthrough
	default:
		if !t.p.n.w.chance(40) {
			break
		}
		if t.p.now() < t.caughtUpAt {
			c.tellSource(migration.SourceHeard)
		} else {
			c.tellSource(migration.SourceCaughtUp)
		}
	}
}

// persist tells the source when the files and the replicas have its snapshot.
func (t *target) persist() {
	p := t.p
	w, d := p.n.w, p.data
	mustSave := w.files == rdb && (d.staged[t.stage.part] != nil || t.returning) && !w.bugs.unsavedMove
	d.saveSoon = d.saveSoon || mustSave
	before := d.saves
	t.await = func() {
		switch {
		case p.n.folder.full && w.files != noFiles:
			t.await = nil
			p.forward(topology.AbortMove{Job: t.stage.tag.Job, Attempt: t.stage.tag.Attempt, Final: true}, nil)
			t.tell(migration.TargetLost)
		case p.hasFile() && (!mustSave || d.lastSaved > before):
			w.aim(p, 30, faultShutdown)
			t.caughtUpAt = p.now() + w.duration()
			t.awaitReplicas(func() { t.conn.tellSource(migration.SourceCopied) }, migration.TargetLost)
		}
	}
}

// awaitReplicas waits until the linked replicas have all effects so far. Then the product's Readiness decides
// between ready and the event failed.
func (t *target) awaitReplicas(ready func(), failed migration.TargetEventKind) {
	p := t.p
	offset, until := p.offset, p.now()+2*p.n.w.timing.NodeTimeout
	t.await = func() {
		r := migration.Readiness{Having: p.having(offset), Resynced: p.data.fullSyncs != t.fullSyncs, Paused: p.movesPaused()}
		confirmed := p.isConfirmed(offset) && len(r.Having) == len(p.having(0))
		if !confirmed && p.now() < until {
			return
		}
		if t.await = nil; confirmed && r.Check(p.n.view, t.stage.tag.Job) == nil {
			ready()
		} else {
			t.tell(failed)
		}
	}
}

func (t *target) tell(kind migration.TargetEventKind) { t.step(migration.TargetEvent{Kind: kind}) }

func (t *target) step(ev migration.TargetEvent) {
	p, st := t.p, t.stage
	w := p.n.w
	for _, a := range t.job.Step(p.now(), ev) {
		switch a {
		case migration.TargetDoConfirm:
			if !p.hasFile() {
				t.tell(migration.TargetUnconfirmed)
				break
			}
			t.awaitReplicas(func() {
				t.committing, t.lateness, w.proposed[st.tag] = true, w.lateness(p), st
				t.tell(migration.TargetConfirmed)
			}, migration.TargetUnconfirmed)
		case migration.TargetDoPropose:
			e := topology.CommitMove{Job: st.tag.Job, Attempt: st.tag.Attempt, SourceTerm: st.tag.SourceTerm, TargetTerm: st.tag.TargetTerm}
			e.Request, e.Offset = "commit/"+st.tag.String(), t.watermark
			switch {
			case w.bugs.bareCommit:
				e.Offset = 0
			case w.bugs.lateWatermark:
				e.Offset = p.offset
			}
			w.after(t.lateness, func() { p.forward(e, nil) })
		case migration.TargetDoAttach:
			if p.data.fullSyncs != t.fullSyncs {
				p.emit(effect{kind: effectResend, part: st.part, keys: p.data.staged[st.part]})
			} else {
				p.emit(effect{kind: effectAttach, part: st.part, stage: st})
			}
			t.tell(migration.TargetAttached)
		case migration.TargetDoDrop:
			if p.data.primaryTerm != 0 {
				p.emit(effect{kind: effectDrop, part: st.part, stage: st})
			}
		case migration.TargetDoServing:
			t.conn.tellSource(migration.SourceServing)
		case migration.TargetDoClose:
			t.conn.tellSource(migration.SourceLost)
		}
	}
}
