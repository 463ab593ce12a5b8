package nemesis

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/redwingdb/redwing/test/register"
)

// work runs the clients until ctx ends and each request has its reply: one client for each tag, and
// more for the tags that are about to move.
func (r *round) work(ctx context.Context, seed uint64) {
	var all []int
	for tag := range tags {
		all = append(all, tag)
	}
	all = append(all, slices.Repeat(r.route.tags[:min(3, len(r.route.tags))], 4)...)
	var wg sync.WaitGroup
	for i, tag := range all {
		rng := rand.New(rand.NewPCG(seed, uint64(i)))
		wg.Go(func() {
			for ctx.Err() == nil {
				c, done := r.newCall(tag, rng), make(chan struct{})
				wg.Go(func() {
					defer close(done)
					pick(c.rng, calls)(c)
				})
				select {
				case <-done:
					sleep(ctx, time.Duration(rng.Int64N(int64(2*meanPause))))
				case <-time.After(giveUp):
					r.askElsewhere(tag)
				}
			}
		})
	}
	wg.Wait()
}

// call is one request of a client, and its entry in the history.
type call struct {
	*round
	rng     *rand.Rand
	tag, db int
}

func (r *round) newCall(tag int, rng *rand.Rand) *call {
	return &call{r, rand.New(rand.NewPCG(rng.Uint64(), 0)), tag, rng.IntN(databases)}
}

// calls is the mix of requests.
var calls = slices.Concat(
	slices.Repeat([]func(*call){(*call).add, (*call).read}, 4),
	slices.Repeat([]func(*call){(*call).transaction, (*call).script, (*call).remove, (*call).useRegister}, 2),
	[]func(*call){(*call).pop, (*call).scribble},
)

func (c *call) anyKey() key { return key{tag: c.tag, db: c.db, kind: kind(c.rng.IntN(int(kindCache)))} }

func (c *call) newElement(k key) change { return change{k, adds, element(c.lastElement.Add(1))} }

func (c *call) send(commands ...command) response {
	return c.round.send(request{tag: c.tag, db: c.db, commands: commands})
}

// record adds a write to the history.
func (c *call) record(res response, commands []command, changes ...change) {
	text := describe(commands...)
	if res.reply.Kind == '-' {
		text += " (" + res.reply.Text + ")"
	}
	c.history.addWrite(&write{call: res.call, end: res.end, outcome: res.outcome, changes: changes, node: res.node.index, text: text})
}

func (c *call) write(commands []command, changes ...change) outcome {
	res := c.send(commands...)
	c.record(res, commands, changes...)
	return res.outcome
}

func (c *call) addTo(k key) outcome {
	ch := c.newElement(k)
	return c.write([]command{k.add(ch.element)}, ch)
}

func (c *call) add() { c.addTo(c.anyKey()) }

// remove removes an element of an earlier round, and now and then a whole key.
func (c *call) remove() {
	k := c.anyKey()
	if e := pick(c.rng, c.history.before[k]); c.rng.IntN(8) == 0 {
		c.write([]command{cmd(pick(c.rng, []string{"DEL", "UNLINK"}), k.name())}, change{key: k, verb: clears})
	} else if e != 0 && k.remove(e) != nil {
		c.write([]command{k.remove(e)}, change{k, removes, e})
	}
}

func (c *call) transaction() {
	a, b := c.newElement(c.anyKey()), c.newElement(c.anyKey())
	c.write([]command{cmd("MULTI"), a.key.add(a.element), b.key.add(b.element), cmd("EXEC")}, a, b)
}

// twoWrites runs the two commands in ARGV[2...], of which the first has ARGV[1] words. It returns the
// error of the second.
const twoWrites = `local n = tonumber(ARGV[1])
redis.call(unpack(ARGV, 2, n + 1))
return redis.pcall(unpack(ARGV, n + 2))`

// novel makes a script one that no node has seen: the first run takes other locks than later ones.
func (c *call) novel(script string) string {
	if c.rng.IntN(2) == 0 {
		return script
	}
	return fmt.Sprintf("%s -- %d", script, c.rng.Uint64())
}

// script writes to two keys. The second is declared, or undeclared, or undeclared in another slot.
// Only an undeclared key may be refused, and only because it is on another node.
func (c *call) script() {
	a, b := c.newElement(c.anyKey()), c.newElement(c.anyKey())
	keys := cmd(1, a.key.name())
	switch c.rng.IntN(3) {
	case 0:
		keys = cmd(2, a.key.name(), b.key.name())
	case 1:
		b.key.tag = c.rng.IntN(tags)
	}
	first := a.key.add(a.element)
	commands := []command{slices.Concat(cmd("EVAL", c.novel(twoWrites)), keys, cmd(len(first)), first, b.key.add(b.element))}
	res := c.send(commands...)
	if len(keys) == 2 && isElsewhere(res.reply) {
		// The error may also be that of the first command, if its slot has just left.
		res.outcome = unsure
		c.record(res, commands, a)
		res.outcome = refused
		c.record(res, commands, b)
		return
	}
	c.record(res, commands, a, b)
}

