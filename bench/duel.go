package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"
)

// load is one command that redis-benchmark sends again and again.
type load struct {
	name     string
	pipeline int
	requests int // of a burst, which then takes redis-server about half a second
	keys     int // random numbers in the words are below this one
	words    []string
	// fill, if set, runs before each burst, fillTimes as often as the command itself.
	fill       []string
	fillTimes  float64
	target     string
	throughput bool // print the operations per second too
}

func duelRows(loads []load) (rows []row) {
	for _, l := range loads {
		rows = append(rows, row{l.name, l.duel})
	}
	return rows
}

// settleAfterFlush is the pause after FLUSHALL.
const settleAfterFlush = 300 * time.Millisecond

// duel gives every server one burst a round, in changing order. All begin without data.
func (l load) duel(ctx context.Context, o *options, t *table) error {
	servers, err := t.duelists(ctx)
	if err != nil {
		return err
	}
	for _, s := range servers {
		if _, err := s.ask("FLUSHALL"); err != nil {
			return err
		}
	}
	time.Sleep(settleAfterFlush)
	cpu, rate, err := alternate(o.rounds, len(servers), func(i int) (sample, error) {
		got, err := servers[i].burst(ctx, o, l)
		if err != nil {
			err = fmt.Errorf("%s: %w", servers[i].name, err)
		}
		return got, err
	})
	if err != nil {
		return err
	}
	t.add(figure{l.name, cpuUnit, l.target, cpu})
	if l.throughput {
		t.add(figure{l.name + ", throughput", "/s", "", rate})
	}
	return nil
}

// alternate gives each of n rivals one burst a round, in changing order. It returns their samples by round.
func alternate(rounds, n int, burst func(i int) (sample, error)) (cpu, rate [][]float64, err error) {
	cpu, rate = make([][]float64, n), make([][]float64, n)
	for round := range rounds + 1 {
		for _, i := range rand.Perm(n) {
			got, err := burst(i)
			if err != nil {
				return nil, nil, err
			}
			if round > 0 { // the first one creates the keys
				cpu[i], rate[i] = append(cpu[i], got.cpuMicros), append(rate[i], got.rate)
			}
		}
	}
	return cpu, rate, nil
}

// cpuUnit is that of CPU time an operation.
const cpuUnit = "us"

// sample is the result of one burst.
type sample struct {
	rate      float64 // operations per second, as measured by redis-benchmark
	cpuMicros float64 // user and system time of the server per operation
}

func (s *server) burst(ctx context.Context, o *options, l load) (sample, error) {
	if l.fill != nil {
		n := max(1, int(l.fillTimes*float64(l.requests)))
		if _, err := s.benchmark(ctx, o, n, l.keys, 16, l.fill); err != nil {
			return sample{}, err
		}
	}
	words := l.words
	if words[0] == "EVAL" { // as clients do: load the script once, and send its hash
		sha, err := s.ask(fmt.Sprintf("SCRIPT LOAD %q", words[1]))
		if err != nil {
			return sample{}, err
		}
		words = append([]string{"EVALSHA", sha}, words[2:]...)
	}
	return s.benchmark(ctx, o, l.requests, l.keys, l.pipeline, words)
}
