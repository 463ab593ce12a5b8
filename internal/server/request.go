package server

import (
	"net"

	"github.com/redwingdb/redwing/internal/command"
	"github.com/redwingdb/redwing/internal/slots"
)

// request is the request in progress. It stays while its command waits, and may be dispatched
// several times. Its bytes are still in the input.
type request struct {
	args   [][]byte
	size   int        // bytes in the input
	slot   slots.Slot // of args[keyArg], unless that is 0
	sum    uint64     // the hash of args[keyArg], 0: unknown
	keyArg int

	// spec is the last command that was found, for CLIENT LIST.
	spec       *command.Spec
	replyStart int   // where its reply begins in the output
	began      int64 // clock.Mono when it was dispatched

	// checks are those for commands with these flags. They are kept for the next request.
	flags  command.Flags
	checks checkSet

	// client is the line of CLIENT INFO when an off-loop run began, for ACL LOG. It is only set for
	// restricted users.
	client string

	// prepared is the result of Spec.Prepare. What a script has done is noted by RunNested.
	prepared any
	oom      bool // it arrived with maxmemory exceeded
	wrote    bool // it has run a command that writes
	// announced: the monitors have seen the script that runs.
	announced bool

	route routed
	// What Route is asked about: the slots, and the keys that they stand for.
	slots   []KeySlot
	keys    [][]byte
	keyRefs []command.KeyRef // a buffer for the keys of a command

	// What the request has done already. It may be dispatched several times, but does each of
	// these once.
	refreshed     bool             // the View has been refreshed for it
	delayed       bool             // it has waited for a snapshot
	reran         bool             // the lease ended while it ran, and it ran again
	unsure        bool             // the lease ended while it ran, and it has written
	failoverUntil int64            // clock.Mono until which it waits for failovers, 0: it has not
	blockedBefore *command.Blocked // it was blocked on keys

	// What the handler, which may run off-loop, has asked for. finish begins it.
	block    *block
	takeOver func(conn net.Conn, unread []byte)
}

// begin makes p the request in progress.
func (r *request) begin(p *parsed) {
	r.args, r.size, r.slot, r.sum, r.keyArg = p.args, p.n, p.slot, p.sum, p.keyArg
	r.refreshed, r.delayed, r.reran, r.unsure, r.failoverUntil = false, false, false, false, 0
	r.wrote, r.announced = false, false
}

// end forgets the request, which has been answered.
func (r *request) end() { r.args, r.size, r.blockedBefore = nil, 0, nil }
