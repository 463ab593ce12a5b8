package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"
)

// Slots of a movePair. The first server owns three quarters of all slots. Up to a third of them move,
// as if a fourth primary joined three.
const (
	maxMoved   = 4096
	firstSlots = 3 * maxMoved
)

// movePair is a cluster of two primaries.
type movePair struct {
	program
	servers [2]*server
	at      int // which of servers has the slots that move
}

// mover is a way to move slots.
type mover struct {
	name string
	pair *movePair
	// command moves the lowest n slots from one server to the other.
	command func(from, to *server, toID string, n int) []string
	// await waits until the move is over. nil: the command does.
	await func(ctx context.Context, to *server) error
}

// moveData are the keys in the slots that move, which are the lowest ones.
type moveData struct {
	name  string
	slots int
	bytes int64
	fill  func(ctx context.Context, s *server) error
	write func(i int) []string // request i of a writer
}

// measureMoves compares how Redwing, redis-cli and Valkey move slots while clients write. All clusters
// are alive during the whole measurement.
func measureMoves(ctx context.Context, o *options) (err error) {
	dir, err := os.MkdirTemp("", "redwing-bench")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	list := slices.DeleteFunc(movers(o), func(m *mover) bool { return !o.wants(m.name) })
	for _, m := range list {
		if m.pair.servers[0] != nil {
			continue
		}
		defer m.pair.stop()
		if err := m.pair.start(ctx, dir); err != nil {
			return fmt.Errorf("%s: %w", m.pair.name, err)
		}
	}
	for _, data := range moveDatas(o) {
		if err := compareMoves(ctx, o, &data, list); err != nil {
			return fmt.Errorf("%s: %w", data.name, err)
		}
	}
	return nil
}

// movers returns the ways of all programs.
func movers(o *options) (list []*mover) {
	reshard := func(pipeline string) func(from, to *server, toID string, n int) []string {
		return func(from, _ *server, toID string, n int) []string {
			return []string{"redis-cli", "--cluster", "reshard", from.addr(), "--cluster-from", "all", "--cluster-to", toID,
				"--cluster-slots", strconv.Itoa(n), "--cluster-yes", "--cluster-pipeline", pipeline}
		}
	}
	for _, p := range o.programs() {
		pair := &movePair{program: p}
		switch p.name {
		case "redis":
			list = append(list, &mover{name: "redis, redis-cli", pair: pair, command: reshard("10")},
				&mover{name: "redis, redis-cli with a pipeline of 100", pair: pair, command: reshard("100")})
		case "valkey":
			list = append(list, &mover{name: "valkey, atomic", pair: pair, await: awaitFirstSlot, command: func(from, _ *server, toID string, n int) []string {
				return []string{"redis-cli", "-p", strconv.Itoa(from.port), "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", "0", strconv.Itoa(n - 1), "NODE", toID}
			}})
		default: // a build of Redwing
			list = append(list, &mover{name: p.name + ", clusterctl", pair: pair, command: func(from, to *server, _ string, n int) []string {
				return []string{filepath.Join(filepath.Dir(o.node), "clusterctl"), "-a", from.addr(), "reshard", "--to", to.addr(), "--slots", strconv.Itoa(n), "--yes"}
			}})
		}
	}
	return list
}

