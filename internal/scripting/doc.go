// Package scripting runs Lua scripts and functions: EVAL, FCALL and their relatives, the SCRIPT and
// FUNCTION commands, and the table redis that scripts see. Package lua is the engine and knows nothing of this.
//
// A Runtime holds the compiled scripts, which never change, and a pool of machines. A machine is a
// Lua state that runs one script at a time, with all that redis.call needs. The script is a
// transaction whose commands come one by one (command.Nested): their effects are one block, so
// replicas and the append-only file never see the script itself.
//
// A run holds all data shards that it can need before it begins, and never asks for another. They are
// the shards of its declared keys if its code proves that it uses no others (proof.go), and otherwise all.
// So no run waits or fails for a lock halfway, and no two wait for each other.
//
// A run that lasts for more than a turn, or whose command is too long for a mutex, stops where it is.
// The handler returns ErrSlow, the locks become ownership, and the same run goes on off the event loop.
//
// A function library has a machine of its own, whose locals stay from call to call. A call holds the data
// shard of the library's name, so there is one at a time. The libraries are a registry that never
// changes: commands that replace it hold all shards. Replicas and files get the texts of libraries
// (Runtime implements persist.Libraries) and the effects of functions.
//
// Files in reading order: specs.go and eval.go have the commands, script.go and cache.go the compiled
// scripts, proof.go their shards, machine.go a run, call.go redis.call, reply.go its replies, result.go the
// reply to the client, library.go the rest of redis, watch.go and coroutine.go runs that take long;
// functions.go the libraries and FCALL, functionload.go how a library is loaded, functionspecs.go
// FUNCTION.
package scripting
