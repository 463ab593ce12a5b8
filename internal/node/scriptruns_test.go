package node

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

func startForScripts(t *testing.T, args ...string) (*running, int) {
	port := freePort(t)
	return start(t, append([]string{"--port", strconv.Itoa(port), "--dir", t.TempDir()}, args...)...), port
}

func errorOf(reply any) string {
	m, _ := reply.(map[string]any)
	s, _ := m["error"].(string)
	return s
}

// eventually waits until f returns true.
func eventually(t *testing.T, what string, f func() bool) {
	t.Helper()
	for end := time.Now().Add(20 * time.Second); !f(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("not in time: " + what)
		}
	}
}

// TestLongScripts checks that a script without an end holds up only those who need its keys, and that
// it can be killed unless it has written.
func TestLongScripts(t *testing.T) {
	r, port := startForScripts(t, "--busy-reply-threshold", "100")
	defer r.end()
	for _, loop := range []string{
		"while true do end",
		"while true do pcall(function() while true do end end) end",
		"coroutine.wrap(function() while true do end end)()",
		"while true do redis.call('get',KEYS[1]) end",
		"table.sort({3,2,1}, function() while true do end end)",
		"string.rep('a',30):find(string.rep('a*',30)..'b')",
		"setmetatable({},{__index=function() while true do end end}).x()",
	} {
		runner, other := dialScripts(t, port), dialScripts(t, port)
		runner.send("eval", loop, "1", "k")
		if got := other.do("ping"); got == nil {
			t.Fatalf("%s: no PONG", loop)
		}
		eventually(t, loop+": BUSY", func() bool { return strings.HasPrefix(errorOf(other.do("set", "k", "1")), "BUSY ") })
		eventually(t, loop+": kill", func() bool { return errorOf(other.do("script", "kill")) == "" })
		if got := errorOf(runner.reply()); !strings.HasPrefix(got, "ERR Script killed by user with SCRIPT KILL... script: ") {
			t.Errorf("%s: %q", loop, got)
		}
		if got := errorOf(other.do("set", "k", "1")); got != "" {
			t.Errorf("%s: SET after it: %s", loop, got)
		}
	}
	c := dialScripts(t, port)
	if got := errorOf(c.do("script", "kill")); got != "NOTBUSY No scripts in execution right now." {
		t.Error(got)
	}
	c.send("eval", "redis.call('set',KEYS[1],'v') while true do end", "1", "k")
	other := dialScripts(t, port)
	eventually(t, "UNKILLABLE", func() bool { return strings.HasPrefix(errorOf(other.do("script", "kill")), "UNKILLABLE") })
}

// TestDeclaredKeysLockOnlyTheirShards checks that a long script holds up only those who need its keys, from
// its first run on.
func TestDeclaredKeysLockOnlyTheirShards(t *testing.T) {
	r, port := startForScripts(t, "--busy-reply-threshold", "100")
	defer r.end()
	runner, other := dialScripts(t, port), dialScripts(t, port)
	runner.send("eval", "while redis.call('get',KEYS[1]) ~= '1' do end redis.call('set',KEYS[1],'2') return 'end'", "1", "k")
	eventually(t, "BUSY", func() bool { return strings.HasPrefix(errorOf(other.do("set", "k", "0")), "BUSY ") })
	served := 0
	for i := range 100 {
		if errorOf(other.do("set", fmt.Sprint("other", i), "v")) == "" {
			served++
		}
	}
	if served < 50 {
		t.Errorf("%d of 100 keys could be written", served)
	}
	other.do("script", "kill")
	runner.reply()
}

