package server

import "github.com/redwingdb/redwing/internal/quiet"

// quietTurns is after how many turns that were not busy a connection returns to its loop. One
// that a loop drives has a descriptor in place of a net.Conn. It leaves for a goroutine when it
// would delay the others:
//
//	accepted --> loop --busy, interrupted, handed over--> goroutine --quietTurns--> loop
const quietTurns = 256

// turnWrite bounds what one turn sends to one client, so that the others are served.
const turnWrite = 1 << 20

// onTimeTurns is after how many turns a connection may be late without leaving its loop. On a machine
// with other work each turn may be late, because the kernel ran something else meanwhile. Leaving at
// once put most connections into goroutines there, which costs a third more CPU time without a pipeline.
const onTimeTurns = 64

// enterLoopLocked gives the socket to the connection's loop, and reports whether it did.
// REQUIRES: c.mu held, no read or write under way.
func (c *conn) enterLoopLocked() bool {
	if c.loop == nil || c.mu.raw == nil {
		return false
	}
	fd, err := dupFD(c.mu.nc)
	if err != nil {
		return false // no descriptor is left: a goroutine serves it
	}
	if !c.joinLoopLocked(fd) {
		closeFD(fd)
		return false
	}
	c.mu.nc.Close() // the socket lives on under its second descriptor
	c.mu.nc, c.mu.raw = nil, nil
	if c.mu.tls != nil {
		c.mu.tls.socket.attach(nil, nil, fd)
		c.mu.tls.more = true // records may have been read that no event announces
		c.loop.post(c)
	}
	return true
}

// joinLoopLocked lets the connection's loop drive the socket fd, and reports whether it does. REQUIRES: c.mu held.
func (c *conn) joinLoopLocked(fd int) bool {
	c.mu.fd, c.mu.events = fd, 0
	c.mu.quiet = onTimeTurns
	c.loop.put(fd, c)
	c.looped.Store(true) // before the first event, or the loop would poll again and again until then
	if !c.setEventsLocked(pollIn) {
		c.looped.Store(false)
		c.loop.put(fd, nil)
		c.mu.fd = -1
		return false
	}
	c.mu.s.SetShared(true)
	return true
}

// leaveLoopLocked takes the socket back from the loop. It returns false if that failed and the
// connection has ended. REQUIRES: c.mu held, the connection in the loop.
func (c *conn) leaveLoopLocked() bool {
	c.looped.Store(false)
	c.mu.s.SetShared(false)
	c.mu.quiet = 0
	c.setEventsLocked(0)
	c.loop.put(c.mu.fd, nil)
	return c.leftLoopLocked(c.mu.fd)
}

// leftLoopLocked gives the socket fd to the runtime's poller. It returns false if that failed and the connection has
// ended. REQUIRES: c.mu held, the connection in no loop.
func (c *conn) leftLoopLocked(fd int) bool {
	nc, err := connOf(fd)
	c.mu.fd = -1
	if err != nil {
		c.endLocked()
		return false
	}
	c.mu.nc, c.mu.raw = nc, quiet.NewSocket(nc)
	if c.mu.tls != nil {
		c.mu.tls.socket.attach(nc, c.mu.raw, -1)
	}
	return true
}

// setEventsLocked says for which events of the socket the loop waits. REQUIRES: c.mu held.
func (c *conn) setEventsLocked(events uint32) bool {
	if events == c.mu.events {
		return true
	}
	if c.loop.setEvents(c.mu.fd, c.mu.events, events) != nil {
		return false
	}
	c.mu.events = events
	return true
}

// beginTurn reads once. The loop calls it when the socket is ready. It then calls runTurn and
// endTurn, each for all ready sockets, so that their replies are committed together.
func (c *conn) beginTurn(events uint32) {
	if !c.lockLooped() {
		return // it has left the loop since the poll
	}
	defer c.mu.Unlock()
	if c.mu.writing && events&^pollIn != 0 {
		c.mu.writing = false
		c.sendSendableLocked()
		if c.mu.closed {
			return
		}
	}
	s := c.mu.s
	if events&^pollOut != 0 && !c.mu.readPaused {
		if c.mu.tls != nil {
			c.turnTLSLocked()
		} else if space := s.ReadSpace(); space != nil {
			switch n, err := readFD(c.mu.fd, space); {
			case err == nil:
				s.Received(n)
				c.mu.received = true
			case err != errWouldBlock:
				c.mu.readPaused = true // commands that have begun still end
				s.EOF()
			}
		} else {
			c.mu.readPaused = true
		}
	}
}

