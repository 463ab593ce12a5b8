package nemesis

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/redwingdb/redwing/test/realnode"
)

// options are what the command line chooses.
type options struct {
	bin string // the folder with redwing and clusterctl
	// timed adds the rules that hold only if the machine stalls no node for a node timeout.
	timed bool
}

// testbed is a cluster and a spare node, and what lasts from one round to the next.
type testbed struct {
	options
	settings
	observer
	network *realnode.Network
	args    [][]string // of each node

	lastElement atomic.Int64
	content     map[key][]element // after the last round
	lastMove    *route
}

// newTestbed starts a cluster whose layout rng chooses: two or three shards of two or three copies,
// and perhaps a primary that has neither slots nor a replica, as after add-node.
func newTestbed(t *testing.T, o options, s settings, rng *rand.Rand) (*testbed, error) {
	b := &testbed{options: o, settings: s, network: realnode.NewNetwork(t)}
	layout := pick(rng, []struct{ nodes, replicas int }{{4, 1}, {6, 1}, {6, 1}, {6, 2}})
	lone := rng.IntN(2)
	for i := range layout.nodes + lone + 1 {
		p, _ := b.network.Add(realnode.Options{Program: filepath.Join(o.bin, "redwing"), Args: s.args()})
		b.nodes = append(b.nodes, &node{index: i, addr: p.Addr, announced: b.network.Addrs()[i], dir: p.Dir, network: b.network, process: p})
		b.args = append(b.args, p.Args)
	}
	for _, n := range b.nodes {
		n.process.AwaitLoaded()
	}
	first := b.nodes[0]
	steps := [][]string{append(cmd("create", "--yes", "--replicas", layout.replicas), b.network.Addrs()[:layout.nodes]...)}
	if lone == 1 {
		steps = append(steps, cmd("add-node", "--yes", b.nodes[layout.nodes].announced))
	}
	if s.sync {
		steps = append(steps, cmd("config", "set", "--yes", "sync-writes", "always"))
	}
	for _, args := range steps {
		if err := await(func() error { return b.clusterctl(t.Context(), first, args...) }); err != nil {
			return nil, err
		}
	}
	if err := await(func() error { _, err := b.poll(first, patience); return err }); err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(context.Background())
	var following sync.WaitGroup
	following.Go(func() { b.follow(ctx) })
	t.Cleanup(func() {
		stop()
		following.Wait()
	})
	if err := await(b.healed); err != nil {
		return nil, err
	}
	b.forgetEvents(len(b.eventsSoFar()))
	return b, nil
}

// clusterctl runs that program against a node.
func (b *testbed) clusterctl(ctx context.Context, via *node, args ...string) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	out, err := exec.CommandContext(ctx, filepath.Join(b.bin, "clusterctl"), append([]string{"-a", via.announced}, args...)...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("clusterctl %s: %w: %s", strings.Join(args, " "), err, strings.TrimSpace(string(out)))
	}
	return nil
}

// named replaces the addresses in a text by the names of the nodes.
func (b *testbed) named(text string) string {
	for _, n := range b.nodes {
		text = strings.ReplaceAll(text, n.announced, n.String())
	}
	return text
}

// pick returns a random item, or the zero value if there is none.
func pick[T any](rng *rand.Rand, items []T) (item T) {
	if len(items) > 0 {
		item = items[rng.IntN(len(items))]
	}
	return item
}

// each runs f for all items side by side, and returns the first error.
func each[T any](items []T, f func(T) error) error {
	errs := make([]error, len(items))
	var wg sync.WaitGroup
	for i, item := range items {
		wg.Go(func() { errs[i] = f(item) })
	}
	wg.Wait()
	for _, err := range errs {
		if err != nil {
			return err
		}
	}
	return nil
}
