package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redwingdb/redwing/test/realnode"
)

// These tests fail both copies of one shard, and check that the copy with less data never wins.

var appendAlways = []string{"--appendonly", "yes", "--appendfsync", "always"}

// pair is a shard of two copies in a cluster that keeps its quorum without them.
type pair struct {
	t                *testing.T
	all              nodes
	primary, replica *process
	other            *process
	written          int
}

// startPair starts a cluster. The keys of pair.write belong to the pair.
func startPair(t *testing.T, syncWrites string, args ...string) *pair {
	t.Helper()
	s := &pair{t: t, all: start(t, 6, append([]string{"--save", "", "--cluster-node-timeout", "1000"}, args...)...)}
	s.all.create(t, 1)
	s.all[0].must("CLUSTER", "WRITE-CONCERN", "SET", "sync-writes", syncWrites)
	if syncWrites != "no" {
		s.all.awaitInSync(t, 2)
	}
	realnode.Eventually(t, time.Minute, func() error {
		for _, p := range s.all {
			if _, err := p.ask("SET", "{pair}", "1"); err == nil {
				s.primary = p
			}
		}
		for _, p := range s.all {
			if port, _ := p.Field("master_port", "INFO", "replication"); s.primary != nil && port == strconv.Itoa(s.primary.Port) {
				s.replica = p
				return nil
			}
		}
		return fmt.Errorf("no primary with a replica serves the key")
	})
	s.other = s.all[slices.IndexFunc(s.all, func(p *process) bool { return p != s.primary && p != s.replica })]
	return s
}

// write adds n keys on p.
func (s *pair) write(p *process, n, valueBytes int) {
	s.t.Helper()
	c, err := p.connect()
	if err != nil {
		s.t.Fatal(err)
	}
	for range n {
		realnode.Eventually(s.t, time.Minute, func() error {
			_, err := c.try("SET", "{pair}"+strconv.Itoa(s.written), strings.Repeat("v", valueBytes))
			return err
		})
		s.written++
	}
}

// awaitCheck waits until clusterctl check fails with all these texts.
func (s *pair) awaitCheck(texts ...string) {
	s.t.Helper()
	realnode.Eventually(s.t, 30*time.Second, func() error {
		out, err := tryRun(filepath.Join(bin, "clusterctl"), "-a", s.other.Addr, "check")
		out = strings.Join(strings.Fields(out), " ") // long findings are wrapped
		if err == nil || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(out, text) }) {
			return fmt.Errorf("want %q in:\n%s", texts, out)
		}
		return nil
	})
}

// awaitAlone waits until the primary is the only in-sync copy.
func (s *pair) awaitAlone() {
	s.t.Helper()
	self, err := s.primary.inSync()
	realnode.Eventually(s.t, time.Minute, func() error {
		v, _ := s.other.inSync()
		for _, set := range v.shards {
			if slices.Equal(set.runs, []string{self.run}) {
				return nil
			}
		}
		return fmt.Errorf("the replica is still in sync (%v)", err)
	})
}

// awaitAllKeys checks that both copies have every key once the cluster is healthy, which includes that
// it reports no loss.
func (s *pair) awaitAllKeys() {
	s.t.Helper()
	nodes{s.other}.awaitHealthy(s.t)
	realnode.Eventually(s.t, 20*time.Second, func() error {
		for _, p := range []*process{s.primary, s.replica} {
			if got, _ := p.ask("DBSIZE"); got != strconv.Itoa(s.written+1) {
				return fmt.Errorf("%s has %s keys of %d", p.Addr, got, s.written+1)
			}
		}
		return nil
	})
}

func longOnly(t *testing.T) {
	if testing.Short() {
		t.Skip("not with -short")
	}
}

// TestOldFileWaitsForHungReplica: the replica has left the in-sync set, but has every write in memory.
func TestOldFileWaitsForHungReplica(t *testing.T) {
	sideBySide(t)
	s := startPair(t, "always")
	s.write(s.primary, 10, 1)
	s.primary.must("SAVE")
	s.write(s.primary, 90, 1)
	s.replica.Signal(syscall.SIGSTOP)
	s.awaitAlone()
	s.primary.Kill()
	s.primary.Start()
	s.awaitCheck("waits for "+s.replica.Addr, "CLUSTER FORGET")
	s.replica.Signal(syscall.SIGCONT)
	s.awaitAllKeys()
}

