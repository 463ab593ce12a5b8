package sim

import (
	"encoding/json"
	"testing"

	"github.com/redwingdb/redwing/internal/slots"
)

// large makes a world with hundreds of nodes affordable, and counts its control traffic. nil is a
// small world. Nodes with nothing to do tick less often, as those of package failover do.
type large struct {
	checkedAt  int64
	streamedAt int64
	streamed   int // entries that all nodes were told of
	counting   bool
	messages   int
	bytes      int
}

const (
	idleTick = 100 * ms // failover's idleTick
	// pingBytes is the size of a frame without a payload, keepBytes of a keepalive of a View
	// stream (docs/format/bus.md). raftBytes is about the size of raft's heartbeat and its answer.
	pingBytes = 14
	keepBytes = 54
	raftBytes = 250
	// downBytes are those of the answer to a node that asks which others are down.
	downBytes = 66
	// keepAlive is the pause between two messages of an idle View stream, and between two
	// heartbeats of raft to a voter.
	keepAlive = 200 * ms
)

func (l *large) count(messages, bytes int) {
	if l != nil && l.counting {
		l.messages += messages
		l.bytes += bytes
	}
}

// countCall counts a call of failover.
func (l *large) countCall(request, reply any) {
	if l == nil || !l.counting {
		return
	}
	a, _ := json.Marshal(request)
	b, _ := json.Marshal(reply)
	l.count(2, len(a)+len(b)+2*pingBytes)
}

// checkNow reports whether the leases should be checked: every 10 ms.
func (l *large) checkNow(now int64) bool {
	if now-l.checkedAt < 10*ms {
		return false
	}
	l.checkedAt = now
	return true
}

// leasesDisjoint is checkLeases for many nodes.
func (w *world) leasesDisjoint() bool {
	var served slots.Set
	for _, n := range w.nodes {
		if s := n.p.serving(); s != nil {
			if served.Intersects(&s.Slots) {
				return false
			}
			served.Union(&s.Slots)
		}
	}
	return true
}

// streamsDue reports whether the nodes that do not vote get a message of their View streams: for
// each new entry, and for every keepAlive.
func (l *large) streamsDue(w *world, entries int) bool {
	if l == nil {
		return true
	}
	if entries <= l.streamed && w.now-l.streamedAt < keepAlive {
		return false
	}
	l.streamed, l.streamedAt = entries, w.now
	l.count(len(w.nodes)-1, (len(w.nodes)-1)*keepBytes)
	l.count(2*len(w.voters)-2, (len(w.voters)-1)*raftBytes)
	return true
}

// untilNextTick returns how long a process sleeps.
func (p *proc) untilNextTick() int64 {
	if p.n.w.large == nil || p.leads != 0 || p.isVoter() {
		return tick
	}
	if _, term, until := p.holder.Lease(); term != 0 && until <= p.now() {
		return tick
	}
	return idleTick
}

// newLargeWorld returns a healthy cluster with one replica for each primary.
func newLargeWorld(t *testing.T, shards int) *world {
	t.Helper()
	w := newWorld(1, shape{shards, 1, 5}, bugs{})
	w.calm, w.large = true, &large{}
	if w.until(5*second, w.healthy) < 0 {
		t.Fatalf("%d shards do not start: %v", shards, w.violation)
	}
	w.run(w.now + second)
	return w
}

// traffic returns the control messages and bytes of a node in a second.
func (w *world) traffic(t *testing.T) (messages, bytes float64) {
	const seconds = 2
	w.large.counting = true
	w.run(w.now + seconds*second)
	w.large.counting = false
	nodeSeconds := float64(seconds * len(w.nodes))
	messages, bytes = float64(w.large.messages)/nodeSeconds, float64(w.large.bytes)/nodeSeconds
	t.Logf("%d nodes: %.1f messages and %.0f bytes a node and second", len(w.nodes), messages, bytes)
	return messages, bytes
}

// TestManyNodes: the control traffic of a node does not grow with the cluster, and a large cluster
// survives the loss of half of its primaries at once. With -short it has 200 nodes instead of 1000.
func TestManyNodes(t *testing.T) {
	shards := 500
	if testing.Short() || raceEnabled {
		shards = 100
	}
	messages, bytes := newLargeWorld(t, 5).traffic(t)
	w := newLargeWorld(t, shards)
	if m, b := w.traffic(t); m > 1.3*messages || b > 1.3*bytes {
		t.Error("a node of a large cluster has more control traffic")
	}
	began := w.now
	for i := 0; i < shards; i += 2 {
		w.nodes[i].p.kill()
	}
	healed := w.until(began+5*second, func() bool {
		var served slots.Set
		for _, n := range w.nodes {
			if s := n.p.serving(); s != nil {
				served.Union(&s.Slots)
			}
		}
		return served == slots.All()
	})
	if healed < 0 {
		t.Fatalf("some slots are not served 5 s after half of the primaries died (%v)", w.violation)
	}
	t.Logf("half of the primaries died; all slots are served again after %d ms", (healed-began)/ms)
}