// runTurn runs the requests that beginTurn has read, and tells batch of them.
func (c *conn) runTurn(batch *batching) {
	if !c.lockLooped() {
		return
	}
	defer c.mu.Unlock()
	s := c.mu.s
	if c.mu.received {
		c.mu.received = false
		s.Advance(0)
	}
	if at := s.client.lastInputAt; at != c.mu.readAt {
		batch.read(c.mu.readAt, at)
		c.mu.readAt = at
	}
}

// turnTLSLocked reads over TLS and runs what is complete. A socket that is read to its end may leave
// records in the buffer of crypto/tls, of which no event tells: a post brings the next turn then.
func (c *conn) turnTLSLocked() {
	s, secure := c.mu.s, c.mu.tls
	secure.socket.drained = false
	secure.more = false
	for sum := 0; ; {
		space := s.ReadSpace()
		if space == nil {
			c.mu.readPaused, secure.more = true, true
			return
		}
		n, err := secure.Read(space)
		if n > 0 {
			s.Advance(n)
			sum += n
		}
		switch {
		case err == errWouldBlock:
			return
		case err != nil:
			c.mu.readPaused = true
			s.EOF()
			return
		case sum >= usualRead, s.interrupted, s.life != open:
			secure.more = true
			return
		}
	}
}

// endTurn sends the replies of a turn. A connection that has left the loop has sent them itself.
func (c *conn) endTurn() {
	if c.lockLooped() {
		c.flushLocked()
		c.mu.Unlock()
	}
}

// lockLooped takes c.mu if the connection is in the loop, and reports whether it is. The loop
// does not wait for a connection that has left: its turns may be long.
func (c *conn) lockLooped() bool {
	if !c.looped.Load() {
		return false
	}
	c.mu.Lock()
	if c.mu.closed || !c.looped.Load() {
		c.mu.Unlock()
		return false
	}
	return true
}

// finishLoopTurnLocked ends a turn of a connection in the loop. REQUIRES: c.mu held, what the
// socket takes sent.
func (c *conn) finishLoopTurnLocked(t Turn) {
	switch {
	case t.Next == NextHandOver:
		if c.leaveLoopLocked() {
			c.handOverLocked()
		}
		return
	case t.Late && !t.Busy && c.mu.quiet >= onTimeTurns:
		c.mu.quiet = 0
		if t.Next == NextAdvance { // if this is late, too, the connection leaves
			c.mu.s.Advance(0)
			c.commitLocked()
			c.flushLocked()
			return
		}
	case t.Next == NextAdvance || t.Busy || t.Late:
		writing := c.mu.writing
		if !c.leaveLoopLocked() {
			return
		}
		if c.mu.readPaused = false; writing {
			c.srv.spawn(c.writeOut)
		}
		c.srv.spawn(c.serve)
		return
	default:
		c.mu.quiet++
	}
	if c.mu.readPaused && c.mu.s.MayRead() {
		c.mu.readPaused = false
	}
	var events uint32
	if !c.mu.readPaused {
		events |= pollIn
	}
	if c.mu.writing {
		events |= pollOut
	}
	if !c.setEventsLocked(events) {
		c.endLocked()
	} else if c.mu.tls != nil && c.mu.tls.more && !c.mu.readPaused {
		c.loop.post(c)
	}
}

// wakeFromLoop handles a Post.
func (c *conn) wakeFromLoop() {
	if c.looped.Load() {
		c.wakeSession()
	} else {
		go c.wakeSession() // it is no longer the loop's: its turns may be long
	}
}

func (c *conn) wakeSession() {
	c.Do(func() {
		c.mu.s.Wake()
		if c.mu.tls != nil && c.mu.tls.more && !c.mu.readPaused && c.looped.Load() {
			c.turnTLSLocked()
		}
	})
}
