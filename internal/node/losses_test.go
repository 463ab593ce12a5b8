package node

import (
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redwingdb/redwing/internal/commands/cluster"
	"github.com/redwingdb/redwing/internal/disk"
	"github.com/redwingdb/redwing/internal/slots"
	"github.com/redwingdb/redwing/internal/topology"
)

// awaitLog waits until the node has logged a line with all words.
func (s *served) awaitLog(words ...string) {
	s.t.Helper()
	deadline := time.Now().Add(20 * time.Second)
	for {
		text, err := os.ReadFile(s.n.cfg.LogFile.Get())
		if err != nil {
			s.t.Fatal(err)
		}
		for line := range strings.Lines(string(text)) {
			missing := false
			for _, w := range words {
				missing = missing || !strings.Contains(line, w)
			}
			if !missing {
				return
			}
		}
		if time.Now().After(deadline) {
			s.t.Fatalf("no line with %q in\n%s", words, text)
		}
		time.Sleep(5 * time.Millisecond) // the rate at which it is looked
	}
}

// twoShards makes a cluster of the voter of the topology log and another node; the latter has
// the slots from first on, the voter those below.
func twoShards(t *testing.T, first int, args ...string) (voter, other *served) {
	t.Helper()
	voter, other = serveMember(t, disk.OS{}, t.TempDir(), args...), serveMember(t, disk.OS{}, t.TempDir(), args...)
	voter.up()
	other.awaitReply("CLUSTER MEET 127.0.0.1 "+strconv.Itoa(voter.port), "+OK")
	for _, n := range []*served{voter, other} {
		n.awaitView("both nodes", func(v *topology.View) bool { return len(v.Nodes) == 2 && len(v.Voters()) == 1 })
	}
	if voter.n.cluster.View().Voters()[0] != voter.n.cluster.Self() {
		voter, other = other, voter
	}
	voter.awaitReply("CLUSTER ADDSLOTSRANGE 0 "+strconv.Itoa(first-1), "+OK")
	other.awaitReply("CLUSTER ADDSLOTSRANGE "+strconv.Itoa(first)+" 16383", "+OK")
	return voter, other
}

// TestEmptyPrimaryIsALoss: a lone copy that comes back without data is an error in its own
// log and in that of the leader, unless there were none.
func TestEmptyPrimaryIsALoss(t *testing.T) {
	leader, lone := twoShards(t, 8192)
	lone.awaitReply("GET foo", "$-1")
	restart := func() {
		t.Helper()
		lone.endNow()
		lone = lone.memberAgain()
		lone.awaitReply("GET foo", "$-1")
	}
	restart()
	if l := leader.n.cluster.View().Losses; len(l) != 0 {
		t.Fatalf("there were no keys: %+v", l)
	}
	lone.is("OK", "SET", "foo", "1")
	leader.awaitView("a key", func(v *topology.View) bool { return v.ShardOf(lone.n.cluster.Self()).Keys == 1 })
	restart()
	for _, n := range []*served{lone, leader} {
		n.awaitLog("ERROR", "data lost: the only copy of a shard has come back empty", string(lone.n.cluster.Self()), `"slots": 8192, "keys": 1`)
		if got := n.do("CLUSTER", "INFO"); !strings.Contains(got, "redwing_data_losses:1\r\n") {
			t.Error(got)
		}
	}
	lone.end()
	leader.end()
}

// loneNode starts a cluster of one node. restart ends the node without a save and starts it again. It returns
// the losses that the cluster knows once it serves.
func loneNode(t *testing.T, args ...string) (s *served, restart func() []topology.Loss) {
	s = serveMember(t, disk.OS{}, t.TempDir(), args...)
	s.awaitReply("CLUSTER ADDSLOTSRANGE 0 16383", "+OK")
	s.awaitReply("SET first 1", "+OK")
	return s, func() []topology.Loss {
		t.Helper()
		crash(t, s)
		*s = *s.memberAgain(args...)
		s.awaitReply("EXISTS other", ":0")
		return s.n.cluster.View().Losses
	}
}

