package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"time"
)

// dataSet is a data set: the requests that create it.
type dataSet struct {
	name     string
	target   string // for the ratio
	requests int
	elements int // per request
	request  func(i int) []string
	// change, if not nil, is sent a million times afterwards.
	change func() []string
}

// settle is the time after the changes of a data set in which servers may tidy up.
const settle = 5 * time.Second

func memoryRows(o *options) (rows []row) {
	member := func(i int) string { return fmt.Sprintf("member:%08d", i) }
	// hundred adds 100 elements to a new key with each request.
	hundred := func(command string, words func(j int) []string) func(i int) []string {
		return func(i int) []string {
			out := []string{command, fmt.Sprintf("key:%012d", i)}
			for j := range 100 {
				out = append(out, words(j)...)
			}
			return out
		}
	}
	// big adds 100 elements with each request, to keys of 10,000.
	big := func(command string, words func(j int) []string) func(i int) []string {
		return func(i int) []string {
			out := []string{command, fmt.Sprintf("key:%012d", i/100)}
			for j := range 100 {
				out = append(out, words(i%100*100+j)...)
			}
			return out
		}
	}
	pair := func(j int) []string { return []string{member(j), value[:16]} }
	scored := func(j int) []string { return []string{strconv.Itoa(j * 7 % 10_000), member(j)} }
	one := func(j int) []string { return []string{member(j)} }
	str := func(i int) []string { return []string{"SET", fmt.Sprintf("key:%012d", i), value} }
	hash := func(i int) []string {
		return []string{"HSET", fmt.Sprintf("key:%012d", i), "name", member(i), "age", strconv.Itoa(i % 90), "mail", value[:20], "city", "Palermo", "score", strconv.Itoa(i)}
	}
	// either deletes something or gives it another length, as often the one as the other.
	random := rand.New(rand.NewPCG(1, 2))
	either := func(remove func() []string, set func(value string) []string) func() []string {
		return func() []string {
			if random.IntN(2) == 0 {
				return remove()
			}
			return set(value[:random.IntN(len(value))])
		}
	}
	key := func(n int) string { return fmt.Sprintf("key:%012d", random.IntN(o.scaled(n))) }
	for _, f := range []dataSet{
		{"memory of strings of 16+64 bytes", "<= 0.80", 1_000_000, 1, str, nil},
		{"memory of strings with an expiry", "<= 0.80", 1_000_000, 1, func(i int) []string { return append(str(i), "EX", strconv.Itoa(100_000+i)) }, nil},
		{"memory of strings after changes", "<= 0.80", 1_000_000, 1, str, either(
			func() []string { return []string{"DEL", key(1_000_000)} },
			func(value string) []string { return []string{"SET", key(1_000_000), value} })},
		{"memory of integers", "<= 0.80", 1_000_000, 1, func(i int) []string {
			return []string{"SET", fmt.Sprintf("key:%012d", i), strconv.Itoa(i*7919 + 100_000)}
		}, nil},
		{"memory of hashes of 5 fields", "<= 0.80", 300_000, 5, hash, nil},
		{"memory of hashes of 5 after changes", "<= 0.80", 300_000, 5, hash, either(
			func() []string { return []string{"HDEL", key(300_000), "mail"} },
			func(value string) []string { return []string{"HSET", key(300_000), "mail", value} })},
		{"memory of sets of 100", "<= 1.00", 20_000, 100, hundred("SADD", one), nil},
		{"memory of lists of 100", "<= 1.00", 20_000, 100, hundred("RPUSH", one), nil},
		{"memory of sorted sets of 100", "<= 1.00", 20_000, 100, hundred("ZADD", scored), nil},
		{"memory of hashes of 10,000", "<= 0.85", 15_000, 100, big("HSET", pair), nil},
		{"memory of hashes of 10,000 after changes", "<= 0.85", 15_000, 100, big("HSET", pair), either(
			func() []string { return []string{"HDEL", key(150), member(random.IntN(10_000))} },
			func(value string) []string {
				return []string{"HSET", key(150), member(random.IntN(10_000)), value[:len(value)/2]}
			})},
		{"memory of sets of 10,000", "<= 0.85", 15_000, 100, big("SADD", one), nil},
		{"memory of sorted sets of 10,000", "<= 0.85", 15_000, 100, big("ZADD", scored), nil},
		{"memory of stream entries", "<= 1.00", 1_500_000, 1, func(i int) []string {
			return []string{"XADD", fmt.Sprintf("key:%012d", i/10_000), fmt.Sprintf("%d-1", i+1), "sensor", member(i % 100), "temperature", strconv.Itoa(i % 50)}
		}, nil},
	} {
		rows = append(rows, row{f.name, f.measure})
	}
	return rows
}

// measure writes the data set to all servers and compares the resident memory, with and without the
// empty process.
func (f dataSet) measure(ctx context.Context, o *options, t *table) error {
	n := o.scaled(f.requests)
	return withAll(ctx, o, "plain", func(servers []*server) error {
		empty, err := forAll(servers, (*server).resident)
		if err != nil {
			return err
		}
		bytes, err := forAll(servers, func(s *server) (float64, error) {
			if err := s.send(ctx, n, f.request); err != nil {
				return 0, err
			}
			if f.change != nil {
				if err := s.send(ctx, o.scaled(1_000_000), func(int) []string { return f.change() }); err != nil {
					return 0, err
				}
				if err := pauseFor(ctx, settle); err != nil {
					return 0, err
				}
			}
			full, err := s.resident()
			return float64(full) / float64(n*f.elements), err
		})
		if err != nil {
			return err
		}
		t.add(figure{f.name, "B", f.target, once(bytes...)})
		for i := range bytes {
			bytes[i] -= float64(empty[i]) / float64(n*f.elements)
		}
		t.add(figure{"  without the empty process", "B", "", once(bytes...)})
		return nil
	})
}

// memoryOfKeys writes the same keys to all servers in cluster mode and compares the resident memory,
// with and without the empty process.
func memoryOfKeys(ctx context.Context, o *options, t *table) error {
	n := o.keys
	if o.quick {
		n /= 10
	}
	return withAll(ctx, o, "cluster", func(servers []*server) error {
		empty, err := forAll(servers, func(s *server) (float64, error) {
			size, err := s.resident()
			return float64(size) / (1 << 20), err
		})
		if err != nil {
			return err
		}
		full, err := forAll(servers, func(s *server) (float64, error) {
			if err := s.fill(ctx, n); err != nil {
				return 0, err
			}
			size, err := s.resident()
			return float64(size) / float64(n), err
		})
		if err != nil {
			return err
		}
		t.add(figure{"empty process", "MB", "", once(empty...)})
		t.add(figure{fmt.Sprintf("a key of 16 bytes with 64, of %d", n), "B", "<= 0.80", once(full...)})
		return nil
	})
}
