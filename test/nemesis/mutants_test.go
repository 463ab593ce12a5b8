package nemesis

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// edit replaces a text that occurs once in a file of the folder internal.
type edit struct{ file, old, new string }

// mutants test the tester: each takes one safeguard out of the product, and `make nemesis MUTANT=name`
// plays until a violation shows that. Where a second safeguard would hide the fault, the mutant lacks both.
// Faults with narrow windows can take hundreds of rounds here; internal/sim finds those in seconds.
var mutants = map[string][]edit{
	// Transactions and scripts run on slots whose keys are still staged.
	"unheld-transactions": {
		{"server/routing.go", "hold.Parks(writes) {\n\t\tif hold == slots.HoldThrottled", "hold.Parks(writes) && (cl.HeldAny().Parks(writes) || !s.req.spec.Has(command.RunsQueue) && flags&command.RunsCommands == 0) {\n\t\tif hold == slots.HoldThrottled"},
		{"server/routing.go", "anySlot && s.awaitAllSlots(cl.HeldAny().Parks(writes))", "anySlot && cl.HeldAny().Parks(writes) && s.awaitAllSlots(true)"},
	},
	// The target of a move commits without a save, even during its shutdown.
	"unsaved-commit": {
		{"migration/durable.go", "err = t.m.o.Files.Persist(t.ctx)", ""},
		{"migration/durable.go", "m.mu.paused = on\n", "on = false\n"},
	},
	// A new primary drops the keys of a slot that has once left, although the shard imports it again.
	"dropped-import": {
		{"topology/left.go", "if !v.AtLeast(Version2) {\n\t\treturn v.MovedAway(s)", "if true {\n\t\treturn v.MovedAway(s)"},
		{"topology/left.go", "left.Remove(o.Slot)", "_ = o"},
		{"migration/sweep.go", " || v.AtLeast(topology.Version2)) {\n\t\tm.dropLeftSlots(v)", ") {\n\t\tm.dropLeftSlots(v)"},
	},
	// With synchronous writes, a copy that has only its files waits for no copy outside the in-sync set.
	"impatient-file": {
		{"failover/candidate.go", "\tif lacks || !c.dead ||", "\tif e.rule.inSyncOnly && !inSet {\n\t\treturn false\n\t}\n\tif lacks || !c.dead ||"},
	},
	// A copy without a complete append-only file is in sync, and acknowledges writes as a primary.
	"volatile-in-sync": {
		{"replication/insync/insync.go", "c.Online && !c.Volatile", "c.Online"},
		{"persist/aof/aof.go", " || a.replaced.Load() && a.o.Policy() == Always && a.Failure() == nil", ""},
	},
	// A full sync leaves staged slots out, and the move does not notice.
	"sync-without-stage": {
		{"replication/fullsync.go", "p.stages, whole = r.stages(); !whole", "whole = true; !whole"},
	},
	// A replica that lags is preferred to a restarted primary that has more.
	"class-before-position": {
		{"failover/candidate.go", "return cmp.Or(\n\t\t-a.report", "return cmp.Or(\n\t\tcmp.Compare(ka, kb),\n\t\t-a.report"},
	},
}

// writeOverlay writes the files of a mutant to dir, and returns the path for the flag -overlay of go
// build. It fails if the mutant is unknown, or an edit no longer fits the product.
func writeOverlay(name, dir string) (string, error) {
	edits, ok := mutants[name]
	if !ok {
		return "", fmt.Errorf("there is no mutant %q, only %s", name, strings.Join(slices.Sorted(maps.Keys(mutants)), ", "))
	}
	var overlay struct{ Replace map[string]string }
	overlay.Replace = map[string]string{}
	for i, e := range edits {
		original, err := filepath.Abs(filepath.Join("../../internal", e.file))
		if err != nil {
			return "", err
		}
		from, edited := overlay.Replace[original]
		if !edited {
			from = original
		}
		text, err := os.ReadFile(from)
		if err != nil {
			return "", err
		}
		if n := strings.Count(string(text), e.old); n != 1 {
			return "", fmt.Errorf("mutant %s: %s has %q %d times, not once", name, e.file, e.old, n)
		}
		overlay.Replace[original] = filepath.Join(dir, fmt.Sprint(i, ".go"))
		if err := os.WriteFile(overlay.Replace[original], []byte(strings.Replace(string(text), e.old, e.new, 1)), 0o644); err != nil {
			return "", err
		}
	}
	text, err := json.Marshal(overlay)
	if err != nil {
		return "", err
	}
	path := filepath.Join(dir, "overlay.json")
	return path, os.WriteFile(path, text, 0o644)
}

// Who changes a safeguard must keep its mutant.
func TestMutantsFit(t *testing.T) {
	for name := range mutants {
		if _, err := writeOverlay(name, t.TempDir()); err != nil {
			t.Error(err)
		}
	}
}
