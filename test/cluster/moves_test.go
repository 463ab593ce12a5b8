package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redwingdb/redwing/internal/slots"
	"github.com/redwingdb/redwing/test/realnode"
)

// Slot moves that meet a shutdown, a crash, a failover, a full sync or maxmemory.

// movePatience bounds every wait of these tests.
const movePatience = time.Minute

// moving is a cluster of three primaries in which the slot of the hash tag {b} moves.
type moving struct {
	t              *testing.T
	all            nodes
	source, target *process
	args           []string
}

var movingSlot = int(slots.Of([]byte("b")))

func newMoving(t *testing.T, args ...string) *moving {
	sideBySide(t)
	m := &moving{t: t, all: start(t, 3, args...), args: args}
	m.all.create(t, 0)
	m.source, m.target = m.owner("b"), m.owner("a")
	return m
}

// owner returns the node that serves a key, and waits until there is one.
func (m *moving) owner(key string) (owner *process) {
	m.t.Helper()
	realnode.Eventually(m.t, movePatience, func() error {
		var errs []error
		for _, owner = range m.all {
			_, err := owner.ask("EXISTS", key)
			if err == nil {
				return nil
			}
			errs = append(errs, err)
		}
		return errors.Join(errs...)
	})
	return owner
}

func (m *moving) addReplica(of *process) *process {
	m.t.Helper()
	replica := start(m.t, 1, m.args...)[0]
	clusterctl(m.t, of, "add-node", replica.Addr, "--replica-of", of.Addr, "--yes")
	m.all = append(m.all, replica)
	m.all.awaitHealthy(m.t)
	return replica
}

// fill writes the keys {tag}0 to {tag}n-1 with values of so many bytes.
func (p *process) fill(tag string, n, bytes int) {
	p.T.Helper()
	c := redis.NewClient(&redis.Options{Addr: p.Addr, DisableIdentity: true, ReadTimeout: movePatience})
	defer c.Close()
	realnode.Eventually(p.T, movePatience, func() error {
		_, err := c.Pipelined(context.Background(), func(pipe redis.Pipeliner) error {
			for i := range n {
				pipe.Set(context.Background(), fmt.Sprintf("{%s}%d", tag, i), strings.Repeat("v", bytes), 0)
			}
			return nil
		})
		return err
	})
}

func (p *process) id() string { return p.must("CLUSTER", "MYID") }

// await repeats a command until its reply contains want.
func (p *process) await(want string, args ...any) {
	p.T.Helper()
	realnode.Eventually(p.T, movePatience, func() error {
		if got, err := p.ask(args...); err != nil || !strings.Contains(got, want) {
			return fmt.Errorf("%s: %v: %.600q (%v), want %q", p.Addr, args, got, err, want)
		}
		return nil
	})
}

// awaitKeys waits until p has exactly n keys of the moving slot.
func (p *process) awaitKeys(n int) {
	p.T.Helper()
	realnode.Eventually(p.T, movePatience, func() error {
		if got, err := p.ask("CLUSTER", "COUNTKEYSINSLOT", movingSlot); err != nil || got != strconv.Itoa(n) {
			return fmt.Errorf("%s has %s keys of the slot (%v), want %d", p.Addr, got, err, n)
		}
		return nil
	})
}

// begin begins an atomic move of the slot.
func (m *moving) begin(options ...any) {
	m.t.Helper()
	m.source.must(append([]any{"CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", movingSlot, movingSlot, "NODE", m.target.id()}, options...)...)
}

func (m *moving) awaitJob(want string) {
	m.t.Helper()
	m.source.await(want, "CLUSTER", "GETSLOTMIGRATIONS")
}

// awaitCopying waits until the target has staged keys.
func (m *moving) awaitCopying() {
	m.t.Helper()
	realnode.Eventually(m.t, movePatience, func() error {
		if got, err := m.target.ask("CLUSTER", "GETSLOTMIGRATIONS"); err != nil || !strings.Contains(got, "keys_done") || strings.Contains(got, "keys_done 0") {
			return fmt.Errorf("%s (%v)", got, err)
		}
		return nil
	})
}

