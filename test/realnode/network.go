package realnode

import (
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redwingdb/redwing/internal/config"
)

// Network is what connects the nodes of a test. Each node announces the ports of a proxy. The
// proxy finds the process at the other end of a connection, and can hold back its data. Where
// it does, nodes hear nothing: connections stay open, and new ones are accepted.
type Network struct {
	t  *testing.T
	mu struct {
		sync.Mutex
		pids    []int           // of the nodes
		cut     map[[2]int]bool // [from][to]
		changed *sync.Cond
		conns   map[net.Conn]struct{}
		next    *walk // has not begun
		closed  bool
	}
	lag     atomic.Int64 // nanoseconds
	walking sync.Mutex
	wg      sync.WaitGroup
	members []*member
	over    chan struct{} // closed at the end of the test
}

// member is a node of a Network.
type member struct {
	*Process
	announced int
	lns       []net.Listener // none while it refuses connections
}

// NewNetwork returns a network without nodes, which ends with the test.
func NewNetwork(t *testing.T) *Network {
	l := &Network{t: t, over: make(chan struct{})}
	l.mu.cut, l.mu.conns = map[[2]int]bool{}, map[net.Conn]struct{}{}
	l.mu.changed = sync.NewCond(&l.mu)
	t.Cleanup(l.close)
	return l
}

// Add starts a cluster node that other nodes reach only through the network, and does not wait
// for it. Nodes are numbered from 0 in the order of Add. Tests use Process.Addr, which is never cut.
func (l *Network) Add(o Options) (p *Process, announcedPort int) {
	l.t.Helper()
	o.Port, announcedPort = FreePorts(l.t, 1), FreePorts(l.t, 1)
	o.Args = append([]string{"--cluster-announce-ip", "127.0.0.1",
		"--cluster-announce-port", strconv.Itoa(announcedPort),
		"--cluster-announce-bus-port", strconv.Itoa(announcedPort + config.BusOffset)}, o.Args...)
	p = Prepare(l.t, o)
	l.members = append(l.members, &member{Process: p, announced: announcedPort})
	l.mu.Lock()
	l.mu.pids = append(l.mu.pids, 0)
	l.mu.Unlock()
	l.Start(len(l.members) - 1)
	return p, announcedPort
}

// Addrs returns the addresses by which the nodes know each other.
func (l *Network) Addrs() []string {
	var out []string
	for _, m := range l.members {
		out = append(out, fmt.Sprintf("127.0.0.1:%d", m.announced))
	}
	return out
}

// Start starts the process of node i. REQUIRES: it is not running.
func (l *Network) Start(i int) {
	l.t.Helper()
	m := l.members[i]
	if m.lns == nil {
		m.lns = []net.Listener{l.listen(i, m.announced, m.Port, true), l.listen(i, m.announced+config.BusOffset, m.Port+config.BusOffset, false)}
	}
	m.Start()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.pids[i] = m.PID()
}

// Refuse makes node i refuse connections until Start, as a machine does on which the process has
// ended. Without Refuse, other nodes learn of the end only by their timeouts.
func (l *Network) Refuse(i int) {
	m := l.members[i]
	for _, ln := range m.lns {
		_ = ln.Close()
	}
	m.lns = nil
}

// SetCut cuts or restores the direction from one node to another.
func (l *Network) SetCut(from, to int, cut bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if cut {
		l.mu.cut[[2]int{from, to}] = true
	} else {
		delete(l.mu.cut, [2]int{from, to})
	}
	l.mu.changed.Broadcast()
}

// SetLag delays what nodes send from their client ports, above all the streams to their replicas.
// The cluster bus is not delayed.
func (l *Network) SetLag(d time.Duration) { l.lag.Store(int64(d)) }

// Repair restores all directions.
func (l *Network) Repair() {
	l.mu.Lock()
	defer l.mu.Unlock()
	clear(l.mu.cut)
	l.mu.changed.Broadcast()
}

func (l *Network) close() {
	close(l.over)
	l.mu.Lock()
	l.mu.closed = true
	for c := range l.mu.conns {
		_ = c.Close()
	}
	l.mu.changed.Broadcast()
	l.mu.Unlock()
	for i := range l.members {
		l.Refuse(i)
	}
	l.wg.Wait()
}

