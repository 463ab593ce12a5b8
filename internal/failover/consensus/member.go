package consensus

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hashicorp/raft"
	raftwal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/metadb"
	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/bus"
	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/topology"
)

// member is this node's part in raft: a voter, or a spare that catches up.
type member struct {
	id     raft.ServerID
	log    *zap.Logger
	raft   *raft.Raft
	fsm    *fsm
	layer  *streamLayer
	trans  *transport
	guard  *guard
	wal    stores
	notes  chan bool // raft's NotifyCh
	wg     sync.WaitGroup
	closed chan struct{} // closed when the member closes

	leaderlessSince int64         // since when no leader is known; only maintainVoters uses it
	invitations     atomic.Uint64 // how often a leader has begun to add this node (onStartRaft)

	lastElection atomic.Pointer[election] // last election of this node
}

// election is an election of this node.
type election struct {
	term uint64
	at   int64 // clock.Mono, not before the election
}

// stores is the log store and stable store of raft.
type stores interface {
	raft.LogStore
	raft.StableStore
	Close() error
}

// walStores is raft-wal with its meta database, which WAL.Close leaves open and locked.
type walStores struct {
	*raftwal.WAL
	meta *metadb.BoltMetaDB
}

func (w walStores) Close() error { return errors.Join(w.WAL.Close(), w.meta.Close()) }

func openWAL(dir string, l *zap.Logger) (stores, error) { return openSegments(dir, l, walSegmentBytes) }

func openSegments(dir string, l *zap.Logger, bytes int) (stores, error) {
	meta := &metadb.BoltMetaDB{}
	var wal *raftwal.WAL
	err := safely(func() (err error) {
		wal, err = raftwal.Open(dir, raftwal.WithMetaStore(meta), raftwal.WithSegmentSize(bytes), raftwal.WithLogger(newRaftLog(l.Named("wal"))))
		return err
	})
	switch {
	case errors.Is(err, errPanicked): // the database stays open, because the code that panicked holds its locks
		return nil, err
	case err != nil:
		return nil, errors.Join(err, meta.Close())
	}
	return walStores{wal, meta}, nil
}

// walSegmentBytes is allocated for each segment at once. The log of a cluster is small.
const walSegmentBytes = 4 << 20

// errNoStore is returned when the stores of a member are missing. Without them it must not
// vote.
var errNoStore = errors.New("consensus: raft's stores are missing")

// storeError returns errDamaged for an error of opening the stores, unless it says nothing about
// their content.
func storeError(err error) error {
	for _, of := range []error{fs.ErrPermission, syscall.ENOSPC, syscall.EROFS, syscall.EMFILE, syscall.ENFILE, syscall.ENOMEM, errStalled, errDamaged} {
		if errors.Is(err, of) {
			return err
		}
	}
	return damaged("%v", err)
}

