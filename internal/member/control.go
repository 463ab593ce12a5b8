package member

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/bus"
	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/commands/cluster"
	"github.com/redwingdb/redwing/internal/topology"
)

// What the CLUSTER commands do (cluster.Control).

var (
	errNotStarted = errors.New("the node is still starting")
	errNotPrimary = errors.New("this node is not the primary of its shard")
	// ErrLastInSync is returned when this node must keep its data, because no other in-sync
	// copy of the shard answers.
	ErrLastInSync = errors.New("this node has the last in-sync copy of its shard: no other one answers, and acknowledged writes would be lost. " +
		"Wait for another one, or end the node and remove its files")
)

const (
	// meetTimeout bounds a MEET, which may go on after the command was answered.
	meetTimeout = 30 * time.Second
	// leaveTimeout bounds the requests of a RESET to other nodes.
	leaveTimeout = 2 * time.Second
	// announceTimeout bounds how long CONFIG SET waits for the other nodes.
	announceTimeout = 2 * time.Second
	// successorsWait bounds how long Configure waits for copies to be in sync, and successorsPause is
	// the time between two looks.
	successorsWait, successorsPause = 2 * time.Second, 10 * time.Millisecond
	// proposeAgain is the pause before an entry with unknown outcome is proposed again.
	proposeAgain = 50 * time.Millisecond
)

// Local returns this node as it announces itself.
func (c *Cluster) Local() topology.Node {
	n := c.announced()
	n.ID, n.Incarnation = c.consensus.Self(), c.consensus.Incarnation()
	if s := c.consensus.View().ShardOf(n.ID); s != nil {
		n.Shard = s.ID
	}
	return n
}

// ConfigEpoch returns the number that SetConfigEpoch has stored.
func (c *Cluster) ConfigEpoch() uint64 { return c.epoch.Load() }

// SetConfigEpoch stores a number for the cluster that this node may form later.
func (c *Cluster) SetConfigEpoch(epoch uint64) error {
	c.epoch.Store(epoch)
	return nil
}

// Configure changes settings of the whole cluster. If only copies in sync may take over from then on,
// it waits a moment for every shard to have one beside its primary: a primary that died before that
// would have no successor.
func (c *Cluster) Configure(ctx context.Context, e topology.SetClusterConfig) error {
	e.Header = header()
	known := c.consensus.View().Config.InSyncOnly()
	if err := c.propose(ctx, e); err != nil || known {
		return err
	}
	m := c.member.Load()
	if m == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, successorsWait)
	defer cancel()
	for lacksSuccessor(c.consensus.View(), m.driver.Down) && clock.Sleep(ctx, successorsPause) == nil {
	}
	return nil
}

// lacksSuccessor reports whether only copies in sync may take over, and a shard has none beside its
// primary although a replica lives.
func lacksSuccessor(v *topology.View, down func(topology.NodeID) bool) bool {
	return v.Config.InSyncOnly() && slices.ContainsFunc(v.Shards, func(s topology.Shard) bool {
		return len(s.InSync) < 2 && slices.ContainsFunc(s.Replicas, func(id topology.NodeID) bool { return !down(id) })
	})
}

// Announce tells the cluster what CONFIG SET has changed about this node. It waits for the others
// to know, but not for a cluster that is down: that is told later.
func (c *Cluster) Announce() {
	ctx, cancel := context.WithTimeout(context.Background(), announceTimeout)
	defer cancel()
	if err := c.consensus.Announce(ctx); err != nil {
		c.log.Warn("the other nodes do not know the change of this node yet", zap.Error(err))
	}
}

// Failover makes this replica the primary of its shard.
func (c *Cluster) Failover(ctx context.Context, mode cluster.FailoverMode) error {
	m := c.member.Load()
	if m == nil {
		return errNotStarted
	}
	if mode == cluster.FailoverGraceful {
		soon, cancel := context.WithTimeout(ctx, c.nodeTimeout()/3) // the rest is for the failover
		defer c.consensus.PrepareTakeover(soon)()
		cancel()
	}
	return m.driver.Failover(ctx, [...]topology.PromoteMode{
		cluster.FailoverGraceful: topology.PromoteGraceful,
		cluster.FailoverForce:    topology.PromoteForce,
		cluster.FailoverTakeover: topology.PromoteTakeover,
	}[mode])
}

// PinVoters replaces the set of nodes that vote whenever they are up.
func (c *Cluster) PinVoters(ctx context.Context, nodes []topology.NodeID) error {
	return c.propose(ctx, topology.PinVoters{Header: header(), Nodes: nodes})
}

// Recover makes this node the only voter of a cluster that has lost most of them.
func (c *Cluster) Recover(ctx context.Context, generation uint64) error {
	return c.consensus.Recover(ctx, generation)
}

// RaiseVersion raises the protocol version of the cluster, if every member speaks version.
func (c *Cluster) RaiseVersion(ctx context.Context, version topology.Version) error {
	return c.consensus.RaiseVersion(ctx, version)
}

// Messages returns how many messages the bus has sent and received.
func (c *Cluster) Messages() (sent, received uint64) { return c.bus.Messages() }

// Links returns the connections of the bus.
func (c *Cluster) Links() []bus.Link { return c.bus.Links() }

// Dropped returns how many connections and frames the bus has dropped, by reason.
func (c *Cluster) Dropped() map[string]int64 { return c.bus.Dropped() }

func header() topology.Header {
	var request [16]byte
	rand.Read(request[:]) // never fails since Go 1.24
	return topology.Header{Request: hex.EncodeToString(request[:]), AtMillis: clock.WallMillis()}
}

// propose commits an entry, and waits a moment for the other nodes to apply it.
func (c *Cluster) propose(ctx context.Context, e topology.Entry) error {
	index, err := c.consensus.Propose(ctx, e)
	if err == nil {
		c.consensus.Settle(ctx, index)
	}
	return err
}

// spawn runs f in a goroutine, with a context that ends with Run's. It returns false if Run
// has not begun or has ended.
func (c *Cluster) spawn(f func(ctx context.Context)) bool {
	c.mu.Lock()
	ctx := c.mu.ctx
	c.mu.Unlock()
	if ctx == nil || ctx.Err() != nil {
		return false
	}
	go f(ctx)
	return true
}