func (l *Network) listen(to, announced, port int, lags bool) net.Listener {
	l.t.Helper()
	ln, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", announced))
	if err != nil {
		l.t.Fatal(err)
	}
	l.wg.Go(func() {
		for {
			c, err := ln.Accept()
			if err != nil {
				return
			}
			l.wg.Go(func() { l.serve(c, to, port, lags) })
		}
	})
	return ln
}

// hold registers a connection, so that close can close it.
func (l *Network) hold(c net.Conn) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.mu.closed {
		_ = c.Close()
		return false
	}
	l.mu.conns[c] = struct{}{}
	return true
}

func (l *Network) drop(c net.Conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.mu.conns, c)
	_ = c.Close()
}

func (l *Network) serve(c net.Conn, to, port int, lags bool) {
	if !l.hold(c) {
		return
	}
	defer l.drop(c)
	// The process at the other end is only searched while a link is cut. The search reads /proc,
	// and all requests that arrive before it begins share one search.
	from := sync.OnceValue(func() int { return l.owner(c.RemoteAddr().(*net.TCPAddr).Port) })
	there := func() (int, int) { return from(), to }
	back := func() (int, int) { return to, from() }
	if !l.pass(there) {
		return
	}
	d, err := net.Dial("tcp", fmt.Sprintf("127.0.0.1:%d", port))
	if err != nil {
		// The node is down. After a refusal the dialler would wait before its next try.
		select {
		case <-l.over:
		case <-time.After(100 * time.Millisecond):
		}
		return
	}
	if !l.hold(d) {
		return
	}
	defer l.drop(d)
	var both sync.WaitGroup
	both.Go(func() { l.relay(d, c, there, false) })
	both.Go(func() { l.relay(c, d, back, lags) })
	both.Wait()
}

// relay copies data from src to dst until either side ends.
func (l *Network) relay(dst, src net.Conn, way func() (from, to int), lags bool) {
	defer dst.Close()
	defer src.Close()
	buf := make([]byte, 256<<10)
	for {
		n, err := src.Read(buf)
		if lags {
			time.Sleep(time.Duration(l.lag.Load()))
		}
		if !l.pass(way) {
			return
		}
		if n > 0 {
			if _, err := dst.Write(buf[:n]); err != nil {
				return
			}
		}
		if err != nil {
			return
		}
	}
}

// pass waits until the direction is open. It returns false if the test is over.
func (l *Network) pass(way func() (from, to int)) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for len(l.mu.cut) > 0 && !l.mu.closed {
		l.mu.Unlock()
		from, to := way()
		l.mu.Lock()
		if !l.mu.cut[[2]int{from, to}] || l.mu.closed {
			break
		}
		l.mu.changed.Wait()
	}
	return !l.mu.closed
}

// walk is a search for the owners of connections, shared by all that asked before it.
type walk struct {
	once  sync.Once
	owner map[int]int // node by local port
}

// owner returns the node that has the connection with this local port, or -1.
func (l *Network) owner(port int) int {
	l.mu.Lock()
	if l.mu.next == nil {
		l.mu.next = &walk{}
	}
	w := l.mu.next
	l.mu.Unlock()
	w.once.Do(func() {
		l.walking.Lock()
		defer l.walking.Unlock()
		l.mu.Lock()
		l.mu.next = nil // later requests may be about newer connections
		pids := slices.Clone(l.mu.pids)
		l.mu.Unlock()
		w.owner = owners(pids)
	})
	if i, ok := w.owner[port]; ok {
		return i
	}
	return -1
}

// owners searches /proc for the local ports of these processes' connections.
func owners(pids []int) map[int]int {
	owner := map[int]int{}
	table, err := os.ReadFile("/proc/net/tcp")
	if err != nil {
		return owner
	}
	port := map[string]int{} // by socket
	for line := range strings.Lines(string(table)) {
		f := strings.Fields(line)
		if len(f) < 10 || f[9] == "0" {
			continue
		}
		if text, ok := strings.CutPrefix(f[1], "0100007F:"); ok {
			if n, err := strconv.ParseInt(text, 16, 32); err == nil {
				port["socket:["+f[9]+"]"] = int(n)
			}
		}
	}
	for i, pid := range pids {
		dir := fmt.Sprintf("/proc/%d/fd", pid)
		entries, err := os.ReadDir(dir)
		if err != nil {
			continue
		}
		for _, e := range entries {
			if to, err := os.Readlink(dir + "/" + e.Name()); err == nil && port[to] != 0 {
				owner[port[to]] = i
			}
		}
	}
	return owner
}
