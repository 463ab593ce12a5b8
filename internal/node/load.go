package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strconv"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/commands/admin"
	"github.com/redwingdb/redwing/internal/persist"
	"github.com/redwingdb/redwing/internal/replication"
)

// loading is the progress of loading the files at start, as INFO shows it.
type loading struct {
	over                 atomic.Bool   // DEBUG LOADAOF resets it for a time
	done                 chan struct{} // closed when the first load is over
	startedAt            atomic.Int64  // Unix seconds
	total, read, usedMem atomic.Int64  // bytes
	keys, expired        atomic.Int64  // of the last complete load
	aof                  bool          // the data come from an append-only file; set before over
}

// now reports whether files are being loaded.
func (l *loading) now() bool { return !l.over.Load() }

func (l *loading) progress(r *persist.Loaded) {
	l.read.Store(r.Bytes)
	l.usedMem.Store(r.UsedMem)
}

func (l *loading) ended(r *persist.Loaded) {
	l.keys.Store(r.Keys)
	l.expired.Store(r.Expired)
}

func (l *loading) status() admin.LoadStatus {
	return admin.LoadStatus{
		Loading: l.now(), StartedAt: l.startedAt.Load(), TotalBytes: l.total.Load(), LoadedBytes: l.read.Load(),
		RDBUsedMem: l.usedMem.Load(), Keys: l.keys.Load(), ExpiredKeys: l.expired.Load(),
	}
}

// loadStatus returns what INFO shows of a load: of the files, or of a full sync.
func (n *Node) loadStatus() admin.LoadStatus {
	st := n.loading.status()
	if st.Loading {
		return st
	}
	if p, ok := n.repl.LoadProgress(); ok {
		st.Loading, st.StartedAt = true, p.StartedAt
		st.TotalBytes, st.LoadedBytes, st.RDBUsedMem = p.TotalBytes, p.LoadedBytes, p.UsedMem
	}
	return st
}

// isLoading reports whether the data set is incomplete because it is being loaded.
func (n *Node) isLoading() bool { return n.loading.now() || n.repl.Loading() }

// hasFiles reports whether there is a file to load.
func (n *Node) hasFiles() bool {
	if n.cfg.AppendOnly.Get() {
		if found, err := n.rewrites.File().Exists(); found || err != nil {
			return true
		}
	}
	_, err := n.disk.Stat(n.saves.Path())
	return !errors.Is(err, fs.ErrNotExist)
}

// load loads the files, and then lets the node take its role. After an error the node must end
// and must not save what it has in memory.
func (n *Node) load(ctx context.Context) error {
	began := time.Now()
	n.loading.startedAt.Store(began.Unix())
	if err := n.loadFiles(ctx); err != nil {
		return err
	}
	if n.loading.total.Load() > 0 {
		// loading.keys does not count the keys of the append-only file's increments.
		n.log.Info("loaded", zap.Int64("keys", n.keyspace.Keys()), zap.Int64("expired", n.loading.expired.Load()), zap.Duration("took", time.Since(began)))
	}
	n.saves.FileLoaded()
	if n.cluster != nil {
		if err := n.cluster.DataLoaded(n.loading.aof && n.cfg.AppendFsync.Get() == "always"); err != nil {
			return err
		}
	}
	n.loading.over.Store(true)
	close(n.loading.done) // a cluster node takes its role now
	if n.cluster == nil {
		if err := n.begin(ctx); err != nil {
			return err
		}
	}
	n.log.Info("ready", zap.String("version", Version), zap.Int("port", n.cfg.ClientPort(false)), zap.Bool("cluster", n.cluster != nil))
	return nil
}

// loadFiles loads the append-only file if appendonly is on and the file exists, otherwise the
// RDB file. It then begins to write the append-only file.
func (n *Node) loadFiles(ctx context.Context) error {
	if n.cfg.AppendOnly.Get() {
		got, err := n.loadAOF(ctx)
		if err != nil {
			return err
		}
		if got.Files > 0 {
			n.loading.aof = true
			return n.startAOF(got)
		}
	}
	// Redis would start empty here, although there is an RDB file with data.
	if _, err := n.loadRDB(ctx); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if n.cfg.AppendOnly.Get() {
		return n.rewrites.Start(ctx)
	}
	return nil
}

// loadRDB loads the RDB file. In a cluster and on a replica it keeps expired keys: the stream of
// effects may continue from here, and it deletes them.
func (n *Node) loadRDB(ctx context.Context) (persist.Loaded, error) {
	path := n.saves.Path()
	info, err := n.disk.Stat(path)
	if err != nil {
		return persist.Loaded{}, err
	}
	n.loading.total.Store(info.Size())
	got, err := persist.ReadFile(ctx, n.disk, path, persist.ReadOptions{
		Keyspace: n.keyspace, DropExpired: n.cluster == nil && len(n.cfg.ReplicaOf.Get()) == 0,
		KeyDelay: time.Duration(n.cfg.KeyLoadDelayMicros.Get()) * time.Microsecond,
		Progress: n.loading.progress, Staged: n.cluster != nil,
	})
	if err == nil {
		err = n.restoreStages(&got)
	}
	if err != nil {
		return got, err
	}
	n.loading.ended(&got)
	n.scripts.ReplaceLibraries(got.Libraries)
	n.repl.Recover(got.Position)
	return got, nil
}

// begin makes a plain node a replica or a primary, as replicaof says. A primary starts a new
// history.
func (n *Node) begin(ctx context.Context) error {
	if len(n.cfg.ReplicaOf.Get()) == 2 {
		return n.followConfigured()
	}
	return n.repl.Promote(ctx, replication.Identity{})
}

// followConfigured makes a plain node a replica of the server that replicaof names.
func (n *Node) followConfigured() error {
	of := n.cfg.ReplicaOf.Get()
	if len(of) != 2 {
		return nil
	}
	port, err := strconv.Atoi(of[1])
	if err != nil {
		return fmt.Errorf("replicaof: %w", err)
	}
	n.repl.Follow(replication.Target{Host: of[0], Port: port})
	return nil
}
