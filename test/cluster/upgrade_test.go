package cluster

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redwingdb/redwing/internal/topology"
	"github.com/redwingdb/redwing/test/realnode"
)

// upgradeFrom is the commit from which a cluster must be able to upgrade. It speaks an older protocol
// version than this tree.
const upgradeFrom = "c52bcd4"

// buildCommit builds the server of a commit from the history of this repository, and returns its path.
func buildCommit(t *testing.T, commit string) string {
	t.Helper()
	if out, err := tryRun("git", "cat-file", "-e", commit+"^{commit}"); err != nil {
		t.Skipf("commit %s is not in the history of this tree (git fetch --unshallow gets it): %v %s", commit, err, out)
	}
	dir := t.TempDir()
	archive, program := filepath.Join(dir, "tree.tar"), filepath.Join(dir, "redwing-"+commit)
	run(t, "git", "-C", "../..", "archive", "-o", archive, commit)
	run(t, "tar", "-xf", archive, "-C", dir)
	if out, err := exec.Command("go", "build", "-C", dir, "-o", program, "./cmd/node").CombinedOutput(); err != nil {
		t.Fatalf("build of %s: %v\n%s", commit, err, out)
	}
	return program
}

// TestUpgrade follows docs/upgrading.md under writes: a cluster of upgradeFrom gets this build node by
// node, goes back, is upgraded again and finalized. While the builds are mixed, slots move and shards
// fail over in both directions between them. No acknowledged write may be lost.
func TestUpgrade(t *testing.T) {
	if testing.Short() {
		t.Skip("builds an earlier commit and restarts every node three times")
	}
	old := buildCommit(t, upgradeFrom)
	t.Run("snapshots", func(t *testing.T) { upgradeAndBack(t, old, false) })
	t.Run("synchronous", func(t *testing.T) { upgradeAndBack(t, old, true) })
}

// upgrade is a cluster whose nodes change their builds.
type upgrade struct {
	t           *testing.T
	nodes       nodes
	ledger      *ledger
	synchronous bool
}

func upgradeAndBack(t *testing.T, old string, synchronous bool) {
	current := filepath.Join(bin, "redwing")
	o := options("--cluster-node-timeout", "5000")
	o.Program = old
	if synchronous {
		o.Args = append(o.Args, "--appendonly", "yes", "--appendfsync", "always")
	}
	u := &upgrade{t: t, synchronous: synchronous}
	for range 6 {
		u.nodes = append(u.nodes, &process{Process: realnode.Run(t, o)})
	}
	n := u.nodes
	n.create(t, 1)
	if synchronous {
		clusterctl(t, n[0], "config", "set", "--yes", "sync-writes", "always")
	}
	u.settle()
	u.ledger = startLedger(t, n.addrs())

	u.roll(current, func() {
		u.wantFailure("upgrade every node first", "finalize-upgrade", "--yes")
		u.wantOutput("has not reached", "check")
		u.mixedFaults()
	})
	u.wantOutput("finalize-upgrade", "check")
	u.wantOutput("finalize-upgrade", "status")
	u.wantFailure("run clusterctl finalize-upgrade", "voters", "pin", "--yes", n[0].Addr)
	u.mixedFaults() // what the new build writes in moves and failovers must not bar the way back
	for _, p := range n {
		p.must("SAVE")
	}
	u.roll(old, u.mixedFaults)
	u.roll(current, func() {})

	clusterctl(t, n[0], "finalize-upgrade", "--yes")
	for _, p := range n {
		if got, err := p.Field("redwing_protocol_version", "CLUSTER", "INFO"); got != fmt.Sprint(topology.MaxVersion) {
			t.Errorf("%s has version %q: %v", p.Addr, got, err)
		}
	}
	if out, _ := u.ctl("check"); strings.Contains(out, "protocol") {
		t.Errorf("after the upgrade:\n%s", out)
	}
	u.mixedFaults()

	// Now the old build is refused, on a member's folder and as a new node.
	last := n[len(n)-1]
	last.Signal(syscall.SIGTERM)
	last.Ended(time.Minute)
	last.SetProgram(old)
	last.Start()
	if code := last.Ended(time.Minute); code == 0 || !strings.Contains(last.Log(), "is not known") {
		t.Errorf("the old build on a finalized folder: exit code %d", code)
	}
	last.SetProgram(current)
	last.Start()
	last.AwaitLoaded()
	u.settle()
	u.wantFailure("speaks protocol version 1", "add-node", "--yes", realnode.Run(t, o).Addr)
	u.ledger.verify(n)
}

// roll replaces the build of every node, the replicas first. It calls halfway when each shard has a
// copy of either build.
func (u *upgrade) roll(program string, halfway func()) {
	replicas, primaries := u.nodes.byRole(u.t, "slave"), u.nodes.byRole(u.t, "master")
	for i, p := range slices.Concat(replicas, primaries) {
		if i == len(replicas) {
			halfway()
		}
		u.t.Logf("%s gets %s", p.Addr, filepath.Base(program))
		p.Signal(syscall.SIGTERM)
		p.Ended(time.Minute)
		p.SetProgram(program)
		p.Start()
		p.AwaitLoaded()
		u.settle()
	}
}

