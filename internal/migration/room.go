package migration

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/topology"
)

// A move that fails leaves the target as it was, and evicted keys cannot be brought back. So the
// target evicts nothing while it stages slots: at maxmemory it gives up the job instead. Only the
// operator can allow eviction (topology.Waivers).
//
// An estimate from the source cannot replace this check, since the size of keys differs from slot to
// slot, and clients write to the target meanwhile.

var errNoRoom = errors.New("the slots do not fit into maxmemory of the target without evicting its keys; raise maxmemory, or allow eviction")

// roomPoll is how long clients can fill the target beyond maxmemory between two frames.
const roomPoll = 10 * time.Millisecond

// roomGuard suspends eviction from the first Data frame to Ready, or until the stage is dropped.
type roomGuard struct {
	mayEvict bool
	mu       struct {
		sync.Mutex
		begun  bool
		resume func() // nil: eviction is not suspended
	}
}

func (g *roomGuard) active() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.mu.resume != nil
}

func (g *roomGuard) release() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.mu.resume != nil {
		g.mu.resume()
		g.mu.resume = nil
	}
}

// guardRoom is called before each Data frame is staged.
func (t *target) guardRoom() {
	g := &t.room
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.mayEvict || g.mu.begun {
		return
	}
	g.mu.begun, g.mu.resume = true, t.m.o.Keyspace.SuspendEviction()
	t.start(func() error {
		for clock.Sleep(t.ctx, roomPoll) == nil && g.active() {
			if err := t.checkRoom(); err != nil {
				return err
			}
		}
		return nil
	})
}

// checkRoom ends the job if the stage has filled the memory, or this node refuses writes.
func (t *target) checkRoom() error {
	err := errNoRoom
	if !t.m.o.Keyspace.OverLimit() || !t.room.active() {
		err = t.m.refusal()
	}
	if err != nil {
		return t.m.failJob(t.tag, err)
	}
	return nil
}

// checkRoom returns an error if a job of about so many bytes must not begin.
func (m *Mover) checkRoom(mv *topology.Move, bytes int64) error {
	if limit := m.o.Keyspace.Eviction().LimitBytes; mv.Eviction && limit > 0 && bytes > limit {
		return fmt.Errorf("the slots take about %d bytes, more than maxmemory of the target", bytes)
	}
	return m.refusal()
}

// refusal returns an error if this node refuses writes. Slots that it took then could not be written,
// or would be lost when it restarts.
func (m *Mover) refusal() error {
	if err := m.o.Refuses(); err != nil {
		return fmt.Errorf("the target refuses writes: %w", err)
	}
	return nil
}
