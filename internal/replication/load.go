package replication

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"

	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/persist"
	"github.com/redwingdb/redwing/internal/replication/psync"
)

// fullSync loads the data set of the primary, which begins history id at offset. This node keeps
// its own data until it has read the whole RDB (spool.go).
func (pc *primaryConn) fullSync(id ID, offset int64) error {
	r := pc.r
	pc.l.loadedBytes.Store(0)
	pc.l.totalBytes.Store(0)
	header, err := psync.ReadLine(pc.in)
	if err != nil {
		return err
	}
	stop := pc.keepAlive()
	defer stop()
	var res loadResult
	n, marker, ok := psync.ParseHeader(header)
	switch {
	case !ok:
		return fmt.Errorf("replication: primary announces an RDB with %q", header)
	case marker != "":
		err = pc.receiveRDB(&res, pc.in, func() error { return expectEndMarker(pc.in, marker) })
	default:
		pc.l.totalBytes.Store(n)
		limited := &io.LimitedReader{R: pc.in, N: n}
		sized := bufio.NewReaderSize(limited, 64<<10)
		err = pc.receiveRDB(&res, sized, func() error {
			if limited.N > 0 || sized.Buffered() > 0 {
				return errors.New("replication: the RDB ends before its length")
			}
			return nil
		})
	}
	if err != nil {
		if res.started {
			r.dropData() // a part of a data set is worth nothing
			if !r.o.Cluster {
				r.loading.Store(false) // as in Redis: a stale replica without keys
			}
		}
		return fmt.Errorf("full sync: %w", err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.mu.upstream.link != pc.l {
		return context.Canceled
	}
	r.fileOutdated.Store(true)
	r.o.Log.Reset(offset)
	r.o.Log.SetBacklog(true, r.settings().BacklogBytes)
	r.mu.data.history = history{id: id, id2: noID, second: -1}
	r.mu.data.identity = res.identity
	r.mu.data.streamDB = res.streamDB
	r.mu.data.dirty = false
	r.loading.Store(false)
	r.setLinkUpLocked(max(pc.identity.Term, res.identity.Term))
	r.dropReplicasLocked("the data were replaced")
	r.log.Info("full sync", zap.Int64("offset", offset), zap.Int64("keys", res.keys))
	return nil
}

// keepAlive sends newlines while this node loads, so that the primary does not drop it.
func (pc *primaryConn) keepAlive() (stop func()) {
	ctx, cancel := context.WithCancel(pc.l.ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		for {
			select {
			case <-ctx.Done():
				return
			case <-pc.r.o.Clock.After(cronPeriod):
			}
			pc.out.Lock()
			err := pc.writeLocked([]byte("\n"))
			pc.out.Unlock()
			if err != nil {
				return // the reading side gets the error too
			}
		}
	}()
	return func() {
		cancel()
		<-done
	}
}

// expectEndMarker reads the marker that ends an RDB of unknown length.
func expectEndMarker(in *bufio.Reader, want string) error {
	var got [psync.EndMarkerBytes]byte
	if _, err := io.ReadFull(in, got[:]); err != nil {
		return err
	}
	if string(got[:]) != want {
		return errors.New("replication: the RDB does not end with its marker")
	}
	return nil
}

// loadResult is what loadRDB has found out.
type loadResult struct {
	started  bool // this node's own data have been dropped
	identity Identity
	streamDB int
	keys     int64
}

// loadRDB reads an RDB into the keyspace.
func (pc *primaryConn) loadRDB(res *loadResult, src *bufio.Reader) error {
	r := pc.r
	// Expired keys are loaded too: the stream will delete them.
	got, err := persist.Read(pc.l.ctx, src, persist.ReadOptions{
		Keyspace: r.o.Keyspace, MaxString: maxStreamBulk, Staged: r.o.RestoreStages != nil,
		Begin:    func(p persist.Position) error { return pc.beginLoad(res, p) },
		Progress: func(p *persist.Loaded) { pc.l.usedMem.Store(p.UsedMem) },
	})
	if err != nil {
		return err
	}
	if r.o.RestoreStages != nil {
		if err := r.o.RestoreStages(got.Position.Stages); err != nil {
			return err
		}
	}
	r.o.Libraries.ReplaceLibraries(got.Libraries)
	r.o.Keyspace.NoteMoved(got.Keys) // a save is due, but an older file may lack no write
	res.keys = got.Keys
	return nil
}

// checkIdentityLocked returns an error if an RDB is not from the primary that this node follows.
// REQUIRES: r.mu held.
func (pc *primaryConn) checkIdentityLocked(res *loadResult, p persist.Position) error {
	r := pc.r
	res.streamDB = p.StreamDB
	if p.Identity != "" {
		var ok bool
		if res.identity, ok = ParseIdentity(p.Identity); !ok {
			return fmt.Errorf("replication: the RDB has the identity %q", p.Identity)
		}
	}
	switch {
	case r.mu.upstream.link != pc.l:
		return context.Canceled
	case r.o.Cluster && res.identity != pc.identity:
		return fmt.Errorf("replication: the RDB belongs to %q, not to %q", res.identity, pc.identity)
	case r.o.Cluster && r.mu.data.identity.sameShard(res.identity) && r.mu.data.identity.Term > max(res.identity.Term, pc.terms):
		// The order to follow this primary is old. A term that is newer than the shard's, but not than
		// pc.terms, is from voters without which the cluster was recovered: such data give way.
		return fmt.Errorf("replication: the RDB is of term %d, this copy has term %d", res.identity.Term, r.mu.data.identity.Term)
	}
	return nil
}

// beginLoad drops this node's data, if the RDB is from the primary that it follows.
func (pc *primaryConn) beginLoad(res *loadResult, p persist.Position) error {
	r := pc.r
	r.mu.Lock()
	if err := pc.checkIdentityLocked(res, p); err != nil {
		r.mu.Unlock()
		return err
	}
	r.mu.data.dirty, r.mu.data.mayResume = true, false
	r.mu.data.linkedTerm = 0 // the new data may be those of another shard, whose term is lower
	pc.l.loadAt.Store(r.o.Clock.Now().Unix())
	r.loading.Store(true)
	r.mu.Unlock()
	res.started = true
	r.dropData()
	return nil
}

// dropData empties the keyspace.
func (r *Replication) dropData() {
	ks := r.o.Keyspace
	all := ks.AllShards()
	ks.Own(all)
	r.observers.BeforeReplace()
	ks.FlushAll()
	ks.FlushStaged()
	r.o.Log.Seal(true) // refused writes of this node's own are gone too: count from 0 again
	ks.Disown(all)
	if r.o.OnDropData != nil {
		r.o.OnDropData()
	}
}
