package server

import (
	"errors"
	"net"
	"time"

	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/clock"
)

const (
	sweepEvery = time.Second
	// acceptPause is how long Serve pauses when the system has no descriptor left.
	acceptPause = 10 * time.Millisecond
	// keepAliveProbes is how many probes without an answer end a connection.
	keepAliveProbes = 3
)

var (
	maxClientsReply = []byte("-ERR max number of clients reached\r\n")
	protectedReply  = []byte("-DENIED Redis is running in protected mode because protected " +
		"mode is enabled and no password is set for the default user. " +
		"In this mode connections are only accepted from the loopback interface. " +
		"If you want to connect from external computers to Redis you " +
		"may adopt one of the following solutions: " +
		"1) Just disable protected mode sending the command " +
		"'CONFIG SET protected-mode no' from the loopback interface " +
		"by connecting to Redis from the same host the server is " +
		"running, however MAKE SURE Redis is not publicly accessible " +
		"from internet if you do so. Use CONFIG REWRITE to make this " +
		"change permanent. " +
		"2) Alternatively you can just disable the protected mode by " +
		"editing the Redis configuration file, and setting the protected " +
		"mode option to 'no', and then restarting the server. " +
		"3) If you started the server manually just for testing, restart " +
		"it with the '--protected-mode no' option. " +
		"4) Setup a an authentication password for the default user. " +
		"NOTE: You only need to do one of the above things in order for " +
		"the server to start accepting connections from the outside.\r\n")
)

// Serve takes connections of ln until Shutdown closes it; it returns nil then. ln may
// be a TCP or a unix listener.
func (srv *Server) Serve(ln net.Listener) error {
	if srv.o.Loops > 0 {
		if tcp := newTCPListener(ln, &srv.o.Settings.KeepAliveSecs); tcp != nil {
			return srv.serve(tcp, func() error { return srv.acceptSocket(tcp) })
		}
	}
	return srv.serve(ln, srv.acceptFrom(ln, srv.accept))
}

// acceptFrom returns a function that gives the next connection of ln to accept.
func (srv *Server) acceptFrom(ln net.Listener, accept func(net.Conn)) func() error {
	return func() error {
		nc, err := ln.Accept()
		if err == nil {
			srv.keepAlive(nc)
			accept(nc)
		}
		return err
	}
}

// serve calls next for each connection of ln until ln is closed.
func (srv *Server) serve(ln net.Listener, next func() error) error {
	srv.mu.Lock()
	if srv.mu.stopping {
		srv.mu.Unlock()
		return ln.Close()
	}
	srv.mu.listeners[ln] = struct{}{}
	srv.running.Add(1)
	defer srv.running.Done()
	if !srv.mu.serving {
		srv.mu.serving = true
		srv.spawn(srv.sweep)
		srv.startLoopsLocked()
	}
	srv.mu.Unlock()
	defer func() {
		srv.mu.Lock()
		delete(srv.mu.listeners, ln)
		srv.mu.Unlock()
	}()
	for {
		switch err := next(); {
		case err == nil:
		case errors.Is(err, net.ErrClosed):
			return nil
		default:
			// No descriptor left, or the connection was closed before it was accepted.
			select {
			case <-srv.mu.stop:
				return nil
			case <-time.After(acceptPause):
			}
		}
	}
}

// startLoopsLocked starts the event loops. If one cannot be made there are fewer; without any,
// each connection has a goroutine.
func (srv *Server) startLoopsLocked() {
	for range srv.o.Loops {
		l, err := newLoop()
		if err != nil {
			srv.log.Warn("no event loop", zap.Error(err))
			return
		}
		srv.mu.loops = append(srv.mu.loops, l)
		srv.spawn(func() {
			l.run(&srv.stats.loops, srv.o.Settings, func(inPlace bool) {
				srv.deliver()
				srv.commit(inPlace)
			})
		})
	}
}

// keepAlive makes the system probe an idle connection.
func (srv *Server) keepAlive(nc net.Conn) {
	if tcp, ok := nc.(*net.TCPConn); ok {
		secs := srv.o.Settings.KeepAliveSecs.Load()
		tcp.SetKeepAliveConfig(net.KeepAliveConfig{
			Enable: secs > 0, Idle: time.Duration(secs) * time.Second,
			Interval: time.Duration(max(secs/keepAliveProbes, 1)) * time.Second, Count: keepAliveProbes,
		})
	}
}

