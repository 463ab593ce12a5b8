package migration

// SourceState is the state of the source's side of a job.
type SourceState uint8

const (
	// SourceWait: there is no connection, and nothing is held.
	SourceWait SourceState = iota
	// SourceDial: connecting to the target.
	SourceDial
	// SourceCopy: sending the snapshot, then effects until the target has persisted the snapshot.
	SourceCopy
	// SourceFollow: sending effects.
	SourceFollow
	// SourceHold: writers are held while the last effects and the fence are sent.
	SourceHold
	// SourceReady: the target may have received Ready. Everything is held until the log
	// shows the outcome.
	SourceReady
	// SourceLeave: CommitMove is applied. The source waits until the target serves the
	// slots.
	SourceLeave
	// SourceDone: the job no longer needs this node.
	SourceDone
)

var sourceStateNames = [...]string{"wait", "dial", "copy", "follow", "hold", "ready", "leave", "done"}

// String returns the state's name as logs and GETSLOTMIGRATIONS show it.
func (s SourceState) String() string { return sourceStateNames[s] }

// SourceEventKind is the kind of a SourceEvent.
type SourceEventKind uint8

const (
	// SourceTick: time has passed.
	SourceTick SourceEventKind = iota
	// SourceLogApplied: the log has changed. Facts is its current state.
	SourceLogApplied
	// SourceAccepted: the target has accepted the attempt.
	SourceAccepted
	// SourceCopied: the snapshot was sent, and the target has persisted it.
	SourceCopied
	// SourceCaughtUp: the target lacks few enough effects for a hold.
	SourceCaughtUp
	// SourceFenced: no writer is on the shards, and the target has applied all effects.
	SourceFenced
	// SourceSealed: no command is on the shards, so the slots cannot be read.
	SourceSealed
	// SourceServing: the target serves the slots.
	SourceServing
	// SourceHeard: the target has sent a frame.
	SourceHeard
	// SourceLost: the connection or the work on this side has failed, or the target
	// refused.
	SourceLost
	// SourceCancel: the attempt must end.
	SourceCancel
)

// SourceEvent is an input of SourceJob.Step. Conn is the number of its connection; events
// of older connections are ignored. SourceTick, SourceLogApplied and SourceCancel belong to
// no connection.
type SourceEvent struct {
	Kind  SourceEventKind
	Conn  uint64
	Facts Facts
}

// SourceActionKind is the kind of a SourceAction.
type SourceActionKind uint8

const (
	// SourceDoDial: connect to the target's primary and send Begin with Tag.
	SourceDoDial SourceActionKind = iota
	// SourceDoCopy: take a snapshot and send it, then effects.
	SourceDoCopy
	// SourceDoHold: hold writers, wait until they are off the shards, and send the
	// remaining effects and a fence. The answer is SourceFenced.
	SourceDoHold
	// SourceDoSeal: hold all commands and wait until they are off the shards. The answer is
	// SourceSealed.
	SourceDoSeal
	// SourceDoReady: send Ready.
	SourceDoReady
	// SourceDoRelease: end the hold.
	SourceDoRelease
	// SourceDoAbort: propose AbortMove of Tag.
	SourceDoAbort
	// SourceDoClose: close the connection and end its goroutines.
	SourceDoClose
	// SourceDoDropSlots: drop the slots and make their watched keys dirty, before the
	// release.
	SourceDoDropSlots
)

// SourceAction is an output of SourceJob.Step for the driver.
type SourceAction struct {
	Kind SourceActionKind
	Conn uint64
	Tag  Tag
}

// SourceJob is the state machine of the source's side of one job. It has no clock and no
// network. Times are monotonic nanoseconds of one clock.
//
//	Wait --due--> Dial --accepted--> Copy --copied--> Follow --caught up--> Hold --fenced, sealed--> Ready --CommitMove--> Leave --> Done
//	 ^             |                  |                |  ^                  | |                       |
//	 |             '------lost, silent, refused--------'  '---over 20 ms-----' |                       |
//	 '-------------------------------------------------------------------------'                       |
//	 '------------------------- AbortMove of the attempt, or a new term, applied ----------------------'
//
// From Hold on writers are held, and after the fence readers too. Only the applied log ends
// the state Ready: a lost connection, silence or a cancellation only make the machine
// propose AbortMove. In every state an applied CommitMove leads to Leave or Done. The end
// of the job, or of this run's time as primary, leads to Done.
type SourceJob struct {
	times Times
	state SourceState
	facts Facts
	tag   Tag // the attempt of the current connection
	conn  uint64

	due       int64 // Wait: when to dial; Leave: when to stop waiting; Ready: when to propose again
	heard     int64 // when the target last sent a frame
	holdUntil int64 // Hold: when it ends without Ready
	holdNext  int64 // Follow: the earliest time of the next hold
	sealing   bool  // Hold: fenced, and waiting for SourceSealed
	aborting  bool  // Ready: this side proposes AbortMove
	serving   bool  // Ready: the target serves the slots. It has seen CommitMove first
	dialRetry backoff
	holdRetry backoff
	// Holds counts the holds of the current connection that ended without Ready.
	Holds int
}

