package cluster

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/redis/rueidis"

	"github.com/redwingdb/redwing/internal/command/commandtest"
	"github.com/redwingdb/redwing/test/realnode"
)

// TestCachesFollowTheCluster caches keys, and the absence of others, with rueidis as it is by default.
// After each change of the cluster, every key is written by another client. Then no cache may keep an old value.
func TestCachesFollowTheCluster(t *testing.T) {
	sideBySide(t)
	const keys = 400
	cluster := start(t, 4)
	cluster.create(t, 1)
	writer := clusterClient(t, cluster.addrs())
	ctx := context.Background()
	var caches []rueidis.Client
	for range 2 {
		c, err := rueidis.NewClient(rueidis.ClientOption{InitAddress: cluster.addrs()})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		caches = append(caches, c)
	}
	read := func(c rueidis.Client, key string) (value string, hit bool, err error) {
		r := c.DoCache(ctx, c.B().Get().Key(key).Cache(), time.Hour)
		value, err = r.ToString()
		if rueidis.IsRedisNil(err) {
			value, err = "none", nil
		}
		return value, r.IsCacheHit(), err
	}
	key := func(i int) string { return fmt.Sprint("cached:", i) }
	round := func(step string, change func()) {
		t.Helper()
		for i, c := range caches { // everything is in the caches
			realnode.Eventually(t, 20*time.Second, func() error {
				hits := 0
				for k := range keys {
					_, hit, err := read(c, key(k))
					if err != nil {
						return err
					}
					if hit {
						hits++
					}
				}
				if hits < keys {
					return fmt.Errorf("%s: cache %d had %d of %d keys", step, i, hits, keys)
				}
				return nil
			})
		}
		change()
		for k := range keys {
			realnode.Eventually(t, 20*time.Second, func() error { return writer.Set(ctx, key(k), step, 0).Err() })
		}
		for i, c := range caches {
			realnode.Eventually(t, 10*time.Second, func() error {
				for k := range keys {
					if value, _, err := read(c, key(k)); err != nil || value != step {
						return fmt.Errorf("%s: cache %d has %s = %q: %v", step, i, key(k), value, err)
					}
				}
				return nil
			})
		}
	}
	round("no change", func() {})
	round("slots moved", func() {
		to := cluster.byRole(t, "master")[0]
		clusterctl(t, to, "reshard", "--yes", "--to", to.Addr, "--slots", "4000")
	})
	round("planned failover", func() {
		successor := cluster.byRole(t, "slave")[0]
		realnode.Eventually(t, 20*time.Second, func() error { return linkedReplica(successor) })
		successor.must("CLUSTER", "FAILOVER")
	})
	round("killed primary", func() {
		for _, p := range cluster.byRole(t, "slave") {
			realnode.Eventually(t, 20*time.Second, func() error { return linkedReplica(p) })
		}
		cluster.byRole(t, "master")[0].Kill()
	})
}

// TestCachesOfCutOffPrimary cuts a primary off from the other nodes, but not from its clients. Another node takes over,
// of whose writes the old primary hears nothing. So it must make its clients forget what they have cached.
func TestCachesOfCutOffPrimary(t *testing.T) {
	n, l := startNetwork(t, 4)
	clusterctl(t, n[0], append([]string{"create", "--yes", "--replicas", "1"}, l.Addrs()...)...)
	n.awaitHealthy(t)
	primary, successor := n.byRole(t, "master")[0], (*process)(nil)
	for _, p := range n.byRole(t, "slave") {
		realnode.Eventually(t, 20*time.Second, func() error { return linkedReplica(p) })
		if port, err := p.Field("master_port", "INFO", "replication"); err == nil && port == strconv.Itoa(primary.announced) {
			successor = p
		}
	}
	key := ""
	for i := 0; key == ""; i++ {
		if _, err := primary.ask("SET", fmt.Sprint("key:", i), "old"); err == nil {
			key = fmt.Sprint("key:", i)
		}
	}
	told := make(chan time.Time, 2)
	for _, mode := range [][]string{nil, {"BCAST"}} {
		c := trackingClient(t, primary, mode...)
		if got := c.must("GET", key); got != "old" {
			t.Fatalf("GET: %q", got)
		}
		go func() {
			v, _, err := commandtest.ReadReply(c.in)
			if err != nil || v.Kind != '>' || len(v.Items) != 2 || v.Items[0].Text != "invalidate" || !v.Items[1].Null {
				t.Errorf("%v: got %+v, %v, want a message that all keys have changed", mode, v, err)
			}
			told <- time.Now()
		}()
	}
	cut := slices.Index(n, primary)
	for i := range n {
		l.SetCut(i, cut, true)
		l.SetCut(cut, i, true)
	}
	began := time.Now()
	realnode.Eventually(t, 20*time.Second, func() error {
		_, err := successor.ask("SET", key, "new")
		return err
	})
	written := time.Now()
	for range 2 {
		t.Logf("the first write of the next primary came after %.2f s, a cache was emptied after %.2f s",
			written.Sub(began).Seconds(), (<-told).Sub(began).Seconds())
	}
}

// trackingClient connects a client that is told of changed keys.
func trackingClient(t *testing.T, p *process, mode ...string) *rawClient {
	t.Helper()
	c, err := p.connect()
	if err != nil {
		t.Fatal(err)
	}
	c.must("HELLO", "3")
	c.must(append([]string{"CLIENT", "TRACKING", "ON"}, mode...)...)
	return c
}
