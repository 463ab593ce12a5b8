package node

import (
	"strconv"
	"testing"

	"github.com/redwingdb/redwing/internal/disk"
	"github.com/redwingdb/redwing/internal/disk/disktest"
	"github.com/redwingdb/redwing/internal/persist/aof"
	"github.com/redwingdb/redwing/internal/topology"
)

// TestFailingDiskIsNotInSync: with appendfsync always, a replica whose disk is full leaves the in-sync
// set, and returns only with a new file.
func TestFailingDiskIsNotInSync(t *testing.T) {
	logged := []string{"--appendonly", "yes", "--appendfsync", "always"}
	files := disktest.New("/d")
	p, r := serveMember(t, disk.OS{}, t.TempDir(), logged...), serveMember(t, files, tempDir(t, files), logged...)
	p.awaitReply("CLUSTER ADDSLOTSRANGE 0 16383", "+OK")
	p.awaitReply("SET k v", "+OK")
	r.awaitReply("CLUSTER MEET 127.0.0.1 "+strconv.Itoa(p.port), "+OK")
	r.awaitReply("CLUSTER REPLICATE "+string(p.n.cluster.Self()), "+OK")
	p.awaitReply("CLUSTER WRITE-CONCERN SET sync-writes always", "+OK")
	inSync := func(v *topology.View) bool {
		return v.ShardOf(r.n.cluster.Self()).IsInSync(r.n.cluster.Self(), r.n.cluster.RunID())
	}
	p.awaitView("the replica in sync", inSync)

	files.SetCapacity(1)
	// The replica fails to write a new file after one second, when it could have joined again.
	r.await("a rewrite that has failed", func() bool {
		p.awaitReply("SET k w", "+OK")
		if r.n.rewrites.File().State() != aof.On && p.do("SET", "k", "x") == "OK" && inSync(p.n.cluster.View()) {
			t.Fatal("a write is confirmed by a copy without a file")
		}
		return r.n.rewrites.Status().Failures >= 2
	})
	files.Heal()
	p.awaitView("the replica in sync again", inSync)
	r.endNow()
	p.endNow()
}

// TestPromotedCopyWaitsForItsFile: with appendfsync always, a replica that is promoted right after a
// full sync acknowledges no write before its append-only file is complete.
func TestPromotedCopyWaitsForItsFile(t *testing.T) {
	p := serve(t, disk.OS{}, t.TempDir()).up()
	p.is("OK", "MSET", "a", "1", "b", "1", "c", "1")
	r := serve(t, disk.OS{}, t.TempDir(), "--appendonly", "yes", "--appendfsync", "always", "--rdb-key-save-delay", "200000").up()
	r.is("OK", "REPLICAOF", "127.0.0.1", strconv.Itoa(p.port))
	r.awaitInfo("master_link_status", "up")
	r.awaitInfo("aof_rewrite_in_progress", "1")
	r.is("OK", "REPLICAOF", "NO", "ONE")
	r.is("1", "GET", "a")
	r.is("OK", "SET", "new", "1")
	if at, ok := r.n.rewrites.File().Synced(); !ok || at < r.n.effects.Offset() {
		t.Errorf("acknowledged with the file in state %d", r.n.rewrites.File().State())
	}
	r.end()
	p.end()
}
