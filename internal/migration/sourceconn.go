package migration

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/topology"
)

// sourceConn is the work of one connection. It has three goroutines: connect, which also
// receives the target's frames, send and throttleWriters.
type sourceConn struct {
	s       *source
	id      uint64
	tag     Tag
	stage   []byte // from Accept; set before SourceAccepted is posted
	persist bool   // begin.Persist; set before SourceAccepted is posted
	ctx     context.Context
	cancel  context.CancelFunc
	wg      sync.WaitGroup
	cmds    chan senderCommand
	hasSem  bool // holds a token of Mover.sourceSem; owned by connect until wg is done

	peer   atomic.Pointer[peerConn]
	window *writeWindow
	wake   chan struct{} // receives after an acknowledgement
}

func newSourceConn(s *source, ctx context.Context, id uint64, tag Tag) *sourceConn {
	c := &sourceConn{s: s, id: id, tag: tag, cmds: make(chan senderCommand, 16), wake: make(chan struct{}, 1), window: newWriteWindow()}
	c.ctx, c.cancel = context.WithCancel(ctx)
	return c
}

func (c *sourceConn) start(f func() error) {
	c.wg.Add(1)
	go func() {
		defer c.wg.Done()
		if err := f(); err != nil && c.ctx.Err() == nil {
			c.s.progress.fail(err)
			c.s.m.log.Info("slot move interrupted", zap.String("job", c.s.move.job), zap.Uint64("attempt", c.tag.Attempt), zap.Error(err))
			c.post(SourceLost, 0)
		}
	}()
}

// close ends the goroutines and waits for them.
func (c *sourceConn) close() {
	c.cancel()
	if l := c.peer.Load(); l != nil {
		l.conn.Close()
	}
	c.wg.Wait()
	if c.hasSem {
		<-c.s.m.sourceSem
	}
}

// acquireSem waits for a token of Mover.sourceSem. The target was not asked yet, so it does
// not time out in this time.
func (c *sourceConn) acquireSem() error {
	tick := time.NewTicker(pingEvery)
	defer tick.Stop()
	for {
		select {
		case c.s.m.sourceSem <- struct{}{}:
			c.hasSem = true
			c.post(SourceHeard, 0)
			return nil
		case <-tick.C:
			c.post(SourceHeard, 0)
		case <-c.ctx.Done():
			return c.ctx.Err()
		}
	}
}

func (c *sourceConn) post(kind SourceEventKind, hold uint64) {
	select {
	case c.s.events <- holdEvent{SourceEvent{Kind: kind, Conn: c.id}, hold}:
	case <-c.ctx.Done():
	}
}

// command sends a command to the sender. It never blocks: the machine sends few commands
// for each answer.
func (c *sourceConn) command(cmd senderCommand) {
	select {
	case c.cmds <- cmd:
	default:
		c.cancel() // impossible: the connection then times out
	}
}

// connect opens the connection, sends Begin and then receives the target's frames.
func (c *sourceConn) connect() error {
	if err := c.acquireSem(); err != nil {
		return err
	}
	o := &c.s.m.o
	v := o.Topology.View()
	shard := v.ShardByID(c.s.move.target)
	if shard == nil {
		return fmt.Errorf("target %s: %w", c.s.move.target, topology.ErrUnknownShard)
	}
	peer := shard.Primary
	c.s.progress.set(func(st *Status) { st.Peer = peer })
	ctx, cancel := context.WithTimeout(c.ctx, o.NodeTimeout())
	conn, err := o.Dial(ctx, peer)
	cancel()
	if err != nil {
		return fmt.Errorf("dial %s: %w", peer, err)
	}
	l := newPeerConn(conn, o.NodeTimeout())
	c.peer.Store(l)
	if c.ctx.Err() != nil {
		conn.Close() // close may have run before the Store
		return nil
	}
	keys, databases := int64(0), 1
	for db := range o.Keyspace.Databases() {
		before := keys
		for slot := range c.s.move.slots.Each() {
			keys += int64(o.Keyspace.SlotLen(db, slot))
		}
		if keys > before {
			databases = db + 1
		}
	}
	c.s.progress.keysTotal.Store(keys)
	c.s.progress.keysDone.Store(0)
	c.persist = v.AtLeast(topology.Version2)
	payload, err := json.Marshal(begin{
		Version: wireVersion, Job: c.tag.Job, Attempt: c.tag.Attempt,
		SourceTerm: c.tag.SourceTerm, TargetTerm: c.tag.TargetTerm,
		Source: c.s.move.source, Target: c.s.move.target, Index: v.Index, Keys: keys, Databases: databases,
		Bytes:   int64(float64(o.Keyspace.UsedMemory()) * float64(keys) / float64(max(1, o.Keyspace.Keys()+o.Keyspace.Staged()))),
		Persist: c.persist,
	})
	if err != nil {
		return err
	}
	if err := l.send(frameBegin, payload); err != nil {
		return err
	}
	return c.receive(l)
}

