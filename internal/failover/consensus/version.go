package consensus

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/bus"
	"github.com/redwingdb/redwing/internal/topology"
)

// The protocol version of the cluster (docs/format/versions.md) is in the log. A node copies it to two
// places that keep older builds out: the bus refuses their connections, and node.json makes them refuse
// the folder.

const (
	// versionWait is how long a node waits for another one to state its versions.
	versionWait = 2 * time.Second
	// maxVersionCalls limits the calls of RaiseVersion that are in flight.
	maxVersionCalls = 64
)

// RaiseVersion raises the cluster's protocol version to version, for good. Every member must answer
// that it speaks version; otherwise the error names those that do not, and nothing has changed.
func (c *Consensus) RaiseVersion(ctx context.Context, version topology.Version) error {
	v, err := c.Fresh(ctx)
	if err != nil || v.AtLeast(version) {
		return err
	}
	e := topology.RaiseVersion{Version: version, Runs: make([]topology.Member, len(v.Nodes))}
	errs := make([]error, len(v.Nodes))
	calls := make(chan struct{}, maxVersionCalls)
	var wg sync.WaitGroup
	for i := range v.Nodes {
		calls <- struct{}{}
		wg.Go(func() {
			defer func() { <-calls }()
			e.Runs[i], errs[i] = c.confirmVersion(ctx, &v.Nodes[i], version)
		})
	}
	wg.Wait()
	if err := errors.Join(errs...); err != nil {
		return err
	}
	index, err := c.Propose(ctx, e)
	if err == nil {
		c.Settle(ctx, index)
	}
	return err
}

// confirmVersion returns the run that answers at the address of n, if that run speaks version.
func (c *Consensus) confirmVersion(ctx context.Context, n *topology.Node, version topology.Version) (topology.Member, error) {
	info := infoReply{infoCall: infoCall{Node: n.ID}, Run: c.opt.Run, Speaks: c.opt.speaks}
	if n.ID != c.Self() {
		ctx, cancel := context.WithTimeout(ctx, versionWait)
		defer cancel()
		var err error
		if info, err = c.askInfo(ctx, n.Addr.Bus()); err != nil {
			// Not %w: after a deadline, callers would take the outcome for unknown.
			return topology.Member{}, fmt.Errorf("node %s does not answer: %v", n.Addr.Client(), err)
		}
	}
	if !info.Speaks.Has(version) {
		return topology.Member{}, fmt.Errorf("node %s speaks protocol version %s, not %d: %w", n.Addr.Client(), info.Speaks, version, topology.ErrVersion)
	}
	return topology.Member{Node: info.Node, Run: info.Run}, nil
}

// followVersion stores the cluster's version whenever the View has a later one than node.json.
func (c *Consensus) followVersion() {
	raised := func(v *topology.View) bool {
		s := c.stateCopy()
		return v.Formed() && v.ClusterID == s.Cluster && v.Version() > s.Version
	}
	for c.awaitView(c.ctx, raised) == nil && c.lock(c.ctx) {
		var err error
		s := c.stateCopy()
		if v := c.View(); raised(v) {
			s.Version = v.Version()
			c.setIdentity(&s)
			c.log.Info("protocol version raised", zap.Uint8("version", uint8(s.Version)))
			err = c.setState(s)
		}
		c.unlock()
		if err != nil {
			c.log.Warn("protocol version not saved", zap.Error(err))
			select {
			case <-c.ctx.Done():
			case <-time.After(time.Second):
			}
		}
	}
}

// checkVersion returns an error if this node cannot be a member of the cluster of the node that has
// sent info.
func (c *Consensus) checkVersion(info *infoReply) error {
	if err := info.checkSupported(); err != nil {
		return err
	}
	if version := max(info.Version, topology.Version1); !c.opt.speaks.Has(version) {
		return fmt.Errorf("node %s speaks protocol version %s, and the cluster has %d: %w", c.Self(), c.opt.speaks, version, topology.ErrVersion)
	}
	return nil
}

// checkSupported refuses the builds from before version 1. They state no version either, but they get
// their leases from the leader and not from the voters, so a mixed cluster stops serving. The same change
// has added Users to the reply.
func (info *infoReply) checkSupported() error {
	if info.Users {
		return nil
	}
	return fmt.Errorf("node %s runs a build from before protocol version 1, which cannot share a cluster with this one: %w", info.Node, topology.ErrVersion)
}

// checkJoiner refuses a joining node from before version 1. Apply checks the later ones.
func (c *Consensus) checkJoiner(ctx context.Context, from bus.Peer) error {
	if from.Version > uint8(topology.Version1) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	if info, err := c.askInfo(ctx, from.Addr); err == nil {
		return info.checkSupported()
	}
	return nil
}

// checkFirstUpgrade refuses to start if the folder may be from before version 1, and a voter still runs
// such a build. It changes no file, so that the old build can start again. Only folders without the copy
// of node.json can be that old; other starts ask nobody.
func checkFirstUpgrade(o *Options) error {
	if _, err := os.Stat(filepath.Join(o.Dir, stateCopy)); err == nil {
		return nil
	}
	s, err := readState(filepath.Join(o.Dir, stateFile), o.speaks)
	if err != nil {
		return nil // loadState reports it
	}
	v, _ := loadView(o.Dir, &s)
	if v == nil {
		return nil
	}
	o.Bus.SetIdentity(bus.Identity{Node: string(s.Node), Run: string(o.Run)})
	ctx, cancel := context.WithTimeout(context.Background(), versionWait)
	defer cancel()
	voters := v.Voters()
	errs := make([]error, len(voters))
	var wg sync.WaitGroup
	for i, id := range voters {
		if id == s.Node {
			continue
		}
		wg.Go(func() {
			data, _, err := o.Bus.CallAddr(ctx, v.Node(id).Addr.Bus(), openInfo, encode(infoCall{}))
			if info, bad := decode[infoReply](data); err == nil && bad == nil && info.Cluster == s.Cluster {
				errs[i] = info.checkSupported()
			}
		})
	}
	wg.Wait()
	if err := cmp.Or(errs...); err != nil {
		return fmt.Errorf("%w. Stop all nodes, then start them with the new build. The old build can still start here", err)
	}
	return nil
}
