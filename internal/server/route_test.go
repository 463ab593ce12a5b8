package server

import (
	"strings"
	"testing"

	"github.com/redwingdb/redwing/internal/command"
	"github.com/redwingdb/redwing/internal/slots"
	"github.com/redwingdb/redwing/internal/topology"
)

// twoShardView has slots 0-99 at shardA, 100-199 at shardB; 10 is migrating from A to
// B, 20 is migrating from A without a known peer.
func twoShardView() *topology.View {
	v := &topology.View{
		Nodes: []topology.Node{
			{ID: nodeA, Shard: shdA, Addr: topology.Addr{Host: "10.0.0.1", Port: 7001}},
			{ID: nodeB, Shard: shdB, Addr: topology.Addr{Host: "10.0.0.2", Port: 7002}},
			{ID: nodeC, Shard: shdA, Addr: topology.Addr{Host: "::3", Port: 7003}},
		},
		Shards: []topology.Shard{
			{ID: shdA, Term: 3, Watermark: topology.Watermark{Term: 3, Offset: 500}, Primary: nodeA, Replicas: []topology.NodeID{nodeC}, Slots: slots.SetOf(slots.Range{From: 0, To: 99}),
				Open: []topology.OpenSlot{{Slot: 10, State: topology.Migrating, Peer: nodeB}, {Slot: 20, State: topology.Migrating, Peer: topology.NodeID(strings.Repeat("d", 40))}}},
			{ID: shdB, Term: 4, Primary: nodeB, Slots: slots.SetOf(slots.Range{From: 100, To: 199}),
				Open: []topology.OpenSlot{{Slot: 10, State: topology.Importing, Peer: nodeA}}},
		},
		Moves: []topology.Move{{Job: "j", State: topology.MoveCommitted, Source: shdB, Target: shdA, Slots: slots.SetOf(slots.Range{From: 90, To: 99})}},
	}
	return v.Seal()
}

