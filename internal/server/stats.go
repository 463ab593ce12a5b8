package server

import (
	"sync/atomic"

	"github.com/redwingdb/redwing/internal/command"
	"github.com/redwingdb/redwing/internal/observe"
)

// counters are the sums over all connections.
type counters struct {
	commands       atomic.Int64
	netIn, netOut  atomic.Int64
	reads, writes  atomic.Int64 // that moved bytes
	connections    atomic.Int64
	refused        atomic.Int64 // connections over maxclients or in protected mode
	evicted        atomic.Int64 // connections closed over maxmemory-clients
	hits, misses   atomic.Int64
	rejected       atomic.Int64 // commands that did not run
	redirected     atomic.Int64 // those that may run elsewhere, or later
	errors         atomic.Int64 // error replies
	protocolErrors atomic.Int64
	inputOver      atomic.Int64 // clients disconnected over client-query-buffer-limit
	outputOver     atomic.Int64 // and over client-output-buffer-limit
	grown, shrunk  atomic.Int64 // output buffers that became larger than an idle session keeps, and that were freed
	loops          loopTime
	commandNanos   atomic.Int64 // of commands that ran on event loops
	watching       atomic.Int64 // clients that watch keys now
	subscribers    atomic.Int64 // clients that have subscribed now
	blocked        atomic.Int64 // clients that are blocked now
	timed          atomic.Int64 // those among them whose command has a timeout
	resets         atomic.Int64 // calls of ResetStats
}

// loopTime counts the turns of all event loops, and how long they took without sleep. One of timedTurns is
// timed and stands for the others. pauses are those of batching.
type loopTime struct{ turns, nanos, pauses atomic.Int64 }

const timedTurns = 16

// specStats counts the runs of one command.
type specStats struct {
	calls, nanos, rejected, failed atomic.Int64
	latency                        atomic.Pointer[observe.Histogram] // nil: no run was timed
}

// timed counts n runs that took as long as the bucket says.
func (st *specStats) timed(bucket uint16, n uint64) {
	h := st.latency.Load()
	if h == nil {
		st.latency.CompareAndSwap(nil, new(observe.Histogram))
		h = st.latency.Load()
	}
	h.Add(bucket, n)
}

const (
	tallySpecs = 8 // a script and its commands
	tallyTimes = 256
	// flushCalls and flushNanos bound how far the sums lag behind a busy connection.
	flushCalls = 256
	flushNanos = 50_000_000
)

// tally counts for one connection without atomics. It is added to the sums now and then, and
// when they are read.
type tally struct {
	left    atomic.Bool // there may be something to add
	in, out int64
	reads   int64
	writes  int64
	calls   int64
	nanos   int64 // of commands on the event loop
	flushed int64 // clock.Mono
	resets  int64 // the counts belong to the time after this reset
	turn    int
	timed   int // how many of times there are
	specs   [tallySpecs]specTally
	// times are runs that the histograms lack: the bucket of each, and above its bits the index in specs. They
	// are written one after the other, since the memory of a connection is rarely in the cache.
	times [tallyTimes]uint16
	ctx   *command.Ctx
}

type specTally struct {
	spec         *command.Spec
	shared       *specStats
	calls, nanos int64
}

// received counts a read of n bytes.
func (t *tally) received(n int) {
	t.in += int64(n)
	t.reads++
	t.keep()
}

// sent counts a write of n bytes.
func (t *tally) sent(n int) {
	t.out += int64(n)
	t.writes++
	t.keep()
}

func (t *tally) keep() {
	if !t.left.Load() { // each turn asks, and few need the store
		t.left.Store(true)
	}
}

// note counts one run of spec. calls is 1, or 0 if the command has been counted.
func (t *tally) note(srv *Server, spec *command.Spec, calls, nanos int64) {
	i := 0
	for i < tallySpecs && t.specs[i].spec != spec {
		i++
	}
	if i == tallySpecs {
		i = t.replace(srv, spec)
	}
	e := &t.specs[i]
	t.calls += calls
	e.calls += calls
	e.nanos += nanos
	if calls != 0 && !srv.observe.Untracked.Load() {
		if t.timed == tallyTimes {
			t.flushTimes()
		}
		t.times[t.timed] = uint16(i)<<observe.BucketBits | observe.Bucket(nanos)
		t.timed++
	}
}

