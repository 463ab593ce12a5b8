package failover

import "cmp"

// Position is a place in the history of a shard's data. Of two copies in the same term, the one with
// the higher offset has all data of the other. A later term supersedes an earlier one.
type Position struct {
	Term   uint64 `json:"term"`
	Offset int64  `json:"offset"`
}

// Compare returns -1, 0 or +1 if p is before, at or after other.
func (p Position) Compare(other Position) int {
	return cmp.Or(cmp.Compare(p.Term, other.Term), cmp.Compare(p.Offset, other.Offset))
}

// Watermark is a primary's statement that a copy before Position lacks a write. The replication offset
// would not do, because it also grows by pings, expiries and staged slots. The primary sends its
// Watermark to the voters with each renewal, and keeps it in its folder for its next run.
type Watermark struct {
	// Term is the term of the primary. The last write may be from an earlier one.
	Term     uint64   `json:"term"`
	Position Position `json:"position"`
	// NoKeys: the shard had no keys.
	NoKeys bool `json:"noKeys,omitempty"`
}

// Progress is how much data a copy has.
type Progress struct {
	// Term is the term of the last applied effect, and Offset the replication offset after
	// it. Both are 0 for a copy without data.
	Term   uint64 `json:"term"`
	Offset int64  `json:"offset"`
	// LinkedTerm is the newest term in which this run was a synced replica of the primary;
	// 0 if none.
	LinkedTerm uint64 `json:"linkedTerm"`
	// LinkAgeNanos is how long ago the last byte of that primary came; clock.Never if none
	// came.
	LinkAgeNanos int64 `json:"linkAge"`
	// FullSync: the data are being replaced. Such a copy can't be promoted.
	FullSync bool `json:"fullSync"`
	// NoKeys: the copy has no keys. That may be correct.
	NoKeys bool `json:"noKeys,omitempty"`
	// Loading: the data are still being loaded from the disk. The other fields are not set
	// yet.
	Loading bool `json:"loading,omitempty"`
	// Watermark is from the last term in which this node was the primary, in this run or an earlier
	// one. With synchronous writes, a run that is still the primary states only confirmed writes.
	// nil: there is none.
	Watermark *Watermark `json:"watermark,omitempty"`
}

// Position returns the position of the copy's data.
func (p *Progress) Position() Position { return Position{p.Term, p.Offset} }

// reached reports whether the copy has all data up to end. The offset alone does not say so: a former
// primary may be further on in a history that the shard has left.
func (p *Progress) reached(end Position) bool { return !p.FullSync && p.Position().Compare(end) >= 0 }

// fromDisk reports whether the copy has only the data that it had saved: its run was never
// linked to a primary.
func (p *Progress) fromDisk() bool { return p.Term != 0 && p.LinkedTerm == 0 }

// lacks reports whether w shows that the copy lacks a write. w may be nil.
func (p *Progress) lacks(w *Watermark) bool {
	return w != nil && p.Position().Compare(w.Position) < 0 && !(p.NoKeys && w.NoKeys)
}

// empty reports whether a copy that is promoted after term has lost its data: it has none,
// or the file that it has loaded had no keys. A copy without keys is correct if it followed
// the primary of that term.
func (p *Progress) empty(term uint64) bool {
	return p.Term == 0 || p.NoKeys && p.LinkedTerm != term
}
