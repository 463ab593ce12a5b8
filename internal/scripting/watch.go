package scripting

import (
	"slices"
	"time"

	"github.com/redwingdb/redwing/internal/command"
	"github.com/redwingdb/redwing/internal/engine"
	"github.com/redwingdb/redwing/internal/resp"
)

const (
	// turnTime is after which time a run makes way for the other connections of its event loop.
	turnTime = 2 * time.Millisecond
	// lookTime is how often the watcher looks while all runs are short. Each look costs some 80 us of CPU
	// time on a busy machine: every 2 ms they took 4 % of a core.
	lookTime = 10 * time.Millisecond
	// idleLooks is after how many looks without scripts the watcher sleeps.
	idleLooks = 20
	// endingTime is how long a run that has not written may last when the node shuts down.
	endingTime = 100 * time.Millisecond
	// stuckTime is after which time a run is stuck even if it is not busy.
	stuckTime = 10 * time.Second
)

// Source of the texts: Redis 7.2, server.c and script.c.
var (
	errBusy         = resp.NewError("BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE.")
	errBusyFunction = resp.NewError("BUSY Redis is busy running a script. You can only call FUNCTION KILL or SHUTDOWN NOSAVE.")
	errNotBusy      = resp.NewError("NOTBUSY No scripts in execution right now.")
	errUnkillable   = resp.NewError("UNKILLABLE Sorry the script already executed write commands against the dataset. You can either wait the script termination or kill the server in a hard way using the SHUTDOWN NOSAVE command.")
)

// watch wakes the watcher, which sleeps while no scripts run.
func (r *Runtime) watch() {
	if !r.watching.Load() && r.watching.CompareAndSwap(false, true) {
		r.running.Add(1)
		go func() {
			defer r.running.Done()
			r.watchRuns()
		}()
	}
}

// Close ends the goroutines of r. REQUIRES: no script will begin.
func (r *Runtime) Close() {
	r.closed.Store(true)
	r.running.Wait()
	for len(r.coroutines) > 0 {
		(<-r.coroutines).stop()
	}
}

// End ends scripts that run long (see endingTime), now and later, since the node shuts down. With
// false they may run again. It leaves those alone whose end would commit a part of a script or transaction.
func (r *Runtime) End(on bool) { r.ending.Store(on) }

// Stuck reports whether a run that End must leave alone is busy, or has lasted for stuckTime.
func (r *Runtime) Stuck() bool {
	return slices.ContainsFunc(r.machines(), func(m *machine) bool {
		w := &m.watched
		w.Lock()
		defer w.Unlock()
		return w.away.Load() && w.mustFinish() && (w.busy || time.Since(w.since) >= stuckTime)
	})
}

// Abandon stops all runs off the event loops for good, before the process exits. They keep their shards, so
// their writes reach no client, log or snapshot. Close must not be called afterwards.
func (r *Runtime) Abandon() {
	r.closed.Store(true)
	for _, m := range r.machines() {
		w := &m.watched
		w.Lock()
		if w.away.Load() {
			m.killLocked(abandoned)
		}
		w.Unlock()
	}
}

// mustFinish reports whether writes depend on the rest of the run. REQUIRES: w locked.
func (w *watched) mustFinish() bool { return w.wrote || w.inExec }

// watchRuns looks at all runs now and then, once a turn while one is long, until there have been none for
// a while.
func (r *Runtime) watchRuns() {
	type run struct {
		turn  uint32
		since time.Time
	}
	last := make(map[*machine]run)
	pause := turnTime
	for idle := 0; idle < idleLooks; idle++ {
		if r.closed.Load() {
			return
		}
		time.Sleep(pause)
		now := time.Now()
		pause = min(2*pause, lookTime)
		for _, m := range r.machines() {
			turn, was := m.watched.turn.Load(), last[m]
			switch {
			case turn != was.turn:
				last[m] = run{turn, now}
				idle = 0
			case turn&1 != 0:
				pause = turnTime
				if r.overdue(m, turn, now.Sub(was.since)) && r.o.Busy != nil {
					r.o.Busy()
				}
				idle = 0
			}
		}
	}
	r.watching.Store(false)
	for _, m := range r.machines() {
		if m.watched.turn.Load()&1 != 0 { // it has begun just now
			r.watch()
			return
		}
	}
}

