package scripting

import (
	"iter"

	"github.com/redwingdb/redwing/internal/lua"
)

// A Lua state can pause only where no Go function is on the stack: not in the comparison of table.sort,
// in a metamethod, or in the middle of a pattern. A run that takes long there must still leave its event
// loop, and it can neither begin again nor be ended, since it may have written. So a script that is not
// proven pausable begins on a Go coroutine, whose whole stack can be suspended on the event loop and
// resumed by another goroutine. The two switches cost about as much as a small command, which is why
// pausable scripts do without.

// entry is where a run begins: the code of a script, or a function and its arguments.
type entry struct {
	code                 *lua.Script
	callback, keys, args lua.Value
}

func (e *entry) call(s *lua.State) ([]lua.Value, error) {
	if e.code != nil {
		return s.Run(e.code)
	}
	return s.CallFunction(e.callback, e.keys, e.args)
}

// coroutine carries one run after the other.
type coroutine struct {
	next  func() (returned, ok bool)
	yield func(returned bool) bool
	stop  func()

	// The current run.
	state   *lua.State
	entry   entry
	results []lua.Value
	err     error
}

func newCoroutine() *coroutine {
	co := &coroutine{}
	co.next, co.stop = iter.Pull(func(yield func(bool) bool) {
		co.yield = yield
		for more := true; more; more = yield(true) {
			co.results, co.err = co.entry.call(co.state)
		}
	})
	return co
}

// enter begins a run. It returns lua.ErrPaused if the run has stopped to go on off the loop.
func (m *machine) enter(e *entry) ([]lua.Value, error) {
	if m.script.pausable || m.offLoop {
		return e.call(m.state)
	}
	select {
	case m.coroutine = <-m.runtime.coroutines:
	default:
		m.coroutine = newCoroutine()
	}
	m.coroutine.state, m.coroutine.entry = m.state, *e
	return m.switchToCoroutine()
}

// switchToCoroutine lets the run go on until it is suspended, or the Lua state returns.
func (m *machine) switchToCoroutine() ([]lua.Value, error) {
	co := m.coroutine
	if returned, _ := co.next(); !returned {
		return nil, lua.ErrPaused
	}
	results, err := co.results, co.err
	m.coroutine, co.state, co.entry, co.results, co.err = nil, nil, entry{}, nil, nil
	select {
	case m.runtime.coroutines <- co:
	default:
		co.stop()
	}
	return results, err
}

// suspend makes the run leave its event loop from within a Go function. It returns off the loop. A
// pausable run stays: its Go functions return soon, and the watcher asks it again.
func (m *machine) suspend() {
	if m.coroutine != nil && !m.offLoop {
		m.coroutine.yield(false)
	}
}
