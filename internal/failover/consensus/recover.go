package consensus

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/bus"
	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/disk"
	"github.com/redwingdb/redwing/internal/topology"
)

// ErrHasQuorum is returned by Recover when the cluster can still decide by itself.
var ErrHasQuorum = errors.New("consensus: the voters of the cluster still have a majority: nothing has to be recovered")

// recoveredDir has the stores of a new generation until they replace those in raftDir.
const recoveredDir = "raft.recovered"

const (
	// quorumWait is how long Recover looks for a leader: longer than an election takes.
	quorumWait = 2 * time.Second
	// renewEvery is how often the leader looks for nodes of an older generation.
	renewEvery = time.Second
)

// Recover begins a new generation of the cluster, with this node as the only voter. It is an order of
// the operator, for a cluster that has lost most of its voters for good. The new generation begins with
// the newest View of all members that answer. They follow it at once, the others when they come back,
// and what those have written since may then be lost. generation is the one that the operator has
// seen: the order is refused if there is a newer one.
//
// Two nodes may recover at the same time. Their generations differ by chance, and the higher one wins.
func (c *Consensus) Recover(ctx context.Context, generation uint64) error {
	if err := c.checkNoQuorum(ctx); err != nil {
		return err
	}
	newest := c.newestView(ctx)
	if !c.lock(ctx) {
		return c.endError(ctx)
	}
	defer c.unlock()
	s := c.stateCopy()
	switch {
	case s.Cluster == "":
		return topology.ErrNotFormed
	case s.Phase != phaseNone:
		return ErrJoining
	case s.Generation != generation || newest.Generation != generation:
		return fmt.Errorf("the cluster is in generation %d, not %d: %w", s.Generation, generation, topology.ErrForeign)
	case newest.Node(s.Node) == nil:
		return removedError(s.Node)
	}
	next := newest.Recovered(s.Node, generation+1+rand.Uint64N(1<<20), clock.WallMillis())
	if err := c.writeRecovered(&s, next); err != nil {
		return err
	}
	if err := c.stopMember(false); err != nil && !errors.Is(err, ErrPoisoned) {
		c.log.Warn("old raft log not closed", zap.Error(err))
	}
	// From here on the old generation is over for this node, also if it ends now.
	s.Generation, s.Member, s.Phase = next.Generation, true, phaseRecovering
	if err := c.setState(s); err != nil {
		return err
	}
	s, err := finishRecovery(c.opt.Dir, s)
	if err != nil {
		return err
	}
	c.mu.Lock()
	c.mu.state = s
	c.mu.Unlock()
	c.setIdentity(&s)
	c.replace(next)
	c.lost.Store(false)
	if err := c.startMember(false); err != nil {
		return err
	}
	c.log.Warn("the cluster was recovered without its voters", zap.Uint64("generation", s.Generation))
	c.renewOthers(ctx, func(topology.NodeID) bool { return true })
	return nil
}

// checkNoQuorum returns ErrHasQuorum if a leader or a majority of the voters answers.
func (c *Consensus) checkNoQuorum(ctx context.Context) error {
	if !c.Formed() {
		return topology.ErrNotFormed
	}
	soon, cancel := context.WithTimeout(ctx, quorumWait)
	defer cancel()
	if _, err := c.Fresh(soon); err == nil {
		return ErrHasQuorum
	}
	if c.majorityAnswers(ctx) {
		return ErrHasQuorum
	}
	return nil
}

// majorityAnswers reports whether raft runs on a majority of the voters.
func (c *Consensus) majorityAnswers(ctx context.Context) bool {
	voters := c.Voters()
	working := make(chan bool, len(voters))
	for _, id := range voters {
		go func() {
			if id == c.Self() {
				working <- c.IsMember()
				return
			}
			ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
			defer cancel()
			st, err := call[statusReply](ctx, c, id, callStatus, struct{}{})
			working <- err == nil && st.Running
		}()
	}
	n := 0
	for range voters {
		if <-working {
			n++
		}
	}
	return n > len(voters)/2
}

// newestView returns the newest View of this node and all members that answer.
func (c *Consensus) newestView(ctx context.Context) *topology.View {
	var mu sync.Mutex
	newest := c.View()
	c.eachMember(newest, func(n *topology.Node) {
		ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
		defer cancel()
		data, err := c.bus.Call(ctx, string(n.ID), callView, encode(awaitCall{c.View().Index}))
		if err != nil || len(data) <= 2 {
			return
		}
		v, err := topology.DecodeView(data)
		mu.Lock()
		defer mu.Unlock()
		if err == nil && v.Index > newest.Index && v.ClusterID == newest.ClusterID && v.Generation == newest.Generation {
			newest = v
		}
	})
	return newest
}

// parallelCalls limits eachMember.
const parallelCalls = 32

// eachMember calls f for the other nodes of v, some at a time, and waits for all.
func (c *Consensus) eachMember(v *topology.View, f func(n *topology.Node)) {
	var wg sync.WaitGroup
	slots := make(chan struct{}, parallelCalls)
	for i := range v.Nodes {
		n := &v.Nodes[i]
		if n.ID == c.Self() {
			continue
		}
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			f(n)
		})
	}
	wg.Wait()
}

