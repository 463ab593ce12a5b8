package server

import "time"

const (
	// batchWindow is the number of reads on which a decision is based.
	batchWindow = 128
	// A client is eager if it sends again within eagerDelays times the delay. A pause would cost it more
	// than a tenth of its throughput.
	eagerDelays = 10
	// eagerMax is how many reads of a window may be those of eager clients.
	eagerMax = batchWindow / 16
	// fullTurn is the number of ready sockets from which a turn needs no pause to be efficient.
	fullTurn = 8
)

// batching decides whether an event loop pauses before it polls, as a network card delays its
// interrupts. A loop that is a little faster than its clients finds one or two requests per poll, and
// pays for a poll, often for a wake-up too, with each. After a pause it finds several.
//
// It pauses only while requests arrive so fast that a pause collects more than one, and nearly all
// come from clients that are not eager. So light load, few clients and a saturated loop have no pauses.
// It has no clock. Times are clock.Mono.
type batching struct {
	delay time.Duration // io-batch-delay

	on           bool
	began        int64 // of the window
	reads, eager int   // in the window
}

// read notes that a client has sent something at now, and the last time at before.
func (b *batching) read(before, now int64) {
	b.reads++
	if now-before < eagerDelays*int64(b.delay) {
		b.eager++
	}
	pays := b.eager <= eagerMax && now-b.began < batchWindow*int64(b.delay)*3/4
	if !pays || b.reads == batchWindow {
		*b = batching{delay: b.delay, on: pays, began: now}
	}
}

// pauseAfter returns the pause after a turn with so many ready sockets, 0: none.
func (b *batching) pauseAfter(sockets int) time.Duration {
	if !b.on || sockets == 0 || sockets >= fullTurn {
		return 0
	}
	return b.delay
}
