package clusterctl

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/redwingdb/redwing/internal/clusterctl/fakecluster"
)

const (
	cartOld = "#!lua name=cart\nold"
	cartNew = "#!lua name=cart\nnew"
	limiter = "#!lua name=limiter\n"
	queue   = "#!lua name=queue\n"
)

func wantLibraries(t *testing.T, n *fakecluster.Node, want ...string) {
	t.Helper()
	if got := n.Libraries(); !slices.Equal(got, want) {
		t.Errorf("libraries %q, want %q", got, want)
	}
}

func TestCheckComparesLibraries(t *testing.T) {
	w, c := fakecluster.Formed(t, 2, 1), dial(t)
	first, second := w.Node(0), w.Node(1)
	findings := func() []Finding { return must[*Report](t)(Check(context.Background(), c, first.Addr)).Findings }
	first.LoadLibraries(cartOld)
	second.LoadLibraries(cartNew, queue)
	want := []Finding{
		{"warning", first.Addr, "lacks the function library queue, which " + second.Addr + " has: " + mendLibraries},
		{"warning", second.Addr, "has another version of the function library cart than " + first.Addr + ": " + mendLibraries},
	}
	if got := findings(); !slices.Equal(got, want) {
		t.Errorf("findings %q, want %q", got, want)
	}
	first.LoadLibraries(cartNew, queue)
	if got := findings(); len(got) != 0 {
		t.Errorf("findings for equal libraries: %q", got)
	}
}

func TestAddNodeCopiesLibrariesOfAllPrimaries(t *testing.T) {
	w, c := fakecluster.Formed(t, 2, 1), dial(t)
	w.Node(0).LoadLibraries(cartOld, limiter)
	w.Node(1).LoadLibraries(cartNew, queue)
	replica, fresh := w.Node(2), w.Add()
	apply(t, c, must[*Plan](t)(PlanAddNode(context.Background(), c, replica.Addr, fresh.Addr, "")))
	wantLibraries(t, fresh, limiter, queue)
}

func TestMoveCopiesLibraries(t *testing.T) {
	ctx := context.Background()
	for name, plan := range map[string]func(c *Conns, source, target string) (*Plan, error){
		"reshard": func(c *Conns, source, target string) (*Plan, error) {
			return PlanReshard(ctx, c, source, ReshardOptions{To: target, Slots: 1})
		},
		"rebalance": func(c *Conns, source, target string) (*Plan, error) {
			return PlanRebalance(ctx, c, source, RebalanceOptions{Weights: map[string]float64{target: 2}})
		},
		"remove-node": func(c *Conns, source, target string) (*Plan, error) { return PlanRemoveNode(ctx, c, target, source) },
	} {
		t.Run(name, func(t *testing.T) {
			w, c := fakecluster.Formed(t, 2, 0), dial(t)
			source, target := w.Node(0), w.Node(1)
			source.LoadLibraries(cartOld, limiter)
			target.LoadLibraries(cartNew, queue)
			_, err := plan(c, source.Addr, target.Addr)
			wantErr(t, err, ErrLibraryConflict, "another version of cart on "+target.Addr)

			source.LoadLibraries(cartNew)
			p := must[*Plan](t)(plan(c, source.Addr, target.Addr))
			if got := stepsText(w, p); !strings.HasPrefix(got, "n0 copies function libraries to n1 (limiter)\nn0 gives ") {
				t.Errorf("steps:\n%s", got)
			}
			source.LoadLibraries(cartOld)
			wantErr(t, p.Apply(ctx, c, &record{}), ErrLibraryConflict)
			unchanged(t, w)

			source.LoadLibraries(cartNew)
			apply(t, c, p)
			wantLibraries(t, target, cartNew, limiter, queue)
		})
	}
}

func TestSourcesWithConflictingLibraries(t *testing.T) {
	w, c := fakecluster.Formed(t, 3, 0), dial(t)
	w.Node(0).LoadLibraries(cartOld)
	w.Node(1).LoadLibraries(cartNew)
	o := ReshardOptions{To: w.Node(2).Addr, Slots: 2}
	_, err := PlanReshard(context.Background(), c, w.Node(0).Addr, o)
	wantErr(t, err, ErrLibraryConflict)

	w.Fail("FUNCTION", "NOPERM User mover has no permissions to run the 'function|list' command")
	if p := reshard(t, c, w, o); len(p.Notes) != 1 || !strings.Contains(p.Notes[0], "not copied") {
		t.Errorf("notes for a user who may not list functions: %q", p.Notes)
	}
}
