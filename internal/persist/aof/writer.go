package aof

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/effects"
	"github.com/redwingdb/redwing/internal/resp"
)

const (
	// flushBytes is when buf is written. checkBytes bounds the distance of two checksum
	// lines.
	flushBytes = 256 << 10
	checkBytes = 256 << 10
	// minDelay is how long the goroutine lets effects collect before it writes them, if no
	// client waits for it. Waking up costs more than the write. The delay doubles up to
	// maxDelay as long as callers of Commit write the log themselves.
	minDelay = time.Millisecond
	maxDelay = 16 * time.Millisecond
	// syncInterval is the period of everysec. An fsync of delayedSync or more is counted as
	// delayed.
	syncInterval = time.Second
	delayedSync  = 2 * time.Second
	// maxPing bounds a PING that may carry an identity.
	maxPing = 4 << 10
)

// writer copies the effect log to an increment. Its own goroutine does that, or a caller of
// AOF.Commit. The lock admits one of them at a time.
type writer struct {
	a    *AOF
	wake chan struct{} // capacity 1
	done chan struct{} // closed when the goroutine has ended

	lock           *writeLock    // guards all fields, unless stated otherwise
	requested      atomic.Bool   // a caller of Commit found the lock taken
	writtenInPlace atomic.Bool   // a caller of Commit has written since the goroutine woke up
	fastSync       atomic.Bool   // an fsync is faster than waking the goroutine; set with the lock held
	ended          bool          // nothing is written any more
	delay          time.Duration // owned by the goroutine

	reader *effects.Reader
	file   *appendFile

	at       int64 // log offset after the last byte taken
	blockAt  int64 // log offset after the last whole block taken
	split    requestSplitter
	handled  bool // handleKind has handled the current request
	skip     bool // the current request is not written
	from     int  // start of the current request in file.buf
	inTx     bool
	db       int // selected by the stream, -1: unknown
	identity string

	group       groupCommit
	timestampAt int64 // Unix seconds of the last #TS: line
	checkedAt   int64 // position of the last checksum line
	syncedAt    int64 // clock.Mono of the last fsync
	policy      Policy

	mu struct { // guarded by AOF.mu
		provisional bool // the base is not complete, so nothing counts as synced
		stopping    bool
		until       int64 // log offset at which to stop
		why         error // reason of the end
	}
}

func newWriter(a *AOF, file *appendFile, reader *effects.Reader, at int64, s Stream) *writer {
	w := &writer{
		a: a, reader: reader, file: file, at: at, blockAt: at, db: s.DB, identity: s.Identity,
		wake: make(chan struct{}, 1), done: make(chan struct{}), lock: newWriteLock(), delay: minDelay,
	}
	w.syncedAt = a.o.Clock.Mono()
	w.policy = a.o.Policy()
	return w
}

// wakeUp wakes the goroutine.
func (w *writer) wakeUp() {
	select {
	case w.wake <- struct{}{}:
	default:
	}
}

// run writes the log until the writer ends.
func (w *writer) run() {
	defer close(w.done)
	for {
		w.lock.Lock()
		more := w.writeLog(true)
		over, due := w.ended, w.syncDue()
		w.lock.Unlock()
		switch {
		case over:
			return
		case !more && !w.requested.Swap(false):
			w.wait(due)
		}
	}
}

// writeInPlace writes the log up to end instead of the goroutine. If another one holds the
// lock, it waits for that write, but not for an fsync; then the goroutine does the rest.
// With always it does not wait at all, since the replies wait for the fsync.
func (w *writer) writeInPlace(end int64, always bool) {
	switch {
	case always:
		w.requested.Store(true)
		if !w.lock.TryLock() {
			return // the holder sees the request
		}
		w.requested.Store(false)
	case !w.lock.TryLock() && !w.lock.LockUnlessLong():
		w.wakeUp()
		return
	}
	more := false
	if w.a.written.Load() < end {
		if more = w.longWorkDue(); !more {
			w.writtenInPlace.Store(true)
			more = w.writeLog(false)
		}
	}
	more = more || w.ended
	w.lock.Unlock()
	if more || w.requested.Load() {
		w.wakeUp()
	}
}

