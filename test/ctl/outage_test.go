package ctl

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redwingdb/redwing/test/realnode"
)

// clusterInfo returns CLUSTER INFO of node i.
func (d *dev) clusterInfo(i int) (text string, err error) {
	err = ask(d.addr(i), func(c *redis.Client) error {
		text, err = c.ClusterInfo(context.Background()).Result()
		return err
	})
	return text, err
}

// TestOutage kills the primary of a shard, which is no outage, and then the replica that took
// over, which is one. Then it gives the shard up.
func TestOutage(t *testing.T) {
	t.Parallel()
	d := newDev(t, 3, 1, 0)
	d.up()
	const replica = 4 // of node 1
	d.kill(1)
	realnode.Eventually(t, 20*time.Second, func() error {
		text, err := d.clusterInfo(0)
		if err != nil {
			return err
		}
		if !strings.Contains(text, "cluster_state:ok\r\n") || !strings.Contains(text, "cluster_slots_fail:0\r\n") {
			t.Fatalf("while a failover is under way:\n%s", text)
		}
		if m := d.members()[d.addr(replica)]; m.Slots != 5461 {
			return fmt.Errorf("the replica is %+v", m)
		}
		return nil
	})
	if r := d.ctl("status"); !strings.HasPrefix(r.out, "cluster ok, 16384 of 16384") {
		t.Errorf("after the failover: %s", r)
	}

	d.ctl("events").want(t, 0, d.addr(replica)+" took over from "+d.addr(1)+", which")
	failover := func() error { // every node knows the phases, once the new primary serves
		for _, i := range []int{0, 2, 3, replica, 5} {
			text := ""
			if err := ask(d.addr(i), func(c *redis.Client) (err error) {
				text, err = c.Info(context.Background(), "cluster").Result()
				return err
			}); err != nil {
				return err
			}
			if !strings.Contains(text, "redwing_failovers:1\r\n") || !regexp.MustCompile(`redwing_last_failover:time_ms=\d+,node=`+d.addr(replica)+
				`,peer=`+d.addr(1)+`,mode=auto,cause=(refused|silent),lost_bytes=-?\d+,confirmed_ms=\d+,lease_over_ms=\d+,.*,serving_ms=\d+\r`).MatchString(text) {
				return fmt.Errorf("%s: %s", d.addr(i), text)
			}
		}
		return nil
	}
	realnode.Eventually(t, 10*time.Second, failover)

	d.kill(replica)
	realnode.Eventually(t, 20*time.Second, func() error {
		text, err := d.clusterInfo(0)
		if err != nil {
			return err
		}
		if !strings.Contains(text, "cluster_state:fail\r\ncluster_slots_assigned:16384\r\ncluster_slots_ok:10923\r\ncluster_slots_pfail:0\r\ncluster_slots_fail:5461\r\n") {
			return fmt.Errorf("no outage:\n%s", text)
		}
		return nil
	})
	// The reason follows as soon as the leader has logged for whom the shard waits.
	down := regexp.MustCompile(`^DOWN: the 5461 slots of ` + d.addr(replica) + ` are not served(: no copy .* waits for .*)?\ncluster fail, 10923 of 16384 slots`)
	if r := d.ctl("status"); !down.MatchString(r.out) {
		t.Errorf("status: %s", r)
	}
	d.ctl("check").want(t, 3, d.addr(replica)+" is the primary of a shard that is down: 5461 slots are not served", "10923 of 16384")

	// Neither will come back.
	d.ctl("remove-node", d.addr(replica), "--yes").want(t, 1, "--lose-data")
	d.ctl("remove-node", d.addr(1), "--lose-data", "--yes").want(t, 0, "give up the shard of "+d.addr(replica))
	d.ctl("events").want(t, 0, "5461 slots of "+d.addr(replica)+" not served: no", "in 5461 slots of "+d.addr(replica)+",", "given up by the", d.addr(1)+" has left the cluster")
	d.ctl("check").want(t, 0, "healthy: 4 nodes, 2 shards, 16384 of 16384 slots covered")
}

// TestRecoverQuorum: two of three voters are lost. The third one goes on by order of the operator, and
// the others follow it when they come back after all.
func TestRecoverQuorum(t *testing.T) {
	t.Parallel()
	d := newDev(t, 3, 0, 0)
	d.up()
	d.ctl("recover", "--force-quorum", "--yes").want(t, 1, "still have a majority")
	d.kill(1)
	d.kill(2)
	realnode.Eventually(t, 20*time.Second, func() error {
		if r := d.ctl("check"); !r.says("lost for good: clusterctl recover --force-quorum") {
			return r
		}
		return nil
	})
	d.ctl("recover", "--yes").want(t, 2, "--force-quorum is missing")
	d.ctl("recover", "--force-quorum", "--yes").want(t, 0, "no answer from "+d.addr(1)+", "+d.addr(2), "becomes the only voter")
	if r := d.ctl("status"); r.says("no majority") {
		t.Errorf("recover ended too early: %s", r)
	}
	realnode.Eventually(t, 20*time.Second, func() error {
		if r := d.ctl("status"); !strings.Contains(r.out, " slots of "+d.addr(2)+" are not served") {
			return r
		}
		return ask(d.addr(0), func(c *redis.Client) error { return c.Set(context.Background(), "{3}", "x", 0).Err() }) // slot 1584
	})
	d.up()
	d.healthy(t, "healthy: 3 nodes, 3 shards, 16384 of 16384 slots covered")
	for i := range 3 {
		ctl("-a", d.addr(i), "events").want(t, 0, "cluster recovered by force", d.addr(0)+" is the")
	}
}

// TestHungVoters: two of three voters hang. The replica that is left says that nothing is served.
func TestHungVoters(t *testing.T) {
	t.Parallel()
	d := newDev(t, 1, 2, 0)
	d.up()
	for _, i := range []int{0, 1} {
		d.signal(i, syscall.SIGSTOP)
		defer d.signal(i, syscall.SIGCONT)
	}
	realnode.Eventually(t, 20*time.Second, func() error {
		text, err := d.clusterInfo(2)
		if err == nil && !strings.Contains(text, "cluster_state:fail\r\n") {
			err = fmt.Errorf("no outage:\n%s", text)
		}
		return err
	})
}
