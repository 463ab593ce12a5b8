package bus

import (
	"context"
	"crypto/hmac"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/quiet"
)

// Handler takes over an accepted connection and must close it. It may return before the
// connection is closed.
type Handler func(conn net.Conn, peer Peer)

// CallHandler answers a call. It runs on its own goroutine and must return within seconds.
// The caller receives the text of the error as a RemoteError.
type CallHandler func(from Peer, req []byte) ([]byte, error)

// callHandler is a registered CallHandler. A quick one runs on the goroutine of the connection.
type callHandler struct {
	run   CallHandler
	quick bool
}

// Bus is the part of one node in all connections between nodes.
type Bus struct {
	opt    Options
	log    *zap.Logger
	ctx    context.Context // ends when the bus closes
	cancel context.CancelFunc
	wg     sync.WaitGroup // every goroutine of the bus
	watch  sync.Once      // starts watchConns

	ping         atomic.Int64 // SetPingEvery, in nanoseconds
	dropped      [reasonEnd]atomic.Int64
	accepted     atomic.Int64
	sent         atomic.Uint64 // writes to connections
	received     atomic.Uint64 // reads from connections that returned bytes
	handshakes   atomic.Int64  // connections in their handshake
	open         atomic.Int64  // accepted connections
	handlers     [protoEnd]atomic.Pointer[Handler]
	callHandlers [2][256]atomic.Pointer[callHandler] // members, open

	nextMismatchLog atomic.Int64 // clock.Mono before which logMismatch is silent

	mu struct {
		sync.Mutex
		closed      bool
		identity    Identity
		epoch       uint64 // changes with the identity's node, cluster or generation
		versions    versions
		resolver    Resolver
		peers       map[string]*peer
		conns       map[*conn]Protocol
		handshaking map[net.Conn]struct{} // connections in their handshake
	}
}

// New builds a bus. It accepts no connection before Run and has no identity before
// SetIdentity.
func New(o Options) (*Bus, error) {
	if err := o.Validate(); err != nil {
		return nil, err
	}
	o.setDefaults()
	b := &Bus{opt: o, log: o.Logger.Named("bus")}
	b.SetPingEvery(o.PingEvery)
	b.ctx, b.cancel = context.WithCancel(context.Background())
	b.mu.peers = map[string]*peer{}
	b.mu.conns = map[*conn]Protocol{}
	b.mu.handshaking = map[net.Conn]struct{}{}
	return b, nil
}

// SetPingEvery sets how often nodes of KeepConnected that are not heard get a ping. Heard is no older
// than two pings and the time of an answer while such a node lives.
func (b *Bus) SetPingEvery(d time.Duration) { b.ping.Store(int64(d)) }

func (b *Bus) pingEvery() time.Duration { return time.Duration(b.ping.Load()) }

// silentAfter is Options.SilentAfter.
func (b *Bus) silentAfter() time.Duration { return max(b.opt.SilentAfter, 3*b.pingEvery()) }

// Addr returns the address of the listener.
func (b *Bus) Addr() net.Addr { return b.opt.Listener.Addr() }

// Secret returns the shared secret. Gossip derives its key from it.
func (b *Bus) Secret() []byte { return b.opt.Secret }

// SetResolver sets the source of the nodes' addresses.
func (b *Bus) SetResolver(r Resolver) {
	b.mu.Lock()
	b.mu.resolver = r
	b.mu.Unlock()
}

// Identity returns the identity of this node.
func (b *Bus) Identity() Identity {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.mu.identity
}

// SetIdentity changes the identity of this node. Unless only run or address changed, it
// closes all connections between members, because they belong to the old identity.
func (b *Bus) SetIdentity(id Identity) {
	b.mu.Lock()
	old := b.mu.identity
	b.mu.identity = id
	var stale []*conn
	if old.Node != id.Node || old.Cluster != id.Cluster || old.Generation != id.Generation {
		b.mu.epoch++
		for c, proto := range b.mu.conns {
			if proto != ProtoOpen {
				stale = append(stale, c)
			}
		}
	}
	b.mu.Unlock()
	for _, c := range stale {
		c.Close()
	}
}

// Handle sets the handler of a protocol's connections. Without one (nil) they are dropped.
// ProtoRPC and ProtoOpen have HandleRPC and HandleOpen instead.
func (b *Bus) Handle(proto Protocol, h func(conn net.Conn, peer Peer)) {
	if h == nil {
		b.handlers[proto].Store(nil)
		return
	}
	hh := Handler(h)
	b.handlers[proto].Store(&hh)
}

// HandleRPC sets the handler of calls of a kind between members; nil: none.
func (b *Bus) HandleRPC(kind uint8, h func(from Peer, req []byte) ([]byte, error)) {
	b.setCall(0, kind, h, false)
}

