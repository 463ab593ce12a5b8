package topology

import (
	"slices"
	"time"

	"github.com/redwingdb/redwing/internal/slots"
)

// Limits of the View. An entry that would exceed one is refused.
const (
	MaxNodes         = 4096
	MaxOpenMoves     = 1024
	maxEndedMoves    = 64
	maxRemoved       = 4096
	maxRequests      = 512
	maxRequestBytes  = 128
	maxHostBytes     = 253
	maxTextBytes     = 512
	maxOpenSlots     = slots.Count
	maxBatch         = 64
	maxReleases      = 1024
	maxContinues     = 64
	defaultSyncMilli = 2000
)

// MinSyncMillis and MaxSyncMillis limit sync-timeout, unless it is the default.
const (
	MinSyncMillis = 100
	MaxSyncMillis = 3600_000
)

// View is the committed topology at one index of the log. It is immutable and may be read
// without a lock. The pointers that its methods return point into it and are read-only too.
type View struct {
	// Index is the log index of the last applied entry. It only grows.
	Index uint64 `json:"index"`
	// ClusterID identifies the cluster (40 hex digits; empty: not formed). Generation grows
	// when the cluster is recovered without its old quorum.
	ClusterID  string `json:"clusterID"`
	Generation uint64 `json:"generation"`
	// RaisedTo is the protocol version of the cluster; 0: Version1. Read it with Version or AtLeast.
	RaisedTo Version `json:"version,omitempty"`
	// TermCounter and EpochCounter are the highest numbers in use so far.
	TermCounter  uint64 `json:"termCounter"`
	EpochCounter uint64 `json:"epochCounter"`
	// LeadTerm is the raft term of the leader that decides, and LeadNode its node, by the
	// last Lead. The node may have lost its leadership since.
	LeadTerm uint64 `json:"leadTerm,omitempty"`
	LeadNode NodeID `json:"leadNode,omitempty"`
	// Nodes and Shards are sorted by id.
	Nodes  []Node  `json:"nodes"`
	Shards []Shard `json:"shards"`
	// Moves are all open jobs and the last ended ones, in the order in which they began.
	Moves   []Move    `json:"moves,omitempty"`
	Removed []Removed `json:"removed,omitempty"`
	// Losses are the last ones, oldest first.
	Losses []Loss `json:"losses,omitempty"`
	// Events are the last ones, oldest first. EventCounts also counts those that were dropped.
	Events      []Event     `json:"events,omitempty"`
	EventCounts EventCounts `json:"eventCounts,omitzero"`
	// Config are the settings of the whole cluster.
	Config ClusterConfig `json:"config"`
	// Users are the users of all nodes, sorted by name. If there are any, the default user is
	// among them.
	Users []User `json:"users,omitempty"`
	// LinkKey is the password with which the nodes of a cluster that has users log in to each
	// other as replicas. So no change of the users can lock a replica out.
	LinkKey string `json:"linkKey,omitempty"`
	// Requests are the outcomes of the last entries, oldest first. They prevent that an
	// entry that comes twice is applied twice.
	Requests []Request `json:"requests,omitempty"`

	// Left is the last View of the cluster that this node has left, and LeftUntil the instant
	// (clock.Mono) until which its clients are redirected by it. Only the View of a node
	// without a cluster has them.
	Left      *View `json:"-"`
	LeftUntil int64 `json:"-"`

	nodeAt  map[NodeID]int
	shardAt map[ShardID]int
	// owner[slot] is 1 + the index in Shards, 0 for an unowned slot.
	owner [slots.Count]uint16
	owned int
}

// ClusterConfig are the settings that hold for the whole cluster.
type ClusterConfig struct {
	// SyncWrites is no, allowed or always; empty means no.
	SyncWrites SyncWrites `json:"syncWrites,omitempty"`
	// SyncMinCopies is sync-min-copies, the smallest in-sync set that may acknowledge
	// writes. 0: half of a shard's copies, rounded up.
	SyncMinCopies int `json:"syncMinCopies,omitempty"`
	// SyncTimeoutMillis is sync-timeout, how long a reply waits for the in-sync set. 0:
	// 2000.
	SyncTimeoutMillis int `json:"syncTimeoutMillis,omitempty"`
	// NodeTimeoutMillis is the cluster-node-timeout with which the cluster was formed; 0:
	// DefaultNodeTimeout. The length of leases depends on it on every node, so it never
	// changes: with voters that assume shorter leases than a primary, that primary would be
	// replaced too early.
	NodeTimeoutMillis int `json:"nodeTimeoutMillis,omitempty"`
}

