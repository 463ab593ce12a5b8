package cluster

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redwingdb/redwing/test/realnode"
)

// TestDeposedPrimaryServesNoReads: a forced failover falls into a script. The old primary cannot follow its
// successor until the script has ended, and then has a write that the cluster has lost.
func TestDeposedPrimaryServesNoReads(t *testing.T) {
	sideBySide(t)
	n := start(t, 4, "--busy-reply-threshold", "0", "--repl-ping-replica-period", "3600")
	n.create(t, 1)
	old, successor := n[0], n[2]
	old.awaitLast("OK", "SET {b}k before")
	successor.awaitLast("before", "READONLY", "GET {b}k")

	const script = `redis.call('mset',KEYS[1],'lost',KEYS[2],'lost') repeat until redis.call('info','commandstats'):find('cmdstat_echo')`
	runner, err := old.connect()
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() {
		_, err := runner.try("EVAL", script, "2", "{b}k", "{b}new")
		ended <- err
	}()
	await := func(field, prefix string) {
		t.Helper()
		realnode.Eventually(t, 30*time.Second, func() error {
			if got, err := old.Field(field, "INFO"); !strings.HasPrefix(got, prefix) {
				return fmt.Errorf("%s is %q (%v)", field, got, err)
			}
			return nil
		})
	}
	await("db0", "keys=2")
	successor.must("CLUSTER", "FAILOVER", "FORCE")
	await("role", "slave")
	old.awaitLast("MOVED 3300 "+successor.Addr, "READONLY", "GET {b}k")
	old.awaitLast("MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.", "READONLY", "DBSIZE")

	old.must("ECHO", "end")
	if err := <-ended; err == nil {
		t.Error("the lost write was acknowledged")
	}
	realnode.Eventually(t, 30*time.Second, func() error {
		c, err := old.connect()
		if err != nil {
			return err
		}
		defer c.Close()
		c.must("READONLY")
		got, err := c.try("GET", "{b}k")
		if err == nil && got != "before" {
			t.Fatalf("the old primary reads %q", got)
		}
		return err
	})
}
