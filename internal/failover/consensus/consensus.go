package consensus

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/bus"
	"github.com/redwingdb/redwing/internal/disk"
	"github.com/redwingdb/redwing/internal/topology"
)

// Options of a Consensus.
type Options struct {
	// Dir is the cluster directory (docs/format/cluster-dir.md). Only Consensus writes its
	// files, except for lineage.json. Required.
	Dir string
	// Run identifies this run of the process (NewRunID). Required.
	Run topology.RunID
	// Bus carries all messages. Consensus sets its identity, its resolver and its own
	// handlers. Required.
	Bus *bus.Bus
	// Node returns the current address, hostname, zone and priority of this node. Consensus
	// fills in the other fields. Required.
	Node func() topology.Node
	// Continues waits until it is known which earlier runs this one continues
	// (topology.UpdateNode), and returns them. Default: none.
	Continues func(ctx context.Context) []topology.RunID
	// Down reports whether a node is known to be dead. Nothing waits for such a node, and it
	// loses its vote at once (DownChanged). Default: none is.
	Down func(topology.NodeID) bool
	// NodeTimeout is cluster-node-timeout. 0: topology.DefaultNodeTimeout.
	NodeTimeout time.Duration
	// Highest returns the highest term and epoch that this node has stored outside of the
	// log, and how many keys it holds. Default: zeros.
	Highest func() (term, epoch, keys uint64)
	// Users returns the users that a cluster gets when this node forms it. Default: none, so each
	// node has its own.
	Users func() []topology.User
	// Serving is called with false before a join is proposed and with true when its outcome
	// is known. It may wait for running commands. Default: nothing.
	Serving func(on bool)
	// Seeds are bus addresses. They are asked where the other members are if no member
	// answers.
	Seeds []string
	// Logger. Default: none.
	Logger *zap.Logger

	// For tests.
	speaks          topology.Versions
	openStores      func(dir string, l *zap.Logger) (stores, error)
	voterDeadAfter  time.Duration
	voterGoneAfter  time.Duration
	reopenAfter     time.Duration
	leaderlessAfter time.Duration
	abrupt          bool // Close does not transfer the leadership
}

func (o *Options) setDefaults() error {
	var errs []error
	if o.Dir == "" {
		errs = append(errs, errors.New("consensus: Dir is missing"))
	}
	if !o.Run.Valid() {
		errs = append(errs, errors.New("consensus: Run is malformed"))
	}
	if o.Bus == nil || o.Node == nil {
		errs = append(errs, errors.New("consensus: Bus and Node are required"))
	}
	if o.Highest == nil {
		o.Highest = func() (uint64, uint64, uint64) { return 0, 0, 0 }
	}
	if o.Users == nil {
		o.Users = func() []topology.User { return nil }
	}
	if o.Down == nil {
		o.Down = func(topology.NodeID) bool { return false }
	}
	if o.Serving == nil {
		o.Serving = func(bool) {}
	}
	if o.Logger == nil {
		o.Logger = zap.NewNop()
	}
	if o.speaks.Max == 0 {
		o.speaks = topology.Spoken()
	}
	if o.openStores == nil {
		o.openStores = openWAL
	}
	if o.voterDeadAfter == 0 {
		o.voterDeadAfter = voterDeadAfter
	}
	if o.voterGoneAfter == 0 {
		o.voterGoneAfter = voterGoneAfter
	}
	if o.reopenAfter == 0 {
		o.reopenAfter = reopenAfter
	}
	if o.leaderlessAfter == 0 {
		o.leaderlessAfter = leaderlessAfter
	}
	return errors.Join(errs...)
}

// Errors of this package; refusals of the log are topology's.
var (
	// ErrClosed is returned after Close.
	ErrClosed = errors.New("consensus: closed")
	// ErrJoining is returned while the outcome of a join is unknown.
	ErrJoining = errors.New("consensus: joining another cluster")
	// ErrBothFormed is returned by Meet when both nodes have other members.
	ErrBothFormed = errors.New("consensus: both nodes belong to clusters with other members")
	// ErrNotAlone is returned when a node with other members is asked to join.
	ErrNotAlone = errors.New("consensus: this node has other members")
)

// Consensus is the part of one node in the topology log.
type Consensus struct {
	opt    Options
	bus    *bus.Bus
	log    *zap.Logger
	timing raftTiming
	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup

	raftMember  atomic.Pointer[member]
	view        atomic.Pointer[topology.View]
	newestIndex atomic.Uint64 // newest index that another node has reported
	lost        atomic.Bool   // this node was a member, but its raft stores are missing
	pulling     atomic.Bool   // CatchUp is pulling a View
	announcedIn atomic.Uint64 // the generation in which the View has had this run; 0: none
	followed    atomic.Pointer[followed]
	standing    atomic.Bool                     // seekLeader runs
	missed      atomic.Pointer[topology.NodeID] // the leader that this voter has lost; nil: none
	leaderHint  atomic.Pointer[topology.NodeID]
	onElection  atomic.Pointer[func()]
	leaving     atomic.Bool        // Resign was called
	successor   atomic.Int32       // planned failovers to this node that are under way
	reviews     chan chan struct{} // asks maintainVoters for a review; it closes the channel after that
	lifecycle   chan struct{}      // held while forming, joining, resetting or opening raft
	wake        chan struct{}      // wakes maintainVoters
	resubscribe chan struct{}      // wakes subscribe, which may choose another source

	// gate is held for reading while an entry is passed to raft, and for writing when the
	// node begins to join. A barrier then waits for the entries that were passed before.
	gate sync.RWMutex

	mu struct {
		sync.Mutex
		state    state
		removing map[topology.NodeID]bool // nodes that are being removed from the cluster
		adding   string                   // raft id of the spare that is being added
		helper   helper
	}
	pub     publisher
	dirLock *os.File // no other process may use the directory; nil until Open returns
}

