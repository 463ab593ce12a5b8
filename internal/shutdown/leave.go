package shutdown

import (
	"context"
	"fmt"
	"time"

	"go.uber.org/zap"
)

// leave gives the shard of this node up, so that a replica takes over at once, and saves the
// data. An error, errOwnsSlots or that of the save, means that the node goes on serving.
// REQUIRES: writes are paused.
func (s *Shutdown) leave(ctx context.Context, mode Mode) error {
	o := &s.o
	handOver := o.Shard != nil && o.Node.HasSuccessors() && !mode.Now && o.Limit() > 0
	if mode.Safe && !mode.Force && !handOver && o.Shard != nil && o.Shard.OwnsSlots() {
		return errOwnsSlots
	}
	if handOver && s.release(ctx, mode) {
		redirected := make(chan struct{})
		go func() {
			defer close(redirected)
			s.redirectClients(ctx)
		}()
		defer func() { <-redirected }()
		// A replica that has the data serves while this node saves, so a failed save does no
		// harm.
		mode.Force = true
		o.Clients.RetrySuspended()
	}
	if err := o.Node.Save(ctx, mode); err != nil && !mode.Force {
		return fmt.Errorf("the data cannot be saved: %w", err)
	}
	if !handOver && o.Shard != nil {
		s.release(ctx, mode)
	}
	if o.Shard != nil && !mode.Now && o.Limit() > 0 {
		o.Shard.Resign(ctx)
	}
	return nil
}

// release gives the shard up. It reports whether this node no longer serves it.
func (s *Shutdown) release(ctx context.Context, mode Mode) (released bool) {
	limit := s.o.Limit()
	if mode.Now || limit == 0 {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	if err := s.o.Shard.Release(ctx); err != nil {
		s.o.Logger.Warn("shard not handed over before exit", zap.Error(err))
		return true // its lease is over all the same
	}
	return !s.o.Shard.IsPrimary()
}

// A MOVED tells clients where a shard went; a refused connection tells them only that something is
// wrong, and clients do not repeat a write that may have arrived. A node that has handed its shard
// over therefore goes on redirecting them for redirectTime. It also closes connections that have
// been idle for idleTime: then clients that send commands only now and then learn of the change, too,
// while the node still answers. rueidis, for example, reads the topology again within a second after
// a MOVED or the end of a connection.
const (
	redirectTime = 2200 * time.Millisecond
	idleTime     = time.Second
	closeEvery   = 50 * time.Millisecond
)

// redirectClients waits until the clients have found the new primary.
func (s *Shutdown) redirectClients(ctx context.Context) {
	clients := s.o.Clients
	if clients.Clients() == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, redirectTime)
	defer cancel()
	tick := time.NewTicker(closeEvery)
	defer tick.Stop()
	for {
		clients.CloseIdle(idleTime)
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}
