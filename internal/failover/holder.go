package failover

import (
	"slices"
	"time"

	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/topology"
)

// maxSentRenewals limits the renewals in flight. Older ones could not extend the lease.
const maxSentRenewals = 32

// Holder is the lease of the shard that this node is the primary of.
//
//	None --the View names this run--> Renew --Release--> Released
//	  ^--- the View names another run or term ---------------'  (this run in a new term: Renew)
//
// In Released it sends the message Released repeatedly instead of renewals, because the leader
// that received it may have died. It serves no more in that term, whatever it receives. Pure:
// times are arguments, on the node's monotonic clock.
type Holder struct {
	t    Timing
	self topology.NodeID
	run  topology.RunID

	shard        topology.ShardID // empty in None
	term         uint64
	until        int64 // the lease is valid before this time; 0: none
	missingSince int64 // while until is 0: since when there is no lease
	released     *Released
	nextSend     int64
	retry        int64  // the pause after a renewal that is not answered
	askedAt      int64  // when the first renewal was sent that did not extend the lease yet; 0: none
	declinedIn   uint64 // the term whose promotion this run has declined; 0: none, or it has been a replica since
	index        uint64 // of the newest View seen
	seq          uint64
	sent         [maxSentRenewals]sentRenewal // by seq modulo maxSentRenewals
	promises     []voterPromise               // the newest of each voter
}

// voterPromise is a voter's promise for a renewal that was sent at that time.
type voterPromise struct {
	voter  topology.NodeID
	voters Electorate
	sent   int64
}

type sentRenewal struct {
	seq  uint64
	sent int64
}

// Released is the message by which a primary gives up its shard.
type Released struct {
	Shard  topology.ShardID `json:"shard"`
	Term   uint64           `json:"term"`
	Run    topology.RunID   `json:"run"`
	Offset int64            `json:"offset"`
	// Candidate is the replica that should take over; empty: the best one.
	Candidate topology.NodeID `json:"candidate,omitempty"`
	// Report is what the candidate has just said of its copy; nil: the leader has to ask.
	Report *Report `json:"report,omitempty"`
	// Leaving: the process is about to end, so it can't be promoted itself.
	Leaving bool `json:"leaving,omitempty"`
	// Declined: the run has never served in this term, and has no data (Holder.Decline).
	Declined bool `json:"declined,omitempty"`
	// Watermark is Progress.Watermark, which Driver adds. After a Release the leader does not wait for
	// what the voters have heard.
	Watermark *Watermark `json:"watermark,omitempty"`
}

// planned reports whether the primary stays, with all data, until another copy has them.
func (r *Released) planned() bool { return !r.Leaving && !r.Declined }

// Renewal asks a voter to extend a lease.
type Renewal struct {
	Seq   uint64           `json:"seq"`
	Shard topology.ShardID `json:"shard"`
	Term  uint64           `json:"term"`
	Run   topology.RunID   `json:"run"`
	// Offset is the primary's replication offset, which Driver adds. From it the leader
	// estimates what a failover loses.
	Offset int64 `json:"offset"`
	// Watermark is Progress.Watermark, which Driver adds.
	Watermark *Watermark `json:"watermark,omitempty"`
}

// NewHolder returns the Holder of one run of a node.
func NewHolder(t Timing, self topology.NodeID, run topology.RunID) *Holder {
	return &Holder{t: t, self: self, run: run}
}

// SetView takes a new View. Any change of the primary or the term ends the lease. A View
// that is older than the newest one is ignored.
func (h *Holder) SetView(now int64, v *topology.View) {
	if v.Index < h.index {
		return
	}
	h.index = v.Index
	var shard topology.ShardID
	var term uint64
	if s := v.ShardOf(h.self); s != nil && s.Primary == h.self && s.PrimaryRun == h.run {
		shard, term = s.ID, s.Term
	} else {
		h.declinedIn = 0
	}
	if shard == h.shard && term == h.term {
		return
	}
	h.shard, h.term = shard, term
	h.until, h.missingSince, h.released, h.nextSend, h.retry = 0, now, nil, now, firstRetry
	h.forgetSent()
}

// firstRetry is how soon a primary without a lease asks again: the voters may learn a moment
// later than it does that it is the primary.
const firstRetry = int64(5 * time.Millisecond)

func (h *Holder) forgetSent() {
	h.sent, h.promises, h.askedAt = [maxSentRenewals]sentRenewal{}, nil, 0
}

// Next returns the message to send now: a Renewal, the Released, or neither.
func (h *Holder) Next(now int64) (*Renewal, *Released) {
	if h.shard == "" || now < h.nextSend {
		return nil, nil
	}
	if h.released != nil {
		h.nextSend = now + h.t.Renew/2
		return nil, h.released
	}
	h.nextSend, h.retry = now+h.retry, min(2*h.retry, h.t.Renew/2)
	if h.askedAt == 0 {
		h.askedAt = now
	}
	h.seq++
	h.sent[h.seq%maxSentRenewals] = sentRenewal{h.seq, now}
	return &Renewal{Seq: h.seq, Shard: h.shard, Term: h.term, Run: h.run}, nil
}