// Open locks and reads the cluster directory, and continues where the last run ended: as a node
// without a cluster, a member, a voter, or in the middle of a join.
func Open(o Options) (*Consensus, error) {
	if err := o.setDefaults(); err != nil {
		return nil, err
	}
	if err := os.MkdirAll(o.Dir, 0o755); err != nil {
		return nil, err
	}
	lock, err := disk.Lock(filepath.Join(o.Dir, lockFile))
	if err != nil {
		return nil, fmt.Errorf("consensus: %w", err)
	}
	c, err := open(o)
	if err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	c.dirLock = lock
	return c, nil
}

// open is Open. REQUIRES: the lock of the directory.
func open(o Options) (*Consensus, error) {
	if err := checkFirstUpgrade(&o); err != nil {
		return nil, err
	}
	s, err := loadState(o.Dir, o.speaks, o.Logger.Named("consensus"))
	if err != nil {
		return nil, err
	}
	c := &Consensus{
		opt: o, bus: o.Bus, log: o.Logger.Named("consensus"), timing: raftTimingFor(o.NodeTimeout),
		lifecycle: make(chan struct{}, 1), wake: make(chan struct{}, 1), resubscribe: make(chan struct{}, 1),
		reviews: make(chan chan struct{}),
	}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	c.mu.removing = map[topology.NodeID]bool{}
	c.pub.init()
	if s.Phase == phaseRecovering {
		if s, err = finishRecovery(o.Dir, s); err != nil {
			return nil, err
		}
	}
	if s.Phase == phaseForming { // it never became a cluster, so no other node knows of it
		s.Cluster, s.Generation, s.Phase, s.Member, s.Version = "", 0, phaseNone, false, topology.MinVersion
		if err := s.save(o.Dir); err != nil {
			return nil, err
		}
	}
	c.mu.state = s
	v, err := loadView(o.Dir, &s)
	if err != nil {
		c.log.Warn("stored view cannot be read", zap.Error(err))
	}
	if v == nil {
		v = c.localView(&s)
	}
	c.view.Store(v)
	c.newestIndex.Store(v.Index)
	c.setIdentity(&s)
	if err := c.checkTwin(&s); err != nil {
		c.cancel()
		return nil, err
	}
	c.bus.SetResolver(c)
	c.handle()
	if s.Phase == phaseJoining {
		o.Serving(false)
	}
	if s.Member {
		c.lock(c.ctx)
		err := c.startMember(false)
		c.unlock()
		if errors.Is(err, errNoStore) {
			c.log.Error("raft's files are missing or damaged: this node cannot vote until the leader adds it again", zap.Error(err))
			if len(v.Nodes) == 1 && v.Formed() { // nobody else knows more than its last View
				c.wg.Go(func() {
					if err := c.Recover(c.ctx, s.Generation); err != nil && c.ctx.Err() == nil {
						c.log.Error("the cluster of this node alone cannot be recovered", zap.Error(err))
					}
				})
			}
		} else if err != nil {
			c.Close()
			return nil, fmt.Errorf("consensus: %s: %w", filepath.Join(o.Dir, raftDir), err)
		}
	}
	c.wg.Go(c.subscribe)
	c.wg.Go(c.maintainVoters)
	c.wg.Go(c.saveViews)
	c.wg.Go(c.keepStreams)
	c.wg.Go(c.renewReturned)
	c.wg.Go(c.announce)
	c.wg.Go(c.followVersion)
	if s.Phase == phaseJoining {
		c.wg.Go(c.resumeJoin)
	}
	return c, nil
}

// Close stops everything. The log and the View stay on disk. A leader first transfers its
// leadership, so that the others need not wait for a timeout.
func (c *Consensus) Close() error {
	if m := c.member(); m != nil && m.leads() != nil && len(c.Voters()) > 1 && !c.opt.abrupt {
		handed := make(chan struct{})
		go func() {
			defer close(handed)
			m.raft.LeadershipTransfer().Error() // returns when raft ends, at the latest
		}()
		select {
		case <-handed:
		case <-time.After(transferTimeout):
		}
	}
	c.gate.Lock() // spawn has started its goroutine before this, or will not
	c.cancel()
	c.gate.Unlock()
	c.unhandle()
	c.pub.close()
	c.lifecycle <- struct{}{} // the last holder has seen the end of ctx
	err := c.stopMember(false)
	<-c.lifecycle
	c.wg.Wait()
	if c.dirLock != nil {
		err = errors.Join(err, c.dirLock.Close())
	}
	return err
}