// NodeTimeout returns NodeTimeoutMillis or its default.
func (c *ClusterConfig) NodeTimeout() int {
	if c.NodeTimeoutMillis == 0 {
		return int(DefaultNodeTimeout / time.Millisecond)
	}
	return c.NodeTimeoutMillis
}

// SyncTimeout returns SyncTimeoutMillis or its default.
func (c *ClusterConfig) SyncTimeout() int {
	if c.SyncTimeoutMillis == 0 {
		return defaultSyncMilli
	}
	return c.SyncTimeoutMillis
}

// MinCopies returns the smallest in-sync set of s that may acknowledge writes.
func (c *ClusterConfig) MinCopies(s *Shard) int {
	if c.SyncMinCopies == 0 {
		return (len(s.Replicas) + 2) / 2
	}
	return c.SyncMinCopies
}

// SyncWrites says whether clients may ask for synchronous writes.
type SyncWrites string

// The values of SyncWrites.
const (
	SyncNo      SyncWrites = "no"
	SyncAllowed SyncWrites = "allowed"
	SyncAlways  SyncWrites = "always"
)

// InSyncOnly reports whether only in-sync copies may be promoted.
func (c *ClusterConfig) InSyncOnly() bool {
	return c.SyncWrites == SyncAllowed || c.SyncWrites == SyncAlways
}

// Request is the outcome of an entry, by its request id.
type Request struct {
	ID    string `json:"id"`
	Index uint64 `json:"index"`
	// Code is the ErrorCode of the refusal; empty when the entry was applied.
	Code string `json:"code,omitempty"`
}

// NewView returns the View of a log without entries: no cluster.
func NewView() *View { return new(View).Seal() }

// Former returns the View of the cluster that this node has left, as long as clients are sent back to it,
// else nil. now is clock.Mono.
func (v *View) Former(now int64) *View {
	if now >= v.LeftUntil {
		return nil
	}
	return v.Left
}

// Seal sorts the nodes and shards of a View that was decoded or made by hand, and builds
// its lookup tables. Accessors work only after it. It returns v. It must not be called on a
// View that others already read.
func (v *View) Seal() *View {
	slices.SortFunc(v.Nodes, func(a, b Node) int { return compare(a.ID, b.ID) })
	slices.SortFunc(v.Shards, func(a, b Shard) int { return compare(a.ID, b.ID) })
	v.nodeAt = make(map[NodeID]int, len(v.Nodes))
	for i := range v.Nodes {
		v.nodeAt[v.Nodes[i].ID] = i
	}
	v.shardAt = make(map[ShardID]int, len(v.Shards))
	v.owner = [slots.Count]uint16{}
	v.owned = 0
	for i := range v.Shards {
		v.shardAt[v.Shards[i].ID] = i
		for slot := range v.Shards[i].Slots.Each() {
			v.owner[slot] = uint16(i + 1)
			v.owned++
		}
	}
	return v
}

// clone returns an unsealed copy whose slices may be changed element by element. The slices
// inside a Shard are shared: replace them, never write to them.
func (v *View) clone() *View {
	c := *v
	c.Nodes = slices.Clone(v.Nodes)
	c.Shards = slices.Clone(v.Shards)
	c.Moves = slices.Clone(v.Moves)
	c.Removed = slices.Clone(v.Removed)
	return &c
}

// Formed reports whether v is the View of a cluster.
func (v *View) Formed() bool { return v.ClusterID != "" }

// Node returns the member with this id, or nil.
func (v *View) Node(id NodeID) *Node {
	if i, ok := v.nodeAt[id]; ok {
		return &v.Nodes[i]
	}
	return nil
}

