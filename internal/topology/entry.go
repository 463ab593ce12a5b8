package topology

import "github.com/redwingdb/redwing/internal/slots"

// Kind names an entry in the log.
type Kind string

// The kinds of entries.
const (
	KindFormCluster      Kind = "FormCluster"
	KindJoinNode         Kind = "JoinNode"
	KindUpdateNode       Kind = "UpdateNode"
	KindRemoveNode       Kind = "RemoveNode"
	KindSetVoters        Kind = "SetVoters"
	KindLead             Kind = "Lead"
	KindAssignSlots      Kind = "AssignSlots"
	KindSetReplicaOf     Kind = "SetReplicaOf"
	KindPromote          Kind = "Promote"
	KindShrinkInSync     Kind = "ShrinkInSync"
	KindGrowInSync       Kind = "GrowInSync"
	KindBeginMove        Kind = "BeginMove"
	KindCommitMove       Kind = "CommitMove"
	KindAbortMove        Kind = "AbortMove"
	KindOpenSlot         Kind = "OpenSlot"
	KindCloseSlot        Kind = "CloseSlot"
	KindBumpEpoch        Kind = "BumpEpoch"
	KindSetClusterConfig Kind = "SetClusterConfig"
	KindNoteKeys         Kind = "NoteKeys"
	KindGiveUp           Kind = "GiveUp"
	KindChangeUsers      Kind = "ChangeUsers"
	KindNoteEvent        Kind = "NoteEvent"
	KindAcceptLosses     Kind = "AcceptLosses"
	KindRaiseVersion     Kind = "RaiseVersion"
	KindPinVoters        Kind = "PinVoters"
	KindBatch            Kind = "Batch"
)

// Entry is one change of the topology. Entries are plain values; Apply defines their
// effect.
type Entry interface {
	Kind() Kind
	// RequestID identifies the proposal over retries. An entry whose id is among the last
	// outcomes is not applied again. Empty: the entry is never deduplicated.
	RequestID() string
	proposedAt() int64
	since() Version
	apply(b *builder) error
}

// Header is part of every entry.
type Header struct {
	Request string `json:"request,omitempty"`
	// AtMillis is the proposer's wall clock. No decision depends on it.
	AtMillis int64 `json:"atMillis,omitempty"`
}

// RequestID returns the id of the proposal.
func (h Header) RequestID() string { return h.Request }

func (h Header) proposedAt() int64 { return h.AtMillis }

// FormCluster creates a cluster with one node.
type FormCluster struct {
	Header
	ClusterID  string        `json:"clusterID"`
	Generation uint64        `json:"generation"`
	Node       Node          `json:"node"`
	Shard      ShardID       `json:"shard"`
	Slots      slots.Set     `json:"slots"`
	Config     ClusterConfig `json:"config"`
	// HighestTerm and HighestEpoch are the highest numbers that the node knows.
	HighestTerm  uint64 `json:"highestTerm,omitempty"`
	HighestEpoch uint64 `json:"highestEpoch,omitempty"`
	// Users become those of the cluster, and LinkKey becomes View.LinkKey. Without them each
	// node has its own users.
	Users   []User `json:"users,omitempty"`
	LinkKey string `json:"linkKey,omitempty"`
	// Version is the protocol version of the cluster; 0: Version1.
	Version Version `json:"version,omitempty"`
}

// JoinNode adds a node as the primary of its own shard, with the slots that it served alone
// before. It is refused with ErrSlotOwned if one of them has an owner. If the id is already
// a member with a lower incarnation, that member is replaced, unless its shard depends on
// it.
type JoinNode struct {
	Header
	Node         Node      `json:"node"`
	Shard        ShardID   `json:"shard"`
	Slots        slots.Set `json:"slots"`
	HighestTerm  uint64    `json:"highestTerm,omitempty"`
	HighestEpoch uint64    `json:"highestEpoch,omitempty"`
	// Keys is the number of keys of the node. It is only recorded.
	Keys uint64 `json:"keys,omitempty"`
	// Speaks must include the version of the cluster, from Version2 on.
	Speaks Versions `json:"speaks,omitzero"`
}