// TestUndeclaredKeyInCallback checks that a script can use a key that it has not declared for the first time
// after a write, in a callback.
func TestUndeclaredKeyInCallback(t *testing.T) {
	r, port := startForScripts(t)
	defer r.end()
	c := dialScripts(t, port)
	const script = "redis.call('incr',KEYS[1]) string.gsub(ARGV[1],'%d+',function(key) redis.call('incr',key) end) return redis.call('get',KEYS[1])"
	for i, keys := range []string{"", "", "1 2 3 4 5 6 7 8 9", "1 2 3 4 5 6 7 8 9"} {
		if got := c.do("eval", script, "1", "k", keys); got != strconv.Itoa(i+1) {
			t.Errorf("run %d: %v", i, got)
		}
	}
	if got := c.do("get", "9"); got != "2" {
		t.Errorf("key 9 is %v", got)
	}
	c.mustRun("set", "k", "1") // nothing is left locked
}

// TestKillBeforeBusy checks that SCRIPT KILL does not wait for busy-reply-threshold.
func TestKillBeforeBusy(t *testing.T) {
	r, port := startForScripts(t, "--busy-reply-threshold", "3600000")
	defer r.end()
	runner, other := dialScripts(t, port), dialScripts(t, port)
	runner.send("eval", "while true do end", "0")
	eventually(t, "kill", func() bool { return errorOf(other.do("script", "kill")) == "" })
	if got := errorOf(runner.reply()); !strings.HasPrefix(got, "ERR Script killed by user") {
		t.Error(got)
	}
}

// TestLongCallbackAfterWrite checks that a script leaves its event loop from within a Go function, also
// after a write.
func TestLongCallbackAfterWrite(t *testing.T) {
	for _, forever := range []string{
		"table.sort({3,2,1}, function() while true do end end)",
		"string.rep('a',30):find(string.rep('a*',30)..'b')",
	} {
		r, port := startForScripts(t, "--busy-reply-threshold", "20", "--io-threads", "1")
		runner, other := dialScripts(t, port), dialScripts(t, port)
		runner.send("eval", "redis.call('set',KEYS[1],'v') "+forever, "1", "k")
		eventually(t, forever, func() bool { return strings.HasPrefix(errorOf(other.do("script", "kill")), "UNKILLABLE") })
		r.end()
	}
}

// TestSlowCommandInCallback checks that a run goes on in the middle of a callback after a command that
// is too long for an event loop.
func TestSlowCommandInCallback(t *testing.T) {
	r, port := startForScripts(t)
	defer r.end()
	c := dialScripts(t, port)
	c.mustRun("eval", "for i=1,20000 do redis.call('sadd',KEYS[1],i) end", "1", "s")
	const script = "redis.call('incr',KEYS[2]) return (string.gsub('a b','%a',function() return #redis.call('smembers',KEYS[1]) end))"
	if got := c.do("eval", script, "2", "s", "n"); got != "20000 20000" || c.do("get", "n") != "1" {
		t.Errorf("%v, after %v runs", got, c.do("get", "n"))
	}
}

// TestScriptsNeverStopHalfway lets several clients at once pop the name of a list, work for a while, and push
// to that list. An earlier run has used only its declared keys.
func TestScriptsNeverStopHalfway(t *testing.T) {
	r, port := startForScripts(t)
	defer r.end()
	const body = "local j=redis.call('lpop',KEYS[1]) if j then for i=1,2e6 do end %s end return 1"
	const push = "redis.call('rpush',j,'job')"
	c := dialScripts(t, port)
	for i, x := range []struct {
		push     string
		function bool
		inMulti  bool
	}{
		{push: push},
		{push: push, inMulti: true},
		{push: push, function: true},
		{push: "string.gsub('x','x',function() " + push + " end)"},
		{push: "redis.call('dbsize') " + push},
		{push: "KEYS[1]=j redis.call('rpush',KEYS[1],'job')"},
	} {
		runners := make([]*scriptClient, 4)
		requests := make([][]string, len(runners))
		for n := range runners {
			script, queue := fmt.Sprintf(body, x.push)+" -- "+strconv.Itoa(i), fmt.Sprint("queue", n)
			runners[n], requests[n] = dialScripts(t, port), []string{"eval", script, "1", queue}
			if x.function {
				name := fmt.Sprint("f", n)
				c.mustRun("function", "load", fmt.Sprintf("#!lua name=%s\nredis.register_function('%[1]s',function(KEYS) %s\nend)", name, script))
				requests[n] = []string{"fcall", name, "1", queue}
			}
			c.mustRun(requests[n]...)
			c.mustRun("rpush", queue, fmt.Sprint("jobs", n))
		}
		var wg sync.WaitGroup
		for n, runner := range runners {
			wg.Go(func() {
				if !x.inMulti {
					runner.mustRun(requests[n]...)
					return
				}
				runner.do("multi")
				runner.do(requests[n]...)
				runner.mustRun("exec")
			})
		}
		wg.Wait()
		for n := range runners {
			if got := c.do("lpop", fmt.Sprint("jobs", n)); got != "job" {
				t.Errorf("%+v: job %d is lost", x, n)
			}
		}
	}
}

