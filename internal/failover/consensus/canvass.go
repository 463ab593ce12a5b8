package consensus

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"sync"

	"github.com/redwingdb/redwing/internal/bus"
	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/topology"
)

// A candidate ends the term of any leader, and of any other candidate. On an overloaded machine an
// election takes longer than the voters wait for each other, so each would end the one before it.
// And a voter that was away would end the term of a leader from which it has not heard yet. So a
// voter first asks the others, and stands only if a majority wants to help it. Raft's votes decide,
// whatever was said here.

// lastEntry is the end of a voter's log.
type lastEntry struct {
	Term  uint64 `json:"term"`
	Index uint64 `json:"index"`
}

func (e lastEntry) compare(o lastEntry) int {
	return cmp.Or(cmp.Compare(e.Term, o.Term), cmp.Compare(e.Index, o.Index))
}

// canvassCall asks a voter whether it will help the caller to become the leader.
type canvassCall struct {
	Last lastEntry `json:"last"`
	// Over: the caller found no majority, and needs no help for now. Otherwise voters could each be
	// bound to another candidate, and none would win.
	Over bool `json:"over,omitempty"`
}

type canvassReply struct {
	Help bool `json:"help,omitempty"`
}

// helper decides whom a voter helps: one candidate at a time. Pure.
type helper struct {
	candidate topology.NodeID
	last      lastEntry
	until     int64
}

// help reports whether this voter helps a candidate. leader is the leader that this voter knows and
// hears, and last the end of its own log.
func (h *helper) help(now int64, leader topology.NodeID, last lastEntry, candidate topology.NodeID, q canvassCall) bool {
	switch {
	case leader != "":
		return false
	case last.compare(q.Last) > 0:
		return false // it would get no vote
	case h.candidate == candidate && now < h.until:
		return true // no longer for that: it may be unable to win
	case now < h.until && q.Last.compare(h.last) <= 0:
		return false
	}
	*h = helper{candidate, q.Last, now + int64(helpFor)}
	return true
}

// giveUp ends the help for a candidate that a majority does not want.
func (h *helper) giveUp(candidate topology.NodeID) {
	if h.candidate == candidate {
		*h = helper{}
	}
}

// help answers a candidate, which may be this node.
func (c *Consensus) help(m *member, candidate topology.NodeID, q canvassCall) bool {
	if q.Last.Index < c.View().Index {
		return false // it lacks a committed entry, which a voter that is still catching up may lack too
	}
	leader := c.Leader()
	if lost := c.missed.Load(); lost != nil && *lost == leader {
		leader = ""
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mu.helper.help(clock.Mono(), leader, m.last(), candidate, q)
}

func (c *Consensus) onCanvass(from bus.Peer, q canvassCall) (canvassReply, error) {
	m, candidate := c.member(), topology.NodeID(from.Node)
	if q.Over {
		c.endHelp(candidate)
		return canvassReply{}, nil
	}
	return canvassReply{Help: m != nil && c.help(m, candidate, q)}, nil
}

// canvass asks all voters for their help, and reports whether a majority gives it.
func (c *Consensus) canvass(m *member) bool {
	voters, self, q := c.Voters(), c.Self(), canvassCall{Last: m.last()}
	others := slices.DeleteFunc(slices.Clone(voters), func(id topology.NodeID) bool {
		lost := c.missed.Load()
		return id == self || lost != nil && id == *lost // who hangs would only delay the result
	})
	if !c.help(m, self, q) {
		return false
	}
	ctx, cancel := context.WithTimeout(c.ctx, canvassTimeout)
	defer cancel()
	replies := make(chan bool, len(others))
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	helping := 1
	for _, id := range others {
		wg.Go(func() {
			r, err := call[canvassReply](ctx, c, id, callCanvass, q)
			replies <- err == nil && r.Help || errors.Is(err, bus.ErrNoHandler) // an older version votes without being asked
		})
	}
	for range others {
		if helping > len(voters)/2 {
			break
		}
		if <-replies {
			helping++
		}
	}
	if helping > len(voters)/2 {
		return true
	}
	c.endHelp(self)
	for _, id := range others {
		c.bus.Send(string(id), callCanvass, encode(canvassCall{Over: true}), func([]byte) {})
	}
	return false
}

// endHelp ends the help for a candidate.
func (c *Consensus) endHelp(candidate topology.NodeID) {
	c.mu.Lock()
	c.mu.helper.giveUp(candidate)
	c.mu.Unlock()
}

// last returns the end of this voter's log.
func (m *member) last() lastEntry {
	stats := m.raft.Stats()
	read := func(name string) lastEntry {
		term, _ := strconv.ParseUint(stats["last_"+name+"_term"], 10, 64) // raft prints numbers
		index, _ := strconv.ParseUint(stats["last_"+name+"_index"], 10, 64)
		return lastEntry{term, index}
	}
	log, snapshot := read("log"), read("snapshot")
	if log.compare(snapshot) < 0 {
		return snapshot
	}
	return log
}
