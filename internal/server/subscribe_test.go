package server

import (
	"strings"
	"sync"
	"testing"

	"github.com/redwingdb/redwing/internal/pubsub"
)

func TestMessagesGoThroughTheirOwner(t *testing.T) {
	h := newHarness(t, nil)
	a := h.client()
	a.do("hello 3|subscribe c", helloReply(t, 1)+"|>3|$9|subscribe|$1|c|:1")
	h.srv.hub.Publish(pubsub.Channel, []byte("c"), []byte("m"), 0)
	a.expect("") // not before the owner takes it
	a.wake()
	a.expect(">3|$7|message|$1|c|$1|m")
	// Messages from before the end of a subscription are sent before its confirmation.
	h.srv.hub.Publish(pubsub.Channel, []byte("c"), []byte("1"), 0)
	h.srv.hub.Publish(pubsub.Channel, []byte("c"), []byte("2"), 0)
	a.do("unsubscribe c|ping", ">3|$7|message|$1|c|$1|1|>3|$7|message|$1|c|$1|2|>3|$11|unsubscribe|$1|c|:0|+PONG")
	a.close()
}

// helloReply is what HELLO 3 replies to the client of this id.
func helloReply(t *testing.T, id int) string {
	t.Helper()
	if id != 1 {
		t.Fatal("one client is enough")
	}
	return "%7|$6|server|$5|redis|$7|version|$5|7.2.4|$5|proto|:3|$2|id|:1|$4|mode|$10|standalone|$4|role|$6|master|$7|modules|*0"
}

func TestMessagesOfBlockedClient(t *testing.T) {
	h := blockingHarness(t, nil)
	a, w := h.client(), h.client()
	a.do("hello 3|subscribe c", helloReply(t, 1)+"|>3|$9|subscribe|$1|c|:1")
	a.blocks("btake k 0")
	h.srv.hub.Publish(pubsub.Channel, []byte("c"), []byte("m"), 0)
	a.wake()
	a.expect(">3|$7|message|$1|c|$1|m")
	w.do("set k 1", "+OK")
	a.resumes("*2|$1|k|$1|1")
}

func TestSlowSubscriberIsDropped(t *testing.T) {
	h := newHarness(t, nil)
	h.srv.Settings().PubSubHard.Store(1000)
	a, b := h.client(), h.client()
	a.do("subscribe c", "*3|$9|subscribe|$1|c|:1")
	b.do("subscribe c", "*3|$9|subscribe|$1|c|:1")
	message := []byte(strings.Repeat("x", 3000))
	for range 10 {
		h.srv.hub.Publish(pubsub.Channel, []byte("c"), message, 0)
		if b.ended() {
			t.Fatal("a client that takes its messages is dropped")
		}
		b.wake()
		b.sent()
	}
	a.wake()
	if !a.ended() {
		t.Error("a client that does not take its messages is kept")
	}
	a.close()
	b.close()
	if n, _, _ := h.srv.hub.Counts(); n != 0 {
		t.Errorf("%d channels have subscribers that have disconnected", n)
	}
}

func TestShardChannelsOfSlotThatLeft(t *testing.T) {
	fc := newFakeCluster(oneShardView())
	h := newHarness(t, func(o *Options) { o.Cluster = fc })
	a := h.client()
	a.do("ssubscribe b {b}2|ssubscribe a", "*3|$10|ssubscribe|$1|b|:1|*3|$10|ssubscribe|$4|{b}2|:2|*3|$10|ssubscribe|$1|a|:3")
	a.do("ssubscribe a b", "-CROSSSLOT Keys in request don't hash to the same slot")
	fc.lease.Store(0) // messages need no lease
	a.do("sunsubscribe {b}2", "*3|$12|sunsubscribe|$4|{b}2|:2")
	fc.view.Store(splitView())
	h.srv.Rerouted()
	a.wake()
	a.expect("*3|$12|sunsubscribe|$1|b|:1")
	a.do("ssubscribe b", "-MOVED 3300 10.0.0.2:7002")
}

// repeat calls f again and again, beside the test and until it ends.
func repeat(t *testing.T, f func()) {
	var publisher sync.WaitGroup
	publisher.Go(func() {
		for t.Context().Err() == nil {
			f()
		}
	})
	t.Cleanup(publisher.Wait)
}

// Messages that arrive while RESET runs are sent before its reply: the client expects none after it.
func TestNoMessageAfterReset(t *testing.T) {
	h := newHarness(t, nil)
	h.srv.Settings().PubSubHard.Store(0) // the machine may stop the client for long, but not the publisher
	repeat(t, func() { h.srv.hub.Publish(pubsub.Channel, []byte("x"), []byte("m"), 0) })
	c := h.client()
	for range 20_000 {
		c.feed("subscribe x\r\nreset\r\n")
		if got := c.sent(); !strings.HasSuffix(got, "+RESET\r\n") {
			t.Fatalf("the end of the output is %q", got[max(0, len(got)-60):])
		}
	}
}

// A publisher on another core may have the next message ready whenever the session has taken the last.
// The session still runs its client's commands, and returns to its driver, which sends the messages.
func TestMessagesDoNotStarveCommands(t *testing.T) {
	h := newHarness(t, nil)
	c := h.client()
	c.do("subscribe x", "*3|$9|subscribe|$1|x|:1")
	m := &pubsub.Message{Channel: []byte("x"), Payload: make([]byte, 256<<10)}
	repeat(t, func() {
		if !c.s.inbox.any.Load() {
			c.s.Deliver(m)
		}
	})
	for range 500 {
		c.feed("ping\r\n")
		got := c.sent()
		// The session looks four times in such a turn, and each look lets the publisher add one.
		if n := len(got) / len(m.Payload); n > 8 || !strings.Contains(got, "pong") {
			t.Fatalf("one turn took %d messages; PING was answered: %v", n, strings.Contains(got, "pong"))
		}
	}
}