// UpdateNode announces the run and the addresses of a member. A primary with a new run
// serves nothing until a Promote names that run. A new run loses the node's place in the
// in-sync set, unless it Continues the run that had it.
type UpdateNode struct {
	Header
	Node        NodeID `json:"node"`
	Incarnation uint64 `json:"incarnation"`
	Run         RunID  `json:"run"`
	Addr        Addr   `json:"addr"`
	Hostname    string `json:"hostname,omitempty"`
	Zone        string `json:"zone,omitempty"`
	Priority    int    `json:"priority"`
	Databases   int    `json:"databases,omitempty"`
	// Continues are earlier runs whose data this run has restored from its disk, with
	// everything that they acknowledged (appendfsync always): the last run, and earlier
	// ones that may not have been announced.
	Continues []RunID `json:"continues,omitempty"`
	// Speaks must include the version of the cluster, from Version2 on.
	Speaks Versions `json:"speaks,omitzero"`
}

// RemoveNode ends a membership. It is refused with ErrOwnsSlots for the primary of slots.
// If the node was already removed, it has no effect.
type RemoveNode struct {
	Header
	Node        NodeID `json:"node"`
	Incarnation uint64 `json:"incarnation"`
	// Successor is an in-sync copy that keeps the data when this one leaves; empty: not
	// checked. The entry is refused with ErrNotInSync unless its run is in the set:
	// otherwise two copies that leave at the same time could rely on each other.
	Successor NodeID `json:"heir,omitempty"`
}

// Lead is the first entry of a leader in its raft term. The leader decides only
// after it is applied. It has then seen everything that was committed before its election.
// Decisions of earlier leaders that come later are refused, because the voters may have
// promised the old primary a new lease since. Refused unless RaftTerm is higher than in
// every earlier Lead.
type Lead struct {
	Header
	RaftTerm uint64 `json:"raftTerm"`
	Node     NodeID `json:"node"`
}

// SetVoters copies the voters of raft's configuration into the View.
type SetVoters struct {
	Header
	Voters []NodeID `json:"voters"`
}

// Release is a shard's statement that it no longer serves these slots in this term.
type Release struct {
	Shard ShardID   `json:"shard"`
	Term  uint64    `json:"term"`
	Slots slots.Set `json:"slots"`
}

// AssignSlots gives Add to Shard and takes Del from it, as far as the shard owns it. Slots
// that are taken from this shard, or by Add from another one, need that shard's Release in
// its current term: it must stop serving them first.
type AssignSlots struct {
	Header
	Shard    ShardID   `json:"shard"`
	Add      slots.Set `json:"add"`
	Del      slots.Set `json:"del"`
	Releases []Release `json:"releases,omitempty"`
}

// SetReplicaOf makes Node a replica of Shard. It is refused for the primary of slots. The
// replicas of a primary without slots move with it.
type SetReplicaOf struct {
	Header
	Node        NodeID  `json:"node"`
	Incarnation uint64  `json:"incarnation"`
	Shard       ShardID `json:"shard"`
	Successor   NodeID  `json:"heir,omitempty"` // as in RemoveNode
}

// PromoteMode is the way in which a new primary is chosen.
type PromoteMode string

// The modes of Promote.
const (
	PromoteAuto     PromoteMode = "auto"
	PromoteGraceful PromoteMode = "graceful"
	PromoteForce    PromoteMode = "force"
	// PromoteTakeover ignores the in-sync set, at the operator's risk.
	PromoteTakeover PromoteMode = "takeover"
)

