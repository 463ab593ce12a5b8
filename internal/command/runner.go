package command

import (
	"github.com/redwingdb/redwing/internal/effects"
	"github.com/redwingdb/redwing/internal/engine"
	"github.com/redwingdb/redwing/internal/slots"
)

// Runner runs all commands that need data shards: those of clients, of EXEC, of blocked clients,
// of a primary's stream and of a slot move. Commands without shards (OffLoop) need only Call.
//
// An execution is one command, or several whose effects are one block. Its steps are:
//
//	lock the shards    by the caller; LockMask says which
//	Start              begins an empty block, if anything reads effects
//	Call               once per command: calls the handler and notes what has changed
//	Finish             appends the block, publishes the events, serves blocked commands,
//	                   releases the shards
//
// Run does Call and Finish for a single command. A handler that runs further commands, as
// EXEC's does, calls Call for each of them; they belong to its execution.
//
// If the work is too long for a mutex, Call returns ErrSlow, and Run and Finish return false.
// The shards are still locked. The caller becomes their owner, sets Ctx.Owner, and calls Run or
// Finish again, which continues where it stopped.
//
// A Runner is not changed once it is in use, and is safe for concurrent use.
type Runner struct {
	Keyspace *engine.Keyspace
	// Log takes the effects; nil: nothing reads them.
	Log Appender
	// Seen returns the log offset that the reply to a client waits for if the execution has
	// written nothing: the offset of the writes that it has read. nil: it waits for none.
	// Seen is called with the shards locked or owned.
	Seen func(c *Ctx) int64
	// Admit repeats the admission checks for a blocked command. If it returns false, the
	// client runs the command again itself and gets the error. nil: all may run.
	Admit func(b *Blocked) bool
	// Confirm may return an error that replaces the reply of a served command. nil: it never
	// does.
	Confirm func(b *Blocked) error
	// ServeLater arranges that the commands blocked on a key are served later: one of them
	// needs more shards than are locked now. It does not block.
	ServeLater func(db int, slot slots.Slot, key []byte)
	// Stream is set where a stream is applied. No other command may run in between, so blocked
	// commands are not served: their clients run them again.
	Stream bool
}

// Appender is the part of the effect log that a Runner needs.
type Appender interface {
	Active() bool
	Append(b *effects.Block) (offset int64)
	SlotOffset(slot slots.Slot) int64
}

// execution is the state of the current execution of a Ctx.
//
//	called --Finish--> appended --all blocked commands served--> shards released
type execution struct {
	held     engine.ShardMask // locked or owned
	appended bool
	wrote    bool
	offset   int64
	err      error
}

// Start begins an execution.
func (r *Runner) Start(c *Ctx) {
	c.execution = execution{}
	c.Block = nil
	if r.Log != nil && r.Log.Active() {
		c.block.Reset()
		c.Block = &c.block
	}
}

// Run runs the command that Begin has set and finishes the execution. It returns false if the
// caller must continue as an owner of the shards. REQUIRES: the shards of held locked, or owned
// with c.Owner set.
func (r *Runner) Run(c *Ctx, held engine.ShardMask) (done bool) {
	c.Hold(held)
	if !c.execution.appended {
		err := c.Call()
		if err == ErrSlow && !c.Owner {
			return false
		}
		c.execution.err = err
	}
	return r.Finish(c, held)
}

// Hold tells c which shards the execution holds. Run does it by itself.
func (c *Ctx) Hold(held engine.ShardMask) { c.execution.held = held }

// Call calls the handler of the command that Begin has set, and notes what has changed. After
// ErrSlow the command has changed nothing. REQUIRES: its shards locked, or owned with c.Owner
// set.
func (c *Ctx) Call() error {
	events := len(c.events)
	err := c.Spec.Run(c)
	switch {
	case err == ErrSlow, c.serving != nil && c.blocked != nil: // it will be run again
		c.forgetEvents(events)
		return err
	case err == nil:
		c.end()
	}
	for i := range c.events[events:] {
		c.events[events+i].final = true
	}
	if c.Reader != nil && c.Spec.Flags&(ReadOnly|PubSub|RunsCommands) == ReadOnly {
		c.rememberKeys()
	}
	return err
}

// Finish ends an execution after the last Call. It returns false if the caller must continue as
// an owner of the shards. REQUIRES: as for Run.
func (r *Runner) Finish(c *Ctx, held engine.ShardMask) (done bool) {
	if !c.execution.appended {
		if r.Seen != nil && c.Client != nil && (c.Block == nil || c.Block.Empty()) {
			c.execution.offset = r.Seen(c)
		}
		r.append(c)
	}
	if len(c.readyKeys) > 0 {
		if r.Stream {
			c.retryReady()
		} else if r.serve(c, held) == ErrSlow && !c.Owner {
			return false
		}
	}
	if c.Owner {
		r.Keyspace.Disown(held)
	} else {
		r.Keyspace.Unlock(held)
	}
	return true
}

// append appends the effects of an execution to the log and publishes its events.
func (r *Runner) append(c *Ctx) {
	c.execution.appended = true
	if c.Block != nil && !c.Block.Empty() {
		c.execution.offset, c.execution.wrote = r.Log.Append(c.Block), true
	}
	c.Block = nil
	if len(c.events) > 0 {
		c.emit(c.execution.offset)
	}
	if !c.stale.Empty() {
		c.stale.Send(c.Observers.Tracking, c.Client, c.execution.offset)
	}
}

// Err returns the error that the handler of the last Run returned.
func (c *Ctx) Err() error { return c.execution.err }

// Offset returns the log offset that the reply to the last execution waits for, 0: none. wrote
// is set if the execution's own effects end there.
func (c *Ctx) Offset() (offset int64, wrote bool) { return c.execution.offset, c.execution.wrote }
