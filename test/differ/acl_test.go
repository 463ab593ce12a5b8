package differ

import (
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redwingdb/redwing/internal/command/commandtest"
	"github.com/redwingdb/redwing/test/differ/generate"
)

// aclRequests are requests with keys in unusual places, channels and scripts.
var aclRequests = []string{
	"publish ch1 x", "spublish ch1 x", "subscribe ch1 other", "psubscribe ch*", "psubscribe ch1*", "ssubscribe ch2", "unsubscribe other",
	"eval return 1", "eval x 1 %k", "eval x 2 %k %k", "eval_ro x 1 %k", "evalsha x 1 %k %k", "fcall f 1 %k", "fcall_ro f 2 %k %k",
	"migrate h 1 %k 0 1", "migrate h 1 '' 0 1 keys %k %k", "migrate h 1 %k 0 1 auth2 keys %k", "sort %k by x* get #", "sort %k store %k", "sort_ro %k",
	"object encoding %k", "memory usage %k", "xread streams %k %k 0 0", "xreadgroup group g c streams %k >", "xgroup create %k g 0", "set %k v get",
	"set %k v", "getset %k v", "bitfield %k get u8 0", "bitfield %k set u8 0 1", "bitfield_ro %k get u8 0", "lmove %k %k left left",
	"copy %k %k", "move %k 1", "watch %k %k", "restore %k 0 x", "georadius %k 1 1 1 m store %k", "georadius %k 1 1 1 m", "pfcount %k %k",
	"scan 0", "keys *", "dbsize", "flushall", "randomkey", "select 0", "select 1", "config get x", "config set x y", "client id", "acl whoami",
	"zunionstore %k 2 %k %k", "zdiff 2 %k %k", "lmpop 2 %k %k left", "touch %k %k", "wait 0 0", "ping", "echo x", "info",
}

// TestACL gives random rules to a user of redis-server and of one of our nodes. Errors are equal, and so
// is what the user may do. Redis also finds that our description of the user means the same as its own.
func TestACL(t *testing.T) {
	seed := uint64(time.Now().UnixNano())
	if s := os.Getenv("SEED"); s != "" {
		seed, _ = strconv.ParseUint(s, 10, 64)
	}
	t.Logf("SEED=%d", seed)
	r := rand.New(rand.NewPCG(seed, 1))
	redis, ours := commandtest.StartRedis(t), startServer(t)
	g := generate.New(func(name string) bool {
		name = strings.Fields(name)[0]
		if name == "smismember" || name == "pfmerge" {
			return false // Redis 7.0 does not know their keys well (known.tsv)
		}
		return redis.Ask("COMMAND", "INFO", name).Items[0].Items != nil && ours.Ask("COMMAND", "INFO", name).Items[0].Items != nil
	})
	users := 400
	if testing.Short() {
		users = 40
	}
	asUser := [2]*commandtest.Redis{redis.Again(), ours.Again()}
	for range users {
		redis.Ask("ACL", "SETUSER", "u", "reset", "on", "nopass")
		ours.Ask("ACL", "SETUSER", "u", "reset", "on", "nopass")
		for range 1 + r.IntN(3) {
			rules := randomRules(r)
			words := append([]string{"ACL", "SETUSER", "u"}, rules...)
			if theirs, mine := string(redis.Do(words...)), string(ours.Do(words...)); theirs != mine {
				t.Fatalf("SEED=%d, %q\nredis: %s\n ours: %s", seed, words, theirs, mine)
			}
		}
		for _, line := range ours.Ask("ACL", "LIST").Strings() {
			if words := strings.Split(line, " "); words[1] == "u" {
				redis.Ask(append([]string{"ACL", "SETUSER", "copy", "reset"}, words[2:]...)...)
				same := string(redis.Do("ACL", "GETUSER", "copy"))
				redis.Ask("ACL", "SETUSER", "u", "sanitize-payload") // Redis 7.2 shows the flag always
				if want := string(redis.Do("ACL", "GETUSER", "u")); same != want {
					t.Fatalf("SEED=%d, %q\nto redis: %s\n instead: %s", seed, line, same, want)
				}
			}
		}
		for i, c := range asUser {
			[...]*commandtest.Redis{redis, ours}[i].Ask("ACL", "SETUSER", "u", "nopass", "+multi", "+discard")
			c.Ask("AUTH", "u", "x")
		}
		var requests [][]string
		for _, group := range g.Names() {
			requests = append(requests, g.Sequence(group, r.Uint64(), 3)...)
		}
		for range 30 {
			words := strings.Fields(aclRequests[r.IntN(len(aclRequests))])
			for i := range words {
				words[i] = strings.ReplaceAll(words[i], "%k", generate.Keys[r.IntN(len(generate.Keys))])
			}
			requests = append(requests, words)
		}
		for _, words := range requests {
			dry := append([]string{"ACL", "DRYRUN", "u"}, words...)
			theirs := strings.Replace(string(redis.Do(dry...)), "This user", "User u", 1)
			mine := string(ours.Do(dry...))
			if strings.HasPrefix(theirs, "-ERR wrong number of arguments") {
				continue // later versions take more
			}
			if body(theirs) != body(mine) && strings.HasPrefix(string(ours.Do(append([]string{"COMMAND", "GETKEYS"}, words...)...)), "-ERR Invalid arguments") {
				continue // Redis finds keys after a count such as "1.0", in a request that both servers then refuse
			}
			if body(theirs) != body(mine) {
				t.Fatalf("SEED=%d, %q\nredis: %s\n ours: %s\nuser: %q", seed, clipWords(dry), theirs, mine, ours.Ask("ACL", "LIST").Strings())
			}
			for i, c := range asUser {
				if refused := queueRefused(c, words); refused != strings.HasPrefix(body(mine), "User u") {
					t.Fatalf("SEED=%d, %q: refused by %s: %v, dry run: %s", seed, clipWords(words), [...]string{"redis", "ours"}[i], refused, mine)
				}
			}
		}
	}
}

