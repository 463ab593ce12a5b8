package failover

import (
	"hash/fnv"
	"slices"

	"github.com/redwingdb/redwing/internal/topology"
)

// Voter gives a voter's promises to primaries, and stops giving them when the leader asks it.
//
// A primary serves while a majority of the voters has promised not to help to replace it. The
// leader may replace it once a majority says that it has promised nothing that still holds, and
// will promise nothing more in that term. Both majorities have a voter in common. No leader is
// needed for a lease.
//
// A promise lasts 1.05 L from when the renewal came, the lease L from when it was sent: the
// lease is over first, on every clock that is at most 5 % off.
//
// What a Voter must not forget:
//   - Its promises. After a restart it does not know them, nor is it known what they meant among
//     other voters. So it counts as having promised everything, until 1.05 L after its start and
//     after each change of the voters.
//   - What the leader has asked it to stop. A new run or a new voter therefore promises nothing
//     until a leader, knowing this run, has told it what it is replacing.
//
// Pure: times are arguments, on the node's monotonic clock.
type Voter struct {
	t        Timing
	self     topology.NodeID
	run      topology.RunID
	voters   Electorate
	member   bool  // voters includes this node
	since    int64 // when this run first knew these voters
	informed bool  // a leader that knows this run has told what it replaces
	raftTerm uint64
	seq      uint64 // of the newest heartbeat, in raftTerm
	promises map[topology.ShardID]promise
	deposed  map[topology.ShardID]uint64 // up to this term, primaries of the shard get no promise
}

type promise struct {
	term      uint64
	until     int64
	offset    int64
	perSecond int64
	watermark *Watermark
}

// Electorate identifies a set of voters. Promises count together only if they were given by
// voters that knew the same set.
type Electorate struct {
	Hash uint64 `json:"hash,omitempty"`
	Size int    `json:"size,omitempty"`
}

// ElectorateOf identifies these voters, in any order.
func ElectorateOf(voters []topology.NodeID) Electorate {
	e := Electorate{Size: len(voters)}
	for _, id := range voters {
		h := fnv.New64a()
		_, _ = h.Write([]byte(id))
		e.Hash += h.Sum64()
	}
	return e
}

func majority(voters int) int { return voters/2 + 1 }

// Promise answers a Renewal.
type Promise struct {
	Given  bool       `json:"given,omitempty"`
	Voters Electorate `json:"voters,omitzero"` // as the voter knows them
}

// Heartbeat is what the leader asks every voter.
type Heartbeat struct {
	Seq      uint64 `json:"seq"`
	RaftTerm uint64 `json:"raftTerm"`
	// Index is the index of the leader's View.
	Index uint64 `json:"index,omitempty"`
	// Runs are the runs of the voters that have answered this leader.
	Runs []topology.RunID `json:"runs,omitempty"`
	// Shards are those that may get another primary.
	Shards []Inquiry `json:"shards,omitempty"`
	// Down are the nodes that a majority of the voters suspects. nil: the leader does not tell.
	Down []topology.NodeID `json:"down"`
}

// Inquiry asks for the promises to the primary of a term.
type Inquiry struct {
	Shard topology.ShardID `json:"shard"`
	Term  uint64           `json:"term"`
	// Depose: from now on, promise nothing to it.
	Depose bool `json:"depose,omitempty"`
}

// HeartbeatReply answers a Heartbeat.
type HeartbeatReply struct {
	RaftTerm   uint64         `json:"raftTerm"`
	Run        topology.RunID `json:"run"`
	Voters     Electorate     `json:"voters"`
	Suspicions []Suspicion    `json:"gone,omitempty"`
	// Uneasy: a process may soon be suspected.
	Uneasy bool `json:"uneasy,omitempty"`
	// Promises answer Heartbeat.Shards, in that order.
	Promises []PromiseState `json:"promises,omitempty"`
}

