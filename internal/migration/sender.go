package migration

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/disk"
	"github.com/redwingdb/redwing/internal/effects"
	"github.com/redwingdb/redwing/internal/engine"
	"github.com/redwingdb/redwing/internal/resp"
	"github.com/redwingdb/redwing/internal/slots"
)

// Bounds of the stream of one connection.
const (
	// frameBytes is when a Data frame is full. One request may exceed it.
	frameBytes = 64 << 10
	// putBytes is when a PUT is full. The target locks its shard while it loads the
	// records.
	putBytes = 16 << 10
	// windowBytes bounds the bytes that are sent but not yet applied by the target.
	windowBytes = 8 << 20
	// readerBytes bounds the effects that wait to be sent, and the snapshot's spill file.
	// If they grow beyond it the attempt fails. Back-pressure starts far below
	// (writeWindow).
	readerBytes = 256 << 20
)

// senderCommand is a command of the machine to the sender.
type senderCommand struct {
	kind  senderCommandKind
	hold  uint64
	until int64 // clock.Mono at which the sender gives up
}

type senderCommandKind uint8

const (
	senderDrain senderCommandKind = iota // wait until writers are off the shards, send everything, then the fence
	senderSeal                           // wait until all commands are off the shards and their replies are confirmed
	senderReady                          // send Ready; nothing follows it
)

// sender sends the snapshot and the effects of one connection. One goroutine owns it.
type sender struct {
	conn     *sourceConn
	peer     *peerConn
	stage    []byte // the target's name for the stage
	reader   *effects.SlotReader
	out      resp.Writer // the frame being filled, with room for its header
	rec      resp.Writer // the records of the PUT being filled
	recs     int
	db       int        // of rec
	slot     slots.Slot // of rec
	selected int        // the database of the last request
	records  recordEncoder
	digits   []byte
	block    effects.Block
	parser   resp.Parser
	copyRate copyRate
	drain    uint64 // number of the hold whose fence follows once everything is sent; 0: none
}

// send sends the snapshot and then the effects, until Ready.
func (c *sourceConn) send() error {
	s := &sender{conn: c, peer: c.peer.Load(), stage: c.stage, parser: resp.Parser{MaxBulk: -1}, records: newRecordEncoder(c.s.m.o.Keyspace)}
	s.startFrame()
	if err := s.sendSnapshot(); err != nil {
		return fmt.Errorf("snapshot: %w", err)
	}
	defer s.reader.Close()
	if !c.persist {
		c.copied()
		return s.sendEffects()
	}
	c.s.progress.set(func(st *Status) { st.Phase = PhasePersist })
	if err := s.peer.send(frameCopied, nil); err != nil {
		return err
	}
	return s.sendEffects()
}

// sendSnapshot takes a snapshot and sends it. Effects are kept from the snapshot point on.
func (s *sender) sendSnapshot() error {
	o := &s.conn.s.m.o
	set := s.conn.s.move.slots
	spill, err := disk.Unlinked(o.Dir())
	if err != nil {
		return err
	}
	defer spill.Close()
	snap, err := o.Keyspace.Snapshot(engine.SnapshotOptions{
		Slots: &set,
		DB:    -1,
		Spill: spill, SpillBytes: readerBytes,
		AtPoint: func() { s.reader = o.Log.NewSlotReader(&set, readerBytes) },
	})
	if err != nil {
		return err
	}
	defer snap.Close()
	s.conn.window.reader.Store(s.reader)
	err = s.sendBatches(snap)
	if err != nil {
		s.reader.Close()
	}
	return err
}

func (s *sender) sendBatches(snap *engine.Snapshot) error {
	var batch engine.Batch
	s.copyRate = copyRate{on: true, began: clock.Mono(), sent: s.conn.window.sent.Load()}
	defer func() { s.copyRate.on = false }()
	for {
		if err := s.conn.ctx.Err(); err != nil {
			return err
		}
		err := snap.Next(&batch)
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return err
		}
		if err := batch.Each(s.put); err != nil {
			return err
		}
	}
	s.endPut()
	return s.flush()
}

// put adds the records of an entry to the current PUT.
func (s *sender) put(e engine.Entry) error {
	err := s.records.each(&e, func(meta, value []byte) error { return s.record(&e, meta, value) })
	if err == nil {
		s.conn.s.progress.keysDone.Add(1)
	}
	return err
}

