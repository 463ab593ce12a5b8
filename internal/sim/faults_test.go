package sim

import (
	"flag"
	"fmt"
	"runtime/debug"
	"strings"
	"testing"
)

var (
	seedFlag  = flag.Uint64("sim.seed", 0, "replay this seed only, with its trace")
	seedCount = flag.Int("sim.seeds", 0, "number of seeds of the random tests (default 2000, 100 with -short)")
)

// seedRange returns the seeds of a random test, whose number depends on the kind of the run.
func seedRange(long, short, race uint64) (first, count uint64) {
	switch {
	case *seedFlag != 0:
		return *seedFlag, 1
	case *seedCount > 0:
		return 1, uint64(*seedCount)
	case raceEnabled: // there is no parallelism here to check
		return 1, race
	case testing.Short():
		return 1, short
	}
	return 1, long
}

func TestMain(m *testing.M) {
	debug.SetGCPercent(800) // a world is small, and makes much garbage
	m.Run()
}

func shapeOf(seed uint64) shape {
	return []shape{{3, 1, 3}, {2, 2, 5}, {2, 1, 3}, {1, 2, 3}, {3, 1, 5}}[seed%5]
}

// history runs one seed: random faults, then healing. After that the cluster must recover.
func history(seed uint64, plant bugs) (*world, error) {
	w := newWorld(seed, shapeOf(seed), plant)
	w.run(1500 * ms)
	w.chaos(w.now + 9*second)
	if w.violation != nil {
		return w, w.violation
	}
	w.heal()
	// The last pause may have just begun, leases must expire, and one election may be
	// split. 6 s is four times cluster-node-timeout.
	if w.until(w.now+6*second, w.healthy) < 0 {
		if w.violation != nil {
			return w, w.violation
		}
		return w, fmt.Errorf("6 s after healing the cluster is not whole")
	}
	return w, nil
}

// TestRandomFaults checks the invariants in random histories. -sim.seed replays a seed that
// failed.
func TestRandomFaults(t *testing.T) {
	first, count := seedRange(2000, 100, 30)
	failovers := 0
	for seed := first; seed < first+count; seed++ {
		w, err := history(seed, bugs{})
		if err != nil {
			t.Fatalf("seed %d: %v\n%s\nreplay with -run TestRandomFaults -sim.seed=%d", seed, err, strings.Join(w.trace, "\n"), seed)
		}
		if *seedFlag != 0 {
			t.Log(strings.Join(w.trace, "\n"))
		}
		w.checkViews(t)
		failovers += len(w.failovers)
	}
	if failovers < int(count) {
		t.Fatalf("%d seeds brought only %d failovers: the faults are too tame", count, failovers)
	}
	t.Logf("seeds %d to %d: %d failovers", first, first+count-1, failovers)
}
