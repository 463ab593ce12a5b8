package cluster

import (
	"context"

	"github.com/redwingdb/redwing/internal/bus"
	"github.com/redwingdb/redwing/internal/slots"
	"github.com/redwingdb/redwing/internal/topology"
)

// Control is what CLUSTER needs of the control plane. Reads return at once, from memory.
// Changes return when they are committed and applied here, or refused; an error that is a
// *resp.Error is the reply to the client.
type Control interface {
	// View is the topology as this node has applied it.
	View() *topology.View
	Self() topology.NodeID
	// Local is this node as it would announce itself. It is used while the View does not
	// have the node yet (before it is in a cluster).
	Local() topology.Node
	// ConfigEpoch is the number that SET-CONFIG-EPOCH has stored, 0 if none.
	ConfigEpoch() uint64
	// Health is the state of another node as this node sees it. It is a hint for people.
	Health(node topology.NodeID) Health
	// HasQuorum reports whether a majority of the voters answers this node.
	HasQuorum() bool
	// Messages returns how many messages the bus has sent and received.
	Messages() (sent, received uint64)
	// Dropped returns how many connections and frames the bus has dropped since the start,
	// by reason. It contains every reason.
	Dropped() map[string]int64

	AddSlots(ctx context.Context, set slots.Set) error
	DelSlots(ctx context.Context, set slots.Set) error
	// TakeLostSlots gives slots of a shard whose copies have all failed to this node's
	// shard. Their keys are lost.
	TakeLostSlots(ctx context.Context, from topology.ShardID, set slots.Set) error
	// OpenSlot marks a slot of this node's shard as half-way moved to or from the peer.
	// CloseSlot removes that mark.
	OpenSlot(ctx context.Context, slot slots.Slot, state topology.OpenState, peer topology.NodeID) error
	CloseSlot(ctx context.Context, slot slots.Slot) error
	// AddSlotTo gives a slot without an owner to any shard.
	AddSlotTo(ctx context.Context, slot slots.Slot, to topology.ShardID) error
	// GiveSlot gives a slot of this node's shard to another one. It is refused with
	// ErrSlotHasKeys while this node has keys of it, and with ErrSlotMigrating while a
	// third node may have some.
	GiveSlot(ctx context.Context, slot slots.Slot, to topology.ShardID) error
	// BumpEpoch gives this node's shard a new config epoch.
	BumpEpoch(ctx context.Context) error
	Meet(ctx context.Context, host string, port, busPort int) error
	Replicate(ctx context.Context, primary topology.NodeID) error
	// Detach makes this replica the primary of a shard of its own, without keys and slots.
	Detach(ctx context.Context) error
	Forget(ctx context.Context, node topology.NodeID) error
	// PinVoters replaces the set of nodes that vote whenever they are up.
	PinVoters(ctx context.Context, nodes []topology.NodeID) error
	Reset(ctx context.Context, hard bool) error
	// Recover makes this node the only voter of its cluster, which must be in this generation
	// and have lost most of its voters.
	Recover(ctx context.Context, generation uint64) error
	// RaiseVersion raises the protocol version of the cluster for good, if every member speaks version.
	RaiseVersion(ctx context.Context, version topology.Version) error
	// ForgottenReplica reports whether this node was a replica when it was forgotten.
	ForgottenReplica() bool
	Failover(ctx context.Context, mode FailoverMode) error
	SetConfigEpoch(epoch uint64) error
	// AcceptLosses records that an operator knows of all losses of data so far.
	AcceptLosses(ctx context.Context) error
	// Configure changes settings of the whole cluster.
	Configure(ctx context.Context, e topology.SetClusterConfig) error

	// Links returns the connections of the bus.
	Links() []bus.Link

	// MigrateSlots begins one job for each request, all or none, and returns their names.
	MigrateSlots(ctx context.Context, moves []MoveRequest) (jobs []string, err error)
	// Progress returns the progress of a job, as far as this node takes or took part in it.
	Progress(job string) Progress
	// CancelMove ends an open job. cancelled is false if it has ended before.
	CancelMove(ctx context.Context, job string) (cancelled bool, err error)
}

// Health is how one node looks from another.
type Health struct {
	// Suspect ("fail?") is set for the primary of slots that no node has served for a moment,
	// as in every failover.
	Suspect bool
	// Failed ("fail") is set for a node that a majority of voters considers failed, and for the
	// primary, even this node, of slots that no node has served for longer than a failover takes.
	Failed bool
	Linked bool // the bus has a connection
	// Loading is set for a replica that has no data of its primary yet.
	Loading            bool
	PingSentMillis     int64 // Unix time of the oldest unanswered ping, 0 if none
	PongReceivedMillis int64 // Unix time of the newest answer, 0 if none
	// Offset is the newest replication offset known of the node.
	Offset int64
}

// FailoverMode is how CLUSTER FAILOVER was asked for.
type FailoverMode uint8

const (
	// FailoverGraceful is agreed with the primary; no write is lost.
	FailoverGraceful FailoverMode = iota
	// FailoverForce does not ask the primary but waits for the end of its lease.
	FailoverForce
	// FailoverTakeover waits for nothing.
	FailoverTakeover
)

// MoveRequest asks for the move of slots to the shard of a primary.
type MoveRequest struct {
	Slots   slots.Set
	Target  topology.NodeID
	Waivers topology.Waivers
}

// Progress is the state of an open slot move at one of its ends.
type Progress struct {
	Phase         string // one word, "" if this node has nothing to do with it
	Message       string
	LastAckMillis int64 // Unix time of the last acknowledgement of the other side
	BehindBytes   int64 // effects not yet acknowledged
	KeysDone      int64 // of the snapshot
	KeysTotal     int64
	HeldMillis    int64 // how long commands on the slots had to wait at the end
}
