package migration

// TargetState is the state of the target's side of an attempt.
type TargetState uint8

const (
	// TargetStage: staging what the source sends.
	TargetStage TargetState = iota
	// TargetConfirm: everything is staged; waiting for this node's files and this shard's replicas.
	TargetConfirm
	// TargetPropose: CommitMove was proposed and may be committed.
	TargetPropose
	// TargetAttach: CommitMove is applied; the staged slots are being attached.
	TargetAttach
	// TargetDone: there is no stage any more.
	TargetDone
)

var targetStateNames = [...]string{"stage", "confirm", "propose", "attach", "done"}

// String returns the state's name as logs and GETSLOTMIGRATIONS show it.
func (s TargetState) String() string { return targetStateNames[s] }

// TargetEventKind is the kind of a TargetEvent.
type TargetEventKind uint8

const (
	// TargetTick: time has passed.
	TargetTick TargetEventKind = iota
	// TargetLogApplied: the log has changed.
	TargetLogApplied
	// TargetReady: the source holds the slots, and everything it sent is applied here.
	TargetReady
	// TargetConfirmed: the files and enough replicas have all staged data.
	TargetConfirmed
	// TargetUnconfirmed: they do not, or the node is shutting down.
	TargetUnconfirmed
	// TargetRefused: the log has refused the CommitMove of this attempt for good.
	TargetRefused
	// TargetAttached: the staged slots are attached.
	TargetAttached
	// TargetHeard: the source has sent a frame.
	TargetHeard
	// TargetLost: the connection has failed, or the source has sent invalid data.
	TargetLost
)

// TargetEvent is an input of TargetJob.Step.
type TargetEvent struct {
	Kind  TargetEventKind
	Facts Facts
}

// TargetAction is an output of TargetJob.Step for the driver.
type TargetAction uint8

const (
	// TargetDoConfirm: wait until the files and the replicas confirm the staged data.
	TargetDoConfirm TargetAction = iota
	// TargetDoPropose: propose CommitMove of the tag, always with the same request id.
	TargetDoPropose
	// TargetDoAttach: attach the staged slots and end their hold.
	TargetDoAttach
	// TargetDoDrop: drop the stage here and at the replicas.
	TargetDoDrop
	// TargetDoServing: tell the source that this node serves the slots.
	TargetDoServing
	// TargetDoClose: close the connection.
	TargetDoClose
)

// TargetJob is the state machine of the target's side of one attempt. It has no clock and
// no network. It begins when the attempt is accepted and its stage is empty.
//
//	Stage --Ready--> Confirm --confirmed--> Propose --CommitMove--> Attach --> Done
//	  |                 |                      |
//	  |                 '--unconfirmed-.       '--refused for good, AbortMove or a new term--> (drop) Done
//	  '--lost, silent------------------'--> (drop) Done
//
// Once CommitMove is proposed, a lost connection or silence has no effect. The stage stays
// until the log shows which entry has won.
type TargetJob struct {
	times Times
	state TargetState
	tag   Tag
	heard int64
	due   int64 // Propose: when to propose again
}

// NewTargetJob returns the machine of an attempt that was accepted at now.
func NewTargetJob(t Times, tag Tag, now int64) *TargetJob {
	return &TargetJob{times: t, tag: tag, heard: now}
}

// State returns the current state.
func (j *TargetJob) State() TargetState { return j.state }

// Tag returns the attempt.
func (j *TargetJob) Tag() Tag { return j.tag }

// Deadline returns when the next TargetTick is due. ok is false if none is.
func (j *TargetJob) Deadline() (at int64, ok bool) {
	switch j.state {
	case TargetStage:
		return j.heard + j.times.PeerTimeout, true
	case TargetPropose:
		return j.due, true
	}
	return 0, false
}

// Step handles one event. Invariants: only an applied CommitMove of its own tag attaches a
// stage. A stage is dropped only before CommitMove was proposed, or once the log or its
// refusal shows that the attempt cannot win.
func (j *TargetJob) Step(now int64, ev TargetEvent) []TargetAction {
	switch j.state {
	case TargetDone:
		return nil
	case TargetAttach:
		if ev.Kind == TargetAttached {
			j.setState(TargetDone)
			return []TargetAction{TargetDoServing, TargetDoClose}
		}
		return nil
	}
	switch ev.Kind {
	case TargetLogApplied:
		return j.logApplied(ev.Facts)
	case TargetHeard:
		j.heard = now
	case TargetReady:
		if j.state == TargetStage {
			j.setState(TargetConfirm)
			return []TargetAction{TargetDoConfirm}
		}
	case TargetConfirmed:
		if j.state == TargetConfirm {
			j.setState(TargetPropose)
			j.due = now + j.times.ProposeRetry
			return []TargetAction{TargetDoPropose}
		}
	case TargetUnconfirmed:
		if j.state == TargetConfirm {
			return j.drop()
		}
	case TargetRefused:
		if j.state == TargetPropose {
			return j.drop()
		}
	case TargetLost:
		if j.state == TargetStage {
			return j.drop()
		}
	case TargetTick:
		switch {
		case j.state == TargetStage && now >= j.heard+j.times.PeerTimeout:
			return j.drop()
		case j.state == TargetPropose && now >= j.due:
			j.due = now + j.times.ProposeRetry
			return []TargetAction{TargetDoPropose}
		}
	}
	return nil
}

// logApplied follows the log.
func (j *TargetJob) logApplied(f Facts) []TargetAction {
	switch {
	case !f.IsPrimary:
		// Another run is the primary now. It attaches or drops the stage, and this node
		// follows as its replica.
		j.setState(TargetDone)
		return []TargetAction{TargetDoClose}
	case f.Outcome == JobCommitted && f.Tag == j.tag:
		j.setState(TargetAttach)
		return []TargetAction{TargetDoAttach}
	case f.Outcome != JobOpen || f.Tag != j.tag:
		return j.drop()
	}
	return nil
}

func (j *TargetJob) drop() []TargetAction {
	j.setState(TargetDone)
	return []TargetAction{TargetDoDrop, TargetDoClose}
}

// targetTransitions are the legal state changes. CommitMove may also be applied in Stage
// and Confirm, if an earlier connection of the same tag had proposed it.
var targetTransitions = [...]uint8{
	TargetStage:   1<<TargetConfirm | 1<<TargetDone | 1<<TargetAttach,
	TargetConfirm: 1<<TargetPropose | 1<<TargetDone | 1<<TargetAttach,
	TargetPropose: 1<<TargetAttach | 1<<TargetDone,
	TargetAttach:  1 << TargetDone,
	TargetDone:    0,
}

// setState is the only place where the state changes.
func (j *TargetJob) setState(to TargetState) {
	if targetTransitions[j.state]&(1<<to) == 0 {
		panic("migration: target job from " + j.state.String() + " to " + to.String())
	}
	j.state = to
}
