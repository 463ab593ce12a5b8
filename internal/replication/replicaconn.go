package replication

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/command"
	"github.com/redwingdb/redwing/internal/effects"
	"github.com/redwingdb/redwing/internal/resp"
)

// replicaState is what a connected replica is doing.
//
//	stateWait --snapshot taken--> stateSend --loaded, or +CONTINUE--> stateOnline
type replicaState uint8

const (
	stateWait   replicaState = iota // waits for its snapshot
	stateSend                       // receives the snapshot, or loads it
	stateOnline                     // receives the stream
)

// String returns the word that INFO has for the state.
func (s replicaState) String() string {
	switch s {
	case stateWait:
		return "wait_bgsave"
	case stateSend:
		return "send_bulk"
	}
	return "online"
}

// replicaConn is the connection to a replica of this node. One goroutine writes to it, another one
// reads its acknowledgements.
type replicaConn struct {
	r        *Replication
	conn     net.Conn
	hs       handshake
	dialect  dialect
	ip       string
	id       uint64 // as in CLIENT LIST
	born     int64  // clock.Mono
	acks     bool   // the replica acknowledges: it has sent PSYNC, not SYNC
	cancel   context.CancelFunc
	firstAck chan struct{} // closed by the first acknowledgement

	// Guarded by r.mu.
	state     replicaState
	ackOffset int64
	// lastAck is the offset in the newest REPLCONF ACK, and durable says that it came without ackVolatile.
	// ackOffset is also set by a sync, which says nothing of the replica's disk.
	lastAck int64
	durable bool
	// syncedOffset is how much of the stream the replica's append-only file has on disk; -1: it has
	// no such file.
	syncedOffset int64
	ackAt        int64 // clock.Mono of the last message
	softSince    int64 // clock.Mono since when it is over the soft limit; 0: it is not
	reader       *effects.Reader
	closed       bool

	firstAckOnce sync.Once
}

// errNoPartial is returned when a partial resync is not possible.
var errNoPartial = errors.New("replication: the log does not have the wanted part of the stream")

// psync is PSYNC and SYNC. The server hands the connection over, and a replicaConn serves it.
func (r *Replication) psync(c *command.Ctx) error {
	if c.Client == nil {
		return resp.NewError("ERR PSYNC is for connections")
	}
	req := psyncRequest{next: -1, sync: len(c.Args) == 1} // SYNC
	if !req.sync {
		v, err := strconv.ParseInt(string(c.Args[2]), 10, 64)
		if err != nil {
			return resp.ErrNotInteger
		}
		req.id, req.next = ID(c.Args[1]), v
		req.failover = len(c.Args) > 3 && command.Is(c.Args[3], "failover")
	}
	client := c.Client.ClientID()
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := r.mayServeLocked(req); err != nil {
		return err
	}
	hs := handshake{}
	if h := r.mu.handshakes[client]; h != nil {
		hs = *h
		delete(r.mu.handshakes, client)
	}
	hs.user = c.Client.User().Name()
	c.Client.Hijack(func(conn net.Conn, unread []byte) { r.serveReplica(conn, unread, client, hs, req) })
	return nil
}

// psyncRequest is the request of a replica: PSYNC id next [FAILOVER], or SYNC.
type psyncRequest struct {
	id       ID
	next     int64 // the first byte of the stream that it needs, counted from 1; -1: everything
	sync     bool  // SYNC instead of PSYNC
	failover bool  // this node must become a primary first
}

// mayServeLocked returns an error if no replica can be served now. Source of the texts: Redis 7.2,
// replication.c, syncCommand. REQUIRES: r.mu held.
func (r *Replication) mayServeLocked(req psyncRequest) error {
	switch {
	case req.failover && r.o.Cluster:
		return errFailoverCluster
	case req.failover && !r.isReplica.Load():
		return resp.NewError("ERR PSYNC FAILOVER can't be sent to a master.")
	case req.failover && req.id != r.mu.data.history.id:
		return resp.NewError("ERR PSYNC FAILOVER replid must match my replid.")
	case req.failover:
		return nil
	case r.mu.failover != nil:
		return resp.NewError("NOMASTERLINK Can't SYNC while failing over")
	case r.o.Cluster && r.mu.data.recovered:
		return resp.NewError("NOMASTERLINK Can't SYNC while this node has no role yet")
	case r.isReplica.Load() && !r.linkUp.Load():
		return resp.NewError("NOMASTERLINK Can't SYNC while not connected with my master")
	}
	return nil
}

