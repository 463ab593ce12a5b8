package scripting

import (
	"crypto/sha1"
	"encoding/binary"
	"fmt"
	"math"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redwingdb/redwing/internal/command"
	"github.com/redwingdb/redwing/internal/command/commandtest"
	"github.com/redwingdb/redwing/internal/commands"
	"github.com/redwingdb/redwing/internal/commands/keys"
	"github.com/redwingdb/redwing/internal/engine"
	"github.com/redwingdb/redwing/internal/lua"
	"github.com/redwingdb/redwing/internal/resp"
)

// newRunner runs scripts as a stream of commands does: without a client.
func newRunner(t testing.TB) (*commandtest.Runner, *Runtime) { return newRunnerWith(t, Options{}) }

func newRunnerWith(t testing.TB, o Options) (*commandtest.Runner, *Runtime) {
	t.Helper()
	ks, err := engine.New(engine.Options{Seed: 1})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(ks.Close)
	var r *commandtest.Runner
	o.Keyspace, o.Table = ks, func() *command.Table { return r.Table }
	runtime := New(o)
	r = commandtest.NewRunner(t, 0, append(commands.OnKeys(keys.Deps{}), runtime.Specs())...)
	return r, runtime
}

func TestScriptCommands(t *testing.T) {
	r, runtime := newRunner(t)
	const sha = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db" // return 1
	const noScript = "-NOSCRIPT No matching script. Please use EVAL."
	for _, x := range []struct{ request, want string }{
		{"evalsha " + sha + " 0", noScript},
		{"evalsha x 0", noScript},
		{"script exists " + sha, "*1|:0"},
		{"eval return_1 x", "-ERR value is not an integer or out of range"},
		{"eval return_1 -1", "-ERR Number of keys can't be negative"},
		{"eval return_1 2 a", "-ERR Number of keys can't be greater than number of args"},
		{"script load return_1", "$40|" + sha},
		{"evalsha " + strings.ToUpper(sha) + " 0", ":1"},
		{"evalsha_ro " + sha + " 0", ":1"},
		{"script exists " + sha + " x", "*2|:1|:0"},
		{"script show " + sha, "$8|return 1"},
		{"script load =", "-ERR Error compiling script (new function): user_script:1: unexpected symbol near '='"},
		{"script flush now", "-ERR SCRIPT FLUSH only support SYNC|ASYNC option"},
		{"script kill", "-NOTBUSY No scripts in execution right now."},
		{"eval_ro return_redis.call('get','a') 0", "$-1"},
		{"eval_ro return_redis.pcall('set','a','b') 0", "-ERR Write commands are not allowed from read-only scripts."},
		{"eval_ro #!lua\nreturn_1 0", "-ERR Can not execute a script with write flag using *_ro command."},
		{"eval return_redis.call('lpush',KEYS[1],ARGV[1],ARGV[2]) 1 l a b", ":2"},
		{"script flush async", "+OK"},
		{"script exists " + sha, "*1|:0"},
	} {
		words := strings.Split(x.request, " ")
		for i := range words {
			words[i] = strings.ReplaceAll(words[i], "_1", " 1")
			words[i] = strings.ReplaceAll(words[i], "return_", "return ")
		}
		got := strings.TrimSuffix(strings.ReplaceAll(string(r.Do(words...)), "\r\n", "|"), "|")
		if got != x.want {
			t.Errorf("%s: %s, want %s", x.request, got, x.want)
		}
	}
	if u := runtime.Usage(); u.Scripts != 0 || u.CacheBytes != 0 {
		t.Errorf("after FLUSH %+v", u)
	}
}

// TestBadArgumentFirst makes the first command of a machine one that has no buffer for its second
// argument.
func TestBadArgumentFirst(t *testing.T) {
	r, _ := newRunner(t)
	const want = "-ERR Lua redis lib command arguments must be strings or integers script: "
	if got := string(r.Do("eval", "return redis.call('get',KEYS[1])", "0")); !strings.HasPrefix(got, want) {
		t.Errorf("reply %q", got)
	}
}

// TestNoMemoryForArguments runs a script whose arguments alone are too much.
func TestNoMemoryForArguments(t *testing.T) {
	r, _ := newRunnerWith(t, Options{Memory: func(int) int { return 1 }})
	if got := string(r.Do("eval", "return #('x'):rep(64e6)", "0")); !strings.Contains(got, "not enough memory") {
		t.Fatalf("a script that needs 64 MB: %q", got)
	}
	r.Do("function", "load", "#!lua name=l\nredis.register_function('f', function(keys, args) return #args end)")
	for _, request := range [][]string{{"eval", "return #ARGV", "0"}, {"fcall", "f", "0"}} {
		if got := string(r.Do(append(request, make([]string, 100_000)...)...)); got != "-ERR not enough memory for the script's arguments\r\n" {
			t.Errorf("%s: %.80q", request[0], got)
		}
		if got := string(r.Do(append(request, "a")...)); got != ":1\r\n" {
			t.Errorf("%s with one argument after that: %.80q", request[0], got)
		}
	}
}

