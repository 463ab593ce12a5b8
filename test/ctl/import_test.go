package ctl

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redwingdb/redwing/internal/clusterctl"
	"github.com/redwingdb/redwing/internal/redistest"
	"github.com/redwingdb/redwing/test/realnode"
)

func TestImport(t *testing.T) {
	t.Parallel()
	d := newDev(t, 3, 0, 0)
	d.up()
	primaries := []string{d.addr(0), d.addr(1), d.addr(2)}
	t.Run("live server", func(t *testing.T) { importLive(t, d, primaries) })
	t.Run("interrupted", func(t *testing.T) { importInterrupted(t, d, primaries) })
	t.Run("expiries", func(t *testing.T) { importExpiries(t, d, primaries) })
	t.Run("expiries of fields", func(t *testing.T) { importFieldExpiries(t, d, primaries) })
	t.Run("databases", func(t *testing.T) { importDatabases(t, d, primaries) })
	t.Run("unreadable source", func(t *testing.T) { importUnreadable(t, d, primaries) })
	t.Run("tls", func(t *testing.T) { importTLS(t, d, primaries) })
	t.Run("cluster", func(t *testing.T) { importCluster(t, d, primaries) })
	t.Run("newer clusters", func(t *testing.T) { importNewerClusters(t, d, primaries) })
}

// wantFunction checks that each node has a function that returns 1.
func wantFunction(t *testing.T, name string, addrs ...string) {
	t.Helper()
	for _, addr := range addrs {
		if err := ask(addr, func(c *redis.Client) error { return c.FCallRO(context.Background(), name, nil).Err() }); err != nil {
			t.Errorf("%s: %s: %v", addr, name, err)
		}
	}
}

// client returns a client of one server that gives up quickly when it is closed.
func client(addr string) redis.UniversalClient {
	return redis.NewClient(&redis.Options{Addr: addr, Protocol: 2, DisableIdentity: true, MaxRetries: -1, ReadTimeout: time.Minute})
}

func resultOf(t *testing.T, r result) *clusterctl.ImportResult {
	t.Helper()
	var out clusterctl.Import
	if err := json.Unmarshal([]byte(r.out), &out); err != nil || out.Result == nil {
		t.Fatalf("%v: %s", err, r)
	}
	return out.Result
}

// A server is imported during writes of every type, within slots and across them, also during the
// cut-over. In the end both sides have the same data.
func importLive(t *testing.T, d *dev, primaries []string) {
	s := redistest.Start(t)
	c := client(s.Addr())
	defer c.Close()
	populate(t, c, 20000)
	s.Do("FUNCTION", "LOAD", "#!lua name=imported\nredis.register_function{function_name='one', callback=function() return 1 end, flags={'no-writes'}}")
	stop := writers(t, func() redis.UniversalClient { return client(s.Addr()) }, 4, func(c redis.UniversalClient, rnd *rand.Rand, i int) {
		if i%5 == 0 {
			across(c, rnd, i)
		} else {
			change(c, rnd, rnd.IntN(200))
		}
	})
	defer stop()
	d.ctl("import", "--from", s.Addr(), "--dry-run").want(t, 0, "is copied and followed", "which takes over")
	r := d.ctl("import", "--from", s.Addr(), "--yes", "--pause", "60s", "-o", "json")
	r.want(t, 0)
	res := resultOf(t, r)
	if n := stop(); n < 100 || res.Writes < 20 || res.Recopied == 0 {
		t.Errorf("%d writes, %d followed, %d keys read again: the import met hardly any", n, res.Writes, res.Recopied)
	}
	if res.Repaired != 0 {
		t.Errorf("%d of %d keys had to be repaired: the stream was not followed truly", res.Repaired, res.Compared)
	}
	wantSame(t, contentOf(t, primaries...), contentOf(t, s.Addr()))
	wantFunction(t, "one", primaries...)
	d.ctl("import", "--from", s.Addr(), "--yes").want(t, 1, "--flush deletes them first")
}

