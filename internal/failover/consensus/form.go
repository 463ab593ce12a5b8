package consensus

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/slots"
	"github.com/redwingdb/redwing/internal/topology"
)

// NewLinkKey returns a random topology.View.LinkKey.
func NewLinkKey() string { return randomHex(64) }

// Form makes this node a cluster of one that owns the given slots. It returns when that is
// in the log. If the node already belongs to a cluster, it returns topology.ErrFormed.
func (c *Consensus) Form(ctx context.Context, owned slots.Set) error {
	if !c.lock(ctx) {
		return c.endError(ctx)
	}
	defer c.unlock()
	return c.formLocked(ctx, owned)
}

func (c *Consensus) endError(ctx context.Context) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return ErrClosed
}

// formLocked is Form. REQUIRES: c.lifecycle held.
func (c *Consensus) formLocked(ctx context.Context, owned slots.Set) error {
	s := c.stateCopy()
	if s.Cluster != "" {
		return fmt.Errorf("cluster %s: %w", s.Cluster, topology.ErrFormed)
	}
	if s.Phase != phaseNone {
		return ErrJoining
	}
	before := s
	s.Cluster, s.Generation, s.Phase, s.Member, s.Version = randomHex(40), 1, phaseForming, true, c.opt.speaks.Max
	if err := c.setState(s); err != nil {
		return err
	}
	err := c.bootstrap(ctx, &s, owned)
	if err != nil { // undo everything
		c.stopMember(true)
		c.setState(before)
		c.setIdentity(&before)
		c.replace(c.localView(&before))
		return err
	}
	s.Phase = phaseNone
	if err := c.setState(s); err != nil {
		return err
	}
	c.wakeAll()
	c.log.Info("cluster formed", zap.String("cluster", s.Cluster))
	return nil
}