// overdue does what a run needs that has lasted for at least a turn, and reports whether it has become
// busy.
func (r *Runtime) overdue(m *machine, turn uint32, age time.Duration) (busy bool) {
	w := &m.watched
	w.Lock()
	defer w.Unlock()
	if w.turn.Load() != turn {
		return false
	}
	if !w.away.Load() {
		m.state.Pause()
		return false
	}
	after := r.o.BusyAfter()
	if r.ending.Load() && age >= endingTime && !w.mustFinish() {
		m.killLocked(byNode)
		return false
	}
	if after > 0 && age >= after && !w.busy {
		w.busy, busy = true, true
		r.busy.Add(1)
	}
	return busy
}

// killLocked ends the current run soon. REQUIRES: m.watched locked, and a run.
func (m *machine) killLocked(why ending) {
	m.watched.killed = max(m.watched.killed, why)
	m.state.Kill()
}

// stopWatching ends the part of a run that others see, and learns whether they have ended it.
func (m *machine) stopWatching() {
	w := &m.watched
	w.Lock()
	if w.killed == abandoned {
		w.Unlock()
		select {}
	}
	defer w.Unlock()
	w.turn.Add(1)
	if w.killed != notEnded {
		m.ended = w.killed
	}
	if w.busy {
		m.runtime.busy.Add(-1)
	}
	w.busy, w.wrote, w.killed = false, false, notEnded
	if m.offLoop {
		w.away.Store(false)
		w.shards.Store(0)
	}
}

// leaveLoop notes that the run goes on where it may wait for others.
func (m *machine) leaveLoop() {
	w := &m.watched
	w.Lock()
	defer w.Unlock()
	w.wrote, w.inExec = m.nested.Wrote, m.nested.InExec()
	w.shards.Store(uint64(m.ctx.Locked()))
	if !w.away.Load() {
		w.since = time.Now()
	}
	w.away.Store(true)
}

// longRun is a run off the event loops, as FUNCTION STATS shows it.
type longRun struct {
	name    string
	request [][]byte // copied
	took    time.Duration
}

// longRun returns the current run, if it is off the event loops.
func (m *machine) longRun() (run longRun, ok bool) {
	w := &m.watched
	w.Lock()
	defer w.Unlock()
	if !w.away.Load() {
		return run, false
	}
	run.request, _ = command.CloneArgs(m.request)
	run.name, run.took = m.script.name, time.Since(w.since)
	return run, true
}

// setWrote says whether a run off the loop has written, or is about to. If it has been killed before,
// its next check ends it.
func (m *machine) setWrote(wrote bool) {
	w := &m.watched
	w.Lock()
	defer w.Unlock()
	w.wrote = wrote
}

// Busy returns the error of a command that would wait for a busy script, or nil. Without shards it
// returns that of any busy script.
func (r *Runtime) Busy(shards engine.ShardMask) *resp.Error {
	if r.busy.Load() == 0 {
		return nil
	}
	for _, m := range r.machines() {
		w := &m.watched
		w.Lock()
		busy := w.busy && (shards == 0 || engine.ShardMask(w.shards.Load())&shards != 0)
		w.Unlock()
		if busy {
			return m.busyError()
		}
	}
	return nil
}

// busyError returns the error that names the command which ends the run.
func (m *machine) busyError() *resp.Error {
	if m.lib != nil {
		return errBusyFunction
	}
	return errBusy
}

// kill is SCRIPT KILL, or FUNCTION KILL. It ends all scripts that have written nothing and run off the
// event loops. What runs on a loop ends or leaves it within milliseconds.
func (r *Runtime) kill(c *command.Ctx, functions bool) error {
	killed, wrote := 0, 0
	var other *resp.Error
	for _, m := range r.machines() {
		w := &m.watched
		w.Lock()
		switch {
		case !w.away.Load():
		case (m.lib != nil) != functions:
			if w.busy {
				other = m.busyError()
			}
		case w.wrote:
			wrote++
		default:
			m.killLocked(byUser)
			killed++
		}
		w.Unlock()
	}
	switch {
	case killed > 0:
		c.Out.OK()
		return nil
	case wrote > 0:
		return errUnkillable
	case other != nil:
		return other
	}
	return errNotBusy
}
