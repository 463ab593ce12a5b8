package command

import "github.com/redwingdb/redwing/internal/tracking"

// Totals are the counters of the server over all connections, as INFO shows them.
type Totals struct {
	Commands, NetInBytes, NetOutBytes int64
	Reads, Writes                     int64 // of the sockets of clients
	ReplInBytes, ReplOutBytes         int64 // from the primary, to replicas
	Connections, RefusedConnections   int64
	EvictedClients, EvictedScripts    int64
	Hits, Misses                      int64
	RejectedCalls, ErrorReplies       int64
	Clients, Blocked                  int64
	// Clients disconnected over client-query-buffer-limit and client-output-buffer-limit.
	InputDisconnects, OutputDisconnects int64
	// GrownBuffers counts output buffers that became larger than an idle client keeps, ShrunkBuffers those of
	// them that were freed.
	GrownBuffers, ShrunkBuffers int64
	// Loops is the number of event loops, at least 1. LoopTurns counts their passes, and LoopNanos the time of
	// these without sleep; both are estimates. CommandNanos is the time of commands on them.
	Loops, LoopTurns, LoopNanos, CommandNanos int64
	// LoopPauses counts how often a loop has waited for more requests (io-batch-delay).
	LoopPauses int64
	// Watching and Subscribers are clients, with watched keys and with subscriptions.
	Watching, WatchedKeys, Subscribers int64
	TimedBlocked                       int64 // blocked clients whose command has a timeout
	// MaxInputBytes is the longest input buffer of a client, MaxOutputBytes the most output
	// that a client has not been sent yet.
	MaxInputBytes, MaxOutputBytes int64
	// BlockingKeys counts the keys that clients wait for, BlockingOnNoKey those of them whose
	// deletion ends the wait too.
	BlockingKeys, BlockingOnNoKey int64
	// Channels, Patterns and ShardChannels are those with subscribers.
	Channels, Patterns, ShardChannels int64
	Tracking                          tracking.Counts
}

// SpecCounts is what INFO says of one command.
type SpecCounts struct {
	Calls    int64 // including failed ones
	Nanos    int64 // that the calls took
	Rejected int64 // requests that did not run
	Failed   int64 // calls that ended with an error
}

// SlotUse is what commands on the keys of a slot have taken since counting began: their number, time from
// the start of each to its reply, bytes of requests and of replies.
type SlotUse struct{ Calls, Nanos, NetInBytes, NetOutBytes int64 }
