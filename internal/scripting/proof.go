package scripting

import (
	"slices"

	"github.com/redwingdb/redwing/internal/command"
	"github.com/redwingdb/redwing/internal/engine"
	"github.com/redwingdb/redwing/internal/lua"
)

// Which shards does a script need? Writes cannot be undone, so a run that has written must be able to
// use any key that it comes upon. Taking shards on demand does not give that: two runs that have both
// written may each need a shard of the other, and a slot may have been held for a move in the meantime.
// Nor does what earlier runs have used, since the next one may take another branch. So the shards are
// chosen before the run, by static analysis (lua.Analyze), and where that proves nothing they are all.

// proof is what holds for every run of a script or function. The zero value claims nothing.
type proof struct {
	// declared: each command is named by a constant, and each of its keys is an element of KEYS. That holds
	// for requests with minKeys keys or more.
	declared bool
	minKeys  int
	// single: a run has at most one command.
	single bool
	// pausable: the Lua state can stop a run anywhere by itself, so the run needs no coroutine.
	pausable bool
}

// query describes the globals of a machine.
var query = lua.Query{Library: "redis", Targets: []string{"call", "pcall"}, List: "KEYS", Data: []string{"ARGV"}}

// analyzer analyzes one script or function.
type analyzer func(*lua.Query) (lua.Analysis, bool)

// prove draws the conclusions from an analysis.
func (r *Runtime) prove(analyze analyzer) proof {
	a, ok := analyze(&query)
	if !ok {
		return proof{}
	}
	undeclared := func(call lua.CallSite) bool { return !locksDeclared(r.o.Table(), call) }
	p := proof{declared: !slices.ContainsFunc(a.Calls, undeclared), single: a.Straight && len(a.Calls) <= 1, pausable: a.Pausable}
	if !p.declared { // it may fall back on other keys only where declared ones are missing
		filled := query
		filled.Filled = true
		a, ok = analyze(&filled)
		p.declared, p.minKeys = ok && !slices.ContainsFunc(a.Calls, undeclared), a.MinLength
	}
	return p
}

// usesOnly reports whether a run with n declared keys uses no others.
func (p *proof) usesOnly(n int) bool { return p.declared && n >= p.minKeys }

// locksDeclared reports whether the command of a redis.call needs no shards but those of KEYS.
func locksDeclared(table *command.Table, call lua.CallSite) bool {
	args := call.Args
	if len(args) == 0 || !args[0].Constant {
		return false
	}
	spec := table.Lookup([]byte(args[0].Text))
	if spec != nil && len(spec.Subs) > 0 {
		if len(args) < 2 || !args[1].Constant {
			return false
		}
		spec = spec.Sub([]byte(args[1].Text))
	}
	if spec == nil || !spec.LocksOnlyKeys() {
		return false
	}
	if len(spec.Keys) == 0 && spec.Has(command.ReadOnly) {
		return false // DBSIZE locks nothing, but no other client may change its answer during a run
	}
	for i := 1; i < len(args); i++ {
		if !args[i].Element && spec.MayLockArg(i, call.Open && i == len(args)-1) {
			return false
		}
	}
	return true
}

// shards returns the shards that a run needs, for a request with n keys.
func (p *proof) shards(c *command.Ctx, n int) (mask engine.ShardMask) {
	if !p.usesOnly(n) {
		return c.Keyspace.AllShards()
	}
	for i := range n {
		mask |= c.Keyspace.Mask(c.Slot(firstKey + i))
	}
	return mask
}