// writeRecovered writes the stores of a new generation: a snapshot with v, and an empty log after it.
func (c *Consensus) writeRecovered(s *state, v *topology.View) error {
	dir := filepath.Join(c.opt.Dir, recoveredDir)
	if err := errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o700)); err != nil {
		return err
	}
	id, addr := serverOf(v.Node(s.Node))
	term := max(v.LeadTerm, c.RaftTerm())
	sink, err := snapshotStore{dir}.Create(1, v.Index, term, raft.Configuration{
		Servers: []raft.Server{{ID: id, Address: addr, Suffrage: raft.Voter}},
	}, v.Index, nil)
	if err == nil {
		err = snapshot{v}.Persist(sink)
	}
	if err != nil {
		return err
	}
	wal, err := c.opt.openStores(dir, c.log)
	if err != nil {
		return err
	}
	sealed, err := sealStores(dir, wal)
	if err != nil {
		return errors.Join(err, wal.Close())
	}
	if err := errors.Join(sealed.SetUint64([]byte("CurrentTerm"), term), sealed.Close()); err != nil {
		return err
	}
	return replaceFile(filepath.Join(dir, memberTag), []byte(s.raftID()+"@"+s.Cluster))
}

// finishRecovery puts the new stores in the place of the old ones. It can be repeated after a crash.
func finishRecovery(dir string, s state) (state, error) {
	from, to := filepath.Join(dir, recoveredDir), filepath.Join(dir, raftDir)
	if _, err := os.Stat(from); err == nil {
		if err := errors.Join(os.RemoveAll(to), os.Rename(from, to), disk.OS{}.SyncDir(dir)); err != nil {
			return s, err
		}
	} else if !errors.Is(err, fs.ErrNotExist) {
		return s, err
	}
	s.Phase = phaseNone
	return s, s.save(dir)
}

// renewOthers tells members of which pick returns true that there is a newer generation.
func (c *Consensus) renewOthers(ctx context.Context, pick func(topology.NodeID) bool) {
	s := c.stateCopy()
	q := encode(generationCall{Cluster: s.Cluster, Generation: s.Generation, Addr: c.opt.Node().Addr.Bus()})
	c.eachMember(c.View(), func(n *topology.Node) {
		if !pick(n.ID) {
			return
		}
		ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
		defer cancel()
		if _, _, err := c.bus.CallAddr(ctx, n.Addr.Bus(), openNewer, q); err != nil {
			c.log.Debug("node not told of the new generation", zap.String("node", string(n.ID)), zap.Error(err))
		}
	})
}

// renewReturned looks for nodes that come back after a recovery, and still belong to an older generation.
func (c *Consensus) renewReturned() {
	for clock.Sleep(c.ctx, renewEvery) == nil {
		if c.IsLeader() && c.View().Generation > 1 {
			c.renewOthers(c.ctx, func(n topology.NodeID) bool {
				_, heard := c.bus.Heard(string(n))
				return time.Duration(clock.Mono()-heard) > renewEvery
			})
		}
	}
}

// onNewer follows the caller if that belongs to a newer generation of this node's cluster.
func (c *Consensus) onNewer(from bus.Peer, q generationCall) (struct{}, error) {
	if s := c.stateCopy(); s.Cluster != q.Cluster || s.Generation >= q.Generation {
		return struct{}{}, nil
	}
	addr := from.Addr // reachable, while the announced one may be a wildcard
	if addr == "" {
		addr = q.Addr
	}
	c.spawn(func() {
		if err := c.renew(addr); err != nil {
			c.log.Warn("cannot follow the new generation of the cluster", zap.Error(err))
		}
	})
	return struct{}{}, nil
}

// renew takes the View of a node of a newer generation, and gives up this node's part in the old one.
func (c *Consensus) renew(addr string) error {
	ctx, cancel := context.WithTimeout(c.ctx, catchUpTimeout)
	defer cancel()
	if !c.lock(ctx) {
		return c.endError(ctx)
	}
	defer c.unlock()
	s := c.stateCopy()
	data, _, err := c.bus.CallAddr(ctx, addr, openView, encode(generationCall{Cluster: s.Cluster}))
	if err != nil {
		return err
	}
	v, err := topology.DecodeView(data)
	if err != nil || s.Phase != phaseNone || v.ClusterID != s.Cluster || v.Generation <= s.Generation {
		return err // perhaps it has followed already
	}
	c.log.Warn("the cluster was recovered without its voters: this node follows", zap.Uint64("generation", v.Generation))
	return c.joined(&s, v)
}

// onOpenView answers a node of an older generation with the View.
func (c *Consensus) onOpenView(_ bus.Peer, q generationCall) (any, error) {
	v := c.View()
	if v.ClusterID != q.Cluster {
		return nil, fmt.Errorf("cluster %.40s: %w", q.Cluster, topology.ErrForeign)
	}
	return v, nil
}
