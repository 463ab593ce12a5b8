package pubsub

import (
	"bytes"

	"github.com/redwingdb/redwing/internal/resp"
)

// Kind is what a subscription names.
type Kind uint8

const (
	Channel Kind = iota
	Pattern      // of channels
	Shard        // a channel of a slot's shard
	// Unsubscribed tells a subscriber that its subscription to a shard channel has ended, because
	// this node no longer serves the channel's slot.
	Unsubscribed
	// Invalidated tells a client that keys have changed which it may have cached. Payload is a RESP
	// array of their names, or nil for all keys. InvalidatedElsewhere is the same for a client that gets
	// the messages of another one: in RESP2 it looks like a message of InvalidationChannel.
	Invalidated
	InvalidatedElsewhere
	// RedirectBroken tells a client that the one which gets its messages has gone. Payload is the id, a
	// RESP integer.
	RedirectBroken
	// Line has no subscription: Payload is sent as it is (MONITOR).
	Line
	// SlotsMoved tells a client that slots have other primaries. Payload is what follows the name of
	// the push message, in RESP.
	SlotsMoved
	kinds
)

// InvalidationChannel is the channel on which RESP2 clients hear of changed keys.
const InvalidationChannel = "__redis__:invalidate"

// Message is a message for one kind of subscription. All its subscribers share it, so it never
// changes.
type Message struct {
	Kind    Kind
	Pattern []byte // of Kind Pattern
	Channel []byte
	Payload []byte
	// Offset is the log offset that must be durable before the message may be sent, 0: none.
	Offset int64
}

// messageOverhead is the memory of a message besides its bytes.
const messageOverhead = 64

// Size returns the bytes that m takes while it waits for a subscriber.
func (m *Message) Size() int {
	return len(m.Pattern) + len(m.Channel) + len(m.Payload) + messageOverhead
}

// AboutKeys reports whether m is an invalidation or a keyspace event.
func (m *Message) AboutKeys() bool {
	return m.Kind == Invalidated || m.Kind == InvalidatedElsewhere || m.Kind == RedirectBroken ||
		bytes.HasPrefix(m.Channel, []byte("__keyspace@")) || bytes.HasPrefix(m.Channel, []byte("__keyevent@"))
}

// AppendTo writes m, which is not of Kind Unsubscribed, in the form that clients get.
func (m *Message) AppendTo(w *resp.Writer) {
	switch m.Kind {
	case Line:
		w.Buf = append(w.Buf, m.Payload...)
		return
	case Pattern:
		w.Push(4)
		w.BulkString("pmessage")
		w.Bulk(m.Pattern)
	case Shard:
		w.Push(3)
		w.BulkString("smessage")
	case Invalidated, InvalidatedElsewhere:
		m.appendInvalidation(w)
		return
	case RedirectBroken:
		w.Push(2)
		w.BulkString("tracking-redir-broken")
		w.Buf = append(w.Buf, m.Payload...)
		return
	case SlotsMoved:
		if w.RESP3 { // else the client could not tell it from a reply
			w.Push(3)
			w.BulkString("SMIGRATED")
			w.Buf = append(w.Buf, m.Payload...)
		}
		return
	default:
		w.Push(3)
		w.BulkString("message")
	}
	w.Bulk(m.Channel)
	w.Bulk(m.Payload)
}

func (m *Message) appendInvalidation(w *resp.Writer) {
	if w.RESP3 {
		w.Push(2)
		w.BulkString("invalidate")
	} else {
		w.Push(3)
		w.BulkString("message")
		w.BulkString(InvalidationChannel)
	}
	if m.Payload == nil {
		w.Null()
		return
	}
	w.Buf = append(w.Buf, m.Payload...)
}