// openMember opens raft's stores and starts raft. With create, it makes missing stores.
// They have no configuration until a leader adds this node or it bootstraps.
func (c *Consensus) openMember(s *state, create bool) (*member, error) {
	dir := filepath.Join(c.opt.Dir, raftDir)
	tag := filepath.Join(dir, memberTag)
	id := s.raftID() + "@" + s.Cluster
	have, err := os.ReadFile(tag)
	switch {
	case err == nil && string(have) == id:
	case err != nil && !errors.Is(err, os.ErrNotExist):
		return nil, err
	case !create:
		return nil, fmt.Errorf("%w: %s", errNoStore, dir)
	default: // no stores, or those of an earlier membership
		if err := os.RemoveAll(dir); err != nil {
			return nil, err
		}
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return nil, err
		}
	}
	// The log has hashes of passwords. Older versions made the directory readable for all.
	if err := os.Chmod(dir, 0o700); err != nil {
		return nil, err
	}
	g := newGuard(storeDeadline)
	var wal *sealedStores
	var snaps snapshotStore
	// Opening may stall like any access. A later attempt follows after it has returned.
	if err := g.doWithin(checkDeadline, func() (err error) {
		wal, snaps, err = c.openStores(dir, !create && c.View().Index > 0)
		return err
	}); err != nil {
		g.stop()
		if cause := g.cause.Load(); cause != nil {
			err = *cause
		}
		return nil, storeError(err)
	}
	fail := func(err error) (*member, error) {
		g.stop()
		wal.Close()
		return nil, err
	}
	if string(have) != id {
		if err := replaceFile(tag, []byte(id)); err != nil {
			return fail(err)
		}
	}
	m := &member{
		id: raft.ServerID(s.raftID()), log: c.log, fsm: newFSM(c.publish), guard: g, wal: wal,
		layer: newStreamLayer(c.bus, string(s.Node)), notes: make(chan bool, 16), closed: make(chan struct{}),
		leaderlessSince: clock.Mono(),
	}
	log := newRaftLog(c.log.Named("raft"))
	m.trans = &transport{NetworkTransport: raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream: m.layer, MaxPool: 3, MaxRPCsInFlight: 1, Timeout: rpcTimeout, Logger: log,
	})}
	conf := raft.DefaultConfig()
	conf.LocalID = m.id
	conf.HeartbeatTimeout, conf.ElectionTimeout = c.timing.heartbeat, c.timing.heartbeat
	conf.LeaderLeaseTimeout = c.timing.leaderLease
	conf.CommitTimeout = commitTimeout
	conf.ShutdownOnRemove = false
	conf.SnapshotThreshold, conf.TrailingLogs, conf.SnapshotInterval = 1024, 512, 30*time.Second
	conf.NotifyCh = m.notes
	conf.Logger = log
	cached, err := raft.NewLogCache(256, &guardedLog{g, wal})
	if err != nil {
		m.trans.Close()
		return fail(err)
	}
	if m.raft, err = newRaft(g, conf, m.fsm, cached, &guardedStable{g, wal}, snaps, m.trans); err != nil {
		m.trans.Close()
		m.layer.Close()
		return fail(err)
	}
	m.wg.Go(func() {
		m.followElections(func(leads bool) {
			m.pace(c.timing, leads)
			c.electionEnded()
		})
	})
	c.watchLeaders(m)
	return m, nil
}

// openStores opens the stores in dir and reads them. needed: they cannot be empty.
func (c *Consensus) openStores(dir string, needed bool) (*sealedStores, snapshotStore, error) {
	snaps, err := openSnapshots(dir, c.log.Named("snapshot"))
	if err != nil {
		return nil, snaps, err
	}
	list, err := snaps.List()
	if err != nil {
		return nil, snaps, err
	}
	var snapshot uint64
	if len(list) > 0 {
		snapshot = list[0].Index
	}
	wal, err := c.opt.openStores(dir, c.log)
	if err != nil {
		return nil, snaps, err
	}
	sealed, err := sealStores(dir, wal)
	if err != nil {
		return nil, snaps, errors.Join(err, wal.Close())
	}
	if err := sealed.check(snapshot, needed); err != nil {
		return nil, snaps, errors.Join(err, sealed.Close())
	}
	return sealed, snaps, nil
}

// newRaft is raft.NewRaft, which panics if it can't read an entry of the log. It also writes to the
// stable store, and g would park the caller for ever if that fails, as on a full disk.
func newRaft(g *guard, conf *raft.Config, fsm raft.FSM, log raft.LogStore, stable raft.StableStore, snaps raft.SnapshotStore, trans raft.Transport) (r *raft.Raft, err error) {
	done, parked := make(chan struct{}), true
	go func() {
		defer close(done) // also if park ends this goroutine
		err = safely(func() (err error) {
			r, err = raft.NewRaft(conf, fsm, log, stable, snaps, trans)
			return err
		})
		parked = false
	}()
	select {
	case <-done:
	case <-g.poisoned:
		g.stop()
		<-done
	}
	if parked {
		return nil, *g.cause.Load()
	}
	return r, err
}

// followElections records elections. It reads raft's notifications until the member closes,
// because raft blocks until they are read. It calls ended after each.
func (m *member) followElections(ended func(leads bool)) {
	for {
		select {
		case <-m.closed:
			return
		case led := <-m.notes:
			if led {
				m.lastElection.Store(&election{term: m.raft.CurrentTerm(), at: clock.Mono()})
			}
			ended(led)
		}
	}
}