// accept begins to serve a connection, or refuses it with an error.
func (srv *Server) accept(nc net.Conn) {
	if reply := srv.refusal(nc.RemoteAddr()); reply != nil {
		srv.refuseConn(nc, reply)
		return
	}
	srv.serveConn(nc)
}

// acceptSocket is accept for the next connection of ln, which an event loop gets at once.
func (srv *Server) acceptSocket(ln *tcpListener) error {
	fd, remote, err := ln.accept()
	if err != nil {
		return err
	}
	reply := srv.refusal(remote)
	if reply == nil {
		srv.serveSocket(fd, remote)
		return nil
	}
	if nc, err := connOf(fd); err == nil {
		srv.refuseConn(nc, reply)
	}
	return nil
}

// refusal returns the error for a new client that is not to be served, or nil.
func (srv *Server) refusal(remote net.Addr) []byte {
	set := srv.o.Settings
	switch {
	case srv.count.Load() >= set.MaxClients.Load():
		return maxClientsReply
	case set.ProtectedMode.Load() && !srv.needsAuth() && !isLocal(remote):
		return protectedReply
	}
	return nil
}

func (srv *Server) refuseConn(nc net.Conn, reply []byte) {
	srv.stats.refused.Add(1)
	nc.SetWriteDeadline(time.Now().Add(acceptPause)) // a fresh socket takes it at once
	nc.Write(reply)
	nc.Close()
}

// isLocal reports whether addr belongs to this machine.
func isLocal(addr net.Addr) bool {
	switch a := addr.(type) {
	case *net.TCPAddr:
		return a.IP.IsLoopback()
	case *net.UnixAddr:
		return true
	}
	return false
}

// sweep closes idle clients, those that do not read their replies, and those that are evicted.
func (srv *Server) sweep() {
	evict := srv.evict
	for {
		var due <-chan time.Time
		if srv.count.Load() > 0 {
			due = time.After(clock.UntilBeat(sweepEvery))
		}
		select {
		case <-srv.mu.stop:
			return
		case <-srv.first:
			continue
		case <-evict:
			if !srv.evictClients() {
				evict = nil // until the next tick
			}
			continue
		case <-due:
			evict = srv.evict
			srv.evictClients() // the limit may have changed
		}
		set := srv.o.Settings
		idle := set.TimeoutSecs.Load()
		if idle == 0 && set.OutputSoft.Load() == 0 && set.PubSubSoft.Load() == 0 {
			continue
		}
		for _, s := range srv.sessions() {
			s.conn.TryDo(func() {
				soft, secs := s.softLimit()
				s.sweep(idle*int64(time.Second), soft, secs*int64(time.Second))
			})
		}
	}
}

// CloseIdle closes the connections on which nothing has happened for that long and on which nothing
// is expected. It is called on a node that is about to end. Clients then open a new connection for
// their next command, or read the topology again, while this node still redirects them.
func (srv *Server) CloseIdle(idle time.Duration) {
	for _, s := range srv.sessions() {
		s.conn.TryDo(func() {
			if s.expectsNothing() && s.client.idleNanos() >= int64(idle) && !s.conn.Unread() {
				s.kill()
			}
		})
	}
}

// expectsNothing reports whether the client waits for nothing and would miss nothing without this
// connection.
func (s *Session) expectsNothing() bool {
	return s.wait == ready && s.in.r == s.in.w && s.out.pending() == 0 && !s.tx.open && s.tx.watch == nil &&
		!s.subs.any() && !s.client.monitor
}

// sweep closes the session if it has been idle for idleNanos (0: never), or over the
// soft output limit for softNanos.
func (s *Session) sweep(idleNanos, softBytes, softNanos int64) {
	idle := s.client.idleNanos()
	if idleNanos > 0 && idle > idleNanos && s.wait == ready && !s.subs.any() && !s.client.monitor {
		s.kill()
	}
	if softBytes == 0 || s.out.counted() <= softBytes {
		s.out.softSince = 0
		return
	}
	now := s.client.lastInputAt + idle
	if s.out.softSince == 0 {
		s.out.softSince = now
	}
	if now-s.out.softSince >= softNanos {
		s.srv.stats.outputOver.Add(1)
		s.kill()
	}
}
