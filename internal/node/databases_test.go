package node

import (
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"github.com/redwingdb/redwing/internal/disk"
	"github.com/redwingdb/redwing/internal/redistest"
	"github.com/redwingdb/redwing/internal/slots"
	"github.com/redwingdb/redwing/internal/topology"
)

// TestClusterDatabases: a cluster with several databases counts, moves and deletes the keys of all
// of them, as Valkey 9 does.
func TestClusterDatabases(t *testing.T) {
	several := []string{"--cluster-databases", "4"}
	to, from := twoShards(t, 16378, several...)
	source, target := string(from.n.cluster.Self()), string(to.n.cluster.Self())
	a := keyFrom(16378)
	b := "{" + a + "}b"
	slot := strconv.Itoa(int(slots.Of([]byte(a))))
	from.awaitReply("SET "+a+" 0", "+OK")
	x, y := from.dial(), to.dial()
	script := func(c *redistest.Conn, lines ...string) {
		t.Helper()
		for _, line := range lines {
			request, want, _ := strings.Cut(line, " -> ")
			if got := c.Do(strings.Fields(request)...); got != want {
				t.Errorf("%s: %q, want %q", request, got, want)
			}
		}
	}

	t.Run("commands", func(t *testing.T) {
		script(x,
			"SELECT 4 -> -ERR DB index is out of range",
			"SELECT 3 -> OK",
			"SET "+a+" 3 -> OK",
			"SET "+b+" 3 -> OK",
			"COPY "+b+" "+b+" DB 1 -> 1",
			"COPY "+b+" "+b+" DB 4 -> -ERR DB index is out of range",
			"MOVE "+b+" 2 -> 1",
			"SWAPDB 0 1 -> -ERR SWAPDB is not allowed in cluster mode",
			"CLUSTER COUNTKEYSINSLOT "+slot+" -> 1",
			"CLUSTER GETKEYSINSLOT "+slot+" 9 -> "+a,
			"DBSIZE -> 1",
		)
		if got := x.Do("CLUSTER", "SLOT-STATS", "SLOTSRANGE", slot, slot); got != slot+"\nkey-count\n4" {
			t.Errorf("%q", got)
		}
		from.awaitView("all keys", func(v *topology.View) bool { return v.ShardOf(topology.NodeID(source)).Keys >= 2 })
	})

	t.Run("other number", func(t *testing.T) {
		alone := serveMember(t, disk.OS{}, t.TempDir(), "--cluster-databases", "2").up()
		if got := alone.do("CLUSTER", "MEET", "127.0.0.1", strconv.Itoa(to.port)); !strings.Contains(got, "has 2, the cluster 4 (cluster-databases)") {
			t.Error(got)
		}
		alone.end()
	})

	t.Run("atomic move", func(t *testing.T) {
		job := to.do("CLUSTER", "MIGRATION", "IMPORT", slot, slot)
		to.awaitView("that the slot has come", func(v *topology.View) bool { return v.Move(job) != nil && !v.Move(job).IsOpen() })
		script(y,
			"GET "+a+" -> 0", "SELECT 1 -> OK", "GET "+b+" -> 3", "SELECT 2 -> OK", "GET "+b+" -> 3", "SELECT 3 -> OK", "GET "+a+" -> 3", "DBSIZE -> 1",
		)
		from.await("that the source has dropped its keys", func() bool { return from.n.keyspace.Keys() == 0 })
	})

	// Back by keys: while the slot is half-way moved, each database counts by itself.
	t.Run("move by keys", func(t *testing.T) {
		migrate := func(db, key string) string {
			return "MIGRATE 127.0.0.1 " + strconv.Itoa(from.port) + " " + key + " " + db + " 5000 -> OK"
		}
		ask := " -> -ASK " + slot + " 127.0.0.1:" + strconv.Itoa(from.port)
		const again = " -> -TRYAGAIN Multiple keys request during rehashing of slot"
		script(x, "CLUSTER SETSLOT "+slot+" IMPORTING "+target+" -> OK")
		script(y, "CLUSTER SETSLOT "+slot+" MIGRATING "+source+" -> OK",
			"SELECT 0 -> OK", migrate("0", a), "GET "+a+ask,
			"SELECT 3 -> OK", "GET "+a+" -> 3", "MOVE "+a+" 1"+again, "COPY "+a+" "+a+" DB 0"+again,
			"MULTI -> OK", "GET "+a+" -> QUEUED", "SELECT 1 -> QUEUED", "GET "+b+" -> QUEUED", "EXEC -> 3\nOK\n3",
			"MULTI -> OK", "SELECT 0 -> QUEUED", "GET "+a+" -> QUEUED", "EXEC"+ask,
			"CLUSTER SETSLOT "+slot+" NODE "+source+" -> -ERR Can't assign hashslot "+slot+" to a different node while I still hold keys for this hash slot.",
			"SELECT 3 -> OK", migrate("3", a), "SELECT 1 -> OK", migrate("1", b), "SELECT 2 -> OK", migrate("2", b),
			"CLUSTER SETSLOT "+slot+" NODE "+source+" -> OK",
		)
		from.awaitView("the slot", func(v *topology.View) bool { return string(v.Owner(slots.Of([]byte(a))).Primary) == source })
		script(x, "SELECT 0 -> OK", "GET "+a+" -> 0", "SELECT 2 -> OK", "GET "+b+" -> 3")
	})

	// redis-cli 7.0 and 8.0 move only the keys of database 0, and their fix then ends the move.
	t.Run("keys that a tool has overlooked", func(t *testing.T) {
		script(y, "CLUSTER SETSLOT "+slot+" IMPORTING "+source+" -> OK",
			"SELECT 1 -> OK", "ASKING -> OK", "SET "+a+" 1 -> OK",
			"CLUSTER SETSLOT "+slot+" STABLE -> -ERR Slot "+slot+" still has keys here in databases above 0: "+
				"move them with valkey-cli --cluster fix, or delete them with CLUSTER FLUSHSLOT",
			"CLUSTER FLUSHSLOT "+slot+" -> OK",
			"CLUSTER SETSLOT "+slot+" STABLE -> OK",
		)
	})

	t.Run("delete", func(t *testing.T) {
		script(x, "SELECT 0 -> OK", "DEL "+a+" -> 1")
		for _, c := range []struct{ want, command string }{
			{"-ERR DB must be empty to perform CLUSTER FLUSHSLOTS.", "FLUSHSLOTS"},
			{"-ERR CLUSTER RESET can't be called with master nodes containing keys", "RESET"},
			{"-ERR To set a master the node must be empty and without assigned slots.", "REPLICATE " + target},
		} {
			from.is(c.want, append([]string{"CLUSTER"}, strings.Fields(c.command)...)...)
		}
		script(x, "CLUSTER FLUSHSLOT "+slot+" -> OK")
		if n := from.n.keyspace.Keys(); n != 0 {
			t.Errorf("%d keys are left", n)
		}
	})

	// valkey-cli moves the keys of each database by itself.
	t.Run("valkey-cli", func(t *testing.T) {
		tool := redistest.Peer(t, "valkey-cli")
		for db := range 4 {
			script(x, "SELECT "+strconv.Itoa(db)+" -> OK", "SET "+a+" 1 -> OK")
		}
		out, err := exec.Command(tool, "--cluster", "reshard", "127.0.0.1:"+strconv.Itoa(to.port), "--cluster-yes",
			"--cluster-from", source, "--cluster-to", target, "--cluster-slots", "6").CombinedOutput()
		if err != nil || from.n.keyspace.Keys() != 0 || to.n.keyspace.Keys() != 4 {
			t.Errorf("%v, %d keys have moved: %s", err, to.n.keyspace.Keys(), out)
		}
	})
	from.end()
	to.end()
}
