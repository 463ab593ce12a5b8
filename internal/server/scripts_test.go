package server

import (
	"bytes"
	"strings"
	"testing"

	"github.com/redwingdb/redwing/internal/command"
	"github.com/redwingdb/redwing/internal/engine"
	"github.com/redwingdb/redwing/internal/resp"
	"github.com/redwingdb/redwing/internal/scripting"
	"github.com/redwingdb/redwing/internal/slots"
	"github.com/redwingdb/redwing/internal/topology"
)

// newScriptHarness has the script commands, too.
func newScriptHarness(t testing.TB, change func(*Options), more ...command.Spec) *harness {
	var h *harness
	var runtime *scripting.Runtime
	table := func() *command.Table { return h.srv.o.Table }
	h = newHarness(t, func(o *Options) {
		if change != nil {
			change(o)
		}
		runtime = scripting.New(scripting.Options{Keyspace: o.Keyspace, Table: table, Cluster: o.Cluster != nil})
		t.Cleanup(runtime.Close)
		o.Conditions.Busy = func(m engine.ShardMask) *resp.Error { return runtime.Busy(m) }
		var err error
		if o.Table, err = command.NewTable(Specs(), testCommands(), runtime.Specs(), more); err != nil {
			t.Fatal(err)
		}
	})
	return h
}

// BenchmarkScript runs a script with a GET and a SET, 16 requests at a time.
func BenchmarkScript(b *testing.B) {
	h := newScriptHarness(b, nil)
	c := h.client()
	c.feed(string(encode("script", "load", "local v=redis.call('get',KEYS[1]) redis.call('set',KEYS[1],ARGV[1]) return v")))
	sha := bytes.Split([]byte(c.sent()), []byte("\r\n"))[1]
	request := bytes.Repeat(encode("evalsha", string(sha), "1", "key:000000012345", "value"), 16)
	b.ReportAllocs()
	for i := 0; i < b.N; i += 16 {
		c.f.mu.Lock()
		c.s.Feed(request)
		c.s.Sent(len(c.s.Sendable()))
		c.f.mu.Unlock()
	}
}

// evalReply runs a script and returns its reply. \n in the script is a line end.
func (c *testClient) evalReply(script string, words ...string) string {
	c.t.Helper()
	c.feed(string(encode(append([]string{"eval", strings.ReplaceAll(script, `\n`, "\n")}, words...)...)))
	c.settle()
	reply, _, _ := strings.Cut(c.sent(), " script: ")
	return strings.TrimSuffix(reply, "\r\n")
}

// TestScriptsInCluster checks which keys a script may use where this node has all slots but that of b.
func TestScriptsInCluster(t *testing.T) {
	cl := newFakeCluster(splitView())
	h := newScriptHarness(t, func(o *Options) { o.Cluster = cl })
	c := h.client()
	for _, x := range []struct{ script, keys, want string }{
		{"return redis.call('set',KEYS[1],'v')", "1 a", "+OK"},
		{"return redis.call('set',KEYS[1],'v')", "1 b", "-MOVED 3300 10.0.0.2:7002"},
		{"return redis.call('set',KEYS[1],'v')", "2 a c", "-CROSSSLOT Keys in request don't hash to the same slot"},
		{"return redis.call('set','a','v')", "0", "+OK"},
		{"return redis.call('set','b','v')", "0", "-ERR Script attempted to access a non local key in a cluster node"},
		{"redis.call('set','a','v') return redis.call('get','b')", "1 a", "-ERR Script attempted to access a non local key in a cluster node"},
		{"redis.call('set','a','v') return redis.call('set','c','v')", "0", "+OK"},
		{"redis.call('set','a','v') return redis.call('set','c','v')", "1 a", "+OK"},
		{"return redis.call('mget','a','c')", "0", "-ERR Script attempted to access keys that do not hash to the same slot"},
		{`#!lua\nredis.call('set','a','v') return redis.call('set','c','v')`, "0", "-ERR Script attempted to access keys that do not hash to the same slot"},
		{`#!lua\nredis.call('set','a','v') return redis.call('set','c','v')`, "1 a", "-ERR Script attempted to access keys that do not hash to the same slot"},
		{`#!lua flags=allow-cross-slot-keys\nredis.call('set','a','v') return redis.call('set','c','v')`, "0", "+OK"},
		{`#!lua flags=no-cluster\nreturn 1`, "0", "-ERR Can not run script on cluster, 'no-cluster' flag is set."},
	} {
		if got := c.evalReply(x.script, strings.Fields(x.keys)...); got != x.want {
			t.Errorf("%s, %s: %s, want %s", x.script, x.keys, got, x.want)
		}
	}

	// A lease that ends during the run leaves it open whether the write counts. A run that has only
	// read begins again.
	cl.lease.Store(0)
	if got := c.evalReply("return redis.call('set','a','v')", "0"); got != "-ERR Script attempted to execute a command while the cluster is down" {
		t.Error(got)
	}
	cl.lease.Store(1 << 62)

	// Scripts wait for a slot that is about to move, also without keys: they may use any.
	for _, keys := range []string{"1 a", "0"} {
		cl.hold.Store(int32(slots.HoldWrites))
		c.feed(string(encode(append([]string{"eval", "return redis.call('incr','a')"}, strings.Fields(keys)...)...)))
		if got := c.sent(); got != "" {
			t.Errorf("%s during a hold: %q", keys, got)
		}
		cl.hold.Store(int32(slots.HoldNone))
		(<-cl.holdWakes)()
		c.settle()
		if got := c.sent(); !strings.HasPrefix(got, ":") {
			t.Errorf("%s after a hold: %q", keys, got)
		}
	}
}