// clusterctl is killed during an import. The next import starts over and makes an exact copy,
// although keys were deleted at the source in between.
func importInterrupted(t *testing.T, d *dev, primaries []string) {
	s := redistest.Start(t)
	c := client(s.Addr())
	defer c.Close()
	populate(t, c, 60000)
	r := command("-a", d.addr(0), "import", "--from", s.Addr(), "--flush", "--yes")
	// The import cannot end while a node of the cluster is stopped.
	out := whileCopying(t, d, r, func() {
		d.signal(1, syscall.SIGSTOP)
		if err := r.cmd.Process.Signal(syscall.SIGKILL); err != nil {
			t.Fatal(err)
		}
	})
	d.signal(1, syscall.SIGCONT)
	if out.code != -1 {
		t.Fatalf("it was not killed in time: %s", out)
	}
	realnode.Eventually(t, 30*time.Second, func() error {
		if r := d.ctl("check"); r.code != 0 {
			return fmt.Errorf("%s", r)
		}
		return nil
	})
	for i := range 1000 {
		c.Del(context.Background(), fmt.Sprintf("s:%d", i))
	}
	d.ctl("import", "--from", "127.0.0.1:1", "--yes").want(t, 1, "cannot be reached")
	again := d.ctl("import", "--from", s.Addr(), "--yes", "--pause", "1s", "--timeout", "20s")
	again.want(t, 0, "was not finished", "imported")
	wantSame(t, contentOf(t, primaries...), contentOf(t, s.Addr()))
}

// whileCopying runs an import and calls f when the first keys have arrived. The import does not wait
// for f and may pause the source meanwhile: a test that writes to the source in f uses importing.
func whileCopying(t *testing.T, d *dev, r *running, f func()) result {
	t.Helper()
	pipe, err := r.pipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := r.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewScanner(pipe)
	for lines.Scan() {
		r.err.WriteString(lines.Text() + "\n")
		if strings.HasPrefix(lines.Text(), "[") && strings.Contains(lines.Text(), "is copied and followed") {
			eventuallyKeys(t, d.addr(0), 1)
			f()
		}
	}
	return r.wait()
}

// Keys do not expire in the cluster while a write that extends their expiry is still on its way.
// In the end all keys expire as at the source.
func importExpiries(t *testing.T, d *dev, primaries []string) {
	s := redistest.Start(t)
	c := client(s.Addr())
	defer c.Close()
	ctx := context.Background()
	p := c.Pipeline()
	for i := range 500 {
		p.Set(ctx, fmt.Sprintf("session:%d", i), i, 2*time.Second)
		p.RPush(ctx, fmt.Sprintf("queue:%d", i), i)
		p.PExpire(ctx, fmt.Sprintf("queue:%d", i), 2*time.Second)
	}
	p.Set(ctx, "canary", 1, 2*time.Second)
	if _, err := p.Exec(ctx); err != nil {
		t.Fatal(err)
	}
	importing(t, d, replacing(s.Addr()), func(*said) {
		d.signal(1, syscall.SIGSTOP)
		defer d.signal(1, syscall.SIGCONT)
		p := c.Pipeline()
		for i := range 500 {
			p.Expire(ctx, fmt.Sprintf("session:%d", i), time.Hour)
			p.RPush(ctx, fmt.Sprintf("queue:%d", i), "more")
			p.PExpire(ctx, fmt.Sprintf("queue:%d", i), 20*time.Minute)
		}
		if _, err := p.Exec(ctx); err != nil {
			t.Fatal(err)
		}
		awaitExpiry(t, c)
	})
	wantSame(t, contentOf(t, primaries...), contentOf(t, s.Addr()))
}

// replacing returns the options of import --flush.
func replacing(from string) clusterctl.ImportOptions {
	return clusterctl.ImportOptions{From: from, Flush: true, Samples: clusterctl.DefaultSamples}
}

// awaitExpiry waits until the key canary has expired.
func awaitExpiry(t *testing.T, c redis.UniversalClient) {
	t.Helper()
	realnode.Eventually(t, 20*time.Second, func() error {
		if c.Exists(context.Background(), "canary").Val() > 0 {
			return errors.New("the first expiry has not come")
		}
		return nil
	})
}

