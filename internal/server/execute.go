package server

import (
	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/command"
	"github.com/redwingdb/redwing/internal/engine"
	"github.com/redwingdb/redwing/internal/resp"
	"github.com/redwingdb/redwing/internal/slots"
)

// dispatch finds the command of the current request and runs it, if it is admitted. When it
// returns the reply is in the output, or the session waits.
func (s *Session) dispatch() {
	s.req.replyStart, s.req.began = len(s.out.w.Buf), s.now
	spec, refusal := s.srv.o.Table.Resolve(s.req.args)
	if refusal != nil {
		s.refuseUnresolved(refusal)
		return
	}
	s.req.spec = spec
	flags := spec.Flags
	if spec.Prepare != nil {
		s.req.prepared, flags = spec.Prepare(s.req.args)
	}
	if v, e := s.admit(arriving, spec, s.req.args, s.tx.union(flags)); v != pass {
		s.applyVerdict(spec, v, e)
		return
	}
	s.execute(spec)
}

// execute runs the current command, which has been admitted.
func (s *Session) execute(spec *command.Spec) {
	c := &s.ctx
	c.Begin(spec, s.req.args, s.req.route.keyArg, s.req.route.slot)
	c.Hashed(s.req.keyArg, s.req.slot)
	c.Owner, c.InExec, c.Prepared = false, false, nil
	c.MaxBulkBytes = s.in.parser.MaxBulk
	c.KeepDeadline(s.req.blockedBefore)
	flags := spec.Flags
	// Eviction precedes every reply, as in Redis. Commands that need memory have asked for it on arrival. The
	// others ask only at the start of a turn and after a write, so a pipeline of reads pays once.
	if over := s.srv.o.Conditions.OverMemory; s.mayBeOver && flags&(command.DenyOOM|command.RunsCommands) == 0 && over != nil {
		over()
	}
	s.mayBeOver = flags&(command.Write|command.RunsCommands|command.RunsQueue) != 0
	if flags&(command.OffLoop|command.RunsQueue) != 0 {
		if s.executeOffLoop(spec) {
			return
		}
		flags = s.tx.union(flags)
	}
	if flags&command.RunsCommands != 0 {
		flags = s.admitScripts(spec, flags)
	}

	var mask engine.ShardMask
	switch {
	case flags&command.RunsQueue != 0:
		mask = s.lockMaskOfQueue()
	case s.req.route.keyArg != 0 && spec.ShardsFor == nil && spec.Shards == command.ShardsOfKeys:
		mask = c.Keyspace.Mask(s.req.route.slot)
	default:
		mask, _ = c.LockMask()
	}
	if mask != 0 && !c.Keyspace.TryLock(mask, &s.waiter) {
		if v, e := s.admit(owned, spec, s.req.args, flags); v != pass {
			s.applyVerdict(spec, v, e)
		} else {
			s.await(retry)
		}
		return
	}
	if flags&command.Write != 0 && s.srv.observers.BlockingKeys.Active() {
		var ok bool
		if mask, ok = s.lockForBlocked(mask); !ok {
			return
		}
	}
	if v, e := s.admit(locked, spec, s.req.args, flags); v != pass {
		c.Keyspace.Unlock(mask)
		s.applyVerdict(spec, v, e)
		return
	}
	c.Use(s.client.db, s.wall, s.srv.accessModeFor(flags))
	if s.req.sum != 0 {
		c.DB.Known(s.req.args[s.req.keyArg], s.req.sum)
	}
	if s.client.noTouch {
		c.DB.SetNoTouch(spec.Name != "touch")
	}
	if s.cache.on && s.inbox.any.Load() {
		s.takeMessages() // of writes that this command sees
		s.req.replyStart = len(s.out.w.Buf)
	}
	if spec.Flags&command.RunsCommands != 0 {
		s.announce(s.req.args)
	}
	s.srv.runner.Start(c)
	switch {
	case !s.srv.runner.Run(c, mask):
		s.runOwning(mask)
	case c.RepliesLater():
		s.goOffLoop(func() error { c.ReplyNow(); return nil }, func(error) { s.takeResult() })
	default:
		s.takeResult()
	}
}

// runOwning continues the current run in a goroutine of its own, as the owner of its shards.
// REQUIRES: the shards of mask locked. They are released when the run has ended. A script without keys
// has none.
func (s *Session) runOwning(mask engine.ShardMask) {
	c := &s.ctx
	c.Keyspace.OwnLocked(mask)
	c.Owner = true
	// An EXEC may have replied to some of its commands already.
	s.out.side.Buf = append(s.out.side.Buf[:0], s.out.w.Buf[s.req.replyStart:]...)
	s.out.w.Buf = s.out.w.Buf[:s.req.replyStart]
	s.goOffLoop(func() error {
		s.srv.runner.Run(c, mask) // an owner finishes it
		if c.RepliesLater() {
			c.ReplyNow()
		}
		return nil
	}, func(error) { s.takeResult() })
}

// takeResult takes over the result of a run.
func (s *Session) takeResult() {
	c := &s.ctx
	if c.Err() == command.ErrAgain {
		s.rerun()
		return
	}
	offset, wrote := c.Offset()
	if wrote {
		s.client.lastWrite = offset
	}
	if w := c.TakeBlocked(); w != nil {
		s.blockOnKeys(w)
	}
	s.finish(c.Err(), offset)
}