func (s *sender) record(e *engine.Entry, meta, value []byte) error {
	if s.recs > 0 && (e.Slot != s.slot || e.DB != s.db || len(s.rec.Buf)+len(value) > putBytes) {
		s.endPut()
		if len(s.out.Buf) >= frameBytes {
			if err := s.flush(); err != nil {
				return err
			}
		}
	}
	s.db, s.slot = e.DB, e.Slot
	s.recs++
	s.rec.Bulk(e.Key)
	s.rec.Bulk(meta)
	s.rec.Bulk(value)
	return nil
}

// endPut moves the PUT into the frame.
func (s *sender) endPut() {
	if s.recs == 0 {
		return
	}
	s.beginRequest(4+3*s.recs, subPut, s.db, s.slot)
	s.out.Buf = append(s.out.Buf, s.rec.Buf...)
	s.recs = 0
	if s.rec.Buf = s.rec.Buf[:0]; cap(s.rec.Buf) > 1<<20 {
		s.rec.Buf = nil
	}
}

// beginRequest begins a request of n arguments of the group RW.STAGE on a slot of database db.
func (s *sender) beginRequest(n int, word []byte, db int, slot slots.Slot) {
	if db != s.selected {
		s.selected = db
		s.digits = strconv.AppendInt(s.digits[:0], int64(db), 10)
		s.out.Array(2)
		s.out.Bulk(cmdSelect)
		s.out.Bulk(s.digits)
	}
	s.out.Array(n)
	s.out.Bulk(cmdStage)
	s.out.Bulk(word)
	s.out.Bulk(s.stage)
	s.digits = strconv.AppendUint(s.digits[:0], uint64(slot), 10)
	s.out.Bulk(s.digits)
}

func (s *sender) startFrame() {
	if cap(s.out.Buf) > 1<<20 {
		s.out.Buf = nil
	}
	s.out.Buf = append(s.out.Buf[:0], make([]byte, frameHeaderLen)...)
}

// flush sends the frame. If windowBytes are on their way, it waits for an acknowledgement.
func (s *sender) flush() error {
	n := int64(len(s.out.Buf) - frameHeaderLen)
	if n == 0 {
		return nil
	}
	if n > maxFrameBytes {
		return fmt.Errorf("%d bytes in one frame: %w", n, errFrame)
	}
	for s.conn.window.sent.Load()-s.conn.window.acked.Load() > windowBytes {
		select {
		case <-s.conn.wake:
		case <-s.conn.ctx.Done():
			return s.conn.ctx.Err()
		}
	}
	finishFrame(s.out.Buf, frameData)
	s.conn.window.sent.Add(n)
	s.conn.s.progress.bytes.Add(n)
	err := s.peer.sendFinished(s.out.Buf)
	s.startFrame()
	if err != nil || !s.copyRate.on {
		return err
	}
	return s.limitRate()
}

// copyRate is when the snapshot's transfer began, and how much was sent before.
type copyRate struct {
	on          bool
	began, sent int64
}

// limitRate waits until the transfer of the snapshot is within the rate limit.
func (s *sender) limitRate() error {
	rate := s.conn.s.m.o.RateBytes()
	if rate <= 0 {
		return nil
	}
	early := time.Duration(float64(s.conn.window.sent.Load()-s.copyRate.sent)/float64(rate)*float64(time.Second)) - time.Duration(clock.Mono()-s.copyRate.began)
	if early < time.Millisecond {
		return nil
	}
	return clock.Sleep(s.conn.ctx, min(early, time.Second))
}

// sendEffects sends effects as they come and executes commands.
func (s *sender) sendEffects() error {
	for {
		if len(s.conn.cmds) > 0 {
			if last, err := s.execute(<-s.conn.cmds); last || err != nil {
				return err
			}
		}
		if _, err := s.reader.TryNext(&s.block); err != nil {
			return fmt.Errorf("effects: %w", err)
		}
		if !s.block.Empty() {
			if err := s.addEffects(); err != nil {
				return err
			}
			if len(s.out.Buf) >= frameBytes {
				if err := s.flush(); err != nil {
					return err
				}
			}
			continue
		}
		if err := s.flush(); err != nil {
			return err
		}
		if s.drain != 0 {
			if err := s.peer.sendCount(frameFence, s.drain); err != nil {
				return err
			}
			s.drain = 0
		}
		select {
		case <-s.reader.Wake():
		case c := <-s.conn.cmds:
			if last, err := s.execute(c); last || err != nil {
				return err
			}
		case <-s.conn.ctx.Done():
			return nil
		}
	}
}

