package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"
)

func stallRows() []row {
	return []row{
		{"GC with 5 M keys, half GET and half SET", collector},
		{"expiry of 1 M keys within a second", compareExpiry},
		{"DEL of a set of 5 M", func(ctx context.Context, o *options, t *table) error { return compareDeletes(ctx, o, t, "DEL") }},
		{"UNLINK of a set of 5 M", func(ctx context.Context, o *options, t *table) error { return compareDeletes(ctx, o, t, "UNLINK") }},
	}
}

// probe repeatedly reads one key and records how long each reply takes.
type probe struct {
	stop  chan struct{}
	ended chan error
	waits []time.Duration
	at    []time.Time
}

// probeEvery is the pause between two requests of a probe.
const probeEvery = 500 * time.Microsecond

func (s *server) startProbe() (*probe, error) {
	conn, err := net.Dial("tcp", s.addr())
	if err != nil {
		return nil, err
	}
	p := &probe{stop: make(chan struct{}), ended: make(chan error, 1)}
	go func() {
		defer conn.Close()
		r := bufio.NewReader(conn)
		request := appendRequest(nil, []string{"GET", "probe"})
		for {
			select {
			case <-p.stop:
				p.ended <- nil
				return
			case <-time.After(probeEvery):
			}
			begin := time.Now()
			_, err := conn.Write(request)
			if err == nil {
				err = skipReply(r)
			}
			if err != nil {
				p.ended <- err
				return
			}
			p.waits, p.at = append(p.waits, time.Since(begin)), append(p.at, begin)
		}
	}()
	return p, nil
}

// end stops the probe. It returns the waits that ended after since, sorted.
func (p *probe) end(since time.Time) ([]time.Duration, error) {
	close(p.stop)
	if err := <-p.ended; err != nil {
		return nil, err
	}
	var out []time.Duration
	for i, at := range p.at {
		if at.Add(p.waits[i]).After(since) {
			out = append(out, p.waits[i])
		}
	}
	if len(out) == 0 {
		return nil, errors.New("the probe has no answers")
	}
	slices.Sort(out)
	return out, nil
}

func millis(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

// compareDeletes measures how long other clients wait while a big set is deleted.
func compareDeletes(ctx context.Context, o *options, t *table, command string) error {
	n := o.scaled(5_000_000)
	return withAll(ctx, o, "plain", func(servers []*server) error {
		worst, err := forAll(servers, func(s *server) (float64, error) {
			err := s.send(ctx, n/100, func(i int) []string {
				words := []string{"SADD", "big"}
				for j := range 100 {
					words = append(words, fmt.Sprintf("member:%d", i*100+j))
				}
				return words
			})
			if err != nil {
				return 0, err
			}
			p, err := s.startProbe()
			if err != nil {
				return 0, err
			}
			time.Sleep(200 * time.Millisecond)
			begin := time.Now()
			if err := s.send(ctx, 1, func(int) []string { return []string{command, "big"} }); err != nil {
				return 0, err
			}
			time.Sleep(3 * time.Second) // memory that is freed after the command counts too
			waits, err := p.end(begin)
			if err != nil {
				return 0, err
			}
			return millis(waits[len(waits)-1]), nil
		})
		if err != nil {
			return err
		}
		t.add(figure{command + " of a set of 5 M, longest wait of others", "ms", "<= 5 ms", once(worst...)})
		return nil
	})
}

// compareExpiry makes many keys expire at once. It measures how long it takes until their memory is
// free, and how long other commands wait meanwhile.
func compareExpiry(ctx context.Context, o *options, t *table) error {
	n := o.scaled(1_000_000)
	return withAll(ctx, o, "plain", func(servers []*server) error {
		var back, wait []float64
		for _, s := range servers {
			b, w, err := s.measureExpiry(ctx, n)
			if err != nil {
				return fmt.Errorf("%s: %w", s.name, err)
			}
			back, wait = append(back, b), append(wait, w)
		}
		t.add(figure{"1 M keys expire at once, memory back after", "s", "<= 2 s", once(back...)})
		t.add(figure{"1 M keys expire at once, p99.9 of others", "ms", "<= 5 ms", once(wait...)})
		return nil
	})
}

// measureExpiry returns after how many seconds nine tenths of the memory were free, and the p99.9 of
// the waits of another client until then, in ms.
func (s *server) measureExpiry(ctx context.Context, n int) (back, wait float64, err error) {
	empty, err := s.usedMemory()
	if err != nil {
		return 0, 0, err
	}
	if err := s.expireAtOnce(ctx, n); err != nil {
		return 0, 0, err
	}
	due := time.Now().Add(beforeExpiry)
	full, err := s.usedMemory()
	if err != nil {
		return 0, 0, err
	}
	p, err := s.startProbe()
	if err != nil {
		return 0, 0, err
	}
	time.Sleep(time.Until(due))
	end := empty + (full-empty)/10
	for used := full; used > end; {
		if err := pauseFor(ctx, 20*time.Millisecond); err != nil {
			return 0, 0, err
		}
		if used, err = s.usedMemory(); err != nil {
			return 0, 0, err
		}
		if time.Since(due) > 2*time.Minute {
			return 0, 0, fmt.Errorf("still uses %d of %d bytes", used, full)
		}
	}
	back = time.Since(due).Seconds()
	waits, err := p.end(due)
	if err != nil {
		return 0, 0, err
	}
	return back, millis(waits[len(waits)*999/1000]), nil
}

// usedMemory returns used_memory of INFO.
func (s *server) usedMemory() (int64, error) {
	info, err := s.ask("INFO memory")
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(info) {
		if rest, ok := strings.CutPrefix(line, "used_memory:"); ok {
			return strconv.ParseInt(strings.TrimSpace(rest), 10, 64)
		}
	}
	return 0, errors.New("INFO memory has no used_memory")
}