// seenOffset returns the newest log offset of the slots that the run of c has touched: the
// reply to a read waits for the writes that it has seen. It is 0 if the session's replies wait
// for nothing. REQUIRES: their shards locked or owned.
func (srv *Server) seenOffset(c *command.Ctx) (offset int64) {
	s, log := session(c), srv.o.Log
	if log == nil || !s.delaysReplies() {
		return 0
	}
	if c.Spec == s.req.spec && s.req.route.keyArg != 0 {
		return log.SlotOffset(s.req.route.slot)
	}
	each := func(spec *command.Spec, args [][]byte) {
		switch {
		case spec.Shards == command.ShardsNone:
			return
		case spec.Shards == command.ShardsAll, spec.Has(command.RunsCommands):
			offset = log.Offset() // it may have seen anything
			return
		}
		s.req.keyRefs, _ = spec.AppendKeys(s.req.keyRefs[:0], args)
		for _, k := range s.req.keyRefs {
			offset = max(offset, log.SlotOffset(slots.Of(args[k.Arg])))
		}
	}
	if !c.Spec.Has(command.RunsQueue) {
		each(c.Spec, c.Args)
		return offset
	}
	for i := range s.tx.cmds {
		each(s.tx.cmds[i].spec, s.tx.cmds[i].args)
	}
	return offset
}

// finish ends a command that has run. An error becomes its reply, the lease is checked, the
// blocking or the handover that the handler has asked for begins, and the reply is delayed
// until offset is durable and confirmed, where that is asked for.
func (s *Session) finish(err error, offset int64) {
	spec := s.req.spec
	if err != nil {
		s.replyError(&s.out.w, s.req.replyStart, spec, err)
		s.dropBlock()
	}
	s.now = max(s.watch.Now(), s.req.began)
	nanos := s.now - s.req.began
	s.commandRan(spec, s.req.args, nanos, len(s.out.w.Buf)-s.req.replyStart)
	if s.req.route.leased {
		again, e := s.leaseOver(s.flagsRun())
		if again && s.req.takeOver == nil {
			s.rerun()
			return
		}
		if e != nil {
			s.dropBlock()
			s.req.takeOver = nil
			s.out.w.Buf = s.out.w.Buf[:s.req.replyStart]
			s.srv.fail(&s.out.w, spec, e)
			offset = 0 // this error needs no confirmation
		}
	}
	s.countSlot(nanos)
	if s.shared && !s.ctx.Owner && !spec.Has(command.OffLoop) {
		s.tally.nanos += nanos
	}
	answers := readReply
	if s.flagsRun()&command.Write != 0 {
		answers = writeReply
	}
	if spec.Flags&command.RunsQueue != 0 {
		s.endTx()
	}
	if s.req.block != nil {
		s.beginBlock()
	}
	if s.req.takeOver != nil {
		s.takeOver, s.req.takeOver = s.req.takeOver, nil
		s.end(leaving)
	}
	s.delayReply(s.req.replyStart, offset, answers)
	s.finishReply()
}

// replyError replaces what out holds from start on by the error of a handler.
func (s *Session) replyError(out *resp.Writer, start int, spec *command.Spec, err error) {
	out.Buf = out.Buf[:start]
	e, ok := command.ErrorReply(err)
	if !ok {
		s.srv.log.Error("handler failed", zap.String("command", spec.FullName()), zap.Error(err))
		e = resp.ErrInternal
	}
	s.srv.fail(out, spec, e)
}

// finishReply drops the reply if CLIENT REPLY says so, and ends ASKING, which lasts as long as its command is blocked.
func (s *Session) finishReply() {
	if s.client.asking && s.wait != blocked && s.req.spec != nil && !s.tx.open && s.req.spec.Run != nil && s.req.spec.Name != "asking" {
		s.client.asking = false
	}
	if s.cache.given {
		s.endCaching(s.req.spec)
	}
	if s.wait == blocked {
		return // the reply comes when the block ends
	}
	switch s.client.replies {
	case replyOn:
		return
	case replySkip:
		s.client.replies = replySkipNext
	case replySkipNext:
		s.client.replies = replyOn
	}
	s.out.drop(s.req.replyStart)
}

// executeOffLoop runs commands that lock no shard and may take long, and transactions with
// such commands. It returns false for all others.
func (s *Session) executeOffLoop(spec *command.Spec) (done bool) {
	c := &s.ctx
	switch {
	case spec.Has(command.OffLoop):
		c.Use(s.client.db, s.wall, s.srv.accessMode())
		s.goOffLoop(c.Call, func(err error) { s.finish(err, 0) })
		return true
	case spec.Has(command.RunsQueue) && s.tx.flags&command.OffLoop != 0 && !s.tx.dirty:
		c.Use(s.client.db, s.wall, s.srv.accessMode())
		var offset int64
		s.goOffLoop(func() (err error) {
			offset, err = s.execOffLoop()
			return err
		}, func(err error) { s.finish(err, offset) })
		return true
	}
	return false
}

func (srv *Server) isReplica() bool {
	r := srv.o.Replica
	return r != nil && r.IsReplica()
}

// accessMode says what happens to expired keys: a replica, and a primary whose writes are
// paused, hide them and do not delete them.
func (srv *Server) accessMode() engine.AccessMode {
	if srv.isReplica() || srv.pause.active() {
		return engine.ModeReplica
	}
	return engine.ModePrimary
}

// accessModeFor is accessMode for a command with these flags. A write to a replica
// (replica-read-only no) deletes the expired keys that it finds, as in Redis.
func (srv *Server) accessModeFor(flags command.Flags) engine.AccessMode {
	if flags&command.Write != 0 {
		return engine.ModePrimary // on a read-only replica it is refused
	}
	return srv.accessMode()
}