func TestRoute(t *testing.T) {
	const read, write = command.ReadOnly, command.Write
	keys := func(s ...slots.Slot) []KeySlot {
		var out []KeySlot
		for i, slot := range s {
			out = append(out, KeySlot{Arg: i, Slot: slot})
		}
		return out
	}
	v := twoShardView()
	for _, c := range []struct {
		name    string
		self    topology.NodeID
		flags   command.Flags
		keys    []KeySlot
		access  Access
		noLease bool
		present string // a digit a key: 1 it is here
		want    VerdictKind
		node    topology.NodeID
	}{
		{"no keys", nodeA, write, nil, Access{}, true, "", Serve, ""},
		{"mine", nodeA, write, keys(1), Access{}, false, "", Serve, ""},
		{"mine, several keys", nodeA, write, keys(1, 1, 1), Access{}, false, "", Serve, ""},
		{"mine, lease over", nodeA, write, keys(1), Access{}, true, "", DownLease, ""},
		{"mine, lease over, a read", nodeA, read, keys(1), Access{ReadOnly: true}, true, "", DownLease, ""},
		{"cross slot", nodeA, read, keys(1, 2), Access{}, false, "", CrossSlot, ""},
		{"cross slot before moved", nodeA, read, keys(101, 102), Access{}, false, "", CrossSlot, ""},
		{"unowned", nodeA, read, keys(5000), Access{}, false, "", DownUnowned, ""},
		{"elsewhere", nodeA, read, keys(100), Access{}, false, "", Moved, nodeB},
		{"elsewhere, without a lease", nodeA, read, keys(100), Access{}, true, "", Moved, nodeB},
		{"elsewhere, asking, not importing", nodeA, read, keys(100), Access{Asking: true}, false, "", Moved, nodeB},
		{"replica", nodeC, read, keys(1), Access{}, true, "", Moved, nodeA},
		{"replica, readonly read", nodeC, read, keys(1), Access{ReadOnly: true}, true, "", Serve, ""},
		{"replica, readonly, lags behind a move", nodeC, read, keys(90), Access{ReadOnly: true, Applied: 499}, true, "", Moved, nodeA},
		{"replica, readonly, has the move", nodeC, read, keys(90), Access{ReadOnly: true, Applied: 500}, true, "", Serve, ""},
		{"replica, readonly write", nodeC, write, keys(1), Access{ReadOnly: true}, true, "", Moved, nodeA},
		{"replica, readonly, EXEC that writes", nodeC, command.RunsQueue | write, keys(1), Access{ReadOnly: true}, true, "", Moved, nodeA},
		{"replica, readonly, other shard", nodeC, read, keys(100), Access{ReadOnly: true}, true, "", Moved, nodeB},
		{"primary, readonly, other shard", nodeB, read, keys(1), Access{ReadOnly: true}, false, "", Moved, nodeA},
		{"migrating, present", nodeA, write, keys(10), Access{}, false, "1", Serve, ""},
		{"migrating, absent", nodeA, write, keys(10), Access{}, false, "0", Ask, nodeB},
		{"migrating, all absent", nodeA, write, keys(10, 10), Access{}, false, "00", Ask, nodeB},
		{"migrating, some absent", nodeA, write, keys(10, 10), Access{}, false, "10", TryAgain, ""},
		{"migrating, not asked yet", nodeA, write, keys(10), Access{}, false, "", Serve, ""},
		{"migrating, peer unknown", nodeA, write, keys(20), Access{}, false, "0", Serve, ""},
		{"migrating, lease over", nodeA, write, keys(10), Access{}, true, "0", DownLease, ""},
		{"other slot of a shard with open slots", nodeA, write, keys(11), Access{}, false, "0", Serve, ""},
		{"importing, not asking", nodeB, write, keys(10), Access{}, false, "0", Moved, nodeA},
		{"importing, asking", nodeB, write, keys(10), Access{Asking: true}, false, "0", Serve, ""},
		{"importing, by the command", nodeB, write | command.Asking, keys(10), Access{}, false, "0", Serve, ""},
		{"importing, asking, several, all here", nodeB, write, keys(10, 10), Access{Asking: true}, false, "11", Serve, ""},
		{"importing, asking, several, some here", nodeB, write, keys(10, 10), Access{Asking: true}, false, "10", TryAgain, ""},
		{"importing, asking, lease over", nodeB, write, keys(10), Access{Asking: true}, true, "1", DownLease, ""},
		{"replica, readonly, migrating, present", nodeC, read, keys(10), Access{ReadOnly: true}, true, "1", Serve, ""},
		{"replica, readonly, migrating, absent", nodeC, read, keys(10), Access{ReadOnly: true}, true, "0", Ask, nodeB},
		{"replica, readonly, migrating, some absent", nodeC, read, keys(10, 10), Access{ReadOnly: true}, true, "10", TryAgain, ""},
		{"replica, migrating, a channel", nodeC, command.PubSub, keys(10), Access{ReadOnly: true}, true, "0", Serve, ""},
		{"replica, asking, migrating", nodeC, read, keys(10), Access{Asking: true}, true, "1", Moved, nodeA},
		{"stranger", topology.NodeID(strings.Repeat("e", 40)), read, keys(1), Access{ReadOnly: true}, true, "", Moved, nodeA},
	} {
		t.Run(c.name, func(t *testing.T) {
			until := int64(101)
			if c.noLease {
				until = 100 // over at 100
			}
			lease := Lease{100, func(shard topology.ShardID, term uint64) int64 {
				if shard == shdA && term != 3 || shard == shdB && term != 4 {
					t.Errorf("asked for the lease of %s at %d", shard, term)
				}
				return until
			}}
			var present func(int) bool
			if c.present != "" {
				present = func(i int) bool { return c.present[i] == '1' }
			}
			got := Route(&localView{v, c.self}, c.flags, c.keys, c.access, lease, present)
			var node topology.NodeID
			if got.Node != nil {
				node = got.Node.ID
			}
			if got.Kind != c.want || node != c.node {
				t.Errorf("%v at %q, want %v at %q", got.Kind, node, c.want, c.node)
			}
		})
	}
	moved := Verdict{Moved, 7, nil, v.Node(nodeC)}
	if got := moved.reply(hostOf, reach{}).Error(); got != "MOVED 7 ::3:7003" {
		t.Errorf("reply %q", got)
	}
	told := *moved.Node
	told.Addr.ClientIPv4, told.Addr.ClientTLSPort = "192.0.2.3", 8003
	moved.Node = &told
	for client, want := range map[reach]string{
		{}: "192.0.2.3:7003", {secure: true}: "192.0.2.3:8003", {ipv6: true}: "::3:7003", {secure: true, ipv6: true}: "::3:8003",
	} {
		if got := moved.reply(hostOf, client).Error(); got != "MOVED 7 "+want {
			t.Errorf("%+v gets %q, want %s", client, got, want)
		}
	}
}

// TestRouteAfterLeaving: a node that has left a cluster redirects clients for a while.
func TestRouteAfterLeaving(t *testing.T) {
	alone := topology.NewView()
	alone.Left, alone.LeftUntil = twoShardView(), 200
	alone.Seal()
	for _, c := range []struct {
		name string
		self topology.NodeID
		slot slots.Slot
		now  int64
		want VerdictKind
		node topology.NodeID
	}{
		{"owned by another", nodeC, 100, 199, Moved, nodeB},
		{"owned by this node when it left", nodeB, 100, 199, DownUnowned, ""},
		{"unowned in the old cluster", nodeC, 5000, 199, DownUnowned, ""},
		{"later", nodeC, 100, 200, DownUnowned, ""},
	} {
		got := Route(&localView{alone, c.self}, command.ReadOnly, []KeySlot{{Slot: c.slot}}, Access{}, Lease{Now: c.now}, nil)
		if got.Kind != c.want || got.Node != alone.Left.Node(c.node) {
			t.Errorf("%s: %v at %v, want %v at %q", c.name, got.Kind, got.Node, c.want, c.node)
		}
	}
}

func hostOf(n *topology.Node) string { return n.Addr.Host }
