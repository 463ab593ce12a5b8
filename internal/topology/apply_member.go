package topology

import (
	"fmt"
	"slices"

	"github.com/redwingdb/redwing/internal/slots"
)

func (n *Node) validate() error {
	switch {
	case !n.ID.Valid():
		return fmt.Errorf("node id %.64q: %w", string(n.ID), ErrBadEntry)
	case !n.Run.Valid():
		return fmt.Errorf("run id %.64q: %w", string(n.Run), ErrBadEntry)
	case !n.Addr.valid() || len(n.Hostname) > maxHostBytes || len(n.Zone) > maxTextBytes || n.Priority < 0:
		return fmt.Errorf("address of node %s: %w", n.ID, ErrBadEntry)
	}
	return nil
}

func (e FormCluster) apply(b *builder) error {
	if b.Formed() {
		return fmt.Errorf("cluster %s: %w", b.ClusterID, ErrFormed)
	}
	if !isHex(e.ClusterID, 40) || !e.Shard.Valid() {
		return fmt.Errorf("cluster id %.64q, shard id %.64q: %w", e.ClusterID, string(e.Shard), ErrBadEntry)
	}
	if err := e.Node.validate(); err != nil {
		return err
	}
	if err := e.Config.validate(); err != nil {
		return err
	}
	b.ClusterID, b.Generation, b.Config = e.ClusterID, max(1, e.Generation), e.Config
	b.TermCounter, b.EpochCounter, b.RaisedTo = e.HighestTerm, e.HighestEpoch, e.Version
	if err := b.addUsers(e.Users, e.LinkKey); err != nil {
		return err
	}
	n := e.Node
	n.Shard, n.Voter = e.Shard, true
	b.Nodes = append(b.Nodes, n)
	b.addShard(e.Shard, &n, e.Slots)
	b.event(Event{Kind: EventFormed, Node: b.named(n.ID), Slots: e.Slots.Len()})
	return nil
}

func (e JoinNode) apply(b *builder) error {
	if err := b.checkFormed(); err != nil {
		return err
	}
	if err := e.Node.validate(); err != nil {
		return err
	}
	if !e.Shard.Valid() {
		return fmt.Errorf("shard id %.64q: %w", string(e.Shard), ErrBadEntry)
	}
	if err := b.checkSpeaks(e.Node.ID, e.Speaks); err != nil {
		return err
	}
	if removed, ok := b.RemovedIncarnation(e.Node.ID); ok && e.Node.Incarnation <= removed {
		return fmt.Errorf("node %s incarnation %d: %w", e.Node.ID, e.Node.Incarnation, ErrRemoved)
	}
	if old := b.Node(e.Node.ID); old != nil {
		if old.Incarnation == e.Node.Incarnation && old.Run == e.Node.Run {
			return nil // the join was retried with another request id
		}
		if old.Incarnation >= e.Node.Incarnation {
			return fmt.Errorf("node %s incarnation %d: %w", old.ID, old.Incarnation, ErrMember)
		}
		if err := b.remove(old); err != nil {
			return err
		}
	}
	if len(b.Nodes) >= MaxNodes {
		return fmt.Errorf("%d nodes: %w", len(b.Nodes), ErrBadEntry)
	}
	if b.ShardByID(e.Shard) != nil {
		return fmt.Errorf("shard %s: %w", e.Shard, ErrShardExists)
	}
	if err := b.checkUnowned(&e.Slots); err != nil {
		return err
	}
	b.TermCounter = max(b.TermCounter, e.HighestTerm)
	b.EpochCounter = max(b.EpochCounter, e.HighestEpoch)
	n := e.Node
	n.Shard, n.Voter = e.Shard, false
	b.Nodes = append(b.Nodes, n)
	b.addShard(e.Shard, &n, e.Slots)
	b.event(Event{Kind: EventJoined, Node: b.named(n.ID), Slots: e.Slots.Len()})
	return nil
}

