package bus

import (
	"sync"
	"sync/atomic"

	"github.com/redwingdb/redwing/internal/clock"
)

// maxPeers limits the peers that are remembered: nodes that have finished a handshake, or
// that this node wants to reach.
const maxPeers = 4096

// peerRun is one run of a peer.
type peerRun struct {
	run   string
	of    *peer        // nil: the node is not a member
	heard atomic.Int64 // clock.Mono of the last byte
	// pingedAt is when it last sent a ping.
	pingedAt atomic.Int64
}

// noteHeard records that bytes have come, and makes r the current run of its peer. The order of handshakes
// does not say which run lives: the hello of a process that has ended can be delayed past that of its
// successor.
func (r *peerRun) noteHeard(now int64) {
	r.heard.Store(now)
	if r.of != nil && r.of.lastRun.Load() != r {
		r.of.lastRun.Store(r)
	}
}

// peer is what the bus remembers of another node.
type peer struct {
	node    string
	lastRun atomic.Pointer[peerRun] // the one that was heard last
	refused atomic.Bool             // connection lost, and new ones refused
	mu      struct {
		sync.Mutex
		addr   string      // last address that it has announced
		client *callClient // nil until first needed
	}
}

// connected records a finished handshake and returns the run that the bytes will come from.
func (p *peer) connected(run, addr string) *peerRun {
	p.mu.Lock()
	defer p.mu.Unlock()
	if addr != "" {
		p.mu.addr = addr
	}
	r := p.lastRun.Load()
	if r == nil || r.run != run {
		r = &peerRun{run: run, of: p}
	}
	r.noteHeard(clock.Mono())
	return r
}

func (p *peer) lastAddr() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.mu.addr
}

// LastAddr returns the address that a node has announced to this bus, or that Learn has set; "": none.
func (b *Bus) LastAddr(node string) string {
	if p := b.findPeer(node); p != nil {
		return p.lastAddr()
	}
	return ""
}

// peer returns the entry of a node, and creates it if necessary.
func (b *Bus) peer(node string) *peer {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.peerLocked(node)
}

// peerLocked is peer. REQUIRES: b.mu held.
func (b *Bus) peerLocked(node string) *peer {
	if p := b.mu.peers[node]; p != nil {
		return p
	}
	if len(b.mu.peers) >= maxPeers {
		b.dropOldestLocked()
	}
	p := &peer{node: node}
	b.mu.peers[node] = p
	return p
}

// dropOldestLocked removes the peer that was silent for longest and has no callClient. If
// every peer has one, the table grows: their number is limited by the nodes that callers
// name. REQUIRES: b.mu held.
func (b *Bus) dropOldestLocked() {
	var victim *peer
	var oldest int64
	for _, p := range b.mu.peers {
		p.mu.Lock()
		linked := p.mu.client != nil
		p.mu.Unlock()
		if linked {
			continue
		}
		var heard int64
		if r := p.lastRun.Load(); r != nil {
			heard = r.heard.Load()
		}
		if victim == nil || heard < oldest {
			victim, oldest = p, heard
		}
	}
	if victim != nil {
		delete(b.mu.peers, victim.node)
	}
}

func (b *Bus) findPeer(node string) *peer {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.mu.peers[node]
}

// Heard returns the run of a node that was heard last, and the time (clock.Mono) of its last byte
// on any connection; 0: none came.
func (b *Bus) Heard(node string) (run string, at int64) {
	if p := b.findPeer(node); p != nil {
		if r := p.lastRun.Load(); r != nil {
			return r.run, r.heard.Load()
		}
	}
	return "", 0
}

// Refused reports whether the kept connection to the node was lost and new ones are
// refused. It is only current for nodes of KeepConnected.
func (b *Bus) Refused(node string) bool {
	p := b.findPeer(node)
	return p != nil && p.refused.Load()
}

// Learn sets the address at which a node was last seen. It is used if the Resolver has
// none, or one that does not answer.
func (b *Bus) Learn(node, addr string) {
	if node == "" || addr == "" {
		return
	}
	p := b.peer(node)
	p.mu.Lock()
	p.mu.addr = addr
	p.mu.Unlock()
}