// serveReplica serves a replica until its connection ends.
func (r *Replication) serveReplica(conn net.Conn, unread []byte, client uint64, hs handshake, req psyncRequest) {
	if req.failover {
		if err := r.takeOver(); err != nil {
			r.log.Warn("not promoted for PSYNC FAILOVER", zap.Error(err))
			_ = conn.Close()
			return
		}
	}
	ctx, cancel := context.WithCancel(r.ctx)
	defer cancel()
	rc := &replicaConn{r: r, conn: conn, hs: hs, dialect: hs.dialect(req.sync), ip: hs.ip, id: client, born: r.mono(), acks: !req.sync, cancel: cancel, firstAck: make(chan struct{}), ackAt: r.mono(), syncedOffset: -1}
	if rc.ip == "" {
		if host, _, err := net.SplitHostPort(conn.RemoteAddr().String()); err == nil {
			rc.ip = host
		}
	}
	r.mu.Lock()
	if r.mu.closed {
		r.mu.Unlock()
		_ = conn.Close()
		return
	}
	if rc.dialect == dialectLegacy {
		r.legacy.attached.Store(true)
	}
	r.mu.replicas = append(r.mu.replicas, rc)
	r.mu.noReplicasSince = 0
	r.wg.Add(1)
	r.mu.Unlock()
	defer r.wg.Done()

	read := make(chan struct{})
	go func() {
		defer close(read)
		rc.readAcks(unread)
		rc.close("link closed by the replica")
	}()
	log := r.log.With(zap.String("addr", conn.RemoteAddr().String()), zap.String("node", hs.node))
	err := rc.serve(ctx, req)
	rc.close(fmt.Sprint(err))
	r.mu.Lock()
	reader := rc.reader
	r.mu.Unlock()
	if reader != nil {
		reader.Close()
	}
	<-read
	log.Info("replica disconnected", zap.Error(err))
}

// close removes the replica and closes its connection. Any goroutine may call it.
func (rc *replicaConn) close(why string) {
	rc.r.mu.Lock()
	defer rc.r.mu.Unlock()
	rc.closeLocked(why)
}

func (rc *replicaConn) closeLocked(why string) {
	if rc.closed {
		return
	}
	rc.closed = true
	r := rc.r
	r.mu.replicas = slices.DeleteFunc(r.mu.replicas, func(o *replicaConn) bool { return o == rc })
	r.countGoodLocked()
	if len(r.mu.replicas) == 0 {
		r.mu.noReplicasSince = r.mono()
	}
	if rc.reader != nil {
		rc.reader.Stop() // bytes that are being sent stay valid
	}
	rc.cancel()
	_ = rc.conn.Close() // the connection is given up either way
	r.log.Info("dropping replica", zap.String("addr", rc.conn.RemoteAddr().String()), zap.String("reason", why))
}

// dropReplicas closes the connections of all replicas.
func (r *Replication) dropReplicas(why string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.dropReplicasLocked(why)
}

func (r *Replication) dropReplicasLocked(why string) {
	for _, rc := range slices.Clone(r.mu.replicas) {
		rc.closeLocked(why)
	}
}

// serve brings the replica in sync and sends it the stream.
func (rc *replicaConn) serve(ctx context.Context, req psyncRequest) error {
	err := rc.partialSync(req.id, req.next)
	if errors.Is(err, errNoPartial) {
		if req.next >= 0 && !req.sync {
			rc.r.stats.SyncPartialErr.Add(1)
		}
		err = rc.fullSync(ctx, req.sync)
	}
	if err != nil {
		return err
	}
	return newStreamWriter(rc).run(ctx)
}

