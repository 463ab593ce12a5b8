package node

import (
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redwingdb/redwing/internal/disk"
	"github.com/redwingdb/redwing/internal/redistest"
	"github.com/redwingdb/redwing/internal/slots"
	"github.com/redwingdb/redwing/internal/topology"
)

// withEachCLI runs a test with redis-cli, and with those of later servers where they are.
func withEachCLI(t *testing.T, test func(t *testing.T, path string)) {
	for _, tool := range []string{"redis-cli", "redis-cli-8", "valkey-cli"} {
		t.Run(tool, func(t *testing.T) {
			if tool == "redis-cli" {
				test(t, redistest.Lookup(t, tool))
			} else {
				test(t, redistest.Peer(t, tool))
			}
		})
	}
}

// TestReshardByKeys: "redis-cli --cluster reshard", and those of later servers, move slots
// with their keys by SETSLOT and MIGRATE.
func TestReshardByKeys(t *testing.T) {
	withEachCLI(t, func(t *testing.T, path string) {
		to, from := twoShards(t, 16378)
		key := func(i int) string { return "{" + keyFrom(16378) + "}" + strconv.Itoa(i) }
		for i := range 30 {
			from.awaitReply("SET "+key(i)+" "+strconv.Itoa(i), "+OK")
		}
		source, target := from.n.cluster.Self(), to.n.cluster.Self()
		out, err := exec.Command(path, "--cluster", "reshard", "127.0.0.1:"+strconv.Itoa(to.port), "--cluster-yes",
			"--cluster-from", string(source), "--cluster-to", string(target), "--cluster-slots", "6").CombinedOutput()
		if err != nil {
			t.Errorf("%v: %s", err, out)
		}
		v := to.n.cluster.View()
		if s := v.ShardOf(target); s.Slots.Len() != 16384 || len(s.Open)+len(v.ShardOf(source).Open) > 0 {
			t.Errorf("the target has %d slots, open are %v and %v", s.Slots.Len(), s.Open, v.ShardOf(source).Open)
		}
		for i := range 30 {
			to.is(strconv.Itoa(i), "GET", key(i))
		}
		from.end()
		to.end()
	})
}

// TestSetSlotRedirectsOnce: the old owner sends no client to the new one before that knows of it. It would
// send the client back, and clients give up after a few redirections.
func TestSetSlotRedirectsOnce(t *testing.T) {
	const first = slots.Count - 50
	from, to := twoShards(t, slots.Count-1) // the voter applies each entry first
	target := to.n.cluster.Self()
	admin, client := from.dial(), from.dial()
	for slot := slots.Slot(first); slot < slots.Count-1; slot++ {
		key := keyIn(slot)
		from.awaitReply("EXISTS "+key, ":0")
		given, began := make(chan string), time.Now()
		go func() { given <- admin.Do("CLUSTER", "SETSLOT", strconv.Itoa(int(slot)), "NODE", string(target)) }()
		for !strings.HasPrefix(client.Do("EXISTS", key), "-MOVED") {
			if time.Since(began) > time.Minute {
				t.Fatalf("slot %d: no client is redirected", slot)
			}
		}
		// It waits for half a second at most.
		if to.n.cluster.View().Owner(slot).Primary != target && time.Since(began) < 500*time.Millisecond {
			t.Errorf("slot %d: a client was redirected too early", slot)
		}
		if got := <-given; got != "OK" {
			t.Fatal(got)
		}
	}
	to.end()
	from.end()
}

// keyIn returns a key of a slot.
func keyIn(slot slots.Slot) string {
	for i := 0; ; i++ {
		if key := strconv.Itoa(i); slots.Of([]byte(key)) == slot {
			return key
		}
	}
}

// TestSetSlotFormsCluster: SETSLOT NODE assigns slots, as ADDSLOTS does.
func TestSetSlotFormsCluster(t *testing.T) {
	s := serve(t, disk.OS{}, t.TempDir(), "--cluster-enabled", "yes").up()
	for _, slot := range []string{"1", "2"} {
		s.is("OK", "CLUSTER", "SETSLOT", slot, "NODE", string(s.n.cluster.Self()))
	}
	if got := s.do("CLUSTER", "NODES"); !strings.HasSuffix(got, " 1-2\n") {
		t.Error(got)
	}
	s.end()
}

