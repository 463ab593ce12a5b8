package insync

import (
	"fmt"
	"slices"

	"github.com/redwingdb/redwing/internal/topology"
)

const (
	// maxJoinLagBytes is how far behind a copy may be when replies begin to wait for it.
	maxJoinLagBytes = 1 << 20
	// retryNanos is the pause before a proposal with an unknown outcome is repeated.
	retryNanos = 50e6
)

// Copy is a replica that is connected to the primary.
type Copy struct {
	Member topology.Member
	// Online: it receives the stream. Otherwise it needs a full sync, and drops its data for that.
	Online bool
	// Offset is what it has acknowledged, HeardAt the time of its last message.
	Offset  int64
	HeardAt int64
	// Volatile: the settings of the replica promise an append-only file, and it has no complete one: after
	// a full sync, or because its disk fails.
	Volatile bool
}

// counts reports whether the acknowledgements of the copy count. This is the one place that decides it.
//
// Rule: a copy is in sync only if it holds everything acknowledged, as durably as the settings promise
// (docs/durability.md). A copy that does not count cannot join the set. A member confirms nothing more,
// so it falls behind and is removed before another write is acknowledged.
func (c *Copy) counts() bool { return c.Online && !c.Volatile }

// Confirmed is what the primary's replies depend on. It is zero if synchronous writes are not
// allowed, or this run is not a primary.
type Confirmed struct {
	Shard  topology.ShardID
	Term   uint64
	Offset int64 // confirmed by all copies that replies wait for; it only grows within a term
	// Refuse: there are fewer copies than sync-min-copies, so no write may run.
	Refuse bool
}

// Proposal is an entry for the topology log. The caller reports its outcome by Proposed, with N.
type Proposal struct {
	N     uint64
	Entry topology.Entry
}

// Machine is the state of one run of a node. These are the states of a copy; the primary's
// synchronous replies wait for every copy that is not outside:
//
//	outside --near, and heard--> joining --has all that was confirmed--> growing --View--> member
//	   ^  ^---------------- too slow -'                                     |                |
//	   |  '---------------- refused ----------------------------------------'                |
//	   '--View---------------- leaving <--silent or behind for long, or without its data-----'
//
// Only one copy at a time is joining or growing, and only one proposal is pending. While its
// outcome is unknown it is repeated, never forgotten.
type Machine struct {
	self         topology.Member
	shard        topology.ShardID
	term         uint64
	on           bool // sync-writes is not "no"
	confirmed    int64
	members      map[topology.Member]*progress // those of the View without self, and the joining copy
	joining      *topology.Member
	joiningSince int64 // when joining began
	proposal     *proposal
	proposals    uint64
	// cooldown is until when a copy that has left, or failed to join, stays outside.
	cooldown map[topology.Member]int64
}

// progress is what is known of a copy that replies wait for.
type progress struct {
	acked   int64
	heardAt int64
	// target was the end of the log at targetAt. The copy is behind until it has acknowledged that.
	target   int64
	targetAt int64
}

type proposal struct {
	Proposal
	version uint64
	leaving *topology.Member // nil: the proposal is the joining copy's Grow
	sent    bool             // returned by Step, and its outcome has not come yet
	retryAt int64
	settled bool // the outcome is known, and the next View shows it
}

// New returns the machine of a run that is not a primary yet.
func New(self topology.Member) *Machine { return &Machine{self: self} }

