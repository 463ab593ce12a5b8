package shutdown

import "time"

// Mode is how a shutdown was asked for, by SHUTDOWN or by a signal.
type Mode struct {
	Now   bool // do not wait for replicas
	Force bool // go on whatever fails
	Safe  bool // stay if slots would be left without a node
	// Save and NoSave say whether the data are saved; neither: if there are save points.
	Save, NoSave bool
}

type state uint8

const (
	serving state = iota // no shutdown is under way
	waiting              // writes are paused until the replicas have all of them
	leaving              // the shard is handed over and the data are saved
	over                 // the process may end
)

// machine decides how a node ends. Times are arguments, monotonic nanoseconds.
//
//	serving --SHUTDOWN, a signal--> waiting --replicas have all, timeout, NOW--> leaving --> over
//	   ^                               |                                            |
//	   |<------------ABORT-------------'                                            |
//	   '<----------------- the data cannot be saved, and no FORCE ------------------'
//	any --SIGINT after another signal--> over
//
// A second request joins the shutdown that is under way, whatever its mode (Redis 7.2,
// server.c, prepareForShutdown and sigShutdownHandler). Only the wait for a stuck script can be
// ended by one (run.mayCrash).
type machine struct {
	state     state
	mode      Mode
	until     int64 // end of the wait
	signalled bool  // a signal has come since the last shutdown was given up
}

// begin starts a shutdown that waits for limit at most; false if one is under way.
func (m *machine) begin(now int64, mode Mode, limit time.Duration) bool {
	if m.state != serving {
		return false
	}
	m.state, m.mode, m.until = waiting, mode, now
	if !mode.Now {
		m.until = now + int64(limit)
	}
	return true
}

// signal notes a signal and reports whether it ends the node immediately, without a save.
func (m *machine) signal(interrupt bool) (immediately bool) {
	if m.signalled && interrupt {
		m.state = over
		return true
	}
	m.signalled = true
	return false
}

// force makes a failed save no reason to stay. With now the shutdown does not wait for
// replicas either.
func (m *machine) force(now bool) {
	m.mode.Force = true
	if now {
		m.mode.Now, m.until = true, 0
	}
}

// leave ends the wait if the replicas are ready or its time is up. It reports whether the
// node leaves now.
func (m *machine) leave(now int64, ready bool) bool {
	if m.state != waiting || !ready && now < m.until {
		return false
	}
	m.state = leaving
	return true
}

// abort gives up a shutdown that still waits; false if there is none.
func (m *machine) abort() bool {
	if m.state != waiting {
		return false
	}
	*m = machine{}
	return true
}

// left notes the result of leaving. It returns false if the node goes on serving.
func (m *machine) left(err error) bool {
	if m.state == leaving && err != nil && !m.mode.Force {
		*m = machine{}
		return false
	}
	m.state = over
	return true
}
