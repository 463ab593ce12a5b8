package server

import (
	"testing"
	"time"
)

// traffic is clients that send in turn to a loop, in virtual time.
type traffic struct {
	batching
	now int64
}

// send makes n reads, and returns after how many of them the loop would pause.
func (x *traffic) send(n, clients, perSecond int) (pauses int) {
	gap := int64(time.Second) / int64(perSecond)
	for range n {
		x.now += gap
		x.read(x.now-int64(clients)*gap, x.now)
		if x.pauseAfter(1) > 0 {
			pauses++
		}
	}
	return pauses
}

func TestBatchingNeedsManyBusyClients(t *testing.T) {
	const delay = 50 * time.Microsecond
	for _, c := range []struct {
		name               string
		delay              time.Duration
		clients, perSecond int
		pauses             int
	}{
		{"many busy clients", delay, 50, 50_000, 1000},
		{"a thousand clients on a fast machine", delay, 1000, 300_000, 1000},
		{"turned off", 0, 50, 50_000, 0},
		{"one client", delay, 1, 50_000, 0},
		{"clients that only wait for the server", delay, 50, 300_000, 0},
		{"light load", delay, 1000, 20_000, 0},
	} {
		x := traffic{batching: batching{delay: c.delay}}
		x.send(2*batchWindow, c.clients, c.perSecond)
		if got := x.send(1000, c.clients, c.perSecond); got != c.pauses {
			t.Errorf("%s: %d pauses, want %d", c.name, got, c.pauses)
		}
	}
}

func TestBatchingEndsWithTheLoad(t *testing.T) {
	x := traffic{batching: batching{delay: 50 * time.Microsecond}}
	x.send(1000, 50, 50_000)
	if x.pauseAfter(1) == 0 || x.pauseAfter(fullTurn) != 0 || x.pauseAfter(0) != 0 {
		t.Error("exactly the small turns should be followed by a pause")
	}
	if got := x.send(1000, 1, 50_000); got > eagerMax {
		t.Errorf("the last client waited for %d pauses", got)
	}
	x.send(1000, 50, 50_000)
	if got := x.send(10, 50, 100); got != 0 {
		t.Errorf("%d pauses after the load had ended", got)
	}
}
