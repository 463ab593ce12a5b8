package consensus

import (
	"errors"
	"net"
	"path/filepath"
	"testing"
	"time"

	"github.com/redwingdb/redwing/internal/bus"
	"github.com/redwingdb/redwing/internal/topology"
)

// TestTwin: a copy of a node's files does not start while the node runs. If it could not know, because
// the node was frozen, the older process gives way.
func TestTwin(t *testing.T) {
	t.Parallel()
	nodes := cluster(t, 3)
	old := nodes[2]
	twin := &node{t: t, name: "twin", dir: filepath.Join(t.TempDir(), "copy")}
	eventually(t, 5*time.Second, "the view on disk", func() bool {
		s := old.c.stateCopy()
		v, err := loadView(old.dir, &s)
		return err == nil && v != nil && len(v.Nodes) == 3
	})
	copyDir(t, old.dir, twin.dir)
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	b, err := bus.New(bus.Options{Listener: ln})
	if err != nil {
		t.Fatal(err)
	}
	o := old.c.opt
	o.Dir, o.Run, o.Bus = twin.dir, NewRunID(), b
	node := old.c.opt.Node()
	node.Addr.BusPort = ln.Addr().(*net.TCPAddr).Port
	o.Node = func() topology.Node { return node }
	if _, err := Open(o); !errors.Is(err, ErrTwin) {
		t.Errorf("while the node runs: %v", err)
	}
	b.Close()

	node.Run = NewRunID()
	s := old.c.stateCopy()
	if _, err := nodes[0].c.Propose(within(t, 10*time.Second), topology.UpdateNode{
		Node: s.Node, Incarnation: s.Incarnation, Run: node.Run, Addr: node.Addr, Zone: node.Zone, Priority: node.Priority, Speaks: topology.Spoken(),
	}); err != nil {
		t.Fatal(err)
	}
	eventually(t, 10*time.Second, "the older process gives way", func() bool { return !old.serves() && !old.c.IsMember() })
	if n := nodes[0].c.View().Node(s.Node); n.Run != node.Run {
		t.Errorf("it has announced itself again: %+v", n)
	}
}
