package nemesis

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/redwingdb/redwing/test/realnode"
)

var (
	firstSeed  = flag.Uint64("nemesis.seed", 0, "seed of the first cluster; the next ones count up (0: a random one, or 1 with -short)")
	minutes    = flag.Float64("nemesis.minutes", 10, "no round begins after this time")
	maxRounds  = flag.Int("nemesis.rounds", 0, "end after this many rounds (0: only by time)")
	onlyMode   = flag.String("nemesis.mode", "", "async or sync: skip the seeds of the other mode")
	onlyFiles  = flag.String("nemesis.persistence", "", "rdb, everysec or always: skip the seeds of the others")
	reportAll  = flag.Bool("nemesis.report", false, "also print the reports of rounds that pass")
	otherBuild = flag.String("nemesis.bin", "", "folder with the redwing and clusterctl to test (default: build them)")
	mutant     = flag.String("nemesis.mutant", "", "build them without one safeguard (mutants_test.go), and end at the first violation")
)

// bin holds the binaries under test.
var bin string

func TestMain(m *testing.M) {
	flag.DurationVar(&patience, "nemesis.patience", patience, "how long a cluster may take to heal")
	if flag.Parse(); *otherBuild != "" {
		bin = *otherBuild
		os.Exit(m.Run())
	}
	os.Exit(buildAndRun(m))
}

func buildAndRun(m *testing.M) int {
	if *mutant == "" {
		return realnode.Main(m, &bin, raced)
	}
	dir, err := os.MkdirTemp("", "redwing-mutant")
	defer os.RemoveAll(dir)
	var overlay string
	if err == nil {
		overlay, err = writeOverlay(*mutant, dir)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return realnode.Main(m, &bin, raced, "-overlay", overlay)
}

// totals are the figures of a run.
type totals struct{ rounds, acknowledged, excused int }

// TestNemesis plays rounds on one cluster after the other. A violation ends its cluster, not the run.
func TestNemesis(t *testing.T) {
	o := options{bin: bin, timed: !testing.Short() && !raced}
	seed, length, roundsEach := *firstSeed, time.Duration(*minutes*float64(time.Minute)), 10
	if testing.Short() {
		if seed, length, roundsEach = max(seed, 1), 40*time.Second, 2; raced {
			length = 15 * time.Second
		}
	}
	if seed == 0 {
		seed = rand.Uint64N(1e9)
	}
	wanted := func(s settings) bool {
		return (*onlyMode == "" || *onlyMode == s.mode()) && (*onlyFiles == "" || *onlyFiles == string(s.persistence))
	}
	var sum totals
	deadline := time.Now().Add(length)
	more := func() bool {
		return time.Now().Before(deadline) && (*maxRounds == 0 || sum.rounds < *maxRounds) && (*mutant == "" || !t.Failed())
	}
	for skipped := 0; more(); seed++ {
		s := settingsOf(seed)
		if !wanted(s) {
			if skipped++; skipped == 6 {
				t.Fatalf("there is no mode %q with persistence %q", *onlyMode, *onlyFiles)
			}
			continue
		}
		skipped = 0
		t.Run(fmt.Sprintf("seed-%d-%v", seed, s), func(t *testing.T) {
			b, err := newTestbed(t, o, s, rand.New(rand.NewPCG(seed, 0)))
			if err != nil {
				t.Fatal(err)
			}
			for i := 1; i == 1 || i <= roundsEach && more(); i++ {
				r := b.playRound(rand.New(rand.NewPCG(seed, uint64(i))))
				sum = totals{sum.rounds + 1, sum.acknowledged + r.history.acknowledged(), sum.excused + r.excused}
				t.Logf("round %d: %.1f s, %d acknowledged writes, %d lost as documented", i, r.now().Seconds(), r.history.acknowledged(), r.excused)
				if len(r.violations) > 0 {
					report := fmt.Sprintf("seed %d (%v), round %d; again: make nemesis SEED=%d ROUNDS=%d\n%s", seed, s, i, seed, i, r.report())
					t.Fatalf("%s%s", report, keep(b, seed, report))
				}
				if *reportAll {
					t.Log(r.report())
				}
			}
		})
	}
	t.Logf("%d rounds, %d acknowledged writes, %d lost as documented", sum.rounds, sum.acknowledged, sum.excused)
}

// keep copies the report and the logs of the nodes to a folder that outlives the test, and says where.
func keep(b *testbed, seed uint64, report string) string {
	dir, err := os.MkdirTemp("", fmt.Sprintf("nemesis-%d-", seed))
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, "report"), []byte(report), 0o644)
	}
	if err == nil {
		err = each(b.nodes, func(n *node) error {
			text, err := os.ReadFile(n.process.LogPath())
			if err != nil {
				return err
			}
			return os.WriteFile(filepath.Join(dir, n.String()+".log"), []byte(b.named(string(text))), 0o644)
		})
	}
	if err != nil {
		return fmt.Sprint("the logs were not kept: ", err)
	}
	return "the logs are in " + dir
}
