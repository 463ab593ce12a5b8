package server

import (
	"bytes"
	"slices"
	"testing"

	"github.com/redwingdb/redwing/internal/command"
)

// TestInputOfManyArguments checks that the bytes of a request with many short arguments are moved a
// bounded number of times.
func TestInputOfManyArguments(t *testing.T) {
	const total, step, body = 8 << 20, 4 << 10, 10
	var in input
	moved := 0
	for in.w < total {
		had := cap(in.buf)
		space := in.space(in.w+body, false)
		if cap(in.buf) != had {
			moved += in.w
		}
		in.w += min(step, len(space))
	}
	if moved > 8*total {
		t.Errorf("%d bytes were moved for %d", moved, in.w)
	}
}

func TestFullReadGrowsTheBuffer(t *testing.T) {
	for _, incomplete := range []int{0, 10} {
		var in input
		in.w += len(in.space(0, false))
		in.r = in.w - incomplete
		if room := len(in.space(0, false)); room != usualRead-incomplete || in.w-in.r != incomplete {
			t.Errorf("room for %d bytes after %d of %d unread ones", room, in.w-in.r, incomplete)
		}
	}
}

func TestPipelineOfLongRequestsAllocatesNothing(t *testing.T) {
	ok := command.Spec{Name: "many", Arity: -1, Shards: command.ShardsNone, Run: func(c *command.Ctx) error { c.Out.OK(); return nil }}
	c := newHarness(t, nil, ok).client()
	requests := bytes.Repeat(encode(slices.Repeat([]string{"many"}, 200)...), pipelineMax)
	run := func() {
		c.s.Feed(requests)
		c.s.Sent(len(c.s.Sendable()))
	}
	run()
	if n := testing.AllocsPerRun(100, run); n != 0 {
		t.Errorf("%v allocations", n)
	}
}
