package server

import (
	"net"
	"sync/atomic"

	"github.com/redwingdb/redwing/internal/acl"
	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/command"
	"github.com/redwingdb/redwing/internal/engine"
)

// Session is one connection without its socket: bytes in, bytes out. It has one owner at a
// time (see Conn); other goroutines use what the comments name for them, and nothing else.
type Session struct {
	srv  *Server
	conn Conn
	id   uint64 // never changes once the server has listed the session
	// secure: the client speaks TLS.
	secure bool

	client client
	in     input
	req    request
	tx     transaction
	out    output
	inbox  inbox // messages of others, which take its lock
	subs   subscriptions
	cache  clientCache

	// What the session does now: only await, end and run change these.
	wait        waiting
	life        life
	interrupted bool // requests are left that Advance goes on with
	blockedOn   *block
	takeOver    func(conn net.Conn, unread []byte) // gets the socket of a session that is leaving

	ctx    command.Ctx
	waiter engine.Waiter
	wake   func() // posts to the owner; any goroutine may call it
	posted atomic.Bool
	ended  atomic.Bool // closed, for other goroutines

	watch     clock.Stopwatch // for times within a turn
	now       int64           // clock.Mono at the end of the last command
	turnStart int64           // clock.Mono at the last tick, since which the owner is at work
	wall      int64           // Unix milliseconds, read once an Advance or Wake
	shared    bool            // see SetShared
	mayBeOver bool            // maxmemory may have been exceeded since the session last checked it

	tally   tally
	counted atomic.Int64 // bytes of buffers that count towards maxmemory-clients; the owner sets it
	exempt  int64        // of them, those that do not count towards maxmemory
	chosen  atomic.Bool  // by evictClients, to be closed
	notices atomic.Bool  // the client is told of moved slots; setNotices changes it
}

// newSession returns the session of a new connection. Other sessions see it in the server's
// list from then on.
func (srv *Server) newSession(conn Conn) *Session {
	s := &Session{srv: srv, conn: conn}
	s.now = clock.Mono()
	s.turnStart = s.now
	s.client.connectedAt, s.client.lastInputAt = s.now, s.now
	s.client.reset(srv.o.Users)
	s.wall = clock.WallMillis()
	s.req.checks = checksFor(0)
	s.wake = s.post
	s.waiter.Wake = s.wake
	s.in.parser.Unauthenticated = !s.client.authenticated
	s.ctx.Keyspace = srv.o.Keyspace
	s.ctx.Client, s.ctx.Wake, s.ctx.MayReplyLater = s, s.wake, true
	s.ctx.Out = &s.out.w
	s.tally.ctx, s.tally.resets = &s.ctx, srv.stats.resets.Load()
	s.ctx.Observers = srv.observers
	srv.register(s)
	return s
}

// post asks the owner to call Wake. Several posts before that are one.
func (s *Session) post() {
	if !s.posted.Swap(true) {
		s.conn.Post()
	}
}

// ReadSpace returns where the next bytes of the client go. It is nil after EOF, and while the
// session waits and has read ahead as much as it may. The driver then waits until MayRead.
func (s *Session) ReadSpace() []byte {
	switch {
	case !s.MayRead():
		return nil
	case s.wait == ready:
		return s.in.space(s.in.parser.Need(), false)
	}
	return s.in.space(0, true)
}

// MayRead reports whether ReadSpace has room.
func (s *Session) MayRead() bool {
	switch s.wait {
	case ready, blocked, suspended:
		// The end of the connection can be read only after all that the client has sent.
		// client-query-buffer-limit is the bound.
		return !s.in.ended
	}
	return !s.in.ended && s.in.w-s.in.r-s.req.size < blockedRead
}

// Received takes n bytes that the driver has put into ReadSpace. The driver calls Advance later.
func (s *Session) Received(n int) {
	s.in.w += n
	s.tally.received(n)
}

