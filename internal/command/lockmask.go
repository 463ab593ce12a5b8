package command

import (
	"github.com/redwingdb/redwing/internal/engine"
	"github.com/redwingdb/redwing/internal/slots"
)

// LockMask returns the data shards that the request of c must lock, and stores them in c.Held. It
// reads c.Spec, c.Args, c.Keyspace and the database of c.DB. ok is false if the keys cannot be
// determined. The handler then runs with no shard locked and returns the error.
func (c *Ctx) LockMask() (m engine.ShardMask, ok bool) {
	m, ok = c.lockMask()
	c.Held = m
	return m, ok
}

func (c *Ctx) lockMask() (m engine.ShardMask, ok bool) {
	s := c.Spec
	switch {
	case s.ShardsFor != nil:
		return s.ShardsFor(c), true
	case s.Shards == ShardsAll:
		return c.Keyspace.AllShards(), true
	case s.Shards == ShardsNone:
		return 0, true
	case s.firstKey != 0:
		return c.Keyspace.Mask(c.Slot(s.firstKey)), true
	}
	if s.FindKeys != nil {
		keys, ok := s.FindKeys(nil, c.Args)
		return c.maskOf(keys), ok
	}
	var room [16]KeyRef
	keys, ok := s.keysByRule(room[:0], c.Args)
	return c.maskOf(keys), ok
}

func (c *Ctx) maskOf(keys []KeyRef) (m engine.ShardMask) {
	for _, k := range keys {
		m |= c.Keyspace.Mask(slots.Of(c.Args[k.Arg]))
	}
	return m
}

// MayLockArg reports whether argument i can decide which shards a request locks, whatever the other
// arguments are. With orLater it asks that of all arguments from i on. REQUIRES: LocksOnlyKeys.
func (s *Spec) MayLockArg(i int, orLater bool) bool {
	for _, k := range s.Keys {
		switch {
		case k.Keyword != "" || k.UseCount: // only the arguments say where the keys are
			return true
		case k.Last >= 0 && i > k.Begin+k.Last:
		case orLater, i >= k.Begin && (i-k.Begin)%max(k.Step, 1) == 0:
			return true
		}
	}
	return false
}

// LocksOnlyKeys reports whether a request locks no shards but those of the keys that s.Keys describe.
func (s *Spec) LocksOnlyKeys() bool {
	return s.ShardsFor == nil && s.FindKeys == nil && s.Shards != ShardsAll
}
