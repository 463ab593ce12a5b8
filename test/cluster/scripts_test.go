package cluster

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redwingdb/redwing/test/realnode"
)

// longScript runs for ARGV[1] milliseconds.
const longScript = `
local function now() local t = redis.call('time') return t[1] * 1000 + t[2] / 1000 end
local start, n = now(), 0
while now() - start < tonumber(ARGV[1]) do for i = 1, 1000 do n = n + i end end
return redis.call('set', KEYS[1] or ARGV[2], n)`

// TestLongScriptsDisturbNobody runs scripts for several seconds on all primaries, and some that hold all
// data of their node. Clients of other keys go on, and the cluster must not notice.
func TestLongScriptsDisturbNobody(t *testing.T) {
	length := 10 * time.Second
	if testing.Short() {
		length = 1500 * time.Millisecond // longer than a lease, and than what makes a node suspect
	}
	cluster := start(t, 4)
	cluster.create(t, 1)
	primaries, replicas := cluster.byRole(t, "master"), cluster.byRole(t, "slave")
	for _, p := range replicas {
		realnode.Eventually(t, 20*time.Second, func() error { return linkedReplica(p) })
	}
	state := func() (s string) {
		for _, p := range cluster {
			syncs, err := p.Field("sync_full", "INFO", "stats")
			if err != nil {
				t.Fatal(err)
			}
			links, _ := p.Field("connected_slaves", "INFO", "replication")
			epoch, _ := p.Field("cluster_current_epoch", "CLUSTER", "INFO")
			offset, _ := p.Field("master_link_status", "INFO", "replication")
			s += fmt.Sprintf("%s: syncs %s, replicas %s, epoch %s, link %s\n", p.Addr, syncs, links, epoch, offset)
		}
		return s
	}
	others := keysOf(t, primaries[0], 100)
	before := state()
	var wg sync.WaitGroup
	ctx, stop := context.WithCancel(context.Background())
	for i, p := range primaries {
		c := redis.NewClient(&redis.Options{Addr: p.Addr, Protocol: 2, DisableIdentity: true, MaxRetries: -1, ReadTimeout: time.Minute})
		defer c.Close()
		key := keyOf(t, p)
		run := func(millis int64) {
			args := []any{"EVAL", longScript, 1, key, millis}
			if i > 0 { // without KEYS it needs all data shards of the node
				args = []any{"EVAL", longScript, 0, millis, key}
			}
			if err := c.Do(context.Background(), args...).Err(); err != nil {
				t.Errorf("%v: %v", p.Addr, err)
			}
		}
		wg.Go(func() { run(length.Milliseconds()) })
	}
	go func() { wg.Wait(); stop() }()

	// Other keys of the first primary: most are in other data shards than that of its script.
	c := redis.NewClient(&redis.Options{Addr: primaries[0].Addr, Protocol: 2, DisableIdentity: true, MaxRetries: -1, ReadTimeout: 50 * time.Millisecond})
	defer c.Close()
	served, late := 0, 0
	for i := 0; ctx.Err() == nil; i++ {
		if err := c.Set(ctx, others[i%len(others)], "v", 0).Err(); err == nil {
			served++
		} else if ctx.Err() == nil {
			late++
		}
		if i%500 == 0 {
			for _, p := range replicas {
				if err := linkedReplica(p); err != nil {
					t.Error(err)
				}
			}
		}
	}
	wg.Wait()
	t.Logf("%d commands ran beside the scripts, %d waited for over 50 ms", served, late)
	if late > served/5 {
		t.Error("too many clients have waited")
	}
	if after := state(); after != before {
		t.Errorf("before:\n%safter:\n%s", before, after)
	}
}

// keysOf returns n keys in different slots of p.
func keysOf(t *testing.T, p *process, n int) (keys []string) {
	for i := 0; len(keys) < n; i++ {
		if key := "other:" + strconv.Itoa(i); i > 100*n {
			t.Fatalf("%s takes only %d keys", p.Addr, len(keys))
		} else if _, err := p.ask("SET", key, "v"); err == nil {
			keys = append(keys, key)
		}
	}
	return keys
}

