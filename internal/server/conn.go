package server

import (
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/redwingdb/redwing/internal/quiet"
)

// writeChunk is how much output is copied and written at a time for a slow client.
const writeChunk = 64 << 10

// conn is a connection and its driver: an event loop that it shares with others (loopconn.go), or
// a goroutine that reads and, for output that the socket does not take at once, one that writes.
// The goroutine that holds its mutex is the owner of the Session.
type conn struct {
	srv           *Server
	local, remote net.Addr
	loop          *loop // drives it while looped is set, and brings its posts; nil: none
	looped        atomic.Bool

	// resumeRead is signalled when a waiting session may read again or has ended.
	resumeRead chan struct{}

	mu struct {
		sync.Mutex
		s          *Session
		nc         net.Conn      // nil in a loop
		raw        *quiet.Socket // nil where nc has no descriptor of its own
		tls        *tlsConn      // encrypts what nc or fd carries; nil: nothing does
		fd         int           // in a loop: the socket
		events     uint32        // in a loop: the events it waits for
		quiet      int           // turns since it left the loop or, in the loop, since one was late
		readAt     int64         // in a loop: clock.Mono of the last input that its batching knows of
		received   bool          // the loop has read input that has not run yet
		writing    bool          // a goroutine is sending, or the loop waits for room to send
		closed     bool          // the session has been closed
		readPaused bool          // nothing is read until the session goes on
		alarm      *time.Timer
	}
}

// serveConn serves nc, in a loop where there is one for it.
func (srv *Server) serveConn(nc net.Conn) {
	secure, _ := nc.(*tlsConn)
	if secure != nil {
		nc = secure.socket.Conn
	}
	c := srv.newConn(nc.LocalAddr(), nc.RemoteAddr())
	if c == nil {
		nc.Close()
		return
	}
	defer c.mu.Unlock()
	c.mu.nc, c.mu.raw = nc, quiet.NewSocket(nc)
	if c.mu.tls = secure; secure != nil {
		secure.socket.attach(nc, c.mu.raw, -1)
	}
	c.mu.s = srv.newSession(c)
	if secure != nil {
		c.mu.s.secure = true
		c.mu.s.loginBy(secure.ConnectionState().PeerCertificates)
	}
	if !c.enterLoopLocked() {
		srv.spawn(c.serve)
	}
}

// serveSocket serves a socket that the runtime's poller does not know, in a loop if that takes it.
func (srv *Server) serveSocket(fd int, remote net.Addr) {
	c := srv.newConn(localAddr(fd), remote)
	if c == nil {
		closeFD(fd)
		return
	}
	defer c.mu.Unlock()
	c.mu.s = srv.newSession(c)
	if c.loop != nil && c.joinLoopLocked(fd) {
		return
	}
	if c.leftLoopLocked(fd) {
		srv.spawn(c.serve)
	}
}

// newConn returns a connection that is in the server's list, or nil if the server ends. Its mutex is locked: others
// find the session as soon as it is in the list.
func (srv *Server) newConn(local, remote net.Addr) *conn {
	c := &conn{srv: srv, local: local, remote: remote, resumeRead: make(chan struct{}, 1)}
	c.mu.fd = -1
	c.mu.Lock()
	srv.mu.Lock()
	defer srv.mu.Unlock()
	if srv.mu.stopping {
		return nil
	}
	if n := len(srv.mu.loops); n > 0 {
		c.loop = srv.mu.loops[srv.mu.nextLoop%n]
		srv.mu.nextLoop++
	}
	srv.mu.conns[c] = struct{}{}
	if srv.count.Add(1) == 1 {
		select {
		case srv.first <- struct{}{}:
		default:
		}
	}
	srv.stats.connections.Add(1)
	return c
}

// serve reads until the session ends or an event loop takes the connection.
func (c *conn) serve() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for !c.mu.closed {
		s := c.mu.s
		switch next := s.Turn().Next; {
		case next == NextHandOver:
			c.handOverLocked()
			return
		case next == NextAdvance, c.mu.received: // it may have left its loop before runTurn
			c.mu.received = false
			s.Advance(0)
		default:
			space := s.ReadSpace()
			if space == nil {
				c.pauseReadLocked()
				continue
			}
			c.readLocked(space)
		}
		if c.mu.closed {
			return
		}
		c.commitLocked()
		c.flushLocked()
		if c.quietLocked() && c.enterLoopLocked() {
			return
		}
	}
}