// pop waits for an element of the queue. Without a reply it may have taken any.
func (c *call) pop() {
	k := key{tag: c.tag, db: c.db, kind: kindQueue}
	commands := []command{cmd("BLPOP", k.name(), 0.1)}
	res := c.send(commands...)
	if got := elementsOf(res.reply); res.outcome == unsure {
		c.record(res, commands, change{key: k, verb: mayClear})
	} else if res.outcome == acked && len(got) == 1 {
		c.record(res, commands, change{k, pops, got[0]})
	}
}

// read reads a key plainly, in a transaction or in a script, from the primary or from any node that
// is a replica or about to become one of the slot.
func (c *call) read() {
	k := pick(c.rng, keysOf(c.tag))
	q := request{tag: c.tag, db: k.db, commands: pick(c.rng, [][]command{
		{k.read()},
		{cmd("MULTI"), k.read(), cmd("EXEC")},
		{append(cmd("EVAL_RO", c.novel("return redis.call(unpack(ARGV))"), 1, k.name()), k.read()...)},
	})}
	if v := c.latest(); c.rng.IntN(2) == 0 {
		q.replica = pick(c.rng, v.copies(v.owner(c.tag)))
		if slices.Contains(c.route.tags, c.tag) && c.rng.IntN(2) == 0 {
			q.replica = pick(c.rng, c.route.target)
		}
	}
	if res := c.round.send(q); res.outcome == acked {
		c.history.addRead(&read{
			call: res.call, end: res.end, key: k, elements: elementsOf(res.reply), node: res.node.index, stale: q.replica != nil,
			text: fmt.Sprintf("%s (READONLY: %v) by %v at %s-%s", describe(q.commands...), q.replica != nil, res.node, seconds(res.call), seconds(res.end)),
		})
	}
}

func registerName(tag int) string { return hashTags[tag] + "register" }

// useRegister reads or writes the string whose history porcupine checks.
func (c *call) useRegister() {
	op := register.Op{Write: c.rng.IntN(2) == 0, Value: fmt.Sprint(c.lastElement.Add(1))}
	op.Read = !op.Write || c.rng.IntN(2) == 0
	c.runRegister(op)
}

func (c *call) runRegister(op register.Op) outcome {
	words := cmd("GET", registerName(c.tag))
	if op.Write {
		if words = cmd("SET", registerName(c.tag), op.Value); op.Read {
			words = append(words, "GET")
		}
	}
	res := c.round.send(request{tag: c.tag, commands: []command{words}})
	entry := porcupine.Operation{Input: op, Call: int64(res.call), Output: res.reply.Text, Return: int64(res.end), Metadata: res.node.index}
	if res.outcome == unsure {
		entry.Output, entry.Return = nil, int64(never)
	}
	if res.outcome == acked || res.outcome == unsure && op.Write {
		c.history.addRegister(c.tag, entry)
	}
	return res.outcome
}

// scribble runs a command that is random, depends on the clock or is rewritten for replicas. The
// oracle does not know these keys, but all copies must agree on them.
func (c *call) scribble() {
	name, n := hashTags[c.tag]+"scribble:", c.rng.IntN(50)
	c.send(pick(c.rng, []command{
		cmd("PFADD", name+"hll", n), cmd("SETBIT", name+"bits", n, n%2), cmd("GEOADD", name+"geo", n, n, n),
		cmd("INCRBYFLOAT", name+"float", 0.1), cmd("SADD", name+"set", n, n+1, n+2), cmd("SPOP", name+"set", 2),
		cmd("SET", name+"brief", n, "PX", 1+n), cmd("HSETEX", name+"hash", "PX", 1+n, "FIELDS", 1, n, n),
		cmd("XGROUP", "CREATE", name+"stream", "g", 0, "MKSTREAM"), cmd("XADD", name+"stream", "MAXLEN", "~", 10, "*", "f", n),
		cmd("XREADGROUP", "GROUP", "g", n%3, "BLOCK", 50, "STREAMS", name+"stream", ">"), cmd("BZPOPMIN", name+"geo", 0.05),
		cmd("COPY", name+"set", name+"copy", "DB", n%databases, "REPLACE"),
	}))
}
