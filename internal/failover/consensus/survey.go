package consensus

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redwingdb/redwing/internal/bus"
	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/topology"
)

// survey finds out the health of nodes for the plan of voters. Only maintainVoters uses it, and
// begins a new one for each leadership. Times are clock.Mono.
type survey struct {
	c *Consensus
	// missingSince is since when a node has been silent or down.
	missingSince map[topology.NodeID]int64
	// unfit are the processes that could not be made voters, such as those with a full disk.
	unfit map[topology.Member]backoff
}

type backoff struct {
	until int64
	pause time.Duration
}

func newSurvey(c *Consensus) *survey {
	return &survey{c: c, missingSince: map[topology.NodeID]int64{}, unfit: map[topology.Member]backoff{}}
}

// candidates returns the members, then the servers of conf that are no members. It asks the servers
// for their status, and with everyone also the other members, unless they are down.
func (s *survey) candidates(m *member, v *topology.View, conf raft.Configuration, everyone bool) []candidate {
	nodes := candidatesOf(v, conf, m.id)
	probes := make([]probe, len(nodes))
	var wg sync.WaitGroup
	for i := range nodes {
		n, p := &nodes[i], &probes[i]
		p.down = !n.leader && s.c.opt.Down(n.node)
		if p.asked = n.seat != noSeat || everyone && !p.down; p.asked {
			wg.Go(func() { p.status, p.err = s.c.statusOf(n.node, p.down) })
		}
	}
	wg.Wait()
	now, before := clock.Mono(), s.missingSince
	s.missingSince = map[topology.NodeID]int64{}
	for i := range nodes {
		n, p := &nodes[i], &probes[i]
		n.silent, n.successor = p.silent(n), p.status.Successor && !n.primary
		if i >= len(v.Nodes) || s.c.isRemoving(n.node) {
			n.health = removed
			continue
		}
		since, known := before[n.node]
		if !known {
			since = now
		}
		if n.silent || p.down {
			s.missingSince[n.node] = since
		}
		n.health = p.health(n, time.Duration(now-since), &s.c.opt)
		if n.health == gone && !v.AtLeast(topology.Version2) {
			n.health = away // a Version1 node drops its stores with its vote (leaveRaft), so the voters do not shrink
		}
		if n.health == up && n.seat == noSeat && now < s.unfit[topology.Member{Node: n.node, Run: v.Nodes[i].Run}].until {
			n.health = away
		}
	}
	return nodes
}

// candidatesOf returns what the View and raft's configuration say of each node.
func candidatesOf(v *topology.View, conf raft.Configuration, leader raft.ServerID) []candidate {
	nodes := make([]candidate, len(v.Nodes))
	for i := range v.Nodes {
		n, shard := &v.Nodes[i], v.ShardOf(v.Nodes[i].ID)
		nodes[i] = candidate{
			id: raft.ServerID(n.RaftID()), node: n.ID, shard: n.Shard, zone: n.FailureDomain(),
			primary: shard.Primary == n.ID && !shard.Slots.Empty(), pinned: n.Pinned,
		}
	}
	for _, server := range conf.Servers {
		i := slices.IndexFunc(nodes, func(n candidate) bool { return n.id == server.ID })
		if i < 0 {
			i, nodes = len(nodes), append(nodes, candidate{id: server.ID, node: nodeOf(server.ID)})
		}
		nodes[i].seat, nodes[i].leader = nonvoter, server.ID == leader
		if server.Suffrage == raft.Voter {
			nodes[i].seat = voter
		}
	}
	return nodes
}

// failed keeps a node that could not be made a voter out of the plan, for twice as long each time. A
// restart of the node ends that.
func (s *survey) failed(n *topology.Node) {
	run := topology.Member{Node: n.ID, Run: n.Run}
	pause := min(max(2*s.unfit[run].pause, clock.Beat), maxUnfit)
	for other := range s.unfit {
		if other.Node == n.ID {
			delete(s.unfit, other)
		}
	}
	s.unfit[run] = backoff{clock.Mono() + int64(pause), pause}
}

// probe is what the leader has learnt of one node.
type probe struct {
	down   bool // Options.Down
	asked  bool
	status statusReply
	err    error
}

// silent returns candidate.silent of n.
func (p *probe) silent(n *candidate) bool {
	if !p.asked {
		return p.down
	}
	return p.err != nil || n.seat != noSeat && (!p.status.Running || p.status.RaftID != string(n.id))
}

// health judges a member that has been silent or down for missing, if it is either. Pure.
func (p *probe) health(n *candidate, missing time.Duration, o *Options) health {
	var other *bus.RefusedError
	switch silent := p.silent(n); {
	case p.status.Leaving && !silent:
		return leaving
	case p.status.Lost && n.seat != noSeat:
		return lost
	case n.primary && (silent || p.down) && missing < o.voterDeadAfter:
		return suspect
	case !silent:
		return up
	case missing >= o.voterGoneAfter, errors.As(p.err, &other) && other.Node != string(n.node):
		return gone
	case n.seat == voter && !p.down && missing < o.voterDeadAfter:
		return suspect
	}
	return away
}

// statusOf asks a node for its status. It waits only briefly for one that is down.
func (c *Consensus) statusOf(node topology.NodeID, down bool) (statusReply, error) {
	if node == c.Self() {
		return c.onStatus(bus.Peer{}, struct{}{})
	}
	limit := callTimeout
	if down {
		limit = downTimeout
	}
	ctx, cancel := context.WithTimeout(c.ctx, limit)
	defer cancel()
	return call[statusReply](ctx, c, node, callStatus, struct{}{})
}