// TestScriptLoadedInMulti runs a script that is unknown when EXEC takes its shards.
func TestScriptLoadedInMulti(t *testing.T) {
	r, port := startForScripts(t)
	defer r.end()
	c := dialScripts(t, port)
	const script = "return redis.call('incr',KEYS[1])"
	name := c.do("script", "load", script).(string)
	c.do("script", "flush")
	c.do("multi")
	c.do("script", "load", script)
	c.do("evalsha", name, "1", "k")
	c.mustRun("exec")
}

// TestScriptsAndOwners runs scripts with declared and undeclared keys, long ones and transactions side by
// side. Each moves an amount between keys, so that the sum stays.
func TestScriptsAndOwners(t *testing.T) {
	r, port := startForScripts(t)
	defer r.end()
	const keys, clients, turns = 20, 6, 60
	c := dialScripts(t, port)
	for i := range keys {
		c.do("set", fmt.Sprint("k", i), "1000")
	}
	const move = "redis.call('decrby',%s,%s) %s redis.call('incrby',%s,%s) return 1 -- %d"
	var wg sync.WaitGroup
	for n := range clients {
		conn := dialScripts(t, port)
		wg.Go(func() {
			for i := range turns {
				a, b := fmt.Sprint("k", (n*7+i)%keys), fmt.Sprint("k", (n*3+i*5+1)%keys)
				wait := ""
				if i%10 == 0 {
					wait = "local x=0 for i=1,500000 do x=x+i end"
				}
				kind := i % 5
				switch kind {
				case 0: // declared
					s := fmt.Sprintf(move, "KEYS[1]", "ARGV[1]", wait, "KEYS[2]", "ARGV[1]", i%8)
					conn.mustRun("eval", s, "2", a, b, "5")
				case 1: // undeclared, of a script that is new
					s := fmt.Sprintf(move, "ARGV[1]", "5", wait, "ARGV[2]", "5", n*turns+i)
					conn.mustRun("eval", s, "0", a, b)
				case 2: // one of them, so that it is missed after a write
					s := fmt.Sprintf(move, "KEYS[1]", "5", wait, "ARGV[1]", "5", 0)
					conn.mustRun("eval", s, "1", a, b)
				case 4: // declared, of a new script that is long before it writes
					conn.mustRun("eval", fmt.Sprintf("local x=0 for i=1,500000 do x=x+i end "+move, "KEYS[1]", "5", "", "KEYS[2]", "5", n*turns+i), "2", a, b)
				case 3:
					conn.do("multi")
					conn.do("eval", fmt.Sprintf(move, "KEYS[1]", "5", wait, "ARGV[1]", "5", i%16), "1", a, b)
					conn.do("incr", "n")
					conn.mustRun("exec")
				}
			}
		})
	}
	wg.Wait()
	sum := 0.0
	for i := range keys {
		n, _ := strconv.Atoi(c.do("get", fmt.Sprint("k", i)).(string))
		sum += float64(n)
	}
	if sum != 1000*keys {
		t.Errorf("sum %v", sum)
	}
}