// NewSourceJob returns a machine that waits for its first SourceLogApplied.
func NewSourceJob(t Times) *SourceJob {
	return &SourceJob{
		times:     t,
		facts:     Facts{Outcome: JobAborted},
		dialRetry: backoff{first: t.DialRetry, last: t.DialRetryMax},
		holdRetry: backoff{first: t.HoldRetry, last: t.HoldRetryMax},
	}
}

// State returns the current state.
func (j *SourceJob) State() SourceState { return j.state }

// Conn returns the number of the current connection.
func (j *SourceJob) Conn() uint64 { return j.conn }

// Tag returns the attempt of the current connection.
func (j *SourceJob) Tag() Tag { return j.tag }

// Deadline returns when the next SourceTick is due. ok is false if none is.
func (j *SourceJob) Deadline() (at int64, ok bool) {
	switch j.state {
	case SourceWait, SourceLeave:
		return j.due, true
	case SourceDial, SourceCopy, SourceFollow:
		return j.heard + j.times.PeerTimeout, true
	case SourceHold:
		return min(j.holdUntil, j.heard+j.times.PeerTimeout), true
	case SourceReady:
		if j.aborting {
			return j.due, true
		}
		return j.heard + j.times.PeerTimeout, true
	}
	return 0, false
}

// Step handles one event. Invariants: only the log ends a hold in Ready or Leave; there is
// at most one connection; every action carries the number of its connection.
func (j *SourceJob) Step(now int64, ev SourceEvent) []SourceAction {
	if j.state == SourceDone {
		return nil
	}
	switch ev.Kind {
	case SourceLogApplied:
		return j.logApplied(now, ev.Facts)
	case SourceTick:
		return j.tick(now)
	case SourceCancel:
		return j.giveUp(now, true)
	}
	if ev.Conn != j.conn || j.state == SourceWait {
		return nil // of an older connection
	}
	j.heard = now
	switch ev.Kind {
	case SourceAccepted:
		if j.state == SourceDial {
			j.setState(SourceCopy)
			return j.act(SourceDoCopy)
		}
	case SourceCopied:
		if j.state == SourceCopy {
			j.setState(SourceFollow)
			j.dialRetry.reset()
		}
	case SourceCaughtUp:
		if j.state == SourceFollow && now >= j.holdNext {
			j.setState(SourceHold)
			j.holdUntil = now + j.holdLimit()
			j.sealing = false
			return j.act(SourceDoHold)
		}
	case SourceFenced:
		if j.state == SourceHold && !j.sealing {
			j.sealing = true
			return j.act(SourceDoSeal)
		}
	case SourceSealed:
		if j.state == SourceHold && j.sealing {
			j.setState(SourceReady)
			return j.act(SourceDoReady)
		}
	case SourceServing:
		if j.state == SourceLeave {
			return j.finish()
		}
		j.serving = j.state == SourceReady
	case SourceLost:
		return j.giveUp(now, false)
	}
	return nil
}

// logApplied follows the log.
func (j *SourceJob) logApplied(now int64, f Facts) []SourceAction {
	j.facts = f
	switch {
	case j.state == SourceLeave:
		return nil // committed: this is final
	case f.Outcome == JobCommitted && f.IsPrimary:
		if j.state == SourceReady && f.Tag == j.tag && !j.aborting && !j.serving {
			j.setState(SourceLeave)
			j.due = now + j.times.Handover
			return nil
		}
		return j.finish() // the target serves already, or there is none to wait for
	case f.Outcome != JobOpen || !f.IsPrimary:
		return j.closeConn(SourceDone)
	case j.state == SourceWait:
		if j.tag != f.Tag {
			j.tag = f.Tag
			j.due = now
			return j.tick(now)
		}
		return nil
	case f.Tag != j.tag:
		acts := j.closeConn(SourceWait)
		j.tag = f.Tag
		j.due = now
		return append(acts, j.tick(now)...)
	}
	return nil
}

