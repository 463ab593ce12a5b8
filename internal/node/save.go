package node

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/commands/admin"
	"github.com/redwingdb/redwing/internal/persist"
	"github.com/redwingdb/redwing/internal/server"
)

// buildSaves builds the saves of the RDB file, and removes temporary files of runs that died.
func (n *Node) buildSaves() error {
	dir := n.cfg.Dir.Get()
	n.turns = persist.NewJobLock()
	n.saves = persist.NewSaver(persist.SaverOptions{
		FS: n.disk, Path: filepath.Join(dir, n.cfg.DBFileName.Get()),
		Keyspace: n.keyspace, Jobs: n.turns, Libraries: n.scripts,
		Position: n.position, Settings: n.saveSettings, TrackSlots: n.cfg.ClusterEnabled.Get(), Logger: n.log,
	})
	return persist.RemoveTemporary(n.disk, dir, func(pid int) bool {
		return !errors.Is(syscall.Kill(pid, 0), syscall.ESRCH)
	})
}

// saveSettings returns the directives of the RDB file.
func (n *Node) saveSettings() persist.SaveSettings {
	c := n.cfg
	points := c.Save.Get()
	set := persist.SaveSettings{
		StopWrites: c.StopWrites.Get(), Compress: c.RDBCompression.Get(), Checksum: c.RDBChecksum.Get(),
		NoSync: !c.RDBIncrementalSync.Get(), KeyDelay: time.Duration(c.RDBKeyDelayMicros.Get()) * time.Microsecond,
		Points: make([]persist.SavePoint, len(points)),
	}
	for i, p := range points {
		set.Points[i] = persist.SavePoint(p)
	}
	set.Version, _ = strconv.Atoi(c.RDBVersion.Get()) // "auto" is 0
	return set
}

// position returns the position of the data in the stream. REQUIRES: all shards locked.
func (n *Node) position() (persist.Position, error) {
	if n.loading.now() {
		return persist.NoPosition, persist.ErrNoData
	}
	return n.filePosition()
}

// filePosition returns the position for a file that is begun now. REQUIRES: all shards locked.
func (n *Node) filePosition() (persist.Position, error) {
	if n.cluster != nil {
		n.cluster.AtSnapshotPoint()
	}
	return n.repl.Position()
}

// whole reports whether the data set is complete, so that it can be saved.
func (n *Node) whole() bool {
	return !n.loading.now() && !n.repl.Loading() && !n.repl.Progress().FullSync
}

// errNoAOF stops a shutdown after which the node would start with less data than it has now.
var errNoAOF = errors.New("node: the append-only file is not complete yet")

// reload is DEBUG RELOAD. Writes are held between the save and the load, because they would be
// lost, and no client sees a part of the data.
func (n *Node) reload(mode admin.ReloadMode) error {
	n.server.PauseWrites(server.PauseForLoading, true)
	defer n.server.PauseWrites(server.PauseForLoading, false)
	defer n.repl.PauseStream()()
	if !mode.NoSave {
		if err := n.saves.Save(context.Background()); err != nil {
			return fmt.Errorf("%w: %w", admin.ErrNotSaved, err)
		}
	}
	if n.staging.Busy() {
		return errStaging
	}
	if err := n.loadFile(mode); err != nil {
		return err
	}
	n.observers.AfterReplace()
	return nil
}

// loadFile replaces the data by those of the RDB file, or adds these to them.
func (n *Node) loadFile(mode admin.ReloadMode) error {
	path := n.saves.Path()
	o := persist.ReadOptions{
		Keyspace: n.keyspace, Owned: true, DropExpired: !n.repl.IsReplica() && n.cluster == nil, Replace: mode.Merge,
	}
	check := o
	check.ValidateOnly = true
	if _, err := persist.ReadFile(context.Background(), n.disk, path, check); err != nil {
		n.log.Error("file not loaded, the data is unchanged", zap.Error(err))
		return err
	}
	all := n.keyspace.AllShards()
	n.keyspace.Own(all)
	defer n.keyspace.Disown(all)
	n.observers.BeforeReplace()
	if !mode.NoFlush {
		n.keyspace.FlushAll()
	}
	got, err := persist.ReadFile(context.Background(), n.disk, path, o)
	if err != nil {
		n.log.Error("reload failed", zap.Error(err))
		return err
	}
	n.loading.ended(&got)
	if !mode.NoFlush {
		n.scripts.ReplaceLibraries(got.Libraries)
		n.saves.FileLoaded()
	}
	return nil
}