func (c *scriptClient) mustRun(words ...string) {
	reply := c.do(words...)
	if e := errorOf(reply); e != "" {
		c.t.Errorf("%q: %s", words, e)
	}
	if list, ok := reply.([]any); ok {
		for _, r := range list {
			if e := errorOf(r); e != "" {
				c.t.Errorf("%q: %s", words, e)
			}
		}
	}
}

// TestScriptEffects checks that the append-only file gets the effects of a script, together.
func TestScriptEffects(t *testing.T) {
	dir := t.TempDir()
	port := freePort(t)
	args := []string{"--port", strconv.Itoa(port), "--dir", dir, "--appendonly", "yes"}
	r := start(t, args...)
	c := dialScripts(t, port)
	c.do("eval", "redis.call('set',KEYS[1],'1') redis.call('select',3) redis.call('incr','n') redis.call('spop','none') redis.call('lpush','l',math.random(),2) return redis.call('incr',KEYS[1])", "1", "k")
	c.do("eval", "redis.call('set','before','1') error('x')", "0")
	if got := c.do("dbsize"); got != 2.0 {
		t.Errorf("database 0 has %v keys", got)
	}
	c.do("select", "3")
	list := c.do("lrange", "l", "0", "-1")
	r.end()
	files, _ := filepath.Glob(filepath.Join(dir, "appendonlydir", "*.incr.aof"))
	var log string
	for _, f := range files {
		b, _ := os.ReadFile(f)
		log += string(b)
	}
	words := strings.ToLower(strings.Join(strings.FieldsFunc(log, func(r rune) bool { return r == '\r' || r == '\n' }), " "))
	if strings.Contains(words, "eval") || strings.Count(words, "multi") != 1 || strings.Count(words, "exec") != 1 {
		t.Errorf("the file has %s", words)
	}
	r = start(t, args...)
	defer r.end()
	c = dialScripts(t, port)
	eventually(t, "loaded", func() bool { return !strings.HasPrefix(errorOf(c.do("get", "k")), "LOADING") })
	if got := c.do("get", "k"); got != "1" { // the script has counted in database 3
		t.Errorf("k is %v", got)
	}
	if c.do("get", "before") != "1" {
		t.Error("the write before the error is missing")
	}
	c.do("select", "3")
	if got := c.do("lrange", "l", "0", "-1"); fmt.Sprint(got) != fmt.Sprint(list) || c.do("get", "n") != "1" {
		t.Errorf("%v after the restart, %v before", got, list)
	}
}

// TestScriptServesBlockedClients checks that a client that waits for a key gets what a script pushes, also
// from a key that the script has not declared, and after the whole script.
func TestScriptServesBlockedClients(t *testing.T) {
	r, port := startForScripts(t)
	defer r.end()
	c := dialScripts(t, port)
	for range 3 {
		for _, keys := range [][]string{{"1", "l"}, {"0"}} {
			blocked := dialScripts(t, port)
			blocked.send("blpop", "l", "0")
			eventually(t, "blocked", func() bool { return strings.Contains(fmt.Sprint(c.do("info", "clients")), "blocked_clients:1") })
			c.mustRun(append([]string{"eval", "redis.call('rpush','l','a') redis.call('lpush','l','b') return redis.call('llen','l')"}, keys...)...)
			if got := fmt.Sprint(blocked.reply()); got != "[l b]" {
				t.Error(got)
			}
			c.do("del", "l")
		}
	}
}

// TestShutdownAwaitsScript checks that a shutdown saves no half of a script that is not busy.
func TestShutdownAwaitsScript(t *testing.T) {
	port := freePort(t)
	args := []string{"--port", strconv.Itoa(port), "--dir", t.TempDir(), "--appendonly", "yes", "--busy-reply-threshold", "0"}
	r := start(t, args...)
	runner, other := dialScripts(t, port), dialScripts(t, port)
	runner.send("eval", `local function now() local t = redis.call('time') return t[1] + t[2]/1e6 end
		redis.call('set',KEYS[1],'half')
		local began = now() while now() < began + 0.5 do end
		redis.call('set',KEYS[1],'whole')`, "1", "k")
	eventually(t, "the first write", func() bool { return strings.Contains(fmt.Sprint(other.do("info", "keyspace")), "keys=1") })
	r.end()
	r = start(t, args...)
	defer r.end()
	c := dialScripts(t, port)
	eventually(t, "loaded", func() bool { return errorOf(c.do("get", "k")) == "" })
	if got := c.do("get", "k"); got != "whole" {
		t.Errorf("k is %v", got)
	}
}

