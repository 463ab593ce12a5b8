package server

import (
	"io"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redwingdb/redwing/internal/command"
)

// TestDrivers repeats the tests that use sockets with other drivers than one event loop.
func TestDrivers(t *testing.T) {
	for name, loops := range map[string]int{"goroutines": 0, "three loops": 3} {
		t.Run(name, func(t *testing.T) {
			was := testLoops
			testLoops = loops
			defer func() { testLoops = was }()
			for name, test := range map[string]func(*testing.T){
				"Serve": TestServe, "Unix": TestServeUnixAndPlainConn, "WritesBeforeReading": TestWritesBeforeReading,
				"HalfClose": TestHalfClose, "RefusedConnections": TestRefusedConnections, "IdleTimeout": TestIdleTimeout,
				"BlockedClientsDisconnect": TestBlockedClientsDisconnect, "ShutdownEndsHijacked": TestShutdownEndsHijacked,
				"Hijack": TestHijack, "ManyClients": TestManyClients, "OutputLimit": TestOutputLimit,
				"CommitBeforeReplies": TestCommitBeforeReplies, "SuspendedClientsDisconnect": TestSuspendedClientsDisconnect,
				"ClientsDisconnectAfterReadAhead": TestClientsDisconnectAfterReadAhead, "DeliverBeforeReplies": TestDeliverBeforeReplies,
			} {
				t.Run(name, test)
			}
		})
	}
}

// onlyConn returns the one connection of the server, once it has been accepted.
func (h *harness) onlyConn() (only *conn) {
	h.t.Helper()
	if err := waitFor(func() bool {
		h.srv.mu.Lock()
		defer h.srv.mu.Unlock()
		for only = range h.srv.mu.conns {
		}
		return only != nil
	}); err != nil {
		h.t.Fatal("no connection")
	}
	return only
}

// TestBusyConnectionsLeaveTheLoop checks that a connection with a large request leaves its loop for a
// goroutine, returns after small requests, and loses nothing.
func TestBusyConnectionsLeaveTheLoop(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("event loops are for Linux")
	}
	h := newHarness(t, nil)
	w := dial(t, serveTCP(t, h))
	w.send("ping\r\n")
	w.want("+PONG")
	c := h.onlyConn()
	for round := range 3 {
		if err := waitFor(c.looped.Load); err != nil {
			t.Fatalf("round %d: not in the loop", round)
		}
		value := strings.Repeat("v", 4*busyBytes)
		whole := string(encode("set", "big", value))
		w.send(whole[:len(whole)/2])
		if err := waitFor(func() bool { return !c.looped.Load() }); err != nil {
			t.Fatalf("round %d: still in the loop", round)
		}
		w.send(whole[len(whole)/2:] + "get big\r\n")
		w.want("+OK", "$2097152", value)
		for range 10 * quietTurns { // on a busy machine some of these turns are busy, too
			if c.looped.Load() {
				break
			}
			w.send("ping\r\n")
			w.want("+PONG")
		}
	}
}

// TestOneLateTurn checks that a connection stays in its loop after one late turn and leaves after two.
func TestOneLateTurn(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("event loops are for Linux")
	}
	h := newHarness(t, nil, command.Spec{Name: "late", Arity: 1, Shards: command.ShardsNone, Run: func(c *command.Ctx) error {
		time.Sleep(lateNanos)
		c.Out.OK()
		return nil
	}})
	w := dial(t, serveTCP(t, h))
	w.send("ping\r\n")
	w.want("+PONG")
	c := h.onlyConn()
	stayed := false
	for range 10 { // on a busy machine other turns may be late, too
		for range 10 * quietTurns {
			w.send("ping\r\n")
			w.want("+PONG")
			c.mu.Lock()
			quiet := c.looped.Load() && c.mu.quiet >= onTimeTurns
			c.mu.Unlock()
			if quiet {
				break
			}
		}
		w.send("late\r\nping\r\n")
		w.want("+OK", "+PONG")
		w.send("ping\r\n")
		w.want("+PONG")
		if stayed = c.looped.Load(); stayed {
			break
		}
	}
	if !stayed {
		t.Error("it left after one late turn")
	}
	w.send("late\r\n")
	w.want("+OK")
	if err := waitFor(func() bool { return !c.looped.Load() }); err != nil {
		t.Error("it is still in the loop")
	}
}

// TestBusyTurnsAreInterrupted checks that a turn that takes long continues outside the loop, so that
// others are served, and that its replies keep their order.
func TestBusyTurnsAreInterrupted(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("event loops are for Linux")
	}
	began, goOn := make(chan struct{}), make(chan struct{})
	h := newHarness(t, nil, command.Spec{Name: "wait", Arity: 1, Shards: command.ShardsNone, Run: func(c *command.Ctx) error {
		close(began)
		<-goOn
		c.Out.Simple("WAITED")
		return nil
	}})
	addr := serveTCP(t, h)
	w, other, writer := dial(t, addr), dial(t, addr), dial(t, addr)
	value := strings.Repeat("v", 4*busyBytes)
	writer.send(string(encode("set", "big", value)))
	writer.want("+OK")
	w.send("get big\r\nwait\r\nget big\r\nping\r\n")
	<-began
	other.send("ping\r\n")
	other.want("+PONG")
	close(goOn)
	size := "$" + strconv.Itoa(len(value))
	w.want(size, value, "+WAITED", size, value, "+PONG")
}

// TestSlowReaderDelaysNoOther has a client that does not read its long replies, and another one in
// the same loop.
func TestSlowReaderDelaysNoOther(t *testing.T) {
	h := newHarness(t, nil)
	addr := serveTCP(t, h)
	w := dial(t, addr)
	w.send(string(encode("set", "big", strings.Repeat("v", 1<<20))))
	w.want("+OK")
	greedy := dial(t, addr)
	greedy.send(strings.Repeat("get big\r\n", 64))
	for range 1000 {
		w.send("ping\r\n")
		w.want("+PONG")
	}
	go io.Copy(io.Discard, greedy.Conn)
	for range 1000 {
		w.send("ping\r\n")
		w.want("+PONG")
	}
}

// TestLeavingBetweenReadAndRun takes a connection from its loop when that has read a request and not run it.
func TestLeavingBetweenReadAndRun(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("no event loops here")
	}
	h := newHarness(t, nil)
	w := dial(t, serveTCP(t, h))
	w.send("PING\r\n")
	w.want("+PONG")
	c := h.onlyConn()
	c.mu.Lock()
	c.mu.s.Received(copy(c.mu.s.ReadSpace(), "PING\r\n"))
	c.mu.received = true
	c.finishLoopTurnLocked(Turn{Busy: true})
	c.mu.Unlock()
	w.want("+PONG")
}