// ShardByID returns the shard with this id, or nil.
func (v *View) ShardByID(id ShardID) *Shard {
	if i, ok := v.shardAt[id]; ok {
		return &v.Shards[i]
	}
	return nil
}

// ShardOf returns the shard that node belongs to, or nil if it is not a member.
func (v *View) ShardOf(node NodeID) *Shard {
	if n := v.Node(node); n != nil {
		return v.ShardByID(n.Shard)
	}
	return nil
}

// Owner returns the shard that owns slot, or nil. It costs one array read.
func (v *View) Owner(slot slots.Slot) *Shard {
	if i := v.owner[slot]; i != 0 {
		return &v.Shards[i-1]
	}
	return nil
}

// Owned returns how many slots have an owner.
func (v *View) Owned() int { return v.owned }

// Size returns the number of shards that own a slot (cluster_size of CLUSTER INFO).
func (v *View) Size() int {
	n := 0
	for i := range v.Shards {
		if !v.Shards[i].Slots.Empty() {
			n++
		}
	}
	return n
}

// IsPrimary reports whether this run of node is the primary of its shard.
func (v *View) IsPrimary(node NodeID, run RunID) bool {
	s := v.ShardOf(node)
	return s != nil && s.Primary == node && s.PrimaryRun == run
}

// IsReplica reports whether node is a replica of its shard.
func (v *View) IsReplica(node NodeID) bool {
	s := v.ShardOf(node)
	return s != nil && s.Primary != node
}

// MayLead reports whether the current run of n may become the primary of s if only in-sync
// copies may: it must be in the in-sync set. If no run of the set is alive, because every
// node of it has announced another run, any node of the set may. A copy outside the set may
// then be promoted only by PromoteAuto, whose leader has heard all of them.
func (v *View) MayLead(s *Shard, n *Node) bool {
	return s.IsInSync(n.ID, n.Run) || s.inSyncNode(n.ID) && v.InSyncLost(s)
}

// InSyncLost reports whether every node of the in-sync set of s has announced another run
// than the one in the set.
func (v *View) InSyncLost(s *Shard) bool {
	return !slices.ContainsFunc(s.InSync, func(m Member) bool {
		n := v.Node(m.Node)
		return n != nil && n.Run == m.Run
	})
}

// Move returns the job with this id, open or ended, or nil.
func (v *View) Move(job string) *Move {
	for i := range v.Moves {
		if v.Moves[i].Job == job {
			return &v.Moves[i]
		}
	}
	return nil
}

// MoveOn returns the open job that moves slot, or nil.
func (v *View) MoveOn(slot slots.Slot) *Move {
	for i := range v.Moves {
		if m := &v.Moves[i]; m.IsOpen() && m.Slots.Has(slot) {
			return m
		}
	}
	return nil
}

// OpenMoves returns the open jobs of which shard is the source or the target; "": all.
func (v *View) OpenMoves(shard ShardID) []*Move {
	var out []*Move
	for i := range v.Moves {
		if m := &v.Moves[i]; m.IsOpen() && (shard == "" || m.Touches(shard)) {
			out = append(out, m)
		}
	}
	return out
}

// RemovedReplica reports whether id is no member any more and was a replica when it was removed.
func (v *View) RemovedReplica(id NodeID) bool {
	return v.Node(id) == nil && slices.ContainsFunc(v.Removed, func(r Removed) bool { return r.ID == id && r.Replica })
}

// RemovedIncarnation returns the highest incarnation of id that was removed.
func (v *View) RemovedIncarnation(id NodeID) (incarnation uint64, ok bool) {
	for i := range v.Removed {
		if v.Removed[i].ID == id {
			return v.Removed[i].Incarnation, true
		}
	}
	return 0, false
}

// Outcome returns the outcome of the entry with this request id, if it is among the last
// ones: applied (err is nil) or refused.
func (v *View) Outcome(request string) (index uint64, err error, ok bool) {
	for i := len(v.Requests) - 1; i >= 0; i-- {
		if r := &v.Requests[i]; r.ID == request {
			return r.Index, ErrorFromCode(r.Code), true
		}
	}
	return 0, nil, false
}
