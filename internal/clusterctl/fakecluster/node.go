package fakecluster

import (
	"cmp"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/tidwall/redcon"

	"github.com/redwingdb/redwing/internal/slots"
)

// Node is a fake node. The mutex of its world guards all fields but ID and Addr.
type Node struct {
	ID   string
	Addr string

	w       *World
	stop    func() // ends the listener and its connections
	cluster int    // nodes with the same number are in one cluster
	primary *Node
	slots   slots.Set

	keys         int
	failed       bool   // the other nodes consider it failed
	hangs        bool   // it answers nothing
	replaced     bool   // a new node answers at its address
	suspect      bool   // the other nodes suspect it
	unlinked     bool   // a replica without a connection to its primary
	diskFull     bool   // its append-only file cannot be written
	isolated     bool   // it does not see the other members
	password     string // "": none
	ownUsers     bool
	open         string // half-open slots, shown only by its own CLUSTER NODES
	strayKeySlot string // slot of a key that it has without owning the slot; "": none

	libraries map[string]string // source texts, by name
	announced string            // its address for the other nodes; "": Addr
}

func (n *Node) listen(t testing.TB) {
	t.Helper()
	n.Addr, n.stop = n.listenAt(t, "127.0.0.1:0")
}

func (n *Node) listenAt(t testing.TB, at string) (addr string, stop func()) {
	t.Helper()
	ln, err := net.Listen("tcp", at)
	if err != nil {
		t.Fatal(err)
	}
	addr = ln.Addr().String()
	srv := redcon.NewServer(addr, n.serve, func(redcon.Conn) bool { return true }, nil)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = srv.Serve(ln) // returns when the listener is closed, and closes the connections
	}()
	stop = sync.OnceFunc(func() {
		_ = ln.Close() // an error does not matter
		<-ended
	})
	t.Cleanup(stop)
	return addr, stop
}

// Kill stops the node. The others consider it failed.
func (n *Node) Kill() {
	n.set(func() { n.failed = true })
	n.stop()
}

// Hang makes the node accept connections and answer nothing. The others consider it failed.
func (n *Node) Hang() { n.set(func() { n.failed, n.hangs = true, true }) }

// Fail makes the others consider the node failed, although it answers.
func (n *Node) Fail() { n.set(func() { n.failed = true }) }

// Lose replaces the node by a new one at the same address, as if its data folder was lost.
func (n *Node) Lose() { n.set(func() { n.failed, n.replaced = true, true }) }

// Suspect makes the others suspect the node, although it answers.
func (n *Node) Suspect() { n.set(func() { n.suspect = true }) }

// Recover makes the others consider the node alive again.
func (n *Node) Recover() { n.set(func() { n.failed, n.suspect = false, false }) }

// Leave puts the node into a cluster of its own.
func (n *Node) Leave() { n.set(n.leaveLocked) }

// SetKeys sets the number of keys of the node.
func (n *Node) SetKeys(keys int) { n.set(func() { n.keys = keys }) }

// SetOpen sets the half-open slots of the node, as in CLUSTER NODES.
func (n *Node) SetOpen(slots string) { n.set(func() { n.open = slots }) }

// SetStray gives the node a key of a slot that it may not own.
func (n *Node) SetStray(slot string) { n.set(func() { n.strayKeySlot = slot }) }

// SetPassword makes the node require a password.
func (n *Node) SetPassword(p string) { n.set(func() { n.password = p }) }

// SetOwnUsers gives the node acl-scope node.
func (n *Node) SetOwnUsers() { n.set(func() { n.ownUsers = true }) }

func (n *Node) scopeLocked() string {
	if n.ownUsers {
		return "node"
	}
	return "cluster"
}

// Announce makes the node listen at another host too. The others know it only by that address.
func (n *Node) Announce(host string) {
	n.w.t.Helper()
	_, port, err := net.SplitHostPort(n.Addr)
	if err != nil {
		n.w.t.Fatal(err)
	}
	addr, _ := n.listenAt(n.w.t, net.JoinHostPort(host, port))
	n.set(func() { n.announced = addr })
}

// knownAsLocked returns the address for the other nodes. REQUIRES: the world's mutex held.
func (n *Node) knownAsLocked() string { return cmp.Or(n.announced, n.Addr) }

// Unlink breaks the connection of a replica to its primary.
func (n *Node) Unlink() { n.set(func() { n.unlinked = true }) }

// FillDisk makes the node unable to write its append-only file.
func (n *Node) FillDisk() { n.set(func() { n.diskFull = true }) }

// Isolate hides the other members from the node.
func (n *Node) Isolate() { n.set(func() { n.isolated = true }) }

// Disown removes slots from the node.
func (n *Node) Disown(r slots.Range) {
	n.set(func() {
		var s slots.Set
		s.AddRange(r)
		n.slots.Subtract(&s)
	})
}

func (n *Node) set(f func()) {
	n.w.mu.Lock()
	defer n.w.mu.Unlock()
	f()
}

// serve answers one command.
func (n *Node) serve(conn redcon.Conn, cmd redcon.Command) {
	words := make([]string, len(cmd.Args))
	for i, a := range cmd.Args {
		words[i] = string(a)
	}
	name := strings.ToUpper(words[0])
	if (name == "CLUSTER" || name == "ACL") && len(words) > 1 {
		name += " " + strings.ToUpper(words[1])
		words = words[1:]
	}
	n.w.mu.Lock()
	hangs := n.hangs
	n.w.mu.Unlock()
	if hangs {
		return
	}
	reply, hook := n.answer(conn, name, words[1:])
	conn.WriteRaw(reply)
	if hook != nil {
		hook()
	}
}

// lineLocked returns the node's line of CLUSTER NODES. REQUIRES: the world's mutex held.
func (n *Node) lineLocked(myself bool) string {
	var flags []string
	if myself {
		flags = append(flags, "myself")
	}
	role, primary := "master", "-"
	if n.primary != nil {
		role, primary = "slave", n.primary.ID
	}
	flags = append(flags, role)
	switch {
	case n.failed:
		flags = append(flags, "fail")
	case n.suspect:
		flags = append(flags, "fail?")
	}
	_, port, err := net.SplitHostPort(n.Addr)
	if err != nil {
		n.w.t.Error(err)
	}
	line := fmt.Sprintf("%s %s@1%s %s %s 0 0 1 connected", n.ID, n.knownAsLocked(), port, strings.Join(flags, ","), primary)
	for _, r := range n.slots.Ranges() {
		line += " " + r.String()
	}
	if myself && n.open != "" {
		line += " " + n.open
	}
	return line + "\n"
}
