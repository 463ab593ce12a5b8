package server

import (
	"testing"
	"time"

	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/command"
	"github.com/redwingdb/redwing/internal/resp"
	"github.com/redwingdb/redwing/internal/slots"
	"github.com/redwingdb/redwing/internal/topology"
)

func TestClusterSession(t *testing.T) {
	f := newFakeCluster(splitView())
	h := newHarness(t, func(o *Options) { o.Cluster = f })
	c := h.client()
	c.do("set a 1|get a|get b|mget a b|mget {a}1 {a}2", "+OK|$1|1|-MOVED 3300 10.0.0.2:7002|-CROSSSLOT Keys in request don't hash to the same slot|*2|$-1|$-1")
	c.do("select 0|select 1|plainonly", "+OK|+OK|-ERR PLAINONLY is not allowed in cluster mode")
	c.do("readonly|get b|readwrite|asking|get b", "+OK|-MOVED 3300 10.0.0.2:7002|+OK|+OK|-MOVED 3300 10.0.0.2:7002")
	c.do("multi|get b|get a|exec", "+OK|-MOVED 3300 10.0.0.2:7002|+QUEUED|-EXECABORT Transaction discarded because of previous errors.")
	c.do("multi|set {a}1 1|set {x}1 1|exec|exec", "+OK|+QUEUED|+QUEUED|-CROSSSLOT Keys in request don't hash to the same slot|-ERR EXEC without MULTI")
	c.do("multi|set {a}1 1|set {a}2 2|exec", "+OK|+QUEUED|+QUEUED|*2|+OK|+OK")
	c.do("multi|set {a}1 1", "+OK|+QUEUED")
	f.lease.Store(0)
	c.do("exec|get a|set a 1|ping", "-CLUSTERDOWN The cluster is down|-CLUSTERDOWN The cluster is down|-CLUSTERDOWN The cluster is down|+PONG")
}

// TestLeaseEndsDuringRun checks that the reply of a command becomes an error if the lease ends while
// it runs.
func TestLeaseEndsDuringRun(t *testing.T) {
	f := newFakeCluster(oneShardView())
	end := func(name string, flags command.Flags) command.Spec {
		return command.Spec{Name: name, Arity: 2, Flags: flags, Keys: command.Key(command.KeyRO), Run: func(c *command.Ctx) error {
			f.lease.Store(1)
			c.Out.Simple("secret")
			return nil
		}}
	}
	h := newHarness(t, func(o *Options) { o.Cluster = f }, end("endread", command.ReadOnly), end("endwrite", command.Write))
	c := h.client()
	c.do("endread a", "-CLUSTERDOWN The cluster is down")
	f.lease.Store(1 << 62)
	c.do("endwrite a|ping", "-UNCERTAIN The write ran, but this node's lease ended before it could be confirmed|+PONG")
	f.lease.Store(1 << 62)
	c.do("multi|get a|endwrite a|exec", "+OK|+QUEUED|+QUEUED|-UNCERTAIN The write ran, but this node's lease ended before it could be confirmed")
	f.lease.Store(1 << 62)
	c.do("multi|get a|endread a|exec", "+OK|+QUEUED|+QUEUED|-CLUSTERDOWN The cluster is down")

	// While the lease may come back, the reply to a write waits for it. Later replies follow.
	f.lease.Store(1 << 62)
	f.leaseBy.Store(clock.Mono() + int64(time.Minute))
	c.feed("endwrite a\r\nping\r\n")
	c.expect("")
	(<-f.leaseWakes)() // the View has changed, nothing else
	c.wake()
	c.expect("")
	f.lease.Store(1 << 62)
	(<-f.leaseWakes)()
	c.wake()
	c.expect("+secret|+PONG")
	c.feed("endwrite a\r\nping\r\n")
	c.expect("")
	f.leaseBy.Store(0) // another node has become the primary
	(<-f.leaseWakes)()
	c.wake()
	c.expect("-UNCERTAIN The write ran, but this node's lease ended before it could be confirmed|+PONG")
}

