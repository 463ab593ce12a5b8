package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"time"
)

// The load of loopRows: deep pipelines that are built once, so that the clients cost little.
const (
	floodClients = 8
	floodKeys    = 100_000
	floodDepth   = 1000
	floodBatches = 100 // of a client in a burst
)

func loopRows() []row {
	return []row{
		floodRow("two loops GET", len("$64\r\n\r\n")+len(value), func(key string) []string { return []string{"GET", key} }),
		floodRow("two loops SET", len("+OK\r\n"), func(key string) []string { return []string{"SET", key, value} }),
	}
}

// floodRow compares a node with two event loops with a node with one. It compares it with two nodes of
// one loop as well, which share nothing: they show what the machine charges for a second busy core.
func floodRow(name string, replyBytes int, request func(key string) []string) row {
	return row{name, func(ctx context.Context, o *options, t *table) error {
		node := program{name: "redwing", path: o.node}
		two, stopTwo, err := startAll(ctx, []program{node}, "two loops")
		if err != nil {
			return err
		}
		// io-threads cannot ask for one loop. It is the default for two processors.
		ones, stopOnes, err := startAll(ctx, []program{node, node}, "plain", "GOMAXPROCS=2")
		if err != nil {
			return errors.Join(err, stopTwo())
		}
		f := flood{replyBytes: replyBytes}
		for i := range f.batches {
			for range floodDepth {
				f.batches[i] = appendRequest(f.batches[i], request(fmt.Sprintf("key:%012d", rand.IntN(floodKeys))))
			}
		}
		t.others = []string{"one loop", "two nodes"}
		return errors.Join(f.compare(ctx, o, t, name, [][]*server{two, ones[:1], ones}), stopTwo(), stopOnes())
	}}
}

// flood is requests whose replies have the same length.
type flood struct {
	batches    [floodBatches][]byte
	replyBytes int
}

func (f *flood) compare(ctx context.Context, o *options, t *table, name string, teams [][]*server) error {
	for _, s := range slices.Concat(teams...) {
		if err := s.fill(ctx, floodKeys); err != nil {
			return err
		}
	}
	cpu, rate, err := alternate(o.rounds, len(teams), func(i int) (sample, error) { return f.burst(teams[i]) })
	if err != nil {
		return err
	}
	t.add(figure{name, cpuUnit, "<= 1.00", cpu})
	t.add(figure{name + ", throughput", "/s", "", rate})
	return nil
}

// burst spreads the clients over the servers.
func (f *flood) burst(servers []*server) (sample, error) {
	before, err := forAll(servers, (*server).cpu)
	began := time.Now()
	ended := make(chan error, floodClients)
	for i := range floodClients {
		go func() { ended <- f.send(servers[i%len(servers)]) }()
	}
	for range floodClients {
		err = errors.Join(err, <-ended)
	}
	const requests = floodClients * floodBatches * floodDepth
	got := sample{rate: requests / time.Since(began).Seconds()}
	after, afterErr := forAll(servers, (*server).cpu)
	if err := errors.Join(err, afterErr); err != nil {
		return sample{}, err
	}
	for i := range servers {
		got.cpuMicros += (after[i] - before[i]) * 1e6 / requests
	}
	return got, nil
}

func (f *flood) send(s *server) error {
	conn, err := net.Dial("tcp", s.addr())
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(time.Minute)); err != nil {
		return err
	}
	replies := make([]byte, floodDepth*f.replyBytes)
	for _, i := range rand.Perm(floodBatches) {
		if _, err := conn.Write(f.batches[i]); err != nil {
			return err
		}
		if _, err := io.ReadFull(conn, replies); err != nil {
			return err
		}
		if bytes.IndexByte(replies, '-') >= 0 {
			return fmt.Errorf("an error or a missing key among the replies: %.80q", replies)
		}
	}
	return nil
}