// longWorkDue reports whether the writer must start a new increment or stop. Both take
// long.
func (w *writer) longWorkDue() bool {
	w.a.mu.Lock()
	defer w.a.mu.Unlock()
	return w.a.mu.rotation != nil || w.mu.stopping
}

// writeLog writes what the log has, and syncs the file if that is due. own is true for the
// writer's goroutine. more is true if the log may have more. REQUIRES: the lock is held.
func (w *writer) writeLog(own bool) (more bool) {
	for !w.ended {
		b, t, stop, err := w.poll()
		if err != nil {
			w.ended = true
			w.dropped(err)
			return false
		}
		if err = w.takeAndRotate(b, t); err == nil {
			if len(b) > 0 && len(w.file.buf) < flushBytes && !stop {
				continue // collect more first
			}
			if own && !stop && w.waitForGroup() {
				continue
			}
			err = w.flushAndSync(own, stop)
		}
		switch {
		case err != nil:
			w.ended = true
			w.fail(err)
		case stop:
			w.ended = true
			w.closeFile()
		default:
			return len(b) > 0
		}
	}
	return false
}

// poll returns the next bytes of the log, if any, and the current rotation. The offset of a
// rotation that is requested later is after these bytes.
func (w *writer) poll() (b []byte, t *rotation, stop bool, err error) {
	a := w.a
	a.mu.Lock()
	defer a.mu.Unlock()
	if b, err = w.reader.TryNext(); err != nil {
		return nil, nil, false, err
	}
	stop = w.mu.stopping && w.at+int64(len(b)) >= w.mu.until
	return b, a.mu.rotation, stop, nil
}

// takeAndRotate takes b and starts a new increment at the offset of t.
func (w *writer) takeAndRotate(b []byte, t *rotation) error {
	if t != nil && w.at+int64(len(b)) >= t.offset {
		n := t.offset - w.at
		if err := w.take(b[:n]); err != nil {
			return err
		}
		if err := w.rotate(t); err != nil {
			return err
		}
		b = b[n:]
	}
	return w.take(b)
}

// take copies the requests of b to the file, except those that do not belong there.
func (w *writer) take(b []byte) error {
	f := w.file
	if len(b) > 0 && !w.split.inRequest() && !w.inTx {
		w.addTimestamp()
	}
	for len(b) > 0 {
		if !w.split.inRequest() {
			w.from, w.handled, w.skip = len(f.buf), false, false
		}
		n, whole, err := w.split.next(b)
		if err != nil {
			return fmt.Errorf("at offset %d: %w", w.at, err)
		}
		if !w.skip {
			f.buf = append(f.buf, b[:n]...)
		}
		w.at += int64(n)
		b = b[n:]
		if err := w.handleKind(); err != nil {
			return err
		}
		if whole {
			w.endRequest()
		}
		if len(f.buf) >= flushBytes && (whole || w.split.kind == kindEffect) {
			if err := f.flush(); err != nil {
				return err
			}
			w.from = 0
		}
	}
	return nil
}

// handleKind handles the kind of the current request once it is known.
func (w *writer) handleKind() error {
	if w.handled || w.split.kind == kindUnknown {
		return nil
	}
	w.handled = true
	f := w.file
	switch w.split.kind {
	case kindSkip:
		f.buf, w.skip = f.buf[:w.from], true
	case kindEffect, kindMulti:
		if f.selected {
			return nil
		}
		// The stream of a replica does not select its database again for a new file.
		if w.db < 0 {
			return fmt.Errorf("at offset %d: an effect before any SELECT: %w", w.at, errStream)
		}
		f.selectDB(w.from, w.db)
	}
	return nil
}

// endRequest is called after the last byte of a request.
func (w *writer) endRequest() {
	f := w.file
	kept := true
	switch w.split.kind {
	case kindSelect:
		if args := w.requestArgs(); len(args) == 2 {
			if db, err := strconv.Atoi(string(args[1])); err == nil {
				w.db, f.selected = db, true
			}
		}
	case kindMulti:
		w.inTx = true
	case kindExec:
		w.inTx = false
	case kindPing:
		identity := ""
		if args := w.requestArgs(); len(args) == 2 {
			identity = string(args[1])
		}
		f.buf, kept = f.buf[:w.from], false
		if identity != "" && identity != w.identity && !w.inTx {
			w.identity = identity
			f.addIdentity(identity)
		}
	case kindSkip:
		kept = false
	}
	if kept {
		f.checksummed = false
	}
	if w.inTx {
		return
	}
	w.blockAt = w.at
	f.endBlock()
	if f.end()-w.checkedAt >= checkBytes {
		w.addChecksum()
	}
}

