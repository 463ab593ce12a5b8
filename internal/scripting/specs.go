package scripting

import (
	"github.com/redwingdb/redwing/internal/acl"
	"github.com/redwingdb/redwing/internal/command"
	"github.com/redwingdb/redwing/internal/resp"
)

// Specs returns the commands.
func (r *Runtime) Specs() []command.Spec {
	const flags = command.NoScript | command.SkipMonitor | command.NoMandatoryKeys | command.Stale | command.RunsCommands
	const write, read = flags | command.MayReplicate, flags | command.ReadOnly
	eval := func(name string, find finder, flags command.Flags, since, summary string) command.Spec {
		v := &evaluation{runtime: r, find: find, readOnly: flags&command.ReadOnly != 0}
		use := command.KeyRW | command.KeyAccess | command.KeyUpdate
		if v.readOnly {
			use = command.KeyRO | command.KeyAccess
		}
		return command.Spec{Name: name, Arity: -3, Flags: flags, Cats: acl.Scripting,
			Keys:      []command.KeySpec{{Begin: 2, UseCount: true, FirstAt: 1, Step: 1, Flags: use}},
			ShardsFor: v.shards, Prepare: v.prepare(flags), Run: v.run,
			Group: "scripting", Since: since, Summary: summary, Complexity: "Depends on the script that is executed."}
	}
	call := func(name string, flags command.Flags, summary string) command.Spec {
		v := &fcall{runtime: r, readOnly: flags&command.ReadOnly != 0}
		s := eval(name, nil, flags, "7.0.0", summary)
		s.ShardsFor, s.Prepare, s.Run = v.shards, v.prepare(flags), v.run
		s.Complexity = "Depends on the function that is executed."
		return s
	}
	return []command.Spec{
		call("fcall", flags, "Invokes a function."),
		call("fcall_ro", read, "Invokes a read-only function."),
		{Name: "function", Arity: -2, Subs: r.functionSpecs(),
			Group: "scripting", Since: "7.0.0", Summary: "A container for function commands.", Complexity: "Depends on subcommand."},
		eval("eval", r.cache.load, write, "2.6.0", "Executes a server-side Lua script."),
		eval("evalsha", r.cache.find, write, "2.6.0", "Executes a server-side Lua script by SHA1 digest."),
		eval("eval_ro", r.cache.load, read, "7.0.0", "Executes a read-only server-side Lua script."),
		eval("evalsha_ro", r.cache.find, read, "7.0.0", "Executes a read-only server-side Lua script by SHA1 digest."),
		{Name: "script", Arity: -2, Subs: r.scriptSpecs(),
			Group: "scripting", Since: "2.6.0", Summary: "A container for Lua scripts management commands.", Complexity: "Depends on subcommand."},
	}
}

func (r *Runtime) scriptSpecs() []command.Spec {
	sub := func(name string, arity int, flags command.Flags, since, summary, complexity string, run command.Handler, tips ...string) command.Spec {
		return command.Spec{Name: name, Arity: arity, Flags: flags, Cats: acl.Scripting, Shards: command.ShardsNone, Run: run,
			Group: "scripting", Since: since, Summary: summary, Complexity: complexity, Tips: tips}
	}
	help := sub("help", 2, command.Loading|command.Stale, "5.0.0", "Returns helpful text about the different subcommands.", "O(1)", scriptHelp)
	return []command.Spec{
		sub("exists", -3, command.NoScript, "2.6.0", "Determines whether server-side Lua scripts exist in the script cache.",
			"O(N) with N being the number of scripts to check (so checking a single script is an O(1) operation).", r.scriptExists,
			"request_policy:all_shards", "response_policy:agg_logical_and"),
		sub("flush", -2, command.NoScript, "2.6.0", "Removes all server-side Lua scripts from the script cache.",
			"O(N) with N being the number of scripts in cache", r.scriptFlush, "request_policy:all_nodes", "response_policy:all_succeeded"),
		help,
		sub("kill", 2, command.NoScript|command.AllowBusy, "2.6.0", "Terminates a server-side Lua script during execution.", "O(1)",
			func(c *command.Ctx) error { return r.kill(c, false) },
			"request_policy:all_shards", "response_policy:one_succeeded"),
		sub("load", 3, command.NoScript|command.Stale, "2.6.0", "Loads a server-side Lua script to the script cache.",
			"O(N) with N being the length in bytes of the script body.", r.scriptLoad, "request_policy:all_nodes", "response_policy:all_succeeded"),
		sub("show", 3, command.NoScript, "8.0.0", "Show server-side Lua script in the script cache.", "O(1).", r.scriptShow),
	}
}

func (r *Runtime) scriptExists(c *command.Ctx) error {
	c.Out.Array(len(c.Args) - 2)
	for _, name := range c.Args[2:] {
		_, e := r.cache.find(name)
		if e == nil {
			c.Out.Int(1)
		} else {
			c.Out.Int(0)
		}
	}
	return nil
}

var errFlushMode = resp.NewError("ERR SCRIPT FLUSH only support SYNC|ASYNC option")

func (r *Runtime) scriptFlush(c *command.Ctx) error {
	if len(c.Args) > 3 || len(c.Args) == 3 && !command.Is(c.Args[2], "sync") && !command.Is(c.Args[2], "async") {
		return errFlushMode
	}
	r.cache.flush()
	c.Out.OK()
	return nil
}

func (r *Runtime) scriptLoad(c *command.Ctx) error {
	s, e := r.cache.pin(c.Args[2])
	if e != nil {
		return e
	}
	c.Out.BulkString(s.name)
	return nil
}

func (r *Runtime) scriptShow(c *command.Ctx) error {
	s, e := r.cache.find(c.Args[2])
	if e != nil {
		return e
	}
	c.Out.BulkString(s.text)
	return nil
}

func scriptHelp(c *command.Ctx) error {
	c.ReplyHelp(
		"EXISTS <sha1> [<sha1> ...]",
		"    Return information about the existence of the scripts in the script cache.",
		"FLUSH [ASYNC|SYNC]",
		"    Flush the Lua scripts cache. Very dangerous on replicas.",
		"KILL",
		"    Kill the currently executing Lua script.",
		"LOAD <script>",
		"    Load a script into the scripts cache without executing it.",
		"SHOW <sha1>",
		"    Return the text of a script.",
	)
	return nil
}