// readLocked waits for input and gives it to the session. REQUIRES: c.mu held. It is released
// during the wait.
func (c *conn) readLocked(space []byte) {
	nc, raw, secure := c.mu.nc, c.mu.raw, c.mu.tls
	c.mu.Unlock()
	var n int
	var err error
	switch {
	case secure != nil:
		n, err = secure.Read(space)
	case raw != nil:
		n, err = raw.Read(space)
	default:
		n, err = nc.Read(space)
	}
	c.mu.Lock()
	switch {
	case c.mu.closed:
		return
	case n > 0:
		c.mu.s.Advance(n)
	}
	switch {
	case err == nil:
	case os.IsTimeout(err): // flushLocked has interrupted the read
		nc.SetReadDeadline(time.Time{})
	default:
		c.mu.s.EOF()
	}
}

// quietLocked counts turns that are not busy and reports whether the loop may have the connection
// back.
func (c *conn) quietLocked() bool {
	if c.mu.closed || c.mu.writing || c.mu.s.Turn() != (Turn{}) {
		c.mu.quiet = 0
		return false
	}
	c.mu.quiet++
	return c.mu.quiet >= quietTurns
}

// pauseReadLocked waits until the session can read again or has ended. REQUIRES: c.mu held. It is
// released during the wait.
func (c *conn) pauseReadLocked() {
	c.mu.readPaused = true
	c.mu.Unlock()
	<-c.resumeRead
	c.mu.Lock()
}

// commitLocked sends what was written to the replicas and commits it before it is acknowledged. A
// loop leaves a slow sync for the end of its turn, one for all connections. REQUIRES: c.mu held.
func (c *conn) commitLocked() {
	c.srv.deliver()
	if !c.srv.o.Settings.AwaitDurable.Load() {
		c.srv.commit(true)
	} else if !c.looped.Load() {
		c.srv.commit(false)
	}
}

// flushLocked sends what may be sent and does what the session's Turn asks for. REQUIRES: c.mu
// held.
func (c *conn) flushLocked() {
	c.sendSendableLocked()
	if c.mu.closed {
		return
	}
	switch t := c.mu.s.Turn(); {
	case t.Next == NextClose:
		c.endLocked()
	case c.looped.Load():
		c.finishLoopTurnLocked(t)
	case c.mu.readPaused:
		if t.Next != NextWake || c.mu.s.MayRead() {
			c.resumeReadLocked()
		}
	case t.Next == NextHandOver: // by the reader, which may be in a read
		c.mu.nc.SetReadDeadline(time.Unix(1, 0))
	}
}

// sendLocked writes b without waiting. What the socket does not take is sent later, by the loop
// or by a goroutine. REQUIRES: c.mu held, no write under way.
func (c *conn) sendLocked(b []byte) {
	looped := c.looped.Load()
	if looped || c.mu.raw != nil {
		var n int
		var err error
		switch {
		case c.mu.tls != nil:
			n, err = c.mu.tls.TryWrite(b)
		case looped:
			n, err = writeFD(c.mu.fd, b)
		default:
			n, err = c.mu.raw.TryWrite(b)
		}
		if err != nil {
			c.endLocked()
			return
		}
		c.mu.s.Sent(n)
		if n == len(b) && !c.unsentLocked() {
			return
		}
	}
	c.mu.writing = true
	if !looped {
		c.srv.spawn(c.writeOut)
	}
}

// unsentLocked reports whether encrypted bytes wait for room in the socket.
func (c *conn) unsentLocked() bool { return c.mu.tls != nil && c.mu.tls.Unsent() }

// writeOut sends until the output is empty.
func (c *conn) writeOut() {
	var chunk []byte
	c.mu.Lock()
	defer c.mu.Unlock()
	for !c.mu.closed {
		b := c.mu.s.Sendable()
		if len(b) == 0 && !c.unsentLocked() {
			break
		}
		chunk = append(chunk[:0], b[:min(len(b), writeChunk)]...)
		nc := c.mu.nc
		if c.mu.tls != nil {
			nc = c.mu.tls
		}
		c.mu.Unlock()
		n, err := nc.Write(chunk)
		c.mu.Lock()
		if c.mu.closed {
			break
		}
		c.mu.s.Sent(n)
		if err != nil {
			c.endLocked()
			break
		}
	}
	c.mu.writing = false
	if !c.mu.closed {
		c.flushLocked()
	}
}