// requestArgs returns the arguments of the current request, or none if it is long.
func (w *writer) requestArgs() [][]byte {
	b := w.file.buf[w.from:]
	if len(b) > maxPing {
		return nil
	}
	var p resp.Parser
	args, _, _ := p.Next(b) // an invalid request is refused when the file is loaded
	return args
}

// addTimestamp adds a #TS: line if the second has changed.
func (w *writer) addTimestamp() {
	if !w.a.o.Timestamps() {
		return
	}
	if now := w.a.o.Clock.Now().Unix(); now != w.timestampAt {
		w.timestampAt = now
		w.file.addLine(appendTimestamp(nil, now))
	}
}

func (w *writer) addChecksum() {
	if !w.file.checksummed {
		w.file.addChecksum(w.at)
	}
	w.checkedAt = w.file.end()
}

// waitForGroup waits once per sync, until the clients that the last sync has served have
// written again. It returns true if it has waited.
func (w *writer) waitForGroup() bool {
	if w.a.o.Policy() != Always || w.fastSync.Load() || w.at == w.group.syncedAt {
		return false
	}
	want, limit := w.group.wait(w.at)
	if limit == 0 || !w.reader.WakeAt(want) {
		return false
	}
	timer := time.NewTimer(limit)
	defer timer.Stop()
	select {
	case <-w.reader.Wake():
		w.group.waitEnded(true)
	case <-timer.C:
		w.group.waitEnded(false)
	case <-w.wake:
	}
	return true
}

// flushAndSync writes the buffer, and syncs the file if final is set or the policy requires
// it. Only the goroutine does the sync of everysec, since no client waits for it.
func (w *writer) flushAndSync(own, final bool) error {
	a, f := w.a, w.file
	if !w.split.inRequest() && !w.inTx {
		w.addChecksum()
	}
	a.bufferBytes.Store(int64(len(f.buf)))
	if err := f.flush(); err != nil {
		return err
	}
	a.bufferBytes.Store(0)
	w.reportWritten()
	policy, was := a.o.Policy(), w.policy
	due := policy == Always || was == Always || // clients that waited for an fsync before a change of the policy still wait
		policy == EverySecond && own && a.o.Clock.Mono()-w.syncedAt >= int64(syncInterval)
	switch {
	case final:
	case !due:
		return nil
	case a.o.NoSyncOnRewrite() && (a.rewriting.Load() || a.o.Saving()):
		// Clients do not wait for the disk during a rewrite.
		w.policy = policy
		w.reportSynced(false)
		return nil
	}
	if err := w.sync(); err != nil {
		return err
	}
	w.policy = policy
	w.reportSynced(true)
	return nil
}

// reportWritten publishes the written offset and wakes the writes that wait for it.
func (w *writer) reportWritten() {
	a := w.a
	a.written.Store(w.at)
	a.currentBytes.Store(w.file.size)
	if a.waiting.Load() && a.o.Log.Offset()-w.at <= a.o.LagBytes/2 {
		a.mu.Lock()
		a.wakeWaitersLocked()
		a.mu.Unlock()
	}
}

func (w *writer) sync() error {
	a := w.a
	if a.o.Policy() != Always {
		w.lock.HoldLong()
	}
	before := a.o.Clock.Mono()
	a.syncing.Store(true)
	err := w.file.sync()
	a.syncing.Store(false)
	w.syncedAt = a.o.Clock.Mono()
	w.group.synced(w.at, a.o.Log.Offset(), w.syncedAt-before)
	w.fastSync.Store(w.group.isFast())
	if a.o.Waited != nil && a.o.Policy() == Always {
		a.o.Waited(time.Duration(w.syncedAt - before))
	}
	if w.syncedAt-before > int64(delayedSync) {
		a.delayed.Add(1)
	}
	return err
}

// reportSynced publishes that all whole blocks taken so far are synced. With synced false
// they only count as synced.
func (w *writer) reportSynced(synced bool) {
	a := w.a
	a.mu.Lock()
	defer a.mu.Unlock()
	if synced {
		a.synced.Store(w.blockAt)
		a.notifyLocked()
	}
	if !w.mu.provisional {
		a.o.Synced(w.blockAt)
	}
}

