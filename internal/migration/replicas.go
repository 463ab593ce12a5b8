package migration

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/effects"
	"github.com/redwingdb/redwing/internal/topology"
)

// ReplicaState is a linked replica as replication knows it.
type ReplicaState struct {
	Node   topology.NodeID
	Online bool          // its full sync is complete
	Offset int64         // acknowledged
	Silent time.Duration // since it was last heard
}

// LinkedReplicas implements Replicas on the state that replication reports.
type LinkedReplicas struct {
	// States returns the linked replicas.
	States func() []ReplicaState
	// StagelessSyncs is Replicas.SyncsWithoutStages.
	StagelessSyncs func() uint64
	// Log is where REPLCONF GETACK is appended.
	Log *effects.Log
	// NodeTimeout is how long a silent replica counts: cluster-node-timeout.
	NodeTimeout func() time.Duration

	askedOffset atomic.Int64 // offset at which LagBytes last requested an acknowledgement
}

// Confirm checks the acknowledgements every ackPollInterval, and requests new ones at every
// pollsPerRequest-th check.
const (
	ackPollInterval = time.Millisecond
	pollsPerRequest = 50
	// requestBytes is the distance of the offsets at which LagBytes requests
	// acknowledgements.
	requestBytes = 2 << 20
)

// Confirm returns nil once every replica that is online and not silent has acknowledged
// offset.
func (a *LinkedReplicas) Confirm(ctx context.Context, offset int64) error {
	for try := 0; ; try++ {
		if a.confirmed(offset) {
			return nil
		}
		if try%pollsPerRequest == 0 {
			a.requestAck()
		}
		if err := clock.Sleep(ctx, ackPollInterval); err != nil {
			return err
		}
	}
}

func (a *LinkedReplicas) confirmed(offset int64) bool {
	for _, c := range a.States() {
		if c.Online && c.Silent < a.NodeTimeout() && c.Offset < offset {
			return false
		}
	}
	return true
}

// Having implements Replicas.
func (a *LinkedReplicas) Having(offset int64) (nodes []topology.NodeID) {
	for _, c := range a.States() {
		if c.Online && c.Silent < a.NodeTimeout() && c.Offset >= offset {
			nodes = append(nodes, c.Node)
		}
	}
	return nodes
}

// LagBytes is how many bytes the slowest online replica is behind. Replicas acknowledge
// once a second by themselves. If the lag exceeds requestBytes, LagBytes requests an
// acknowledgement.
func (a *LinkedReplicas) LagBytes() (lag int64) {
	end := a.Log.Offset()
	for _, c := range a.States() {
		if c.Online && c.Silent < a.NodeTimeout() {
			lag = max(lag, end-c.Offset)
		}
	}
	if asked := a.askedOffset.Load(); lag > requestBytes && end-asked > requestBytes && a.askedOffset.CompareAndSwap(asked, end) {
		a.requestAck()
	}
	return lag
}

func (a *LinkedReplicas) requestAck() {
	a.Log.AppendControl([]byte("REPLCONF"), []byte("GETACK"), []byte("*"))
}

// SyncsWithoutStages implements Replicas.
func (a *LinkedReplicas) SyncsWithoutStages() uint64 { return a.StagelessSyncs() }
