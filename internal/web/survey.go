package web

import (
	"cmp"
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/redwingdb/redwing/internal/slots"
)

// Bounds of a survey: what one answer may look at, so that a page that stays open costs little.
const (
	surveyKeys    = 300 // keys in one answer
	surveyPerSlot = 32  // keys of one slot; the others are taken to be like them
	surveyBiggest = 20
	surveyRests   = time.Minute // after a round
)

// Survey is an estimate of what takes the memory. Each answer has seen more slots, until it has seen all of them.
// After a rest it begins anew.
type Survey struct {
	Share   float64    `json:"share"`       // of the slots that the newest round has seen
	Keys    int64      `json:"keys"`        // that were measured
	Denied  int64      `json:"keys_denied"` // that the user may not measure; the estimate may be too low then
	Types   []TypeSize `json:"types"`       // largest first
	Biggest []Key      `json:"key_list"`    // largest first

	bySlot []int64 // memory
}

// TypeSize is what the keys of one type take, by estimate.
type TypeSize struct {
	Type   string `json:"type"`
	Keys   int64  `json:"keys"`
	Memory int64  `json:"memory_bytes"`
}

// survey collects a Survey. REQUIRES: one caller at a time.
type survey struct {
	order  []int     // slots in random order
	next   int       // index in order
	ended  time.Time // of the last whole round; zero: there was none
	last   round
	now    round
	memory [slots.Count]int64 // estimate for each slot
}

// round is one look at every slot.
type round struct {
	measured int64
	denied   int64
	types    map[string]*TypeSize
	biggest  []Key
}

// add counts keys that were measured in a slot with count keys.
func (s *survey) add(slot int, count int64, keys []Key) {
	s.memory[slot] = 0
	if s.now.types == nil {
		s.now.types = map[string]*TypeSize{}
	}
	seen := int64(0)
	for i := range keys {
		if keys[i].Memory > 0 {
			seen++
		} else if keys[i].denied {
			s.now.denied++
		}
	}
	if seen == 0 {
		return
	}
	s.now.measured += seen
	count = max(count, seen)
	for _, k := range keys {
		if k.Memory == 0 {
			continue // it has gone, or the user may not read it
		}
		t := s.now.types[k.Type]
		if t == nil {
			t = &TypeSize{Type: k.Type}
			s.now.types[k.Type] = t
		}
		t.Keys += count * surveyUnit / seen
		t.Memory += k.Memory * count / seen
		s.memory[slot] += k.Memory * count / seen
		s.now.biggest = append(s.now.biggest, k)
	}
	s.now.cut()
}

// surveyUnit keeps fractions of keys: a key that stands for 1.5 counts 1500.
const surveyUnit = 1000

// cut keeps the biggest keys only.
func (r *round) cut() {
	slices.SortStableFunc(r.biggest, func(a, b Key) int { return cmp.Compare(b.Memory, a.Memory) })
	r.biggest = slices.CompactFunc(r.biggest, func(a, b Key) bool { return a.Key == b.Key })
	r.biggest = r.biggest[:min(len(r.biggest), surveyBiggest)]
}

// begin starts the next round when it is time.
func (s *survey) begin(now time.Time) {
	if s.order == nil {
		s.order = rand.Perm(slots.Count)
	}
	if s.next == len(s.order) && (s.now.measured+s.now.denied == 0 || now.Sub(s.ended) > surveyRests) {
		s.next, s.last, s.now = 0, s.now, round{}
	}
}

// report returns what is known: the first round as far as it is, later the last whole one, and the big keys of the
// new one.
func (s *survey) report() *Survey {
	out := &Survey{Share: float64(s.next) / slots.Count, Types: []TypeSize{}, Biggest: []Key{}, bySlot: slices.Clone(s.memory[:])}
	from, whole := &s.now, 1.0
	if !s.ended.IsZero() && s.next < len(s.order) {
		from = &s.last
	} else if s.next > 0 {
		whole = slots.Count / float64(s.next) // the slots come in random order, so the others are like those seen
	}
	out.Keys, out.Denied = from.measured, from.denied
	for _, t := range from.types {
		out.Types = append(out.Types, TypeSize{t.Type, int64(whole * float64(t.Keys) / surveyUnit), int64(whole * float64(t.Memory))})
	}
	slices.SortFunc(out.Types, func(a, b TypeSize) int { return cmp.Or(cmp.Compare(b.Memory, a.Memory), cmp.Compare(a.Type, b.Type)) })
	both := round{biggest: slices.Concat(s.now.biggest, from.biggest)}
	both.cut()
	out.Biggest = append(out.Biggest, both.biggest...)
	return out
}

// readSurvey looks at more slots.
func (r *reader) readSurvey(ctx context.Context) (*Survey, error) {
	s := &r.survey
	s.begin(time.Now())
	if s.next == len(s.order) {
		return s.report(), nil
	}
	counts, err := r.slotValuesOf(ctx, "keys")
	if err != nil {
		return nil, err
	}
	st, err := r.state(ctx)
	if err != nil {
		return nil, err
	}
	chosen, budget := map[string][]int{}, int64(surveyKeys)
	for ; s.next < len(s.order) && budget > 0; s.next++ {
		slot := s.order[s.next]
		if counts.Values == nil || counts.Values[slot] == 0 {
			s.memory[slot] = 0
			continue
		}
		if n := st.Owner(slots.Slot(slot)); n != nil {
			chosen[n.Addr] = append(chosen[n.Addr], slot)
			budget -= min(counts.Values[slot], surveyPerSlot)
		}
	}
	for addr, list := range chosen {
		if err := r.surveySlots(ctx, addr, list, counts.Values); err != nil {
			return nil, err
		}
	}
	if len(chosen) > 0 && s.next == len(s.order) {
		s.ended = time.Now()
	}
	return s.report(), nil
}

// surveySlots measures keys of slots on the node at addr.
func (r *reader) surveySlots(ctx context.Context, addr string, list []int, counts []int64) error {
	commands := make([][]any, len(list))
	for i, slot := range list {
		commands[i] = []any{"CLUSTER", "GETKEYSINSLOT", slot, surveyPerSlot}
	}
	replies, err := r.conns.Pipe(ctx, addr, commands)
	if err != nil {
		return err
	}
	var keys []Key
	for i, reply := range replies {
		if err, refused := reply.(error); refused {
			return err
		}
		names, _ := reply.([]any)
		for _, name := range names {
			text, _ := name.(string)
			keys = append(keys, Key{Key: text, Slot: list[i]})
		}
	}
	if err := r.measure(ctx, addr, keys); err != nil {
		return err
	}
	for len(keys) > 0 {
		n := 1
		for n < len(keys) && keys[n].Slot == keys[0].Slot {
			n++
		}
		r.survey.add(keys[0].Slot, counts[keys[0].Slot], keys[:n])
		keys = keys[n:]
	}
	return nil
}
