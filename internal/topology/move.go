package topology

import "github.com/redwingdb/redwing/internal/slots"

// MoveState is the state of a slot move in the log.
//
//	MoveOpen --CommitMove--> MoveCommitted
//	   | ^--Promote or AbortMove of the attempt: attempt + 1
//	   '----AbortMove, final--> MoveAborted
type MoveState string

// The states of a move. Ended moves stay in the View for a while, for people to read.
const (
	MoveOpen      MoveState = "open"
	MoveCommitted MoveState = "committed"
	MoveAborted   MoveState = "aborted"
)

// Move is an atomic slot migration job. The source shard owns the slots until CommitMove is
// applied.
type Move struct {
	Job string `json:"job"`
	// Attempt counts from 1. A failover of either shard and an aborted attempt begin the
	// next one.
	Attempt    uint64    `json:"attempt"`
	Source     ShardID   `json:"source"`
	Target     ShardID   `json:"target"`
	SourceTerm uint64    `json:"sourceTerm"`
	TargetTerm uint64    `json:"targetTerm"`
	Slots      slots.Set `json:"slots"`
	State      MoveState `json:"state"`
	Waivers
	// Reason is why the last attempt, or the job, ended.
	Reason string `json:"reason,omitempty"`
	// BeganIndex and EndedIndex are log indexes; EndedIndex is 0 while open.
	BeganIndex uint64 `json:"beganIndex"`
	EndedIndex uint64 `json:"endedIndex,omitempty"`
	// BeganMillis and UpdatedMillis are the proposers' wall clocks, for people only.
	BeganMillis   int64 `json:"beganMillis,omitempty"`
	UpdatedMillis int64 `json:"updatedMillis,omitempty"`
}

// Waivers are the risks that an operator has accepted for a move.
type Waivers struct {
	// SilentReplicas: the move may be committed without the replicas that ReplicasNeeded asks for.
	SilentReplicas bool `json:"allowSilentReplicas,omitempty"`
	// Eviction: the target may evict its own keys to make room.
	Eviction bool `json:"allowEviction,omitempty"`
}

// ReplicasNeeded returns how many replicas of the target must have the slots of m before the
// commit: as many as the source has, and one if the target has any. A replica that lacks the slots
// could otherwise be the only successor of the target's primary.
func (v *View) ReplicasNeeded(m *Move) int {
	source, target := v.ShardByID(m.Source), v.ShardByID(m.Target)
	if m.SilentReplicas || source == nil || target == nil {
		return 0
	}
	return min(len(target.Replicas), max(1, len(source.Replicas)))
}

// IsOpen reports whether the job is still running.
func (m *Move) IsOpen() bool { return m.State == MoveOpen }

// Touches reports whether shard is the source or the target of m.
func (m *Move) Touches(shard ShardID) bool { return m.Source == shard || m.Target == shard }
