package migration

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/command"
	"github.com/redwingdb/redwing/internal/engine"
	"github.com/redwingdb/redwing/internal/resp"
	"github.com/redwingdb/redwing/internal/slots"
	"github.com/redwingdb/redwing/internal/topology"
)

// replicaLagBytes is how far this shard's slowest replica may be behind before the source
// must wait. The replicas get all staged data too.
const replicaLagBytes = 16 << 20

// target drives a TargetJob. Its run goroutine owns the machine. Its receive goroutine
// reads the source's frames and stages their data.
type target struct {
	m         *Mover
	move      moveInfo
	tag       Tag
	name      string     // of the stage
	job       *TargetJob // owned by run
	peer      *peerConn
	events    chan TargetEventKind
	facts     latestFacts
	progress  *progress
	done      chan struct{} // closed when run has returned
	fullSyncs uint64        // Replicas.SyncsWithoutStages before the stage began
	room      roomGuard
	// committing: CommitMove may have been proposed. Guarded by m.mu.
	committing bool

	staged map[engine.ShardMask]int // owned by receive: bytes of records for each data shard

	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup
	busy   atomic.Bool // receive is applying data, so the source is not silent
	// watermark is CommitMove.Offset: just after the end of the log before the last Data frame.
	watermark atomic.Int64
	proposing atomic.Bool // a CommitMove is on its way
	selected  int         // owned by receive: the database of the next request
}

// errNoDatabase is the reason why this node, which has n databases, cannot take some slots.
func errNoDatabase(n int) error {
	return fmt.Errorf("this node has only %d (cluster-databases)", n)
}

func (t *target) factsIn(v *topology.View) Facts {
	f := t.move.factsIn(v)
	f.IsPrimary = t.m.primaryOf(v, t.move.target)
	if f.Outcome == JobCommitted && f.Tag == (Tag{}) {
		f.Tag = t.tag // forgotten by the log; a later attempt would have replaced this stage
	}
	return f
}

// Serve serves a connection of the protocol "move" that node peer has opened. It returns
// when the attempt has ended.
func (m *Mover) Serve(conn net.Conn, peer topology.NodeID) {
	done := make(chan struct{})
	if !m.spawn(func(ctx context.Context) {
		defer close(done)
		m.serve(ctx, conn, peer)
	}) {
		conn.Close()
		return
	}
	<-done
}

func (m *Mover) serve(ctx context.Context, conn net.Conn, peer topology.NodeID) {
	l := newPeerConn(conn, m.o.NodeTimeout())
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	defer stop()
	defer conn.Close()
	conn.SetReadDeadline(time.Now().Add(m.o.NodeTimeout()))
	kind, payload, err := l.in.next()
	if err != nil || kind != frameBegin {
		m.log.Debug("slot move refused: malformed first frame", zap.String("node", string(peer)), zap.Error(err))
		return
	}
	conn.SetReadDeadline(time.Time{})
	b, err := parseBegin(payload)
	var t *target
	if err == nil {
		t, err = m.admit(ctx, l, &b, peer)
	}
	if err != nil {
		l.send(frameRefuse, []byte(err.Error()))
		return
	}
	t.run()
}