// TestShutdownEndsScripts checks that a script without an end does not keep a node from ending.
func TestShutdownEndsScripts(t *testing.T) {
	r, port := startForScripts(t, "--busy-reply-threshold", "200")
	c := dialScripts(t, port)
	c.send("eval", "redis.call('set','k','v') while true do end", "0")
	time.Sleep(50 * time.Millisecond)
	r.end()
}

// TestLongStringsInScripts checks that a script can build no string that a client could not send.
func TestLongStringsInScripts(t *testing.T) {
	r, port := startForScripts(t, "--proto-max-bulk-len", "1mb")
	defer r.end()
	c := dialScripts(t, port)
	const script = "return #string.rep('x',ARGV[1])"
	if got := c.do("eval", script, "0", "1048576"); got != 1048576.0 {
		t.Errorf("1 MB: %v", got)
	}
	if got := errorOf(c.do("eval", script, "0", "1048577")); !strings.Contains(got, "string too long") {
		t.Errorf("more: %q", got)
	}
	c.do("config", "set", "proto-max-bulk-len", "2mb")
	if got := c.do("eval", script, "0", "1048577"); got != 1048577.0 {
		t.Errorf("after CONFIG SET: %v", got)
	}
}

// TestKillIsFast measures how long a script goes on after SCRIPT KILL, whatever it does.
func TestKillIsFast(t *testing.T) {
	runs := 15
	if testing.Short() {
		runs = 1
	}
	r, port := startForScripts(t)
	defer r.end()
	other := dialScripts(t, port)
	for _, s := range []string{
		"while true do end",
		"local function f() return f() end f()",
		"while true do pcall(function() while true do end end) end",
		"while true do coroutine.wrap(function() pcall(coroutine.yield) while true do end end)() end",
		"while true do ('aaa'):gsub('a', function() while true do end end) end",
		"while true do redis.call('get', KEYS[1]) end",
		"while true do string.rep('x', 1e8) end",
		"local s = string.rep('x', 1e8) while true do s:upper() s:reverse() end",
		"local s = string.rep('a', 1e7) while true do s:find('.-b') s:gsub('a', 'b') end",
		"('a'):rep(30000):find(('a*'):rep(20) .. 'b')",
		"local t = {} for i = 1, 1e6 do t[i] = i * 7919 % 1000003 end while true do table.sort(t) table.sort(t, function(a, b) return a > b end) end",
		"local t = {} for i = 1, 1e6 do t[i] = 'some text' end while true do table.concat(t, ',') end",
		"local t = {} for i = 1, 1e6 do t[i] = {i, 'some text'} end while true do cjson.decode(cjson.encode(t)) end",
		"local t = {} for i = 1, 1e6 do t[i] = {i, 'some text'} end while true do cmsgpack.unpack(cmsgpack.pack(t)) end",
		"local s = string.rep('x', 1e8) while true do redis.sha1hex(s) end",
		"local s = string.rep('x = 1 ', 1e6) while true do loadstring(s) end",
		"local t = {} while true do table.insert(t, 1, 1) end",
		"local t = {} for i = 1, 1e6 do t[i] = i end while true do for k in pairs(t) do t[k] = k end end",
	} {
		took := make([]time.Duration, runs)
		for i := range took {
			runner := dialScripts(t, port)
			runner.send("eval", s, "1", "k")
			time.Sleep(time.Duration(20+i*17%300) * time.Millisecond) // to meet it in any of its parts
			var at time.Time
			eventually(t, "kill", func() bool {
				at = time.Now()
				return errorOf(other.do("script", "kill")) == ""
			})
			if got := errorOf(runner.reply()); !strings.HasPrefix(got, "ERR Script killed by user") {
				t.Fatalf("%s: %q", s, got)
			}
			took[i] = time.Since(at)
			runner.nc.Close()
		}
		slices.Sort(took)
		t.Logf("p50 %8v, longest %8v: %s", took[runs/2].Round(10*time.Microsecond), took[runs-1].Round(10*time.Microsecond), s)
		if took[runs/2] > time.Second { // some milliseconds, if the machine is not busy
			t.Errorf("%s goes on for %v", s, took[runs/2])
		}
	}
}