// electionEnded is called when this node has begun or ceased to lead.
func (c *Consensus) electionEnded() {
	c.wakeAll()
	if f := c.onElection.Load(); f != nil {
		(*f)()
	}
}

// OnElection sets what is called when this node has begun or ceased to lead. It must not block. nil:
// nothing.
func (c *Consensus) OnElection(f func()) {
	if f == nil {
		c.onElection.Store(nil)
		return
	}
	c.onElection.Store(&f)
}

// leads returns this node's election if it leads now, or else nil.
func (m *member) leads() *election {
	if m.raft.State() != raft.Leader {
		return nil
	}
	e := m.lastElection.Load()
	if e == nil || e.term != m.raft.CurrentTerm() {
		return nil
	}
	return e
}

// close stops raft and closes its stores. If the stores are stuck, it does not wait: its
// goroutines end when the stores return.
func (m *member) close() {
	m.trans.Close() // closes the layer with it
	stopped := m.raft.Shutdown()
	end := func() {
		stopped.Error()
		close(m.closed)
		m.wg.Wait()
		m.guard.stop()
		<-m.guard.idle
		m.wal.Close()
	}
	if !m.guard.failed.Load() {
		end()
		return
	}
	m.guard.stop() // ends the goroutines that park has stopped
	go end()
}

// member returns this node's part in raft, nil if it has none.
func (c *Consensus) member() *member { return c.raftMember.Load() }

// startMember starts raft unless it runs. REQUIRES: c.lifecycle held.
func (c *Consensus) startMember(create bool) error {
	if c.member() != nil {
		return nil
	}
	s := c.stateCopy()
	if create && c.lost.Load() { // damaged stores must not be continued
		if err := os.RemoveAll(filepath.Join(c.opt.Dir, raftDir)); err != nil {
			return err
		}
	}
	m, err := c.openMember(&s, create)
	c.lost.Store(errors.Is(err, errNoStore))
	if err != nil {
		return err
	}
	c.raftMember.Store(m)
	c.wg.Go(func() { c.handleStoreFailure(m) })
	c.wakeAll()
	c.seekLeader(m, "")
	return nil
}

// stopMember stops raft. With forget it deletes its stores. REQUIRES: c.lifecycle held.
func (c *Consensus) stopMember(forget bool) error {
	if m := c.raftMember.Swap(nil); m != nil {
		m.close()
		select {
		case <-m.guard.idle:
		case <-time.After(storeDeadline):
			return ErrPoisoned
		}
	}
	if !forget {
		return nil
	}
	c.lost.Store(false)
	return os.RemoveAll(filepath.Join(c.opt.Dir, raftDir))
}

// handleStoreFailure takes this node out of raft when its stores fail: its heartbeats stop,
// it follows as a non-voter, and opens the stores again later.
func (c *Consensus) handleStoreFailure(m *member) {
	select {
	case <-m.closed:
		return
	case <-c.ctx.Done():
		return
	case <-m.guard.poisoned:
	}
	cause := *m.guard.cause.Load()
	c.log.Error("raft store failed: continuing as a non-voter", zap.Error(cause))
	if !c.raftMember.CompareAndSwap(m, nil) {
		return
	}
	m.close()
	c.wakeAll()
	select {
	case <-m.closed:
	case <-c.ctx.Done():
		return
	}
	for {
		select {
		case <-c.ctx.Done():
			return
		case <-time.After(c.opt.reopenAfter):
		}
		if !c.lock(c.ctx) {
			return
		}
		s := c.stateCopy()
		if !s.Member || c.member() != nil {
			c.unlock()
			return
		}
		err := c.startMember(false)
		c.unlock()
		if err == nil {
			c.log.Info("raft store opened again")
			return
		}
		c.log.Warn("raft store cannot be opened", zap.Error(err))
	}
}

// serverOf returns the id and the address of a node in raft's configuration. The address is
// the node id.
func serverOf(n *topology.Node) (raft.ServerID, raft.ServerAddress) {
	return raft.ServerID(n.RaftID()), raft.ServerAddress(n.ID)
}

var _ bus.Resolver = (*Consensus)(nil)
