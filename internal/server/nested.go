package server

import (
	"bytes"
	"math"
	"slices"

	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/command"
	"github.com/redwingdb/redwing/internal/resp"
	"github.com/redwingdb/redwing/internal/slots"
)

// Errors of commands that a script runs. Source: Redis 7.2, script.c, scriptVerifyClusterState and
// scriptVerifyAllowStale.
var (
	errStaleNested     = resp.NewError("ERR Can not execute the command on a stale replica")
	errNestedDown      = resp.NewError("ERR Script attempted to execute a command while the cluster is down")
	errNestedElsewhere = resp.NewError("ERR Script attempted to access a non local key in a cluster node")
	errNestedSlots     = resp.NewError("ERR Script attempted to access keys that do not hash to the same slot")
)

// admitScripts prepares the current command, or an EXEC, which runs scripts. It returns the flags by
// which it is admitted. REQUIRES: no shard locked.
func (s *Session) admitScripts(spec *command.Spec, flags command.Flags) command.Flags {
	over := s.srv.o.Conditions.OverMemory
	s.req.oom = over != nil && over()
	if spec.Prepare != nil {
		s.ctx.Prepared = s.req.prepared
		return s.req.flags
	}
	return flags
}

// flagsRun returns the flags of the current command after its run. A script has written if one of
// its commands may have.
func (s *Session) flagsRun() command.Flags {
	flags := s.tx.union(s.req.spec.Flags)
	if s.req.wrote {
		flags |= command.Write
	}
	return flags
}

// RunNested implements command.Client. The caller is the owner, or the goroutine of an off-loop run.
func (s *Session) RunNested(c *command.Ctx) error {
	spec, n, srv := c.Spec, c.Nested, s.srv
	c.UseInExec(n.DB, c.Now(), srv.accessModeFor(spec.Flags))
	if s.client.noTouch {
		c.DB.SetNoTouch(spec.Name != "touch")
	}
	var began int64
	if c.Owner { // s.now belongs to the connection
		began = clock.Mono()
	} else {
		began = s.now
	}
	err := s.admitNested(c)
	if err == nil {
		if spec.Flags&streamed != 0 {
			s.req.wrote = true
		}
		n.Wrote = n.Wrote || spec.Flags&command.Write != 0
		err = c.Call()
	}
	if err == command.ErrSlow {
		return err
	}
	if err != nil {
		e, ok := command.ErrorReply(err)
		if !ok {
			return err
		}
		srv.statsOf(spec).failed.Add(1)
		srv.countError(e.Error())
		err = e
	}
	var now int64
	if c.Owner {
		now = clock.Mono()
	} else {
		now = max(s.watch.Now(), began)
		s.now = now
	}
	s.commandRan(spec, c.Args, now-began, len(n.Out.Buf))
	return err
}

// admitNested checks whether a command of a script may run. Once the script has written, the state
// of the server no longer matters, so that the rest can follow.
func (s *Session) admitNested(c *command.Ctx) error {
	spec, n, p := c.Spec, c.Nested, nested
	if n.Wrote {
		p = queued
	}
	if v, e := s.admit(p, spec, c.Args, spec.Flags); v != pass {
		return e
	}
	if s.req.oom && !n.Wrote && !n.AllowOOM && spec.Flags&command.DenyOOM != 0 {
		return resp.ErrOOM
	}
	if s.srv.cluster != nil {
		if e := s.routeNested(c); e != nil {
			return e
		}
	}
	return nil
}

