// Command trivial is a server that stores nothing. It parses requests and sends replies of the
// usual length, with one poll per turn and one read and one write per ready socket. Its CPU time
// is what the kernel and the protocol cost a server that does not wait to batch requests.
//
// With --appendfsync always it appends the requests of a turn to a file and syncs it before it
// replies.
//
// It takes the arguments that bench gives to every server, and runs on Linux only.
package main