// admit registers the attempt if the log says that it runs here.
func (m *Mover) admit(ctx context.Context, l *peerConn, b *begin, peer topology.NodeID) (*target, error) {
	v := m.o.Topology.View()
	if v.Index < b.Index {
		fresh, cancel := context.WithTimeout(ctx, m.o.NodeTimeout()/2)
		defer cancel()
		var err error
		if v, err = m.o.Topology.Fresh(fresh); err != nil {
			return nil, fmt.Errorf("index %d is not known here: %w", b.Index, err)
		}
	}
	mv := v.Move(b.Job)
	if mv == nil || !mv.IsOpen() || (Tag{mv.Job, mv.Attempt, mv.SourceTerm, mv.TargetTerm}) != b.tag() {
		return nil, fmt.Errorf("attempt %s is not open at index %d", b.tag(), v.Index)
	}
	if from := v.ShardByID(mv.Source); from == nil || from.Primary != peer {
		return nil, fmt.Errorf("%s is not the primary of the source", peer)
	}
	if !m.primaryOf(v, mv.Target) {
		return nil, errors.New("this node is not the primary of the target")
	}
	if n := m.o.Keyspace.Databases(); b.Databases > n {
		return nil, fmt.Errorf("the slots have keys in database %d: %w", b.Databases-1, errNoDatabase(n))
	}
	if err := m.checkRoom(mv, b.Bytes); err != nil {
		return nil, m.failJob(b.tag(), err)
	}
	if err := m.checkNoOwnKeys(v, mv); err != nil {
		return nil, m.failJob(b.tag(), err)
	}
	if err := (Readiness{Having: m.o.Replicas.Having(0)}).Check(v, b.Job); err != nil {
		return nil, err
	}
	t := &target{
		m: m, move: infoOf(mv), tag: b.tag(), peer: l,
		name: m.o.Staging.newName(b.TargetTerm),
		job:  NewTargetJob(m.times(), b.tag(), clock.Mono()), events: make(chan TargetEventKind, 64),
		facts: newLatestFacts(), done: make(chan struct{}), staged: map[engine.ShardMask]int{}, fullSyncs: m.o.Replicas.SyncsWithoutStages(),
		room: roomGuard{mayEvict: mv.Eviction},
	}
	t.progress = newProgress(RoleTarget, &t.move)
	t.progress.keysTotal.Store(b.Keys)
	t.progress.set(func(s *Status) { s.Peer, s.Attempt = peer, b.Attempt })
	t.ctx, t.cancel = context.WithCancel(ctx)
	if err := m.register(ctx, t); err != nil {
		t.cancel()
		return nil, err
	}
	return t, nil
}

// failJob proposes to end the job for good, because another attempt would copy everything again and
// fail again. It returns why, and does not wait for the log.
func (m *Mover) failJob(tag Tag, why error) error {
	m.spawn(func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, m.o.NodeTimeout())
		defer cancel()
		e := topology.AbortMove{Job: tag.Job, Attempt: tag.Attempt, Final: true, Reason: shortReason(why.Error())}
		e.Request, e.AtMillis = "refuse/"+tag.String(), clock.WallMillis()
		if _, err := m.o.Topology.Propose(ctx, e); err != nil && !topology.IsRefusal(err) {
			m.log.Warn("the outcome of a proposed abort is unknown", zap.String("job", tag.Job), zap.Error(err))
		}
	})
	return why
}

// register makes t the target of its job. It waits until the target of an older connection
// has ended.
func (m *Mover) register(ctx context.Context, t *target) error {
	patience, cancel := context.WithTimeout(ctx, m.o.NodeTimeout()/2)
	defer cancel()
	for {
		m.mu.Lock()
		if m.mu.paused {
			m.mu.Unlock()
			return errPaused
		}
		old := m.mu.targets[t.move.job]
		if old == nil {
			if len(m.mu.targets) >= maxTargets {
				m.mu.Unlock()
				return fmt.Errorf("%d slot moves come in already", maxTargets)
			}
			m.mu.targets[t.move.job] = t
			t.facts.put(t.factsIn(m.newestLocked()))
			m.mu.Unlock()
			return nil
		}
		m.mu.Unlock()
		// The source has opened a new connection, so it no longer uses the old one.
		old.peer.conn.Close()
		select {
		case <-old.done:
		case <-patience.Done():
			return fmt.Errorf("attempt %s is still being settled", old.tag)
		}
	}
}

// run owns the machine until the stage is attached or dropped.
func (t *target) run() {
	defer close(t.done)
	defer t.m.targetEnded(t)
	defer t.room.release()
	defer t.wg.Wait()
	defer t.cancel()
	defer t.peer.conn.Close()
	stage := t.m.newStager()
	if err := stage.run(firstSlot(&t.move.slots), subBegin, []byte(t.name), []byte(t.tag.String()), []byte(t.move.slots.String())); err != nil {
		t.peer.send(frameRefuse, []byte(err.Error()))
		return
	}
	if err := t.peer.send(frameAccept, []byte(t.name)); err != nil {
		t.post(TargetLost)
	}
	t.start(t.receive)
	t.start(func() error { return keepAlive(t.ctx, t.peer) })
	alarm := newDeadlineTimer()
	defer alarm.t.Stop()
	for t.job.State() != TargetDone {
		alarm.set(t.job.Deadline())
		select {
		case kind := <-t.events:
			t.step(stage, TargetEvent{Kind: kind})
		case <-t.facts.wake:
			f := t.facts.get()
			if f.Outcome != JobOpen {
				mv := t.m.o.Topology.View().Move(t.move.job)
				t.progress.set(func(s *Status) { s.end(f.Outcome, mv) })
			}
			t.step(stage, TargetEvent{Kind: TargetLogApplied, Facts: f})
		case <-alarm.t.C:
			kind := TargetTick
			if t.busy.Load() && t.job.State() == TargetStage {
				kind = TargetHeard
			}
			t.step(stage, TargetEvent{Kind: kind})
		case <-t.ctx.Done():
			return
		}
	}
}