// Step evaluates the View v, the end of the primary's log and its connected replicas. It returns
// what is confirmed now, and a proposal to make, or nil.
func (m *Machine) Step(now int64, v *topology.View, end int64, copies []Copy) (Confirmed, *Proposal) {
	s := v.ShardOf(m.self.Node)
	if s == nil || s.Primary != m.self.Node || s.PrimaryRun != m.self.Run {
		*m = Machine{self: m.self, proposals: m.proposals}
		return Confirmed{}, nil
	}
	if s.ID != m.shard || s.Term != m.term {
		// The promotion has reduced the set to this copy, so everything that it has is confirmed.
		*m = Machine{
			self: m.self, shard: s.ID, term: s.Term, confirmed: end, proposals: m.proposals,
			members: map[topology.Member]*progress{}, cooldown: map[topology.Member]int64{},
		}
	}
	copyTimeout := CopyTimeout(&v.Config)
	m.resolveProposal(now, s, copyTimeout)
	m.on = v.Config.InSyncOnly()
	m.dropSlow(now, v, s, copyTimeout, copies)
	m.track(now, s, end, copies)
	if !m.on {
		return Confirmed{}, m.dueProposal(now) // the outcome of a pending proposal is still needed
	}
	minCopies := v.Config.MinCopies(s)
	alive := 1
	for _, x := range s.InSync {
		if pr := m.members[x]; pr != nil && !pr.unresponsive(now, copyTimeout) {
			alive++
		}
	}
	m.confirm(s, minCopies, end)
	if m.proposal == nil {
		m.shrink(now, v, s, minCopies, copyTimeout, copies)
	}
	if m.proposal == nil {
		m.join(now, v, s, copyTimeout, end, copies)
		m.confirm(s, minCopies, end)
		m.grow(s)
	}
	return Confirmed{Shard: s.ID, Term: s.Term, Offset: m.confirmed, Refuse: alive < minCopies}, m.dueProposal(now)
}

// CopyTimeout returns how long a copy may be silent or behind, in nanoseconds. It is half of
// sync-timeout, so that writes which wait for the copy are confirmed before they fail, and at most
// half of cluster-node-timeout.
func CopyTimeout(c *topology.ClusterConfig) int64 {
	return int64(min(c.SyncTimeout(), c.NodeTimeout())) * 1e6 / 2
}

// Outside reports whether no reply waits for a copy, nor can by a pending proposal. Then the copy
// may drop its data for a full sync.
func (m *Machine) Outside(x topology.Member) bool {
	if !m.on {
		return m.joining == nil || *m.joining != x // replies do not wait for members, and each set begins from nothing
	}
	return m.members[x] == nil
}

// Proposed reports the outcome of proposal n: applied, refused by the log, or unknown.
func (m *Machine) Proposed(now int64, n uint64, err error) {
	p := m.proposal
	if p == nil || p.N != n {
		return
	}
	if err == nil || topology.IsRefusal(err) {
		p.settled = true
		return
	}
	p.sent, p.retryAt = false, now+retryNanos
}

// resolveProposal ends the pending proposal once its outcome is known. The View is at least as new
// as the outcome that Proposed has reported.
func (m *Machine) resolveProposal(now int64, s *topology.Shard, copyTimeout int64) {
	p := m.proposal
	if p == nil || s.SetVersion == p.version && !p.settled {
		return
	}
	m.proposal = nil
	if p.leaving != nil {
		m.cooldown[*p.leaving] = now + copyTimeout
		return
	}
	if !s.IsInSync(m.joining.Node, m.joining.Run) {
		m.cooldown[*m.joining] = now + copyTimeout
	}
	m.joining = nil
}

// track updates what is known of the copies that replies wait for.
func (m *Machine) track(now int64, s *topology.Shard, end int64, copies []Copy) {
	for _, x := range s.InSync {
		if x != m.self && m.members[x] == nil {
			m.members[x] = &progress{heardAt: now, target: end, targetAt: now}
		}
	}
	for x := range m.members {
		if !s.IsInSync(x.Node, x.Run) && (m.joining == nil || *m.joining != x) {
			delete(m.members, x)
		}
	}
	for i := range copies {
		c := &copies[i]
		pr := m.members[c.Member]
		if pr == nil {
			continue
		}
		if c.counts() {
			pr.acked = max(pr.acked, min(c.Offset, end))
		}
		if c.Online {
			pr.heardAt = max(pr.heardAt, c.HeardAt)
		}
	}
	for _, pr := range m.members {
		if pr.acked >= pr.target {
			pr.target, pr.targetAt = end, now
		}
	}
}

// unresponsive reports whether the copy has been silent or behind for too long.
func (pr *progress) unresponsive(now, copyTimeout int64) bool {
	return now-pr.heardAt > copyTimeout || now-pr.targetAt > copyTimeout
}

// dropSlow gives up a joining copy that is too slow, unless its Grow is pending.
func (m *Machine) dropSlow(now int64, v *topology.View, s *topology.Shard, copyTimeout int64, copies []Copy) {
	for x, until := range m.cooldown {
		if until <= now {
			delete(m.cooldown, x)
		}
	}
	if m.joining == nil || m.proposal != nil && m.proposal.leaving == nil {
		return
	}
	if !m.on || now-m.joiningSince > copyTimeout || !mayJoin(v, s, find(copies, *m.joining)) {
		m.cooldown[*m.joining] = now + copyTimeout
		m.joining = nil
	}
}

