package replication

import (
	"context"
	"fmt"
	"slices"
)

// InSync answers what replication must know about synchronous writes. The answers follow from the
// topology log. Any goroutine may call its functions.
type InSync struct {
	// Allowed reports whether clients of the shard may wait for its replicas. If so, a replica
	// acknowledges whenever it has applied everything it has received, and a primary keeps its backlog for
	// absent replicas. It costs an atomic load.
	Allowed func() bool
	// OnAck is called when a replica has acknowledged something, while Allowed returns true. Locks are
	// held, so it must return at once.
	OnAck func()
	// AwaitOutside returns once the run of a node is in no in-sync set, and no pending proposal can
	// add it. Then the node may drop its data for a full sync.
	AwaitOutside func(ctx context.Context, node, run string) error
	// AwaitMayDrop is the same check by the replica. It returns once this node's own View knows its
	// run and does not have it in sync. The primary's View may be older: it may not know that this
	// run continues with the data of one that was in sync.
	AwaitMayDrop func(ctx context.Context) error
	// DiskOnly reports whether this copy acknowledges only what its append-only file has on disk,
	// because its next run is to continue with that.
	DiskOnly func() bool
	// NeedsFile reports whether this copy may be in sync only with a complete append-only file. May be nil.
	NeedsFile func() bool
}

// ackVolatile is the word by which a replica marks an acknowledgement that no file backs, although its
// settings promise one. Other servers ignore it.
const ackVolatile = "RW-VOLATILE"

func (i *InSync) needsFile() bool { return i != nil && i.NeedsFile != nil && i.NeedsFile() }

func (i *InSync) diskOnly() bool { return i != nil && i.DiskOnly() }

func (i *InSync) allowed() bool { return i != nil && i.Allowed() }

func (i *InSync) acked() {
	if i.allowed() {
		i.OnAck()
	}
}

// awaitOutside delays the full sync of a replica of the same cluster while replies rely on the data
// that it has.
func (rc *replicaConn) awaitOutside(ctx context.Context) error {
	i := rc.r.o.InSync
	if i == nil || rc.hs.node == "" || rc.hs.rdbOnly {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, rc.r.settings().Timeout)
	defer cancel()
	if err := i.AwaitOutside(ctx, rc.hs.node, rc.hs.run); err != nil {
		return fmt.Errorf("replication: the replica does not leave the in-sync set: %w", err)
	}
	return nil
}

// awaitMayDrop waits until this node may replace its data by the primary's.
func (pc *primaryConn) awaitMayDrop() error {
	i := pc.r.o.InSync
	if i == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(pc.l.ctx, pc.r.settings().Timeout)
	defer cancel()
	if err := i.AwaitMayDrop(ctx); err != nil {
		return fmt.Errorf("replication: this copy may be in sync, so it keeps its data: %w", err)
	}
	return nil
}

// Copies appends the connected replicas of the same cluster to dst. If a run has several
// connections, only the newest counts.
func (r *Replication) Copies(dst []ReplicaInfo) []ReplicaInfo {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, rc := range slices.Backward(r.mu.replicas) {
		if rc.hs.node == "" || slices.ContainsFunc(dst, func(c ReplicaInfo) bool { return c.Node == rc.hs.node && c.Run == rc.hs.run }) {
			continue
		}
		dst = append(dst, ReplicaInfo{
			Online: rc.state == stateOnline, Offset: rc.lastAck, AckMono: rc.ackAt, Node: rc.hs.node, Run: rc.hs.run,
			Volatile: !rc.durable,
		})
	}
	return dst
}