// Promote makes the run of Candidate the primary of Shard, in a new term. The old primary
// becomes a replica. Open moves of the shard continue with their next attempt.
type Promote struct {
	Header
	Shard ShardID `json:"shard"`
	// Term is the current term of the shard, not the new one.
	Term      uint64      `json:"term"`
	Candidate NodeID      `json:"candidate"`
	Run       RunID       `json:"run"`
	Mode      PromoteMode `json:"mode"`
	// RaftTerm is the raft term of the leader that decided. That leader only knows the
	// leases of its own term, so the Promote is refused after a later Lead. 0: not checked.
	RaftTerm uint64 `json:"raftTerm,omitempty"`
	// CandidateTerm and Offset are the data that the candidate had applied. Lost is how
	// many bytes of effects may be lost; -1: unknown. All are for the event log.
	CandidateTerm uint64 `json:"candidateTerm,omitempty"`
	Offset        int64  `json:"offset,omitempty"`
	Lost          int64  `json:"lost,omitempty"`
	// Empty: the copy has returned without data. If the shard had keys, a Loss is recorded.
	Empty bool   `json:"empty,omitempty"`
	Cause string `json:"cause,omitempty"`
	// Behind: the copy is known to lack acknowledged writes. A Loss is recorded. Since Version2.
	Behind bool `json:"behind,omitempty"`
	// SetVoid: every copy of the in-sync set has reported, and lacks confirmed writes. PromoteAuto may
	// then name a copy outside the set. Since Version2.
	SetVoid bool `json:"setVoid,omitempty"`
	// Watermark is the one by which the candidate was judged. Unless the promotion is ordered, the entry is
	// refused if the shard has a later one: a move was committed after the decision. Since Version2.
	Watermark Watermark `json:"watermark,omitzero"`
}

func (e Promote) since() Version {
	if e.Behind || e.SetVoid || e.Watermark != (Watermark{}) {
		return Version2
	}
	return Version1
}

// ShrinkInSync removes Member from the in-sync set of Shard.
type ShrinkInSync struct {
	Header
	Shard   ShardID `json:"shard"`
	Term    uint64  `json:"term"`
	Version uint64  `json:"version"`
	Member  Member  `json:"member"`
}

// GrowInSync adds Member to the in-sync set of Shard.
type GrowInSync struct {
	Header
	Shard   ShardID `json:"shard"`
	Term    uint64  `json:"term"`
	Version uint64  `json:"version"`
	Member  Member  `json:"member"`
}

// BeginMove opens a job. Source must own all Slots, and no other job may include one.
type BeginMove struct {
	Header
	Job    string    `json:"job"`
	Source ShardID   `json:"source"`
	Target ShardID   `json:"target"`
	Slots  slots.Set `json:"slots"`
	Waivers
}

func (e BeginMove) since() Version {
	if e.Waivers != (Waivers{}) {
		return Version2
	}
	return Version1
}

// CommitMove gives the slots of the job to its target. It is refused unless the attempt and
// both terms are current and the source still owns every slot. It may only be proposed
// after the source's Ready, which is its Release of the slots.
type CommitMove struct {
	Header
	Job        string `json:"job"`
	Attempt    uint64 `json:"attempt"`
	SourceTerm uint64 `json:"sourceTerm"`
	TargetTerm uint64 `json:"targetTerm"`
	// Offset becomes the Watermark of the target, in TargetTerm: a copy before it lacks staged keys. 0: none
	// were staged. Since Version2.
	Offset int64 `json:"offset,omitempty"`
}

func (e CommitMove) since() Version {
	if e.Offset != 0 {
		return Version2
	}
	return Version1
}

// AbortMove ends an attempt of a job, which continues with the next one. With Final it ends
// the job.
type AbortMove struct {
	Header
	Job     string `json:"job"`
	Attempt uint64 `json:"attempt"`
	Final   bool   `json:"final,omitempty"`
	Reason  string `json:"reason,omitempty"`
}

// SetOpenSlot is the OpenSlot entry: it marks a slot of Shard as migrating to or
// importing from the node Peer.
type SetOpenSlot struct {
	Header
	Shard ShardID    `json:"shard"`
	Slot  slots.Slot `json:"slot"`
	State OpenState  `json:"state"`
	Peer  NodeID     `json:"peer"`
}

// CloseSlot undoes SetOpenSlot for this shard.
type CloseSlot struct {
	Header
	Shard ShardID    `json:"shard"`
	Slot  slots.Slot `json:"slot"`
}

// BumpEpoch gives Shard a new config epoch.
type BumpEpoch struct {
	Header
	Shard ShardID `json:"shard"`
}

