package command

import (
	"github.com/redwingdb/redwing/internal/engine"
	"github.com/redwingdb/redwing/internal/slots"
)

// Use sets c.DB to a database at nowMillis, for a command that is not part of an EXEC.
func (c *Ctx) Use(db int, nowMillis int64, mode engine.AccessMode) {
	c.DB.Reset(c.Keyspace, db, nowMillis, mode)
	if !c.Observers.Wanted(NotifyNew | NotifyExpired | NotifyHash) {
		return
	}
	if c.Observers.Wanted(NotifyNew) {
		c.DB.SetOnNewKey(func(db int, key []byte) { c.NotifyIn(NotifyNew, "new", db, key) })
	}
	if c.Observers.Wanted(NotifyExpired | NotifyHash) {
		c.DB.SetSink(foundExpired{c})
	}
}

// UseInExec is Use for a command within EXEC. If the command finds an expired key, the deletion
// becomes an effect of the block, at its place: an earlier command of the EXEC may have set the
// expiry.
func (c *Ctx) UseInExec(db int, nowMillis int64, mode engine.AccessMode) {
	c.Use(db, nowMillis, mode)
	if c.Block != nil {
		c.DB.SetSink(stagedExpiry{c})
	}
}

// foundExpired is the engine.Sink of a command outside of EXEC. The keyspace's own sink takes the
// deletions of expired keys; their events join those of the command, in Redis' order.
type foundExpired struct{ c *Ctx }

// Append implements engine.Sink.
func (x foundExpired) Append(slot slots.Slot, db int, e engine.Effect) {
	e.NoEvents = true
	x.c.Keyspace.ForwardEffect(slot, db, e)
	x.c.notifyExpiry(db, &e)
}

// stagedExpiry is the engine.Sink of a command within EXEC. Deletions of expired keys become
// effects and events of the execution.
type stagedExpiry struct{ c *Ctx }

// Append implements engine.Sink.
func (x stagedExpiry) Append(slot slots.Slot, db int, e engine.Effect) {
	switch e.Kind {
	case engine.EffectDelete:
		x.c.Block.Add(slot, db, WordDel, e.Key)
	case engine.EffectDeleteField:
		x.c.Block.Add(slot, db, WordHDel, e.Key, e.Field)
	}
	x.c.notifyExpiry(db, &e)
	x.c.invalidate(slot, e.Key)
}

// notifyExpiry is NotifyIn for a deletion by the engine. Its events are final, because the
// deletion remains if the command runs again.
func (c *Ctx) notifyExpiry(db int, e *engine.Effect) {
	n := len(c.events)
	EachExpiry(e, func(class NotifyClass, event string) { c.NotifyIn(class, event, db, e.Key) })
	for i := range c.events[n:] {
		c.events[n+i].final = true
	}
}

// In returns the access to another database under the same locks: a data shard holds its slots
// of every database.
func (c *Ctx) In(db int) engine.Access {
	mode := engine.ModePrimary
	if c.Applying {
		mode = engine.ModeApply
	}
	a := c.Keyspace.Access(db, c.Now(), mode)
	a.SetSink(c.DB.Sink())
	a.SetOnNewKey(c.DB.OnNewKey())
	return a
}
