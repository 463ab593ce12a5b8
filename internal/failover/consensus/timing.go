package consensus

import (
	"time"

	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/topology"
)

// raftTiming is the set of raft's timeouts. They follow from this node's cluster-node-timeout. Nodes
// may differ in it: raft stays correct.
type raftTiming struct {
	// missedAfter is after how long a voter wants to replace a silent leader: two thirds of
	// cluster-node-timeout, which counts between 0.3 and 2 s. So there is a new leader when the voters
	// suspect the process, and the shard of which it is the primary does not wait for an election.
	// The end of its process is noticed much sooner (stand.go).
	missedAfter time.Duration
	// heartbeat is raft's heartbeat timeout and election timeout, twice as long as
	// cluster-node-timeout, because raft sends five to ten heartbeats in that time to each voter, also
	// while nothing happens.
	heartbeat time.Duration
	// leaderLease is after how long without a majority a leader steps down: as long as heartbeat, because
	// it sends few of its own (heartbeat.go).
	leaderLease time.Duration
}

func raftTimingFor(nodeTimeout time.Duration) raftTiming {
	if nodeTimeout == 0 {
		nodeTimeout = topology.DefaultNodeTimeout
	}
	t := max(300*time.Millisecond, min(nodeTimeout, 2*time.Second))
	return raftTiming{missedAfter: t * 2 / 3, heartbeat: 2 * t, leaderLease: 2 * t}
}

const (
	// commitTimeout is how long raft waits before it tells followers of a commit, and how often it
	// repeats that while nothing happens. It may be long, because they see entries in the leader's
	// View stream.
	commitTimeout = 3 * time.Second
	// rpcTimeout limits one exchange of raft.
	rpcTimeout = 500 * time.Millisecond
	// storeDeadline is the longest an access to raft's stores may take (stores.go).
	storeDeadline = time.Second
	// checkDeadline is the longest that opening and reading all of them may take.
	checkDeadline = 10 * time.Second
	// reopenAfter is the pause before poisoned stores are opened again.
	reopenAfter = 5 * time.Second
	// A subscriber chooses another source after streamSilence, or when it has heard nothing at all from
	// that node for raftTiming.missedAfter. A source sends at least every keepAlive.
	streamSilence = 3 * time.Second
	keepAlive     = 8 * clock.Beat
	// leaderlessSource is how long it stays with a source that knows no leader.
	leaderlessSource = time.Second
	// subscribeAgain is the longest pause between two attempts to find a source.
	subscribeAgain = 400 * time.Millisecond
	// callTimeout limits a call to another member that only reads.
	callTimeout = time.Second
	// dialTimeout limits an attempt to reach a source.
	dialTimeout = 300 * time.Millisecond
	// standPause is the time between the first attempts of two voters to stand for election.
	standPause = 150 * time.Millisecond
	// canvassPause is the pause after an attempt for which there was no majority: the others may
	// not have noticed yet that the leader is lost.
	canvassPause = 40 * time.Millisecond
	// canvassTimeout is how long a voter waits for the others' answers.
	canvassTimeout = 300 * time.Millisecond
	// helpFor is how long a voter helps a candidate, and no other. On a machine with twenty times as
	// much work as it has cores, elections took up to 0.8 s.
	helpFor = 1200 * time.Millisecond
	// attemptTimeout limits one attempt to send a proposal to the leader.
	attemptTimeout = 600 * time.Millisecond
	// settleTimeout is how long a topology command waits for all nodes to follow.
	settleTimeout = 500 * time.Millisecond
	// removeTimeout is how long RESET waits for the cluster's confirmation.
	removeTimeout = 2 * time.Second

	// redirectsAfterLeaving is how long a node that has left a cluster sends clients to the
	// owners of their slots. Clients that hold a slot map use it until MOVED tells them to
	// read a new one: some send a command nine times to a node that answers CLUSTERDOWN.
	redirectsAfterLeaving = time.Minute
	// catchUpTimeout is how long a spare may take to catch up.
	catchUpTimeout = 10 * time.Second
	// saveDelay is how long changes of the View are collected before they are written to
	// disk.
	saveDelay = 200 * time.Millisecond
	// transferTimeout limits the leadership transfer of a leader that closes.
	transferTimeout = 500 * time.Millisecond
	// leaderlessAfter is how long a member knows no leader before it asks whether raft's
	// configuration still has it.
	leaderlessAfter = 3 * time.Second
	// voterDeadAfter is the silence after which a voter is replaced even if it is not known to be down.
	// It is also how long the voters stay as they are for a failover.
	voterDeadAfter = 3 * time.Second
	// voterGoneAfter is the silence after which a voter is removed although no node can replace it. It
	// is longer than a restart takes.
	voterGoneAfter = 10 * time.Second
	// reviewAgain is the pause between two reviews of the voters while a node is missing.
	reviewAgain = 500 * time.Millisecond
	// downTimeout limits a call to a node that is down.
	downTimeout = 50 * time.Millisecond
	// firstLeaseTime is how long the voters stay as they are after a promotion, so that the first lease
	// of the new primary does not compete with a change.
	firstLeaseTime = 50 * time.Millisecond
	// startTimeout is how long a spare may take to open its stores.
	startTimeout = 3 * time.Second
	// maxUnfit is the longest pause between two attempts to make the same process a voter.
	maxUnfit = 30 * time.Second
	// handOverTimeout is how long a node that shuts down waits until another node has its vote.
	handOverTimeout = 2 * time.Second
)
