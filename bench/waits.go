package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/redwingdb/redwing/internal/slots"
)

func waitRows() []row {
	return []row{{"waits while data is copied or expires", compareChores}, {"waits while slots move", compareMoveWaits}}
}

// chore is work that a server does while it serves clients. i is the server's index.
type chore struct {
	name    string
	prepare func(i int) error // may be nil
	run     func(i int) error
}

// compareChores measures the waits of clients while a server copies its 2 million keys, or a million others expire.
func compareChores(ctx context.Context, o *options, t *table) error {
	n := o.scaled(2_000_000)
	return withAll(ctx, o, "plain", func(servers []*server) error {
		return withAll(ctx, o, "plain", func(replicas []*server) error {
			for i, s := range servers {
				if err := errors.Join(replicas[i].yield(), s.fill(ctx, n), s.await(ctx, "CONFIG SET repl-diskless-sync-delay 0", "+OK")); err != nil {
					return err
				}
			}
			save := func(command, done string) func(int) error {
				return func(i int) error {
					return errors.Join(servers[i].await(ctx, command, "+"), servers[i].await(ctx, "INFO persistence", done))
				}
			}
			key := func() string { return fmt.Sprintf("key:%012d", rand.IntN(n)) }
			return compareWaits(ctx, o, t, servers, key, []chore{
				{name: "BGSAVE", run: save("BGSAVE", "rdb_bgsave_in_progress:0")},
				{name: "AOF rewrite", run: save("BGREWRITEAOF", "aof_rewrite_in_progress:0")},
				{"full sync", func(i int) error { return replicas[i].await(ctx, "FLUSHALL SYNC", "+OK") }, func(i int) error {
					r := replicas[i]
					return errors.Join(r.await(ctx, fmt.Sprintf("REPLICAOF 127.0.0.1 %d", servers[i].port), "+OK"),
						r.await(ctx, "INFO replication", "master_link_status:up"), r.await(ctx, "REPLICAOF NO ONE", "+OK"))
				}},
				{"expiry", func(i int) error { return servers[i].expireAtOnce(ctx, n/2) },
					func(i int) error { return servers[i].await(ctx, "INFO keyspace", ",expires=0,") }},
			})
		})
	})
}

// beforeExpiry is the time that expireAtOnce leaves for starting clients.
const beforeExpiry = 50 * time.Millisecond

// expireAtOnce adds n keys with the same expiry, and returns just before that.
func (s *server) expireAtOnce(ctx context.Context, n int) error {
	due := time.Now().Add(time.Second + time.Duration(n)*3*time.Microsecond)
	at := strconv.FormatInt(due.UnixMilli(), 10)
	if err := s.send(ctx, n, func(i int) []string { return []string{"SET", fmt.Sprintf("ttl:%012d", i), value, "PXAT", at} }); err != nil {
		return err
	}
	left := time.Until(due) - beforeExpiry
	if left < 0 {
		return errors.New("filling took too long")
	}
	return pauseFor(ctx, left)
}

// compareMoveWaits measures the waits of clients of a primary's other slots while it gives half a million
// keys away. measureMoves has the clients of the slots that move.
func compareMoveWaits(ctx context.Context, o *options, t *table) (err error) {
	dir, err := os.MkdirTemp("", "redwing-bench")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	var moving, staying []string
	for i := range o.scaled(2_000_000) {
		key := fmt.Sprintf("key:%012d", i)
		if slot := slots.Of([]byte(key)); slot < maxMoved {
			moving = append(moving, key)
		} else if slot < firstSlots && len(staying) < 100_000 {
			staying = append(staying, key)
		}
	}
	list := slices.CompactFunc(movers(o), func(a, b *mover) bool { return a.pair == b.pair })
	var sources []*server
	for _, m := range list {
		defer m.pair.stop()
		if err := m.pair.start(ctx, dir); err != nil {
			return err
		}
		s := m.pair.servers[0]
		sources = append(sources, s)
		if err := errors.Join(m.pair.servers[1].yield(), s.send(ctx, len(moving), func(i int) []string { return []string{"SET", moving[i], value} })); err != nil {
			return err
		}
	}
	move := func(i int) error {
		_, err := list[i].move(ctx, maxMoved)
		return err
	}
	moveBack := func(i int) error {
		if list[i].pair.at == 0 {
			return nil
		}
		return move(i)
	}
	return compareWaits(ctx, o, t, sources, func() string { return staying[rand.IntN(len(staying))] }, []chore{{"slot move", moveBack, move}})
}

// maxWaitRounds bounds the rounds of compareWaits, whose bursts take seconds.
const maxWaitRounds = 5

// compareWaits lets each server do each chore once a round, in changing order and at half load.
//
// With -trivial, Redwing does each chore once more while the load goes to the trivial server. That one has nothing
// to do with the chore, so its clients wait only for the machine.
func compareWaits(ctx context.Context, o *options, t *table, servers []*server, key func() string, chores []chore) (err error) {
	load, err := halfLoad(ctx, o, servers, key)
	if err != nil {
		return err
	}
	n := len(servers)
	if o.trivial != "" {
		trivial, stop, startErr := startAll(ctx, []program{{"trivial", o.trivial}}, "plain")
		if startErr != nil {
			return startErr
		}
		defer func() { err = errors.Join(err, stop()) }()
		servers = slices.Concat(servers, trivial)
	}
	none := chore{name: fmt.Sprintf("%.0f requests a second", load.rate), run: func(int) error { return pauseFor(ctx, 2*time.Second) }}
	var usual [][]float64 // p99.9 without a chore
	for _, c := range append([]chore{none}, chores...) {
		p50, p999, longest := make([][]float64, len(servers)), make([][]float64, len(servers)), make([][]float64, len(servers))
		for range min(o.rounds, maxWaitRounds) {
			for _, i := range rand.Perm(len(servers)) {
				waits, err := c.measure(load, servers[i], i%n)
				if err != nil {
					return fmt.Errorf("%s, %s: %w", servers[i].name, c.name, err)
				}
				p50[i] = append(p50[i], millis(waits[len(waits)/2]))
				p999[i] = append(p999[i], millis(waits[len(waits)*999/1000]))
				longest[i] = append(longest[i], millis(waits[len(waits)-1]))
			}
		}
		add := func(name, unit, target string, values [][]float64) {
			t.add(figure{c.name + ", " + name, unit, target, values[:n]})
			if len(values) > n {
				t.add(figure{"  of a trivial server beside it", unit, "", values[n:]})
			}
		}
		add("median", "ms", "", p50)
		add("p99.9", "ms", "", p999)
		add("longest wait", "ms", "<= 5 ms", longest)
		if usual == nil {
			usual = p999
			continue
		}
		over := make([]float64, len(servers))
		for i := range over {
			over[i] = median(p999[i]) / median(usual[i])
		}
		add("p99.9 over the usual one", "", "<= 1.5", once(over...))
	}
	return nil
}

func (c chore) measure(load steadyLoad, s *server, i int) ([]time.Duration, error) {
	if c.prepare != nil {
		if err := c.prepare(i); err != nil {
			return nil, err
		}
	}
	return load.during(s, func() error { return c.run(i) })
}

// yield gives all threads of s the lowest priority: a replica usually has a machine of its own.
func (s *server) yield() error {
	threads, err := os.ReadDir(fmt.Sprintf("/proc/%d/task", s.cmd.Process.Pid))
	for _, thread := range threads {
		if id, aerr := strconv.Atoi(thread.Name()); aerr == nil {
			err = errors.Join(err, syscall.Setpriority(syscall.PRIO_PROCESS, id, 19))
		}
	}
	return err
}
