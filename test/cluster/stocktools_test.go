package cluster

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redwingdb/redwing/internal/redistest"
	"github.com/redwingdb/redwing/test/realnode"
)

// stockKeys is how many keys the cluster has while the tools change it: about one a slot.
const stockKeys = 15_000

// stockTool is a client of another server that manages clusters.
type stockTool struct {
	name  string
	path  string
	moves []string // options of the commands that move slots
}

// stockTools returns redis-cli, and those of later servers that are there.
func stockTools(t *testing.T) []stockTool {
	tools := []stockTool{{name: "redis-cli", path: redistest.Lookup(t, "redis-cli")}}
	if os.Getenv("REDWING_PEERS") == "" {
		return tools
	}
	valkey := redistest.Peer(t, "valkey-cli")
	return append(tools,
		stockTool{name: "redis-cli-8", path: redistest.Peer(t, "redis-cli-8")},
		stockTool{name: "valkey-cli", path: valkey},
		stockTool{name: "valkey-cli atomic", path: valkey, moves: []string{"--cluster-use-atomic-slot-migration"}})
}

// stockCluster has three primaries with a replica each, and a node outside of it.
type stockCluster struct {
	t     *testing.T
	nodes nodes
	spare *process
	ids   map[*process]string
	tool  stockTool
}

func newStockCluster(t *testing.T, members nodes, spare *process) *stockCluster {
	c := &stockCluster{t: t, nodes: members, spare: spare, ids: map[*process]string{}}
	for _, p := range append(members[:len(members):len(members)], spare) {
		if p != nil {
			c.ids[p] = p.must("CLUSTER", "MYID")
		}
	}
	return c
}

// run runs `--cluster` with a command. Words like {id0} stand for the id of a node, {0} for its
// address; {spare} and {idspare} for that of the spare one.
func (c *stockCluster) run(command string) (output string, err error) {
	c.t.Helper()
	words := []string{"--cluster"}
	for _, word := range strings.Fields(command) {
		if word == "{moves}" {
			words = append(words, c.tool.moves...)
			continue
		}
		for i, p := range append(c.nodes[:len(c.nodes):len(c.nodes)], c.spare) {
			name := fmt.Sprint(i)
			if i == len(c.nodes) {
				name = "spare"
			}
			if p != nil {
				word = strings.NewReplacer("{"+name+"}", p.Addr, "{id"+name+"}", c.ids[p]).Replace(word)
			}
		}
		words = append(words, word)
	}
	return tryRun(c.tool.path, words...)
}

// ok runs a command that must succeed and say something. valkey-cli returns 0 after some failures.
func (c *stockCluster) ok(command, want string) {
	c.t.Helper()
	out, err := c.run(command)
	if err != nil || !strings.Contains(out, want) || strings.Contains(out, "ERR ") || strings.Contains(out, "[ERR]") {
		c.t.Errorf("%s: %v, want %q:\n%s", command, err, want, out)
	}
}

// TestStockTools: the tools of Redis and Valkey manage a cluster as they manage their own, and no key is
// lost. Each tool takes the cluster over as the one before has left it.
func TestStockTools(t *testing.T) {
	sideBySide(t)
	source := redistest.Start(t)
	c := newStockCluster(t, start(t, 6), start(t, 1)[0])
	for i, tool := range stockTools(t) {
		c.tool = tool
		if i == 0 {
			c.ok("create {0} {1} {2} {3} {4} {5} --cluster-replicas 1 --cluster-yes", "[OK] All 16384 slots covered.")
			loadKeys(t, clusterClient(t, c.nodes.addrs()), stockKeys)
		}
		t.Run(tool.name, func(t *testing.T) {
			defer func(before *testing.T) { c.t = before }(c.t)
			c.t = t
			for _, step := range stockSteps {
				replica := strings.Contains(step.command, "--cluster-slave")
				if replica && testing.Short() {
					break // it takes seconds
				}
				c.ok(step.command, step.want)
				if replica { // it cannot be reset while it loads its data
					realnode.Eventually(t, 20*time.Second, func() error { return linkedReplica(c.spare) })
				}
			}
			if i > 0 {
				fresh := newStockCluster(t, start(t, 3), nil)
				fresh.tool = tool
				fresh.ok("create {0} {1} {2} --cluster-yes", "[OK] All 16384 slots covered.")
			}
			c.imports(source)
			c.backup()
			if !testing.Short() {
				c.interrupted()
				c.deadReplica()
			}
			checkKeys(t, c.nodes, stockKeys, tool.name)
		})
	}
}

