package sim

import (
	"container/heap"
	"fmt"
	"math/rand/v2"

	"github.com/redwingdb/redwing/internal/failover"
	"github.com/redwingdb/redwing/internal/topology"
)

const (
	ms     = int64(1e6)
	second = 1000 * ms
)

// event is an event of the world. seq orders events at the same time.
type event struct {
	at  int64
	seq uint64
	do  func()
}

type queue []event

func (q queue) Len() int { return len(q) }
func (q queue) Less(i, j int) bool {
	return q[i].at < q[j].at || q[i].at == q[j].at && q[i].seq < q[j].seq
}
func (q queue) Swap(i, j int) { q[i], q[j] = q[j], q[i] }
func (q *queue) Push(x any)   { *q = append(*q, x.(event)) }
func (q *queue) Pop() any {
	old := *q
	x := old[len(old)-1]
	*q = old[:len(old)-1]
	return x
}

// bugs are errors that a test plants, one at a time. The invariants must catch each.
type bugs struct {
	noWait        bool // voters do not wait until a lease has expired (1.05 L)
	forgetful     bool // a restarted voter assumes that it has promised nothing
	uninformed    bool // a restarted voter promises before it knows what the leader replaces
	staleView     bool // a voter forgets what is being replaced before it knows the new primary
	noDepose      bool // voters go on to promise while the leader replaces the primary
	oneVoter      bool // the promise of one voter is enough for a lease
	longLease     bool // the primary assumes a longer lease than the voters
	noFence       bool // the log accepts decisions of an old leader
	ignoreRelease bool // the primary still serves after its Release

	majority       bool // sync replies wait only for a majority of the in-sync set
	viewOnly       bool // they do not wait for a copy whose Grow is in progress
	leavingOut     bool // they do not wait for a copy whose Shrink is in progress
	dropInSet      bool // a copy of the set is sent a full sync
	lateReply      bool // replies are sent without a lease
	falseContinues bool // a new run without data claims to continue the old one
	volatileCounts bool // a copy without a complete append-only file acknowledges like any other
	stagelessSync  bool // a full sync leaves stages out; their keys are sent again after the commit

	impatientFile bool // with sync writes, a restarted primary does not wait for a silent replica outside the set
	noDecline     bool // a copy takes over although it has dropped its data since its report
	roleFirst     bool // without them, a linked replica is preferred to a restarted primary

	commitInShutdown bool // a shutdown neither pauses moves into the node nor waits for their commits
	unsavedMove      bool // a target does not save before the commit
	noSweep          bool // a primary keeps the keys of slots that had left before it took over

	bareCommit    bool // CommitMove has no watermark
	barePromote   bool // Promote does not pass the watermark of the old term on
	bareRelease   bool // a Release has no watermark
	lateWatermark bool // that of CommitMove is the end of the log, and not the last staged keys
}

// network is how often messages fail.
type network struct {
	lossPercent, slowPercent, dupPercent int
	slowMax                              int64
}

// world is one simulation.
type world struct {
	rng    *rand.Rand
	now    int64 // true time
	seq    uint64
	queue  queue
	nodes  []*node
	byID   map[topology.NodeID]*node
	voters []topology.NodeID
	net    network
	cut    map[[2]int]bool // [from][to]: no message arrives
	bugs   bugs
	timing failover.Timing

	committed   []topology.Entry
	uncommitted []topology.Entry // entries of former leaders; the next leader may have them
	violation   error            // first violated invariant
	trace       []string
	calm        bool // no traps
	noElections bool // no leader is elected
	large       *large
	onPropose   func(*proc, topology.Promote)
	failovers   []failover.Event
	emptied     int // promotions of a copy that returned without data

	mode
	ledger
	truth        *topology.View // the View after all committed entries
	views        []applied      // the outcome of each committed entry
	writePercent int            // the chance that a client writes in a tick
	faults       []dataFault    // to choose from
	jobs         int            // number of moves so far
	lagging      map[*node]bool // they apply no new entry
}

func (w *world) at(t int64, do func()) {
	w.seq++
	heap.Push(&w.queue, event{max(t, w.now), w.seq, do})
}

func (w *world) after(d int64, do func()) { w.at(w.now+d, do) }

// run runs the world until true time end, or until an invariant is violated.
func (w *world) run(end int64) {
	for len(w.queue) > 0 && w.queue[0].at <= end && w.violation == nil {
		h := heap.Pop(&w.queue).(event)
		w.now = h.at
		h.do()
		if !w.data && (w.large == nil || w.large.checkNow(w.now)) { // with data, checkWrite does it
			w.checkLeases()
		}
	}
	w.now = max(w.now, end)
}

// until runs the world until cond is true, which it checks every millisecond, and returns
// the time; -1: it was not true before end.
func (w *world) until(end int64, cond func() bool) int64 {
	for w.now < end && w.violation == nil {
		if cond() {
			return w.now
		}
		w.run(w.now + ms)
	}
	return -1
}

const maxTrace = 400

func (w *world) logf(format string, args ...any) {
	if len(w.trace) >= maxTrace {
		w.trace = w.trace[1:]
	}
	w.trace = append(w.trace, fmt.Sprintf("%9.3f ", float64(w.now)/1e6)+fmt.Sprintf(format, args...))
}

func (w *world) between(lo, hi int64) int64 { return lo + w.rng.Int64N(hi-lo+1) }
func (w *world) chance(percent int) bool    { return w.rng.IntN(100) < percent }

// delay returns how long a message takes.
func (w *world) delay() int64 {
	if w.chance(w.net.slowPercent) {
		return w.between(ms, w.net.slowMax)
	}
	return w.between(100_000, 2*ms)
}

// send sends a message from one process to another. It may be lost, delayed or duplicated.
// A paused process gets it after its pause, a dead one never.
func (w *world) send(from, to *proc, do func()) {
	if w.cut[[2]int{from.n.i, to.n.i}] || w.chance(w.net.lossPercent) {
		return
	}
	deliver := func() {
		if w.cut[[2]int{from.n.i, to.n.i}] {
			return
		}
		to.enter(func() {
			to.hear(from)
			do()
		})
	}
	w.after(w.delay(), deliver)
	if w.chance(w.net.dupPercent) {
		w.after(w.delay(), deliver)
	}
}

// checkLeases checks the most important invariant: at no moment do two processes have a
// valid lease for the same slot.
func (w *world) checkLeases() {
	if w.large != nil && w.leasesDisjoint() {
		return
	}
	for i, a := range w.nodes {
		sa := a.p.serving()
		if sa == nil || sa.Slots.Empty() {
			continue
		}
		for _, b := range w.nodes[:i] {
			sb := b.p.serving()
			if sb == nil || w.violation != nil {
				continue
			}
			if sa.Slots.Intersects(&sb.Slots) {
				w.violation = fmt.Errorf("at %.3f ms node %d (term %d) and node %d (term %d) both hold a lease for a slot",
					float64(w.now)/1e6, a.i, sa.Term, b.i, sb.Term)
				w.logf("BROKEN: %v", w.violation)
			}
		}
	}
}
