package consensus

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redwingdb/redwing/internal/bus"
	"github.com/redwingdb/redwing/internal/slots"
	"github.com/redwingdb/redwing/internal/topology"
)

// speaking makes a node a build with this range of versions.
func speaking(oldest, newest topology.Version) func(*Options) {
	return func(o *Options) { o.speaks = topology.Versions{Min: oldest, Max: newest} }
}

// replaceBuild restarts the node as another build, and waits until the cluster knows the new run.
func (n *node) replaceBuild(build func(*Options)) {
	n.shutdown()
	n.opt = build
	n.boot(n.addr)
	eventually(n.t.(*testing.T), time.Minute, "the new run is announced", func() bool { return n.c.View().Node(n.id()).Run == n.c.opt.Run })
}

// refusesToOpen returns the error with which a build refuses the folder of a node that has ended.
func (n *node) refusesToOpen(build func(*Options)) error {
	n.t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		n.t.Fatal(err)
	}
	b, err := bus.New(bus.Options{Listener: ln})
	if err != nil {
		n.t.Fatal(err)
	}
	defer b.Close()
	o := Options{Dir: n.dir, Run: NewRunID(), Bus: b, Node: func() topology.Node { return topology.Node{} }}
	build(&o)
	c, err := Open(o)
	if err == nil {
		c.Close()
		n.t.Fatal("the folder was opened")
	}
	return err
}

func TestRaiseVersion(t *testing.T) {
	old, upgraded := speaking(1, 1), speaking(1, 2)
	nodes := cluster(t, 2, old)
	raise := func() error { return nodes[0].c.RaiseVersion(within(t, time.Minute), topology.Version2) }
	nodes[0].replaceBuild(upgraded)
	if err := raise(); !errors.Is(err, topology.ErrVersion) {
		t.Fatalf("with an old member: %v", err)
	}
	nodes[1].replaceBuild(upgraded)
	nodes[1].replaceBuild(old) // all have run the new build, and there is still a way back
	nodes[1].replaceBuild(upgraded)
	if err := raise(); err != nil {
		t.Fatal(err)
	}
	eventually(t, time.Minute, "the version is stored", func() bool { return nodes[1].c.stateCopy().Version == topology.Version2 })

	outsider := start(t, "outsider", old)
	for _, meet := range [][2]*node{{outsider, nodes[0]}, {nodes[0], outsider}} {
		if err := meet[0].c.Meet(within(t, time.Minute), meet[1].addr); !errors.Is(err, topology.ErrVersion) {
			t.Errorf("%s meets %s: %v", meet[0].name, meet[1].name, err)
		}
	}
	nodes[1].shutdown()
	if err := nodes[1].refusesToOpen(old); !errors.Is(err, topology.ErrVersion) {
		t.Errorf("an old build on the folder: %v", err)
	}
}

// A node that was a cluster of its own has the version of the cluster that it joins, in its folder too.
func TestJoinOlderCluster(t *testing.T) {
	nodes := cluster(t, 2, speaking(1, 1))
	n := start(t, "new")
	if err := errors.Join(n.c.Form(within(t, time.Minute), slots.Set{}), n.c.Meet(within(t, time.Minute), nodes[0].addr)); err != nil {
		t.Fatal(err)
	}
	n.replaceBuild(speaking(1, 1))
	if err := start(t, "future", speaking(2, 3)).c.Meet(within(t, time.Minute), nodes[0].addr); !errors.Is(err, topology.ErrVersion) {
		t.Errorf("a build without version 1: %v", err)
	}
}

func TestBuildFromBeforeVersion1IsRefused(t *testing.T) {
	nodes := cluster(t, 2, speaking(1, 1))
	voter, n := nodes[0], nodes[1]
	voter.bus.HandleOpen(openInfo, answering(func(from bus.Peer, q infoCall) (infoReply, error) {
		r, err := voter.c.onInfo(from, q)
		r.Users = false
		return r, err
	}))
	if err := start(t, "new").c.Meet(within(t, time.Minute), voter.addr); !errors.Is(err, topology.ErrVersion) {
		t.Errorf("meet: %v", err)
	}
	n.shutdown()
	if err := os.Remove(filepath.Join(n.dir, stateCopy)); err != nil {
		t.Fatal(err)
	}
	if err := n.refusesToOpen(speaking(1, 2)); !strings.Contains(err.Error(), "before protocol version 1") {
		t.Errorf("start: %v", err)
	}
	if _, err := os.Stat(filepath.Join(n.dir, stateCopy)); err == nil {
		t.Error("the folder was changed")
	}
}