// HandleQuick is HandleRPC for a handler that never waits and whose replies are small. It saves an
// idle node the wakeups of more goroutines.
func (b *Bus) HandleQuick(kind uint8, h func(from Peer, req []byte) ([]byte, error)) {
	b.setCall(0, kind, h, true)
}

// HandleOpen sets the handler of calls from nodes that need not be members; nil: none.
func (b *Bus) HandleOpen(kind uint8, h func(from Peer, req []byte) ([]byte, error)) {
	b.setCall(1, kind, h, false)
}

func (b *Bus) setCall(set int, kind uint8, h CallHandler, quick bool) {
	if h == nil {
		b.callHandlers[set][kind].Store(nil)
		return
	}
	b.callHandlers[set][kind].Store(&callHandler{h, quick})
}

// Dropped returns how many connections and frames were dropped, by reason.
func (b *Bus) Dropped() map[string]int64 {
	m := make(map[string]int64, reasonEnd)
	for r := range b.dropped {
		m[Reason(r).String()] = b.dropped[r].Load()
	}
	return m
}

// Messages returns the numbers of writes to and reads from connections with other nodes.
// One write may carry several frames.
func (b *Bus) Messages() (sent, received uint64) { return b.sent.Load(), b.received.Load() }

func (b *Bus) drop(r Reason) { b.dropped[r].Add(1) }

// Run accepts connections until ctx ends or Close is called.
func (b *Bus) Run(ctx context.Context) error {
	stop := context.AfterFunc(ctx, func() { b.opt.Listener.Close() })
	defer stop()
	backoff := 5 * time.Millisecond
	for {
		nc, err := b.opt.Listener.Accept()
		if err != nil {
			if ctx.Err() != nil || b.ctx.Err() != nil || errors.Is(err, net.ErrClosed) {
				return nil
			}
			// Probably out of descriptors: continue when some are free again.
			b.log.Warn("accept failed", zap.Error(err))
			select {
			case <-b.ctx.Done():
				return nil
			case <-time.After(backoff):
			}
			backoff = min(2*backoff, time.Second)
			continue
		}
		backoff = 5 * time.Millisecond
		b.accepted.Add(1)
		c := quiet.Conn(nc, writeTimeout)
		if b.open.Load() >= int64(b.opt.MaxConns) || b.handshakes.Load() >= int64(b.opt.MaxHandshakes) || !b.spawn(func() { b.serve(c) }) {
			b.drop(DropOverload)
			c.Close()
		}
	}
}

// spawn starts a goroutine that Close waits for. It returns false if the bus is closed.
func (b *Bus) spawn(f func()) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.mu.closed {
		return false
	}
	b.wg.Add(1)
	go func() {
		defer b.wg.Done()
		f()
	}()
	return true
}

// Close closes the listener and all connections, and waits for the goroutines of the bus.
// Handlers notice that their connection is closed.
func (b *Bus) Close() error {
	b.mu.Lock()
	if b.mu.closed {
		b.mu.Unlock()
		return nil
	}
	b.mu.closed = true
	var all []net.Conn
	for c := range b.mu.conns {
		all = append(all, c)
	}
	for c := range b.mu.handshaking {
		all = append(all, c)
	}
	b.mu.Unlock()
	b.cancel()
	err := b.opt.Listener.Close()
	for _, c := range all {
		c.Close()
	}
	b.wg.Wait()
	if errors.Is(err, net.ErrClosed) {
		return nil
	}
	return err
}

// trackHandshake registers a connection so that Close can close it during its handshake.
func (b *Bus) trackHandshake(c net.Conn) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.mu.closed {
		return false
	}
	b.mu.handshaking[c] = struct{}{}
	return true
}

func (b *Bus) untrackHandshake(c net.Conn) {
	b.mu.Lock()
	delete(b.mu.handshaking, c)
	b.mu.Unlock()
}

func (b *Bus) state() (id Identity, epoch uint64, r Resolver) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.mu.identity, b.mu.epoch, b.mu.resolver
}

// serve runs an accepted connection: handshake, then its protocol's handler.
func (b *Bus) serve(raw net.Conn) {
	b.open.Add(1)
	defer b.open.Add(-1)
	if !b.trackHandshake(raw) {
		raw.Close()
		return
	}
	b.handshakes.Add(1)
	c, proto, err := b.acceptHandshake(raw)
	b.handshakes.Add(-1)
	b.untrackHandshake(raw)
	if err != nil {
		raw.Close()
		b.log.Debug("connection dropped", zap.Stringer("addr", raw.RemoteAddr()), zap.Error(err))
		return
	}
	switch proto {
	case ProtoRPC, ProtoOpen:
		b.serveCalls(c, proto)
	default:
		// The handler existed during the handshake. If it is missing now, the node is
		// shutting down.
		h := b.handlers[proto].Load()
		if h == nil {
			b.drop(DropProtocol)
			c.Close()
			return
		}
		(*h)(c, c.peer)
	}
}

