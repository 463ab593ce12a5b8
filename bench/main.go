package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
)

type options struct {
	node, redis   string
	peers, before string
	trivial       string
	scale         int
	rounds        int
	clients       int
	keys          int
	only          string
	types         bool
	scripts       bool
	moves         bool
	idle          bool
	quick         bool
}

func main() {
	var o options
	flag.StringVar(&o.node, "node", "bin/redwing", "path of the server's binary")
	flag.StringVar(&o.redis, "redis", "redis-server", "path of redis-server")
	flag.StringVar(&o.peers, "peers", os.Getenv("REDWING_PEERS"), "the folder of valkey-server, to compare with Valkey too")
	flag.StringVar(&o.before, "before", "", "paths of other node binaries to compare with, separated by commas, such as the build before a change")
	flag.StringVar(&o.trivial, "trivial", "", "path of a build of bench/trivial, a server that stores nothing, to compare with")
	flag.IntVar(&o.scale, "scale", 1, "with -types, how many times the usual data to write")
	flag.IntVar(&o.rounds, "rounds", 15, "bursts a measurement for each server")
	flag.IntVar(&o.clients, "clients", 50, "connections of redis-benchmark")
	flag.IntVar(&o.keys, "keys", 1_000_000, "keys of the memory measurement, and with -moves values of 1 KB")
	flag.StringVar(&o.only, "only", "", "run only the rows with one of these parts in their names, separated by commas; ^ and $ match their ends")
	flag.BoolVar(&o.types, "types", false, "measure the types of values instead")
	flag.BoolVar(&o.scripts, "scripts", false, "measure Lua scripts instead")
	flag.BoolVar(&o.moves, "moves", false, "measure slot moves instead, each once")
	flag.BoolVar(&o.idle, "idle", false, "measure servers that nobody uses instead")
	flag.BoolVar(&o.quick, "quick", false, "three rounds and a quarter of the data, for a first look")
	flag.Parse()
	if o.quick {
		o.rounds = 3
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, &o)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

// program is a server program to compare.
type program struct{ name, path string }

// programs returns all programs to compare, this build of Redwing first.
func (o *options) programs() []program {
	list := []program{{"redwing", o.node}, {"redis", o.redis}}
	if o.peers != "" {
		list = append(list, program{"valkey", filepath.Join(o.peers, "valkey-server")})
	}
	if o.before != "" {
		for path := range strings.SplitSeq(o.before, ",") {
			list = append(list, program{filepath.Base(path), path})
		}
	}
	return list
}

// wants says whether the row of this name is to be run.
func (o *options) wants(name string) bool {
	for part := range strings.SplitSeq(o.only, ",") {
		if strings.Contains("^"+name+"$", part) {
			return true
		}
	}
	return false
}

// scaled returns n times -scale, and a quarter of that with -quick.
func (o *options) scaled(n int) int {
	n *= o.scale
	if o.quick {
		return max(1, n/4)
	}
	return n
}

func run(ctx context.Context, o *options) error {
	for _, p := range append(o.programs(), program{"", "redis-benchmark"}) {
		if _, err := exec.LookPath(p.path); err != nil {
			return fmt.Errorf("%w (make build; Debian packages redis-server and redis-tools)", err)
		}
	}
	switch {
	case o.types:
		return measureSuites(ctx, o, []suite{
			{"resident bytes an element", "", memoryRows(o)},
			{"server CPU an operation, pipeline 16", "plain", duelRows(typeLoads())},
			{"longest waits", "", stallRows()},
			{"waits at half load, no pipeline", "", waitRows()},
			{"saving and loading", "", saveRows()},
			{"replication", "", resyncRows()},
		})
	case o.idle:
		return measureSuites(ctx, o, []suite{{"servers that nobody uses", "", idleRows()}})
	case o.scripts:
		return measureSuites(ctx, o, []suite{{"server CPU an EVALSHA", "plain", duelRows(scriptLoads())}})
	case o.moves:
		return measureMoves(ctx, o)
	}
	return measureSuites(ctx, o, []suite{
		{"server CPU an operation", "plain", duelRows(commonLoads())},
		{"two event loops, pipeline 1000", "", loopRows()},
		{"cluster mode", "cluster", duelRows(keyLoads("cluster "))},
		{"appendfsync everysec", "everysec", duelRows(writeLoads("everysec "))},
		{"appendfsync always", "always", duelRows(writeLoads("always "))},
		{"synchronous writes with one replica, 200 clients", "", []row{{"sync SET P1", syncWrites}}},
		{"memory, cluster mode", "", []row{{"memory of a key", memoryOfKeys}}},
	})
}

// suite is a table of rows. Its duels share servers, which run in mode.
type suite struct {
	title string
	mode  string
	rows  []row
}

// row measures something and adds one or more lines to the table.
type row struct {
	name string
	run  func(ctx context.Context, o *options, t *table) error
}

func measureSuites(ctx context.Context, o *options, suites []suite) error {
	var errs []error
	for _, s := range suites {
		if err := s.measure(ctx, o); err != nil {
			if ctx.Err() != nil {
				return ctx.Err()
			}
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

func (s suite) measure(ctx context.Context, o *options) (err error) {
	t := newTable(s, o)
	defer func() { err = errors.Join(err, t.close()) }()
	var errs []error
	for _, r := range s.rows {
		if !o.wants(r.name) {
			continue
		}
		if err := r.run(ctx, o, t); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", r.name, err))
		}
		if ctx.Err() != nil {
			break
		}
	}
	return errors.Join(errs...)
}