// partialSync answers +CONTINUE if the replica has a history of this node and the log still has the
// stream from next on (counted from 1).
func (rc *replicaConn) partialSync(id ID, next int64) error {
	r := rc.r
	limit := r.settings().hardLimit()
	r.mu.Lock()
	if rc.closed {
		r.mu.Unlock()
		return net.ErrClosed
	}
	if next <= 0 || rc.dialect == dialectLegacy && next-1 < r.mu.legacyFrom || !r.mu.data.history.holds(id, next) || r.mu.data.dirty || !r.o.Log.Backlog().On {
		lost := r.mu.data.history.ahead(id, next)
		r.mu.Unlock()
		if lost > 0 { // it was the primary, and was cut off or died
			r.log.Warn("a replica has writes that this primary never got; they are lost", zap.String("node", rc.hs.node), zap.Int64("bytes", lost))
		}
		return errNoPartial
	}
	reader, err := r.o.Log.NewReader(next-1, limit)
	if err != nil {
		r.mu.Unlock()
		return errNoPartial
	}
	rc.reader = reader
	rc.state = stateOnline
	rc.ackOffset, rc.ackAt = next-1, r.mono()
	r.countGoodLocked()
	line := "+CONTINUE\r\n"
	if rc.hs.psync2 {
		line = "+CONTINUE " + string(r.mu.data.history.id) + "\r\n"
	}
	if !r.isReplica.Load() {
		r.writeIdentityLocked()
	}
	r.mu.Unlock()
	r.stats.SyncPartialOK.Add(1)
	return rc.write([]byte(line))
}

// write sends b, and fails if the replica takes nothing for the timeout. It leaves no deadline set:
// that would end the stream, which Deliver writes without one. Without bytes it sends what a TLS
// connection has accepted before.
func (rc *replicaConn) write(b []byte) error {
	timeout := rc.r.settings().Timeout
	for more := true; more; more = len(b) > 0 {
		// Each piece has its own deadline, so a slow replica is not dropped while it makes
		// progress.
		piece := b[:min(len(b), 256<<10)]
		if err := rc.conn.SetWriteDeadline(time.Now().Add(timeout)); err != nil {
			return err
		}
		n, err := rc.conn.Write(piece)
		rc.r.stats.OutBytes.Add(int64(n))
		if err != nil {
			return err
		}
		b = b[n:]
	}
	return rc.conn.SetWriteDeadline(time.Time{})
}

// maxAckBytes bounds the buffered input of a replica, since REPLCONF ACK is short.
const maxAckBytes = 64 << 10

// readAcks reads from the connection until it ends: REPLCONF ACK, and newlines, which a replica
// sends as keepalives while it loads.
func (rc *replicaConn) readAcks(unread []byte) {
	parser := resp.Parser{MaxBulk: maxAckBytes}
	buf := append(make([]byte, 0, max(4096, len(unread))), unread...)
	for {
		for {
			args, n, perr := parser.Next(buf)
			if perr != nil || n == 0 && len(buf) > maxAckBytes {
				return
			}
			if n == 0 {
				break
			}
			rc.handleAck(args)
			buf = append(buf[:0], buf[n:]...)
		}
		if len(buf) == cap(buf) {
			buf = append(make([]byte, 0, 2*cap(buf)), buf...)
		}
		n, err := rc.conn.Read(buf[len(buf):cap(buf)])
		if err != nil {
			return
		}
		buf = buf[:len(buf)+n]
	}
}

// handleAck handles REPLCONF ACK offset [FACK offset], or an empty line.
func (rc *replicaConn) handleAck(args [][]byte) {
	r := rc.r
	r.mu.Lock()
	defer r.mu.Unlock()
	rc.ackAt = r.mono()
	if len(args) < 3 || !command.Is(args[0], "replconf") || !command.Is(args[1], "ack") {
		return
	}
	offset, err := strconv.ParseInt(string(args[2]), 10, 64)
	if err != nil || offset < 0 {
		return
	}
	rc.ackOffset = max(rc.ackOffset, offset)
	rc.lastAck, rc.durable = max(rc.lastAck, offset), len(args) < 4 || string(args[3]) != ackVolatile
	if len(args) > 4 && command.Is(args[3], "fack") {
		if synced, err := strconv.ParseInt(string(args[4]), 10, 64); err == nil {
			rc.syncedOffset = max(rc.syncedOffset, synced)
		}
	}
	rc.firstAckOnce.Do(func() { close(rc.firstAck) })
	r.wakeMetLocked()
	r.wakeFailoverLocked()
	r.o.InSync.acked()
}