// Advance takes n more bytes as Received does, and runs the commands that are complete. Their
// replies are in the output when it returns.
func (s *Session) Advance(n int) {
	if n > 0 {
		s.Received(n)
	}
	s.client.lastInputAt = s.tick()
	s.takeLate()
	if limit := s.srv.o.Settings.QueryBuffer.Load(); int64(s.in.w-s.in.r+s.tx.bytes) > limit {
		s.srv.stats.inputOver.Add(1)
		s.end(closed)
		return
	}
	s.run()
}

// Feed is Advance for bytes that are not in ReadSpace.
func (s *Session) Feed(b []byte) {
	for len(b) > 0 && s.life != closed {
		space := s.ReadSpace()
		if space == nil {
			s.in.buf = append(s.in.buf[:s.in.w:s.in.w], b...)
			s.in.w = len(s.in.buf)
			return
		}
		n := copy(space, b)
		b = b[n:]
		s.Advance(n)
	}
}

// EOF says that the client will send no more. It gets the replies to what it has sent, up to
// the first command that is suspended or blocked. That one and all after it are dropped: the
// client may have given up and sent them to another node.
func (s *Session) EOF() {
	s.in.ended = true
	s.checkEnd()
}

// Wake checks whether what the session waits for has come, and continues.
func (s *Session) Wake() {
	s.posted.Store(false)
	if s.life == closed {
		return
	}
	s.tick()
	if s.subs.any() {
		s.takeLate()
	}
	s.resolveReplies()
	switch s.wait {
	case suspended:
		if s.inbox.any.Load() {
			s.takeMessages() // the client may be over its output limit
		}
		s.in.ended = s.in.ended || s.conn.HungUp() // the driver may not have read that yet
		if s.life == closed || s.in.ended {
			break
		}
		s.redispatch()
	case retry:
		s.redispatch()
	case blocked:
		s.tryResume()
	case delayed:
		if !s.out.full() {
			s.await(ready)
			if s.in.ended && s.out.replaced {
				s.end(draining)
			}
		}
	}
	s.run()
}

// redispatch makes the current command arrive again.
func (s *Session) redispatch() {
	s.await(ready)
	s.dispatch()
	s.endRequest()
}

// tick reads the clocks. Wall time does not change until the next tick.
func (s *Session) tick() int64 {
	s.now = s.watch.Start()
	s.turnStart = s.now
	s.wall = clock.WallMillisAt(s.now)
	return s.now
}

// run takes requests off the input until there is none left, the session waits or ends, or
// the turn has become too long for a driver that serves others, too.
func (s *Session) run() {
	s.in.parser.MaxBulk = s.srv.o.Settings.MaxBulk.Load()
	s.interrupted, s.mayBeOver = false, true
	for s.wait == ready && s.life == open {
		if s.shared && (s.busy() || s.late()) {
			s.interrupted = true
			break
		}
		if s.inbox.any.Load() {
			// Only once per request: a fast publisher never lets the inbox stay empty.
			if s.takeMessages(); s.life != open {
				break
			}
		}
		req := s.in.pipeline.next()
		if req == nil {
			if !s.parse() {
				break
			}
			continue
		}
		s.req.begin(req)
		s.prefetchNextLock()
		s.dispatch()
		s.endRequest()
	}
	if s.inbox.any.Load() && s.life != closed && !s.holdsMessages() {
		s.takeMessages()
	}
	s.checkEnd()
	if s.wait != offLoop && s.life != closed { // else Close counts, or has counted already
		s.tally.flushIfDue(s.srv, s.now)
		s.countBuffers(s.bufferBytes())
	}
}

// bufferBytes returns the bytes of the session's buffers and queued commands. During an
// off-loop run the side buffer belongs to that run.
func (s *Session) bufferBytes() int {
	n := cap(s.in.buf) + cap(s.out.w.Buf) + s.tx.bytes
	if s.wait != offLoop {
		n += cap(s.out.side.Buf)
	}
	return n
}

// countBuffers counts bytes of buffers towards maxmemory, in place of the last count.
func (s *Session) countBuffers(bytes int) {
	n := int64(bytes) - s.counted.Load()
	exempt := int64(min(s.out.exempt, cap(s.out.w.Buf), bytes)) - s.exempt
	if n == 0 && exempt == 0 {
		return
	}
	s.exempt += exempt
	s.srv.exemptBytes.Add(exempt)
	s.srv.o.Keyspace.CountBytes(n - exempt)
	s.counted.Store(int64(bytes))
	s.srv.clientBytes.Add(n)
	if n > 0 && s.srv.o.Settings.ClientMemory.Load() != 0 && s.srv.overClientLimit() {
		select {
		case s.srv.evict <- struct{}{}:
		default:
		}
	}
}

