package consensus

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"hash/fnv"
	"io"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/bus"
	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/topology"
)

// subscribe follows a View stream while this node belongs to a cluster and does not lead.
// Voters follow the leader, so that they see an entry when it is applied there and not a
// heartbeat later. The other nodes are distributed over the voters.
func (c *Consensus) subscribe() {
	fails, searched := 0, int64(0)
	search := func() {
		if now := clock.Mono(); fails >= searchAfter && now-searched >= int64(searchEvery) {
			c.findVoters()
			c.findMembers()
			searched = clock.Mono()
		}
	}
	for c.ctx.Err() == nil {
		source := c.source(fails)
		if source == "" {
			wait := subscribeAgain
			if c.IsLeader() {
				wait = time.Minute // followElections wakes this goroutine
			}
			select {
			case <-c.ctx.Done():
				return
			case <-c.resubscribe:
			case <-time.After(wait):
				if c.Formed() && !c.IsLeader() {
					fails++
				}
			}
			search()
			continue
		}
		live, err := c.follow(source)
		c.leaderLost(source, err)
		if live {
			fails = 0
		}
		fails++
		c.log.Debug("view stream ended", zap.String("node", string(source)), zap.Error(err))
		if fails > 1 {
			select {
			case <-c.ctx.Done():
			case <-time.After(min(time.Duration(fails)*5*time.Millisecond, subscribeAgain)):
			}
		}
		search()
	}
}

// source returns the node to follow, another one after each failure; "": none.
func (c *Consensus) source(fails int) topology.NodeID {
	s := c.stateCopy()
	if s.Cluster == "" || s.Phase != phaseNone {
		return ""
	}
	v := c.View()
	if m := c.member(); m != nil {
		if m.leads() != nil {
			return ""
		}
		if l := c.Leader(); l != "" && l != s.Node && fails%4 != 3 {
			return l
		}
	}
	voters := slices.DeleteFunc(v.Voters(), func(n topology.NodeID) bool { return n == s.Node })
	if len(voters) == 0 {
		return ""
	}
	h := fnv.New32a()
	h.Write([]byte(s.Node))
	return voters[(int(h.Sum32()%uint32(len(voters)))+fails)%len(voters)]
}

// follow takes Views from one source until that is silent, loses its leader, or is no
// longer the right one. lived: the source was live for a while.
func (c *Consensus) follow(source topology.NodeID) (lived bool, err error) {
	following, unfollow := context.WithCancel(c.ctx)
	defer unfollow()
	c.followed.Store(&followed{source, unfollow})
	ctx, cancel := context.WithTimeout(following, dialTimeout)
	conn, err := c.bus.Dial(ctx, bus.ProtoView, string(source))
	cancel()
	if err != nil {
		return false, err
	}
	defer conn.Close()
	stop := context.AfterFunc(following, func() { conn.Close() })
	defer stop()
	bus.LimitSilence(conn, streamSilence, c.timing.missedAfter)
	if _, err := conn.Write(binary.BigEndian.AppendUint64(nil, c.View().Index)); err != nil {
		return false, err
	}
	r := bufio.NewReaderSize(conn, 16<<10)
	live := clock.Mono()
	for first := true; ; first = false {
		m, err := readStream(r)
		if first && errors.Is(err, io.EOF) {
			return false, errNotLive
		}
		if err != nil {
			return lived, err
		}
		switch m.typ {
		case streamView:
			c.publish(m.view, 0, nil)
		case streamDelta:
			cur := c.View()
			if cur.Index >= m.index {
				break
			}
			if cur.Index != m.prev {
				return lived, errStream // start again: a complete View comes first
			}
			next, _ := topology.Apply(cur, m.index, m.entry)
			c.publish(next, m.prev, m.raw)
		case streamKeep:
			c.NoteIndex(m.index)
			if m.leader != "" {
				c.leaderHint.Store(&m.leader)
			}
			if m.live {
				lived, live = true, clock.Mono()
				c.leaderHeard(source)
			}
		}
		if clock.Mono()-live > int64(leaderlessSource) {
			return lived, errStream
		}
		if mem := c.member(); mem != nil {
			if l := c.Leader(); l != source && l != "" {
				return lived, nil // the leader has changed, or this node leads
			}
		}
	}
}

// followed is the source of this node's View stream, and how to end that.
type followed struct {
	source topology.NodeID
	end    context.CancelFunc
}

// watchLeaders calls leaderFound for each leader that raft learns of, until m closes.
func (c *Consensus) watchLeaders(m *member) {
	leaders := make(chan raft.Observation, 16)
	m.raft.RegisterObserver(raft.NewObserver(leaders, false, func(o *raft.Observation) bool {
		_, ok := o.Data.(raft.LeaderObservation)
		return ok
	}))
	m.wg.Go(func() {
		for {
			select {
			case <-m.closed:
				return
			case o := <-leaders:
				if id := o.Data.(raft.LeaderObservation).LeaderID; id != "" {
					c.leaderFound(nodeOf(id))
				}
			}
		}
	})
}

// leaderFound makes this node follow a new leader at once. The old one may hang, and what the new one
// decides would come after a timeout.
func (c *Consensus) leaderFound(leader topology.NodeID) {
	if f := c.followed.Load(); f != nil && f.source != leader {
		f.end()
	}
}

// errNotLive is returned by follow if the other node neither leads nor knows a leader.
var errNotLive = errors.New("consensus: the source of the view stream knows no leader")
