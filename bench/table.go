package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
)

// figure is one line of a table. It has the values of all servers, one of each round.
type figure struct {
	name   string
	unit   string
	target string // for the ratio to each other server, or with a unit for Redwing alone
	values [][]float64
}

// once returns the values of something that was measured once.
func once(values ...float64) (out [][]float64) {
	for _, v := range values {
		out = append(out, []float64{v})
	}
	return out
}

// table prints figures as soon as they are known.
type table struct {
	title    string
	mode     string // of the servers of its duels
	programs []program
	others   []string // the headings of the columns after Redwing's
	began    bool

	servers []*server // of its duels; started by the first one
	stop    func() error

	// cpuLogs has, for each other server, the logarithms of the ratios of CPU times.
	cpuLogs [][]float64
}

func newTable(s suite, o *options) *table {
	t := &table{title: s.title, mode: s.mode, programs: o.programs()}
	if o.trivial != "" && !o.types && (s.mode == "plain" || s.mode == "always") {
		t.programs = append(t.programs, program{"trivial", o.trivial})
	}
	for _, p := range t.programs[1:] {
		t.others = append(t.others, p.name)
	}
	return t
}

// duelists returns the servers that all duels of the table share.
func (t *table) duelists(ctx context.Context) (_ []*server, err error) {
	if t.servers == nil {
		t.servers, t.stop, err = startAll(ctx, t.programs, t.mode)
	}
	return t.servers, err
}

// line prints the cells of one line below each other's.
func line(name, ours string, others []string, target string) {
	fmt.Printf("%-44s%11s", name, ours)
	for _, cell := range others {
		fmt.Printf("%33s", cell)
	}
	fmt.Printf("   %s\n", target)
}

func (t *table) add(f figure) {
	if !t.began {
		t.began = true
		t.cpuLogs = make([][]float64, len(t.others))
		var heads []string
		for _, name := range t.others {
			heads = append(heads, name+", ratio (quartiles)")
		}
		fmt.Println()
		line(t.title, "redwing", heads, "target")
	}
	var others []string
	for i, theirs := range f.values[1:] {
		ratios := make([]float64, len(theirs))
		for round, v := range theirs {
			ratios[round] = f.values[0][round] / v
		}
		slices.Sort(ratios)
		ratio := median(ratios)
		cell := fmt.Sprintf("%s  %.2f", number(median(theirs), f.unit), ratio)
		if n := len(ratios); n > 1 {
			cell += fmt.Sprintf(" (%.2f-%.2f)", ratios[n/4], ratios[n*3/4])
		}
		others = append(others, cell)
		if f.unit == cpuUnit {
			t.cpuLogs[i] = append(t.cpuLogs[i], math.Log(ratio))
		}
	}
	line(f.name, number(median(f.values[0]), f.unit), others, f.target)
}

// close prints the geometric means of the ratios of CPU time, and stops the servers of the duels.
func (t *table) close() error {
	var means []string
	for _, logs := range t.cpuLogs {
		if len(logs) < 2 {
			break
		}
		sum := 0.0
		for _, v := range logs {
			sum += v
		}
		means = append(means, fmt.Sprintf("%.3f            ", math.Exp(sum/float64(len(logs)))))
	}
	if means != nil {
		line("geometric mean of the ratios of CPU time", "", means, "")
	}
	if t.stop == nil {
		return nil
	}
	return t.stop()
}

func number(v float64, unit string) string {
	if v >= 1000 {
		return fmt.Sprintf("%.0f %s", v, unit)
	}
	return strings.TrimSpace(fmt.Sprintf("%.3g %s", v, unit))
}

func median(list []float64) float64 {
	s := slices.Sorted(slices.Values(list))
	if n := len(s); n%2 == 0 {
		return (s[n/2-1] + s[n/2]) / 2
	}
	return s[len(s)/2]
}

// forAll measures all servers one after the other, and returns the values in their order.
func forAll[T any](servers []*server, measure func(s *server) (T, error)) (out []T, err error) {
	for _, s := range servers {
		v, err := measure(s)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", s.name, err)
		}
		out = append(out, v)
	}
	return out, nil
}

// withAll starts all servers, runs f, and stops them.
func withAll(ctx context.Context, o *options, mode string, f func(servers []*server) error) error {
	servers, stop, err := startAll(ctx, o.programs(), mode)
	if err != nil {
		return err
	}
	return errors.Join(f(servers), stop())
}
