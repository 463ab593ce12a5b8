package cluster

import (
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/redwingdb/redwing/internal/command/commandtest"
	"github.com/redwingdb/redwing/internal/resp"
	"github.com/redwingdb/redwing/test/realnode"
)

// awaitLast sends commands over a new connection, until the reply to the last one is want.
func (p *process) awaitLast(want string, commands ...string) {
	p.T.Helper()
	realnode.Eventually(p.T, 20*time.Second, func() error {
		c, err := p.connect()
		if err != nil {
			return err
		}
		defer c.Close()
		var got string
		for _, line := range commands {
			got, _ = c.try(strings.Fields(line)...) // the text of an error too
		}
		if got != want {
			return fmt.Errorf("%s: %q: %q, want %q", p.Addr, commands, got, want)
		}
		return nil
	})
}

// TestHalfMovedSlotStaysReachable: the expected replies are those of Valkey 9.1.
func TestHalfMovedSlotStaysReachable(t *testing.T) {
	sideBySide(t)
	n := start(t, 4)
	n.create(t, 1)
	source, target, sourceReplica, targetReplica := n[0], n[1], n[2], n[3]
	id := func(p *process) string { return p.must("CLUSTER", "MYID") }
	source.awaitLast("OK", "MSET {b}moved 1 {b}stays 2")
	target.must("CLUSTER", "SETSLOT", 3300, "IMPORTING", id(source))
	source.must("CLUSTER", "SETSLOT", 3300, "MIGRATING", id(target))
	host, port, _ := net.SplitHostPort(target.Addr)
	source.must("MIGRATE", host, port, "{b}moved", 0, 20000)
	const tryAgain = "TRYAGAIN Multiple keys request during rehashing of slot"

	// Replicas.
	sourceReplica.awaitLast("ASK 3300 "+target.Addr, "READONLY", "GET {b}moved")
	sourceReplica.awaitLast("2", "READONLY", "GET {b}stays")
	sourceReplica.awaitLast(tryAgain, "READONLY", "MGET {b}moved {b}stays")
	targetReplica.awaitLast("1", "READONLY", "ASKING", "GET {b}moved")
	targetReplica.awaitLast("MOVED 3300 "+source.Addr, "ASKING", "GET {b}moved")

	// A key named twice.
	target.awaitLast("OK", "ASKING", "MSET {b}new 1 {b}new 2", "ASKING", "SET {b}new 3 XX")
	target.awaitLast("2", "ASKING", "MULTI", "INCR {b}count", "INCR {b}count", "EXEC", "ASKING", "GET {b}count")
	target.awaitLast(tryAgain, "ASKING", "MGET {b}none {b}none {b}moved")

	// A blocked client.
	c, err := target.connect()
	if err != nil {
		t.Fatal(err)
	}
	c.must("ASKING")
	if _, err := c.Write(resp.AppendCommand(nil, commandtest.Args("BLMOVE", "{b}q", "{b}q", "LEFT", "LEFT", "0")...)); err != nil {
		t.Fatal(err)
	}
	realnode.Eventually(t, 20*time.Second, func() error {
		if got, err := target.Field("blocked_clients", "INFO", "clients"); got != "1" {
			return fmt.Errorf("%s blocked clients, %v", got, err)
		}
		return nil
	})
	target.must("CLUSTER", "ACCEPT-LOSSES") // a new View routes it again
	target.awaitLast("OK", "ASKING", "RPUSH {b}q x", "READWRITE")
	if got, _, err := commandtest.ReadReply(c.in); got.Text != "x" {
		t.Errorf("%q, %v", got.Text, err)
	}
	if got, _ := c.try("GET", "{b}moved"); got != "MOVED 3300 "+source.Addr {
		t.Errorf("ASKING outlasts its command: %s", got)
	}

	// Failovers.
	oldTarget := id(target)
	clusterctl(t, source, "failover", "--yes", targetReplica.Addr)
	source.awaitLast("ASK 3300 "+targetReplica.Addr, "GET {b}moved")
	clusterctl(t, source, "failover", "--yes", sourceReplica.Addr)
	source, target = sourceReplica, targetReplica
	source.awaitLast("OK", "CLUSTER FORGET "+oldTarget)
	source.awaitLast("ASK 3300 "+target.Addr, "GET {b}moved")
	target.awaitLast("1", "ASKING", "GET {b}moved")
	for p, mark := range map[*process]string{source: "[3300->-" + id(target), target: "[3300-<-" + id(source)} {
		if got := p.must("CLUSTER", "NODES"); !strings.Contains(got, mark) {
			t.Errorf("no %s in\n%s", mark, got)
		}
	}

}