// replace makes room for spec, and returns its index in specs.
func (t *tally) replace(srv *Server, spec *command.Spec) int {
	t.forgetOld(srv)
	t.flushTimes()
	i := t.turn % tallySpecs
	t.turn++
	t.specs[i].flush()
	t.specs[i] = specTally{spec: spec, shared: srv.statsOf(spec)}
	return i
}

// flushTimes adds the times to the shared histograms. Most are in a few buckets, which all loops write
// to, so equal ones are added together.
func (t *tally) flushTimes() {
	type group struct{ time, n uint16 }
	add := func(g group) {
		if g.n != 0 {
			t.specs[g.time>>observe.BucketBits].shared.timed(g.time&(1<<observe.BucketBits-1), uint64(g.n))
		}
	}
	var groups [64]group
	for _, x := range t.times[:t.timed] {
		g := &groups[int(x)%len(groups)]
		if g.time != x {
			add(*g)
			*g = group{time: x}
		}
		g.n++
	}
	for _, g := range groups {
		add(g)
	}
	t.timed = 0
}

func (e *specTally) flush() {
	if e.calls == 0 && e.nanos == 0 {
		return
	}
	st := e.shared
	st.calls.Add(e.calls)
	st.nanos.Add(e.nanos)
	e.calls, e.nanos = 0, 0
}

func (t *tally) flushIfDue(srv *Server, now int64) {
	if t.calls >= flushCalls || now-t.flushed > flushNanos {
		t.flushed = now
		t.flush(srv)
	}
}

// forgetOld drops what was counted before the last ResetStats.
func (t *tally) forgetOld(srv *Server) {
	resets := srv.stats.resets.Load()
	if resets == t.resets {
		return
	}
	t.resets = resets
	t.calls, t.nanos, t.in, t.out, t.reads, t.writes = 0, 0, 0, 0, 0, 0
	t.specs, t.timed = [tallySpecs]specTally{}, 0
	if t.ctx != nil {
		t.ctx.Hits, t.ctx.Misses = 0, 0
	}
}

func (t *tally) flush(srv *Server) {
	t.forgetOld(srv)
	t.left.Store(false)
	st := &srv.stats
	st.commands.Add(t.calls)
	st.netIn.Add(t.in)
	st.netOut.Add(t.out)
	st.reads.Add(t.reads)
	st.writes.Add(t.writes)
	st.commandNanos.Add(t.nanos)
	t.calls, t.nanos, t.in, t.out, t.reads, t.writes = 0, 0, 0, 0, 0, 0
	if c := t.ctx; c != nil && c.Hits|c.Misses != 0 {
		st.hits.Add(c.Hits)
		st.misses.Add(c.Misses)
		c.Hits, c.Misses = 0, 0
	}
	t.flushTimes()
	for i := range t.specs {
		t.specs[i].flush()
	}
}

// statsOf returns the counters of spec.
func (srv *Server) statsOf(spec *command.Spec) *specStats {
	srv.specs.RLock()
	st := srv.specs.of[spec]
	srv.specs.RUnlock()
	if st != nil {
		return st
	}
	srv.specs.Lock()
	defer srv.specs.Unlock()
	if st = srv.specs.of[spec]; st == nil {
		st = &specStats{}
		srv.specs.of[spec] = st
	}
	return st
}

// collect adds up the tallies of all connections that are not busy now. self is the session
// that asks, or nil. It returns the bytes of the longest input and of the longest unsent
// output.
func (srv *Server) collect(self *Session) (in, out int64) {
	for _, s := range srv.sessions() {
		if s == self {
			s.tally.flush(srv)
			continue
		}
		s.conn.TryDo(func() {
			in, out = max(in, int64(len(s.in.buf))), max(out, int64(s.out.pending()))
			if s.wait != offLoop { // its handler counts hits just now
				s.tally.flush(srv)
			}
		})
	}
	return in, out
}

// collectRecent adds up the tallies of the connections that were active since the last time. It leaves the others
// alone: there may be thousands, and it is called ten times a second.
func (srv *Server) collectRecent() {
	var active []*Session
	srv.mu.Lock()
	for _, s := range srv.mu.all {
		if s.tally.left.Load() {
			active = append(active, s)
		}
	}
	srv.mu.Unlock()
	for _, s := range active {
		s.conn.TryDo(func() {
			if s.wait != offLoop {
				s.tally.flush(srv)
			}
		})
	}
}