// Ask returns the voters that should get the renewal that Next has returned at now: a majority, or
// all if the last renewal was not answered in time. Voters that have died must not make a primary
// wait so long that it doubts its contact.
func (h *Holder) Ask(now int64, voters []topology.NodeID) []topology.NodeID {
	if h.until <= now || h.askedAt < now || len(voters) == 0 {
		return voters
	}
	// Each primary begins at another voter, at itself if it is one.
	first := slices.Index(voters, h.self)
	if first < 0 {
		first = int(ElectorateOf([]topology.NodeID{h.self}).Hash % uint64(len(voters)))
	}
	out := make([]topology.NodeID, majority(len(voters)))
	for i := range out {
		out[i] = voters[(first+i)%len(voters)]
	}
	return out
}

// Promised takes a voter's promise. The lease lasts until L after a majority of the voters has
// promised, counted from when the renewals were sent. A promise for another term is ignored, and
// so is one that comes after Release or Void.
func (h *Holder) Promised(voter topology.NodeID, seq uint64, shard topology.ShardID, term uint64, p Promise) {
	renewal := h.sent[seq%maxSentRenewals]
	if !p.Given || seq == 0 || renewal.seq != seq || shard != h.shard || term != h.term || h.released != nil {
		return
	}
	i := slices.IndexFunc(h.promises, func(x voterPromise) bool { return x.voter == voter })
	if i < 0 {
		h.promises = append(h.promises, voterPromise{voter: voter})
		i = len(h.promises) - 1
	}
	if h.promises[i].sent > renewal.sent {
		return
	}
	h.promises[i] = voterPromise{voter, p.Voters, renewal.sent}
	var sent []int64
	for _, x := range h.promises {
		if x.voters == p.Voters {
			sent = append(sent, x.sent)
		}
	}
	if len(sent) < majority(p.Voters.Size) {
		return
	}
	slices.Sort(sent)
	began := sent[len(sent)-majority(p.Voters.Size)]
	if began+h.t.Lease > h.until {
		h.until, h.askedAt = began+h.t.Lease, 0
		// A little early, so that a process that wakes up at intervals does not miss it.
		h.nextSend, h.retry = began+h.t.Renew-h.t.Renew/8, h.t.Renew/4
	}
}

// Release ends the lease at once and for the rest of the term. It returns false if this
// node is not the primary of that term.
func (h *Holder) Release(now int64, r Released) bool {
	if h.shard == "" || h.shard != r.Shard || h.term != r.Term {
		return false
	}
	h.until, h.missingSince = 0, now
	h.forgetSent()
	r.Run = h.run
	h.released, h.nextSend = &r, now
	return true
}

// Decline is called instead of taking over term if this run has dropped its data for a full sync that
// did not end. It reports whether the run must not take over.
//
// The leader chose the run by a report from before the drop, and the other copies would now replace
// their data by none. So the run releases the shard, and stands in the next election as an empty copy. If
// it is promoted again, it takes over.
func (h *Holder) Decline(now int64, term uint64) bool {
	switch {
	case h.term != term || h.declinedIn == term:
	case h.declinedIn != 0:
		return false
	default:
		h.declinedIn = term
		h.Release(now, Released{Shard: h.shard, Term: term, Declined: true})
	}
	return true
}

// Reported returns what this run reports to the leader if its data are at p.
func (h *Holder) Reported(p Progress) Progress {
	if h.released != nil && h.released.Declined {
		return Progress{NoKeys: true, LinkAgeNanos: clock.Never}
	}
	return p
}

// Void ends the lease and ignores the renewals in flight. It is called when the clock can't
// be trusted, because the machine was suspended.
func (h *Holder) Void(now int64) {
	h.until, h.missingSince, h.nextSend, h.retry = 0, now, now, firstRetry
	h.forgetSent()
}

// Lease returns the shard and term that this node is the primary of, and until when it may
// serve; 0: not now.
func (h *Holder) Lease() (shard topology.ShardID, term uint64, until int64) {
	return h.shard, h.term, h.until
}

// MissingSince returns since when this primary has been without a lease. If it has one,
// that is the time at which it will expire. 0: this node is not a primary.
func (h *Holder) MissingSince() int64 {
	if h.shard == "" {
		return 0
	}
	return max(h.until, h.missingSince)
}

// Unanswered returns for how long a majority of the voters has not answered a renewal.
func (h *Holder) Unanswered(now int64) int64 {
	if h.askedAt == 0 {
		return 0
	}
	return now - h.askedAt
}

// NextAt is when Next has something to send; clock.Never: not before another event.
func (h *Holder) NextAt() int64 {
	if h.shard == "" {
		return clock.Never
	}
	return h.nextSend
}