// TestImportSlots: the new owner of slots asks for them, as with Redis 8.4, and CLUSTERSCAN finds each
// key where it is.
func TestImportSlots(t *testing.T) {
	to, from := twoShards(t, 8192)
	a, b := keyFrom(16378), keyFrom(8192)
	from.awaitReply("SET "+a+" 1", "+OK")
	from.is("OK", "SET", b, "1")
	slot := strconv.Itoa(int(slots.Of([]byte(a))))
	job := to.do("CLUSTER", "MIGRATION", "IMPORT", slot, slot)
	to.awaitView("that the slot has come", func(v *topology.View) bool { return v.Move(job) != nil && !v.Move(job).IsOpen() })
	to.is("1", "GET", a)
	for _, n := range []*served{to, from} {
		if got := n.do("CLUSTER", "MIGRATION", "STATUS", "ID", job); !strings.Contains(got, "state\ncompleted") {
			t.Error(got)
		}
	}
	cursor, keys := "0", ""
	for calls := 0; calls == 0 || cursor != "0"; calls++ {
		got := from.do("CLUSTERSCAN", cursor)
		if strings.HasPrefix(got, "-MOVED ") {
			got = to.do("CLUSTERSCAN", cursor)
		}
		cursor, got, _ = strings.Cut(got, "\n")
		if keys += got + " "; calls > 100 {
			t.Fatalf("cursor %q after %d calls", cursor, calls)
		}
	}
	if !strings.Contains(keys, a+" ") || !strings.Contains(keys, b+" ") {
		t.Errorf("%q, want %s and %s", keys, a, b)
	}
	to.is("OK", "CLUSTER", "FLUSHSLOT", slot)
	to.is("0", "EXISTS", a)
	if got := to.do("CLUSTER", "LINKS"); !strings.Contains(got, string(from.n.cluster.Self())) {
		t.Error(got)
	}
	from.end()
	to.end()
}

// TestHalfMovedSlot: between SETSLOT and SETSLOT NODE each key is where it was last seen, and
// the owner keeps the slot until its last key has left.
func TestHalfMovedSlot(t *testing.T) {
	to, from := twoShards(t, 16378)
	source, target := string(from.n.cluster.Self()), string(to.n.cluster.Self())
	a := keyFrom(16378)
	b := "{" + a + "}b"
	slot := strconv.Itoa(int(slots.Of([]byte(a))))
	for _, key := range []string{a, b} {
		from.awaitReply("SET "+key+" 1", "+OK")
	}
	to.is("OK", "CLUSTER", "SETSLOT", slot, "IMPORTING", source)
	from.is("OK", "CLUSTER", "SETSLOT", slot, "MIGRATING", target)
	migrate := func(want, key string) {
		t.Helper()
		from.is(want, "MIGRATE", "127.0.0.1", strconv.Itoa(to.port), key, "0", "5000")
	}
	migrate("OK", a)
	migrate("NOKEY", a)
	from.is("-ASK "+slot+" 127.0.0.1:"+strconv.Itoa(to.port), "GET", a)
	from.is("-TRYAGAIN Multiple keys request during rehashing of slot", "MGET", a, b)
	from.is("1", "GET", b)
	to.is("OK", "CLUSTER", "SETSLOT", slot, "NODE", target)
	from.is("-ERR Can't assign hashslot "+slot+" to a different node while I still hold keys for this hash slot.",
		"CLUSTER", "SETSLOT", slot, "NODE", target)
	migrate("OK", b)
	from.is("OK", "CLUSTER", "SETSLOT", slot, "NODE", target)
	to.is("2", "EXISTS", a, b)
	from.end()
	to.end()
}

