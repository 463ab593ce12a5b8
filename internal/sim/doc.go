// Package sim simulates a whole cluster in virtual time, with one event queue, one random source and
// no goroutine. The seed of a failed world replays it. All of it is in test files, and no package
// imports it.
//
// A world has nodes with clocks of different speeds, and a network that loses, delays and duplicates
// messages and may fail in one direction. Processes are paused, killed and restarted. In a world with
// data, slots also move, nodes save and shut down, replicas get full syncs, disks fill up and files get lost.
//
// # What is real
//
// These decisions are made by the code of the product:
//
//	topology.Apply, View.LeftSlots      every entry of the log; which keys are outdated
//	failover.Holder, Voter, Detector    leases, suspicions; whether a promotion is declined
//	failover.Leader                     which copy takes over, when, and whether that is a loss
//	failover.Sampler                    watermarks
//	insync.Machine, runs.History        the in-sync set; which run keeps a place in it
//	migration.SourceJob, TargetJob      the steps of a move
//	migration.Readiness, Facts          whether a target may commit; whether a stage has won
//
// # What is modelled
//
// The drivers around these machines are written again here, so a bug in a driver of the product is not
// found. That includes the order of a shutdown, the wait of a target for its files, what a snapshot
// contains, when a replica may drop its data, and the sweep of a new primary.
//
//	log_test.go          raft: elections, lost proposals, unknown outcomes, late entries of an old leader
//	keyspace_test.go     keys, stages and the stream of effects, for six ranges of slots
//	data_test.go         roles, clients, RDB files, append-only files with appendfsync always, shutdown
//	replication_test.go  links, the backlog, full syncs
//	moves_test.go        the connection of a move, and its drivers
//
// There are no deletions, expiries, eviction or MIGRATE, no power failures, and no changes of the members,
// the voters or the settings. Worlds with data have the newest protocol version.
//
// rules_test.go has the rules of docs/durability.md as invariants. Tests plant bugs (type bugs) to show that
// the invariants can fail. A bug is planted in a driver, or in what a machine is told, never in the product.
//
// Read world_test.go and node_test.go first, then scenarios_test.go and durability_test.go.
package sim
