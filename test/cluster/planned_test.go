package cluster

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/rueidis"
	"github.com/redwingdb/redwing/test/realnode"
)

// TestPlannedChanges checks that clients see no error when replicas take over in an orderly way, when
// slots move, and when nodes restart. go-redis and rueidis run with their defaults. Clients that only
// follow MOVED see the errors that those two would hide.
func TestPlannedChanges(t *testing.T) {
	rounds := 12
	if testing.Short() {
		rounds = 3
	}
	cluster := start(t, 4)
	cluster.create(t, 1)
	awaitReplicas := func() {
		t.Helper()
		realnode.Eventually(t, 30*time.Second, func() error {
			replicas := cluster.byRole(t, "slave")
			if len(replicas) != 2 {
				return fmt.Errorf("%d replicas", len(replicas))
			}
			return errors.Join(linkedReplica(replicas[0]), linkedReplica(replicas[1]))
		})
	}
	awaitReplicas()
	l := startPlannedLoad(t, cluster.addrs(), nil)
	l.readEverywhere(cluster.addrs())
	for round := range rounds {
		l.awaitProgress()
		l.forgetLongest()
		primaries, what := cluster.byRole(t, "master"), ""
		switch round % 3 {
		case 0:
			what = "drain"
			clusterctl(t, primaries[0], "drain", "--yes", primaries[round/3%2].Addr)
		case 1:
			what = "reshard"
			from := round / 3 % 2
			clusterctl(t, primaries[0], "reshard", "--yes", "--from", primaries[from].Addr, "--to", primaries[1-from].Addr, "--slots", "3000")
		case 2:
			what = "restart"
			old := primaries[round/3%2]
			old.Signal(syscall.SIGTERM)
			old.Ended(20 * time.Second)
			old.Start()
			old.AwaitLoaded()
		}
		l.awaitProgress()
		awaitReplicas()
		t.Logf("%s: longest wait of a write %v, of a read %v, of a blocked one %v, of an occasional write %v", what,
			l.writes.longest(), l.reads.longest(), l.blocks.longest(), l.seldom.longest())
	}
	l.finish()
}

// calls counts the outcomes of one kind of call.
type calls struct {
	what string
	done atomic.Int64
	most atomic.Int64 // longest duration of a call since forgetLongest, ns
	errs sync.Map     // text of an error -> *failure
}

// failure is an error that calls have ended with.
type failure struct {
	n     atomic.Int64
	first string // what go-redis had tried for the first of them
}

func (c *calls) longest() time.Duration {
	return time.Duration(c.most.Load()).Round(time.Millisecond)
}

// plainClient returns a cluster client of go-redis with default options. It notes its attempts.
func plainClient(t *testing.T, addrs []string, secure *tls.Config) *redis.ClusterClient {
	c := redis.NewClusterClient(&redis.ClusterOptions{TLSConfig: secure, Addrs: addrs})
	c.OnNewNode(func(node *redis.Client) { node.AddHook(attemptHook(node.Options().Addr)) })
	t.Cleanup(func() { c.Close() })
	return c
}

// note records a call that began at began. It ignores calls interrupted by the end of the test.
func (c *calls) note(ctx context.Context, began time.Time, err error) {
	if ctx.Err() != nil {
		return
	}
	c.done.Add(1)
	for d := int64(time.Since(began)); ; {
		if old := c.most.Load(); d <= old || c.most.CompareAndSwap(old, d) {
			break
		}
	}
	if err != nil {
		f := new(failure)
		if a, ok := ctx.Value(attemptsKey{}).(*attempts); ok {
			f.first = a.String()
		}
		old, _ := c.errs.LoadOrStore(err.Error(), f)
		old.(*failure).n.Add(1)
	}
}

func (c *calls) failed() (sum int64) {
	c.errs.Range(func(_, n any) bool { sum += n.(*failure).n.Load(); return true })
	return sum
}

func (c *calls) errors() string {
	var b strings.Builder
	c.errs.Range(func(text, f any) bool {
		fmt.Fprintf(&b, "\n%d x %s%s", f.(*failure).n.Load(), text, f.(*failure).first)
		return true
	})
	return b.String()
}

// plannedLoad is a load of clients of every kind.
type plannedLoad struct {
	t                     *testing.T
	ctx                   context.Context // of all calls
	cancel                context.CancelFunc
	wg                    sync.WaitGroup
	writes, reads, blocks calls
	seldom                calls    // of clients that send a command only now and then
	counted               [4]int64 // newest replies of INCR, one per writer
}

