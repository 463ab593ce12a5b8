package replication

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/replication/psync"
	"github.com/redwingdb/redwing/internal/resp"
)

// Target is the server to follow.
type Target struct {
	Host string
	Port int
	// Identity is what the server must prove before this node gives up its own data. The zero Identity
	// demands nothing.
	Identity Identity
	// Terms is the highest term that the cluster had given to any shard when it named this server.
	Terms uint64
	// HandedOver: this node was the primary, and has given all its writes to its successor.
	HandedOver bool
}

// sameServer reports whether o names the same process.
func (t Target) sameServer(o Target) bool {
	return t.Host == o.Host && t.Port == o.Port && t.Identity.sameShard(o.Identity) && t.Identity.Run == o.Identity.Run
}

// Bounds of a link.
const (
	retryMin    = 100 * time.Millisecond // after the second failure; the first retry is immediate
	retryMax    = time.Second
	dialTimeout = 5 * time.Second
	// drainFirst is how long a link that drains waits for bytes, and drainNext for more after the
	// first ones.
	drainFirst = time.Millisecond
	drainNext  = 50 * time.Millisecond
	// drainMax bounds how long a promotion waits for a link to drain.
	drainMax = 2 * time.Second
)

// link follows one target until it is cancelled, with one connection after another.
//
//	dial --> handshake --> PSYNC --+CONTINUE--------------> stream
//	 ^                         '---+FULLRESYNC--> load RDB ----^
//	 '----- pause, at most 1 s <---- any error ----------------'
type link struct {
	r      *Replication
	ctx    context.Context
	cancel context.CancelFunc
	prev   <-chan struct{} // closed when the previous link has ended
	done   chan struct{}

	// conn is the current connection, nil: none.
	conn        atomic.Pointer[openConn]
	drainPause  atomic.Int64 // drain was called: the link ends when nothing comes for so long, ns
	connected   atomic.Bool
	syncing     atomic.Bool // a full sync is running
	loadedBytes atomic.Int64
	totalBytes  atomic.Int64 // of the RDB; 0: unknown
	loadAt      atomic.Int64 // Unix seconds when the loading of its keys began
	usedMem     atomic.Int64 // memory use that the primary reports, in bytes
	lastIO      atomic.Int64 // clock.Mono, 0: never
	downSince   atomic.Int64 // clock.Mono when the link went down
}

// startLinkLocked begins to follow r.mu.upstream.target. REQUIRES: r.mu held, no link.
func (r *Replication) startLinkLocked() {
	l := &link{r: r, prev: r.mu.upstream.lastLink, done: make(chan struct{})}
	l.ctx, l.cancel = context.WithCancel(r.ctx)
	l.downSince.Store(r.mono())
	r.mu.upstream.link, r.mu.upstream.lastLink = l, l.done
	r.wg.Add(1)
	go func() {
		defer r.wg.Done()
		defer close(l.done)
		l.run()
	}()
}

// stopLinkLocked ends the link without waiting. REQUIRES: r.mu held.
func (r *Replication) stopLinkLocked() {
	if r.mu.upstream.link != nil {
		r.mu.upstream.link.cancel()
		r.mu.upstream.link = nil
	}
	r.linkUp.Store(false)
}

// drain makes the link end as soon as it has applied what has arrived. A primary that was killed had
// acknowledged that. REQUIRES: the link is up.
func (l *link) drain() {
	l.drainPause.Store(int64(drainFirst))
	if c := l.conn.Load(); c != nil {
		_ = c.SetReadDeadline(time.Now().Add(drainFirst))
	}
}

func (l *link) run() {
	if l.prev != nil {
		<-l.prev
	}
	log := l.r.log
	for failures := 0; l.ctx.Err() == nil; failures++ {
		if pause := retryPause(failures); pause > 0 {
			select {
			case <-l.ctx.Done():
				return
			case <-l.r.o.Clock.After(pause):
			}
		}
		began := l.r.mono()
		linked, err := l.followOnce()
		l.setLinkUp(false)
		l.connected.Store(false)
		if l.ctx.Err() != nil || l.drainPause.Load() != 0 {
			return
		}
		if linked && since(l.r.mono(), began) > retryMax {
			failures = -1 // reconnect at once
		}
		log.Warn("link to primary ended", zap.Error(err))
	}
}

// retryPause returns how long to wait before the next attempt: not at all after the first failure,
// then longer each time.
func retryPause(failures int) time.Duration {
	if failures < 2 {
		return 0
	}
	return min(retryMax, retryMin<<min(failures-2, 10))
}

// setLinkUp records whether the link is in sync, unless another link has replaced it.
func (l *link) setLinkUp(up bool) {
	r := l.r
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.mu.upstream.link != l {
		return
	}
	if r.linkUp.Swap(up) && !up {
		l.downSince.Store(r.mono())
	}
}