func find(copies []Copy, x topology.Member) *Copy {
	if i := slices.IndexFunc(copies, func(c Copy) bool { return c.Member == x }); i >= 0 {
		return &copies[i]
	}
	return nil
}

// mayJoin reports whether the log would take the copy into the set.
func mayJoin(v *topology.View, s *topology.Shard, c *Copy) bool {
	if c == nil || !c.counts() || !slices.Contains(s.Replicas, c.Member.Node) {
		return false
	}
	n := v.Node(c.Member.Node)
	return n != nil && n.Run == c.Member.Run
}

// confirm advances the confirmed offset to what all these copies have acknowledged. A set that is
// too small confirms nothing.
func (m *Machine) confirm(s *topology.Shard, minCopies int, end int64) {
	if len(s.InSync) < minCopies {
		return
	}
	all := end
	for _, pr := range m.members {
		all = min(all, pr.acked)
	}
	m.confirmed = max(m.confirmed, all)
}

// shrink begins to remove a member. One that is only away stays if the set would become too small:
// it still has everything and may be promoted. One that needs a full sync is always removed, since
// it cannot return otherwise.
func (m *Machine) shrink(now int64, v *topology.View, s *topology.Shard, minCopies int, copyTimeout int64, copies []Copy) {
	for _, x := range s.InSync {
		pr := m.members[x]
		if pr == nil {
			continue
		}
		n, c := v.Node(x.Node), find(copies, x)
		lost := n == nil || n.Run != x.Run // that run has ended
		needsFullSync := c != nil && !c.Online
		if needsFullSync || (lost || pr.unresponsive(now, copyTimeout)) && len(s.InSync) > minCopies {
			m.propose(s, topology.ShrinkInSync{Shard: s.ID, Term: s.Term, Version: s.SetVersion, Member: x}, &x)
			return
		}
	}
}

// join makes replies wait for the first copy that is near enough to the end of the log.
func (m *Machine) join(now int64, v *topology.View, s *topology.Shard, copyTimeout, end int64, copies []Copy) {
	if m.joining != nil {
		return
	}
	var best *Copy
	for i := range copies {
		c := &copies[i]
		if m.members[c.Member] != nil || !mayJoin(v, s, c) || now-c.HeardAt > copyTimeout ||
			end-c.Offset > maxJoinLagBytes || now < m.cooldown[c.Member] {
			continue
		}
		if best == nil || c.Member.Node < best.Member.Node {
			best = c
		}
	}
	if best == nil {
		return
	}
	x := best.Member
	m.joining, m.joiningSince = &x, now
	m.members[x] = &progress{acked: min(best.Offset, end), heardAt: best.HeardAt, target: end, targetAt: now}
}

// grow proposes to add the joining copy once it has everything that is confirmed. It will keep
// that, since nothing is confirmed without its acknowledgement from join on.
func (m *Machine) grow(s *topology.Shard) {
	if m.joining == nil || m.members[*m.joining].acked < m.confirmed {
		return
	}
	m.propose(s, topology.GrowInSync{Shard: s.ID, Term: s.Term, Version: s.SetVersion, Member: *m.joining}, nil)
}

func (m *Machine) propose(s *topology.Shard, e topology.Entry, leaving *topology.Member) {
	m.proposals++
	h := topology.Header{Request: fmt.Sprintf("insync/%s/%d/%d", m.self.Run, s.Term, m.proposals)}
	switch x := e.(type) {
	case topology.ShrinkInSync:
		x.Header = h
		e = x
	case topology.GrowInSync:
		x.Header = h
		e = x
	}
	m.proposal = &proposal{Proposal: Proposal{m.proposals, e}, version: s.SetVersion, leaving: leaving}
}

// dueProposal returns the pending proposal if it must be made now, for the first time or again.
func (m *Machine) dueProposal(now int64) *Proposal {
	p := m.proposal
	if p == nil || p.sent || p.settled || now < p.retryAt {
		return nil
	}
	p.sent = true
	return &p.Proposal
}
