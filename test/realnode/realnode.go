// Package realnode contains what tests share that run servers as processes: it builds the
// binaries, runs processes, cuts the network between them, finds free ports and waits for
// conditions. Only tests import it.
package realnode

import (
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/redwingdb/redwing/internal/config"
	"github.com/redwingdb/redwing/internal/redistest"
)

// Main builds redwing and clusterctl into a folder, stores its path in bin, runs the tests
// of a package and removes the folder. raced builds them with the race detector and checked
// arenas, and buildFlags go to go build. It must be called two levels below the module's root, and
// returns the exit code.
func Main(m *testing.M, bin *string, raced bool, buildFlags ...string) int {
	dir, err := os.MkdirTemp("", "redwing-bin")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(dir)
	*bin = dir
	args := append([]string{"build", "-ldflags=-s -w"}, buildFlags...)
	if raced {
		args = append(args, "-race", "-tags", "arenacheck")
	}
	for name, source := range map[string]string{"redwing": "../../cmd/node", "clusterctl": "../../cmd/clusterctl"} {
		build := exec.Command("go", append(slices.Clip(args), "-o", filepath.Join(dir, name), source)...)
		if out, err := build.CombinedOutput(); err != nil {
			fmt.Fprintf(os.Stderr, "build: %v\n%s", err, out)
			return 1
		}
	}
	return m.Run()
}

// FreePorts returns the first of n successive ports that are free, together with their bus ports.
// No other test gets them until this process ends. They are below the range from which the system
// assigns ports to connections.
func FreePorts(t testing.TB, n int) int {
	t.Helper()
	for range 200 {
		first := 13000 + rand.IntN(7000)
		if allFree(first, n) {
			return first
		}
	}
	t.Fatalf("found no %d free ports", n)
	return 0
}

func allFree(first, n int) bool {
	for port := first; port < first+n; port++ {
		bus, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port+config.BusOffset))
		if err != nil || bus.Close() != nil || !redistest.Reserve(port) {
			return false
		}
	}
	return true
}

// Eventually repeats f until it returns nil. After limit it fails the test with f's last error.
func Eventually(t testing.TB, limit time.Duration, f func() error) {
	t.Helper()
	deadline := time.Now().Add(limit)
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for {
		err := f()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("not within %v: %v", limit, err)
		}
		<-tick.C
	}
}
