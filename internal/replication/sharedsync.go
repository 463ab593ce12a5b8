package replication

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"sync"
	"time"

	"github.com/redwingdb/redwing/internal/persist"
)

// sharedSync is one full sync for several replicas of the same audience. The snapshot is encoded
// once. Replicas can join until it is taken, so those that come during another snapshot of the node
// share the next one.
//
//	open --delay over, job lock taken--> snapshot --> the same bytes for each member --> done
type sharedSync struct {
	r *Replication
	audience
	startNow  chan struct{} // closed when enough replicas have joined
	startOnce sync.Once
	members   []*syncMember // guarded by r.mu until the snapshot is taken, then fixed
}

// audience is what replicas must have in common to share a full sync.
type audience struct {
	dialect dialect
	members bool // of this node's shard: only they get its staged slots
}

func (rc *replicaConn) audience() audience {
	return audience{rc.dialect, rc.hs.node != "" && !rc.hs.rdbOnly}
}

// syncMember is a replica of a sharedSync. Its own goroutine writes to it.
type syncMember struct {
	replica *replicaConn
	chunks  chan []byte   // bytes to write, shared by all members; closed after the last ones
	gone    chan struct{} // closed by the replica's goroutine when it takes no more
	err     error         // why there are no more chunks; set before chunks is closed
}

// maxQueuedChunks is how many chunks a slow replica may be behind before the others wait. A replica
// that takes nothing at all is dropped by the timeout of its writes.
const maxQueuedChunks = 32

var errNoMembers = errors.New("replication: all replicas of a full sync have disconnected")

// sendShared sends the RDB while it is encoded, together with the other replicas that need one now.
// A random marker stands before and after it.
func (rc *replicaConn) sendShared(ctx context.Context, _ bool) error {
	m := rc.r.joinSync(rc)
	defer close(m.gone)
	keepAlive := rc.r.o.Clock.After(time.Second) // while there is nothing to send yet
	for {
		select {
		case b, ok := <-m.chunks:
			if !ok {
				return m.err
			}
			keepAlive = nil
			if err := rc.write(b); err != nil {
				return err
			}
		case <-keepAlive:
			if err := rc.write([]byte("\n")); err != nil {
				return err
			}
			keepAlive = rc.r.o.Clock.After(time.Second)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// joinSync adds a replica to the open sharedSync of its audience, or begins a new one. A client that
// only wants the RDB gets one of its own.
func (r *Replication) joinSync(rc *replicaConn) *syncMember {
	set := r.settings()
	m := &syncMember{replica: rc, chunks: make(chan []byte, maxQueuedChunks), gone: make(chan struct{})}
	r.mu.Lock()
	defer r.mu.Unlock()
	s := r.mu.openSyncs[rc.audience()]
	if s == nil || rc.hs.rdbOnly {
		s = &sharedSync{r: r, audience: rc.audience(), startNow: make(chan struct{})}
		delay := set.SyncDelay
		if rc.hs.rdbOnly {
			delay = 0
		} else {
			r.mu.openSyncs[rc.audience()] = s
		}
		r.wg.Add(1)
		go func() {
			defer r.wg.Done()
			s.run(delay)
		}()
	}
	s.members = append(s.members, m)
	if len(s.members) == set.SyncReplicas {
		s.startOnce.Do(func() { close(s.startNow) })
	}
	return m
}

// run carries out the sync and tells every member how it ended.
func (s *sharedSync) run(delay time.Duration) {
	err := s.send(delay)
	s.r.countDropped(err)
	s.r.mu.Lock()
	defer s.r.mu.Unlock()
	s.stopJoiningLocked()
	for _, m := range s.members {
		m.err = err
		close(m.chunks)
	}
}

// stopJoiningLocked lets no more replicas join. REQUIRES: r.mu held.
func (s *sharedSync) stopJoiningLocked() {
	if s.r.mu.openSyncs[s.audience] == s {
		delete(s.r.mu.openSyncs, s.audience)
	}
}

func (s *sharedSync) send(delay time.Duration) error {
	r := s.r
	if delay > 0 {
		select {
		case <-r.o.Clock.After(delay):
		case <-s.startNow:
		case <-r.ctx.Done():
			return r.ctx.Err()
		}
	}
	if _, err := r.o.Jobs.Lock(r.ctx, persist.JobFullSync, nil); err != nil {
		return err
	}
	defer r.o.Jobs.Unlock()
	p, err := r.takeSnapshot(s.audience, func() (list []*replicaConn) {
		s.stopJoiningLocked()
		for _, m := range s.members {
			list = append(list, m.replica)
		}
		return list
	})
	if err != nil {
		return err
	}
	defer p.close()
	var random [20]byte
	_, _ = rand.Read(random[:]) // never fails (crypto/rand)
	marker := hex.EncodeToString(random[:])
	if _, err := s.Write(append(p.announcement(), "$EOF:"+marker+"\r\n"...)); err != nil {
		return err
	}
	if err := r.writeRDB(r.ctx, s, p, s.dialect); err != nil {
		return err
	}
	_, err = s.Write([]byte(marker))
	return err
}

// Write queues b for every member that is still connected.
func (s *sharedSync) Write(b []byte) (int, error) {
	b = append([]byte(nil), b...)
	some := false
	for _, m := range s.members {
		select {
		case <-m.gone:
			continue
		default:
		}
		select {
		case m.chunks <- b:
			some = true
		case <-m.gone:
		case <-s.r.ctx.Done():
			return 0, s.r.ctx.Err()
		}
	}
	if !some {
		return 0, errNoMembers
	}
	return len(b), nil
}
