package node

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"syscall"
	"time"

	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/command"
	"github.com/redwingdb/redwing/internal/config"
	"github.com/redwingdb/redwing/internal/observe"
	"github.com/redwingdb/redwing/internal/persist"
	"github.com/redwingdb/redwing/internal/persist/aof"
	"github.com/redwingdb/redwing/internal/resp"
	"github.com/redwingdb/redwing/internal/server"
)

// buildRewrites builds the append-only file.
func (n *Node) buildRewrites() {
	n.rewrites = persist.NewRewriter(persist.RewriterOptions{
		FS: n.disk, Dir: n.cfg.Dir.Get(), Sub: n.cfg.AppendDirname.Get(), Name: n.cfg.AppendFilename.Get(),
		Log: n.effects, Keyspace: n.keyspace, Jobs: n.turns, Libraries: n.scripts,
		Position: n.basePosition,
		Ready:    func() bool { return n.whole() && n.snapshotsAreWhole() }, Settings: n.rewriteSettings,
		Changed: n.aofChanged, Synced: n.aofSynced, Waited: func(d time.Duration) { n.observe.Events.Add(observe.EventAOFSync, d) }, Logger: n.log,
	})
	n.cfg.OnChange("appendonly", func() error { n.rewrites.SettingsChanged(); return nil })
	n.cfg.OnChange("appendfsync", func() error {
		n.awaitDurable(n.rewrites.File().State())
		n.rewrites.SettingsChanged()
		return nil
	})
}

// commitAOF writes the append-only file, for clients that wait for it.
func (n *Node) commitAOF(inPlace bool) {
	if !n.observe.Events.Enabled() || n.cfg.AppendFsync.Get() == "always" { // then the sync counts
		n.rewrites.File().Commit(inPlace)
		return
	}
	began := clock.Mono()
	n.rewrites.File().Commit(inPlace)
	n.observe.Events.Add(observe.EventAOFWrite, time.Duration(clock.Mono()-began))
}

// basePosition returns the position of a new base. There can be none that leaves staged slots out,
// because it would replace the increments that hold their records. REQUIRES: all shards locked.
func (n *Node) basePosition() (persist.Position, error) {
	if !n.snapshotsAreWhole() {
		return persist.NoPosition, persist.ErrRetryLater
	}
	return n.filePosition()
}

// rewriteSettings returns the directives of the append-only file.
func (n *Node) rewriteSettings() persist.RewriteSettings {
	c := n.cfg
	return persist.RewriteSettings{
		Enabled: c.AppendOnly.Get(), Policy: fsyncPolicy(c), NoSyncOnRewrite: c.NoFsyncOnRewrite.Get(),
		Timestamps: c.AOFTimestamps.Get(), KeepHistory: c.AOFKeepHistory.Get(),
		GrowPercent: c.AOFRewritePercent.Get(), MinBytes: c.AOFRewriteMinBytes.Get(),
		Compress: c.RDBCompression.Get(), Checksum: c.RDBChecksum.Get(), NoSync: !c.AOFIncrementalSync.Get(), Commands: !c.AOFPreamble.Get(),
		KeyDelay: time.Duration(c.RDBKeyDelayMicros.Get()) * time.Microsecond, ForValkey: c.RDBVersion.Get() == "80",
	}
}

func fsyncPolicy(c *config.Config) aof.Policy {
	switch c.AppendFsync.Get() {
	case "always":
		return aof.Always
	case "no":
		return aof.Never
	}
	return aof.EverySecond
}

// aofChanged makes replies wait for the file if its state requires it. It is called under the
// lock of the file.
func (n *Node) aofChanged(s aof.State, synced int64) {
	switch {
	case s == aof.On:
		n.server.RestartDurable(synced)
		n.awaitDurable(s)
	case n.rewrites.File().Failure() != nil:
		n.server.LoseDurable()
	default: // without a file no reply waits, as in Redis; holdWriter covers a file that is being replaced
		n.awaitDurable(s)
		n.server.RestartDurable(math.MaxInt64)
	}
	n.repl.AOFSynced()
}

func (n *Node) awaitDurable(s aof.State) {
	on := s == aof.On || n.rewrites.File().Failure() != nil
	n.server.Settings().AwaitDurable.Store(on && n.cfg.AppendFsync.Get() == "always")
}

// aofSynced is called after every fsync, under the lock of the file.
func (n *Node) aofSynced(offset int64) {
	n.server.SetDurable(offset)
	n.repl.AOFSynced()
}