func (e UpdateNode) apply(b *builder) error {
	n, err := b.member(e.Node, e.Incarnation)
	if err != nil {
		return err
	}
	if err := b.checkSpeaks(e.Node, e.Speaks); err != nil {
		return err
	}
	changed := *n
	changed.Run, changed.Addr, changed.Hostname, changed.Zone = e.Run, e.Addr, e.Hostname, e.Zone
	changed.Priority, changed.Databases = e.Priority, e.Databases
	if err := changed.validate(); err != nil {
		return err
	}
	if len(e.Continues) > maxContinues {
		return fmt.Errorf("%d runs before it: %w", len(e.Continues), ErrBadEntry)
	}
	s, err := b.shard(n.Shard)
	if err != nil {
		return err
	}
	s.replaceRun(Member{n.ID, e.Run}, e.Continues)
	restarted := n.Run != e.Run
	*n = changed
	if restarted {
		b.event(Event{Kind: EventRestarted, Node: b.named(n.ID)})
	}
	return nil
}

// replaceRun gives next the place in the in-sync set that an earlier run of its node has.
func (s *Shard) replaceRun(next Member, before []RunID) {
	i := slices.IndexFunc(s.InSync, func(m Member) bool { return m.Node == next.Node && slices.Contains(before, m.Run) })
	if i >= 0 && s.InSync[i] != next {
		s.InSync = slices.Clone(s.InSync)
		s.InSync[i] = next
		s.SetVersion++
	}
}

func (e RemoveNode) apply(b *builder) error {
	if err := b.checkFormed(); err != nil {
		return err
	}
	if !e.Node.Valid() {
		return fmt.Errorf("node id %.64q: %w", string(e.Node), ErrBadEntry)
	}
	if removed, ok := b.RemovedIncarnation(e.Node); ok && e.Incarnation <= removed {
		return nil // the node is already removed
	}
	n, err := b.member(e.Node, e.Incarnation)
	if err != nil {
		return err
	}
	if err := b.CheckSuccessor(e.Node, e.Successor); err != nil {
		return err
	}
	return b.remove(n)
}

// CheckSuccessor returns an error unless successor is empty or in the in-sync set of node's
// shard.
func (v *View) CheckSuccessor(node, successor NodeID) error {
	if successor == "" {
		return nil
	}
	s, n := v.ShardOf(node), v.Node(successor)
	if s == nil || n == nil || successor == node || !s.IsInSync(successor, n.Run) {
		return fmt.Errorf("successor %.40s of node %.40s: %w", string(successor), string(node), ErrNotInSync)
	}
	return nil
}

// remove ends the membership of n and adds it to the removed list.
func (b *builder) remove(n *Node) error {
	id, incarnation := n.ID, n.Incarnation
	left := b.named(id)
	s := b.ShardOf(id)
	replica := s != nil && s.Primary != id
	if err := b.leaveShard(n, ""); err != nil {
		return err
	}
	b.event(Event{Kind: EventLeft, Node: left})
	b.dropNode(id)
	b.Removed = slices.DeleteFunc(b.Removed, func(r Removed) bool { return r.ID == id })
	if len(b.Removed) >= maxRemoved {
		b.Removed = b.Removed[1:]
	}
	b.Removed = append(b.Removed, Removed{ID: id, Incarnation: incarnation, Replica: replica})
	return nil
}

// leaveShard removes n from its shard. It refuses the primary of slots. If n is a primary
// without slots, its replicas go with it to the shard to. If to is "", the first replica
// becomes the primary: the shard has no data that would need a vote.
func (b *builder) leaveShard(n *Node, to ShardID) error {
	s, err := b.shard(n.Shard)
	if err != nil {
		return err
	}
	if s.Primary != n.ID {
		b.dropReplica(s, n.ID)
		return nil
	}
	if !s.Slots.Empty() {
		return fmt.Errorf("node %s owns %d slots: %w", n.ID, s.Slots.Len(), ErrOwnsSlots)
	}
	if len(b.OpenMoves(s.ID)) > 0 {
		return fmt.Errorf("node %s is the target of a move: %w", n.ID, ErrInMove)
	}
	switch {
	case len(s.Replicas) == 0:
		b.dropShard(s.ID)
	case to != "":
		replicas := s.Replicas
		b.dropShard(s.ID)
		shard, err := b.shard(to)
		if err != nil {
			return err
		}
		for _, id := range replicas {
			r, err := b.node(id)
			if err != nil {
				return err
			}
			r.Shard = to
			shard.Replicas = append(slices.Clone(shard.Replicas), id)
		}
	default:
		first, err := b.node(s.Replicas[0])
		if err != nil {
			return err
		}
		s.Primary, s.PrimaryRun = first.ID, first.Run
		s.Replicas = slices.Clone(s.Replicas[1:])
		s.Term, s.Epoch, s.Watermark = b.nextTerm(), b.nextEpoch(), Watermark{}
		s.InSync, s.SetVersion = []Member{{first.ID, first.Run}}, 0
	}
	return nil
}

