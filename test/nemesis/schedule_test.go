package nemesis

import (
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// TestSchedules checks that a seed repeats its schedule, and that a few hundred rounds have every
// fault, and faults at every role.
func TestSchedules(t *testing.T) {
	seen := map[any]bool{}
	for seed := range uint64(300) {
		draw := func() *schedule { return newSchedule(rand.New(rand.NewPCG(seed, 1)), settingsOf(seed)) }
		s := draw()
		if again := draw(); again.String() != s.String() {
			t.Fatalf("seed %d gives\n%v\nand then\n%v", seed, s, again)
		}
		for _, st := range s.steps {
			seen[st.fault], seen[st.who] = true, true
		}
	}
	for _, f := range slices.Concat(faults, operations) {
		if !seen[f] {
			t.Errorf("no schedule has %q", f.name)
		}
	}
	for _, who := range []role{source, sourceReplica, sourceShard, target, targetReplica, targetShard, leader, subject, anyone, everyone} {
		if !seen[who] {
			t.Errorf("no fault aims at %q", who)
		}
	}
}

// TestMomentsAreLogged fails when the message of a moment is reworded. Faults would then miss it,
// and nothing else would tell.
func TestMomentsAreLogged(t *testing.T) {
	var code strings.Builder
	err := filepath.WalkDir("../../internal", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
			return err
		}
		text, err := os.ReadFile(name)
		code.Write(text)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range slices.Concat(faults, operations) {
		for _, m := range slices.Concat(f.begins, f.ends) {
			if m != atOnce && !strings.Contains(code.String(), "("+strconv.Quote(string(m))) {
				t.Errorf("no code logs %q", m)
			}
		}
	}
}