// TestLeaseToCome checks that during a failover commands wait for its end: a lease of this node, or a
// View with another primary. If neither comes they are refused.
func TestLeaseToCome(t *testing.T) {
	f := newFakeCluster(oneShardView())
	h := newHarness(t, func(o *Options) { o.Cluster = f })
	c := h.client()
	begin := func(in string) {
		t.Helper()
		f.lease.Store(0)
		f.leaseBy.Store(clock.Mono() + int64(time.Minute))
		c.feed(in)
		c.expect("")
	}
	begin("set a 1\r\nget a\r\n")
	f.lease.Store(1 << 62)
	(<-f.leaseWakes)()
	c.settle()
	c.expect("+OK|$1|1")

	begin("get a\r\nset a 2\r\n")
	f.leaseBy.Store(1)
	(<-f.leaseWakes)()
	c.settle()
	c.expect("-CLUSTERDOWN The cluster is down|-CLUSTERDOWN The cluster is down")

	for len(f.leaseWakes) > 0 {
		<-f.leaseWakes
	}
	begin("get a\r\n")
	v := splitView()
	v.Shards[0].Slots, v.Shards[1].Slots = slots.Set{}, slots.All()
	f.view.Store(v.Seal())
	(<-f.leaseWakes)()
	c.settle()
	c.expect("-MOVED 15495 10.0.0.2:7002")
}

// TestHandedOverDuringRun checks that a write that ran before the shard was handed over is confirmed:
// the next primary has it.
func TestHandedOverDuringRun(t *testing.T) {
	f := newFakeCluster(oneShardView())
	handOver := func(name string, flags command.Flags) command.Spec {
		return command.Spec{Name: name, Arity: 2, Flags: flags, Keys: command.Key(command.KeyRO), Run: func(c *command.Ctx) error {
			f.handedOver.Store(true)
			f.lease.Store(0)
			v := splitView()
			v.Shards[0].Slots, v.Shards[1].Slots = slots.Set{}, slots.All()
			f.view.Store(v.Seal())
			c.Out.Simple("done")
			return nil
		}}
	}
	h := newHarness(t, func(o *Options) { o.Cluster = f }, handOver("lastread", command.ReadOnly), handOver("lastwrite", command.Write))
	for in, want := range map[string]string{
		"lastwrite a":                   "+done",
		"lastread a":                    "-MOVED 15495 10.0.0.2:7002",
		"multi|get a|lastwrite a|exec":  "+OK|+QUEUED|+QUEUED|*2|$-1|+done",
		"multi|get a|lastread a|exec":   "+OK|+QUEUED|+QUEUED|-MOVED 15495 10.0.0.2:7002",
		"multi|lastread a|exec|discard": "+OK|+QUEUED|-MOVED 15495 10.0.0.2:7002|-ERR DISCARD without MULTI",
	} {
		f.view.Store(oneShardView())
		f.lease.Store(1 << 62)
		h.client().do(in, want)
	}
}

func TestHeldSlot(t *testing.T) {
	f := newFakeCluster(oneShardView())
	h := newHarness(t, func(o *Options) { o.Cluster = f })
	c := h.client()
	f.hold.Store(int32(slots.HoldWrites))
	c.feed("get a\r\nset a 1\r\nget a\r\n")
	c.expect("$-1")
	f.hold.Store(int32(slots.HoldAll))
	(<-f.holdWakes)()
	c.wake()
	c.expect("")
	// The slot leaves while the commands wait.
	v := splitView()
	v.Shards[0].Slots, v.Shards[1].Slots = slots.Set{}, slots.All()
	f.view.Store(v.Seal())
	f.hold.Store(int32(slots.HoldNone))
	(<-f.holdWakes)()
	c.settle()
	c.expect("-MOVED 15495 10.0.0.2:7002|-MOVED 15495 10.0.0.2:7002")
}

// A primary may own slots whose keys are still staged. Nothing runs on them before they are attached.
func TestUnattachedSlot(t *testing.T) {
	keyless := func(name string, flags command.Flags) command.Spec {
		return command.Spec{Name: name, Arity: 1, Flags: flags, Shards: command.ShardsNone, Run: func(c *command.Ctx) error {
			c.Out.OK()
			return nil
		}}
	}
	for _, tc := range []struct{ in, before, after string }{
		{"incr a\r\n", "", ":1"},
		{"multi\r\nincr a\r\nexec\r\n", "+OK|+QUEUED", "*1|:1"},
		{"multi\r\nget a\r\nexec\r\n", "+OK|+QUEUED", "*1|$-1"},
		{"multi\r\nreadall\r\nexec\r\n", "+OK|+QUEUED", "*1|+OK"},
		{"ping\r\nreadall\r\n", "+PONG", "+OK"},
		{"writeall\r\n", "", "+OK"},
	} {
		f := newFakeCluster(oneShardView())
		c := newHarness(t, func(o *Options) { o.Cluster = f }, keyless("readall", command.ReadOnly), keyless("writeall", command.Write)).client()
		f.hold.Store(int32(slots.HoldAll))
		f.staged.Store(true)
		c.feed(tc.in)
		c.expect(tc.before)
		if len(f.holdWakes) == 0 {
			t.Fatalf("%q does not wait", tc.in)
		}
		f.hold.Store(int32(slots.HoldNone))
		f.staged.Store(false)
		(<-f.holdWakes)()
		c.settle()
		c.expect(tc.after)
	}
}

