package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/redwingdb/redwing/internal/clusterctl/fakecluster"
	"github.com/spf13/cobra"
)

// commandLines returns a command line for every command, by its path. asks are the commands that
// ask for confirmation.
func commandLines(t *testing.T, w *fakecluster.World) (quiet, asks map[string][]string) {
	t.Helper()
	dir := t.TempDir()
	manifest := `{"format":1,"shards":[{"file":"a.rdb","slots":"0-16383"}]}`
	if err := os.WriteFile(filepath.Join(dir, "manifest.json"), []byte(manifest), 0o600); err != nil {
		t.Fatal(err)
	}
	fresh, other, to := w.Add().Addr, fakecluster.Formed(t, 1, 0), w.Node(1).Addr
	return map[string][]string{
			"":           nil,
			"status":     nil,
			"nodes":      nil,
			"check":      nil,
			"migrations": nil,
			"events":     nil,
			"doctor":     nil,
			"assemble":   {"--once", "--nodes", "2", "--replicas", "0", w.Node(0).Addr},
			"top":        {"--once", "--interval", "1ms"},

			"finalize-upgrade": nil, // nothing to do
			"support-bundle":   {"--to", filepath.Join(dir, "bundle.tar.gz")},

			"backup":     {"--to", filepath.Join(dir, "new")},
			"config":     nil,
			"config get": nil,
			"users":      nil,
			"voters":     nil,
			"dev":        nil,
			"dev up":     {"--dir", dir, "--node", filepath.Join(dir, "none"), "--port", "24990"},
			"dev down":   {"--dir", filepath.Join(dir, "none")},
		}, map[string][]string{
			"create":      {fresh, "--replicas", "0"},
			"add-node":    {fresh},
			"remove-node": {to},
			"recover":     {"--force-quorum"},
			"reshard":     {"--to", to, "--slots", "5"},
			"failover":    {w.Node(2).Addr},
			"drain":       {to},
			"rebalance":   {"--weight", to + "=2"},
			"restore":     {"--from", dir},
			"import":      {"--from", other.Node(0).Addr},
			"config set":  {"sync-writes", "always"},

			"voters pin":   {to},
			"voters unpin": nil,
			"users set":    {"ann", "on"},
			"users delete": {"bob"},
		}
}

// Only commands that change something ask for confirmation. The others run without a terminal.
func TestHarmlessAsksNothing(t *testing.T) {
	w := fakecluster.Formed(t, 2, 1)
	lone := fakecluster.Formed(t, 2, 0) // backup would wait for data of a replica
	quiet, _ := commandLines(t, lone)
	_, asks := commandLines(t, w)
	w.Pin(w.Node(2)) // or unpin has nothing to do
	const refusal = "confirm with --yes"
	for name, args := range quiet {
		if r := on(lone, append(strings.Fields(name), args...)...); strings.Contains(r.err, refusal) {
			t.Errorf("%q asks: %s", name, r.err)
		}
	}
	for name, args := range asks {
		line := append(strings.Fields(name), args...)
		on(w, line...).want(t, exitUsage, refusal)
		code := 0
		if name == "restore" || name == "import" {
			code = 1 // the dry run reads the data, and these fakes have none
		}
		on(w, append(line, "--dry-run")...).want(t, code)
	}
	if got := slices.Concat(w.Changes(), lone.Changes()); len(got) != 0 {
		t.Errorf("changes: %q", got)
	}
	var walk func(c *cobra.Command)
	walk = func(c *cobra.Command) {
		name := strings.TrimSpace(strings.TrimPrefix(c.CommandPath(), "clusterctl"))
		_, is := quiet[name]
		_, asking := asks[name]
		if is == asking {
			t.Errorf("%q is not in one of the lists", name)
		}
		for _, sub := range c.Commands() {
			walk(sub)
		}
	}
	walk(newRoot(terminal{}))
}
