package server

import (
	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/command"
	"github.com/redwingdb/redwing/internal/engine"
	"github.com/redwingdb/redwing/internal/resp"
	"github.com/redwingdb/redwing/internal/slots"
)

// transaction holds the commands after MULTI, and the watched keys.
//
//	closed --MULTI--> open --EXEC, DISCARD, RESET--> closed
//	open --a command refused--> open, dirty: EXEC will abort
type transaction struct {
	open  bool
	dirty bool
	cmds  []queuedCommand
	bytes int           // memory of the queue, against client-query-buffer-limit
	flags command.Flags // those that any queued command has
	lacks command.Flags // those that any queued command has not
	next  int           // EXEC: the command to run next
	watch *command.Watch
}

// queuedCommand is a command of a transaction; its arguments are copies.
type queuedCommand struct {
	spec   *command.Spec
	args   [][]byte
	keyArg int
	slot   slots.Slot
	mask   engine.ShardMask // set by EXEC
}

// enqueue copies a request to the end of the queue.
func (t *transaction) enqueue(spec *command.Spec, flags command.Flags, args [][]byte, keyArg int, slot slots.Slot) {
	clone, size := command.CloneArgs(args)
	t.cmds = append(t.cmds, queuedCommand{spec: spec, args: clone, keyArg: keyArg, slot: slot})
	t.bytes += size + 24*len(args) + 64
	t.flags |= flags
	t.lacks |= ^flags
}

// union returns the flags of EXEC together with those of its queue: it writes if any command
// does, and may run on a stale or loading node only if all may. Other commands keep their
// flags.
func (t *transaction) union(flags command.Flags) command.Flags {
	if flags&command.RunsQueue == 0 || !t.open {
		return flags
	}
	flags |= t.flags & (command.Write | command.MayReplicate | command.ReadOnly | command.DenyOOM | command.OffLoop | command.RunsCommands)
	return flags &^ (t.lacks & (command.Stale | command.Loading))
}

// lockMaskOfQueue returns the shards of all queued commands and watched keys.
func (s *Session) lockMaskOfQueue() (m engine.ShardMask) {
	c := &s.ctx
	for i := range s.tx.cmds {
		q := &s.tx.cmds[i]
		c.Begin(q.spec, q.args, q.keyArg, q.slot)
		q.mask, _ = c.LockMask()
		m |= q.mask
	}
	c.Begin(s.req.spec, s.req.args, 0, 0)
	if s.tx.watch != nil {
		m |= s.tx.watch.Mask()
	}
	return m
}

// runExec is the handler of EXEC. If a queued command returns ErrSlow it does, too, and continues
// with that command when it is called again as an owner.
func runExec(c *command.Ctx) error {
	s := session(c)
	tx := &s.tx
	if !tx.open {
		return resp.ErrExecNoMulti
	}
	if tx.next == 0 && !c.Owner {
		if done, err := s.beginExec(c); done {
			return err
		}
	}
	c.InExec = true
	for ; tx.next < len(tx.cmds); tx.next++ {
		q := &tx.cmds[tx.next]
		if err := s.runInside(c, q); err != nil {
			c.Begin(s.req.spec, s.req.args, 0, 0)
			return err
		}
	}
	if tx.watch != nil {
		tx.watch.DropLocked(tx.watch.Mask())
	}
	c.Begin(s.req.spec, s.req.args, 0, 0)
	return nil
}

// runInside is runQueued, on the goroutine that may run q.
func (s *Session) runInside(c *command.Ctx, q *queuedCommand) (err error) {
	if s.wait == offLoop && q.usesConnection() {
		// It may change the connection, which belongs to its owner.
		s.conn.Do(func() { err = s.runQueued(c, q) })
		return err
	}
	return s.runQueued(c, q)
}

// usesConnection reports whether q may change the connection. REQUIRES: mask is set.
func (q *queuedCommand) usesConnection() bool {
	return q.mask == 0 && !q.spec.Has(command.RunsCommands) || q.spec.Has(command.PubSub)
}

// beginExec checks the watched keys and begins the reply. done is set if no command is to run.
// REQUIRES: the shards of the watched keys locked.
func (s *Session) beginExec(c *command.Ctx) (done bool, err error) {
	tx := &s.tx
	failed := tx.watch != nil && tx.watch.Failed(func(db int) engine.Access {
		return c.Keyspace.Access(db, c.Now(), s.srv.accessMode())
	})
	if tx.watch != nil && (tx.dirty || failed) {
		tx.watch.DropLocked(tx.watch.Mask())
	}
	switch {
	case tx.dirty:
		return true, resp.ErrExecAbort
	case failed:
		c.Out.NullArray()
		return true, nil
	}
	c.Out.Array(len(tx.cmds))
	return false, nil
}