// migrate opens the slot as redis-cli does, and moves the first n keys.
func (p *process) migrate(to *process, n int) {
	p.T.Helper()
	to.await("OK", "CLUSTER", "SETSLOT", movingSlot, "IMPORTING", p.id())
	p.await("OK", "CLUSTER", "SETSLOT", movingSlot, "MIGRATING", to.id())
	for i := range n {
		p.must("MIGRATE", "127.0.0.1", to.Port, fmt.Sprint("{b}", i), 0, 10_000)
	}
}

// closeSlot gives the open slot to a node.
func (p *process) closeSlot(to *process) {
	p.T.Helper()
	to.await("OK", "CLUSTER", "SETSLOT", movingSlot, "NODE", to.id())
	p.await("OK", "CLUSTER", "SETSLOT", movingSlot, "NODE", to.id())
}

func (n nodes) killAndStart() {
	for _, p := range n {
		p.Signal(syscall.SIGKILL)
	}
	for _, p := range n {
		p.Kill()
		p.Start()
	}
	for _, p := range n {
		p.AwaitLoaded()
	}
}

// The last save of a shutdown takes longer than the rest of the move.
func TestShutdownOfTarget(t *testing.T) {
	m := newMoving(t)
	m.source.fill("b", 500, 1000)
	m.target.fill("a", 100, 10)
	m.target.must("CONFIG", "SET", "rdb-key-save-delay", 20_000)
	m.source.must("CONFIG", "SET", "cluster-move-max-rate", "64kb")
	m.begin()
	m.awaitCopying()
	m.target.Signal(syscall.SIGTERM)
	realnode.Eventually(t, movePatience, func() error {
		if !strings.Contains(m.target.Log(), "saving before exit") {
			return errors.New("the target does not save")
		}
		return nil
	})
	m.source.must("CONFIG", "SET", "cluster-move-max-rate", 0)
	m.target.Ended(movePatience)
	m.target.Start()
	m.awaitJob("success")
	m.target.awaitKeys(500)
}

// Keys that were in a file before a move are in one from its commit on, whatever the kind of file.
func TestCrashAfterMove(t *testing.T) {
	for name, args := range map[string][]string{
		"rdb":      nil,
		"everysec": {"--appendonly", "yes"},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMoving(t, args...)
			m.source.fill("b", 300, 100)
			m.target.fill("a", 10, 10)
			for _, p := range m.all {
				p.must("SAVE")
			}
			m.target.must("CONFIG", "SET", "rdb-key-save-delay", 1000) // no save after the commit ends in time
			m.begin()
			m.awaitJob("success")
			m.all.killAndStart()
			if m.owner("b") != m.target {
				t.Error("the slot is not the target's")
			}
			m.target.awaitKeys(300)
			m.source.awaitKeys(0)
		})
	}
}

// A replica that is fully synced in the middle of a move gets what is staged, so its offset says what it has.
// It also saves these keys.
func TestFullSyncDuringMove(t *testing.T) {
	m := newMoving(t)
	m.source.fill("b", 2000, 1000)
	m.source.must("CONFIG", "SET", "cluster-move-max-rate", "32kb")
	m.begin()
	m.awaitCopying()
	replica := m.addReplica(m.target)
	replica.await("OK", "SAVE")
	dump := filepath.Join(replica.Dir, "dump.rdb")
	if file, err := os.ReadFile(dump); err != nil || !strings.Contains(string(file), "{b}") {
		t.Fatalf("the file of the replica has no staged key (%v)", err)
	}
	m.source.must("CONFIG", "SET", "cluster-move-max-rate", 0)
	m.awaitJob("success")
	m.target.Kill()
	if m.owner("b") != replica {
		t.Error("the replica has not taken over")
	}
	replica.awaitKeys(2000)
}

func TestMoveWaitsForSilentReplica(t *testing.T) {
	m := newMoving(t)
	replica := m.addReplica(m.target)
	m.source.fill("b", 100, 10)
	replica.Kill()
	m.source.await("fail", "CLUSTER", "NODES")
	reshard := []string{"-a", m.source.Addr, "reshard", "--from", m.source.Addr, "--to", m.target.Addr, "--slots", "1", "--yes"}
	if out, err := tryRun(filepath.Join(bin, "clusterctl"), reshard...); err == nil || !strings.Contains(out, "--allow-silent-replicas") {
		t.Errorf("reshard: %v: %s", err, out)
	}
	if out := run(t, filepath.Join(bin, "clusterctl"), append(reshard, "--allow-silent-replicas")...); !strings.Contains(out, "FEWER COPIES: "+replica.Addr) {
		t.Errorf("the plan does not name the replica: %s", out)
	}
	m.begin()
	m.awaitJob("waiting for replicas of the target: " + replica.Addr)
	m.source.awaitKeys(100)
	replica.Start()
	replica.awaitKeys(100)
}