// stockSteps leave the cluster as they find it, but for some slots.
var stockSteps = []struct{ command, want string }{
	{"check {0}", "[OK] All 16384 slots covered."},
	{"info {3}", "keys in 3 "},
	{"call {1} ping", "PONG"},
	{"set-timeout {2} 2000", "New node timeout set. 6 OK, 0 ERR."},
	{"set-timeout {2} 1500", "New node timeout set. 6 OK, 0 ERR."},
	{"add-node {spare} {0}", "[OK] New node added correctly."},
	{"reshard {0} --cluster-from {id0} --cluster-to {idspare} --cluster-slots 20 --cluster-yes {moves}", "Moving slot"},
	{"rebalance {1} --cluster-weight {idspare}=0 {moves}", "Moving "},
	{"check {spare}", "[OK] All 16384 slots covered."},
	{"del-node {0} {idspare}", "Sending CLUSTER RESET SOFT to the deleted node."},
	{"add-node {spare} {0} --cluster-slave --cluster-master-id {id0}", "[OK] New node added correctly."},
	{"del-node {0} {idspare}", "Sending CLUSTER RESET SOFT to the deleted node."},
}

// imports moves the keys of a redis-server into the cluster.
func (c *stockCluster) imports(source *redistest.Server) {
	c.t.Helper()
	from := source.Dial()
	defer from.Close()
	for _, request := range []string{"SET imported:s v EX 1000", "HSET imported:h f v", "RPUSH imported:l a b"} {
		from.Do(strings.Fields(request)...)
	}
	c.ok("import {0} --cluster-from "+source.Addr()+" --cluster-replace", "Migrating imported:")
	if got := from.Do("DBSIZE"); got != "0" {
		c.t.Errorf("%s keys are left at the source", got)
	}
	client := clusterClient(c.t, c.nodes.addrs())
	if got, err := client.HGet(context.Background(), "imported:h", "f").Result(); got != "v" {
		c.t.Errorf("imported:h has %q (%v)", got, err)
	}
}

// backup writes an RDB file for each primary.
func (c *stockCluster) backup() {
	c.t.Helper()
	dir := c.t.TempDir()
	c.ok("backup {0} "+dir, "[OK] Backup created into: "+dir)
	if files, err := filepath.Glob(filepath.Join(dir, "*.rdb")); len(files) != 3 {
		c.t.Errorf("%d files (%v)", len(files), err)
	}
}

// deadReplica runs the commands that must work while a replica is dead.
func (c *stockCluster) deadReplica() {
	c.t.Helper()
	victim := c.nodes.byRole(c.t, "slave")[0]
	victim.Kill()
	realnode.Eventually(c.t, 20*time.Second, func() error {
		if view := c.nodes[0].must("CLUSTER", "NODES"); !strings.Contains(view, "slave,fail ") {
			return fmt.Errorf("%s does not count as failed:\n%s", victim.Addr, view)
		}
		return nil
	})
	for _, step := range []struct{ command, want string }{
		{"check {0}", "[OK] All 16384 slots covered."},
		{"info {0}", "keys in 3 "},
		{"call {0} ping", "PONG"},
		{"reshard {0} --cluster-from {id0} --cluster-to {id2} --cluster-slots 2 --cluster-yes {moves}", "Moving slot"},
		{"fix {0}", "[OK] All 16384 slots covered."},
	} {
		c.ok(step.command, step.want)
	}
	victim.Start()
	victim.AwaitLoaded()
	realnode.Eventually(c.t, 20*time.Second, func() error { return linkedReplica(victim) })
}

// interrupted kills the tool while it moves slots. `fix` finishes or undoes that.
func (c *stockCluster) interrupted() {
	c.t.Helper()
	from, to := c.nodes[0], c.nodes[1]
	if slotCount(c.t, from) == 0 {
		c.t.Fatalf("%s is no primary", from.Addr)
	}
	before := slotCount(c.t, to)
	args := append([]string{"--cluster", "reshard", from.Addr, "--cluster-from", c.ids[from], "--cluster-to", c.ids[to],
		"--cluster-slots", "500", "--cluster-yes"}, c.tool.moves...)
	cmd := exec.Command(c.tool.path, args...)
	if err := cmd.Start(); err != nil {
		c.t.Fatal(err)
	}
	end := func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait() // it was killed
	}
	defer end()
	realnode.Eventually(c.t, 20*time.Second, func() error {
		if slotCount(c.t, to) == before {
			return fmt.Errorf("no slot has arrived at %s", to.Addr)
		}
		return nil
	})
	end()
	c.ok("fix {2}", "[OK] All 16384 slots covered.")
	c.ok("check {2}", "[OK] All 16384 slots covered.")
}
