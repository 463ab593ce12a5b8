package server

import (
	"sync/atomic"

	"github.com/redwingdb/redwing/internal/engine/bulk"
	"github.com/redwingdb/redwing/internal/resp"
	"github.com/redwingdb/redwing/internal/topology"
)

// Bounds of the output.
const (
	// At delayedMax replies, or delayedBytes, that are delayed the session runs no further
	// command.
	delayedMax   = 1024
	delayedBytes = 1 << 20
	// At flushBytes of unsent replies they are sent before more commands run.
	flushBytes = 64 << 10
	// uncounted bytes of unsent replies do not count for client-output-buffer-limit: Redis
	// keeps them in a fixed buffer of each client and counts only what does not fit.
	uncounted = 16 << 10
	// A client that has not logged in may leave strangerBytes of replies unread, whatever
	// client-output-buffer-limit says. It need not read them to send more.
	strangerBytes = flushBytes
	// keepOut is the largest output buffer that an idle session keeps, in bytes.
	keepOut = 64 << 10
)

// output is the FIFO of replies. A delayed reply also delays all after it, so the order never
// changes.
//
//	w.Buf  [ sent | sendable | delayed reply | others after it | delayed reply ... ]
//	                         start           end
type output struct {
	w        resp.Writer
	sent     int
	delayed  []delayedReply // ascending
	replaced bool           // a reply has become an error since the session waits in delayed
	side     resp.Writer    // of a handler that runs off-loop
	large    bool           // w.Buf is larger than keepOut, and counted

	// notifications is at most how many of the pending bytes are invalidations and keyspace events, and exempt how
	// much of the capacity of w.Buf is put down to them. See addNotification.
	notifications, exempt int

	confirm confirmPlace
	// leaseAsked: the session will be woken when the lease that its replies wait for has
	// changed. Any goroutine may clear it.
	leaseAsked atomic.Bool
	softSince  int64 // clock.Mono since which the soft limit is exceeded, 0: it is not
}

// delayedReply says what the reply from start to end waits for.
type delayedReply struct {
	start, end int
	durable    int64 // the log must be durable up to here; 0: it need not
	confirm    int64 // the in-sync copies must have confirmed up to here; 0: they need not
	// The lease of shard at term must be valid when the reply is sent; empty: it need not. So
	// it is for confirm, and for a write during which the lease has ended.
	shard    topology.ShardID
	term     uint64
	deadline int64 // of both, clock.Mono
	kind     replyKind
}

// delay delays what was written from m.start on. It returns false if that is nothing.
func (o *output) delay(m delayedReply) bool {
	m.end = len(o.w.Buf)
	if m.start < m.end {
		o.delayed = append(o.delayed, m)
		return true
	}
	return false
}

// resolve releases delayed replies from the front as long as decide says that they are done.
// A reply stays as it is, or is replaced by an error; errDropped removes it.
func (o *output) resolve(decide func(m *delayedReply) (done bool, replacement *resp.Error)) {
	n, changed := 0, false
	var buf []byte // the new output, with all of the old one before from
	from := 0
	for ; n < len(o.delayed); n++ {
		m := &o.delayed[n]
		done, replacement := decide(m)
		if !done {
			break
		}
		if replacement == nil {
			continue
		}
		if !changed {
			changed = true
			buf = make([]byte, 0, cap(o.w.Buf))
		}
		buf = bulk.Append(buf, o.w.Buf[from:m.start])
		if replacement != errDropped {
			w := resp.Writer{Buf: buf, RESP3: o.w.RESP3}
			w.Error(replacement)
			buf = w.Buf
		}
		from = m.end
	}
	if n > 0 {
		o.delayed = append(o.delayed[:0], o.delayed[n:]...)
	}
	if changed {
		shift := len(buf) - from
		o.w.Buf = bulk.Append(buf, o.w.Buf[from:])
		for i := range o.delayed {
			o.delayed[i].start += shift
			o.delayed[i].end += shift
		}
	}
}

