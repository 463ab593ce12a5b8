package server

import (
	"sync"
	"sync/atomic"

	"github.com/redwingdb/redwing/internal/pubsub"
)

// inbox holds messages until the session's owner takes them, between two commands. Its bound
// is client-output-buffer-limit pubsub.
type inbox struct {
	any  atomic.Bool // there are some to send now
	late atomic.Bool // there are some that wait until the client sends something
	sync.Mutex
	msgs  []*pubsub.Message
	spare []*pubsub.Message
	bytes int64
	over  bool // past the limit: the session will be closed
}

// keepMessages is the longest list of messages that is kept for the next ones.
const keepMessages = 256

// Deliver implements pubsub.Subscriber: it leaves m for the owner and wakes it.
func (s *Session) Deliver(m *pubsub.Message) {
	s.leave(m)
	s.inbox.any.Store(true)
	s.post()
}

// deliverLate is Deliver for a message that is sent only when the client sends something. A
// client with subscriptions reads all the time and gets it at once.
func (s *Session) deliverLate(m *pubsub.Message) {
	s.leave(m)
	s.inbox.late.Store(true)
	s.post()
}

// takeLate makes the late messages due.
func (s *Session) takeLate() {
	if s.inbox.late.Load() {
		s.inbox.late.Store(false)
		s.inbox.any.Store(true)
	}
}

func (s *Session) leave(m *pubsub.Message) {
	hard := s.srv.o.Settings.PubSubHard.Load()
	if m.Kind == pubsub.Line {
		hard = s.srv.o.Settings.monitorHard()
	}
	b := &s.inbox
	b.Lock()
	b.bytes += int64(m.Size())
	switch {
	case b.over:
	case hard > 0 && b.bytes-uncounted > hard:
		b.msgs, b.over = nil, true
	default:
		b.msgs = append(b.msgs, m)
	}
	b.Unlock()
}

// takeMessages moves the messages that have arrived to the output.
func (s *Session) takeMessages() {
	s.inbox.any.Store(false)
	b := &s.inbox
	b.Lock()
	msgs, over := b.msgs, b.over
	b.msgs, b.spare, b.bytes = b.spare[:0], nil, 0
	b.Unlock()
	if over {
		s.end(closed)
		return
	}
	if s.wait == blocked && s.blockedOn.keys != nil && s.blockedOn.keys.Served() {
		s.tryResume() // msgs may invalidate what this reply says
	}
	for _, m := range msgs {
		if !s.hears(m.Kind) {
			continue
		}
		if m.Kind == pubsub.Unsubscribed {
			s.channelGone(m.Channel)
			continue
		}
		if m.Kind == pubsub.Line && (!s.client.monitor || s.client.replies != replyOn || s.life != open) {
			continue
		}
		from := len(s.out.w.Buf)
		m.AppendTo(&s.out.w)
		if m.AboutKeys() {
			s.out.addNotification(len(s.out.w.Buf) - from)
		}
		s.delayReply(from, m.Offset, pushMessage)
	}
	if cap(msgs) <= keepMessages {
		clear(msgs)
		b.Lock()
		b.spare = msgs[:0]
		b.Unlock()
	}
	s.checkOutput()
}
