package sim

import (
	"slices"
	"time"

	"github.com/redwingdb/redwing/internal/failover"
	"github.com/redwingdb/redwing/internal/migration"
	"github.com/redwingdb/redwing/internal/replication/insync"
	"github.com/redwingdb/redwing/internal/topology"
)

// This file is a model of package replication. A replica asks its primary once a tick for the effects
// that it lacks, and acknowledges with that request what it has.

const (
	// backlog is by how many effects a replica that connects may lag without needing a full sync.
	backlog = 20
	// linkTimeout is the silence after which a replica connects again.
	linkTimeout = second
)

// link is a connection of a replica. Both ends ignore a message that a later one has overtaken.
type link struct {
	replica, primary *proc
	term             uint64
	closed           bool

	// at the replica
	asked, heard uint64 // numbers of the last request, and of the last one that was answered
	heardAt      int64
	loaded       bool // it has loaded the full sync

	// at the primary
	insync.Copy
	fed      uint64    // number of the last request
	snapshot *keyspace // of the full sync
}

// fullSync is a snapshot on its way into a replica. The replica keeps its data until it has spooled the
// snapshot. Without keys or disk space it drops them first, and loads from the connection.
type fullSync struct {
	snapshot *keyspace
	direct   bool
	loading  bool
	until    int64 // when the spooling or the loading ends
}

// unlink ends the link to the primary, and a full sync with it.
func (p *proc) unlink() {
	if d := p.data; d.upstream != nil {
		d.upstream.closed, d.upstream, d.incoming = true, nil, nil
	}
}

// follow runs one tick of a replica of s.
func (p *proc) follow(s *topology.Shard) {
	w, d := p.n.w, p.data
	primary := w.find(s.Primary).p
	if l := d.upstream; l != nil {
		spooled := d.incoming != nil && d.incoming.loading && !d.incoming.direct
		if l.term != s.Term || !spooled && (l.closed || l.primary.dead || p.now()-l.heardAt > linkTimeout) {
			p.unlink()
		}
	}
	if d.upstream == nil {
		if primary.dead || primary.run != s.PrimaryRun {
			return
		}
		d.upstream = &link{replica: p, primary: primary, term: s.Term, heardAt: p.now(), Copy: insync.Copy{Member: p.member()}}
	}
	p.tickFullSync()
	l := d.upstream
	l.asked++
	seq, last, acked, loaded := l.asked, d.last, p.durable(), l.loaded
	volatile := !p.hasFile() && !w.bugs.volatileCounts
	w.send(p, l.primary, func() { l.feed(seq, last, acked, volatile, loaded) })
}

// feed answers a request of a replica whose history ends with last.
func (l *link) feed(seq uint64, last *effect, acked int64, volatile, loaded bool) {
	p := l.primary
	w, d := p.n.w, p.data
	if l.closed || l.replica.dead && l.fed == 0 || d.primaryTerm != l.term || seq <= l.fed {
		return
	}
	if l.fed == 0 {
		missing, prefix := d.last.after(last)
		l.Online = last != nil && prefix && len(missing) < backlog && last.at.Offset >= d.backlogFrom
		d.links = append(slices.DeleteFunc(d.links, func(old *link) bool { return old.replica.n == l.replica.n }), l)
	}
	l.fed, l.HeardAt, l.Online = seq, p.now(), l.Online || loaded
	switch {
	case l.Online:
		l.Offset, l.Volatile = max(l.Offset, acked), volatile
	case l.snapshot == nil && (!w.sync || d.machine.Outside(l.Member) || w.bugs.dropInSet):
		snapshot := d.keyspace
		if w.bugs.stagelessSync && snapshot.stages != [parts]*stage{} {
			snapshot.stages, snapshot.staged = [parts]*stage{}, [parts]*write{}
			d.fullSyncs++
		}
		l.snapshot = &snapshot
	}
	online, end, snapshot := l.Online, d.last, l.snapshot
	w.send(p, l.replica, func() {
		r := l.replica
		if r.data.upstream != l || seq <= l.heard {
			return
		}
		l.heard, l.heardAt = seq, r.now()
		switch {
		case online:
			missing, _ := end.after(r.data.last)
			for _, e := range slices.Backward(missing) {
				r.applyEffect(e)
			}
			r.linkedTerm, r.linkedAt = l.term, r.now()
		case snapshot != nil && !l.loaded && r.data.incoming == nil && r.mayDrop():
			w.logf("node %d begins a full sync", r.n.i)
			r.data.incoming = &fullSync{snapshot: snapshot, direct: r.data.count() == 0 || r.n.folder.full}
			if !r.data.incoming.direct {
				r.data.incoming.until = r.now() + w.duration()
			}
			w.aim(r, 15)
		}
	})
}

// mayDrop reports whether a replica may drop its data for a full sync: its own View must
// have this run, and not in the in-sync set. The primary's View may be older.
func (p *proc) mayDrop() bool {
	w, v := p.n.w, p.n.view
	return w.bugs.dropInSet || v.Node(p.n.id).Run == p.run && !(w.sync && v.ShardOf(p.n.id).IsInSync(p.n.id, p.run))
}

func (p *proc) tickFullSync() {
	w, d, in := p.n.w, p.data, p.data.incoming
	switch {
	case in == nil || p.now() < in.until:
	case in.loading:
		w.logf("node %d has loaded %v", p.n.i, in.snapshot.last.position())
		d.keyspace, d.dropped, d.incoming, d.upstream.loaded = *in.snapshot, nil, nil, true
		p.changed()
		d.backlogFrom, p.linkedTerm, p.linkedAt, d.upstream.heardAt = p.offset, d.upstream.term, p.now(), p.now()
		w.aim(p, 15)
	case p.mayDrop():
		w.logf("node %d drops its data", p.n.i)
		if err := d.history.Remove(); err != nil {
			panic(err)
		}
		if before := d.keyspace; d.dropped == nil {
			d.dropped = &before
		}
		d.keyspace, d.logging, d.saving = keyspace{}, false, nil
		d.sampler = failover.NewSampler(failover.Position{}, d.writes, nil)
		in.loading, in.until = true, p.now()+w.duration()
	}
}

// openLinks returns the links of this primary's replicas.
func (p *proc) openLinks() []*link {
	d := p.data
	d.links = slices.DeleteFunc(d.links, func(l *link) bool {
		return (l.closed || l.replica.dead) && !p.n.w.cut[[2]int{l.replica.n.i, p.n.i}]
	})
	return d.links
}

// having returns the replicas that are linked and have acknowledged offset.
func (p *proc) having(offset int64) []topology.NodeID {
	replicas := migration.LinkedReplicas{
		NodeTimeout: func() time.Duration { return time.Duration(p.n.w.timing.NodeTimeout) },
		States: func() (states []migration.ReplicaState) {
			for _, l := range p.openLinks() {
				states = append(states, migration.ReplicaState{Node: l.Member.Node, Online: l.Online, Offset: l.Offset, Silent: time.Duration(p.now() - l.HeardAt)})
			}
			return states
		},
	}
	return replicas.Having(offset)
}
