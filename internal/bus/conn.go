package bus

import (
	"cmp"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redwingdb/redwing/internal/clock"
)

// conn is a connection after its handshake. It records when bytes come from the peer's run.
type conn struct {
	net.Conn
	bus  *Bus
	run  *peerRun
	peer Peer
	once sync.Once

	dialed      bool // by this node
	sinceMillis int64

	readAt     atomic.Int64 // clock.Mono when the last bytes came
	maxSilence atomic.Int64 // LimitSilence, in nanoseconds; 0: no limit
	maxAbsence atomic.Int64 // the same for the peer's run
	late       bool         // the silence was too long at the last look; only watchConns uses it
}

func (c *conn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if n > 0 {
		now := clock.Mono()
		c.bus.received.Add(1)
		c.run.noteHeard(now)
		c.readAt.Store(now)
	}
	return n, err
}

// LimitSilence closes a connection of the bus when nothing has come on it for silence, or nothing on any
// connection with the peer for absence; 0: no limit. Unlike a deadline it need not be set again, and no
// timer belongs to it.
func LimitSilence(nc net.Conn, silence, absence time.Duration) {
	if c, ok := nc.(*conn); ok {
		c.readAt.Store(clock.Mono())
		c.maxSilence.Store(int64(silence))
		c.maxAbsence.Store(int64(absence))
		c.bus.startWatch()
	}
}

// silentAt returns when the silence of the connection is too long; clock.Never: no limit.
func (c *conn) silentAt() int64 {
	at := int64(clock.Never)
	if limit := c.maxSilence.Load(); limit > 0 {
		at = c.readAt.Load() + limit
	}
	if limit := c.maxAbsence.Load(); limit > 0 {
		at = min(at, c.run.heard.Load()+limit)
	}
	return at
}

func (c *conn) Write(p []byte) (int, error) {
	c.bus.sent.Add(1)
	return c.Conn.Write(p)
}

func (c *conn) Close() error {
	c.once.Do(func() { c.bus.forget(c) })
	return c.Conn.Close()
}

// track registers an open connection. It fails if the bus is closed, or if its identity has
// changed since the handshake began.
func (b *Bus) track(c *conn, epoch uint64, proto Protocol) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.mu.closed {
		return ErrClosed
	}
	if epoch != b.mu.epoch && proto != ProtoOpen {
		return ErrNoCluster
	}
	if err := b.mu.versions.check(c.peer.Node, c.peer.Version); err != nil && proto != ProtoOpen {
		return err
	}
	b.mu.conns[c] = proto
	return nil
}

// Link is an open connection to another member.
type Link struct {
	Node        string
	Dialed      bool  // by this node
	SinceMillis int64 // Unix time
}

// Links returns the open connections between members, in the order of their age.
func (b *Bus) Links() []Link {
	b.mu.Lock()
	defer b.mu.Unlock()
	var out []Link
	for c, proto := range b.mu.conns {
		if proto != ProtoOpen {
			out = append(out, Link{c.peer.Node, c.dialed, c.sinceMillis})
		}
	}
	slices.SortFunc(out, func(x, y Link) int { return cmp.Compare(x.SinceMillis, y.SinceMillis) })
	return out
}

func (b *Bus) forget(c *conn) {
	b.mu.Lock()
	delete(b.mu.conns, c)
	b.mu.Unlock()
}
