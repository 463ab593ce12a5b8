package ctl

import (
	"bufio"
	"context"
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redwingdb/redwing/test/realnode"
)

func TestReshardAndRebalance(t *testing.T) {
	d := newDev(t, 3, 0, 0)
	d.up()
	before := d.members()
	d.ctl("reshard", "--to", d.addr(2), "--slots", "100", "--dry-run").want(t, 0, "gives 50 slots to")
	if after := d.members(); after[d.addr(2)] != before[d.addr(2)] {
		t.Fatalf("a dry run has moved slots: %+v", after)
	}
	d.ctl("reshard", "--to", d.addr(2), "--slots", "100").want(t, 2, "confirm with --yes")
	limit := func(maxmemory string) {
		t.Helper()
		if err := ask(d.addr(2), func(c *redis.Client) error {
			return c.ConfigSet(context.Background(), "maxmemory", maxmemory).Err()
		}); err != nil {
			t.Fatal(err)
		}
	}
	limit("1")
	d.ctl("reshard", "--to", d.addr(2), "--slots", "100", "--yes").want(t, 1, "the target refuses writes: maxmemory is reached")
	limit("0")
	d.ctl("rebalance", "--weight", d.addr(2)+"=2", "--yes").want(t, 0, "done")
	if got := d.members()[d.addr(2)].Slots; got != 8192 {
		t.Errorf("weight 2 of 4 is %d slots", got)
	}
	d.ctl("rebalance", "--weight", d.addr(2)+"=2", "--yes").want(t, 0, "nothing to do")
	d.ctl("rebalance", "--yes").want(t, 0)
	if got := d.members()[d.addr(2)].Slots; got < 5461 || got > 5462 {
		t.Errorf("a third is %d slots", got)
	}
	d.ctl("check").want(t, 0)
}

// A reshard is interrupted during its moves. They continue, every member shows them, and the same
// command follows them to their end.
func TestInterruptedReshard(t *testing.T) {
	t.Parallel()
	// A move ends only when the linked replicas of the target have its keys. A stopped replica
	// delays it until it counts as dead.
	d := newDev(t, 3, 1, 0, "--cluster-node-timeout", "20000")
	d.up()
	stand := d.replicaOf(2)
	d.signal(stand, syscall.SIGSTOP)
	defer d.signal(stand, syscall.SIGCONT)

	args := []string{"-a", d.addr(1), "reshard", "--to", d.addr(2), "--slots", "2000", "--yes"}
	d.interruptWhenMoving(args).want(t, 1, "interrupted", "run the same command again")
	jobs := d.jobs()
	if len(jobs) != 2 || jobs[0].Target != d.addr(2) || jobs[0].State == "success" || jobs[0].Source == jobs[1].Source {
		t.Fatalf("jobs %+v", jobs)
	}
	d.interruptWhenMoving(args).want(t, 1, "2000 of these slots are moving already", "interrupted")
	d.interruptWhenMoving([]string{"-a", d.addr(0), "migrations", "--watch"}).want(t, 1, "interrupted")

	again := command(args...)
	d.whenMoving(again, func() { d.signal(stand, syscall.SIGCONT) }).want(t, 0, "2000 of 2000 slots, done")
	if got := d.members()[d.addr(2)].Slots; got != 5462+2000 {
		t.Errorf("the target owns %d slots", got)
	}
	if jobs := d.jobs(); len(jobs) != 2 || jobs[0].State != "success" || jobs[1].State != "success" {
		t.Errorf("jobs %+v", jobs)
	}
	d.ctl("migrations", "--watch").want(t, 0)
	d.ctl("migrations", "--cancel").want(t, 0, "cancelled 0 moves")
}

// Cancelled moves leave their slots where they are.
func TestCancel(t *testing.T) {
	t.Parallel()
	d := newDev(t, 2, 1, 0, "--cluster-node-timeout", "20000")
	d.up()
	stand := d.replicaOf(1)
	d.signal(stand, syscall.SIGSTOP)
	defer d.signal(stand, syscall.SIGCONT)
	r := command("-a", d.addr(0), "reshard", "--to", d.addr(1), "--slots", "10", "--yes")
	d.whenMoving(r, func() { ctl("-a", d.addr(1), "migrations", "--cancel").want(t, 0, "cancelled 1 move") }).
		want(t, 1, "ended before 10 slots had moved: cancelled")
	if got := d.members()[d.addr(0)].Slots; got != 8192 {
		t.Errorf("the source owns %d slots", got)
	}
}

// A replica of the target that hangs during a move learns of its end before it has the keys. It must still get them.
func TestReplicaHangsDuringMove(t *testing.T) {
	t.Parallel()
	d := newDev(t, 3, 1, 0)
	d.up()
	c := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{d.addr(0)}, Protocol: 2, DisableIdentity: true})
	defer c.Close()
	populate(t, c, 30000)
	stand := d.replicaOf(1)
	d.signal(stand, syscall.SIGSTOP)
	defer d.signal(stand, syscall.SIGCONT)
	d.ctl("reshard", "--from", d.addr(0), "--to", d.addr(1), "--slots", "5000", "--allow-silent-replicas", "--yes").want(t, 0)
	d.signal(stand, syscall.SIGCONT)
	realnode.Eventually(t, 30*time.Second, func() error {
		var keys [2]int64
		for i, node := range []int{1, stand} {
			if err := ask(d.addr(node), func(c *redis.Client) (err error) {
				keys[i], err = c.DBSize(t.Context()).Result()
				return err
			}); err != nil {
				return err
			}
		}
		if keys[0] != keys[1] {
			return fmt.Errorf("the primary has %d keys, its replica %d", keys[0], keys[1])
		}
		return nil
	})
}

// replicaOf returns the index of the replica of node i.
func (d *dev) replicaOf(i int) int {
	d.t.Helper()
	m := d.members()
	for k := range len(m) {
		if m[d.addr(k)].Primary == m[d.addr(i)].ID {
			return k
		}
	}
	d.t.Fatalf("%s has no replica: %+v", d.addr(i), m)
	return 0
}

func (d *dev) signal(i int, sig syscall.Signal) {
	d.t.Helper()
	if err := syscall.Kill(d.pid(i), sig); err != nil {
		d.t.Fatal(err)
	}
}

// whenMoving runs clusterctl and calls f when it shows the progress of a move.
func (d *dev) whenMoving(r *running, f func()) result {
	d.t.Helper()
	pipe, err := r.pipe()
	if err != nil {
		d.t.Fatal(err)
	}
	if err := r.cmd.Start(); err != nil {
		d.t.Fatal(err)
	}
	lines := bufio.NewScanner(pipe)
	called := false
	for lines.Scan() {
		r.err.WriteString(lines.Text() + "\n")
		if !called && strings.HasPrefix(lines.Text(), "      ") && strings.Contains(lines.Text(), " slots, ") {
			called = true
			f()
		}
	}
	out := r.wait()
	if !called {
		d.t.Fatalf("no progress was shown: %s", out)
	}
	return out
}

// interruptWhenMoving sends SIGINT when clusterctl shows the progress of a move.
func (d *dev) interruptWhenMoving(args []string) result {
	d.t.Helper()
	r := command(args...)
	return d.whenMoving(r, func() {
		if err := r.cmd.Process.Signal(syscall.SIGINT); err != nil {
			d.t.Error(err)
		}
	})
}
