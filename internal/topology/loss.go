package topology

import (
	"fmt"
	"slices"

	"github.com/redwingdb/redwing/internal/slots"
)

// maxLosses limits View.Losses. The oldest are dropped first.
const maxLosses = 32

// Loss records that data of some slots were lost. It is only for people to read.
type Loss struct {
	// Index is the log index of the entry that recorded the loss, AtMillis its proposer's
	// clock.
	Index    uint64  `json:"index"`
	AtMillis int64   `json:"atMillis,omitempty"`
	Shard    ShardID `json:"shard"`
	// Node and Run are the copy that returned without data. If the data were given up, they
	// are the primary that had them.
	Node  NodeID `json:"node"`
	Run   RunID  `json:"run"`
	Slots int    `json:"slots"`
	// Keys is about how many keys were lost.
	Keys uint64 `json:"keys"`
	// Behind: Node took over with older data than the shard had acknowledged. Keys is unknown, and 0.
	Behind bool `json:"behind,omitempty"`
	// GivenUp: the operator gave up the data (GiveUp).
	GivenUp bool `json:"givenUp,omitempty"`
	// Accepted: an operator knows of the loss (AcceptLosses).
	Accepted bool `json:"accepted,omitempty"`
}

// AcceptLosses records that an operator knows of the losses whose Index is at most UpTo, so that
// checks need not fail because of them.
type AcceptLosses struct {
	Header
	UpTo uint64 `json:"upTo"`
}

func (e AcceptLosses) apply(b *builder) error {
	n := 0
	b.Losses = slices.Clone(b.Losses)
	for i := range b.Losses {
		if l := &b.Losses[i]; l.Index <= e.UpTo && !l.Accepted && !l.GivenUp {
			l.Accepted = true
			n++
		}
	}
	if n > 0 {
		b.event(Event{Kind: EventAccepted, Text: "the operator has accepted " + plural(n, "data loss")})
	}
	return nil
}

func (b *builder) recordLoss(l Loss) {
	l.Index = b.index
	b.Losses = append(slices.Clone(b.Losses), l)
	if over := len(b.Losses) - maxLosses; over > 0 {
		b.Losses = b.Losses[over:]
	}
}

func (e NoteKeys) apply(b *builder) error {
	s, err := b.shardInTerm(e.Shard, e.Term)
	if err != nil {
		return err
	}
	s.Keys = e.Keys
	return nil
}

func (e GiveUp) apply(b *builder) error {
	s, err := b.shardInTerm(e.Shard, e.Term)
	if err != nil {
		return err
	}
	if e.RaftTerm == 0 || e.RaftTerm != b.LeadTerm {
		return fmt.Errorf("decided in raft term %d, the log is led in %d: %w", e.RaftTerm, b.LeadTerm, ErrStaleTerm)
	}
	if e.Slots.Empty() || !s.Slots.Contains(&e.Slots) {
		return fmt.Errorf("shard %s: %w", s.ID, ErrNotOwner)
	}
	var given slots.Set
	for _, h := range e.Recipients {
		if h.Shard == e.Shard || h.Slots.Empty() || h.Slots.Intersects(&given) || !e.Slots.Contains(&h.Slots) {
			return fmt.Errorf("successor %.40s: %w", h.Shard, ErrBadEntry)
		}
		if _, err := b.shard(h.Shard); err != nil {
			return err
		}
		given.Union(&h.Slots)
	}
	// A shard without a live copy can't continue its moves.
	for {
		open := b.OpenMoves(s.ID)
		if len(open) == 0 {
			break
		}
		b.endMove(open[0], MoveAborted, e.AtMillis, "shard "+string(s.ID)+" was given up")
	}
	b.event(Event{Kind: EventLoss, Node: b.named(s.Primary), Shard: s.ID, Slots: e.Slots.Len(), Keys: s.Keys, Text: givenUp})
	loss := Loss{AtMillis: e.AtMillis, Shard: s.ID, Node: s.Primary, Run: s.PrimaryRun, Slots: e.Slots.Len(), Keys: s.Keys, GivenUp: true}
	// redis-cli gives up slots one by one. Record that as one loss.
	if n := len(b.Losses); n > 0 && b.Losses[n-1].GivenUp && b.Losses[n-1].Shard == s.ID && b.Losses[n-1].Run == s.PrimaryRun {
		last := b.Losses[n-1]
		b.Losses = b.Losses[:n-1]
		loss.Slots += last.Slots
		loss.Keys += last.Keys
	}
	if loss.Keys > 0 {
		b.recordLoss(loss)
	}
	s.Keys = 0
	s.Slots.Subtract(&e.Slots)
	s.Open = slices.DeleteFunc(slices.Clone(s.Open), func(o OpenSlot) bool { return o.State == Migrating && e.Slots.Has(o.Slot) })
	s.Epoch = b.nextEpoch()
	for i := range e.Recipients {
		h := &e.Recipients[i]
		to, err := b.shard(h.Shard)
		if err != nil {
			return err
		}
		to.Slots.Union(&h.Slots)
		to.unmarkLeft(&h.Slots)
		to.Open = slices.DeleteFunc(slices.Clone(to.Open), func(o OpenSlot) bool { return o.State == Importing && h.Slots.Has(o.Slot) })
		to.Epoch = b.nextEpoch()
	}
	return nil
}
