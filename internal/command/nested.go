package command

import (
	"bytes"
	"errors"

	"github.com/redwingdb/redwing/internal/engine"
	"github.com/redwingdb/redwing/internal/resp"
	"github.com/redwingdb/redwing/internal/slots"
)

var (
	// ErrAgain is returned by a handler that has changed nothing and needs other shards than
	// LockMask said. The command arrives again.
	ErrAgain = errors.New("command: more shards are needed")
	// errNotHeld is a bug of the outer handler, whose shards must cover all commands that it runs.
	errNotHeld = errors.New("command: the shards of a nested command are not held")
)

// Nested is what a handler keeps that runs other commands, as a script does with redis.call. Their
// effects join the block of the execution, so replicas apply all of them or none. The handler holds
// the shards of all of them from its start.
//
//	c.EnterNested(n)
//	c.RunNested(spec, args)    once for each command; n.Out has the reply
//	c.LeaveNested()            before the handler returns, also with ErrSlow
type Nested struct {
	// Out takes the replies. The handler empties it.
	Out resp.Writer
	// DB is the selected database. SELECT changes it, not that of the client.
	DB int
	// AllowOOM permits commands that need memory above maxmemory.
	AllowOOM bool
	// OneSlot refuses keys of a second slot in cluster mode.
	OneSlot bool
	// Slot is the slot of the keys so far. HasSlot: there is one.
	Slot    slots.Slot
	HasSlot bool
	// Declared is set if all keys that the commands use are keys of the outer command, and Single if
	// there is only one command.
	Declared, Single bool
	// Wrote is set once a command that writes has been admitted.
	Wrote bool
	// Key is a key of the outer command, and KeySlot its slot: others will use it, too, and need not compute
	// that again. Its bytes do not change before Reset.
	Key     []byte
	KeySlot slots.Slot

	outer outer
}

// outer is the part of a Ctx that changes with the command.
type outer struct {
	spec    *Spec
	args    [][]byte
	out     *resp.Writer
	db      engine.Access
	inExec  bool
	keyArg  int
	keySlot slots.Slot
	held    engine.ShardMask
}

// Reset forgets all but the memory of Out.
func (n *Nested) Reset() {
	n.Out.Buf, n.Out.RESP3 = n.Out.Buf[:0], false
	n.DB, n.Slot, n.HasSlot = 0, 0, false
	n.AllowOOM, n.OneSlot, n.Wrote = false, false, false
	n.Key = nil
}

// InExec reports whether the outer command is part of a transaction. REQUIRES: EnterNested.
func (n *Nested) InExec() bool { return n.outer.inExec }

// EnterNested makes c ready for RunNested.
func (c *Ctx) EnterNested(n *Nested) {
	n.outer = outer{c.Spec, c.Args, c.Out, c.DB, c.InExec, c.keyArg, c.keySlot, c.Held}
	c.Out, c.InExec, c.Nested = &n.Out, true, n
}

// LeaveNested ends what EnterNested has begun. The handler itself has changed nothing.
func (c *Ctx) LeaveNested() {
	o := &c.Nested.outer
	c.Begin(o.spec, o.args, o.keyArg, o.keySlot)
	c.Out, c.DB, c.InExec, c.Held, c.Nested = o.out, o.db, o.inExec, o.held, nil
	o.args = nil // the rest lives as long as the server
}

// RunNested runs a command, which does not block. Its reply is in Nested.Out, unless it returns an
// error. After ErrSlow it has changed nothing. REQUIRES: EnterNested.
func (c *Ctx) RunNested(spec *Spec, args [][]byte) error {
	key := spec.firstKey
	if key != 0 {
		c.Begin(spec, args, key, c.Nested.slotOf(args[key]))
	} else {
		c.Begin(spec, args, 0, 0)
	}
	mask, _ := c.LockMask() // keys that cannot be found are an error of the handler
	if mask&^c.execution.held != 0 {
		return errNotHeld
	}
	n, begin := c.Nested, len(c.events)
	var err error
	if c.Client != nil {
		err = c.Client.RunNested(c)
	} else {
		c.DB = c.In(n.DB)
		n.Wrote = n.Wrote || spec.Flags&Write != 0
		err = c.Call()
	}
	if err == ErrSlow {
		return err
	}
	for i := range c.events[begin:] { // the arguments end with the handler
		e := &c.events[begin+i]
		e.key = bytes.Clone(e.key)
	}
	return err
}

// slotOf is slots.Of.
func (n *Nested) slotOf(key []byte) slots.Slot {
	if len(key) > 0 && len(key) == len(n.Key) && &key[0] == &n.Key[0] {
		return n.KeySlot
	}
	return slots.Of(key)
}

// Locked returns the shards that the execution holds.
func (c *Ctx) Locked() engine.ShardMask { return c.execution.held }