// body returns a reply without the length of a string.
func body(reply string) string {
	if reply[0] == '$' {
		_, reply, _ = strings.Cut(reply, "\r\n")
	}
	return reply
}

// queueRefused reports whether a request in MULTI is denied. It does not run.
func queueRefused(c *commandtest.Redis, words []string) bool {
	c.Do("MULTI")
	reply := string(c.Do(words...))
	c.Do("DISCARD")
	return strings.HasPrefix(reply, "-NOPERM")
}

// randomRules returns rules, of which some are wrong.
func randomRules(r *rand.Rand) (rules []string) {
	one := func(list ...string) string { return list[r.IntN(len(list))] }
	key := func() string {
		return one("~", "~", "%R~", "%W~", "%rw~") + one(generate.Keys...) + one("", "*")
	}
	command := func() string {
		return one("+", "+", "-") + one("@all", "@read", "@write", "@string", "@list", "@dangerous", "@fast", "@slow", "@keyspace", "@connection",
			"get", "SET", "mget", "config", "config|get", "config|set", "client", "eval", "select", "xgroup", "object|encoding", "subscribe", "publish")
	}
	inner := func() string {
		return one(command(), command(), key(), key(), "&ch*", "&ch1", "allkeys", "resetkeys", "+select|0", "%R~*", "allchannels", "resetchannels")
	}
	if r.IntN(2) == 0 {
		rules = append(rules, one("+@all", "allkeys", "+@read", "+@write"))
	}
	for range 1 + r.IntN(8) {
		switch r.IntN(12) {
		case 0:
			rules = append(rules, "("+inner(), inner(), inner()+")")
		case 1:
			rules = append(rules, one(">a", "<a", "nopass", "clearselectors", "+nosuch", "+@nosuch", "%x~a", "-select|0", "+config|get|x", "&", "~", "+", "x"))
		default:
			rules = append(rules, inner())
		}
	}
	return slices.DeleteFunc(rules, func(s string) bool { return s == "" })
}