func (j *SourceJob) tick(now int64) []SourceAction {
	switch j.state {
	case SourceWait:
		if j.facts.Outcome == JobOpen && j.facts.IsPrimary && now >= j.due {
			j.setState(SourceDial)
			j.conn++
			j.tag = j.facts.Tag
			j.heard = now
			j.aborting, j.serving = false, false
			j.Holds = 0
			j.holdNext = now
			j.holdRetry.reset()
			return j.act(SourceDoDial)
		}
	case SourceDial, SourceCopy, SourceFollow:
		if now >= j.heard+j.times.PeerTimeout {
			return j.giveUp(now, false)
		}
	case SourceHold:
		if now >= j.heard+j.times.PeerTimeout {
			return j.giveUp(now, false)
		}
		if now >= j.holdUntil {
			j.setState(SourceFollow)
			j.holdNext = now + j.holdRetry.take()
			j.Holds++
			return j.act(SourceDoRelease)
		}
	case SourceReady:
		if !j.aborting && now >= j.heard+j.times.PeerTimeout {
			return j.giveUp(now, true)
		}
		if j.aborting && now >= j.due {
			j.due = now + j.times.ProposeRetry
			return j.act(SourceDoAbort)
		}
	case SourceLeave:
		if now >= j.due {
			return j.finish()
		}
	}
	return nil
}

// holdLimit returns how long the next hold may last without Ready.
func (j *SourceJob) holdLimit() int64 {
	limit := j.times.Hold
	for i := j.times.HoldTries; i <= j.Holds && limit < j.times.HoldMax; i++ {
		limit *= 2
	}
	return min(limit, max(j.times.Hold, j.times.HoldMax))
}

// HoldUntil returns when the current hold ends if Ready was not sent.
func (j *SourceJob) HoldUntil() int64 { return j.holdUntil }

// giveUp ends the connection. Before Ready the source can do that alone. After it only the
// log can say how the attempt ended.
func (j *SourceJob) giveUp(now int64, cancel bool) []SourceAction {
	switch j.state {
	case SourceWait:
		return nil
	case SourceReady:
		if j.aborting {
			return nil
		}
		j.aborting = true
		j.due = now + j.times.ProposeRetry
		return j.act(SourceDoAbort)
	case SourceLeave:
		if cancel {
			return nil
		}
		return j.finish()
	}
	acts := j.closeConn(SourceWait)
	j.due = now + j.dialRetry.take()
	return acts
}

// finish ends a committed job.
func (j *SourceJob) finish() []SourceAction {
	j.setState(SourceDone)
	return []SourceAction{
		{Kind: SourceDoDropSlots, Conn: j.conn, Tag: j.tag},
		{Kind: SourceDoRelease, Conn: j.conn, Tag: j.tag},
		{Kind: SourceDoClose, Conn: j.conn, Tag: j.tag},
	}
}

// closeConn closes the connection, if there is one, and goes to Wait or Done.
func (j *SourceJob) closeConn(to SourceState) []SourceAction {
	was := j.state
	j.setState(to)
	if was == SourceWait {
		return nil
	}
	return []SourceAction{
		{Kind: SourceDoRelease, Conn: j.conn, Tag: j.tag},
		{Kind: SourceDoClose, Conn: j.conn, Tag: j.tag},
	}
}

func (j *SourceJob) act(k SourceActionKind) []SourceAction {
	return []SourceAction{{Kind: k, Conn: j.conn, Tag: j.tag}}
}

// sourceTransitions are the legal state changes.
var sourceTransitions = [...]uint16{
	SourceWait:   1<<SourceDial | 1<<SourceWait | 1<<SourceDone,
	SourceDial:   1<<SourceCopy | 1<<SourceWait | 1<<SourceDone,
	SourceCopy:   1<<SourceFollow | 1<<SourceWait | 1<<SourceDone,
	SourceFollow: 1<<SourceHold | 1<<SourceWait | 1<<SourceDone,
	SourceHold:   1<<SourceReady | 1<<SourceFollow | 1<<SourceWait | 1<<SourceDone,
	SourceReady:  1<<SourceLeave | 1<<SourceWait | 1<<SourceDone,
	SourceLeave:  1 << SourceDone,
	SourceDone:   0,
}

// setState is the only place where the state changes.
func (j *SourceJob) setState(to SourceState) {
	if sourceTransitions[j.state]&(1<<to) == 0 {
		panic("migration: source job from " + j.state.String() + " to " + to.String())
	}
	j.state = to
}
