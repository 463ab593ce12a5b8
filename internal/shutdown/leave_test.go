package shutdown

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"
)

// leavingNode is a primary with a replica, its shard and its clients.
type leavingNode struct {
	Node
	clients int
	primary bool
	saveFor time.Duration
	closes  int // calls of CloseIdle
}

func (n *leavingNode) HasSuccessors() bool              { return true }
func (n *leavingNode) Save(context.Context, Mode) error { time.Sleep(n.saveFor); return nil }
func (n *leavingNode) OwnsSlots() bool                  { return n.primary }
func (n *leavingNode) IsPrimary() bool                  { return n.primary }
func (n *leavingNode) Release(context.Context) error    { n.primary = false; return nil }
func (n *leavingNode) Resign(context.Context)           {}
func (n *leavingNode) Clients() int                     { return n.clients }
func (n *leavingNode) CloseIdle(time.Duration)          { n.closes++ }
func (n *leavingNode) RetrySuspended()                  {}

// TestLeavingNodeRedirects checks how long a primary stays after its replica has taken over.
func TestLeavingNodeRedirects(t *testing.T) {
	for _, c := range []struct {
		about string
		node  leavingNode
		want  time.Duration
	}{
		{"no clients", leavingNode{}, 0},
		{"clients", leavingNode{clients: 3}, redirectTime},
		{"clients learn of the change while the data are saved", leavingNode{clients: 3, saveFor: time.Minute}, time.Minute},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := c.node
			n.primary = true
			s := New()
			s.Bind(Options{Node: &n, Shard: &n, Clients: &n, Limit: func() time.Duration { return time.Second }, Logger: zap.NewNop()})
			began := time.Now()
			if err := s.leave(t.Context(), Mode{}); err != nil {
				t.Fatal(err)
			}
			if took := time.Since(began); took != c.want {
				t.Errorf("%s: it stays for %v, want %v", c.about, took, c.want)
			}
			if want := int(redirectTime / closeEvery); n.clients > 0 && n.closes < want {
				t.Errorf("%s: idle connections are closed %d times, want %d", c.about, n.closes, want)
			}
		})
	}
}
