package server

import (
	"slices"

	"go.uber.org/zap"
)

// Client eviction bounds the buffers of all clients together (maxmemory-clients). Over the limit
// the clients with the largest buffers are disconnected, except those with CLIENT NO-EVICT. The
// buffers of replicas have limits of their own.
//
//	countBuffers --over the limit--> sweep --chosen--> the owner of each session closes it

// clientLimit returns the limit in bytes. 0: there is none.
func (srv *Server) clientLimit() int64 {
	limit := srv.o.Settings.ClientMemory.Load()
	if limit < 0 {
		total := srv.o.Keyspace.Eviction().LimitBytes
		return total / 100 * -limit // without maxmemory there is no limit
	}
	return limit
}

// overClientLimit reports whether clients must be evicted.
func (srv *Server) overClientLimit() bool {
	limit := srv.clientLimit()
	return limit > 0 && srv.clientBytes.Load() >= limit
}

// evictClients disconnects the largest clients until the others are below the limit. It returns
// false if that is impossible, because of clients that may not be evicted.
func (srv *Server) evictClients() bool {
	if !srv.overClientLimit() {
		return true
	}
	type candidate struct {
		s     *Session
		bytes int64
	}
	var all []candidate
	for _, s := range srv.sessions() {
		all = append(all, candidate{s, s.counted.Load()})
	}
	slices.SortFunc(all, func(a, b candidate) int { return int(b.bytes - a.bytes) })
	for _, c := range all {
		if !srv.overClientLimit() {
			return true
		}
		// A session with a long turn sees the choice before the turn ends.
		c.s.chosen.Store(true)
		c.s.conn.Do(c.s.evictIfChosen)
	}
	return !srv.overClientLimit()
}

// evictIfChosen closes the session if evictClients has chosen it. The caller is the owner.
func (s *Session) evictIfChosen() {
	if !s.chosen.Load() || !s.chosen.Swap(false) || s.client.noEvict || s.life == closed {
		return
	}
	s.srv.stats.evicted.Add(1)
	s.srv.log.Info("client evicted", zap.String("addr", s.peerText()), zap.Int64("bytes", s.counted.Load()))
	s.kill()
}

// NotificationBytes returns the bytes of output buffers that do not count towards maxmemory, since they hold
// invalidations and keyspace events.
func (srv *Server) NotificationBytes() int64 { return srv.exemptBytes.Load() }
