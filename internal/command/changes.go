package command

import "github.com/redwingdb/redwing/internal/slots"

// Changed says that the command has changed n keys or elements. The request itself is then
// propagated, unless the handler calls Effect or NoEffect.
func (c *Ctx) Changed(n int) { c.changed += int64(n) }

// ChangedAt is Changed for a command with several keys that may have left some as they were (LMPOP,
// DEL). It is called for each key that has changed, with its argument. The observers of the others
// are told nothing: transactions that watch them do not fail.
func (c *Ctx) ChangedAt(keyArg, n int) {
	c.Changed(n)
	if c.onlyArg != 0 {
		c.ChangedIn(c.DB.DB(), c.onlyArg)
	}
	c.onlyArg = keyArg
}

// Delete deletes a key that need not be an argument, and tells its observers. The handler calls Effect
// for it. REQUIRES: the slot's shard locked or owned.
func (c *Ctx) Delete(slot slots.Slot, key []byte) (existed bool) {
	if !c.DB.Delete(slot, key) {
		return false
	}
	c.Changed(1)
	if c.Observers != nil {
		c.keyChanged(c.DB.DB(), slot, key)
	}
	return true
}

// Changes returns the sum of all n that Changed got.
func (c *Ctx) Changes() int64 { return c.changed }

// Effect propagates args instead of the request. It may be called more than once. slot is the
// slot that the effect changes. The bytes are copied.
func (c *Ctx) Effect(slot slots.Slot, args ...[]byte) {
	c.staged = true
	if c.Block != nil {
		c.Block.Add(slot, c.DB.DB(), args...)
	}
}

// NoEffect says that the change is not propagated.
func (c *Ctx) NoEffect() { c.staged = true }

// end completes a command that has changed data. It tells the observers which keys may have
// changed, and stages the request itself if the handler has staged nothing.
func (c *Ctx) end() {
	if c.changed == 0 {
		return
	}
	if c.Applying && c.DB.DB() >= c.Keyspace.Databases() {
		c.Keyspace.NoteMoved(c.changed) // staged keys: the write is the source's until CommitMove raises the watermark
	} else {
		c.Keyspace.NoteChanges(c.keySlot, c.changed)
	}
	c.keysChanged()
	if c.staged || c.Block == nil || c.Spec.Has(NoEffect) {
		return
	}
	switch {
	case c.keyArg != 0:
		c.Block.Add(c.keySlot, c.DB.DB(), c.Args...)
	default:
		c.addVerbatim()
	}
}

// addVerbatim stages a request whose slot is not known yet. It takes the slot of the first key;
// in cluster mode all keys share that slot.
func (c *Ctx) addVerbatim() {
	var room [16]KeyRef
	keys, _ := c.Spec.keysByRule(room[:0], c.Args)
	if c.Spec.FindKeys != nil {
		keys, _ = c.Spec.FindKeys(nil, c.Args)
	}
	if len(keys) == 0 {
		c.Block.AddKeyless(c.DB.DB(), c.Args...)
		return
	}
	c.Block.Add(slots.Of(c.Args[keys[0].Arg]), c.DB.DB(), c.Args...)
}