// The same for fields of small and large hashes. The source is a Redwing node, because
// redis-server 7.0 has no expiring fields.
func importFieldExpiries(t *testing.T, d *dev, primaries []string) {
	e := newDev(t, 1, 0, 0)
	e.up()
	c := client(e.addr(0))
	defer c.Close()
	ctx := context.Background()
	expire := func(p redis.Pipeliner, key string, after time.Duration, fields ...any) {
		p.Do(ctx, append([]any{"HPEXPIREAT", key, time.Now().Add(after).UnixMilli(), "FIELDS", len(fields)}, fields...)...)
	}
	p := c.Pipeline()
	for i := range 200 {
		k := fmt.Sprintf("h:%d", i)
		p.HSet(ctx, k, "soon", 1, "near", 2, "far", 3, "never", 4)
		expire(p, k, 2*time.Second, "soon")
		expire(p, k, 2*time.Minute, "near")
		expire(p, k, time.Hour, "far")
		p.HSet(ctx, "big", fmt.Sprintf("f:%d", i), strings.Repeat("v", 100))
	}
	for i := range 200 {
		expire(p, "big", time.Duration(i+2)*time.Minute, fmt.Sprintf("f:%d", i))
	}
	p.HSet(ctx, "canary", "soon", 1)
	expire(p, "canary", 2*time.Second, "soon")
	if _, err := p.Exec(ctx); err != nil {
		t.Fatal(err)
	}
	importing(t, d, replacing(e.addr(0)), func(*said) {
		d.signal(1, syscall.SIGSTOP)
		defer d.signal(1, syscall.SIGCONT)
		p := c.Pipeline()
		for i := range 200 {
			expire(p, fmt.Sprintf("h:%d", i), time.Hour, "soon") // extended in time, as for keys
			p.HIncrBy(ctx, fmt.Sprintf("h:%d", i), "soon", 1)
		}
		if _, err := p.Exec(ctx); err != nil {
			t.Fatal(err)
		}
		awaitExpiry(t, c)
	})
	got, want := contentOf(t, primaries...), contentOf(t, e.addr(0))
	if len(got) != 201 {
		t.Errorf("%d keys", len(got))
	}
	wantSame(t, got, want)
	cc := redis.NewClusterClient(&redis.ClusterOptions{Addrs: primaries, Protocol: 2, DisableIdentity: true})
	defer cc.Close()
	times := func(c redis.UniversalClient, key string) string {
		fields := c.HKeys(ctx, key).Val()
		slices.Sort(fields)
		return fmt.Sprint(fields, c.HPExpireTime(ctx, key, fields...).Val())
	}
	for key := range want {
		if a, b := times(cc, key), times(c, key); a != b {
			t.Fatalf("%s: %s\nwant %s", key, a, b)
		}
	}
}

func importDatabases(t *testing.T, d *dev, primaries []string) {
	s := redistest.Start(t)
	ctx := context.Background()
	for db := range 3 {
		c := redis.NewClient(&redis.Options{Addr: s.Addr(), DB: db, Protocol: 2, DisableIdentity: true})
		for i := range 10 {
			if err := c.Set(ctx, fmt.Sprintf("k:%d:%d", db, i), db, 0).Err(); err != nil {
				t.Fatal(err)
			}
		}
		_ = c.Close()
	}
	d.ctl("import", "--from", s.Addr(), "--flush", "--yes").want(t, 2, "databases 0, 1, 2", "--db")
	d.ctl("import", "--from", s.Addr(), "--flush", "--yes", "--db", "1", "--no-pause").want(t, 0)
	if got := contentOf(t, primaries...); len(got) != 10 || got["k:1:3"] == "" {
		t.Errorf("%d keys: %v", len(got), got)
	}
	if err := ask(d.addr(0), func(c *redis.Client) error { return c.FlushAll(ctx).Err() }); err != nil {
		t.Fatal(err)
	}
	d.ctl("import", "--from", s.Addr(), "--merge", "--yes", "--db", "2", "--no-pause").want(t, 0)
	if got := contentOf(t, primaries...); got["k:2:3"] == "" || len(got) <= 10 {
		t.Errorf("%d keys: %v", len(got), got)
	}
	// A replica can be given in place of its primary.
	replica := redistest.Start(t, "--replicaof", s.Host+" "+fmt.Sprint(s.Port))
	realnode.Eventually(t, 20*time.Second, func() error {
		if text := replica.Do("INFO", "replication"); !strings.Contains(text, "master_link_status:up") {
			return fmt.Errorf("no link: %s", text)
		}
		return nil
	})
	d.ctl("import", "--from", replica.Addr(), "--db", "0", "--flush", "--dry-run").want(t, 0, "is a replica: its primary "+s.Addr())
}