// The slot has left the shard by an atomic move before it is imported.
func TestFailoverWhileImporting(t *testing.T) {
	m := newMoving(t)
	replica := m.addReplica(m.source)
	m.source.fill("b", 100, 10)
	m.begin()
	m.awaitJob("success")
	m.target.migrate(m.source, 60)
	replica.awaitKeys(60)
	clusterctl(t, m.source, "failover", replica.Addr, "--yes")
	for i := 60; i < 100; i++ {
		m.target.must("MIGRATE", "127.0.0.1", replica.Port, fmt.Sprint("{b}", i), 0, 10_000)
	}
	m.target.closeSlot(replica)
	replica.awaitKeys(100)
	m.source.awaitKeys(100)
}

// A node starts from a file with keys of a slot that MIGRATE has moved away since.
func TestOldFileOfLeftSlot(t *testing.T) {
	m := newMoving(t)
	m.source.fill("b", 10, 10)
	m.source.must("SAVE")
	dump := filepath.Join(m.source.Dir, "dump.rdb")
	old, err := os.ReadFile(dump)
	if err != nil {
		t.Fatal(err)
	}
	m.source.migrate(m.target, 10)
	m.source.closeSlot(m.target)
	m.target.await("OK", "FLUSHALL")
	m.source.Kill()
	if err := os.WriteFile(dump, old, 0o644); err != nil {
		t.Fatal(err)
	}
	m.source.Start()
	m.source.AwaitLoaded()
	m.target.migrate(m.source, 0)
	m.target.closeSlot(m.source)
	m.source.await("0", "EXISTS", "{b}0")
	m.source.awaitKeys(0)
}

// After SETSLOT STABLE a node has the only copy of keys in a slot that it neither owns nor imports.
func TestKeysOfAbandonedImportStay(t *testing.T) {
	m := newMoving(t, "--appendonly", "yes")
	m.source.fill("b", 10, 10)
	m.begin()
	m.awaitJob("success")
	m.target.migrate(m.source, 4)
	m.source.must("CLUSTER", "SETSLOT", movingSlot, "STABLE")
	m.target.must("CLUSTER", "SETSLOT", movingSlot, "STABLE")
	nodes{m.source}.killAndStart()
	m.source, m.target = m.target, m.source
	m.begin()
	m.awaitJob("that the move would delete")
	m.source, m.target = m.target, m.source
	m.source.await("OK", "CLUSTER", "SETSLOT", movingSlot, "IMPORTING", m.target.id())
	m.source.awaitKeys(4)
}