// A transaction with a command that waits for other nodes runs its commands one by one. A slot may be held, or
// leave, between them.
func TestSlotMovesDuringOffLoopTransaction(t *testing.T) {
	for want, change := range map[string]func(*fakeCluster){
		":1":                           func(*fakeCluster) {},
		"-" + resp.ErrTryAgain.Error(): func(f *fakeCluster) { f.hold.Store(int32(slots.HoldWrites)) },
		"-MOVED 3300 10.0.0.2:7002":    func(f *fakeCluster) { f.view.Store(splitView()) },
	} {
		f := newFakeCluster(oneShardView())
		wait := command.Spec{Name: "meanwhile", Arity: 1, Flags: command.OffLoop, Shards: command.ShardsNone, Run: func(c *command.Ctx) error {
			change(f)
			c.Out.OK()
			return nil
		}}
		c := newHarness(t, func(o *Options) { o.Cluster = f }, wait).client()
		c.feed("multi\r\nmeanwhile\r\nincr b\r\nexec\r\n")
		c.settle()
		c.expect("+OK|+QUEUED|+QUEUED|*2|+OK|" + want)
	}
}

// The new owner may not know yet that it owns the slot. It would send the client back.
func TestClientsWaitForNewOwner(t *testing.T) {
	f := newFakeCluster(splitView())
	h := newHarness(t, func(o *Options) { o.Cluster = f })
	c := h.client()
	f.undecided.Store(true)
	c.feed("get b\r\n")
	c.expect("")
	f.undecided.Store(false)
	(<-f.holdWakes)()
	c.settle()
	c.expect("-MOVED 3300 10.0.0.2:7002")
}

func TestFreshenBeforeMoved(t *testing.T) {
	f := newFakeCluster(splitView())
	f.pulling = true
	h := newHarness(t, func(o *Options) { o.Cluster = f })
	c := h.client()
	c.feed("get b\r\n")
	c.expect("")
	f.view.Store(oneShardView())
	f.pulled()
	c.settle()
	c.expect("$-1")
	f.view.Store(splitView())
	c.feed("get b\r\n")
	f.pulled() // nothing newer came
	c.settle()
	c.expect("-MOVED 3300 10.0.0.2:7002")
}

// TestOpenSlotSession checks commands on a half-moved slot: their keys are looked up under the lock.
func TestOpenSlotSession(t *testing.T) {
	v := splitView()
	slot := slots.Of([]byte("{a}"))
	v.Shards[0].Open = []topology.OpenSlot{{Slot: slot, State: topology.Migrating, Peer: nodeB}}
	f := newFakeCluster(oneShardView())
	h := newHarness(t, func(o *Options) { o.Cluster = f })
	c := h.client()
	c.do("set {a}1 x", "+OK")
	f.view.Store(v.Seal())
	c.do("get {a}1|get {a}2|mget {a}1 {a}2|mget {a}2 {a}3", "$1|x|-ASK 15495 10.0.0.2:7002|-TRYAGAIN Multiple keys request during rehashing of slot|-ASK 15495 10.0.0.2:7002")
	c.do("multi|get {a}1|get {a}2|exec|exec", "+OK|+QUEUED|+QUEUED|-TRYAGAIN Multiple keys request during rehashing of slot|-ERR EXEC without MULTI")
}

// TestMigrateFromImportingSide checks that MIGRATE works on both sides of a half-moved slot, and that
// the next command is not treated as after ASKING.
func TestMigrateFromImportingSide(t *testing.T) {
	v := splitView()
	f := newFakeCluster(v)
	h := newHarness(t, func(o *Options) { o.Cluster = f }, command.Spec{
		Name: "migrate", Arity: 2, Flags: command.Write, Keys: command.Key(command.KeyRW | command.KeyDelete),
		Run: func(c *command.Ctx) error { c.Out.OK(); return nil },
	})
	c := h.client()
	c.do("migrate b", "-MOVED 3300 10.0.0.2:7002")
	v = splitView()
	v.Shards[0].Open = []topology.OpenSlot{{Slot: 3300, State: topology.Importing, Peer: nodeB}}
	f.view.Store(v.Seal())
	c.do("migrate b|get b", "+OK|-MOVED 3300 10.0.0.2:7002")
}
