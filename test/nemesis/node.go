package nemesis

import (
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"github.com/redwingdb/redwing/test/realnode"
)

// node is a process of the testbed. Faults overlap, so a node counts those that keep it down, frozen
// or without disk space, and recovers when the last of them ends.
type node struct {
	index     int
	addr      string // for the tester; never cut
	announced string // for other nodes, and in replies
	dir       string
	network   *realnode.Network

	mu                 sync.Mutex
	process            *realnode.Process
	down, frozen, full int
	wasFull            bool // in this run of the process
	fate               fate
	died               error // the process has ended, and no fault has ended it
}

func (n *node) String() string { return fmt.Sprint("n", n.index) }

func (n *node) ask(commands ...command) ([]reply, error) { return n.askWithin(patience, commands...) }

func (n *node) askWithin(limit time.Duration, commands ...command) ([]reply, error) {
	replies, err := ask(n.addr, limit, commands...)
	if err != nil {
		return nil, fmt.Errorf("%v: %s: %w", n, describe(commands[len(commands)-1]), err)
	}
	return replies, nil
}

func (n *node) runningLocked() bool {
	select {
	case <-n.process.Done():
		if n.down == 0 && n.died == nil {
			n.died = fmt.Errorf("%v has ended by itself with exit code %d", n, n.process.Ended(patience))
		}
		return false
	default:
		return true
	}
}

// awake reports whether no fault keeps the node from answering.
func (n *node) awake() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.runningLocked() && n.frozen == 0
}

// death returns an error if a process of the node has ended by itself.
func (n *node) death() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.runningLocked()
	return n.died
}

// note changes the fate of the node, and returns it.
func (n *node) note(change func(*fate)) fate {
	n.mu.Lock()
	defer n.mu.Unlock()
	change(&n.fate)
	return n.fate
}

// kill ends the process. It stays down until restart. With refuse, other nodes notice that at once.
func (n *node) kill(refuse bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.runningLocked() {
		n.process.Kill()
		n.fate.crashed, n.fate.ended = true, true
	}
	n.down++
	if refuse {
		n.network.Refuse(n.index)
	}
}

// terminate sends SIGTERM until the process has ended: a node whose last save fails keeps running.
// It stays down until restart.
func (n *node) terminate() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.runningLocked()
	n.down++
	n.fate.ended = true
	for deadline := time.Now().Add(patience); n.runningLocked(); {
		if time.Now().After(deadline) {
			n.died = fmt.Errorf("%v does not end after SIGTERM", n)
			n.process.Kill()
		}
		n.process.Signal(syscall.SIGTERM)
		done := n.process.Done()
		n.mu.Unlock()
		select {
		case <-done:
		case <-time.After(3 * time.Second):
		}
		n.mu.Lock()
	}
	if n.process.Ended(patience) != 0 || n.wasFull {
		n.fate.crashed = true
	}
	n.network.Refuse(n.index)
}

// restart undoes a kill or terminate. The new process is not frozen, and has disk space.
func (n *node) restart() {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.down--; n.down == 0 {
		n.wasFull = false
		n.network.Start(n.index)
	}
}

// freeze sends SIGSTOP for a delta of 1. A delta of -1 undoes that.
func (n *node) freeze(delta int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.frozen += delta; delta > 0 {
		n.process.Signal(syscall.SIGSTOP)
	} else if n.frozen == 0 {
		n.process.Signal(syscall.SIGCONT)
	}
}

// fillDisk makes all writes to files fail for a delta of 1, also those to the log. A delta of -1
// undoes that.
func (n *node) fillDisk(delta int) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.full += delta
	if !n.runningLocked() {
		return nil
	}
	n.wasFull = n.wasFull || delta > 0
	return limitFiles(n.process.PID(), n.full > 0)
}

// configure sets directives, given as names and values, now and for later starts.
func (n *node) configure(base []string, pairs ...string) error {
	n.mu.Lock()
	n.process.Args = base[:len(base):len(base)]
	for i := 0; i < len(pairs); i += 2 {
		n.process.Args = append(n.process.Args, "--"+pairs[i], pairs[i+1])
	}
	n.mu.Unlock()
	_, err := n.ask(append(cmd("CONFIG", "SET"), pairs...))
	return err
}

// renew turns a node that was removed from the cluster into a new one.
func (n *node) renew() error {
	n.kill(true)
	defer n.restart()
	for _, name := range []string{"cluster", "appendonlydir", "dump.rdb"} {
		if err := os.RemoveAll(filepath.Join(n.dir, name)); err != nil {
			return err
		}
	}
	return nil
}