// PromiseState is what a voter has promised to the primary of a term.
type PromiseState struct {
	// LeftNanos is how long a promise may still hold; 0: there is none.
	LeftNanos int64 `json:"left,omitempty"`
	// Given: this run of the voter has given one.
	Given bool `json:"given,omitempty"`
	// Offset is the replication offset in the last renewal, and PerSecond by how many bytes a
	// second it had grown since the one before.
	Offset    int64 `json:"offset,omitempty"`
	PerSecond int64 `json:"perSecond,omitempty"`
	// Watermark is the one in the last renewal.
	Watermark *Watermark `json:"watermark,omitempty"`
}

// NewVoter returns the Voter of a run that starts.
func NewVoter(t Timing, self topology.NodeID, run topology.RunID) *Voter {
	return &Voter{
		t: t, self: self, run: run,
		promises: map[topology.ShardID]promise{}, deposed: map[topology.ShardID]uint64{},
	}
}

// SetVoters takes the voters of raft's newest configuration, committed or not.
func (v *Voter) SetVoters(now int64, voters []topology.NodeID) {
	e := ElectorateOf(voters)
	if e == v.voters {
		return
	}
	member := slices.Contains(voters, v.self)
	v.informed = v.informed && v.member && member
	v.voters, v.member, v.since = e, member, now
}

// Renew promises not to help to replace the primary that asks, or refuses.
func (v *Voter) Renew(now int64, view *topology.View, voters []topology.NodeID, from topology.NodeID, r Renewal) Promise {
	v.SetVoters(now, voters)
	s := view.ShardByID(r.Shard)
	if !v.member || !v.informed || s == nil || s.Term != r.Term || s.Primary != from || s.PrimaryRun != r.Run || s.Term <= v.deposed[s.ID] {
		return Promise{}
	}
	p := promise{term: s.Term, until: now + v.t.LeaseExpiry, offset: r.Offset}
	if w := r.Watermark; w != nil && w.Term == s.Term {
		p.watermark = w
	}
	if last := v.promises[s.ID]; last.term == s.Term && p.until > last.until {
		p.perSecond = int64(float64(max(0, p.offset-last.offset)) / float64(p.until-last.until) * 1e9)
	}
	v.promises[s.ID] = p
	return Promise{true, v.voters}
}

// Heartbeat takes the leader's heartbeat and answers it. raftTerm is this voter's.
func (v *Voter) Heartbeat(now int64, view *topology.View, voters []topology.NodeID, raftTerm uint64, h *Heartbeat) HeartbeatReply {
	v.SetVoters(now, voters)
	reply := HeartbeatReply{RaftTerm: raftTerm, Run: v.run, Voters: v.voters}
	if h.RaftTerm != raftTerm {
		return reply
	}
	if h.RaftTerm > v.raftTerm || h.Seq > v.seq {
		v.follow(view, h)
	}
	for _, q := range h.Shards {
		p := v.promises[q.Shard]
		left := max(0, v.since+v.t.LeaseExpiry-now)
		if p.term != q.Term {
			reply.Promises = append(reply.Promises, PromiseState{LeftNanos: left})
			continue
		}
		reply.Promises = append(reply.Promises, PromiseState{max(left, p.until-now), true, p.offset, p.perSecond, p.watermark})
	}
	return reply
}

// follow takes over what the leader is replacing. What earlier heartbeats have said is forgotten
// only when this voter's View is as new as the leader's: until then it may not know that a
// primary has been replaced.
func (v *Voter) follow(view *topology.View, h *Heartbeat) {
	v.raftTerm, v.seq = h.RaftTerm, h.Seq
	if view.Index >= h.Index {
		clear(v.deposed)
		v.informed = v.informed || slices.Contains(h.Runs, v.run)
		for id := range v.promises {
			if view.ShardByID(id) == nil {
				delete(v.promises, id)
			}
		}
	}
	for _, q := range h.Shards {
		if q.Depose {
			v.deposed[q.Shard] = max(v.deposed[q.Shard], q.Term)
		}
	}
}