// TestFileBeatsLaggingReplica: without synchronous writes, the restarted primary has more than its
// replica. The replica wakes up after the primary has loaded its file, or while it does.
func TestFileBeatsLaggingReplica(t *testing.T) {
	longOnly(t)
	for _, loaded := range []bool{true, false} {
		t.Run(fmt.Sprint("loaded=", loaded), func(t *testing.T) {
			s := startPair(t, "no", "--appendonly", "yes")
			s.write(s.primary, 100, 1)
			s.primary.must("BGREWRITEAOF") // only the keys of a base are delayed
			s.replica.Signal(syscall.SIGSTOP)
			s.write(s.primary, 600, 50_000) // more than the sockets hold
			s.primary.Kill()
			if !loaded {
				s.primary.Args = append(s.primary.Args, "--key-load-delay", "80000")
			}
			s.primary.Start()
			if s.primary.Await(); loaded {
				s.primary.AwaitLoaded()
			}
			s.replica.Signal(syscall.SIGCONT)
			s.awaitAllKeys()
		})
	}
}

// TestCopyWithoutFileIsNotInSync: after a full sync, a replica has no append-only file until its rewrite
// has ended. It neither takes over before, nor wins with the file that it had before the full sync.
func TestCopyWithoutFileIsNotInSync(t *testing.T) {
	longOnly(t)
	s := startPair(t, "always", append(appendAlways, "--repl-backlog-size", "16384")...)
	s.write(s.primary, 50, 1)
	s.replica.Kill()
	s.write(s.primary, 100, 50_000)
	args := s.replica.Args
	s.replica.Args = append(slices.Clone(args), "--rdb-key-save-delay", "1000000")
	s.replica.Start()
	realnode.Eventually(t, time.Minute, func() error {
		link, _ := s.replica.Field("master_link_status", "INFO", "replication")
		if rewriting, _ := s.replica.Field("aof_rewrite_in_progress", "INFO", "persistence"); link != "up" || rewriting != "1" {
			return fmt.Errorf("link %q, rewriting %q", link, rewriting)
		}
		return nil
	})
	s.write(s.primary, 200, 1)
	s.awaitAlone()
	s.primary.Kill()
	s.awaitCheck("waits for " + s.primary.Addr)
	s.replica.Kill()
	s.replica.Args = args
	s.replica.Start()
	s.replica.AwaitLoaded()
	s.primary.Start()
	s.awaitAllKeys()
}

// TestOldFolderWaits: a node starts from an old copy of its folder while the other copy of its shard is
// down. The folder says that its run was in sync.
func TestOldFolderWaits(t *testing.T) {
	longOnly(t)
	for _, role := range []string{"primary", "replica"} {
		t.Run(role, func(t *testing.T) {
			s := startPair(t, "always", appendAlways...)
			old, good := s.primary, s.replica
			if role == "replica" {
				old, good = good, old
			}
			s.write(s.primary, 20, 1)
			realnode.Eventually(t, time.Minute, func() error {
				_, err := os.Stat(filepath.Join(old.Dir, "cluster", "lineage.json"))
				return err
			})
			backup := filepath.Join(t.TempDir(), "backup")
			old.Signal(syscall.SIGSTOP)
			run(t, "cp", "-a", old.Dir, backup)
			old.Signal(syscall.SIGCONT)
			s.all.awaitInSync(t, 2)
			for end := time.Now().Add(2 * time.Second); time.Now().Before(end); { // several renewals of the lease
				s.write(s.primary, 1, 1)
			}
			good.Kill()
			old.Kill()
			run(t, "rm", "-r", old.Dir)
			run(t, "cp", "-a", backup, old.Dir)
			old.Start()
			s.awaitCheck("waits for "+good.Addr, "newer data than "+old.Addr)
			good.Start()
			s.awaitAllKeys()
		})
	}
}

// TestWayOutReportsTheLoss: an operator ends the wait for a node that will not return.
func TestWayOutReportsTheLoss(t *testing.T) {
	longOnly(t)
	s := startPair(t, "no")
	s.write(s.primary, 10, 1)
	s.primary.must("SAVE")
	s.write(s.primary, 90, 1)
	id := s.replica.must("CLUSTER", "MYID")
	s.replica.Kill()
	s.primary.Kill()
	s.primary.Start()
	s.awaitCheck("waits for " + s.replica.Addr)
	s.other.must("CLUSTER", "FORGET", id)
	s.awaitCheck("took over with older data")
	s.other.must("CLUSTER", "ACCEPT-LOSSES")
	nodes{s.other}.awaitHealthy(t)
}
