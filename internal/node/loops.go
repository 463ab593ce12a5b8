package node

import "runtime"

// eventLoops returns how many event loops the server runs. It raises GOMAXPROCS to two more than
// that, so that raft, leases and TLS connections never wait for a loop. Measured: the 99th
// percentile of an echo beside saturated loops is 3.1 ms with GOMAXPROCS equal to the number of
// loops, and 42 us with one more.
func eventLoops(wanted int64) int {
	n := int(wanted)
	if n == 1 { // the default of Redis; it does not ask for a single loop
		n = max(1, processors/2)
	}
	if least := n + 2; runtime.GOMAXPROCS(0) < least {
		runtime.GOMAXPROCS(least)
	}
	return n
}

// processors is how many the process may use. Unlike the number of cores it follows the CPU limit of a
// container. It is read before eventLoops raises it.
var processors = runtime.GOMAXPROCS(0)
