package migration

import (
	"context"
	"errors"
	"net"
	"time"

	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/command"
	"github.com/redwingdb/redwing/internal/effects"
	"github.com/redwingdb/redwing/internal/engine"
	"github.com/redwingdb/redwing/internal/slots"
	"github.com/redwingdb/redwing/internal/topology"
)

// TopologyLog is the part of the topology log that a mover uses.
type TopologyLog interface {
	// View returns the newest applied View.
	View() *topology.View
	// Subscribe calls f after each apply, in order. f must not block.
	Subscribe(f func(old, new *topology.View)) (cancel func())
	// Propose returns nil once e is committed, a refusal (topology.IsRefusal), or an error
	// that leaves the outcome unknown. If e is proposed again with the same request id, it
	// is applied once.
	Propose(ctx context.Context, e topology.Entry) (index uint64, err error)
	// Fresh returns a View that is at least as new as the leader's at the time of the call.
	Fresh(ctx context.Context) (*topology.View, error)
}

// Replicas are the replicas of this node's shard, as a target needs them.
type Replicas interface {
	// Confirm returns nil once every replica that is linked in the current term has
	// acknowledged offset. A silent replica counts until replication drops it.
	Confirm(ctx context.Context, offset int64) error
	// Having returns the replicas that are linked, are not silent and have acknowledged offset.
	Having(offset int64) []topology.NodeID
	// LagBytes is how many bytes the slowest linked replica is behind; 0 without replicas.
	LagBytes() int64
	// SyncsWithoutStages counts the full syncs that have left staged slots out, as they do in a cluster
	// of protocol version 1. The count changes at the snapshot point, under the shard locks.
	SyncsWithoutStages() uint64
}

// Files are the files from which this node would start again, as a target needs them.
type Files interface {
	// Persist returns nil once the files have what is staged now, on disk unless the settings leave
	// that to the operating system. It may take as long as a save of all data.
	Persist(ctx context.Context) error
	// Purge is Persist, unless the files are known to have no keys of set. The caller has dropped these
	// slots, and a restart must not bring their keys back.
	Purge(ctx context.Context, set *slots.Set) error
	// Confirm returns nil once the effects up to offset are as durable as an acknowledged write.
	Confirm(ctx context.Context, offset int64) error
}

// Options of a Mover. Replicas, Files, WaitConfirmed, Refuses, OnSlotsLeft, NodeTimeout, Dir, RateBytes and
// Logger are optional.
type Options struct {
	Self     topology.NodeID
	Run      topology.RunID
	Keyspace *engine.Keyspace
	Log      *effects.Log // of this node's data
	Table    *command.Table
	Staging  *Staging
	Holds    *Holds
	Topology TopologyLog
	// Dial opens a connection of the bus' protocol "move" to a node.
	Dial func(ctx context.Context, node topology.NodeID) (net.Conn, error)
	// DataTerm returns the term that this node's data have reached: on a replica that of the last effect
	// that it has applied, on a primary its own, once it has taken the data over. It may lag the View.
	DataTerm func() uint64
	// Replicas of this node's shard. nil: it never has any.
	Replicas Replicas
	// Files of this node. nil: it has none.
	Files Files
	// WaitConfirmed returns once every reply that waits for the confirmation of a write is
	// complete, up to the offset of the log at the time of the call. nil: no reply waits.
	WaitConfirmed func(ctx context.Context) error
	// Refuses returns why this node refuses writes of clients at the moment, such as a full
	// disk, or nil. It then takes no slots either. No shard may be locked. nil: it never refuses.
	Refuses func() error
	// OnSlotsLeft is told which slots have left this node by a committed move, before
	// commands on them continue. Their watched keys become dirty.
	OnSlotsLeft func(set *slots.Set)
	// NodeTimeout is cluster-node-timeout, which may change. nil: topology.DefaultNodeTimeout.
	NodeTimeout func() time.Duration
	// Dir is the folder of unnamed temporary files. nil: that of the system.
	Dir func() string
	// RateBytes bounds the bytes a second that a job sends of its snapshot. 0: no limit.
	RateBytes func() int64
	Logger    *zap.Logger
}

// Validate returns an error that names every invalid field.
func (o *Options) Validate() error {
	var errs []error
	need := func(ok bool, name string) {
		if !ok {
			errs = append(errs, errors.New("migration: "+name+" is missing"))
		}
	}
	need(o.Self.Valid(), "Self")
	need(o.Run.Valid(), "Run")
	need(o.Keyspace != nil, "Keyspace")
	need(o.Log != nil, "Log")
	need(o.Table != nil, "Table")
	need(o.Staging != nil, "Staging")
	need(o.Holds != nil, "Holds")
	need(o.Topology != nil, "Topology")
	need(o.Dial != nil, "Dial")
	need(o.DataTerm != nil, "DataTerm")
	return errors.Join(errs...)
}

type noReplicas struct{}

func (noReplicas) Confirm(context.Context, int64) error { return nil }

func (noReplicas) LagBytes() int64 { return 0 }

func (noReplicas) Having(int64) []topology.NodeID { return nil }

func (noReplicas) SyncsWithoutStages() uint64 { return 0 }

type noFiles struct{}

func (noFiles) Persist(context.Context) error { return nil }

func (noFiles) Purge(context.Context, *slots.Set) error { return nil }

func (noFiles) Confirm(context.Context, int64) error { return nil }
