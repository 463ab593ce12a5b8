package docs

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/redwingdb/redwing/test/docs/page"
)

// needs are the programs that a page needs, beside those that all do.
var needs = map[string][]string{
	"containers": {"dockerd", "docker-compose"},
	"start":      {"dockerd", "docker-compose"},
	"systemd":    {"systemd-nspawn"},
	"security":   {"openssl"},
	"monitoring": {"curl"},
}

// placeholder matches what readers replace by a secret of their own.
var placeholder = regexp.MustCompile(`<password>|\.\.\.`)

func TestPages(t *testing.T) {
	for _, p := range page.All(t, "../..") {
		if len(p.Commands) == 0 || p.Name == "performance" { // its benchmarks take hours
			continue
		}
		t.Run(p.Name, func(t *testing.T) {
			if _, err := os.Stat(filepath.Join("pages", p.Name+".sh")); err != nil {
				t.Fatalf("no script runs the commands of this page: %v", err)
			}
			needMachine(t, needs[p.Name])
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
			defer cancel()
			cmd := exec.CommandContext(ctx, "unshare", "--mount", "--net", "--pid", "--ipc", "--uts", "--kill-child", "--mount-proc",
				"bash", "machine.sh", t.TempDir(), p.Name)
			cmd.Stdin = strings.NewReader(placeholder.ReplaceAllString(strings.Join(p.Commands, "\n")+"\n", "secret"))
			out, err := cmd.CombinedOutput()
			t.Logf("%s", out)
			if err != nil || !strings.Contains(string(out), "The page has been read.") {
				t.Errorf("the page was not read to its end: %v", err)
			}
		})
	}
}

// needMachine skips the test where machine.sh cannot work.
func needMachine(t *testing.T, programs []string) {
	if testing.Short() {
		t.Skip("starts many clusters: minutes")
	}
	for _, name := range append(programs, "ip", "script", "redis-server") {
		if _, err := exec.LookPath(name); err != nil {
			t.Skip(err)
		}
	}
	if out, err := exec.Command("unshare", "--mount", "--net", "true").CombinedOutput(); err != nil {
		t.Skipf("no namespaces here: %v: %s", err, out)
	}
}