func (b *builder) dropReplica(s *Shard, id NodeID) {
	s.Replicas = slices.DeleteFunc(slices.Clone(s.Replicas), func(r NodeID) bool { return r == id })
	s.InSync = slices.DeleteFunc(slices.Clone(s.InSync), func(m Member) bool { return m.Node == id })
	// Also if it was not in the set: a Grow that is in progress does not know what the node
	// does until it returns.
	s.SetVersion++
}

func (e SetVoters) apply(b *builder) error {
	if err := b.checkFormed(); err != nil {
		return err
	}
	for _, id := range e.Voters {
		if _, err := b.node(id); err != nil {
			return err
		}
	}
	for i := range b.Nodes {
		b.Nodes[i].Voter = slices.Contains(e.Voters, b.Nodes[i].ID)
	}
	return nil
}

func (e Lead) apply(b *builder) error {
	if err := b.checkFormed(); err != nil {
		return err
	}
	if _, err := b.node(e.Node); err != nil {
		return err
	}
	if e.RaftTerm <= b.LeadTerm {
		return fmt.Errorf("raft term %d, already led in %d: %w", e.RaftTerm, b.LeadTerm, ErrStaleTerm)
	}
	if b.LeadNode != e.Node {
		b.event(Event{Kind: EventLeader, Node: b.named(e.Node)})
	}
	b.LeadTerm, b.LeadNode = e.RaftTerm, e.Node
	return nil
}

func (e SetReplicaOf) apply(b *builder) error {
	n, err := b.member(e.Node, e.Incarnation)
	if err != nil {
		return err
	}
	to, err := b.shard(e.Shard)
	if err != nil {
		return err
	}
	if n.Shard == e.Shard {
		if to.Primary == n.ID {
			return fmt.Errorf("node %s is the primary of the shard: %w", n.ID, ErrNotMember)
		}
		return nil
	}
	if err := b.CheckSuccessor(e.Node, e.Successor); err != nil {
		return err
	}
	if err := b.leaveShard(n, e.Shard); err != nil {
		return err
	}
	// leaveShard may have dropped a shard, which moves the others.
	if to, err = b.shard(e.Shard); err != nil {
		return err
	}
	n.Shard = e.Shard
	to.Replicas = append(slices.Clone(to.Replicas), n.ID)
	b.event(Event{Kind: EventReplica, Node: b.named(n.ID), Peer: b.named(to.Primary), Shard: to.ID})
	return nil
}

func (e SetClusterConfig) apply(b *builder) error {
	if err := b.checkFormed(); err != nil {
		return err
	}
	next := b.Config
	if e.SyncWrites != "" {
		next.SyncWrites = e.SyncWrites
	}
	if e.SyncMinCopies != nil {
		next.SyncMinCopies = *e.SyncMinCopies
	}
	if e.SyncTimeoutMillis != nil {
		next.SyncTimeoutMillis = *e.SyncTimeoutMillis
	}
	if err := next.validate(); err != nil {
		return err
	}
	if next.InSyncOnly() && !b.Config.InSyncOnly() {
		for i := range b.Shards {
			if s := &b.Shards[i]; len(s.InSync) > 1 {
				s.InSync = slices.DeleteFunc(slices.Clone(s.InSync), func(m Member) bool { return m.Node != s.Primary })
				s.SetVersion++
			}
		}
	}
	b.Config = next
	b.event(Event{Kind: EventConfig, Text: describeConfig(&e)})
	return nil
}