// routeNested checks whether the keys of a command of a script are served here. It never waits, since
// the script holds shards, and nothing that happens during a run may stop the run halfway:
//
//   - All commands are routed by the View by which the first was. The first slot becomes that of the
//     session's route.
//   - The lease is checked before the first write, and again when the run has ended (leaseOver).
//   - A hold that was set after the run was admitted waits for the run's shards, and is passed over. That
//     leaves the holds of slots whose keys are still staged, which must not be used.
//   - In a half-moved slot, the declared keys were found here when the run was admitted. Any other key may
//     be on the other node, so a script that may use one later gets TRYAGAIN for its first write.
//
// REQUIRES: the shards of the keys locked or owned.
func (s *Session) routeNested(c *command.Ctx) *resp.Error {
	n, r, writes := c.Nested, &s.req.route, c.Spec.Flags&command.Write != 0
	slot, hasKeys, e := nestedSlot(c)
	if e != nil {
		return e
	}
	if hasKeys {
		if !r.leased || r.slot != slot || r.open && !n.Declared {
			if e := s.routeNestedKeys(c, slot); e != nil {
				return e
			}
		}
		if !n.HasSlot {
			n.Slot, n.HasSlot = r.slot, true
		}
		if n.OneSlot && n.Slot != slot {
			return errNestedSlots
		}
	}
	if r.open && writes && !n.Wrote && !n.Declared && !n.Single {
		if r.shard.OpenSlotAt(r.slot) != nil || hasKeys && r.shard.OpenSlotAt(slot) != nil {
			return resp.ErrTryAgain
		}
	}
	if r.open && hasKeys && r.shard.OpenSlotAt(slot) != nil && s.srv.crossesDatabases(c.Spec, c.Args) {
		return errNestedElsewhere
	}
	return nil
}

// nestedSlot returns the slot of the keys of a command of a script.
func nestedSlot(c *command.Ctx) (slot slots.Slot, hasKeys bool, e *resp.Error) {
	if key := c.Spec.SingleKey(); key != 0 {
		return c.Slot(key), true, nil
	}
	refs, _ := c.Spec.AppendKeys(nil, c.Args)
	for i, k := range refs {
		if i == 0 {
			slot = c.Slot(k.Arg)
		} else if c.Slot(k.Arg) != slot {
			return 0, false, errNestedSlots
		}
	}
	return slot, len(refs) > 0, nil
}

// routeNestedKeys routes a command of a script that the admission of the run does not cover.
func (s *Session) routeNestedKeys(c *command.Ctx, slot slots.Slot) *resp.Error {
	r, at, lease := &s.req.route, s.req.route.at, Lease{clock.Mono(), s.srv.leaseUntil}
	if at == nil {
		at = s.srv.currentView()
	}
	if r.leased || c.Nested.Wrote {
		lease.Now = math.MinInt64 // before the end of any lease
	}
	refs, _ := c.Spec.AppendKeys(nil, c.Args)
	keys := make([]KeySlot, len(refs))
	for i, k := range refs {
		keys[i] = KeySlot{Arg: k.Arg, Slot: slot}
	}
	present := func(arg int) bool {
		_, ok := c.DB.Peek(slot, c.Args[arg])
		return ok
	}
	v := Route(at, c.Spec.Flags, withoutRepeats(keys, c.Args), s.access(), lease, present)
	if key := c.Args[keys[0].Arg]; v.Kind == Serve && v.Shard != at.view.Owner(slot) && !present(keys[0].Arg) &&
		!slices.ContainsFunc(s.req.keys, func(declared []byte) bool { return bytes.Equal(declared, key) }) {
		return errNestedElsewhere // the slot is imported, and ASKING vouches only for the declared keys
	}
	first := r.at == nil
	switch {
	case v.Kind == DownUnowned, v.Kind == DownLease, s.srv.uncovered(at.view, c.Spec.Flags) != nil:
		return errNestedDown
	case v.Kind != Serve, (first || r.slot != slot) && s.srv.cluster.Held(slot) == slots.HoldAll:
		return errNestedElsewhere
	}
	if first {
		r.at, r.shard, r.slot = at, v.Shard, slot
	}
	if v.Shard.Primary == at.self && c.Spec.Flags&command.PubSub == 0 {
		r.leased, r.open = true, len(v.Shard.Open) > 0
	}
	return nil
}