// endLocked closes the session and the socket. REQUIRES: c.mu held, the session not closed.
func (c *conn) endLocked() {
	c.closeSessionLocked()
	if c.mu.tls != nil && !c.mu.writing {
		c.mu.tls.sayEnd()
	}
	if c.looped.Load() {
		c.looped.Store(false)
		c.loop.put(c.mu.fd, nil)
		closeFD(c.mu.fd) // which the loop forgets by itself
		c.mu.fd = -1
	} else if c.mu.nc != nil { // nil: leaving the loop has failed
		c.mu.nc.Close() // ends reads and writes under way
	}
	c.resumeReadLocked()
}

// handOverLocked gives the socket to the command that asked for it.
func (c *conn) handOverLocked() {
	take, unread := c.mu.s.HandOver()
	nc := c.mu.nc
	if c.mu.tls != nil {
		nc = c.mu.tls
	}
	c.closeSessionLocked()
	nc.SetReadDeadline(time.Time{})
	c.srv.spawn(func() {
		defer c.srv.untake(nc)
		c.srv.take(nc)
		take(nc, unread)
	})
}

// closeSessionLocked ends the session. The caller closes the socket or hands it over.
func (c *conn) closeSessionLocked() {
	c.mu.closed = true
	c.stopAlarmLocked()
	c.mu.s.Close()
	c.srv.count.Add(-1)
	c.srv.mu.Lock()
	delete(c.srv.mu.conns, c)
	c.srv.mu.Unlock()
}

// resumeReadLocked wakes a reader that waits in pauseReadLocked.
func (c *conn) resumeReadLocked() {
	if c.mu.readPaused {
		c.mu.readPaused = false
		select {
		case c.resumeRead <- struct{}{}:
		default:
		}
	}
}

// Post implements Conn. It may be called before the connection knows its session.
func (c *conn) Post() {
	if c.looped.Load() {
		c.loop.post(c)
	} else {
		go c.wakeSession()
	}
}

// Flush implements Conn.
func (c *conn) Flush() {
	c.commitLocked()
	c.sendSendableLocked()
}

// sendSendableLocked sends what may be sent, unless a write is under way. REQUIRES: c.mu held,
// and what the replies acknowledge committed.
func (c *conn) sendSendableLocked() {
	if !c.mu.closed && !c.mu.writing {
		if b := c.mu.s.Sendable(); len(b) > 0 || c.unsentLocked() {
			c.sendLocked(b)
		}
	}
}

// Do implements Conn.
func (c *conn) Do(f func()) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.doLocked(f)
}

// TryDo implements Conn.
func (c *conn) TryDo(f func()) bool {
	if !c.mu.TryLock() {
		return false
	}
	defer c.mu.Unlock()
	return c.doLocked(f)
}

func (c *conn) doLocked(f func()) bool {
	if c.mu.closed {
		return false
	}
	f()
	c.commitLocked()
	c.flushLocked()
	return true
}

// Alarm implements Conn. REQUIRES: c.mu held, as by every owner.
func (c *conn) Alarm(at time.Time) {
	c.stopAlarmLocked()
	if !at.IsZero() {
		c.mu.alarm = time.AfterFunc(time.Until(at), c.Post)
	}
}

func (c *conn) stopAlarmLocked() {
	if c.mu.alarm != nil {
		c.mu.alarm.Stop()
		c.mu.alarm = nil
	}
}

// shutdown closes the connection from outside.
func (c *conn) shutdown() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.mu.closed {
		c.endLocked()
	}
}

// RemoteAddr implements Conn.
func (c *conn) RemoteAddr() net.Addr { return c.remote }

// LocalAddr implements Conn.
func (c *conn) LocalAddr() net.Addr { return c.local }

// HungUp implements Conn. REQUIRES: c.mu held, as by every owner.
func (c *conn) HungUp() bool { return hungUp(c.FD()) }

// Unread implements Conn. REQUIRES: c.mu held.
func (c *conn) Unread() bool { return c.mu.received || unread(c.FD()) }

// FD implements Conn. REQUIRES: c.mu held, as by every owner.
func (c *conn) FD() int {
	if c.looped.Load() {
		return c.mu.fd
	}
	fd := -1
	if sc, ok := c.mu.nc.(syscall.Conn); ok {
		if raw, err := sc.SyscallConn(); err == nil {
			raw.Control(func(p uintptr) { fd = int(p) })
		}
	}
	return fd
}