func (t *target) start(f func() error) {
	t.wg.Add(1)
	go func() {
		defer t.wg.Done()
		if err := f(); err != nil && t.ctx.Err() == nil {
			t.progress.fail(err)
			t.post(TargetLost)
		}
	}()
}

func (t *target) post(kind TargetEventKind) {
	select {
	case t.events <- kind:
	case <-t.ctx.Done():
	}
}

func (t *target) step(stage *stager, ev TargetEvent) {
	was := t.job.State()
	acts := t.job.Step(clock.Mono(), ev)
	for len(acts) > 0 {
		a := acts[0]
		acts = acts[1:]
		if a == TargetDoAttach {
			t.m.attach(t.tag, t.name, t.m.o.Replicas.SyncsWithoutStages, t.fullSyncs)
			t.m.log.Info("slots moved to this node", zap.String("job", t.move.job), zap.Int("slots", t.move.slots.Len()))
			acts = append(acts, t.job.Step(clock.Mono(), TargetEvent{Kind: TargetAttached})...)
			continue
		}
		t.act(stage, a)
	}
	if now := t.job.State(); now != was {
		t.progress.set(func(s *Status) { s.Phase = now.String() })
		t.m.log.Debug("slot move", zap.String("job", t.move.job), zap.Stringer("from", was), zap.Stringer("state", now), zap.Uint64("attempt", t.tag.Attempt))
	}
}

func (t *target) act(stage *stager, a TargetAction) {
	switch a {
	case TargetDoConfirm:
		t.start(t.confirm)
	case TargetDoPropose:
		// From here on CommitMove may be applied at any moment.
		t.m.o.Staging.holdUndecided(t.name)
		t.propose()
	case TargetDoDrop:
		if err := stage.run(firstSlot(&t.move.slots), subDrop, []byte(t.name)); err != nil {
			t.m.log.Error("could not drop staged slots", zap.String("job", t.move.job), zap.Error(err))
		}
	case TargetDoServing:
		if err := t.peer.send(frameServing, nil); err != nil {
			t.m.log.Debug("could not tell the source that its slots are served", zap.String("job", t.move.job), zap.Error(err))
		}
	case TargetDoClose:
		t.peer.conn.Close()
		t.cancel()
	}
}

// propose proposes CommitMove. The result comes as a View. Only a refusal that the newest
// View does not explain is reported as an event.
func (t *target) propose() {
	if !t.proposing.CompareAndSwap(false, true) {
		return
	}
	t.start(func() error {
		defer t.proposing.Store(false)
		ctx, cancel := context.WithTimeout(t.ctx, t.m.o.NodeTimeout())
		defer cancel()
		e := topology.CommitMove{Job: t.tag.Job, Attempt: t.tag.Attempt, SourceTerm: t.tag.SourceTerm, TargetTerm: t.tag.TargetTerm}
		if t.m.o.Topology.View().AtLeast(topology.Version2) {
			e.Offset = t.watermark.Load()
		}
		e.Request, e.AtMillis = "commit/"+t.tag.String(), clock.WallMillis()
		_, err := t.m.o.Topology.Propose(ctx, e)
		if err == nil {
			return nil
		}
		t.progress.fail(err)
		if !topology.IsRefusal(err) {
			return nil // outcome unknown: the machine proposes again until the log shows it
		}
		v, fresh := t.m.o.Topology.Fresh(ctx)
		if fresh != nil {
			return nil
		}
		f := t.factsIn(v)
		t.facts.put(f)
		if f.Outcome == JobOpen && f.Tag == t.tag && f.IsPrimary {
			t.post(TargetRefused)
		}
		return nil
	})
}

