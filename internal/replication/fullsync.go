package replication

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/redwingdb/redwing/internal/disk"
	"github.com/redwingdb/redwing/internal/effects"
	"github.com/redwingdb/redwing/internal/engine"
	"github.com/redwingdb/redwing/internal/persist"
)

// syncPoint is the snapshot of a full sync, and its position in the stream.
type syncPoint struct {
	snapshot *engine.Snapshot
	spill    io.Closer // the snapshot's overflow file
	id       ID
	offset   int64
	expiring bool // fields of hashes may have an expiry
	streamDB int  // database that the stream has selected here, -1: none
	identity Identity
	stages   string // persist.Position.Stages

	libraries [][]byte
}

// close ends the snapshot. It may be called twice.
func (p *syncPoint) close() {
	p.snapshot.Close()
	_ = p.spill.Close() // its content is no longer needed
}

// fullSync sends a snapshot. After it rc.reader continues at the snapshot point. viaSync: the replica
// has sent SYNC.
func (rc *replicaConn) fullSync(ctx context.Context, viaSync bool) error {
	r := rc.r
	if rc.dialect == dialectLegacy && r.o.Keyspace.HasFieldExpiry() {
		return rc.refuse(errFieldExpiry)
	}
	if err := rc.awaitOutside(ctx); err != nil {
		return err
	}
	endMarker := rc.hs.eof && !viaSync
	send := rc.sendToOne
	if endMarker {
		send = rc.sendShared
	}
	if err := send(ctx, viaSync); err != nil {
		return fmt.Errorf("full sync: %w", err)
	}
	if rc.hs.rdbOnly {
		rc.reader.Close()
		return rc.awaitClose(ctx)
	}
	if endMarker {
		// After an RDB of unknown length, nothing may be sent until the replica has acknowledged
		// its end: a redis-server only looks for the end marker at the end of a read.
		if err := rc.awaitFirstAck(ctx); err != nil {
			return err
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	rc.state = stateOnline
	rc.ackAt = r.mono()
	r.countGoodLocked()
	return nil
}

// awaitJobLock waits until no other snapshot of the node is running. It sends newlines as keepalives.
func (rc *replicaConn) awaitJobLock(ctx context.Context) error {
	for {
		taken, err := rc.r.o.Jobs.Lock(ctx, persist.JobFullSync, rc.r.o.Clock.After(time.Second))
		if taken || err != nil {
			return err
		}
		if err := rc.write([]byte("\n")); err != nil {
			return err
		}
	}
}

// sendToOne sends the RDB to this replica alone, preceded by its length.
func (rc *replicaConn) sendToOne(ctx context.Context, viaSync bool) error {
	if err := rc.awaitJobLock(ctx); err != nil {
		return err
	}
	defer rc.r.o.Jobs.Unlock()
	p, err := rc.r.takeSnapshot(rc.audience(), func() []*replicaConn { return []*replicaConn{rc} })
	if err != nil {
		return err
	}
	defer p.close()
	if !viaSync {
		if err := rc.write(p.announcement()); err != nil {
			return err
		}
	}
	err = rc.sendSized(ctx, p)
	rc.r.countDropped(err)
	return err
}

// announcement returns the reply to PSYNC.
func (p *syncPoint) announcement() []byte {
	return fmt.Appendf(nil, "+FULLRESYNC %s %d\r\n", p.id, p.offset)
}

// countDropped counts a full sync that was given up because its snapshot fell too far behind.
func (r *Replication) countDropped(err error) {
	if errors.Is(err, engine.ErrSnapshotOverrun) {
		r.stats.SyncDropped.Add(1)
	}
}

// takeSnapshot takes a snapshot and opens the stream at the same position for the replicas that are
// still connected. list returns them; it is called once, with r.mu held. All belong to a. REQUIRES: the job lock, so that there is no other snapshot.
func (r *Replication) takeSnapshot(a audience, list func() []*replicaConn) (syncPoint, error) {
	set := r.settings()
	var p syncPoint
	var failed error
	r.legacy.newExpiry.Store(false)
	expiring := a.dialect != dialectLegacy && a.dialect != dialectRedwing && r.o.Keyspace.HasFieldExpiry()
	spill, err := disk.Unlinked(r.o.Dir())
	if err != nil {
		return p, err
	}
	snap, err := r.o.Keyspace.Snapshot(engine.SnapshotOptions{
		DB:         -1,
		QueueBytes: r.o.SyncQueueBytes,
		Spill:      spill, SpillBytes: set.OutputHardBytes,
		Staged: func() bool { return p.stages != "" },
		AtPoint: func() {
			r.mu.Lock()
			defer r.mu.Unlock()
			replicas := slices.DeleteFunc(list(), func(rc *replicaConn) bool { return rc.closed })
			if len(replicas) == 0 || r.mu.data.dirty {
				failed = errors.New("replication: no complete data to send, or no replica left")
				return
			}
			if !r.o.Log.Backlog().On {
				// Earlier effects may not have been counted, so a new history begins here (as when
				// Redis creates its backlog).
				r.mu.data.history = newHistory()
				r.o.Log.SetBacklog(true, set.BacklogBytes)
			}
			r.stats.SyncSnapshots.Add(1)
			if a.members {
				var whole bool
				if p.stages, whole = r.stages(); !whole {
					r.stats.SyncsWithoutStages.Add(1)
				}
			}
			p.expiring = expiring || r.legacy.newExpiry.Load()
			p.offset, p.libraries = r.o.Log.StartOffset(), r.o.Libraries.Libraries()
			for _, rc := range replicas {
				var reader *effects.Reader
				if reader, failed = r.o.Log.NewReader(p.offset, set.hardLimit()); failed != nil {
					return
				}
				r.stats.SyncFull.Add(1)
				rc.reader = reader
				rc.state = stateSend
				rc.ackOffset, rc.ackAt = p.offset, r.mono()
				if rc.dialect == dialectLegacy {
					r.mu.legacyFrom = p.offset
				}
			}
			p.id, p.identity, p.streamDB = r.mu.data.history.id, r.mu.data.identity, -1
			if r.isReplica.Load() {
				p.streamDB = r.mu.data.streamDB
			} else {
				r.writeIdentityLocked()
			}
		},
	})
	if err != nil {
		return p, errors.Join(err, spill.Close())
	}
	p.snapshot, p.spill = snap, spill
	if failed != nil {
		p.close()
		return syncPoint{}, failed
	}
	return p, nil
}

// sendSized sends the RDB preceded by its length, for replicas without "capa eof". To know the
// length, it writes the RDB to an unlinked file first.
func (rc *replicaConn) sendSized(ctx context.Context, p syncPoint) error {
	f, err := disk.Unlinked(rc.r.o.Dir())
	if err != nil {
		return err
	}
	defer f.Close()
	// Newlines are keepalives while the replica waits.
	lastWrite := time.Now()
	err = rc.r.writeRDB(ctx, writerFunc(func(b []byte) error {
		if time.Since(lastWrite) > time.Second {
			lastWrite = time.Now()
			if err := rc.write([]byte("\n")); err != nil {
				return err
			}
		}
		_, err := f.Write(b)
		return err
	}), p, rc.dialect)
	if err != nil {
		return err
	}
	size, err := f.Seek(0, io.SeekCurrent)
	if err != nil {
		return err
	}
	if _, err := f.Seek(0, io.SeekStart); err != nil {
		return err
	}
	if err := rc.write(fmt.Appendf(nil, "$%d\r\n", size)); err != nil {
		return err
	}
	_, err = io.Copy(writerFunc(rc.write), f)
	return err
}

type writerFunc func(b []byte) error

func (f writerFunc) Write(b []byte) (int, error) {
	if err := f(b); err != nil {
		return 0, err
	}
	return len(b), nil
}

// writeRDB encodes the snapshot and writes it to w, outside of every lock.
func (r *Replication) writeRDB(ctx context.Context, w io.Writer, p syncPoint, d dialect) error {
	set := r.settings()
	o := persist.WriteOptions{
		Version: d.version(p.expiring), Compress: !set.NoCompress, Checksum: !set.NoChecksum,
		Position:  persist.Position{ReplID: string(p.id), Offset: p.offset, StreamDB: p.streamDB, Identity: p.identity.String(), Stages: p.stages},
		Libraries: p.libraries, AlwaysIdle: d == dialectRedwing, NowMillis: r.o.Clock.Now().UnixMilli(),
	}
	_, err := persist.Write(ctx, w, r.o.Keyspace, p.snapshot, o)
	return err
}

// awaitFirstAck waits while the replica loads. It fails if the replica is silent for longer than
// the timeout.
func (rc *replicaConn) awaitFirstAck(ctx context.Context) error {
	for {
		select {
		case <-rc.firstAck:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		case <-rc.r.o.Clock.After(time.Second):
		}
		timeout := rc.r.settings().Timeout
		rc.r.mu.Lock()
		silent := since(rc.r.mono(), rc.ackAt)
		rc.r.mu.Unlock()
		if silent > timeout {
			return fmt.Errorf("replication: replica silent for %v while loading", silent)
		}
	}
}

// awaitClose waits until a client that only wanted the RDB has closed the connection.
func (rc *replicaConn) awaitClose(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-rc.r.o.Clock.After(rc.r.settings().Timeout):
		return errors.New("replication: RDB sent")
	}
}