// endRequest takes the current request off the input, unless it waits.
func (s *Session) endRequest() {
	switch s.wait {
	case retry, suspended, blocked, offLoop:
		return
	}
	s.in.r += s.req.size
	s.req.end()
	if s.out.full() {
		s.resolveReplies()
		if s.out.full() {
			s.out.replaced = false
			s.await(delayed)
		}
	}
	if s.out.pending() >= flushBytes && len(s.out.delayed) == 0 {
		s.conn.Flush()
		if s.life != closed && s.out.pending() >= flushBytes { // the client reads slowly
			s.countBuffers(s.bufferBytes())
			s.evictIfChosen()
		}
	}
	s.checkOutput()
}

// checkEnd ends the session of a client that has disconnected, once all that it sent has been
// answered or dropped.
func (s *Session) checkEnd() {
	if s.in.ended && (s.wait == suspended || s.wait == blocked) {
		s.stopWaiting()
		s.end(draining)
	}
	if s.in.ended && s.wait == ready && !s.interrupted {
		s.end(draining)
	}
}

// stopWaiting ends the wait of a suspended or blocked command without a reply.
func (s *Session) stopWaiting() {
	switch s.wait {
	case suspended:
		s.await(ready)
	case blocked:
		s.endBlock()
	}
}

// Sendable returns the bytes that may be sent now. They are valid until Sent or the next call
// that runs commands.
func (s *Session) Sendable() []byte {
	if s.life == closed {
		return nil
	}
	if s.resolveReplies(); len(s.out.delayed) > 0 {
		s.awaitAgain()
		s.resolveReplies()
	}
	if s.wait == delayed && !s.out.full() {
		s.post() // what it waits for has come before it asked for a wake
	}
	return s.out.sendable()
}

// Sent says that n bytes of Sendable have been sent.
func (s *Session) Sent(n int) {
	s.tally.sent(n)
	if !s.out.large && cap(s.out.w.Buf) > keepOut {
		s.out.large = true
		s.srv.stats.grown.Add(1)
	}
	s.out.advance(n)
	if s.out.large && cap(s.out.w.Buf) <= keepOut {
		s.out.large = false
		s.srv.stats.shrunk.Add(1)
	}
}

// Close frees what the session holds. The driver calls it once, as the owner, when the
// socket is closed or handed over.
func (s *Session) Close() {
	s.end(closed)
	s.stopWaiting()
	s.unsubscribeAll()
	s.setNotices(false)
	s.closeReader()
	s.stopMonitor()
	if s.wait != offLoop { // else the end of the run does it
		s.unwatch()
		s.tally.flush(s.srv)
	}
	s.countBuffers(0)
	s.srv.forgetConfirm(s)
	s.srv.unregister(s)
}

// kill closes the session from outside a command. The caller is the owner.
func (s *Session) kill() {
	s.end(closed)
	s.stopWaiting()
}

// ClientID implements command.Client.
func (s *Session) ClientID() uint64 { return s.id }

// User implements command.Client.
func (s *Session) User() *acl.User { return s.client.account.User() }

// Secure implements command.Client.
func (s *Session) Secure() bool { return s.secure }

// IPv6 implements command.Client.
func (s *Session) IPv6() bool {
	a, ok := s.conn.RemoteAddr().(*net.TCPAddr)
	return ok && a.IP.To4() == nil
}

// reach is safe for any goroutine once the client has sent something.
func (s *Session) reach() reach { return reach{s.secure, s.IPv6()} }

// LastWrite implements command.Client.
func (s *Session) LastWrite() int64 { return s.client.lastWrite }

// Hijack implements command.Client.
func (s *Session) Hijack(take func(conn net.Conn, unread []byte)) { s.req.takeOver = take }