// bootstrap starts raft with this node as the only voter and proposes FormCluster.
func (c *Consensus) bootstrap(ctx context.Context, s *state, owned slots.Set) error {
	if err := os.RemoveAll(filepath.Join(c.opt.Dir, raftDir)); err != nil {
		return err
	}
	c.setIdentity(s)
	if err := c.startMember(true); err != nil {
		return err
	}
	m := c.member()
	n := c.self(s)
	id, addr := serverOf(&n)
	conf := raft.Configuration{Servers: []raft.Server{{ID: id, Address: addr, Suffrage: raft.Voter}}}
	if err := errors.Join(m.raft.BootstrapCluster(conf).Error(), m.stand()); err != nil {
		return err
	}
	term, epoch, _ := c.opt.Highest()
	e := topology.FormCluster{
		Header:    topology.Header{Request: randomHex(32), AtMillis: clock.WallMillis()},
		ClusterID: s.Cluster, Generation: s.Generation, Node: n, Shard: s.Shard, Slots: owned,
		Config:      topology.ClusterConfig{NodeTimeoutMillis: int(c.opt.NodeTimeout / time.Millisecond)},
		HighestTerm: term, HighestEpoch: epoch, Users: c.opt.Users(), LinkKey: NewLinkKey(),
		Version: s.Version,
	}
	data := topology.EncodeEntry(e)
	if len(data) > topology.MaxEntryBytes {
		return fmt.Errorf("the node has too many users for a cluster (acl-scope node leaves them out): %w", topology.ErrTooManyUsers)
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	r, err := c.askLeader(ctx, callPropose, data)
	if err != nil {
		return err
	}
	if err := r.err(); err != nil {
		return err
	}
	return c.awaitView(ctx, func(v *topology.View) bool { return v.ClusterID == s.Cluster })
}

// Leave ends the membership of this node. If a successor is named, it must be in the
// in-sync set of the node's shard, or the log refuses. The node keeps its data.
func (c *Consensus) Leave(ctx context.Context, successor topology.NodeID) error {
	ctx, cancel := context.WithTimeout(ctx, removeTimeout)
	defer cancel()
	_, err := c.Propose(ctx, topology.RemoveNode{
		Header: topology.Header{Request: randomHex(32), AtMillis: clock.WallMillis()},
		Node:   c.Self(), Incarnation: c.Incarnation(), Successor: successor,
	})
	return err
}

// Reset leaves the cluster, with its confirmation if that comes within 2 s, and starts
// again with a new incarnation, or with a new id if hard. The caller must have released the
// node's slots. Reset deletes this node's log and View; unless hard, clients are redirected by
// the old View for a while.
func (c *Consensus) Reset(ctx context.Context, hard bool) error {
	if v := c.View(); v.Formed() && len(v.Nodes) > 1 && v.Node(c.Self()) != nil {
		if err := c.Leave(ctx, ""); err != nil {
			c.log.Warn("left the cluster without its confirmation", zap.Error(err))
		}
	}
	if !c.lock(ctx) {
		return c.endError(ctx)
	}
	defer c.unlock()
	s := c.stateCopy()
	next := freshState()
	if !hard {
		next.Node, next.Incarnation = s.Node, s.Incarnation+1
	}
	next.Dissolved = s.Dissolved
	old := c.View()
	if len(old.Nodes) == 1 {
		next.dissolve(s.Cluster)
	}
	// The state comes first: once it is on disk, files of the old membership are ignored.
	if err := c.setState(next); err != nil {
		return err
	}
	c.setIdentity(&next)
	err := c.stopMember(true)
	os.Remove(filepath.Join(c.opt.Dir, viewFile))
	alone := c.localView(&next)
	if old.Formed() && !hard {
		alone.Left, alone.LeftUntil = old, clock.Mono()+int64(redirectsAfterLeaving)
	}
	c.replace(alone)
	c.opt.Serving(true)
	c.log.Info("reset", zap.Bool("hard", hard), zap.String("node", string(next.Node)))
	return err
}

// announce proposes this node's run and addresses whenever the View has other ones.
func (c *Consensus) announce() {
	for c.ctx.Err() == nil {
		if c.awaitView(c.ctx, func(v *topology.View) bool { return c.superseded(v) || c.unannounced(v) != nil }) != nil {
			return
		}
		if c.superseded(c.View()) {
			c.giveWay()
			return
		}
		ctx, cancel := context.WithTimeout(c.ctx, 5*time.Second)
		err := c.announceNow(ctx)
		cancel()
		if err != nil {
			c.log.Debug("announcement failed", zap.Error(err))
			select {
			case <-c.ctx.Done():
			case <-time.After(100 * time.Millisecond):
			}
		}
	}
}

// Announce tells the cluster what has changed in the result of Options.Node. It returns when the
// other nodes know, or an error; then they are told as soon as a majority of the voters answers.
func (c *Consensus) Announce(ctx context.Context) error {
	if !c.lock(ctx) {
		return c.endError(ctx)
	}
	s := c.stateCopy()
	c.setIdentity(&s)
	if s.Cluster == "" {
		alone := c.localView(&s)
		alone.Left, alone.LeftUntil = c.View().Left, c.View().LeftUntil
		c.replace(alone)
	}
	c.unlock()
	return c.announceNow(ctx)
}

// announceNow proposes what unannounced returns.
func (c *Consensus) announceNow(ctx context.Context) error {
	due := c.unannounced(c.View())
	if due == nil {
		return nil
	}
	if c.opt.Continues != nil {
		due.Continues = c.opt.Continues(c.ctx)
	}
	index, err := c.Propose(ctx, *due)
	if err == nil {
		c.Settle(ctx, index)
	}
	return err
}

// unannounced returns the entry that changes what v has about this node, nil if there is nothing
// to change or this node is no member.
func (c *Consensus) unannounced(v *topology.View) *topology.UpdateNode {
	s := c.stateCopy()
	n := v.Node(s.Node)
	if !v.Formed() || n == nil || n.Incarnation != s.Incarnation || s.Phase != phaseNone || c.superseded(v) {
		return nil
	}
	me := c.self(&s)
	if n.Run == me.Run && n.Addr == me.Addr && n.Hostname == me.Hostname && n.Zone == me.Zone && n.Priority == me.Priority && n.Databases == me.Databases {
		return nil
	}
	return &topology.UpdateNode{
		Header: topology.Header{Request: randomHex(32), AtMillis: clock.WallMillis()},
		Node:   me.ID, Incarnation: me.Incarnation, Run: me.Run, Speaks: c.opt.speaks,
		Addr: me.Addr, Hostname: me.Hostname, Zone: me.Zone, Priority: me.Priority, Databases: me.Databases,
	}
}