// receive turns the target's frames into events.
func (c *sourceConn) receive(l *peerConn) error {
	for {
		kind, payload, err := l.in.next()
		if err != nil {
			return fmt.Errorf("target gone: %w", err)
		}
		switch kind {
		case frameAccept:
			if len(payload) == 0 || len(payload) > maxStageName || c.stage != nil {
				return fmt.Errorf("accept of %d bytes: %w", len(payload), errFrame)
			}
			c.stage = append([]byte(nil), payload...)
			c.start(func() error { return keepAlive(c.ctx, l) })
			c.s.progress.set(func(st *Status) { st.Message = "" }) // of an earlier refusal
			c.post(SourceAccepted, 0)
		case frameRefuse:
			return fmt.Errorf("%s: %w", payload, errRefused)
		case frameAck:
			n, err := parseCount(payload)
			if err != nil {
				return err
			}
			c.window.acked.Store(int64(n))
			c.wakeWriters()
			c.s.progress.acked.Store(clock.WallMillis())
			select {
			case c.wake <- struct{}{}:
			default:
			}
			c.post(SourceHeard, 0)
		case frameFenced:
			hold, err := parseCount(payload)
			if err != nil {
				return err
			}
			c.post(SourceFenced, hold)
		case framePersisted:
			c.copied()
		case frameServing:
			c.post(SourceServing, 0)
			return nil // the target sends nothing after this
		case framePing:
			c.post(SourceHeard, 0)
		default:
			return fmt.Errorf("kind %d from a target: %w", kind, errFrame)
		}
	}
}

// copied begins the catch-up that ends in a hold.
func (c *sourceConn) copied() {
	c.window.copied.Store(true)
	c.post(SourceCopied, 0)
}

// throttleWriters limits how far writers are ahead of the target, and reports when a hold
// is worth trying.
func (c *sourceConn) throttleWriters() error {
	holds := c.s.m.o.Holds
	holds.setThrottle(c.throttleName(), &c.s.move.slots, c.window.full)
	defer holds.setThrottle(c.throttleName(), nil, nil)
	for {
		caughtUp := c.window.update(clock.Mono())
		c.s.progress.lag.Store(c.window.lag())
		if caughtUp {
			c.post(SourceCaughtUp, 0)
		}
		c.wakeWriters()
		if err := clock.Sleep(c.ctx, windowInterval); err != nil {
			return nil
		}
	}
}

// wakeWriters wakes throttled writers if the window has room.
func (c *sourceConn) wakeWriters() {
	if !c.window.full() {
		c.s.m.o.Holds.wakeThrottled(c.throttleName())
	}
}

func (c *sourceConn) throttleName() string { return fmt.Sprintf("throttle %s %d", c.s.move.job, c.id) }

// errRefused is returned if the target has refused the attempt.
var errRefused = errors.New("migration: refused by the target")

// maxStageName bounds the length of a stage's name.
const maxStageName = 64