func TestMoveIntoFullCache(t *testing.T) {
	m := newMoving(t)
	m.target.fill("a", 2000, 1000)
	m.source.fill("b", 1500, 1000)
	m.target.must("CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
	used, err := m.target.Field("used_memory", "INFO", "memory")
	bytes, _ := strconv.Atoi(used)
	if err != nil || bytes == 0 {
		t.Fatalf("used_memory %q: %v", used, err)
	}
	m.target.must("CONFIG", "SET", "maxmemory", bytes+500_000)
	m.begin()
	m.awaitJob("do not fit into maxmemory")
	m.awaitJob("failed")
	if got := m.target.must("DBSIZE"); got != "2000" {
		t.Errorf("the target has %s of its 2000 keys", got)
	}
	m.begin("ALLOW", "EVICTION")
	m.awaitJob("success")
	if evicted, err := m.target.Field("evicted_keys", "INFO", "stats"); err != nil || evicted == "0" {
		t.Errorf("%s keys evicted: %v", evicted, err)
	}
}

func TestMoveCopiesFunctionLibraries(t *testing.T) {
	m := newMoving(t)
	m.source.must("FUNCTION", "LOAD", "#!lua name=cart\nredis.register_function('size', function() return 7 end)")
	// The exit code of doctor depends on the machine.
	if out, _ := tryRun(filepath.Join(bin, "clusterctl"), "-a", m.source.Addr, "doctor", "--output", "json"); !strings.Contains(out, "lacks the function library cart") {
		t.Errorf("doctor: %s", out)
	}
	clusterctl(t, m.source, "reshard", "--from", m.source.Addr, "--to", m.target.Addr, "--slots", strconv.Itoa(movingSlot+1), "--yes")
	if got := m.target.must("FCALL", "size", 1, "b"); got != "7" {
		t.Errorf("FCALL on a moved slot: %s", got)
	}
}

// The mark IMPORTING protects all keys of a slot, so it must wait until the file has no outdated ones.
func TestCrashAfterImportOfLeftSlot(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes more than 3 s")
	}
	m := newMoving(t)
	m.source.fill("b", 10, 10)
	m.source.must("SAVE")
	// A directory in the place of the temporary file fails every save.
	blocker := filepath.Join(m.source.Dir, fmt.Sprintf("temp-%d.rdb", m.source.PID()))
	if err := os.MkdirAll(filepath.Join(blocker, "entry"), 0o755); err != nil {
		t.Fatal(err)
	}
	m.begin()
	m.source.awaitKeys(0)
	m.target.await("OK", "FLUSHALL")
	importing := []any{"CLUSTER", "SETSLOT", movingSlot, "IMPORTING", m.target.id()}
	if _, err := m.source.ask(importing...); err == nil || !strings.Contains(err.Error(), "outdated keys") {
		t.Errorf("SETSLOT IMPORTING without a save: %v", err)
	}
	m.source.Kill()
	if err := os.RemoveAll(blocker); err != nil {
		t.Fatal(err)
	}
	m.source.Start()
	m.source.await("OK", importing...)
	nodes{m.source}.killAndStart()
	m.source.awaitKeys(0)
}

// The target's file lacks a write to the moving slot. That is a loss only once the slot is the target's.
func TestLossOfStagedWrite(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes more than 3 s")
	}
	for _, c := range []struct {
		name   string
		write  []any
		commit bool
		losses string
	}{
		{"before the commit", []any{"SET", "{b}0", "new"}, false, "0"},
		{"after the commit", []any{"SET", "{b}0", "new"}, true, "1"},
		{"flush", []any{"FLUSHALL"}, true, "1"},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := newMoving(t, "--cluster-node-timeout", "60000")
			replica := m.addReplica(m.target)
			shard := nodes{m.target, replica}
			m.source.fill("b", 10, 10)
			m.target.fill("a", 10, 10)
			replica.await("10", "DBSIZE")
			const endless = 60_000_000 // microseconds for each key
			replica.must("CONFIG", "SET", "rdb-key-save-delay", endless)
			replica.Signal(syscall.SIGSTOP) // the move waits for it after the save of the target
			m.begin()
			m.target.await("rdb_changes_since_last_save:0\r", "INFO", "persistence")
			m.target.must("CONFIG", "SET", "rdb-key-save-delay", endless)
			m.source.must(c.write...)
			m.target.await("rdb_changes_since_last_save:1\r", "INFO", "persistence")
			if c.commit {
				replica.Signal(syscall.SIGCONT)
				m.awaitJob("success")
			}
			shard.killAndStart()
			if got, err := m.owner("a").Field("redwing_data_losses", "CLUSTER", "INFO"); got != c.losses {
				t.Errorf("%s losses (%v), want %s", got, err, c.losses)
			}
		})
	}
}

// DEBUG LOADAOF drops the stages for a moment, and records that arrive then would be ignored.
func TestNoReloadDuringMove(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes about 3 s")
	}
	m := newMoving(t, "--appendonly", "yes", "--enable-debug-command", "yes")
	m.source.fill("b", 2000, 1000)
	m.source.must("CONFIG", "SET", "cluster-move-max-rate", "1kb")
	m.begin()
	m.awaitCopying()
	if _, err := m.target.ask("DEBUG", "LOADAOF"); err == nil {
		t.Error("the target has loaded its file during a move")
	}
	m.source.must("CONFIG", "SET", "cluster-move-max-rate", 0)
	m.target.awaitKeys(2000)
}
