package server

import (
	"strings"
	"sync/atomic"

	"github.com/redwingdb/redwing/internal/slots"
	"github.com/redwingdb/redwing/internal/topology"
)

var (
	nodeA = topology.NodeID(strings.Repeat("a", 40)) // primary of shardA
	nodeB = topology.NodeID(strings.Repeat("b", 40)) // primary of shardB
	nodeC = topology.NodeID(strings.Repeat("c", 40)) // replica of shardA
	shdA  = topology.ShardID(strings.Repeat("1", 40))
	shdB  = topology.ShardID(strings.Repeat("2", 40))
)

// oneShardView gives every slot to nodeA.
func oneShardView() *topology.View {
	v := &topology.View{
		Nodes:  []topology.Node{{ID: nodeA, Shard: shdA, Addr: topology.Addr{Host: "10.0.0.1", Port: 7001}}},
		Shards: []topology.Shard{{ID: shdA, Term: 3, Primary: nodeA, Slots: slots.All()}},
	}
	return v.Seal()
}

// splitView gives the slot of key "b" (3300) to nodeB, all others to nodeA.
func splitView() *topology.View {
	all := slots.All()
	all.Remove(slots.Of([]byte("b")))
	var one slots.Set
	one.Add(slots.Of([]byte("b")))
	v := &topology.View{
		Nodes: []topology.Node{
			{ID: nodeA, Shard: shdA, Addr: topology.Addr{Host: "10.0.0.1", Port: 7001}},
			{ID: nodeB, Shard: shdB, Addr: topology.Addr{Host: "10.0.0.2", Port: 7002}},
		},
		Shards: []topology.Shard{
			{ID: shdA, Term: 3, Primary: nodeA, Slots: all},
			{ID: shdB, Term: 4, Primary: nodeB, Slots: one},
		},
	}
	return v.Seal()
}

// fakeCluster is a cluster that tests change as they go.
type fakeCluster struct {
	view      atomic.Pointer[topology.View]
	lease     atomic.Int64
	hold      atomic.Int32
	undecided atomic.Bool
	staged    atomic.Bool // the hold is that of staged slots, which HeldAny leaves out
	holdWakes chan func()
	// leaseBy is until when a missing lease may come, 0: it will not.
	leaseBy    atomic.Int64
	leaseWakes chan func()
	handedOver atomic.Bool
	pulling    bool
	pulled     func()
}

func newFakeCluster(v *topology.View) *fakeCluster {
	f := &fakeCluster{holdWakes: make(chan func(), 8), leaseWakes: make(chan func(), 8)}
	f.view.Store(v)
	f.lease.Store(1 << 62)
	return f
}

func (f *fakeCluster) View() *topology.View                      { return f.view.Load() }
func (f *fakeCluster) Self() topology.NodeID                     { return nodeA }
func (f *fakeCluster) LeaseUntil(topology.ShardID, uint64) int64 { return f.lease.Load() }
func (f *fakeCluster) HandedOver(topology.ShardID, uint64) bool  { return f.handedOver.Load() }
func (f *fakeCluster) AwaitLease(_ topology.ShardID, _ uint64, wake func()) int64 {
	until := f.leaseBy.Load()
	if until != 0 && wake != nil {
		f.leaseWakes <- wake
	}
	return until
}
func (f *fakeCluster) Held(slots.Slot) slots.Hold          { return slots.Hold(f.hold.Load()) }
func (f *fakeCluster) Undecided(slots.Slot) bool           { return f.undecided.Load() }
func (f *fakeCluster) AwaitHold(_ slots.Slot, wake func()) { f.holdWakes <- wake }
func (f *fakeCluster) HeldAny() slots.Hold {
	if f.staged.Load() {
		return slots.HoldNone
	}
	return slots.Hold(f.hold.Load())
}
func (f *fakeCluster) Unattached() (slots.Slot, bool)   { return 0, f.staged.Load() }
func (f *fakeCluster) AwaitAny(wake func())             { f.holdWakes <- wake }
func (f *fakeCluster) Endpoint(n *topology.Node) string { return hostOf(n) }
func (f *fakeCluster) Freshen(wake func()) bool {
	f.pulled = wake
	return f.pulling
}

type fakeReplica struct{ replica, stale func() bool }

func (f fakeReplica) IsReplica() bool { return f.replica() }
func (f fakeReplica) LinkUp() bool    { return !f.stale() }
func (f fakeReplica) Primary() string { return "10.0.0.1:6379" }