// unlogged refuses writes while the append-only file cannot be written. The text is that of
// Redis 7.2, server.c, writeGetDiskErrorMessage.
func (n *Node) unlogged() *resp.Error {
	err := n.rewrites.File().Failure()
	if err == nil {
		return nil
	}
	why := err.Error()
	var errno syscall.Errno
	if errors.As(err, &errno) {
		why = errno.Error()
	}
	why = strings.Map(func(r rune) rune {
		if r < ' ' {
			return ' '
		}
		return r
	}, why)
	return resp.NewError("MISCONF Errors writing to the AOF file: " + strings.ToUpper(why[:1]) + why[1:])
}

// refusesWrites returns why this node refuses writes of clients at the moment, or nil: its memory is full, or
// its disk fails.
func (n *Node) refusesWrites() error {
	switch {
	case n.reclaimer.OverMemory():
		return errors.New("maxmemory is reached and no key can be evicted")
	case n.saves.DeniesWrites():
		return errors.New("the last save has failed")
	}
	if e := n.unlogged(); e != nil {
		return e
	}
	return nil
}

// holdWriter makes writes wait while the file lags far behind, or does not hold the data set yet.
func (n *Node) holdWriter(wake func()) bool {
	file := n.rewrites.File()
	return file.Behind() && file.AwaitRoom(wake)
}

// aofTarget is what an append-only file is loaded into.
type aofTarget struct {
	n       *Node
	ctx     context.Context
	applier *command.Applier
	reqs    []command.Request
	base    persist.Loaded
	dry     bool // the file is only checked
}

// Base implements aof.Target. It loads expired keys too: a later request may change their
// expiry.
func (t *aofTarget) Base(in *bufio.Reader) error {
	n := t.n
	got, err := persist.Read(t.ctx, in, persist.ReadOptions{
		Keyspace: n.keyspace, KeyDelay: time.Duration(n.cfg.KeyLoadDelayMicros.Get()) * time.Microsecond, ValidateOnly: t.dry,
		Staged: n.cluster != nil,
	})
	t.base = got
	if err == nil && !t.dry {
		n.scripts.ReplaceLibraries(got.Libraries)
		err = n.restoreStages(&got)
	}
	return err
}

// Apply implements aof.Target.
func (t *aofTarget) Apply(block []aof.Request) error {
	if err := t.ctx.Err(); err != nil {
		return err
	}
	t.reqs = t.reqs[:0]
	for _, r := range block {
		if command.Is(r.Args[0], "cluster") {
			continue // CLUSTER SYNCSLOTS of Valkey only names the source of keys
		}
		if command.Is(r.Args[0], "script") {
			continue // SCRIPT LOAD of Redis before version 7.2
		}
		t.reqs = append(t.reqs, command.Request(r))
	}
	if t.dry {
		for _, r := range t.reqs {
			if err := t.applier.Check(r.Args); err != nil {
				return err
			}
		}
		return nil
	}
	switch len(t.reqs) {
	case 0:
		return nil
	case 1:
		return t.applier.Apply(t.reqs[0].DB, t.reqs[0].Args, nil)
	}
	return t.applier.ApplyBlock(t.reqs, nil)
}

// loadAOF loads the append-only file, if there is one, and its position in the stream.
func (n *Node) loadAOF(ctx context.Context) (got aof.Loaded, err error) {
	got, pos, err := n.readAOF(ctx)
	if err == nil && got.Files > 0 {
		n.repl.Recover(pos)
	}
	return got, err
}

// readAOF loads the data of the append-only file, and returns their position in the stream.
func (n *Node) readAOF(ctx context.Context) (got aof.Loaded, pos persist.Position, err error) {
	t := &aofTarget{n: n, ctx: ctx, applier: command.NewApplier(n.table, n.keyspace)}
	file := n.rewrites.File()
	n.loading.total.Store(file.TotalBytes())
	got, err = file.Load(t, aof.LoadOptions{
		Databases: n.keyspace.Databases(), Truncated: n.cfg.AOFLoadTruncated.Get(), Progress: n.loading.read.Store,
	})
	if err != nil || got.Files == 0 {
		return got, pos, err
	}
	// Slots that were being staged are staged again. The next View says who owns them.
	n.loading.ended(&t.base)
	pos = persist.Position{Offset: t.base.Position.Offset, StreamDB: -1, Identity: t.base.Position.Identity}
	if got.Offset > 0 {
		pos.Offset = got.Offset
	}
	if got.Identity != "" {
		pos.Identity = got.Identity
	}
	return got, pos, nil
}

