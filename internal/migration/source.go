package migration

import (
	"context"
	"sync/atomic"

	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/slots"
	"github.com/redwingdb/redwing/internal/topology"
)

// source drives a SourceJob. Its run goroutine owns the machine and sets the holds. One
// sourceConn at a time does the work of a connection and reports events.
type source struct {
	m         *Mover
	move      moveInfo
	job       *SourceJob // owned by run
	events    chan holdEvent
	facts     latestFacts
	progress  *progress
	proposing atomic.Bool // an AbortMove is on its way

	conn    *sourceConn // owned by run; nil between connections
	holdSeq uint64      // owned by run: number of the current hold
	heldAt  int64       // owned by run: when all commands were held
}

// holdEvent is an event with the number of its hold (SourceFenced, SourceSealed).
type holdEvent struct {
	SourceEvent
	hold uint64
}

func newSource(m *Mover, mv *topology.Move) *source {
	s := &source{
		m: m, move: infoOf(mv), job: NewSourceJob(m.times()),
		events: make(chan holdEvent, 64), facts: newLatestFacts(),
	}
	s.progress = newProgress(RoleSource, &s.move)
	return s
}

func (s *source) factsIn(v *topology.View) Facts {
	f := s.move.factsIn(v)
	f.IsPrimary = s.m.primaryOf(v, s.move.source)
	return f
}

func (s *source) holderName() string { return "source " + s.move.job }

// run owns the machine until the job no longer needs this node.
func (s *source) run(ctx context.Context) {
	defer s.m.sourceEnded(s)
	defer s.closeConn()
	alarm := newDeadlineTimer()
	defer alarm.t.Stop()
	for s.job.State() != SourceDone {
		alarm.set(s.job.Deadline())
		select {
		case in := <-s.events:
			if (in.Kind == SourceFenced || in.Kind == SourceSealed) && in.hold != s.holdSeq {
				in.Kind = SourceHeard // of a hold that has ended
			}
			s.step(ctx, in.SourceEvent)
		case <-s.facts.wake:
			f := s.facts.get()
			s.recordEnd(f)
			s.step(ctx, SourceEvent{Kind: SourceLogApplied, Facts: f})
		case <-alarm.t.C:
			s.step(ctx, SourceEvent{Kind: SourceTick})
		case <-ctx.Done():
			return
		}
	}
}

// recordEnd records the outcome of an ended job.
func (s *source) recordEnd(f Facts) {
	if f.Outcome == JobOpen {
		return
	}
	mv := s.m.o.Topology.View().Move(s.move.job)
	s.progress.set(func(st *Status) { st.end(f.Outcome, mv) })
}

func (st *Status) end(o Outcome, mv *topology.Move) {
	if st.EndedMillis != 0 {
		return
	}
	st.EndedMillis = clock.WallMillis()
	switch {
	case o == JobCommitted:
		st.Outcome, st.Message = "success", ""
	case mv != nil && mv.Reason == "cancelled":
		st.Outcome, st.Message = "cancelled", mv.Reason
	case mv != nil:
		st.Outcome, st.Message = "failed", mv.Reason
	default:
		st.Outcome = "failed"
	}
}

func (s *source) step(ctx context.Context, ev SourceEvent) {
	was := s.job.State()
	for _, a := range s.job.Step(clock.Mono(), ev) {
		s.act(ctx, a)
	}
	if now := s.job.State(); now != was {
		s.progress.set(func(st *Status) { st.Phase, st.Attempt = now.String(), s.job.Tag().Attempt })
		s.progress.holds.Store(int64(s.job.Holds))
		s.m.log.Debug("slot move", zap.String("job", s.move.job), zap.Stringer("from", was), zap.Stringer("state", now), zap.Uint64("attempt", s.job.Tag().Attempt))
	}
}

func (s *source) act(ctx context.Context, a SourceAction) {
	switch a.Kind {
	case SourceDoDial:
		s.closeConn()
		s.conn = newSourceConn(s, ctx, a.Conn, a.Tag)
		s.progress.connections.Add(1)
		s.conn.start(s.conn.connect)
	case SourceDoCopy:
		s.conn.start(s.conn.send)
		s.conn.start(s.conn.throttleWriters)
	case SourceDoHold:
		s.holdSeq++
		s.m.o.Holds.set(s.holderName(), &s.move.slots, slots.HoldWrites, ownedSlots)
		s.conn.command(senderCommand{kind: senderDrain, hold: s.holdSeq, until: s.job.HoldUntil()})
	case SourceDoSeal:
		s.heldAt = clock.Mono()
		s.m.o.Holds.set(s.holderName(), &s.move.slots, slots.HoldAll, undecidedSlots)
		s.conn.command(senderCommand{kind: senderSeal, hold: s.holdSeq, until: s.job.HoldUntil()})
	case SourceDoReady:
		s.conn.command(senderCommand{kind: senderReady})
	case SourceDoRelease:
		s.holdSeq++
		s.m.o.Holds.set(s.holderName(), &s.move.slots, slots.HoldNone, ownedSlots)
		if s.heldAt != 0 {
			s.progress.heldMicros.Store((clock.Mono() - s.heldAt) / 1000)
			s.heldAt = 0
		}
	case SourceDoAbort:
		s.proposeAbort(a.Tag)
	case SourceDoClose:
		s.closeConn()
	case SourceDoDropSlots:
		// Not LeftSlots: the version may have been raised since a commit in version 1.
		s.m.dropMovedSlots(&s.move.slots, (*topology.View).MovedAway)
		s.m.log.Info("slots moved away", zap.String("job", s.move.job), zap.Int("slots", s.move.slots.Len()))
	}
}

func (s *source) closeConn() {
	if s.conn != nil {
		s.conn.close()
		s.conn = nil
	}
}

// proposeAbort proposes to end the attempt. The result comes as a View.
func (s *source) proposeAbort(tag Tag) {
	if !s.proposing.CompareAndSwap(false, true) {
		return
	}
	started := s.m.spawn(func(ctx context.Context) {
		defer s.proposing.Store(false)
		ctx, cancel := context.WithTimeout(ctx, s.m.o.NodeTimeout())
		defer cancel()
		e := topology.AbortMove{Job: tag.Job, Attempt: tag.Attempt, Reason: shortReason(s.progress.status().Message)}
		e.Request, e.AtMillis = "abort/"+tag.String(), clock.WallMillis()
		_, err := s.m.o.Topology.Propose(ctx, e)
		if topology.IsRefusal(err) {
			// The attempt has ended in another way that this node has not seen yet.
			_, err = s.m.o.Topology.Fresh(ctx)
		}
		if err != nil {
			s.m.log.Warn("outcome of a proposed abort is unknown", zap.String("job", tag.Job), zap.Error(err))
		}
	})
	if !started {
		s.proposing.Store(false)
	}
}

// shortReason shortens the reason of an AbortMove to maxReason bytes.
func shortReason(why string) string { return why[:min(len(why), maxReason)] }

const maxReason = 256
