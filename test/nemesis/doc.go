// Package nemesis is the random tester of whole clusters. It plays seeded schedules of overlapping
// faults against real processes while clients work, and then checks the promises of
// docs/durability.md. Only its own test uses it; `make nemesis` runs that test.
//
// A seed determines the settings and the layout of one cluster, and the schedules of its rounds:
//
//	write, save everywhere | write, replicate | clients and faults | repair, heal | check
//	       "saved"           "replicated"          "fresh"
//
// A schedule (schedule.go) names faults (faults.go, operator.go), the roles that they aim at
// (roles.go) and the moments at which they strike (moments.go). Clients (workload.go) record a
// history (history.go). The oracle (oracle.go) finds what that history lacks, and asks losses.go
// whether the docs allow the loss. checks.go has the invariants of a healed cluster.
//
// A seed repeats the schedules, not the timing of the processes. Verdicts therefore never rest on
// what a schedule intended, only on what has happened: replies, exits and the cluster's events. A
// failover that a stalled machine causes is judged like one that a fault causes. The few rules that
// do assume a responsive machine are off unless options.timed is set.
package nemesis
