// Package lua is an engine for Lua 5.1 as Redis 7.2 has it: results, texts of errors, the length
// of tables with holes and the order of pairs are the same. It knows nothing of Redis; its user
// adds functions of its own.
//
// In reading order: Value and Table are the data; Compile turns a text into a Script, which never
// changes and is shared; a State runs scripts, one at a time. A Func is a Go function that scripts
// call, and Call is what it sees.
//
// A script's way through the files: lexer and parser (with statements and expressions) read it
// once, and generate, operands and operators make its instructions (code) meanwhile. The loop
// carries them out and leaves the rare ones to slow. Calls and their frames are in call and
// thread, coroutines in coroutine, metamethods in operations, and errors in errors and names. analyze
// finds out from the instructions what a script may pass to its host.
//
// No script can end the process: recursion, memory and time are bounded. A State serves one
// goroutine at a time; only Pause and Kill may be called from others.
package lua