// SetClusterConfig changes settings of the whole cluster. Settings that it does not name
// keep their value. When it allows synchronous writes, each in-sync set starts with the
// primary alone, because the sets were not maintained before.
type SetClusterConfig struct {
	Header
	SyncWrites SyncWrites `json:"syncWrites,omitempty"`
	// SyncMinCopies and SyncTimeoutMillis return to their defaults with 0.
	SyncMinCopies     *int `json:"syncMinCopies,omitempty"`
	SyncTimeoutMillis *int `json:"syncTimeoutMillis,omitempty"`
}

// NoteKeys records from time to time about how many keys Shard has. This says how much is
// lost if no copy of them returns.
type NoteKeys struct {
	Header
	Shard ShardID `json:"shard"`
	Term  uint64  `json:"term"`
	Keys  uint64  `json:"keys"`
}

// Recipient is a shard that receives Slots, without keys.
type Recipient struct {
	Shard ShardID   `json:"shard"`
	Slots slots.Set `json:"slots"`
}

// GiveUp takes Slots from Shard without its Release, and deletes all their keys: no copy of
// the shard is alive, and the operator has said that none will return. Recipients get the
// slots; the others then have no owner. The leader that proposes it grants the shard no
// more leases in Term, and the earlier ones have expired. Like a Promote, the entry is
// refused after a later Lead.
type GiveUp struct {
	Header
	Shard      ShardID     `json:"shard"`
	Term       uint64      `json:"term"`
	RaftTerm   uint64      `json:"raftTerm"`
	Slots      slots.Set   `json:"slots"`
	Recipients []Recipient `json:"heirs,omitempty"`
}

// Batch applies entries in order, all or none (a MULTI of CLUSTER commands).
type Batch struct {
	Header
	Entries []Entry `json:"-"`
}

// Kind returns the entry's kind.
func (FormCluster) Kind() Kind { return KindFormCluster }

// Kind returns the entry's kind.
func (JoinNode) Kind() Kind { return KindJoinNode }

// Kind returns the entry's kind.
func (UpdateNode) Kind() Kind { return KindUpdateNode }

// Kind returns the entry's kind.
func (RemoveNode) Kind() Kind { return KindRemoveNode }

// Kind returns the entry's kind.
func (SetVoters) Kind() Kind { return KindSetVoters }

// Kind returns the entry's kind.
func (Lead) Kind() Kind { return KindLead }

// Kind returns the entry's kind.
func (AssignSlots) Kind() Kind { return KindAssignSlots }

// Kind returns the entry's kind.
func (SetReplicaOf) Kind() Kind { return KindSetReplicaOf }

// Kind returns the entry's kind.
func (Promote) Kind() Kind { return KindPromote }

// Kind returns the entry's kind.
func (ShrinkInSync) Kind() Kind { return KindShrinkInSync }

// Kind returns the entry's kind.
func (GrowInSync) Kind() Kind { return KindGrowInSync }

// Kind returns the entry's kind.
func (BeginMove) Kind() Kind { return KindBeginMove }

// Kind returns the entry's kind.
func (CommitMove) Kind() Kind { return KindCommitMove }

// Kind returns the entry's kind.
func (AbortMove) Kind() Kind { return KindAbortMove }

// Kind returns the entry's kind.
func (SetOpenSlot) Kind() Kind { return KindOpenSlot }

// Kind returns the entry's kind.
func (CloseSlot) Kind() Kind { return KindCloseSlot }

// Kind returns the entry's kind.
func (BumpEpoch) Kind() Kind { return KindBumpEpoch }

// Kind returns the entry's kind.
func (SetClusterConfig) Kind() Kind { return KindSetClusterConfig }

// Kind returns the entry's kind.
func (NoteKeys) Kind() Kind { return KindNoteKeys }

// Kind returns the entry's kind.
func (GiveUp) Kind() Kind { return KindGiveUp }

// Kind returns the entry's kind.
func (ChangeUsers) Kind() Kind { return KindChangeUsers }

// Kind returns the entry's kind.
func (NoteEvent) Kind() Kind { return KindNoteEvent }

// Kind returns the entry's kind.
func (AcceptLosses) Kind() Kind { return KindAcceptLosses }

// Kind returns the entry's kind.
func (Batch) Kind() Kind { return KindBatch }
