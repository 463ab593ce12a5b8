package server

import (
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

// routeNested checks whether the keys of a command of a script are served here. The first slot
// becomes that of the session's route, so that the lease is checked at the end. It never waits: the
// script holds shards. REQUIRES: the shards of the keys locked or owned.
func (s *Session) routeNested(c *command.Ctx) *resp.Error {
	n, r := c.Nested, &s.req.route
	refs, _ := c.Spec.AppendKeys(nil, c.Args)
	if len(refs) == 0 {
		return nil
	}
	keys := make([]KeySlot, len(refs))
	for i, k := range refs {
		keys[i] = KeySlot{Arg: k.Arg, Slot: slots.Of(c.Args[k.Arg])}
	}
	slot, writes := keys[0].Slot, c.Spec.Flags&command.Write != 0
	for _, k := range keys {
		if k.Slot != slot {
			return errNestedSlots
		}
	}
	if r.at == nil || r.slot != slot || r.open {
		at := s.srv.currentView()
		v := Route(at, c.Spec.Flags, keys, s.access(), Lease{clock.Mono(), s.srv.leaseUntil}, func(arg int) bool {
			_, ok := c.DB.Peek(slot, c.Args[arg])
			return ok
		})
		switch {
		case v.Kind == DownUnowned, v.Kind == DownLease, s.srv.uncovered(at.view, c.Spec.Flags) != nil:
			return errNestedDown
		case v.Kind != Serve, s.srv.cluster.Held(slot).Parks(writes), v.Shard.OpenSlotAt(slot) != nil && s.srv.crossesDatabases(c.Spec, c.Args):
			return errNestedElsewhere
		}
		if r.at == nil {
			r.at, r.shard, r.slot = at, v.Shard, slot
			r.leased = v.Shard.Primary == at.self && c.Spec.Flags&command.PubSub == 0
		}
	}
	if !n.HasSlot {
		n.Slot, n.HasSlot = r.slot, true
	}
	if n.OneSlot && n.Slot != slot {
		return errNestedSlots
	}
	return nil
}