// awaitFirstSlot waits until s owns slot 0.
func awaitFirstSlot(ctx context.Context, s *server) error {
	for {
		nodes, err := s.ask("CLUSTER NODES")
		if err != nil {
			return err
		}
		for line := range strings.Lines(nodes) {
			if strings.Contains(line, "myself") && strings.Contains(line, " 0-") {
				return nil
			}
		}
		select {
		case <-time.After(10 * time.Millisecond):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// start starts the cluster. Neither server saves anything.
func (p *movePair) start(ctx context.Context, dir string) error {
	shares := []string{fmt.Sprintf("0 %d", firstSlots-1), fmt.Sprintf("%d 16383", firstSlots)}
	for i, share := range shares {
		s, err := startServer(ctx, p.program, filepath.Join(dir, fmt.Sprintf("%s-%d", p.name, i)), "plain", nil, []string{"--cluster-enabled", "yes"}, nil)
		if err != nil {
			return errors.Join(err, ctx.Err())
		}
		p.servers[i] = s
		if err := s.await(ctx, "CLUSTER ADDSLOTSRANGE "+share, "+OK"); err != nil {
			return err
		}
	}
	if err := p.servers[1].await(ctx, fmt.Sprintf("CLUSTER MEET 127.0.0.1 %d", p.servers[0].port), "+OK"); err != nil {
		return err
	}
	for _, s := range p.servers {
		if err := s.await(ctx, "CLUSTER INFO", "cluster_known_nodes:2"); err != nil {
			return err
		}
		if err := s.await(ctx, "CLUSTER INFO", "cluster_state:ok"); err != nil {
			return err
		}
	}
	return nil
}

func (p *movePair) stop() {
	for _, s := range p.servers {
		if s != nil {
			s.kill()
		}
	}
}

// compareMoves moves the same data by each way.
func compareMoves(ctx context.Context, o *options, data *moveData, list []*mover) error {
	filled := map[*movePair]bool{}
	for _, m := range list {
		if filled[m.pair] {
			continue
		}
		filled[m.pair] = true
		for i, s := range m.pair.servers {
			if err := s.await(ctx, "FLUSHALL", "+OK"); err != nil {
				return err
			}
			if err := s.fillOthers(ctx, i); err != nil {
				return err
			}
		}
		if err := data.fill(ctx, m.pair.servers[m.pair.at]); err != nil {
			return fmt.Errorf("%s: %w", m.pair.name, err)
		}
	}
	fmt.Printf("\n%s, %d slots moved while %d clients write to them %d times a second;\nothers read and write the other slots of both nodes\n",
		data.name, data.slots, moveWriters, moveWriters*int(time.Second/moveWriterPause))
	out := tabwriter.NewWriter(os.Stdout, 2, 8, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(out, "\ttime\tMB/s\tCPU source\ttarget\ttool\twriters p99.9\tlongest\terrors\tothers p99.9\tlongest\terrors\t")
	for _, m := range list {
		if err := m.measure(ctx, data, out); err != nil {
			return fmt.Errorf("%s: %w", m.name, err)
		}
	}
	return nil
}

// move moves the lowest n slots to the other server, and returns the CPU time of the tool.
func (m *mover) move(ctx context.Context, n int) (tool time.Duration, err error) {
	from, to := m.pair.servers[m.pair.at], m.pair.servers[1-m.pair.at]
	id, err := to.ask("CLUSTER MYID")
	if err != nil {
		return 0, err
	}
	words := m.command(from, to, strings.TrimSpace(id), n)
	cmd := exec.CommandContext(ctx, words[0], words[1:]...)
	text, err := cmd.CombinedOutput()
	if err != nil {
		return 0, fmt.Errorf("%w: %s", err, text[max(0, len(text)-1000):])
	}
	if m.await != nil {
		err = m.await(ctx, to)
	}
	m.pair.at = 1 - m.pair.at
	return cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime(), err
}

// measure moves the slots once. The row before it shows the same clients without a move.
func (m *mover) measure(ctx context.Context, data *moveData, out *tabwriter.Writer) error {
	quiet, err := m.pair.observe(data, func() error {
		select {
		case <-time.After(2 * time.Second):
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	})
	if err != nil {
		return err
	}
	at := m.pair.at
	var tool time.Duration
	moving, err := m.pair.observe(data, func() (err error) {
		tool, err = m.move(ctx, data.slots)
		return err
	})
	if err != nil {
		return err
	}
	// What the clients cost is not part of the move.
	for i := range moving.cpu {
		moving.cpu[i] -= quiet.cpu[i] / float64(quiet.requests()) * float64(moving.requests())
	}
	fmt.Fprintf(out, "before\t\t\t\t\t\t%s\t%s\t\n", quiet.writers.summary(), quiet.others.summary())
	fmt.Fprintf(out, "%s\t%.2f s\t%.0f\t%.2f s\t%.2f s\t%.2f s\t%s\t%s\t\n", m.name, moving.took.Seconds(), float64(data.bytes)/1e6/moving.took.Seconds(),
		moving.cpu[at], moving.cpu[1-at], tool.Seconds(), moving.writers.summary(), moving.others.summary())
	for _, text := range slices.Concat(moving.writers.texts, moving.others.texts) {
		fmt.Fprintf(out, "  error of a client: %s\n", text)
	}
	return out.Flush()
}

// observed is what the clients and the servers did meanwhile.
type observed struct {
	*moveLoad
	took time.Duration
	cpu  [2]float64 // seconds of each server
}

// observe runs f while the clients run.
func (p *movePair) observe(data *moveData, f func() error) (o observed, err error) {
	o.moveLoad = p.startClients(data)
	defer o.stop()
	var before [2]float64
	for i, s := range p.servers {
		if before[i], err = s.cpu(); err != nil {
			return o, err
		}
	}
	began := time.Now()
	if err := f(); err != nil {
		return o, err
	}
	o.took = time.Since(began)
	o.stop()
	for i, s := range p.servers {
		after, err := s.cpu()
		if err != nil {
			return o, err
		}
		o.cpu[i] = after - before[i]
	}
	return o, nil
}