// receive stages what the source sends.
func (t *target) receive() error {
	stage := t.m.newStager()
	defer t.m.o.Keyspace.GiveBackAhead()
	parser := resp.Parser{MaxBulk: -1}
	applied := uint64(0)
	t.peer.in.progress = func() { t.post(TargetHeard) }
	for {
		kind, payload, err := t.peer.in.next()
		if err != nil {
			return fmt.Errorf("source gone: %w", err)
		}
		t.busy.Store(true)
		switch kind {
		case frameData:
			t.guardRoom()
			t.watermark.Store(t.m.o.Log.Offset() + 1)
			t.m.o.Log.CountUnlogged()
			if err := t.stageData(stage, &parser, payload); err != nil {
				return err
			}
			applied += uint64(len(payload))
			t.progress.bytes.Store(int64(applied))
			t.progress.acked.Store(clock.WallMillis())
			if err := t.checkRoom(); err != nil {
				return err
			}
			if err := t.waitForReplicas(); err != nil {
				return err
			}
			if err := t.peer.sendCount(frameAck, applied); err != nil {
				return err
			}
		case frameCopied:
			t.start(t.persist)
		case frameFence:
			hold, err := parseCount(payload)
			if err != nil {
				return err
			}
			if err := t.peer.sendCount(frameFenced, hold); err != nil {
				return err
			}
		case frameReady:
			final, err := parseCount(payload)
			if err != nil {
				return err
			}
			if final != applied {
				return fmt.Errorf("ready at byte %d, %d came: %w", final, applied, errFrame)
			}
			if err := t.checkRoom(); err != nil {
				return err
			}
			t.room.release()
			t.post(TargetReady)
		case framePing:
		default:
			return fmt.Errorf("kind %d from a source: %w", kind, errFrame)
		}
		t.busy.Store(false)
		t.post(TargetHeard)
	}
}

// stageData applies the requests of a Data frame. Only requests of this stage and SELECT are
// allowed.
func (t *target) stageData(stage *stager, parser *resp.Parser, payload []byte) error {
	for len(payload) > 0 {
		args, n, bad := parser.Next(payload)
		if bad != nil {
			return fmt.Errorf("%w: %w", bad, errFrame)
		}
		if n != 0 && len(args) == 2 && bytes.Equal(args[0], cmdSelect) {
			db, ok := command.ParseInt(args[1])
			if !ok || db < 0 || db >= int64(t.m.o.Keyspace.Databases()) {
				return fmt.Errorf("a key in database %.20q: %w", args[1], errNoDatabase(t.m.o.Keyspace.Databases()))
			}
			t.selected = int(db)
			payload = payload[n:]
			continue
		}
		if n == 0 || len(args) < 3 || !bytes.Equal(args[0], cmdStage) || string(args[2]) != t.name {
			return fmt.Errorf("not a request of stage %s: %w", t.name, errFrame)
		}
		request := payload[:n]
		payload = payload[n:]
		slot := firstSlot(&t.move.slots)
		if len(args) > 4 { // PUT and RUN
			if s, ok := parseSlot(args[3]); ok {
				slot = s
			}
		}
		switch {
		case bytes.Equal(args[1], subPut):
			for i := 5; i < len(args); i += 3 {
				if !continuesValue(args[i]) {
					t.progress.keysDone.Add(1)
				}
			}
			t.populateAhead(slot, n)
		case bytes.Equal(args[1], subRun), bytes.Equal(args[1], subFlush):
		default:
			return fmt.Errorf("%q from a source: %w", args[1], errFrame)
		}
		if err := stage.pass(t.selected, slot, args, request); err != nil {
			return err
		}
	}
	return nil
}

// aheadFrom is how much a data shard must have got before memory for more is prepared. A small move would
// not use it.
const aheadFrom = 1 << 20

// populateAhead prepares memory for the data shard of slot, which gets n more bytes.
func (t *target) populateAhead(slot slots.Slot, n int) {
	mask := t.m.o.Keyspace.Mask(slot)
	if t.staged[mask] += n; t.staged[mask] > aheadFrom {
		t.m.o.Keyspace.PopulateAhead(mask)
	}
}

// waitForReplicas waits while a replica of this shard is too far behind.
func (t *target) waitForReplicas() error {
	for t.m.o.Replicas.LagBytes() > replicaLagBytes {
		if err := clock.Sleep(t.ctx, 5*time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}