// TestScriptOutlastsClusterChanges changes the cluster between two writes of a script.
func TestScriptOutlastsClusterChanges(t *testing.T) {
	for name, change := range map[string]func(*fakeCluster){
		"hold":          func(cl *fakeCluster) { cl.hold.Store(int32(slots.HoldWrites)) },
		"back-pressure": func(cl *fakeCluster) { cl.hold.Store(int32(slots.HoldThrottled)) },
		"lease":         func(cl *fakeCluster) { cl.lease.Store(0) },
		"view":          func(cl *fakeCluster) { cl.view.Store(splitView()) },
	} {
		cl := newFakeCluster(oneShardView())
		h := newScriptHarness(t, func(o *Options) { o.Cluster = cl }, command.Spec{
			Name: "change", Arity: 1, Shards: command.ShardsNone,
			Run: func(c *command.Ctx) error { change(cl); c.Out.OK(); return nil },
		})
		cl.handedOver.Store(true) // which confirms writes without a lease
		if got := h.client().evalReply("redis.call('incr',KEYS[1]) redis.call('change') return redis.call('incr','b')", "1", "a"); got != ":1" {
			t.Errorf("%s: %s", name, got)
		}
	}
}

// TestScriptsInHalfMovedSlot checks that a script runs as a whole or not at all while the keys of its slot
// may be on two nodes.
func TestScriptsInHalfMovedSlot(t *testing.T) {
	cl := newFakeCluster(splitView())
	h := newScriptHarness(t, func(o *Options) { o.Cluster = cl })
	c := h.client()
	c.evalReply("redis.call('set','a','1')", "0")
	open := func(key string, state topology.OpenState) {
		v := splitView()
		v.Shards[0].Open = []topology.OpenSlot{{Slot: slots.Of([]byte(key)), State: state, Peer: nodeB}}
		cl.view.Store(v)
	}
	expect := func(script, key, want string) {
		t.Helper()
		if got := c.evalReply(script, "1", key); got != want {
			t.Errorf("%s: %s, want %s", script, got, want)
		}
	}
	tryAgain := "-" + resp.ErrTryAgain.Error()
	open("a", topology.Migrating)
	expect("redis.call('del',KEYS[1]) return redis.call('incr',KEYS[1])", "a", ":1")
	expect("redis.call('incr',KEYS[1]) return redis.call('incr','{a}other')", "a", tryAgain)
	expect("return redis.call('get','a')", "a", "$1\r\n1")
	expect("redis.call('incr',KEYS[1]) return redis.call('incr','{c}other')", "c", ":1")

	open("b", topology.Importing)
	for script, want := range map[string]string{"return redis.call('get','b')": "$-1", "return redis.call('get','{b}other')": "-" + errNestedElsewhere.Error()} {
		c.feed(string(encode("asking")))
		c.sent()
		expect(script, "b", want)
	}
}

// TestScriptConditions checks scripts on a node that refuses writes.
func TestScriptConditions(t *testing.T) {
	var replica, stale, over, few bool
	h := newScriptHarness(t, func(o *Options) {
		o.Replica = fakeReplica{func() bool { return replica }, func() bool { return stale }}
		o.Conditions.OverMemory = func() bool { return over }
		o.Conditions.FewReplicas = func() bool { return few }
	})
	c := h.client()
	const write, read = "return redis.call('set','a','v')", "return redis.call('get','a')"
	expect := func(script, want string) {
		t.Helper()
		if got := c.evalReply(script, "0"); got != want {
			t.Errorf("%s: %s, want %s", script, got, want)
		}
	}
	oom, readonly, none := "-"+resp.ErrOOM.Error(), "-"+resp.ErrReadOnly.Error(), "-"+resp.ErrNoReplicas.Error()
	over = true
	expect(write, oom)
	expect(read, "$-1")
	expect(`#!lua\nreturn 1`, oom)
	expect(`#!lua flags=allow-oom\n`+write, "+OK")
	expect("redis.call('del','a') "+write, "+OK") // what has begun to write goes on
	over, few = false, true
	expect(write, none)
	expect(`#!lua\nreturn 1`, none)
	expect(read, "$1\r\nv")
	few, replica = false, true
	expect(write, readonly)
	expect("redis.pcall('del','a') "+write, readonly) // a write that was refused opens no door
	expect(`#!lua\nreturn 1`, readonly)
	expect(`#!lua flags=no-writes\n`+read, "$1\r\nv")
	stale = true
	h.srv.o.Settings.ServeStale.Store(false)
	expect(read, "-"+resp.ErrMasterDown.Error())
	expect(`#!lua flags=allow-stale,no-writes\n`+read, "-ERR Can not execute the command on a stale replica")
}