// lock takes c.lifecycle. It returns false if ctx or the Consensus ends first.
func (c *Consensus) lock(ctx context.Context) bool {
	select {
	case c.lifecycle <- struct{}{}:
		if c.ctx.Err() == nil {
			return true
		}
		<-c.lifecycle
	case <-ctx.Done():
	case <-c.ctx.Done():
	}
	return false
}

func (c *Consensus) unlock() { <-c.lifecycle }

// wakeAll wakes maintainVoters and subscribe.
func (c *Consensus) wakeAll() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
	select {
	case c.resubscribe <- struct{}{}:
	default:
	}
}

func (c *Consensus) stateCopy() state {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mu.state
}

// setState writes the state file and then changes the state. REQUIRES: c.lifecycle held.
func (c *Consensus) setState(s state) error {
	if err := s.save(c.opt.Dir); err != nil {
		return err
	}
	c.mu.Lock()
	c.mu.state = s
	c.mu.Unlock()
	return nil
}

// setIdentity tells the bus the identity of this node.
func (c *Consensus) setIdentity(s *state) {
	n := c.opt.Node()
	c.bus.SetVersions(uint8(max(s.Version, c.opt.speaks.Min)), uint8(c.opt.speaks.Max))
	c.bus.SetIdentity(bus.Identity{
		Node: string(s.Node), Run: string(c.opt.Run), Cluster: s.Cluster, Generation: s.Generation, Addr: n.Addr.Bus(),
	})
}

// self returns this node as entries describe it.
func (c *Consensus) self(s *state) topology.Node {
	n := c.opt.Node()
	n.ID, n.Incarnation, n.Run, n.Shard, n.Voter = s.Node, s.Incarnation, c.opt.Run, s.Shard, false
	return n
}

// localView returns the View of a node without a cluster: the node alone.
func (c *Consensus) localView(s *state) *topology.View {
	n := c.self(s)
	v := topology.NewView()
	v.RaisedTo, v.Nodes = c.opt.speaks.Max, []topology.Node{n}
	if s.Cluster != "" { // a member that has lost its View
		v.RaisedTo = s.Version
	}
	v.Shards = []topology.Shard{{
		ID: n.Shard, Primary: n.ID, PrimaryRun: n.Run, InSync: []topology.Member{{Node: n.ID, Run: n.Run}},
	}}
	return v.Seal()
}

// Self returns this node's id. A hard reset changes it.
func (c *Consensus) Self() topology.NodeID { return c.stateCopy().Node }

// Incarnation returns the number of this node's membership, or of the one that it would
// join with.
func (c *Consensus) Incarnation() uint64 { return c.stateCopy().Incarnation }

// Formed reports whether this node belongs to a cluster.
func (c *Consensus) Formed() bool { return c.stateCopy().Cluster != "" }

// Joining reports whether the outcome of a join is unknown. The node serves nothing then.
func (c *Consensus) Joining() bool { return c.stateCopy().Phase == phaseJoining }

// Resolve implements bus.Resolver with the addresses of the View.
func (c *Consensus) Resolve(node string) (string, bool) {
	n := c.View().Node(topology.NodeID(node))
	if n == nil || n.Addr.BusPort == 0 {
		return "", false
	}
	return n.Addr.Bus(), true
}

// IsMember reports whether this node takes part in raft.
func (c *Consensus) IsMember() bool { return c.member() != nil }

// IsLeader reports whether this node leads the log and knows when it was elected.
func (c *Consensus) IsLeader() bool {
	m := c.member()
	return m != nil && m.leads() != nil
}

// Leader returns the last known leader, or "".
func (c *Consensus) Leader() topology.NodeID {
	if m := c.member(); m != nil {
		if _, id := m.raft.LeaderWithID(); id != "" {
			return nodeOf(id)
		}
		return ""
	}
	if hint := c.leaderHint.Load(); hint != nil {
		return *hint
	}
	return ""
}

// RaftTerm returns raft's current term at this node, or 0 if it takes no part in raft.
func (c *Consensus) RaftTerm() uint64 {
	if m := c.member(); m != nil && !m.guard.failed.Load() {
		return m.raft.CurrentTerm()
	}
	return 0
}

// ElectedAt returns the time (clock.Mono) of this node's election, or slightly later; 0 if
// it does not lead. It is for measurements.
func (c *Consensus) ElectedAt() int64 {
	if m := c.member(); m != nil {
		if e := m.leads(); e != nil {
			return e.at
		}
	}
	return 0
}

// Voters returns the voters of this node's raft configuration, or those of the View if that is newer than
// raft's log. The log of a former voter is old from the start of its raft until a leader has added it
// again, which may never happen.
func (c *Consensus) Voters() []topology.NodeID {
	view := c.View()
	if m := c.member(); m != nil && m.raft.LastIndex() >= view.Index {
		if f := m.raft.GetConfiguration(); f.Error() == nil {
			if v := votersOf(f.Configuration()); len(v) > 0 {
				return v
			}
		}
	}
	return view.Voters()
}