// One primary of the source does not send its data. The keys of the cluster must stay as they are.
func importUnreadable(t *testing.T, d *dev, primaries []string) {
	var servers []*redistest.Server
	for range 3 {
		servers = append(servers, redistest.Start(t, "--cluster-enabled", "yes"))
	}
	sources := formSource(t, redistest.Lookup(t, "redis-cli"), servers...)
	for value, addrs := range map[string][]string{"of the source": sources, "of the cluster": primaries} {
		c := redis.NewClusterClient(&redis.ClusterOptions{Addrs: addrs, Protocol: 2, DisableIdentity: true})
		if err := errors.Join(c.Set(t.Context(), "b", value, 0).Err(), c.Close()); err != nil {
			t.Fatal(err)
		}
	}
	want := contentOf(t, primaries...)
	servers[2].Do("ACL", "SETUSER", "default", "-psync")
	for _, how := range [][]string{{"--flush", "--dry-run"}, {"--flush", "--yes"}, {"--merge", "--yes"}} {
		d.ctl(append([]string{"import", "--from", sources[0]}, how...)...).want(t, 1, sources[2]+" cannot be imported", "the cluster is unchanged")
		wantSame(t, contentOf(t, primaries...), want)
	}
}

// formSource creates a cluster of three new servers.
func formSource(t *testing.T, cli string, servers ...*redistest.Server) (addrs []string) {
	t.Helper()
	for _, s := range servers {
		addrs = append(addrs, s.Addr())
	}
	out, err := exec.Command(cli, append(append([]string{"--cluster", "create"}, addrs...), "--cluster-yes")...).CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	for _, s := range servers {
		realnode.Eventually(t, 20*time.Second, func() error {
			if text := s.Do("CLUSTER", "INFO"); !strings.Contains(text, "cluster_state:ok") {
				return fmt.Errorf("%s: %s", s.Addr(), text)
			}
			return nil
		})
	}
	return addrs
}

// A cluster of redis-servers is imported during writes.
func importCluster(t *testing.T, d *dev, primaries []string) {
	var servers []*redistest.Server
	for range 3 {
		servers = append(servers, redistest.Start(t, "--cluster-enabled", "yes", "--cluster-node-timeout", "20000"))
	}
	sources := formSource(t, redistest.Lookup(t, "redis-cli"), servers...)
	open := func() redis.UniversalClient {
		return redis.NewClusterClient(&redis.ClusterOptions{Addrs: sources, Protocol: 2, DisableIdentity: true, ReadTimeout: time.Minute})
	}
	c := open()
	defer c.Close()
	populate(t, c, 6000)
	stop := writers(t, open, 3, func(c redis.UniversalClient, rnd *rand.Rand, _ int) { change(c, rnd, rnd.IntN(200)) })
	defer stop()
	r := d.ctl("import", "--from", sources[1], "--flush", "--yes", "--pause", "60s", "-o", "json")
	r.want(t, 0)
	res := resultOf(t, r)
	if n := stop(); n < 100 || res.Writes == 0 || len(res.Sources) != 3 {
		t.Errorf("%d writes, %+v", n, res)
	}
	wantSame(t, contentOf(t, primaries...), contentOf(t, sources...))
}

// Newer servers use other words for cluster mode, and may have several databases in it.
func importNewerClusters(t *testing.T, d *dev, primaries []string) {
	for _, kind := range []struct {
		server, cli string
		directives  []string
		databases   bool
	}{
		{"redis-server-8", "redis-cli-8", nil, false},
		{"valkey-server", "valkey-cli", []string{"--cluster-databases", "4"}, true},
	} {
		t.Run(kind.server, func(t *testing.T) {
			var servers []*redistest.Server
			for range 3 {
				servers = append(servers, redistest.StartPeer(t, kind.server, append([]string{"--cluster-enabled", "yes"}, kind.directives...)...))
			}
			sources := formSource(t, redistest.Peer(t, kind.cli), servers...)
			c := redis.NewClusterClient(&redis.ClusterOptions{Addrs: sources, Protocol: 2, DisableIdentity: true})
			defer c.Close()
			populate(t, c, 500)
			d.ctl("import", "--from", sources[1], "--flush", "--yes", "--pause", "1s").want(t, 0, "imported")
			wantSame(t, contentOf(t, primaries...), contentOf(t, sources...))
			if !kind.databases {
				return
			}
			// One key on each primary.
			for i, key := range []string{"b", "c", "a"} {
				x := servers[i].Dial()
				if x.Do("SELECT", "2"); x.Do("SET", key, "1") != "OK" {
					t.Errorf("%s does not own %s", servers[i].Addr(), key)
				}
				_ = x.Close()
			}
			d.ctl("import", "--from", sources[1], "--flush", "--yes").want(t, 2, "databases 0, 2", "--db")
			d.ctl("import", "--from", sources[1], "--flush", "--yes", "--db", "9").want(t, 2, "out of range")
			d.ctl("import", "--from", sources[1], "--flush", "--yes", "--db", "2", "--pause", "1s").want(t, 0, "imported: the cluster has 3 keys")
		})
	}
}
