package member

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/migration"
	"github.com/redwingdb/redwing/internal/replication"
	"github.com/redwingdb/redwing/internal/replication/insync"
	"github.com/redwingdb/redwing/internal/topology"
)

const (
	// syncTick is how often copies that do not answer, and replies that have waited too long,
	// are looked for.
	syncTick = 25 * time.Millisecond
	// settleTimeout bounds how long a graceful failover waits for the sync replies that are
	// still withheld. After it they are answered with an error.
	settleTimeout = 500 * time.Millisecond
)

// errNotConfirmed is returned if this node is no longer, or not yet, the primary of the shard
// whose in-sync copies the caller waits for.
var errNotConfirmed = errors.New("this node's in-sync copies cannot be asked: it is no primary")

// syncWrites drives synchronous writes. It gives the machine of insync the acknowledgements of
// replicas, the View and the time, tells the server what is confirmed, and proposes the entries
// that the machine returns.
type syncWrites struct {
	c       *Cluster
	log     *zap.Logger
	allowed atomic.Bool   // sync-writes is not no
	wakes   chan struct{} // capacity 1

	mu struct {
		sync.Mutex
		self    topology.Member
		machine *insync.Machine
		verdict insync.Confirmed
		changed chan struct{} // closed by the next step; nil: no caller waits for one
		seen    []replication.ReplicaInfo
		copies  []insync.Copy
	}
}

func newSyncWrites(c *Cluster) *syncWrites {
	return &syncWrites{c: c, log: c.log.Named("sync"), wakes: make(chan struct{}, 1)}
}

// questions returns what replication asks.
func (s *syncWrites) questions() *replication.InSync {
	return &replication.InSync{Allowed: s.allowed.Load, OnAck: s.wake, AwaitOutside: s.awaitOutside, AwaitMayDrop: s.awaitMayDrop,
		DiskOnly: s.c.runs.DiskOnly, NeedsFile: s.needsFile}
}

// needsFile reports whether the settings of this node promise that what it acknowledges is on disk.
func (s *syncWrites) needsFile() bool {
	cfg := s.c.o.Config
	return cfg.AppendOnly.Get() && cfg.AppendFsync.Get() == "always"
}

func (s *syncWrites) wake() {
	select {
	case s.wakes <- struct{}{}:
	default:
	}
}

// run takes a step at each acknowledgement and View, and at intervals, until ctx ends.
func (s *syncWrites) run(ctx context.Context) {
	changed, cancel := s.c.viewChanges()
	defer cancel()
	tick := time.NewTicker(syncTick)
	defer tick.Stop()
	var proposals sync.WaitGroup
	defer proposals.Wait()
	for {
		if p := s.step(); p != nil {
			proposals.Go(func() { s.propose(ctx, p) })
		}
		if s.allowed.Load() {
			s.c.data.Server.SweepUnconfirmed()
		}
		s.updateRuns()
		var due <-chan time.Time
		if s.allowed.Load() || s.c.runs.DiskOnly() {
			due = tick.C
		}
		select {
		case <-ctx.Done():
			return
		case <-changed:
		case <-s.wakes:
		case <-due:
		}
	}
}

// step steps the machine and tells the server what is confirmed.
func (s *syncWrites) step() *insync.Proposal {
	v := s.c.consensus.View()
	allowed := v.Formed() && v.Config.InSyncOnly()
	if allowed && !s.allowed.Load() {
		s.trackSlots()
	}
	s.allowed.Store(allowed)
	s.mu.Lock()
	defer s.mu.Unlock()
	self := topology.Member{Node: s.c.consensus.Self(), Run: s.c.runID}
	if s.mu.machine == nil || s.mu.self != self {
		s.mu.self, s.mu.machine = self, insync.New(self)
	}
	s.mu.seen, s.mu.copies = s.c.data.Replication.Copies(s.mu.seen[:0]), s.mu.copies[:0]
	for i := range s.mu.seen {
		r := &s.mu.seen[i]
		s.mu.copies = append(s.mu.copies, insync.Copy{
			Member: topology.Member{Node: topology.NodeID(r.Node), Run: topology.RunID(r.Run)},
			Online: r.Online, Offset: r.Offset, HeardAt: r.AckMono, Volatile: r.Volatile,
		})
	}
	verdict, proposal := s.mu.machine.Step(clock.Mono(), v, s.end(), s.mu.copies)
	if verdict != s.mu.verdict {
		if verdict.Refuse != s.mu.verdict.Refuse {
			s.log.Info("in-sync copies", zap.String("shard", string(verdict.Shard)), zap.Uint64("term", verdict.Term), zap.Bool("refuse", verdict.Refuse))
		}
		s.mu.verdict = verdict
		s.c.data.Server.SetConfirmed(verdict)
	}
	if s.mu.changed != nil {
		close(s.mu.changed)
		s.mu.changed = nil
	}
	return proposal
}

// end returns the offset up to which this copy counts as having the log: what is on disk, if
// the next run continues from there.
func (s *syncWrites) end() int64 {
	end := s.c.o.Effects.Offset()
	if s.c.runs.DiskOnly() {
		synced, _ := s.c.o.Rewrites.File().Synced()
		end = min(end, synced)
	}
	return end
}