// startPlannedLoad begins to use the cluster at addrs, over TLS if secure is not nil.
func startPlannedLoad(t *testing.T, addrs []string, secure *tls.Config) *plannedLoad {
	ctx, cancel := context.WithCancel(context.Background())
	l := &plannedLoad{t: t, ctx: ctx, cancel: cancel}
	l.writes.what, l.reads.what, l.blocks.what = "writes", "reads", "blocked reads"
	l.seldom.what = "occasional writes"
	t.Cleanup(l.stop)
	redis.SetLogger(silent{})
	goRedis := plainClient(t, addrs, secure)
	fromReplicas := redis.NewClusterClient(&redis.ClusterOptions{TLSConfig: secure, Addrs: addrs, ReadOnly: true, RouteRandomly: true})
	ru, err := rueidis.NewClient(rueidis.ClientOption{TLSConfig: secure, InitAddress: addrs, DisableCache: true})
	if err != nil {
		t.Fatal(err)
	}
	ruReplicas, err := rueidis.NewClient(rueidis.ClientOption{TLSConfig: secure, InitAddress: addrs, DisableCache: true, SendToReplicas: func(c rueidis.Completed) bool { return c.IsReadOnly() }})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { fromReplicas.Close(); ru.Close(); ruReplicas.Close() })
	for i := range 4 {
		n, q := "n:"+strconv.Itoa(i), "q:"+strconv.Itoa(i)
		l.loop(&l.writes, func(ctx context.Context) error {
			v, err := goRedis.Incr(ctx, n).Result()
			if err == nil && v <= l.counted[i] {
				return fmt.Errorf("%s counts %d after %d", n, v, l.counted[i])
			}
			l.counted[i] = v
			return err
		})
		l.loop(&l.writes, func(ctx context.Context) error { return ru.Do(ctx, ru.B().Incr().Key("r"+n).Build()).Error() })
		l.loop(&l.writes, func(ctx context.Context) error {
			_, err := goRedis.TxPipelined(ctx, func(p redis.Pipeliner) error {
				p.Incr(ctx, "{t}"+n)
				p.Get(ctx, "{t}"+n)
				return nil
			})
			return err
		})
		l.loop(&l.reads, func(ctx context.Context) error { return found(fromReplicas.Get(ctx, n).Err()) })
		l.loop(&l.reads, func(ctx context.Context) error {
			return found(ruReplicas.Do(ctx, ruReplicas.B().Get().Key("r"+n).Build()).Error())
		})
		l.loop(&l.blocks, func(ctx context.Context) error { return found(goRedis.BLPop(ctx, 2*time.Second, q).Err()) })
		l.loop(&l.blocks, func(ctx context.Context) error {
			return found(ru.Do(ctx, ru.B().Blpop().Key("r"+q).Timeout(2).Build()).Error())
		})
		// Some waits end. (go-redis follows only 3 redirections per call.)
		l.loop(&l.writes, func(ctx context.Context) error {
			time.Sleep(20 * time.Millisecond)
			return errors.Join(goRedis.RPush(ctx, q, "v").Err(), goRedis.RPush(ctx, "r"+q, "v").Err())
		})
	}
	// Between two commands of these clients a node can hand its shard over and end.
	for i := range 8 {
		pause, key := time.Duration(i+1)*120*time.Millisecond, "s:"+strconv.Itoa(i)
		own := plainClient(t, addrs, secure)
		l.every(pause, &l.seldom, func(ctx context.Context) error { return own.Incr(ctx, key).Err() })
		ownRu, err := rueidis.NewClient(rueidis.ClientOption{TLSConfig: secure, InitAddress: addrs})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(ownRu.Close)
		l.every(pause, &l.seldom, func(ctx context.Context) error {
			if err := ownRu.Do(ctx, ownRu.B().Incr().Key("r"+key).Build()).Error(); err != nil {
				return fmt.Errorf("rueidis, every %v: %w", pause, err)
			}
			return nil
		})
	}
	// Clients that see everything except MOVED.
	for _, addr := range addrs {
		conns := map[string]*redis.Client{}
		for _, addr := range addrs {
			conns[addr] = redis.NewClient(&redis.Options{TLSConfig: secure, Addr: addr, Protocol: 2, DisableIdentity: true, MaxRetries: -1, PoolSize: 1, ReadTimeout: 10 * time.Second})
			t.Cleanup(func() { conns[addr].Close() })
		}
		at, v := addr, int64(0)
		l.loop(&l.writes, func(ctx context.Context) (err error) {
			v++
			at, err = setFollowing(ctx, conns, at, "raw:"+addr, v)
			return lostConnection(err)
		})
	}
	return l
}