// syncDue returns a channel that receives when the next fsync of everysec is due. It is nil
// if none is due. REQUIRES: the lock is held.
func (w *writer) syncDue() <-chan time.Time {
	if w.ended || w.a.o.Policy() != EverySecond || w.file.synced == w.file.size {
		return nil
	}
	left := w.syncedAt + int64(syncInterval) - w.a.o.Clock.Mono()
	return w.a.o.Clock.After(time.Duration(max(left, 0)))
}

// wait waits until there is more to write, or until due.
func (w *writer) wait(due <-chan time.Time) {
	for {
		select {
		case <-w.reader.Wake():
		case <-due:
			return
		case <-w.wake:
			return
		}
		if w.a.o.Policy() == Always && !w.fastSync.Load() {
			return
		}
		w.writtenInPlace.Store(false)
		select {
		case <-w.a.o.Clock.After(w.delay):
		case <-w.wake:
			return
		}
		if !w.writtenInPlace.Load() {
			w.delay = minDelay
			return // no caller of Commit has written it
		}
		if w.delay = min(2*w.delay, maxDelay); w.a.o.Policy() != Always {
			return // only the fsync remains
		}
	}
}

// rotate ends the increment at the offset of t and starts the next one. An error that does
// not affect the old file is only returned to the caller that requested the rotation.
func (w *writer) rotate(t *rotation) error {
	a := w.a
	w.lock.HoldLong()
	if err := w.flushAndSync(true, true); err != nil {
		return err
	}
	next, err := a.addIncr(w.at, w.identity)
	a.mu.Lock()
	a.mu.rotation = nil
	a.mu.Unlock()
	if errors.Is(err, errManifest) {
		t.done <- err
		return err
	}
	if err == nil {
		_ = w.file.f.Close() // it has been synced
		w.file, w.checkedAt, w.from = next, next.end(), 0
		a.currentBytes.Store(next.size)
	}
	t.done <- err
	return nil
}

// closeFile closes the file of a stopped writer.
func (w *writer) closeFile() {
	a := w.a
	if !w.split.inRequest() && !w.inTx {
		if err := w.file.addFinalChecksum(w.at); err != nil {
			a.log.Warn("append-only file closed without its last checksum", zap.String("file", w.file.f.Name()), zap.Error(err))
		}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	w.removeLocked(ErrClosed)
	_ = w.file.f.Close() // it has been synced
}

// fail ends a writer after a failed write or fsync.
func (w *writer) fail(err error) {
	a := w.a
	a.log.Error("append-only file not written", zap.String("file", w.file.f.Name()), zap.Int64("offset", w.at), zap.Error(err))
	a.mu.Lock()
	defer a.mu.Unlock()
	if !w.mu.provisional || w.mu.stopping {
		a.failure.Store(&err)
	}
	w.removeLocked(err)
	_ = w.file.f.Close() // it has failed already
	if !w.mu.stopping {
		a.setStateLocked(Broken)
	}
}

// dropped ends a writer whose reader the log has dropped.
func (w *writer) dropped(err error) {
	if !errors.Is(err, effects.ErrTrimmed) {
		w.fail(err)
		return
	}
	// Other data has replaced the data set. The file stays as it is.
	a := w.a
	a.log.Info("data set replaced; a new append-only file will be written", zap.Int64("offset", w.at))
	w.file.buf = w.file.buf[:0]
	_ = w.file.f.Close() // it is not written to again
	a.mu.Lock()
	defer a.mu.Unlock()
	w.removeLocked(err)
	if !w.mu.stopping {
		a.replaced.Store(a.replaced.Load() || !w.mu.provisional)
		a.setStateLocked(Broken)
	}
}

// removeLocked detaches the writer from the AOF. REQUIRES: a.mu held.
func (w *writer) removeLocked(why error) {
	a := w.a
	w.mu.why = why
	w.reader.Close()
	if t := a.mu.rotation; t != nil {
		a.mu.rotation = nil
		t.done <- why
	}
	a.writer.CompareAndSwap(w, nil)
	a.written.Store(math.MaxInt64)
	a.wakeWaitersLocked()
}
