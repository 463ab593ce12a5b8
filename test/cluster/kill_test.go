package cluster

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redwingdb/redwing/test/realnode"
)

// TestKilledPrimaryLosesNothing kills primaries under load. No client waits for replicas, but what was
// acknowledged is on its way to them. A lost write would show in a counter that goes back.
func TestKilledPrimaryLosesNothing(t *testing.T) {
	rounds := 30
	if testing.Short() {
		rounds = 2
	}
	const writers, pipeline = 12, 8
	cluster := start(t, 4)
	cluster.create(t, 1)
	ctx, stop := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	defer wg.Wait()
	defer stop()
	var acked, lost atomic.Int64
	for i := range writers {
		client := clusterClient(t, cluster.addrs())
		n := 1
		if i%2 == 1 {
			n = pipeline
		}
		wg.Go(func() {
			newest := make([]int64, n) // replies
			for ctx.Err() == nil {
				cmds, _ := client.Pipelined(ctx, func(p redis.Pipeliner) error { // errors are expected
					for k := range n {
						p.Incr(ctx, "count:"+strconv.Itoa(i)+":"+strconv.Itoa(k))
					}
					return nil
				})
				for k, cmd := range cmds {
					v, err := cmd.(*redis.IntCmd).Result()
					if err != nil {
						continue
					}
					if v <= newest[k] {
						lost.Add(newest[k] - v + 1)
						t.Errorf("count:%d:%d is %d after %d was acknowledged", i, k, v, newest[k])
					}
					newest[k] = v
					acked.Add(1)
				}
			}
		})
	}
	for round := range rounds {
		for _, p := range cluster.byRole(t, "slave") {
			realnode.Eventually(t, 30*time.Second, func() error { return linkedReplica(p) })
		}
		before := acked.Load()
		realnode.Eventually(t, 30*time.Second, func() error {
			if n := acked.Load() - before; n < 2000 {
				return fmt.Errorf("%d writes acknowledged", n)
			}
			return nil
		})
		victim := cluster.byRole(t, "master")[round%2]
		victim.Kill()
		realnode.Eventually(t, 30*time.Second, func() error {
			if n := len(cluster.byRole(t, "master")); n != 2 {
				return fmt.Errorf("%d primaries", n)
			}
			return nil
		})
		victim.Start()
		victim.AwaitLoaded()
	}
	stop()
	wg.Wait()
	t.Logf("%d primaries killed, %d writes acknowledged, %d lost", rounds, acked.Load(), lost.Load())
}

// TestCutOffPrimary cuts a primary off from all other nodes, but not from its client. It must stop
// acknowledging writes long before its lease ends, since its replica takes over without them. The new
// primary says how much that was when the old one is back.
func TestCutOffPrimary(t *testing.T) {
	const bound = 450 * time.Millisecond // a lease lasts 600 ms
	n, l := startNetwork(t, 4)
	clusterctl(t, n[0], append([]string{"create", "--yes", "--replicas", "1"}, l.Addrs()...)...)
	n.awaitHealthy(t)
	primary := n.byRole(t, "master")[0]
	key := "{" + keyOf(t, primary) + "}n"
	ctx := context.Background()
	c := redis.NewClient(&redis.Options{Addr: primary.Addr, Protocol: 2, DisableIdentity: true, MaxRetries: -1, ReadTimeout: 20 * time.Second})
	defer c.Close()
	count := int64(0) // newest reply
	write := func() error {
		v, err := c.Incr(ctx, key).Result()
		if err == nil {
			count = v
		}
		return err
	}
	for range 500 {
		if err := write(); err != nil {
			t.Fatal(err)
		}
	}
	self := slices.Index(n, primary)
	for i := range n {
		l.SetCut(i, self, true)
		l.SetCut(self, i, true)
	}
	cut := time.Now()
	acked, last, longest := 0, cut, time.Duration(0)
	for {
		began := time.Now()
		if err := write(); err != nil {
			break
		}
		acked, last, longest = acked+1, time.Now(), max(longest, time.Since(began))
	}
	t.Logf("%d writes acknowledged in %v after the cut, the longest took %v", acked, last.Sub(cut), longest)
	if took := last.Sub(cut); took > bound && longest < starvedBy && !raced {
		t.Errorf("writes were acknowledged for %v after the cut, want at most %v", took, bound)
	}
	l.Repair()
	realnode.Eventually(t, 20*time.Second, func() error { return linkedReplica(primary) })
	kept, err := clusterClient(t, l.Addrs()).Get(ctx, key).Int64()
	if err != nil {
		t.Fatal(err)
	}
	said := ""
	for _, p := range n {
		for line := range strings.Lines(p.Log()) {
			if strings.Contains(line, "bytes of effects lost") || strings.Contains(line, "they are lost") {
				said += line
			}
		}
	}
	t.Logf("%d writes are lost:\n%s", count-kept, said)
	if count > kept && !strings.Contains(said, "they are lost") {
		t.Error("no log says that writes are lost")
	}
}