// sendable returns the bytes before the first delayed reply.
func (o *output) sendable() []byte {
	if len(o.delayed) > 0 {
		return o.w.Buf[o.sent:o.delayed[0].start]
	}
	return o.w.Buf[o.sent:]
}

// advance removes n bytes that have been sent.
func (o *output) advance(n int) {
	o.sent += n
	o.notifications = min(o.notifications, o.pending())
	if o.sent == len(o.w.Buf) {
		o.sent = 0
		if cap(o.w.Buf) > keepOut {
			o.w.Buf, o.exempt = nil, 0
		}
		o.w.Buf = o.w.Buf[:0]
		return
	}
	// Do not keep the memory of sent bytes for a long rest.
	if o.sent > keepOut && o.sent > len(o.w.Buf)/2 {
		n := bulk.Copy(o.w.Buf, o.w.Buf[o.sent:])
		o.w.Buf = o.w.Buf[:n]
		for i := range o.delayed {
			o.delayed[i].start -= o.sent
			o.delayed[i].end -= o.sent
		}
		o.sent = 0
	}
}

// addNotification notes that the last n bytes are an invalidation or a keyspace event. Their memory does not
// count towards maxmemory: each evicted key makes such messages for every client that listens, often more
// bytes than it frees, so eviction would feed itself until no key is left. checkOutput bounds them instead.
func (o *output) addNotification(n int) {
	o.notifications += n
	o.exempt = max(o.exempt, 2*o.notifications) // a buffer grows by doubling at most
}

// drop removes what was written from start on.
func (o *output) drop(start int) {
	o.w.Buf = o.w.Buf[:start]
	for n := len(o.delayed); n > 0 && o.delayed[n-1].start >= start; n-- {
		o.delayed = o.delayed[:n-1]
	}
}

// pending returns the number of bytes that have not been sent.
func (o *output) pending() int { return len(o.w.Buf) - o.sent }

// counted returns how many of the pending bytes count for client-output-buffer-limit.
func (o *output) counted() int64 { return int64(max(o.pending()-uncounted, 0)) }

// full reports whether so much is delayed that no command may run.
func (o *output) full() bool {
	return len(o.delayed) >= delayedMax ||
		len(o.delayed) > 0 && len(o.w.Buf)-o.delayed[0].start >= delayedBytes
}

// checkOutput closes the session if its client does not read its replies.
func (s *Session) checkOutput() {
	set := s.srv.o.Settings
	hard := set.OutputHard.Load()
	if s.subs.any() {
		hard = set.PubSubHard.Load()
	} else if s.client.monitor {
		hard = set.monitorHard()
	}
	if n := s.out.counted(); hard > 0 && n > hard || n > strangerBytes && !s.loggedIn() || s.tooManyNotifications() {
		s.srv.stats.outputOver.Add(1)
		s.end(closed)
	}
}

// tooManyNotifications reports whether a node with maxmemory holds more notifications for the client than it
// would for a subscriber.
func (s *Session) tooManyNotifications() bool {
	if s.out.notifications <= uncounted {
		return false
	}
	hard := s.srv.o.Settings.PubSubHard.Load()
	return hard > 0 && int64(s.out.notifications-uncounted) > hard && s.srv.o.Keyspace.Eviction().LimitBytes > 0
}

// softLimit returns the limit of output, in bytes, that the session may exceed for no longer
// than the seconds. 0: there is none.
func (s *Session) softLimit() (bytes, seconds int64) {
	set := s.srv.o.Settings
	if s.subs.any() || s.client.monitor && set.OutputHard.Load()|set.OutputSoft.Load() == 0 {
		return set.PubSubSoft.Load(), set.PubSubSoftSecs.Load()
	}
	return set.OutputSoft.Load(), set.OutputSoftSecs.Load()
}