// times returns the seconds since the last byte came and since the link went down, -1 for what does
// not apply.
func (l *link) times(now int64) (lastIO, down int64) {
	lastIO, down = -1, -1
	if at := l.lastIO.Load(); at != 0 {
		lastIO = int64(since(now, at) / time.Second)
	}
	if !l.r.linkUp.Load() {
		down = int64(since(now, l.downSince.Load()) / time.Second)
	}
	return lastIO, down
}

// primaryConn is one connection to the primary.
type primaryConn struct {
	l        *link
	r        *Replication
	conn     net.Conn
	in       *bufio.Reader
	identity Identity // what the primary must prove
	terms    uint64   // Target.Terms

	out struct {
		sync.Mutex
		buf []byte
	}
}

// followOnce connects, synchronises and applies the stream until the connection ends. linked is
// true if the node was in sync.
func (l *link) followOnce() (linked bool, err error) {
	r := l.r
	set := r.settings()
	r.mu.Lock()
	target := r.mu.upstream.target
	r.mu.Unlock()
	if target == nil {
		return false, context.Canceled
	}
	dialCtx, cancel := context.WithTimeout(l.ctx, min(dialTimeout, set.Timeout))
	defer cancel()
	conn, err := r.o.Dial(dialCtx, target.addr())
	if err != nil {
		return false, err
	}
	defer conn.Close()
	stop := context.AfterFunc(l.ctx, func() { _ = conn.Close() }) // unblocks reads
	defer stop()
	l.conn.Store(&openConn{conn, r.o.newClientID(), r.mono()})
	defer l.conn.Store(nil)
	l.connected.Store(true)
	pc := &primaryConn{l: l, r: r, conn: conn, identity: target.Identity, terms: target.Terms}
	pc.in = bufio.NewReaderSize(&timedReader{l: l, conn: conn, timeout: set.Timeout}, 64<<10)
	if err := pc.sendHandshake(set); err != nil {
		return false, err
	}
	if err := pc.sync(); err != nil {
		return false, err
	}
	return true, pc.stream()
}

// timedReader reads from a connection and fails if nothing comes for the timeout.
type timedReader struct {
	l       *link
	conn    net.Conn
	timeout time.Duration
}

func (t *timedReader) Read(b []byte) (int, error) {
	if err := t.conn.SetReadDeadline(time.Now().Add(t.timeout)); err != nil {
		return 0, err
	}
	if pause := t.l.drainPause.Load(); pause != 0 { // checked after the deadline is set: drain sets it, too
		if err := t.conn.SetReadDeadline(time.Now().Add(time.Duration(pause))); err != nil {
			return 0, err
		}
	}
	n, err := t.conn.Read(b)
	// On a busy machine the short deadline may pass before the socket is read at all. drainMax bounds the loop.
	for n == 0 && errors.Is(err, os.ErrDeadlineExceeded) && t.l.drainPause.Load() != 0 && hasInput(t.conn) {
		if err = t.conn.SetReadDeadline(time.Now().Add(drainNext)); err == nil {
			n, err = t.conn.Read(b)
		}
	}
	if n > 0 {
		t.l.drainPause.CompareAndSwap(int64(drainFirst), int64(drainNext))
		t.l.r.stats.InBytes.Add(int64(n))
		now := t.l.r.mono()
		t.l.lastIO.Store(now)
		if t.l.r.linkUp.Load() {
			t.l.r.lastByteAt.Store(now)
		}
		if t.l.syncing.Load() {
			t.l.loadedBytes.Add(int64(n))
		}
	}
	return n, err
}

// send writes a request to the primary.
func (pc *primaryConn) send(args ...string) error {
	pc.out.Lock()
	defer pc.out.Unlock()
	b := make([][]byte, len(args))
	for i, a := range args {
		b[i] = []byte(a)
	}
	pc.out.buf = resp.AppendCommand(pc.out.buf[:0], b...)
	return pc.writeLocked(pc.out.buf)
}

func (pc *primaryConn) writeLocked(b []byte) error {
	if err := pc.conn.SetWriteDeadline(time.Now().Add(pc.r.settings().Timeout)); err != nil {
		return err
	}
	_, err := pc.conn.Write(b)
	return err
}