// TestOldFileIsALoss: a shard that comes back from a file that lacks writes reports that once. A file
// that has all writes raises no alarm, however old it is.
func TestOldFileIsALoss(t *testing.T) {
	s, restart := loneNode(t)
	s.is("OK", "SAVE")
	if l := restart(); len(l) != 0 {
		t.Fatalf("everything was saved: %+v", l)
	}
	s.is("OK", "SET", "unsaved", "1")
	if l := restart(); len(l) != 1 || !l[0].Behind {
		t.Fatalf("a write is lost: %+v", l)
	}
	s.awaitLog("ERROR", "data lost: a shard goes on with older data")
	s.is("OK", "CLUSTER", "ACCEPT-LOSSES")
	if l := restart(); len(l) != 1 || !l[0].Accepted {
		t.Fatalf("nothing more is lost: %+v", l)
	}
	s.end()
}

// TestDeletedKeysAreNoLoss: the number of keys in the topology log is some seconds old.
func TestDeletedKeysAreNoLoss(t *testing.T) {
	s, restart := loneNode(t, "--appendonly", "yes")
	s.awaitView("a key", func(v *topology.View) bool { return v.Shards[0].Keys == 1 })
	s.is("1", "DEL", "first")
	if l := restart(); len(l) != 0 {
		t.Fatalf("%+v", l)
	}
	s.end()
}

// TestFileFromBeforeAMoveIsALoss: the target of a move gets no write. Its file from the move raises no
// alarm, and one from before it does, also a term later.
func TestFileFromBeforeAMoveIsALoss(t *testing.T) {
	saving := []string{"--save", "3600 1"}
	source, target := twoShards(t, 8192, saving...)
	source.awaitReply("SET bar 1", "+OK")
	target.awaitReply("SET foo 1", "+OK")
	target.is("OK", "SAVE")
	path := target.n.saves.Path()
	before, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	source.awaitIs("OK", "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", "5000", "8191", "NODE", string(target.n.cluster.Self()))
	target.awaitReply("EXISTS bar", ":1")

	crash(t, target)
	target = target.memberAgain(saving...)
	target.awaitReply("EXISTS bar", ":1")
	if l := target.n.cluster.View().Losses; len(l) != 0 {
		t.Fatalf("everything was saved: %+v", l)
	}
	crash(t, target)
	if err := os.WriteFile(path, before, 0o600); err != nil {
		t.Fatal(err)
	}
	target = target.memberAgain(saving...)
	target.awaitReply("EXISTS bar", ":0")
	if l := target.n.cluster.View().Losses; len(l) != 1 || !l[0].Behind {
		t.Fatalf("the moved key is lost: %+v", l)
	}
	target.end()
	source.end()
}

// TestPromotionAmidAFullSync: a replica is promoted after it has begun to drop its data. It declines, and
// the shard goes on with the data of its former primary.
func TestPromotionAmidAFullSync(t *testing.T) {
	p, r := serveMember(t, disk.OS{}, t.TempDir()), serveMember(t, disk.OS{}, t.TempDir())
	p.awaitReply("CLUSTER ADDSLOTSRANGE 0 16383", "+OK")
	p.awaitReply("SET k v", "+OK")
	r.awaitReply("CLUSTER MEET 127.0.0.1 "+strconv.Itoa(p.port), "+OK")
	r.awaitReply("CLUSTER REPLICATE "+string(p.n.cluster.Self()), "+OK")
	r.await("the link", r.n.repl.LinkUp)

	// The full sync stops in the middle of the drop, at a data shard that is locked.
	mask := r.n.keyspace.Mask(slots.Of([]byte("k")))
	r.n.keyspace.Lock(mask)
	unlock := sync.OnceFunc(func() { r.n.keyspace.Unlock(mask) })
	defer unlock()
	p.is("OK", "DEBUG", "CHANGE-REPL-ID")
	p.do("CLIENT", "KILL", "TYPE", "replica")
	r.await("the drop", func() bool { return r.n.repl.Progress().FullSync })
	// Clients get LOADING now. The order stands for a choice that the leader has made just before.
	if err := r.n.cluster.Failover(t.Context(), cluster.FailoverForce); err != nil {
		t.Fatal(err)
	}
	r.awaitLog("promotion declined")
	unlock()
	p.awaitView("the former primary again", func(v *topology.View) bool {
		return v.ShardOf(p.n.cluster.Self()).Primary == p.n.cluster.Self() && v.LastFailover() != nil
	})
	p.awaitReply("EXISTS k", ":1")
	r.await("a new link", r.n.repl.LinkUp)
	r.is("1", "DBSIZE")
	r.endNow()
	p.endNow()
}