// TestFixHalfMovedSlot: where a move by keys has stopped, "redis-cli --cluster fix" brings the
// keys together, on the owner of the slot or on the node that has more of them.
func TestFixHalfMovedSlot(t *testing.T) {
	withEachCLI(t, func(t *testing.T, path string) {
		to, from := twoShards(t, 16378)
		tag := keyFrom(16378)
		slot := slots.Of([]byte(tag))
		key := func(i int) string { return "{" + tag + "}" + strconv.Itoa(i) }
		for i := range 5 {
			from.awaitReply("SET "+key(i)+" "+strconv.Itoa(i), "+OK")
		}
		for _, moved := range []int{1, 4} {
			source, target := from.n.cluster.Self(), to.n.cluster.Self()
			to.is("OK", "CLUSTER", "SETSLOT", strconv.Itoa(int(slot)), "IMPORTING", string(source))
			from.is("OK", "CLUSTER", "SETSLOT", strconv.Itoa(int(slot)), "MIGRATING", string(target))
			for i := range moved {
				from.is("OK", "MIGRATE", "127.0.0.1", strconv.Itoa(to.port), key(i), "0", "5000")
			}
			out, err := exec.Command(path, "--cluster", "fix", "127.0.0.1:"+strconv.Itoa(to.port)).CombinedOutput()
			if err != nil {
				t.Errorf("%v: %s", err, out)
			}
			owner, v := from, to.n.cluster.View()
			if moved == 4 {
				owner = to
			}
			if s := v.Owner(slot); s == nil || s.Primary != owner.n.cluster.Self() || len(v.ShardOf(source).Open)+len(v.ShardOf(target).Open) > 0 {
				t.Errorf("%d keys had moved, the owner is %+v: %s", moved, s, out)
			}
			for i := range 5 {
				owner.is(strconv.Itoa(i), "GET", key(i))
			}
		}
		from.end()
		to.end()
	})
}

// TestScriptsOnHalfMovedSlot: the declared keys of a script decide where it runs, as those of a command
// do. Undeclared keys must be on the node, and a script has written nothing when it is sent elsewhere.
func TestScriptsOnHalfMovedSlot(t *testing.T) {
	to, from := twoShards(t, 16378)
	source, target := string(from.n.cluster.Self()), string(to.n.cluster.Self())
	a := keyFrom(16378)
	b, lower := "{"+a+"}b", keyFrom(0)
	slot := strconv.Itoa(int(slots.Of([]byte(a))))
	const incr, incrBoth = "return redis.call('incr',KEYS[1])", "return redis.call('incr',KEYS[1])+redis.call('incr',KEYS[2])"
	const undeclared = "return redis.call('incr',ARGV[1])"
	for _, key := range []string{a, b} {
		from.awaitReply("SET "+key+" 1", "+OK")
	}
	address := " 127.0.0.1:" + strconv.Itoa(to.port)
	to.is("OK", "CLUSTER", "SETSLOT", slot, "IMPORTING", source)
	from.is("OK", "CLUSTER", "SETSLOT", slot, "MIGRATING", target)
	from.is("OK", "MIGRATE", "127.0.0.1", strconv.Itoa(to.port), a, "0", "5000")
	elsewhere := func(on *served, script string, args ...string) {
		t.Helper()
		got := on.do(append([]string{"EVAL", script}, args...)...)
		if !strings.HasPrefix(got, "-ERR Script attempted to access a non local key in a cluster node script: ") {
			t.Errorf("%s %q: %s", script, args, got)
		}
	}
	from.is("-ASK "+slot+address, "EVAL", incr, "1", a)
	from.is("2", "EVAL", incr, "1", b)
	from.is("-TRYAGAIN Multiple keys request during rehashing of slot", "EVAL", incrBoth, "2", a, b)
	elsewhere(from, undeclared, "0", a)
	from.is("3", "EVAL", undeclared, "0", b)
	elsewhere(to, undeclared, "0", a)
	asking := to.dial()
	defer asking.Close()
	asking.Do("ASKING")
	if got := asking.Do("EVAL", incr, "1", a); got != "2" {
		t.Errorf("after ASKING: %s", got)
	}
	from.is("OK", "MIGRATE", "127.0.0.1", strconv.Itoa(to.port), b, "0", "5000")
	to.is("OK", "CLUSTER", "SETSLOT", slot, "NODE", target)
	from.is("OK", "CLUSTER", "SETSLOT", slot, "NODE", target)
	from.is("-MOVED "+slot+address, "EVAL", incr, "1", a)
	elsewhere(from, undeclared, "0", a)
	to.is("7", "EVAL", incrBoth, "2", a, b)

	// Several slots of one node.
	to.is("2", "EVAL", "redis.call('set',ARGV[1],'1') return redis.call('incr',ARGV[1])", "1", a, lower)
	to.is("2", "EVAL", "#!lua flags=allow-cross-slot-keys\nredis.call('set',ARGV[1],'1') redis.call('get',KEYS[1]) return redis.call('incr',ARGV[1])", "1", a, lower)
	to.is("-CROSSSLOT Keys in request don't hash to the same slot", "EVAL", incrBoth, "2", a, lower)
	to.is("-ERR Can not run script on cluster, 'no-cluster' flag is set.", "EVAL", "#!lua flags=no-cluster\nreturn 1", "0")
	from.end()
	to.end()
}
