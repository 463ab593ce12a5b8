package failover

import (
	"sync"
	"time"

	"github.com/redwingdb/redwing/internal/topology"
)

// outages are the shards without a live primary, as far as this node knows. They are only
// for people and monitoring: nothing is decided by them.
type outages struct {
	mu struct {
		sync.Mutex
		list map[topology.ShardID]outage
	}
}

// outage is the outage of a shard in one term.
type outage struct {
	term  uint64
	since int64
	// recoveredAt is since when the primary answers again; 0: it does not. A new leader of
	// the log knows of no dead node for a moment, so an outage ends only after
	// recoveryTime.
	recoveredAt int64
}

// recoveryTime is how long a primary must answer again until its outage is over.
const recoveryTime = time.Second

func (o outage) over(now int64) bool {
	return o.recoveredAt != 0 && now-o.recoveredAt >= int64(recoveryTime)
}

// nextOutages updates the outages for a View and the nodes that are down. A primary that
// has restarted counts as down: its new run serves nothing until a Promote names it, which
// ends the outage at once.
func nextOutages(before map[topology.ShardID]outage, now int64, v *topology.View, down map[topology.NodeID]bool) map[topology.ShardID]outage {
	var out map[topology.ShardID]outage
	for i := range v.Shards {
		s := &v.Shards[i]
		n := v.Node(s.Primary)
		dead := down[s.Primary] || n != nil && n.Run != s.PrimaryRun
		o, known := before[s.ID]
		known = known && o.term == s.Term && !o.over(now)
		switch {
		case dead && known:
			o.recoveredAt = 0
		case dead:
			o = outage{term: s.Term, since: now}
		case !known:
			continue
		case o.recoveredAt == 0:
			o.recoveredAt = now
		}
		if out == nil {
			out = map[topology.ShardID]outage{}
		}
		out[s.ID] = o
	}
	return out
}

// updateOutages is called when the View or the set of nodes that are down has changed.
func (d *Driver) updateOutages() {
	o := &d.outages
	o.mu.Lock()
	defer o.mu.Unlock()
	o.mu.list = nextOutages(o.mu.list, d.o.Mono(), d.o.Log.View(), *d.down.Load())
}

// Outage returns how long the shard has had no live primary, as far as this node knows; 0:
// it has one. A failover ends an outage after about a second.
func (d *Driver) Outage(shard topology.ShardID) time.Duration {
	now := d.o.Mono()
	d.outages.mu.Lock()
	o, out := d.outages.mu.list[shard]
	d.outages.mu.Unlock()
	if !out || o.over(now) {
		return 0
	}
	return max(1, time.Duration(now-o.since))
}

// leaderlessAfter is how long no leader may answer, in addition to the time between two
// requests, until this node considers the cluster to be without one. An election takes
// less.
const leaderlessAfter = 2 * time.Second

// Leaderless reports whether no leader of the topology log has answered this node for
// longer than an election takes. Then, as far as this node can tell, no majority of the voters
// answers: leases end, and no shard is served. A Lead entry counts as an answer: a node without a
// vote asks only once per idle tick, and its last two requests may have gone to the old leader.
func (d *Driver) Leaderless() bool {
	return time.Duration(d.o.Mono()-max(d.leaderSeenAt.Load(), d.electedAt.Load())) > leaderlessAfter+d.o.NodeTimeout()/2
}
