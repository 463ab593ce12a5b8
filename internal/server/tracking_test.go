package server

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/redwingdb/redwing/internal/command"
	"github.com/redwingdb/redwing/internal/command/commandtest"
	"github.com/redwingdb/redwing/internal/engine"
	"github.com/redwingdb/redwing/internal/resp"
	"github.com/redwingdb/redwing/internal/topology"
)

// slowGet is GET as a command that always runs off the event loop.
var slowGet = command.Spec{Name: "slowget", Arity: 2, Flags: command.ReadOnly, Keys: command.Key(command.KeyRO | command.KeyAccess),
	Run: func(c *command.Ctx) error {
		if !c.Owner {
			return command.ErrSlow
		}
		if r, ok := c.Read(1); ok {
			c.Out.Bulk(r.Bytes(nil))
		} else {
			c.Out.Null()
		}
		return nil
	}}

// cachingClient keeps what it has read until it is told that the key has changed.
type cachingClient struct {
	*wire
	cache map[string]string
	hits  int
}

func newCachingClient(t testing.TB, addr string, mode ...string) *cachingClient {
	c := &cachingClient{wire: dial(t, addr), cache: map[string]string{}}
	c.ask("hello", "3")
	if got := c.ask(append([]string{"client", "tracking", "on"}, mode...)...); got.Text != "OK" {
		t.Errorf("client tracking: %+v", got)
	}
	return c
}

func encoded(words ...string) string {
	return string(resp.AppendCommand(nil, commandtest.Args(words...)...))
}

func (c *cachingClient) ask(words ...string) commandtest.Reply {
	c.send(encoded(words...))
	return c.reply()
}

// reply returns the next reply. It drops what the messages before it name.
func (c *cachingClient) reply() commandtest.Reply {
	for {
		v, _, err := commandtest.ReadReply(c.r)
		if err != nil {
			c.t.Errorf("read: %v", err)
			return v
		}
		if v.Kind != '>' {
			return v
		}
		if v.Items[1].Null {
			clear(c.cache)
		}
		for _, key := range v.Items[1].Items {
			delete(c.cache, key.Text)
		}
	}
}

// get reads the keys that are not in the cache, in one write.
func (c *cachingClient) get(command string, keys ...string) {
	var missing []string
	var all strings.Builder
	for _, key := range keys {
		if _, ok := c.cache[key]; ok {
			c.hits++
			continue
		}
		missing = append(missing, key)
		all.WriteString(encoded(command, key))
	}
	if len(missing) == 0 {
		return
	}
	c.send(all.String())
	for _, key := range missing {
		c.cache[key] = c.reply().Text
	}
}

// TestCachesDoNotStayStale has clients cache what they read while others write, on all event loops, and
// compares their caches with the data at the end.
func TestCachesDoNotStayStale(t *testing.T) {
	h := newHarness(t, func(o *Options) { o.Loops = 3 }, slowGet)
	addr := serveTCP(t, h)
	const readers, writers, keys = 4, 3, 8
	writes := 1000
	if !testing.Short() {
		writes = 20_000
	}
	var written sync.WaitGroup
	var done atomic.Bool
	for i := range writers {
		w := &cachingClient{wire: dial(t, addr)}
		written.Add(1)
		go func() {
			defer written.Done()
			rnd := rand.New(rand.NewPCG(1, uint64(i)))
			for range writes {
				key := fmt.Sprint("k", rnd.IntN(keys))
				switch rnd.IntN(20) {
				case 0:
					w.ask("del", key)
				case 1:
					w.ask("multi")
					w.ask("incr", key)
					w.ask("get", key)
					w.ask("incr", key)
					w.ask("exec")
				case 2:
					w.ask("slow", key)
					w.ask("del", key)
				default:
					w.ask("incr", key)
				}
			}
		}()
	}
	var read sync.WaitGroup
	clients := make([]*cachingClient, readers)
	for i := range clients {
		c := newCachingClient(t, addr)
		clients[i] = c
		read.Add(1)
		go func() {
			defer read.Done()
			rnd := rand.New(rand.NewPCG(2, uint64(i)))
			for !done.Load() {
				names := make([]string, 0, 4)
				for range 1 + rnd.IntN(3) {
					if key := fmt.Sprint("k", rnd.IntN(keys)); len(names) == 0 || names[0] != key {
						names = append(names, key)
					}
				}
				switch rnd.IntN(10) {
				case 0:
					c.ask("incr", names[0])
				case 1, 2, 3:
					c.get("slowget", names[0])
				default:
					c.get("get", names...)
				}
				runtime.Gosched()
			}
			for k := range keys { // the last writes may have emptied the cache
				c.get("get", fmt.Sprint("k", k))
			}
		}()
	}
	written.Wait()
	done.Store(true)
	read.Wait()
	truth := &cachingClient{wire: dial(t, addr)}
	cached := 0
	for i, c := range clients {
		c.ask("ping") // what the others have written at their end
		for key, value := range c.cache {
			cached++
			if now := truth.ask("get", key).Text; now != value {
				t.Errorf("client %d has %s = %q, which is %q", i, key, value, now)
			}
		}
		if c.hits == 0 {
			t.Errorf("client %d never found a key in its cache", i)
		}
	}
	if cached == 0 {
		t.Error("no cache holds anything at the end")
	}
}

// TestCachesOfFormerPrimary: when another node becomes the primary, clients forget all keys.
func TestCachesOfFormerPrimary(t *testing.T) {
	fc := newFakeCluster(oneShardView())
	h := newHarness(t, func(o *Options) { o.Cluster = fc })
	h.srv.Rerouted()
	c := newCachingClient(t, serveTCP(t, h))
	c.get("get", "a", "b")
	fc.view.Store(splitView())
	h.srv.Rerouted()
	for len(c.cache) == 2 {
		c.ask("ping")
	}
	if _, ok := c.cache["a"]; !ok {
		t.Error("after slots have moved, a key of another slot is no longer in the cache")
	}
	v := oneShardView()
	v.Nodes = append(v.Nodes, topology.Node{ID: nodeC, Shard: shdA, Addr: topology.Addr{Host: "10.0.0.3", Port: 7003}})
	v.Shards[0].Primary, v.Shards[0].Term = nodeC, 4
	fc.view.Store(v.Seal())
	h.srv.Rerouted()
	for len(c.cache) > 0 {
		c.ask("ping")
	}
}

// TestUnreadInvalidationsAreBounded checks that invalidations, which do not count towards maxmemory, have a limit.
func TestUnreadInvalidationsAreBounded(t *testing.T) {
	h := newHarness(t, nil)
	h.srv.o.Settings.PubSubHard.Store(100_000)
	h.srv.o.Keyspace.SetEviction(engine.EvictionSettings{LimitBytes: 1 << 30})
	listener, writer := h.client(), h.client()
	listener.feed(encoded("hello", "3") + encoded("client", "tracking", "on", "bcast"))
	for i := 0; listener.s.life == open; i++ {
		if i == 200 {
			t.Fatalf("%d bytes are unread", listener.s.out.pending())
		}
		writer.feed(encoded("set", strings.Repeat("k", 1000), "v"))
		listener.feed(encoded("ping"))
	}
}