// loop calls f again and again until the load is stopped, and notes the outcomes.
func (l *plannedLoad) loop(c *calls, f func(context.Context) error) {
	l.every(time.Millisecond, c, f) // many clients, but no saturated machine
}

// every is loop with a pause between two calls.
func (l *plannedLoad) every(pause time.Duration, c *calls, f func(context.Context) error) {
	l.wg.Go(func() {
		for l.ctx.Err() == nil {
			began := time.Now()
			ctx, _ := traced(l.ctx)
			c.note(ctx, began, f(ctx))
			select {
			case <-time.After(pause):
			case <-l.ctx.Done():
			}
		}
	})
}

// readEverywhere reads a key from every node of its shard, without following MOVED.
func (l *plannedLoad) readEverywhere(addrs []string) {
	for _, addr := range addrs {
		reader := redis.NewClient(&redis.Options{Addr: addr, Protocol: 2, DisableIdentity: true, MaxRetries: -1, PoolSize: 1,
			OnConnect: func(ctx context.Context, cn *redis.Conn) error { return cn.ReadOnly(ctx).Err() }})
		l.t.Cleanup(func() { reader.Close() })
		l.loop(&l.reads, func(ctx context.Context) error {
			err := found(reader.Get(ctx, "n:0").Err())
			if redis.HasErrorPrefix(err, "MOVED") { // a node of another shard
				return nil
			}
			return lostConnection(err)
		})
	}
}

// found ignores the error for a missing key.
func found(err error) error {
	if errors.Is(err, redis.Nil) || rueidis.IsRedisNil(err) {
		return nil
	}
	return err
}

// lostConnection ignores errors that clients of a restarting process must expect: a closed
// connection, and a first reply that it is loading.
func lostConnection(err error) error {
	var reply redis.Error
	if !errors.As(err, &reply) || redis.HasErrorPrefix(err, "LOADING") {
		return nil
	}
	return err
}

func (l *plannedLoad) forgetLongest() {
	for _, c := range []*calls{&l.writes, &l.reads, &l.blocks, &l.seldom} {
		c.most.Store(0)
	}
}

func (l *plannedLoad) stop() {
	l.cancel()
	l.wg.Wait()
}

// finish stops the load and fails the test if a call has failed.
func (l *plannedLoad) finish() {
	l.t.Helper()
	l.stop()
	for _, c := range []*calls{&l.writes, &l.reads, &l.blocks, &l.seldom} {
		l.t.Logf("%s: %d, longest wait %v", c.what, c.done.Load(), c.longest())
		if n := c.failed(); n > 0 {
			l.t.Errorf("%d of %d %s failed: %s", n, c.done.Load(), c.what, c.errors())
		}
	}
}

// awaitProgress waits until each kind of call has had several more replies.
func (l *plannedLoad) awaitProgress() {
	l.t.Helper()
	writes, reads := l.writes.done.Load()+1000, l.reads.done.Load()+1000
	realnode.Eventually(l.t, 20*time.Second, func() error {
		if w, r := l.writes.done.Load(), l.reads.done.Load(); w < writes || r < reads {
			return fmt.Errorf("%d writes and %d reads, want %d and %d", w, r, writes, reads)
		}
		return nil
	})
}

// A node without a vote gets no heartbeats, and its first question to the leader finds no connection. Until
// it has an answer it suspects all primaries, and refuses CLUSTER FAILOVER.
func TestFailoverAfterRestartOfReplica(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes more than 3 s")
	}
	cluster := start(t, 4, "--cluster-node-timeout", "600000")
	cluster.create(t, 1)
	voters := cluster.voters(cluster[0])
	replica := cluster[slices.IndexFunc(cluster, func(p *process) bool { return !slices.Contains(voters, p) })]
	replica.Kill()
	replica.Start()
	realnode.Eventually(t, time.Minute, func() error { return linkedReplica(replica) })
	clusterctl(t, cluster[0], "failover", "--yes", replica.Addr)
}