// TestFullSyncDuringScript gives a replica new data while a script reads the old ones. The script sees no
// others, and can still be killed.
func TestFullSyncDuringScript(t *testing.T) {
	p, primaryPort := startForScripts(t)
	defer p.end()
	r, port := startForScripts(t, "--replica-read-only", "no", "--busy-reply-threshold", "100")
	defer r.end()
	dialScripts(t, primaryPort).do("set", "k", "new")
	runner, other := dialScripts(t, port), dialScripts(t, port)
	other.do("set", "k", "old")
	runner.send("eval", "repeat local v = redis.call('get', KEYS[1]) until v ~= 'old' return v", "1", "k")
	eventually(t, "BUSY", func() bool { return strings.HasPrefix(errorOf(other.do("set", "k", "old")), "BUSY ") })
	if got := errorOf(other.do("replicaof", "127.0.0.1", strconv.Itoa(primaryPort))); got != "" {
		t.Fatal(got)
	}
	eventually(t, "the sync", func() bool {
		info, _ := dialScripts(t, primaryPort).do("info", "replication").(string)
		return strings.Contains(info, "connected_slaves:1")
	})
	eventually(t, "the kill", func() bool { return errorOf(other.do("script", "kill")) == "" })
	if got := errorOf(runner.reply()); !strings.HasPrefix(got, "ERR Script killed by user") {
		t.Errorf("the script ended with %q", got)
	}
	eventually(t, "the new data", func() bool { return other.do("get", "k") == "new" })
}

// TestWriteEndsAfterDemotion makes a primary a replica while it runs a script that has written. Its link must not
// be up while it has that write.
func TestWriteEndsAfterDemotion(t *testing.T) {
	a, oldPort := startForScripts(t, "--repl-ping-replica-period", "3600", "--repl-diskless-sync-delay", "0")
	defer a.end()
	b, newPort := startForScripts(t, "--repl-ping-replica-period", "3600", "--repl-diskless-sync-delay", "0",
		"--replicaof", "127.0.0.1", strconv.Itoa(oldPort))
	defer b.end()
	runner, old, successor := dialScripts(t, oldPort), dialScripts(t, oldPort), dialScripts(t, newPort)
	has := func(c *scriptClient, text string) func() bool {
		return func() bool { return strings.Contains(fmt.Sprint(c.do("info")), text) }
	}
	eventually(t, "the link", has(successor, "master_link_status:up"))
	old.mustRun("set", "other", "v")
	eventually(t, "the first write", has(successor, "keys=1"))
	runner.send("eval", "redis.call('set',KEYS[1],'lost') repeat until redis.call('info','clients'):find('connected_clients:3')", "1", "k")
	eventually(t, "the script's write", has(old, "keys=2"))
	successor.mustRun("replicaof", "no", "one")
	old.mustRun("replicaof", "127.0.0.1", strconv.Itoa(newPort))
	eventually(t, "PSYNC", has(successor, "connected_slaves:1"))
	dialScripts(t, oldPort) // ends the script
	runner.reply()
	eventually(t, "the new link", has(old, "master_link_status:up"))
	if got := old.do("get", "k"); got != nil {
		t.Errorf("the link is up, and k is %v", got)
	}
}