// startAOF continues the file that was loaded.
func (n *Node) startAOF(from aof.Loaded) error {
	all := n.keyspace.AllShards()
	n.keyspace.Own(all)
	defer n.keyspace.Disown(all)
	pos, err := n.repl.Position()
	if err != nil {
		return err
	}
	return n.rewrites.File().Start(from, aof.Stream{Offset: pos.Offset, DB: pos.StreamDB, Identity: pos.Identity})
}

// checkAOF reads the append-only file to its end and loads nothing.
func (n *Node) checkAOF() error {
	file := n.rewrites.File()
	if exists, err := file.Exists(); err != nil || !exists {
		return errors.Join(errors.New("there is no append-only file"), err)
	}
	t := &aofTarget{n: n, ctx: context.Background(), applier: command.NewApplier(n.table, n.keyspace), dry: true}
	return file.Check(t, aof.LoadOptions{Databases: n.keyspace.Databases(), Truncated: n.cfg.AOFLoadTruncated.Get()})
}

// firstBaseIn bounds how long DEBUG LOADAOF waits for the first base of the file, and
// firstBaseLook is how often it looks.
const (
	firstBaseIn   = 10 * time.Second
	firstBaseLook = 10 * time.Millisecond
)

// awaitAOF waits until the append-only file holds the current data, if appendonly is on. An
// older file does not do, and neither does none on a replica.
func (n *Node) awaitAOF() error {
	tick := time.NewTicker(firstBaseLook)
	defer tick.Stop()
	for end := time.Now().Add(firstBaseIn); n.rewrites.File().State() != aof.On; <-tick.C {
		if !n.cfg.AppendOnly.Get() && !n.repl.IsReplica() {
			return nil
		}
		if !n.cfg.AppendOnly.Get() || time.Now().After(end) {
			return errNoAOF
		}
	}
	return nil
}

// reloadAOF is DEBUG LOADAOF. Clients get LOADING while it runs. If the file cannot be read,
// the data stay as they are. If a request in it fails after that check, the node stays in the
// loading state, because it would serve only a part of the data.
func (n *Node) reloadAOF() error {
	if err := n.awaitAOF(); err != nil {
		n.log.Error("append-only file not loaded, the data is unchanged", zap.Error(err))
		return err
	}
	n.rewrites.Cancel()
	n.server.PauseWrites(server.PauseForLoading, true)
	defer n.server.PauseWrites(server.PauseForLoading, false)
	defer n.repl.PauseStream()()
	if n.staging.Busy() {
		return errStaging
	}
	if err := n.checkAOF(); err != nil {
		n.log.Error("append-only file not loaded, the data is unchanged", zap.Error(err))
		return fmt.Errorf("append-only file: %w", err)
	}
	file := n.rewrites.File()
	on := file.State() != aof.Off
	n.loading.over.Store(false)
	if err := file.Close(); err != nil {
		return err
	}
	n.staging.Reset()
	all := n.keyspace.AllShards()
	n.keyspace.Own(all)
	n.observers.BeforeReplace()
	n.keyspace.FlushAll()
	n.keyspace.Disown(all)
	got, pos, err := n.readAOF(context.Background())
	switch {
	case err == nil && got.Files == 0:
		err = errors.New("there is no append-only file")
	case err == nil && on:
		err = n.startAOF(got) // the same data as before, at the same position in the stream
	case err == nil:
		n.repl.Recover(pos)
	}
	if err != nil {
		n.log.Error("append-only file not loaded; restart the node", zap.Error(err))
		return fmt.Errorf("append-only file: %w", err)
	}
	n.loading.over.Store(true)
	n.observers.AfterReplace()
	return nil
}

// aofForReplication is the append-only file as replication sees it.
type aofForReplication struct{ n *Node }

// Enabled implements replication.AOF.
func (a aofForReplication) Enabled() bool { return a.n.cfg.AppendOnly.Get() }

// Synced implements replication.AOF.
func (a aofForReplication) Synced() (int64, bool) { return a.n.rewrites.File().Synced() }

// closeAOF writes and syncs the rest of the file.
func (n *Node) closeAOF() {
	if err := n.rewrites.Close(); err != nil {
		n.log.Error("append-only file not written to its end", zap.Error(err))
	}
}
