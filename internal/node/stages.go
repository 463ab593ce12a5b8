package node

import (
	"errors"

	"github.com/redwingdb/redwing/internal/persist"
	"github.com/redwingdb/redwing/internal/topology"
)

// Staged slots are a part of a node's data: RDB files, bases of the append-only file and full syncs
// contain them. So every copy that has reached an offset of the stream has all that was staged before it.

// errStaging refuses a reload of the data. Records of a move that arrive during it would find no stage.
var errStaging = errors.New("slots are being moved to this node")

// snapshotsAreWhole reports whether a snapshot would contain all staged slots. A node of protocol
// version 1 would take their keys for its own.
func (n *Node) snapshotsAreWhole() bool {
	return n.cluster == nil || n.cluster.View().AtLeast(topology.Version2) || !n.staging.Busy()
}

// stages is replication.Options.Stages.
func (n *Node) stages() (stages string, ok bool) {
	if ok = n.snapshotsAreWhole(); ok && n.cluster != nil {
		stages = n.staging.Describe()
	}
	return stages, ok
}

// restoreStages opens the stages of a file that was loaded. A server outside of a cluster has loaded
// their keys like all others: the file may be their only copy.
func (n *Node) restoreStages(file *persist.Loaded) error {
	if n.cluster == nil {
		return nil
	}
	return n.staging.Restore(file.Position.Stages)
}

// dataDropped is replication.Options.OnDropData.
func (n *Node) dataDropped() {
	n.staging.Reset()
	if n.cluster != nil {
		n.cluster.DataDropped()
	}
}

// slotsChanged starts a save after slots have come or gone, if the node would start from its RDB file.
func (n *Node) slotsChanged() {
	if !n.cfg.AppendOnly.Get() {
		n.saves.SaveSoon()
	}
}
