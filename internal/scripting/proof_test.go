package scripting

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/redwingdb/redwing/internal/lua"
)

func proofOf(t *testing.T, r *Runtime, text string) proof {
	t.Helper()
	code, err := lua.Compile(text, "@test")
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return r.prove(code.Analyze)
}

func TestProof(t *testing.T) {
	_, r := newRunner(t)
	check := func(want bool, of func(proof) bool, texts ...string) {
		t.Helper()
		for _, text := range texts {
			if of(proofOf(t, r, text)) != want {
				t.Errorf("%s: want %v", text, want)
			}
		}
	}
	declared := func(p proof) bool { return p.usesOnly(2) }
	check(true, declared,
		"return 1",
		"return redis.call('get', KEYS[2] or ARGV[1])",
		"if KEYS[3] then return redis.call('get', KEYS[3]) end",
		"local v = redis.call('get', KEYS[1]) redis.call('SET', KEYS[1], ARGV[1]) return v",
		"local key, call = KEYS[1], redis.call for i = 1, #ARGV do call('rpush', key, ARGV[i]) end",
		"for i = 1, #KEYS do redis.pcall('del', KEYS[i]) end",
		"for _, key in ipairs(KEYS) do redis.call('del', key) end",
		"return redis.call('mget', unpack(KEYS))",
		"return redis.call('hset', KEYS[1], unpack(ARGV))",
		"return redis.call('mset', KEYS[1], ARGV[1], KEYS[2], ARGV[2])",
		"return redis.call('get', ARGV[1] == 'a' and KEYS[1] or KEYS[2])",
		"local key = KEYS[1] local function get() return redis.call('get', key) end return get()",
		"local n = 0 local function add() n = n + redis.call('incr', KEYS[1]) end add() return n",
		"return cjson.encode(redis.call('object', 'encoding', KEYS[1]))",
	)
	check(false, declared,
		"return redis.call('get', 'k')",
		"return redis.call('get', ARGV[1])",
		"return redis.call('get', KEYS[1] .. ':x')",
		"return redis.call('get', KEYS[9] or 'k')",
		"return redis.call(ARGV[1], KEYS[1])",
		"return redis.call(unpack(ARGV))",
		"return redis.call('del', KEYS[1], unpack(ARGV))",
		"return redis.call('mset', KEYS[1], unpack(ARGV))",
		"return redis.call('rename', KEYS[1], ARGV[1])",
		"return redis.call('zunionstore', KEYS[1], 1, ARGV[1])",
		"return redis.call('sort', KEYS[1], 'by', 'w*')",
		"return redis.call('dbsize')",
		"return redis.call('scan', 0)",
		"local c = 'get' if ARGV[1] then c = 'keys' end return redis.call(c, KEYS[1])",
		"local key = KEYS[1] for i = 1, 2 do redis.call('get', key) key = 'k' end",
		"for i in ipairs(KEYS) do redis.call('get', i) end",
		"for _, key in ipairs(ARGV) do redis.call('get', key) end",
		"KEYS[1] = 'k' return redis.call('get', KEYS[1])",
		"local t = ARGV if #t == 0 then t = KEYS end t[1] = 'k' return redis.call('get', KEYS[1])",
		"table.insert(KEYS, 'k') return redis.call('get', KEYS[2])",
		"local _, t = pairs(KEYS) t[1] = 'k'",
		"local t = {pairs(KEYS)}",
		"for _ in function(t) t[1] = 'k' end, KEYS do end",
		"local key = KEYS[1] local function f() key = 'k' end f() return redis.call('get', key)",
		"local key = KEYS[1] local function f() return redis.call('get', key) end key = 'k' return f()",
		"local key local function f() key = 'k' end key = KEYS[1] f() return redis.call('get', key)",
		"local key, f = KEYS[1] if ARGV[1] then f = function() redis.call('get', key) end else key = 'j' end key = 'k' f()",
		"local key, f = KEYS[1] if ARGV[1] then f = function() redis.call('get', key) end else key = 'j' end local function g() key = 'k' end g() f()",
		"local c local function f() c('get', 'k') end c = redis.call f()",
		"local function f() return redis end f().call('get', 'k')",
		"return pcall(redis.call, 'get', 'k')",
		"return setmetatable({}, {__index = redis}).call('get', 'k')",
		"return redis['ca' .. 'll']('get', 'k')",
		"return _G.redis.call('get', 'k')",
		"return loadstring(ARGV[1])()",
		strings.Repeat("if ARGV[1] then tonumber(1) end ", 100_000), // too much work
	)
	single := func(p proof) bool { return p.single }
	check(true, single, "if ARGV[2] then return redis.call('incr', ARGV[1]) end")
	check(false, single, "redis.call('ping') redis.call('ping')", "repeat until redis.call('ping')", "local function f() redis.call('ping') end f() f()")
	pausable := func(p proof) bool { return p.pausable }
	check(true, pausable, "for _, v in ipairs(ARGV) do redis.call('set', 'k', math.floor(tonumber(v))) end return redis.status_reply('OK')")
	check(false, pausable, "ARGV[1]:find(ARGV[2])", "table.sort(ARGV)", "setmetatable({}, {})", "for _ in string.find, ARGV[1], ARGV[2] do end")
}