// countingScripts do the same in several ways: they count in three keys of a slot. Each call has an id.
var countingScripts = []string{
	`redis.call('incr', KEYS[1]) redis.call('rpush', KEYS[2], ARGV[1]) return redis.call('hincrby', KEYS[3], ARGV[1], 1)`,
	// Names that are made in the script, so that it needs all data of the node.
	`local k = KEYS[1]:sub(1, -2) redis.call('incr', k..'n') redis.call('rpush', k..'l', ARGV[1]) return redis.call('hincrby', k..'h', ARGV[1], 1)`,
	// One that leaves the event loop after its first write.
	`redis.call('incr', KEYS[1]) local x = 0 for i = 1, 200000 do x = x + i end redis.call('rpush', KEYS[2], ARGV[1]) return redis.call('hincrby', KEYS[3], ARGV[1], 1)`,
	"#!lua\n" + `redis.call('incr', KEYS[1]) redis.call('rpush', KEYS[2], ARGV[1]) return redis.call('hincrby', KEYS[3], ARGV[1], 1)`,
}

// TestScriptsWhileSlotsMove runs scripts while their slots move to and fro and replicas take over. No
// call may be lost, applied twice or applied in part, and clients see no error.
func TestScriptsWhileSlotsMove(t *testing.T) {
	rounds := 12
	if testing.Short() {
		rounds = 2
	}
	cluster := start(t, 4)
	cluster.create(t, 1)
	for _, p := range cluster.byRole(t, "slave") {
		realnode.Eventually(t, 20*time.Second, func() error { return linkedReplica(p) })
	}
	client := clusterClient(t, cluster.addrs())
	const tags, callers = 6, 8
	tag := func(i int) string { return fmt.Sprintf("{t%d}", i) }
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	var wg sync.WaitGroup
	var mu sync.Mutex
	acked, bad := make([]map[string]bool, tags), map[string]int{}
	for i := range acked {
		acked[i] = map[string]bool{}
	}
	for w := range callers {
		wg.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				k, id := rand.IntN(tags), fmt.Sprintf("%d-%d", w, i)
				// Not ctx: a call that has begun ends.
				call, tried := traced(context.Background())
				err := client.Eval(call, countingScripts[i%len(countingScripts)], []string{tag(k) + "n", tag(k) + "l", tag(k) + "h"}, id).Err()
				mu.Lock()
				if err == nil {
					acked[k][id] = true
				} else {
					bad[err.Error()+tried.String()]++
				}
				mu.Unlock()
				time.Sleep(time.Millisecond)
			}
		})
	}
	for round := range rounds {
		primaries := cluster.byRole(t, "master")
		if len(primaries) != 2 {
			t.Fatalf("%d primaries", len(primaries))
		}
		for i := range tags {
			slot := cluster[0].must("CLUSTER", "KEYSLOT", tag(i))
			from, to := primaries[0], primaries[1]
			if _, err := from.ask("GET", tag(i)+"n"); err != nil {
				from, to = to, from
			}
			from.must("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot, slot, "NODE", to.must("CLUSTER", "MYID"))
			realnode.Eventually(t, 30*time.Second, func() error { _, err := to.ask("GET", tag(i)+"n"); return err })
		}
		successor := cluster.byRole(t, "slave")[round%2]
		successor.must("CLUSTER", "FAILOVER")
		realnode.Eventually(t, 20*time.Second, func() error {
			if role, err := successor.Field("role", "INFO", "replication"); err != nil || role != "master" {
				return fmt.Errorf("%s is %s (%v)", successor.Addr, role, err)
			}
			return nil
		})
		for _, p := range cluster.byRole(t, "slave") {
			realnode.Eventually(t, 20*time.Second, func() error { return linkedReplica(p) })
		}
	}
	stop()
	wg.Wait()
	calls := 0
	for i := range tags {
		times, err := client.HGetAll(context.Background(), tag(i)+"h").Result()
		if err != nil {
			t.Fatal(err)
		}
		n, _ := client.Get(context.Background(), tag(i)+"n").Int()
		length := client.LLen(context.Background(), tag(i)+"l").Val()
		if n != len(times) || length != int64(n) {
			t.Errorf("%s: %d counted, %d in the list, %d in the hash", tag(i), n, length, len(times))
		}
		for id, n := range times {
			if n != "1" {
				t.Errorf("%s: %s was applied %s times", tag(i), id, n)
			}
		}
		for id := range acked[i] {
			if times[id] == "" {
				t.Errorf("%s: %s was acknowledged and is lost", tag(i), id)
			}
		}
		calls += len(acked[i])
	}
	t.Logf("%d scripts in %d rounds", calls, rounds)
	for text, n := range bad {
		t.Errorf("%d x %s", n, text)
	}
}