func (c *ClusterConfig) validate() error {
	switch c.SyncWrites {
	case "", SyncNo, SyncAllowed, SyncAlways:
	default:
		return fmt.Errorf("sync-writes %.32q: %w", string(c.SyncWrites), ErrBadEntry)
	}
	if c.SyncMinCopies < 0 || c.SyncMinCopies > MaxNodes {
		return fmt.Errorf("sync-min-copies %d: %w", c.SyncMinCopies, ErrBadEntry)
	}
	if t := c.SyncTimeoutMillis; t != 0 && (t < MinSyncMillis || t > MaxSyncMillis) {
		return fmt.Errorf("sync-timeout %d: %w", t, ErrBadEntry)
	}
	if c.NodeTimeoutMillis < 0 || c.NodeTimeoutMillis > 3600_000 {
		return fmt.Errorf("cluster-node-timeout %d: %w", c.NodeTimeoutMillis, ErrBadEntry)
	}
	return nil
}

func (e AssignSlots) apply(b *builder) error {
	s, err := b.shard(e.Shard)
	if err != nil {
		return err
	}
	if len(e.Releases) > maxReleases {
		return fmt.Errorf("%d releases: %w", len(e.Releases), ErrBadEntry)
	}
	del := e.Del
	for slot := range e.Del.Each() {
		if !s.Slots.Has(slot) {
			del.Remove(slot)
		}
	}
	if err := b.checkNotMoving(&del); err != nil {
		return err
	}
	if err := b.checkReleased(s, &del, e.Releases); err != nil {
		return err
	}
	s.Slots.Subtract(&del)
	if !del.Empty() {
		b.event(Event{Kind: EventUnassigned, Node: b.named(s.Primary), Shard: s.ID, Slots: del.Len()})
	}
	s.Open = slices.DeleteFunc(slices.Clone(s.Open), func(o OpenSlot) bool { return o.State == Migrating && del.Has(o.Slot) })

	add := e.Add
	add.Subtract(&s.Slots)
	if err := b.checkNotMoving(&add); err != nil {
		return err
	}
	free := add.Len()
	for i := range b.Shards {
		other := &b.Shards[i]
		if other.ID == e.Shard || !other.Slots.Intersects(&add) {
			continue
		}
		var taken slots.Set
		for slot := range add.Each() {
			if other.Slots.Has(slot) {
				taken.Add(slot)
			}
		}
		if err := b.checkReleased(other, &taken, e.Releases); err != nil {
			return fmt.Errorf("%w: %w", ErrSlotOwned, err)
		}
		other.Slots.Subtract(&taken)
		b.markLeft(other, &taken) // its primary has released them without keys
		free -= taken.Len()
		b.event(Event{Kind: EventMoved, Node: b.named(s.Primary), Peer: b.named(other.Primary), Shard: s.ID, Slots: taken.Len()})
		other.Open = slices.DeleteFunc(slices.Clone(other.Open), func(o OpenSlot) bool { return o.State == Migrating && taken.Has(o.Slot) })
	}
	if free > 0 {
		b.event(Event{Kind: EventAssigned, Node: b.named(s.Primary), Shard: s.ID, Slots: free})
	}
	if !add.Empty() {
		s.Slots.Union(&add)
		s.unmarkLeft(&add)
		s.Open = slices.DeleteFunc(slices.Clone(s.Open), func(o OpenSlot) bool { return o.State == Importing && add.Has(o.Slot) })
	}
	if !add.Empty() || !del.Empty() {
		s.Epoch = b.nextEpoch()
	}
	return nil
}

// checkNotMoving returns an error if an open move includes a slot of set.
func (b *builder) checkNotMoving(set *slots.Set) error {
	for i := range b.Moves {
		if m := &b.Moves[i]; m.IsOpen() && m.Slots.Intersects(set) {
			return fmt.Errorf("job %s: %w", m.Job, ErrInMove)
		}
	}
	return nil
}

// checkReleased checks that the releases cover the slots taken from s, in its term.
func (b *builder) checkReleased(s *Shard, taken *slots.Set, releases []Release) error {
	var covered slots.Set
	for i := range releases {
		if r := &releases[i]; r.Shard == s.ID && r.Term == s.Term {
			covered.Union(&r.Slots)
		}
	}
	if !covered.Contains(taken) {
		return fmt.Errorf("shard %s term %d: %w", s.ID, s.Term, ErrNotReleased)
	}
	return nil
}

func (e BumpEpoch) apply(b *builder) error {
	s, err := b.shard(e.Shard)
	if err != nil {
		return err
	}
	s.Epoch = b.nextEpoch()
	return nil
}