func TestProofOfFunctions(t *testing.T) {
	runner, r := newRunner(t)
	runner.Do("function", "load", `#!lua name=l
local function helper() return redis.call('get', 'k') end
redis.register_function('declared', function(keys, args) return redis.call('set', keys[1], args[1]) end)
redis.register_function('other', function(keys, args) return redis.call('get', args[1]) end)
redis.register_function('upvalue', function(keys) return helper() end)`)
	for name, want := range map[string]bool{"declared": true, "other": false, "upvalue": false} {
		if f, e := r.functions.Load().function([]byte(name)); e != nil || f.declared != want {
			t.Errorf("%s: %v, want %v", name, e, want)
		}
	}
}

// TestProofIsSound runs random scripts that pass keys, KEYS and redis.call around. One that is proven must not
// write to any key but its declared one.
func TestProofIsSound(t *testing.T) {
	runner, r := newRunner(t)
	proven, strayed := 0, 0
	for seed := range uint64(4000) {
		text := "local a, b, t, c, f = KEYS[1], KEYS[1], KEYS, redis.call, type " + randomBlock(rand.New(rand.NewPCG(seed, 0)), 3)
		runner.Do("flushall")
		runner.Do("eval", text, "1", "declared", "other")
		runner.Do("del", "declared")
		p := proofOf(t, r, text)
		declared, clean := p.usesOnly(1), string(runner.Do("dbsize")) == ":0\r\n"
		switch {
		case declared && !clean:
			t.Fatalf("seed %d: %s", seed, text)
		case declared:
			proven++
		case !clean:
			strayed++
		}
	}
	if proven < 100 || strayed < 100 {
		t.Errorf("%d scripts were proven and %d used other keys: too few to tell", proven, strayed)
	}
}

func randomBlock(r *rand.Rand, depth int) string {
	pick := func(of ...string) string { return of[r.IntN(len(of))] }
	key := func() string {
		return pick("a", "a", "b", "b", "t[1]", "KEYS[1]", "a or b", "a and b", "a or ARGV[1]", "t[2] or ARGV[1]")
	}
	var b strings.Builder
	for range 1 + r.IntN(3) {
		switch n := r.IntN(9); {
		case n < 3 && depth > 0:
			fmt.Fprintf(&b, pick("if #ARGV == 1 then %s end ", "if #ARGV == 0 then %s end ", "for i = 1, 2 do %s end ", "if a then %s end ",
				"for _, a in ipairs(t) do %s end ", "repeat %s until true ", "while true do %s break end ",
				"do local f0 = f f = function() local f = f0 %s end end "), randomBlock(r, depth-1))
		case n < 5:
			fmt.Fprintf(&b, "%s = %s ", pick("a", "b", "local a", "local b"), pick(key(), key(), "ARGV[1]"))
		case n < 6:
			b.WriteString(pick("f(1) ", "f(1) ", "f(1) ", "t = ARGV ", "t = KEYS ", "t[1] = ARGV[1] ", "c = redis.pcall ", "a, b = b, a "))
		default:
			fmt.Fprintf(&b, "%s('incr', %s) ", pick("c", "redis.call"), pick(key(), key(), "unpack(t)"))
		}
	}
	return b.String()
}