// Totals returns the counters. client is the connection that asks. nil: this node itself, which does not need to
// know the longest buffers.
func (srv *Server) Totals(client command.Client) command.Totals {
	var in, out int64
	if client == nil {
		srv.collectRecent()
	} else {
		self, _ := client.(*Session)
		in, out = srv.collect(self)
	}
	st := &srv.stats
	keys, gone := srv.observers.BlockingKeys.Keys()
	channels, patterns, shard := srv.hub.Counts()
	return command.Totals{
		Commands: st.commands.Load(), NetInBytes: st.netIn.Load(), NetOutBytes: st.netOut.Load(),
		Reads: st.reads.Load(), Writes: st.writes.Load(),
		Connections: st.connections.Load(), RefusedConnections: st.refused.Load(), EvictedClients: st.evicted.Load(),
		InputDisconnects: st.inputOver.Load(), OutputDisconnects: st.outputOver.Load(),
		GrownBuffers: st.grown.Load(), ShrunkBuffers: st.shrunk.Load(),
		Loops: int64(max(srv.o.Loops, 1)), LoopTurns: st.loops.turns.Load(), LoopNanos: st.loops.nanos.Load(), CommandNanos: st.commandNanos.Load(),
		LoopPauses: st.loops.pauses.Load(),
		Watching:   st.watching.Load(), WatchedKeys: srv.observers.Watches.Keys(), Subscribers: st.subscribers.Load(),
		Hits: st.hits.Load(), Misses: st.misses.Load(),
		RejectedCalls: st.rejected.Load(), ErrorReplies: st.errors.Load(),
		Clients: int64(srv.Clients()), Blocked: st.blocked.Load(), TimedBlocked: st.timed.Load(),
		MaxInputBytes: in, MaxOutputBytes: out,
		BlockingKeys: keys, BlockingOnNoKey: gone,
		Channels: channels, Patterns: patterns, ShardChannels: shard,
		Tracking: srv.observers.Tracking.Counts(),
	}
}

// EachSpec calls f with the counters of every command that was asked for, in no order.
// client is the connection that asks, or nil.
func (srv *Server) EachSpec(client command.Client, f func(spec *command.Spec, n command.SpecCounts)) {
	self, _ := client.(*Session)
	srv.collect(self)
	srv.specs.RLock()
	defer srv.specs.RUnlock()
	for spec, st := range srv.specs.of {
		n := command.SpecCounts{Calls: st.calls.Load(), Nanos: st.nanos.Load(), Rejected: st.rejected.Load(), Failed: st.failed.Load()}
		n.Calls = max(n.Calls, n.Failed) // failures are counted at once, calls of a busy connection later
		if n.Calls|n.Rejected|n.Failed != 0 {
			f(spec, n)
		}
	}
}

// EachLatency calls f with how long the runs of each command took, in no order. client is the connection
// that asks, or nil.
func (srv *Server) EachLatency(client command.Client, f func(spec *command.Spec, d *observe.Distribution)) {
	self, _ := client.(*Session)
	srv.collect(self)
	srv.specs.RLock()
	defer srv.specs.RUnlock()
	for spec, st := range srv.specs.of {
		if h := st.latency.Load(); h != nil {
			if d := h.Distribution(); d.Calls != 0 {
				f(spec, d)
			}
		}
	}
}

// ResetStats zeroes the counters (CONFIG RESETSTAT).
func (srv *Server) ResetStats(client command.Client) {
	self, _ := client.(*Session)
	st := &srv.stats
	st.resets.Add(1) // the tally of a busy connection is dropped later
	srv.collect(self)
	for _, c := range []*atomic.Int64{&st.commands, &st.netIn, &st.netOut, &st.reads, &st.writes, &st.connections, &st.refused,
		&st.evicted, &st.hits, &st.misses, &st.rejected, &st.errors, &st.protocolErrors,
		&st.inputOver, &st.outputOver, &st.grown, &st.shrunk, &st.loops.turns, &st.loops.nanos, &st.loops.pauses, &st.commandNanos} {
		c.Store(0)
	}
	srv.specs.RLock()
	defer srv.specs.RUnlock()
	for _, s := range srv.specs.of {
		for _, c := range []*atomic.Int64{&s.calls, &s.nanos, &s.rejected, &s.failed} {
			c.Store(0)
		}
		s.latency.Store(nil)
	}
	srv.errors.reset()
}