// TestKillLongReply ends a script whose reply would take minutes: a few tables that contain each other.
func TestKillLongReply(t *testing.T) {
	r, runtime := newRunner(t)
	replied := make(chan string)
	go func() {
		replied <- string(r.Do("eval", "local t = setmetatable({}, {}) for i = 1, 60 do t = {map = {[t] = t}} end return t", "0"))
	}()
	for {
		var out resp.Writer
		c := command.Ctx{Out: &out}
		_ = runtime.kill(&c, false) // an error until it is off the loop
		select {
		case got := <-replied:
			if !strings.HasPrefix(got, "-ERR Script killed by user with SCRIPT KILL... script: ") {
				t.Errorf("reply %.100q", got)
			}
			return
		case <-time.After(time.Millisecond):
		}
	}
}

// TestSharedTablesAreReadonly looks at every table that a script finds before it has made any: scripts of
// other users find the same ones.
func TestSharedTablesAreReadonly(t *testing.T) {
	_, runtime := newRunner(t)
	script, err := lua.Compile("return getmetatable('')", "@user_script")
	if err != nil {
		t.Fatal(err)
	}
	for name, m := range map[string]*machine{"script": runtime.take(), "function": newMachine(runtime, functionAPI())} {
		found, err := m.state.Run(script)
		if err != nil {
			t.Fatal(err)
		}
		seen := map[*lua.Table]bool{}
		var look func(path string, o *lua.Table)
		look = func(path string, o *lua.Table) {
			if o == nil || seen[o] {
				return
			}
			seen[o] = true
			if !o.Readonly() {
				t.Errorf("%s: %s can be changed", name, path)
			}
			look(path+"'s metatable", o.Metatable())
			for i, k, v := o.Next(0); i != 0; i, k, v = o.Next(i) {
				key, _ := k.ToString()
				look(path+"."+key, v.AsTable())
			}
		}
		look("_G", m.state.Globals())
		look("a string's metatable", found[0].AsTable())
		look("the globals of FUNCTION LOAD", loadGlobals())
		if len(seen) < 12 {
			t.Errorf("%s: only %d tables", name, len(seen))
		}
		for _, unsafe := range []string{"os", "io", "debug", "package", "require", "module", "dofile", "loadfile", "getfenv", "setfenv", "newproxy"} {
			if !m.state.Globals().GetString(unsafe).IsNil() {
				t.Errorf("%s: %s exists", name, unsafe)
			}
		}
	}
}

// FuzzReply checks that a script gets and gives back any value unharmed, and that none breaks the
// protocol.
func FuzzReply(f *testing.F) {
	f.Add([]byte("a\r\nb"), 1.5)
	r, _ := newRunner(f)
	f.Fuzz(func(t *testing.T, text []byte, number float64) {
		const script = "return {ARGV[1], {ok=ARGV[1]}, {err=ARGV[1]}, tonumber(ARGV[2]), {double=tonumber(ARGV[2])}, redis.call('get',KEYS[1])}"
		r.Do("set", "k", string(text))
		reply := string(r.Do("eval", script, "1", "k", string(text), "1"))
		if !strings.HasPrefix(reply, "*6\r\n") || strings.Count(reply, string(text)) < 1 {
			t.Errorf("%q: %q", text, reply)
		}
		bits := binary.LittleEndian.AppendUint64(nil, math.Float64bits(number))
		r.Do("eval", "redis.call('set',KEYS[1],(struct.unpack('d',ARGV[1])))", "1", "k", string(bits))
		reply = string(r.Do("eval", "return {double=struct.unpack('d',ARGV[1])}", "0", string(bits)))
		if want := string(r.Do("get", "k")); reply != want && number != 0 { // -0 is stored as 0
			t.Errorf("%v: %q, as an argument %q", number, reply, want)
		}
	})
}

// TestEvictionOfScripts checks that only the least recently used scripts of EVAL give way.
func TestEvictionOfScripts(t *testing.T) {
	r, runtime := newRunner(t)
	text := func(i int) string { return "return " + strconv.Itoa(i) }
	name := func(i int) string { return fmt.Sprintf("%x", sha1.Sum([]byte(text(i)))) }
	const loaded, promoted, inUse, idle, last = 0, 1, 2, 3, 3 * maxTransient
	r.Do("script", "load", text(loaded))
	r.Do("eval", text(promoted), "0")
	r.Do("script", "load", text(promoted))
	r.Do("eval", text(inUse), "0")
	var full Usage
	for i := idle; i <= last; i++ {
		r.Do("eval", text(i), "0")
		r.Do("evalsha", strings.ToUpper(name(i)), "0")
		if i%100 == 0 {
			r.Do("evalsha", name(inUse), "0")
		}
		if i == 2*maxTransient {
			full = runtime.Usage()
		}
	}
	for i, want := range map[int]bool{loaded: true, promoted: true, inUse: true, idle: false, last - maxTransient: false, last - maxTransient + 2: true} {
		if got := string(r.Do("script", "exists", name(i))) == "*1\r\n:1\r\n"; got != want {
			t.Errorf("script %d exists: %v", i, got)
		}
	}
	u := runtime.Usage()
	if u.Scripts != maxTransient+2 || int(u.Evicted) != last+1-u.Scripts || u.CacheBytes > full.CacheBytes+maxTransient {
		t.Errorf("%+v, before %+v", u, full)
	}
}