// execute executes a command. last is true after the last one.
func (s *sender) execute(c senderCommand) (last bool, err error) {
	switch c.kind {
	case senderDrain:
		if s.barrier(c.until) {
			s.drain = c.hold
		}
	case senderSeal:
		if s.barrier(c.until) && s.waitConfirmed(c.until) {
			s.conn.post(SourceSealed, c.hold)
		}
	case senderReady:
		return true, s.peer.sendCount(frameReady, uint64(s.conn.window.sent.Load()))
	}
	return false, nil
}

// waitConfirmed waits until no reply about the slots waits for its confirmation: from Ready
// on the target may own them. It gives up at until.
func (s *sender) waitConfirmed(until int64) bool {
	ctx, cancel := context.WithTimeout(s.conn.ctx, max(0, time.Duration(until-clock.Mono())))
	defer cancel()
	return s.conn.s.m.o.WaitConfirmed(ctx) == nil
}

// barrier locks and unlocks every data shard of the slots. After that, no command that was
// admitted before the hold is still running. It gives up at until, since a slow command may
// own a shard for long.
func (s *sender) barrier(until int64) bool {
	ks := s.conn.s.m.o.Keyspace
	wake := make(chan struct{}, 1)
	w := &engine.Waiter{Wake: func() {
		select {
		case wake <- struct{}{}:
		default:
		}
	}}
	timer := time.NewTimer(max(0, time.Duration(until-clock.Mono())))
	defer timer.Stop()
	mask := shardMask(ks, &s.conn.s.move.slots)
	for i := range ks.NumShards() {
		one := engine.ShardMask(1) << i
		if mask&one == 0 {
			continue
		}
		for !ks.TryLock(one, w) {
			select {
			case <-wake:
			case <-timer.C:
				return false
			case <-s.conn.ctx.Done():
				return false
			}
		}
		ks.Unlock(one)
	}
	return clock.Mono() < until
}

// addEffects adds a block of effects to the frame, with one RUN for each group of
// successive entries of one slot and database. A transaction over several slots is split by
// this. No client can see that, since one entry of the log attaches all slots.
func (s *sender) addEffects() error {
	entries := s.block.Entries
	for i := 0; i < len(entries); {
		e := &entries[i]
		if e.Keyless {
			if err := s.addKeyless(e.DB, s.block.Buf[e.Start:e.End]); err != nil {
				return err
			}
			i++
			continue
		}
		j := i + 1
		for j < len(entries) && !entries[j].Keyless && entries[j].Slot == e.Slot && entries[j].DB == e.DB {
			j++
		}
		s.beginRequest(5, subRun, e.DB, e.Slot)
		s.out.Bulk(s.block.Buf[e.Start:entries[j-1].End])
		i = j
	}
	return nil
}

// addKeyless adds an effect on database db that belongs to no slot. A flush of the keyspace
// also flushes the stage. Effects that change no keys are dropped: each shard has its own functions.
func (s *sender) addKeyless(db int, request []byte) error {
	args, n, bad := s.parser.Next(request)
	if bad != nil || n != len(request) || len(args) == 0 {
		s.parser = resp.Parser{MaxBulk: -1}
		return fmt.Errorf("effect without a slot: %w", errFrame)
	}
	switch name := strings.ToLower(string(args[0])); name {
	case "flushall":
		s.out.Buf = resp.AppendCommand(s.out.Buf, cmdStage, subFlush, s.stage)
	case "flushdb":
		s.out.Buf = resp.AppendCommand(s.out.Buf, cmdStage, subFlush, s.stage, strconv.AppendInt(nil, int64(db), 10))
	case "publish", "spublish", "function":
	default:
		return fmt.Errorf("%s touches every slot and cannot follow a slot move", name)
	}
	return nil
}