// checkHello returns true if a hello is accepted, or else the reason.
func (b *Bus) checkHello(id Identity, h *hello) (Reason, bool) {
	switch {
	case h.proto == 0 || h.proto >= protoEnd:
		return DropProtocol, false
	case (h.flags&flagSecret != 0) != (len(b.opt.Secret) > 0):
		return DropAuth, false
	case id.Node == "" || h.node == id.Node && h.run != id.Run:
		return DropNode, false
	case h.expect != "" && h.expect != id.Node:
		return DropNode, false
	}
	if h.proto != ProtoOpen {
		switch {
		case h.expect == "":
			return DropNode, false
		case h.cluster != id.Cluster || id.Cluster == "":
			return DropCluster, false
		case h.generation != id.Generation:
			return DropGeneration, false
		case versionIn(h.flags) < b.versions().oldest:
			b.logMismatch(h.node, versionIn(h.flags))
			return DropVersion, false
		case h.proto != ProtoRPC && b.handlers[h.proto].Load() == nil:
			return DropProtocol, false
		}
	}
	return 0, true
}

// acceptHandshake is the listener's side of the handshake.
func (b *Bus) acceptHandshake(raw net.Conn) (*conn, Protocol, error) {
	raw.SetDeadline(time.Now().Add(b.opt.HandshakeTimeout))
	id, epoch, _ := b.state()
	nc := raw
	if b.opt.TLS != nil {
		t := tls.Server(raw, b.opt.TLS.Accept())
		if err := t.HandshakeContext(b.ctx); err != nil {
			b.drop(DropAuth)
			return nil, 0, err
		}
		nc = t
	}
	helloBody, err := readMessage(nc)
	if err != nil {
		b.dropRead(err)
		return nil, 0, err
	}
	h, err := parseHello(helloBody)
	if err != nil {
		b.drop(DropMalformed)
		return nil, 0, err
	}
	w := welcome{flags: b.flags(), generation: id.Generation, nonce: newNonce(), cluster: id.Cluster, node: id.Node, run: id.Run}
	if w.node == "" { // before SetIdentity; the other side refuses empty strings
		w.node, w.run = "?", "?"
	}
	reason, ok := b.checkHello(id, &h)
	if !ok {
		b.drop(reason)
		w.status = uint8(reason) + 1
	}
	welcomeBody := w.append(nil)
	var mac []byte
	if ok && len(b.opt.Secret) > 0 {
		mac = handshakeMAC(b.opt.Secret, "listener", helloBody, welcomeBody)
	}
	msg := appendMessage(nil, appendString(welcomeBody[:len(welcomeBody):len(welcomeBody)], string(mac)))
	if _, err := nc.Write(msg); err != nil {
		return nil, 0, err
	}
	if !ok {
		return nil, 0, fmt.Errorf("%w: %s", ErrHandshake, reason)
	}
	if len(b.opt.Secret) > 0 {
		var got [macLen]byte
		if err := readFull(nc, got[:]); err != nil {
			b.dropRead(err)
			return nil, 0, err
		}
		if !hmac.Equal(got[:], handshakeMAC(b.opt.Secret, "dialler", helloBody, welcomeBody)) {
			b.drop(DropAuth)
			return nil, 0, fmt.Errorf("%w: wrong secret", ErrHandshake)
		}
	}
	p := Peer{Node: h.node, Run: h.run, Cluster: h.cluster, Generation: h.generation, Version: versionIn(h.flags), Addr: withHost(h.addr, raw.RemoteAddr()), Remote: raw.RemoteAddr()}
	c := &conn{Conn: nc, bus: b, peer: p, sinceMillis: time.Now().UnixMilli()}
	if h.proto == ProtoOpen {
		c.run = &peerRun{run: h.run} // nodes that are not members are not remembered
	} else {
		c.run = b.peer(h.node).connected(h.run, p.Addr)
	}
	if err := b.track(c, epoch, h.proto); err != nil {
		return nil, 0, err
	}
	raw.SetDeadline(time.Time{})
	return c, h.proto, nil
}

// dropRead counts a handshake that was not read completely.
func (b *Bus) dropRead(err error) {
	var ne net.Error
	switch {
	case b.ctx.Err() != nil:
	case errors.Is(err, errHandshakeVersion):
		b.drop(DropVersion)
	case errors.As(err, &ne) && ne.Timeout():
		b.drop(DropTimeout)
	default:
		b.drop(DropMalformed)
	}
}
