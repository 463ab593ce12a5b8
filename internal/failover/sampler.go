package failover

// Sampler derives the position of a node's Watermark from samples of its position and of its count of
// writes. If the count has changed between two samples, a write lies after the position of the first
// one. So a Watermark may be early, but is never later than the last write: it raises no false alarm. Pure.
type Sampler struct {
	writes    int64    // the count at the last sample that moved last
	at        Position // of the last sample
	last      Position // a copy before it lacks a write
	acked     Position // last, as far as this node may have acknowledged it
	confirmed Position // acked, as far as the in-sync copies have it
}

// NewSampler returns the Sampler of a run that has loaded its data. earlier is the Watermark in the
// node's folder, or nil.
func NewSampler(at Position, writes int64, earlier *Watermark) Sampler {
	s := Sampler{at: at, writes: writes}
	if earlier != nil {
		s.last = earlier.Position
	}
	return s
}

// Written reports whether the count writes includes a write that no Watermark covers yet.
func (s *Sampler) Written(writes int64) bool { return writes != s.writes }

// Sample takes a sample. The position must have been read before the count.
func (s *Sampler) Sample(at Position, writes int64) {
	if s.Written(writes) && at.Compare(s.at) > 0 {
		s.writes, s.last = writes, Position{s.at.Term, s.at.Offset + 1}
	}
	s.at = at
}

// TakeOver begins a term as the primary with the data up to before. If they are older than what the node
// once had, that loss has been reported.
func (s *Sampler) TakeOver(before Position) {
	if s.last.Compare(before) > 0 {
		s.last = Position{}
	}
	s.acked, s.confirmed = Position{}, Position{}
}

// Positions returns the positions of a primary's Watermarks: acked for its folder, confirmed for the voters.
// isAcked and isConfirmed say whether a write that ends at an offset may have been acknowledged, and
// whether the in-sync copies have it.
func (s *Sampler) Positions(isAcked, isConfirmed func(offset int64) bool) (acked, confirmed Position) {
	if isAcked(s.last.Offset) {
		s.acked = s.last
	}
	if isConfirmed(s.acked.Offset) {
		s.confirmed = s.acked
	}
	return s.acked, s.confirmed
}
