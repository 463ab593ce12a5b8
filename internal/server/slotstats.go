package server

import (
	"sync/atomic"

	"github.com/redwingdb/redwing/internal/command"
	"github.com/redwingdb/redwing/internal/slots"
)

// slotUses counts by slot. Each command adds to it once, when it ends, without reading a clock.
type slotUses [slots.Count]struct{ calls, nanos, in, out atomic.Int64 }

// CountSlots starts counting by slot, or stops it and forgets the counts
// (cluster-slot-stats-enabled).
func (srv *Server) CountSlots(on bool) {
	switch {
	case !on:
		srv.slotUses.Store(nil)
	case srv.slotUses.Load() == nil:
		srv.slotUses.Store(new(slotUses))
	}
}

// SlotUse returns what slot has used, false if that is not counted.
func (srv *Server) SlotUse(slot slots.Slot) (use command.SlotUse, counted bool) {
	u := srv.slotUses.Load()
	if u == nil {
		return command.SlotUse{}, false
	}
	c := &u[slot]
	return command.SlotUse{Calls: c.calls.Load(), Nanos: c.nanos.Load(), NetInBytes: c.in.Load(), NetOutBytes: c.out.Load()}, true
}

// KeepSlotUses forgets the counts of slots that are not in set: they have left this node. nil
// forgets all (CONFIG RESETSTAT).
func (srv *Server) KeepSlotUses(set *slots.Set) {
	u := srv.slotUses.Load()
	if u == nil {
		return
	}
	for slot := range u {
		if set == nil || !set.Has(slots.Slot(slot)) {
			c := &u[slot]
			c.calls.Store(0)
			c.nanos.Store(0)
			c.in.Store(0)
			c.out.Store(0)
		}
	}
}

// countSlot counts the request that has ended, if its keys were routed to a slot.
func (s *Session) countSlot(nanos int64) {
	if s.srv.cluster == nil {
		return
	}
	u := s.srv.slotUses.Load()
	if u == nil || s.req.route.at == nil {
		return
	}
	c := &u[s.req.route.slot]
	c.calls.Add(1)
	c.nanos.Add(nanos)
	c.in.Add(int64(s.req.size + s.tx.bytes))
	c.out.Add(int64(len(s.out.w.Buf) - s.req.replyStart))
}