// mixedFaults fails one shard over, moves slots between it and another shard in both directions, and
// fails it over again. Halfway through roll, the two primaries of the moves have different builds.
func (u *upgrade) mixedFaults() {
	primaries := u.nodes.byRole(u.t, "master")
	first, other := primaries[0], primaries[1]
	second := u.failOver(first)
	for _, move := range [][2]*process{{second, other}, {other, second}} {
		u.t.Logf("slots move from %s to %s", move[0].Addr, move[1].Addr)
		clusterctl(u.t, other, "reshard", "--yes", "--slots", "1000", "--from", move[0].Addr, "--to", move[1].Addr)
		u.settle()
	}
	u.failOver(second)
}

// failOver kills a primary, starts it again when its replica has taken over, and returns that replica.
// Without synchronous writes a kill may lose the last ones, so the ledger pauses until they are replicated.
func (u *upgrade) failOver(primary *process) *process {
	replicas := u.nodes.byRole(u.t, "slave")
	replica := replicas[slices.IndexFunc(replicas, func(p *process) bool {
		port, _ := p.Field("master_port", "INFO", "replication")
		return port == strconv.Itoa(primary.Port)
	})]
	u.t.Logf("%s is killed", primary.Addr)
	if u.synchronous {
		primary.Kill()
	} else {
		u.ledger.paused(func() {
			realnode.Eventually(u.t, time.Minute, func() error {
				if has, all := replica.must("DBSIZE"), primary.must("DBSIZE"); has != all {
					return fmt.Errorf("the replica has %s of %s keys", has, all)
				}
				return nil
			})
			primary.Kill()
		})
	}
	realnode.Eventually(u.t, time.Minute, func() error {
		if role, err := replica.Field("role", "INFO", "replication"); role != "master" {
			return fmt.Errorf("%s has not taken over: %q, %v", replica.Addr, role, err)
		}
		return nil
	})
	primary.Start()
	primary.AwaitLoaded()
	u.settle()
	return replica
}

// settle waits until the cluster is healthy and acknowledges writes.
func (u *upgrade) settle() {
	u.t.Helper()
	u.nodes.awaitHealthy(u.t)
	if u.synchronous {
		u.nodes.awaitInSync(u.t, 2)
	}
	if u.ledger != nil {
		u.ledger.awaitProgress()
	}
}

// ctl runs clusterctl and returns its output without line breaks.
func (u *upgrade) ctl(args ...string) (string, error) {
	out, err := tryRun(filepath.Join(bin, "clusterctl"), append([]string{"-a", u.nodes[0].Addr}, args...)...)
	return strings.Join(strings.Fields(out), " "), err
}

func (u *upgrade) wantOutput(text string, args ...string) {
	u.t.Helper()
	if out, _ := u.ctl(args...); !strings.Contains(out, text) {
		u.t.Errorf("%q does not say %q: %s", args, text, out)
	}
}

func (u *upgrade) wantFailure(text string, args ...string) {
	u.t.Helper()
	if out, err := u.ctl(args...); err == nil || !strings.Contains(out, text) {
		u.t.Errorf("%q does not fail with %q: %v: %s", args, text, err, out)
	}
}

// ledger writes each key once, so that no later write hides the loss of an earlier one.
type ledger struct {
	t     *testing.T
	stop  func()
	pause sync.RWMutex // held for reading during a write
	mu    struct {
		sync.Mutex
		acked []string
	}
}

func startLedger(t *testing.T, addrs []string) *ledger {
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	l := &ledger{t: t, stop: func() { cancel(); wg.Wait() }}
	t.Cleanup(l.stop)
	c := clusterClient(t, addrs)
	for writer := range 4 {
		wg.Go(func() {
			pace := time.NewTicker(5 * time.Millisecond)
			defer pace.Stop()
			for i := 0; ctx.Err() == nil; i++ {
				l.write(ctx, c, fmt.Sprintf("ledger:%d:%d", writer, i))
				<-pace.C
			}
		})
	}
	return l
}

func (l *ledger) write(ctx context.Context, c *redis.ClusterClient, key string) {
	l.pause.RLock()
	defer l.pause.RUnlock()
	if err := c.Set(ctx, key, key, 0).Err(); err != nil {
		c.ReloadState(ctx)
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.acked = append(l.mu.acked, key)
}

// paused calls f while no write is in flight.
func (l *ledger) paused(f func()) {
	l.pause.Lock()
	defer l.pause.Unlock()
	f()
}

func (l *ledger) acked() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.acked
}

// awaitProgress waits for so many acknowledged writes that every shard has had some.
func (l *ledger) awaitProgress() {
	l.t.Helper()
	want := len(l.acked()) + 100
	realnode.Eventually(l.t, time.Minute, func() error {
		if has := len(l.acked()); has < want {
			return fmt.Errorf("%d of %d writes are acknowledged", has, want)
		}
		return nil
	})
}

// verify stops the writers and reads every acknowledged key.
func (l *ledger) verify(n nodes) {
	l.t.Helper()
	l.stop()
	ctx, c := context.Background(), clusterClient(l.t, n.addrs())
	var lost []string
	for keys := range slices.Chunk(l.acked(), 1000) {
		pipe := c.Pipeline()
		for _, key := range keys {
			pipe.Get(ctx, key)
		}
		cmds, _ := pipe.Exec(ctx) // each command has its own error
		for i, cmd := range cmds {
			if got, err := cmd.(*redis.StringCmd).Result(); got != keys[i] {
				lost = append(lost, fmt.Sprintf("%s (%v)", keys[i], err))
			}
		}
	}
	l.t.Logf("%d writes acknowledged", len(l.acked()))
	if len(lost) > 0 {
		l.t.Errorf("%d of them are lost, first %q", len(lost), lost[:min(10, len(lost))])
	}
}
