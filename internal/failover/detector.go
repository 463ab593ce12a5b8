package failover

import "github.com/redwingdb/redwing/internal/topology"

// Suspicion is what a voter reports of a process that it does not hear.
type Suspicion struct {
	Node topology.NodeID `json:"node"`
	Run  topology.RunID  `json:"run"`
	// SilentNanos is the time since the last byte of that run.
	SilentNanos int64 `json:"silent"`
	// Refused: the connection was reset and new connections are refused.
	Refused bool `json:"refused,omitempty"`
}

// Detector is the failure detector of a voter. It remembers when it last heard each
// process: the newest run of every member, and the run of each shard's primary. Decisions
// are about these runs. Pure.
type Detector struct {
	t         Timing
	self      topology.NodeID
	lastHeard map[topology.Member]heard
}

// heard is when a byte came from a process during its current membership. A node that has left and
// joins again begins anew, also if its process is the same: it was silent meanwhile.
type heard struct {
	at          int64
	incarnation uint64
}

// Contact is what the bus knows of a node: the run that it heard last, the time of its last byte, and
// whether it refuses connections.
type Contact struct {
	Run     topology.RunID
	At      int64
	Refused bool
}

// NewDetector returns a detector that has heard no process yet.
func NewDetector(t Timing, self topology.NodeID) *Detector {
	return &Detector{t: t, self: self, lastHeard: map[topology.Member]heard{}}
}

// Suspicions returns the processes that were silent for NodeTimeout or refuse connections.
// The silence of a process that this voter has never heard begins with the first look at
// it, so that a new voter suspects no process at once. uneasy: a process was silent for most
// of that time, so it may soon be suspected.
func (d *Detector) Suspicions(now int64, v *topology.View, contactOf func(topology.NodeID) Contact) (suspicions []Suspicion, uneasy bool) {
	note := func(g Suspicion, suspected bool) {
		if suspected {
			suspicions = append(suspicions, g)
		}
		uneasy = uneasy || !suspected && g.SilentNanos >= d.t.NodeTimeout*2/3
	}
	for i := range v.Nodes {
		n := &v.Nodes[i]
		if n.ID == d.self {
			continue
		}
		contact := contactOf(n.ID)
		note(d.check(now, n, n.Run, contact))
		s := v.ShardByID(n.Shard)
		if s == nil || s.Primary != n.ID || s.PrimaryRun == n.Run {
			continue
		}
		note(d.check(now, n, s.PrimaryRun, contact))
	}
	if len(d.lastHeard) > 2*len(v.Nodes)+16 {
		d.prune(v)
	}
	return suspicions, uneasy
}

func (d *Detector) check(now int64, n *topology.Node, run topology.RunID, contact Contact) (Suspicion, bool) {
	p := topology.Member{Node: n.ID, Run: run}
	last, known := d.lastHeard[p]
	at := last.at
	if !known || last.incarnation != n.Incarnation {
		at = now
	}
	if contact.Run == p.Run {
		at = max(at, contact.At)
	}
	d.lastHeard[p] = heard{at, n.Incarnation}
	silent := now - at
	return Suspicion{p.Node, p.Run, silent, contact.Refused}, silent >= d.t.NodeTimeout || contact.Refused
}

// prune forgets processes that are no longer in the View.
func (d *Detector) prune(v *topology.View) {
	for p := range d.lastHeard {
		n := v.Node(p.Node)
		if n == nil || n.Run != p.Run && !v.IsPrimary(p.Node, p.Run) {
			delete(d.lastHeard, p)
		}
	}
}
