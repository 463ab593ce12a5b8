package shutdown

import (
	"context"
	"os"
	"syscall"
	"time"

	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/clock"
)

// lookEvery is how often the offsets of the replicas are checked during a wait.
const lookEvery = 5 * time.Millisecond

// run is the state of Run, which only its goroutine uses.
type run struct {
	machine
	s        *Shutdown
	offset   int64 // replicas must have everything before it
	asked    bool  // the replicas were asked for their offsets
	stuck    bool  // the wait for a script has been logged
	requests []request
	aborts   []chan bool
	ctx      context.Context // of leaving
	cancel   context.CancelFunc
	done     chan error // result of leaving
}

// Run returns when the node is to end and everything is prepared for that: nil if stop has
// ended or a client or signal has asked for it, or why a part of the node has failed, which
// ends ctx. signals may be nil.
func (s *Shutdown) Run(ctx, stop context.Context, signals <-chan os.Signal) error {
	r := run{s: s, done: make(chan error, 1)}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	defer r.cancel()
	log := s.o.Logger
	failed, stopped := ctx.Done(), stop.Done()
	for r.state != over {
		var look <-chan time.Time
		if r.state == waiting {
			look = time.After(lookEvery)
		}
		select {
		case <-failed:
			failed = nil
			log.Error("stopping after a failure", zap.Error(context.Cause(ctx)))
			r.start(Mode{Force: true, Now: true})
			r.force(true)
		case <-stopped:
			stopped = nil
			r.start(Mode{Force: true})
			r.force(false)
		case sig := <-signals:
			if sig == syscall.SIGHUP {
				s.o.Reopen()
				log.Info("SIGHUP: the log file is reopened if it was renamed, and certificates are read again")
				continue
			}
			if isLeaving := r.state == leaving; r.signal(sig == os.Interrupt) {
				log.Warn("stopping immediately")
				if r.cancel(); isLeaving {
					<-r.done
				}
				return ErrInterrupted
			}
			r.start(s.o.SignalMode(sig))
		case q := <-s.requests:
			r.requests = append(r.requests, q)
			r.start(q.mode)
		case <-s.draining:
			s.draining, r.offset = nil, s.o.Node.Offset()
			r.answerAborts()
		case done := <-s.aborts:
			r.aborts = append(r.aborts, done)
			r.answerAborts()
		case err := <-r.done:
			if !r.left(err) {
				log.Error("shutdown cancelled", zap.Error(err))
				r.resume(err)
				r.answerAborts()
			}
		case <-look:
		}
		r.look()
	}
	return context.Cause(ctx)
}

// start begins a shutdown unless one is under way. From here on no client writes.
func (r *run) start(mode Mode) {
	o := &r.s.o
	if !r.begin(clock.Mono(), mode, o.Limit()) {
		if !r.s.Drained() && o.Node.ScriptStuck() && r.mayCrash(mode) {
			r.mode = mode
		}
		return
	}
	r.s.setBegun(true)
	o.Logger.Info("shutting down")
	r.offset, r.asked, r.stuck = o.Node.Offset(), false, false
	drained := make(chan struct{})
	r.s.draining = drained
	go func() { // Run waits for it, or the process exits
		defer close(drained)
		o.Node.PauseWrites(true)
	}()
}

// A script that has written can be neither undone nor ended: a save, the append-only file and the replicas
// would get half of it. While it runs, none of its effects are in the log. So the one way past a script
// that does not end is to exit as in a crash, without a save or a handover.

// mayCrash reports whether mode lets the node exit past a stuck script.
func (r *run) mayCrash(mode Mode) bool {
	o := &r.s.o
	switch {
	case mode.Force, o.Shard != nil && o.Node.HasSuccessors() && !mode.Now:
		return true
	case mode.Safe && o.Shard != nil && o.Shard.OwnsSlots():
		return false
	}
	return !o.Node.NeedsSave(mode)
}

// skipsScript reports whether the shutdown goes on although writes have not drained.
func (r *run) skipsScript() bool {
	if !r.s.o.Node.ScriptStuck() {
		return false
	}
	may := r.mayCrash(r.mode)
	if !may && !r.stuck {
		r.stuck = true
		r.s.o.Logger.Warn("waiting for a script that has written; SHUTDOWN NOSAVE exits without its writes and without a save")
	}
	return may
}

// resume lets clients write again and answers every Ask with the reason.
func (r *run) resume(why error) {
	r.s.until.Store(0)
	r.s.setBegun(false)
	r.s.o.Node.PauseWrites(false)
	for _, q := range r.requests {
		q.failed <- why
	}
	r.requests = nil
}

// answerAborts gives up a shutdown that waits, and answers every Abort. While writes drain or the
// node is leaving they go on waiting.
func (r *run) answerAborts() {
	if r.state >= leaving || len(r.aborts) == 0 || !r.s.Drained() {
		return
	}
	aborted := r.abort()
	if aborted {
		r.s.o.Logger.Info("shutdown aborted")
		r.resume(errAborted)
	}
	for _, done := range r.aborts {
		done <- aborted
	}
	r.aborts = nil
}

// look checks how far the replicas are, and makes the node leave if the wait is over.
func (r *run) look() {
	if r.state != waiting || !r.s.Drained() && !r.skipsScript() {
		return
	}
	s, node, log := r.s, r.s.o.Node, r.s.o.Logger
	lagging := node.Lagging(r.offset)
	if r.machine.leave(clock.Mono(), len(lagging) == 0) {
		s.until.Store(0)
		for _, l := range lagging {
			log.Warn("replica does not have all data", zap.String("addr", l.Addr), zap.Int64("lag_bytes", l.LagBytes))
		}
		if !s.Drained() {
			r.left(nil)
			return
		}
		mode := r.mode
		go func() { r.done <- s.leave(r.ctx, mode) }() // Run waits for it
		return
	}
	if !r.asked {
		log.Info("waiting for replicas before exit", zap.Int("replicas", len(lagging)))
		s.until.Store(r.until)
		// Only once: the request is a part of the stream, and a successor that lacks a later one would
		// seem to have lost writes.
		node.AskReplicas()
		r.asked = true
	}
}