// runQueued runs one command of the queue, and appends its reply. It returns no
// error but ErrSlow. REQUIRES: the shards of q locked or owned.
func (s *Session) runQueued(c *command.Ctx, q *queuedCommand) error {
	start, began := len(c.Out.Buf), int64(0)
	if c.Owner { // s.now belongs to the connection
		began = clock.Mono()
	} else {
		began = s.now
	}
	c.UseInExec(s.client.db, c.Now(), s.srv.accessModeFor(s.tx.union(s.req.spec.Flags)))
	if s.client.noTouch {
		c.DB.SetNoTouch(q.spec.Name != "touch")
	}
	c.Begin(q.spec, q.args, q.keyArg, q.slot)
	var err error
	if v, e := s.admit(queued, q.spec, q.args, q.spec.Flags); v != pass {
		err = e
	} else {
		if q.spec.Flags&command.RunsCommands != 0 {
			s.announce(q.args)
		}
		err = c.Call()
	}
	switch err {
	case nil:
	case command.ErrSlow:
		return err
	default:
		s.replyError(c.Out, start, q.spec, err)
	}
	now := clock.Mono()
	s.commandRan(q.spec, q.args, now-began, len(c.Out.Buf)-start)
	if !c.Owner {
		s.now = now
	}
	return nil
}

// execOffLoop runs a queue with commands that may wait for other nodes. Each command is a run of
// its own, as an owner of its shards. It returns the log offset that the reply waits for.
func (s *Session) execOffLoop() (offset int64, err error) {
	c, tx, run := &s.ctx, &s.tx, &s.srv.runner
	var watched engine.ShardMask
	if tx.watch != nil {
		watched = tx.watch.Mask()
		c.Keyspace.Lock(watched)
	}
	done, err := s.beginExec(c)
	if watched != 0 {
		if !done {
			tx.watch.DropLocked(watched)
		}
		c.Keyspace.Unlock(watched)
	}
	if done {
		return 0, err
	}
	c.InExec, c.Owner = true, true
	for i := range tx.cmds {
		q := &tx.cmds[i]
		c.Begin(q.spec, q.args, q.keyArg, q.slot)
		mask, _ := c.LockMask()
		q.mask = mask
		switch {
		case q.spec.Has(command.OffLoop):
			err = s.runQueued(c, q)
		case q.usesConnection():
			s.conn.Do(func() { err = s.runQueued(c, q) })
		default:
			mask = s.ownForBlocked(mask)
			if e := s.rerouteQueued(q); e != nil {
				c.Keyspace.Disown(mask)
				s.replyError(c.Out, len(c.Out.Buf), q.spec, e)
				continue
			}
			run.Start(c)
			c.Hold(mask)
			err = s.runQueued(c, q)
			run.Finish(c, mask) // an owner finishes it
			at, wrote := c.Offset()
			if offset = max(offset, at); wrote {
				s.client.lastWrite = at
			}
		}
		if err != nil {
			return offset, err
		}
	}
	c.Begin(s.req.spec, s.req.args, 0, 0)
	return offset, nil
}

// endTx closes the transaction and ends its watch.
func (s *Session) endTx() {
	if s.tx.watch != nil {
		s.unwatch()
	}
	s.tx = transaction{}
}

// unwatch forgets the watched keys. REQUIRES: no shard locked by this session.
func (s *Session) unwatch() {
	w := s.tx.watch
	s.tx.watch = nil
	if w == nil {
		return
	}
	s.srv.stats.watching.Add(-1)
	if !w.TryDrop() {
		s.srv.spawn(w.Drop)
	}
}

func runMulti(c *command.Ctx) error {
	s := session(c)
	if s.tx.open {
		return resp.ErrNestedMulti
	}
	s.tx.open = true
	c.Out.OK()
	return nil
}

func runDiscard(c *command.Ctx) error {
	s := session(c)
	if !s.tx.open {
		return resp.ErrDiscardNoMulti
	}
	s.endTx()
	c.Out.OK()
	return nil
}

func runWatch(c *command.Ctx) error {
	s := session(c)
	if s.tx.open {
		return resp.ErrWatchInMulti
	}
	if s.tx.watch == nil {
		s.tx.watch = s.srv.observers.Watches.NewWatch()
		s.srv.stats.watching.Add(1)
	}
	for i := 1; i < len(c.Args); i++ {
		s.tx.watch.Add(&c.DB, c.Slot(i), c.Args[i])
	}
	c.Out.OK()
	return nil
}

func runUnwatch(c *command.Ctx) error {
	s := session(c)
	if !c.InExec { // EXEC forgets them itself, and has locked their shards
		s.unwatch()
	}
	c.Out.OK()
	return nil
}