// updateRuns updates which runs the next one may continue.
func (s *syncWrites) updateRuns() {
	o, h := &s.c.o, s.c.runs
	if o.Loading() {
		return
	}
	v := s.c.consensus.View()
	self := s.c.consensus.Self()
	shard := v.ShardOf(self)
	inSync := s.allowed.Load() && shard != nil && shard.IsInSync(self, s.c.runID) && s.needsFile()
	synced, on := o.Rewrites.File().Synced()
	if inSync && !on && !h.DiskOnly() {
		return // no file yet: the primary does not count the acknowledgements of this copy
	}
	h.Update(inSync, o.Effects.Offset(), synced)
}

// begin counts the copies of a new primary before it serves.
func (s *syncWrites) begin() {
	if p := s.step(); p != nil {
		s.mu.Lock() // run gets the same proposal again
		s.mu.machine.Proposed(clock.Mono(), p.N, errNotConfirmed)
		s.mu.Unlock()
		s.wake()
	}
}

// trackSlots makes the effect log keep an offset for each slot, before the first reply needs
// one.
func (s *syncWrites) trackSlots() {
	ks := s.c.o.Keyspace
	mask := ks.AllShards()
	ks.Lock(mask)
	defer ks.Unlock(mask)
	s.c.o.Effects.TrackSlots()
}

// propose proposes a change of the in-sync set and gives the machine the outcome.
func (s *syncWrites) propose(ctx context.Context, p *insync.Proposal) {
	ctx, cancel := context.WithTimeout(ctx, time.Duration(s.c.consensus.View().Config.NodeTimeout())*time.Millisecond)
	defer cancel()
	_, err := s.c.consensus.Propose(ctx, p.Entry)
	s.log.Info("in-sync set", zap.String("change", topology.Describe(p.Entry)), zap.Error(err))
	s.mu.Lock()
	s.mu.machine.Proposed(clock.Mono(), p.N, err)
	s.mu.Unlock()
	s.wake()
}

// await calls cond after each step, with s.mu held, until it is done.
func (s *syncWrites) await(ctx context.Context, cond func() (done bool, err error)) error {
	for {
		s.mu.Lock()
		done, err := cond()
		if s.mu.changed == nil {
			s.mu.changed = make(chan struct{})
		}
		changed := s.mu.changed
		s.mu.Unlock()
		if done || err != nil {
			return err
		}
		s.wake()
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// awaitOutside returns when no reply depends on a replica's data any more.
func (s *syncWrites) awaitOutside(ctx context.Context, node, run string) error {
	x := topology.Member{Node: topology.NodeID(node), Run: topology.RunID(run)}
	return s.await(ctx, func() (bool, error) {
		return s.mu.machine == nil || s.mu.machine.Outside(x), nil
	})
}

// awaitMayDrop returns when this node may replace its data by those of its primary.
func (s *syncWrites) awaitMayDrop(ctx context.Context) error {
	changed, cancel := s.c.viewChanges()
	defer cancel()
	for {
		self := s.c.consensus.Self()
		v := s.c.consensus.View()
		n, shard := v.Node(self), v.ShardOf(self)
		if n == nil || n.Run == s.c.runID && !(v.Config.InSyncOnly() && shard.IsInSync(self, n.Run)) {
			return s.c.runs.Remove()
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// confirm returns nil when every in-sync copy has acknowledged the log up to offset, and
// immediately if there are no synchronous writes.
func (s *syncWrites) confirm(ctx context.Context, offset int64) error {
	term := s.c.primaryTerm.Load()
	return s.await(ctx, func() (bool, error) {
		switch v := &s.mu.verdict; {
		case !s.allowed.Load():
			return true, nil
		case v.Term != term || term == 0:
			return false, errNotConfirmed
		default:
			return v.Offset >= offset, nil
		}
	})
}

// confirmedUpTo is confirm without waiting.
func (s *syncWrites) confirmedUpTo(offset int64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.allowed.Load() || s.mu.verdict.Offset >= offset
}

// settled waits until everything that is in the log now is confirmed.
func (s *syncWrites) settled(ctx context.Context) error {
	return s.confirm(ctx, s.c.o.Effects.Offset())
}

// settleShortly is settled for a primary that hands over even if it fails.
func (s *syncWrites) settleShortly(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, settleTimeout)
	defer cancel()
	if err := s.settled(ctx); err != nil {
		s.log.Info("sync replies are not settled", zap.Error(err))
	}
}

// syncedCopies are a shard's copies as slot moves wait for them: the attached replicas, and
// with synchronous writes the whole in-sync set.
type syncedCopies struct {
	migration.Replicas
	sync *syncWrites
}

// Confirm implements migration.Replicas.
func (r syncedCopies) Confirm(ctx context.Context, offset int64) error {
	if err := r.sync.confirm(ctx, offset); err != nil {
		return err
	}
	return r.Replicas.Confirm(ctx, offset)
}