// sendHandshake authenticates this node and announces its address and capabilities.
func (pc *primaryConn) sendHandshake(set Settings) error {
	type step struct {
		args []string
		must bool // an error ends the session
	}
	var steps []step
	if set.Password != "" {
		auth := []string{"AUTH", set.Password}
		if set.User != "" {
			auth = []string{"AUTH", set.User, set.Password}
		}
		steps = append(steps, step{auth, true})
	}
	if set.AnnouncePort != 0 {
		steps = append(steps, step{[]string{"REPLCONF", "listening-port", strconv.Itoa(set.AnnouncePort)}, false})
	}
	if set.AnnounceIP != "" {
		steps = append(steps, step{[]string{"REPLCONF", "ip-address", set.AnnounceIP}, false})
	}
	steps = append(steps, step{[]string{"REPLCONF", "capa", "eof", "capa", "psync2", "capa", psync.CapaRDB12}, false})
	steps = append(steps, step{[]string{"REPLCONF", "version", psync.ValkeyVersion}, false}) // Redis answers with an error
	if pc.identity != (Identity{}) {
		if pc.r.o.Node != nil {
			steps = append(steps, step{[]string{"REPLCONF", "rw-node", pc.r.o.Node() + "/" + pc.r.o.Run}, false})
		}
		// A server that is not this primary at this term answers with an error.
		steps = append(steps, step{[]string{"REPLCONF", "rw-shard", pc.identity.String()}, pc.r.o.Cluster})
	}
	for _, st := range steps {
		if err := pc.send(st.args...); err != nil {
			return err
		}
	}
	for _, st := range steps {
		reply, err := psync.ReadLine(pc.in)
		if err != nil {
			return err
		}
		if strings.HasPrefix(reply, "-") && st.must {
			return fmt.Errorf("replication: primary refuses %s: %s", strings.Join(st.args[:2], " "), reply[1:])
		}
	}
	return nil
}

// sync asks for the stream from this node's offset on. If the primary cannot continue there, sync
// loads its data set.
func (pc *primaryConn) sync() error {
	r := pc.r
	r.mu.Lock()
	id, next := "?", "-1"
	if r.mu.data.mayResume && !r.mu.data.dirty && r.o.Log.Refused() == 0 {
		id, next = string(r.mu.data.history.id), strconv.FormatInt(r.o.Log.Offset()+1, 10)
	}
	request := []string{"PSYNC", id, next}
	f := r.requestedFailoverLocked()
	if f != nil {
		request = append(request, "FAILOVER")
	}
	r.mu.Unlock()
	if err := pc.send(request...); err != nil {
		return err
	}
	reply, err := psync.ReadLine(pc.in)
	if err != nil {
		return err
	}
	if f != nil {
		r.resolveFailover(f, strings.HasPrefix(reply, "+CONTINUE") || strings.HasPrefix(reply, "+FULLRESYNC"))
	}
	switch a, ok := psync.ParseAnswer(reply); {
	case !ok:
	case !a.Full && id != "?":
		if validID(a.ID) {
			id = a.ID
		}
		return pc.continueStream(ID(id))
	case a.Full && validID(a.ID):
		pc.l.syncing.Store(true)
		defer pc.l.syncing.Store(false)
		if err := pc.awaitMayDrop(); err != nil {
			return err
		}
		if err := pc.fullSync(ID(a.ID), a.Offset); err != nil {
			return err
		}
		r.observers.AfterReplace()
		return nil
	}
	return fmt.Errorf("replication: primary answers PSYNC with %q", reply)
}

// continueStream continues the stream at this node's offset.
func (pc *primaryConn) continueStream(id ID) error {
	r := pc.r
	if r.demoted.Load() && !pc.l.awaitCommands() {
		return context.Canceled
	}
	if r.o.Log.Refused() > 0 {
		return errors.New("replication: a write has ended after this node's demotion")
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.mu.upstream.link != pc.l {
		return context.Canceled
	}
	if id != r.mu.data.history.id {
		r.mu.data.history.adopt(id, r.o.Log.Offset())
		r.dropReplicasLocked("the history has a new id") // they reconnect and learn it
	}
	r.o.Log.SetBacklog(true, 0)
	r.setLinkUpLocked(pc.identity.Term)
	r.log.Info("partial resync", zap.Int64("offset", r.o.Log.Offset()))
	return nil
}

// setLinkUpLocked records that this node is in sync with a primary of the given term. REQUIRES:
// r.mu held.
func (r *Replication) setLinkUpLocked(term uint64) {
	r.mu.data.mayResume = true
	r.mu.data.linkedTerm = max(r.mu.data.linkedTerm, term)
	r.lastByteAt.Store(r.mono())
	r.demoted.Store(false)
	r.deposed.Store(false)
	r.linkUp.Store(true)
}

// hasInput reports whether bytes have arrived at the socket of conn that nobody has read.
func hasInput(conn net.Conn) bool { return peek(conn, make([]byte, 1)) > 0 }

// peek copies such bytes to b without taking them or waiting, and returns their number.
func peek(conn net.Conn, b []byte) (n int) {
	if secure, ok := conn.(*tls.Conn); ok {
		conn = secure.NetConn()
	}
	socket, ok := conn.(syscall.Conn)
	if !ok {
		return 0
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return 0
	}
	_ = raw.Control(func(fd uintptr) { // a closed socket has none
		n, _, _ = syscall.Recvfrom(int(fd), b, syscall.MSG_PEEK|syscall.MSG_DONTWAIT)
	})
	return max(n, 0)
}
