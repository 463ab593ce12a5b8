package node

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/acl"
	"github.com/redwingdb/redwing/internal/certs"
	"github.com/redwingdb/redwing/internal/command"
	"github.com/redwingdb/redwing/internal/commands/admin"
	"github.com/redwingdb/redwing/internal/config"
	"github.com/redwingdb/redwing/internal/cron"
	"github.com/redwingdb/redwing/internal/disk"
	"github.com/redwingdb/redwing/internal/effects"
	"github.com/redwingdb/redwing/internal/engine"
	"github.com/redwingdb/redwing/internal/logfile"
	"github.com/redwingdb/redwing/internal/member"
	"github.com/redwingdb/redwing/internal/migration"
	"github.com/redwingdb/redwing/internal/observe"
	"github.com/redwingdb/redwing/internal/persist"
	"github.com/redwingdb/redwing/internal/pubsub"
	"github.com/redwingdb/redwing/internal/replication"
	"github.com/redwingdb/redwing/internal/scripting"
	"github.com/redwingdb/redwing/internal/server"
	"github.com/redwingdb/redwing/internal/shutdown"
	"github.com/redwingdb/redwing/internal/web"
)

// Node is one server process.
type Node struct {
	cfg     *config.Config
	log     *zap.Logger
	level   zap.AtomicLevel
	logFile *logfile.File

	keyspace  *engine.Keyspace
	effects   *effects.Log
	holds     *migration.Holds
	staging   *migration.Staging
	disk      disk.FS
	turns     *persist.JobLock
	saves     *persist.Saver
	rewrites  *persist.Rewriter
	loading   loading
	repl      *replication.Replication
	users     *acl.Users
	table     *command.Table
	clients   *command.Table // table with the names of rename-command
	server    *server.Server
	scripts   *scripting.Runtime
	hub       *pubsub.Hub
	observe   *observe.Observer
	observers *command.Observers // of changed keys
	rates     *admin.Rates
	listeners []net.Listener
	secure    []net.Listener // of clients that speak TLS
	certs     certs.Store
	certWatch chan struct{}   // capacity 1: tls-auto-reload-interval has changed
	cluster   *member.Cluster // nil in plain mode
	// logCluster is cluster for the logger, which others use while the cluster is built.
	logCluster atomic.Pointer[member.Cluster]

	web          *web.Server
	page         *web.Page
	webListeners []net.Listener // of http-port, until Run serves them

	diskCheck *diskCheck
	reclaimer *cron.Reclaimer
	defrag    *cron.Defragmenter
	memory    *cron.Memory
	commands  atomic.Int64 // of clients, as cron has last seen it

	migrateConns atomic.Int64 // connections that MIGRATE keeps to its targets
	startBytes   int64        // memory in use when the node began to serve
	serving      chan struct{}
	shutdown     *shutdown.Shutdown
}

// New builds a node and takes its ports. Every error is one line that tells the operator what
// to change.
func New(cfg *config.Config) (*Node, error) { return newOn(cfg, disk.OS{}) }

// newOn is New on another file system.
func newOn(cfg *config.Config, files disk.FS) (_ *Node, err error) {
	n := &Node{cfg: cfg, rates: &admin.Rates{}, shutdown: shutdown.New(), serving: make(chan struct{}), certWatch: make(chan struct{}, 1), disk: files, diskCheck: newDiskCheck()}
	n.loading.done = make(chan struct{})
	if n.log, n.level, n.logFile, err = newLogger(cfg.LogFile.Get(), cfg.LogLevel.Get(), cfg.LogFormat.Get(), n.addrOf); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			n.logFile.Close()
		}
	}()
	cfg.OnChange("loglevel", func() error { n.level.SetLevel(zapLevel(cfg.LogLevel.Get())); return nil })
	for _, notice := range cfg.Notices() {
		n.log.Warn("directive without effect", zap.String("line", notice.Where), zap.String("directive", notice.Line), zap.String("why", notice.Why))
	}
	if err := usableDir(cfg.Dir.Get()); err != nil {
		return nil, err
	}
	cron.SetGCPercent()
	if err := n.buildData(); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			n.closeData()
		}
	}()
	if err := n.bindTLS(); err != nil {
		return nil, err
	}
	if err := n.listen(); err != nil {
		return nil, err
	}
	if cfg.ClusterEnabled.Get() {
		if err = n.buildCluster(); err != nil {
			n.closeListeners()
			return nil, err
		}
	}
	if err = n.buildServer(); err == nil {
		err = n.buildWeb()
	}
	if err != nil {
		n.closeListeners()
		if n.cluster != nil {
			n.cluster.Close()
		}
		return nil, err
	}
	return n, nil
}

// usableDir returns an error if no files can be created in dir.
func usableDir(dir string) error {
	st, err := os.Stat(dir)
	if err != nil {
		return fmt.Errorf("dir %s: %w", dir, errors.Unwrap(err))
	}
	if !st.IsDir() {
		return fmt.Errorf("dir %s: not a directory", dir)
	}
	probe, err := os.CreateTemp(dir, ".probe-*")
	if err != nil {
		return fmt.Errorf("dir %s: cannot be written: %w", dir, errors.Unwrap(err))
	}
	return errors.Join(probe.Close(), os.Remove(probe.Name()))
}

// Run serves until stop ends, a signal or SHUTDOWN asks for the end, or a part of the node
// fails. A signal and SHUTDOWN have no effect if the data have to be saved first and cannot
// be. SIGHUP only reopens the log file and reads the certificates again. signals may be nil.
// The process must exit when Run returns: after a shutdown past a stuck script, the parts still run.
func (n *Node) Run(stop context.Context, signals <-chan os.Signal) error {
	// The parts outlive stop: the shutdown needs them to hand the shard over.
	ctx, cancel := context.WithCancelCause(context.WithoutCancel(stop))
	defer cancel(nil)
	defer n.writePid()()
	var wg sync.WaitGroup
	run := func(name string, f func(context.Context) error) {
		wg.Add(1)
		go func() {
			defer wg.Done()
			if err := f(ctx); err != nil && ctx.Err() == nil {
				cancel(fmt.Errorf("%s: %w", name, err))
			}
		}()
	}
	n.startBytes = n.keyspace.CountedBytes()
	run("cron", func(ctx context.Context) error {
		return cron.Run(ctx, n.commands.Load, n.cron, n.reclaimer.Tick, n.defrag.Tick, n.rewrites.Tick)
	})
	run("reclaim", n.reclaimer.Run)
	run("defragmentation", n.defrag.Run)
	run("append-only file", n.rewrites.Run)
	run("supervisor", n.tellSupervisor)
	run("disk check", func(ctx context.Context) error { return n.diskCheck.run(ctx, n.cfg.Dir.Get) })
	if n.cluster != nil {
		run("cluster", n.cluster.Run)
	}
	n.serveWeb(n.webListeners)
	files := n.hasFiles()
	if !files { // it takes no time, so clients need not get LOADING
		if err := n.load(ctx); err != nil {
			cancel(fmt.Errorf("loading: %w", err))
		}
	}
	for _, ln := range n.listeners {
		run("listener", func(context.Context) error { return n.server.Serve(ln) })
	}
	for _, ln := range n.secure {
		run("TLS listener", func(context.Context) error { return n.server.ServeTLS(ln, n.certs.Clients) })
	}
	run("certificates", n.watchCerts)
	close(n.serving)
	if files {
		run("loading", n.load)
	}
	cause := n.shutdown.Run(ctx, stop, signals)
	if !n.shutdown.Drained() { // the parts would wait for the script's shards
		n.scripts.Abandon()
		n.log.Warn("node stopped during a write, as in a crash: nothing was saved, and no part of that write remains")
		n.logFile.Close()
		return cause
	}
	cancel(nil)
	n.closeWeb()
	if n.cluster != nil {
		n.cluster.Close()
	}
	n.shutdown.End()
	n.endServing()
	wg.Wait()
	n.closeAOF()
	n.closeData()
	n.log.Info("node stopped")
	n.logFile.Close()
	return cause
}

func (n *Node) endServing() {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	if err := n.server.Shutdown(ctx); err != nil {
		n.log.Warn("clients did not disconnect in time", zap.Error(err))
	}
}

// Serving returns a channel that is closed when Run begins to answer clients. The node may
// still be loading then.
func (n *Node) Serving() <-chan struct{} { return n.serving }

// writePid writes the pidfile and returns the function that removes it. An error is only
// logged: the directory is often missing where no supervisor has created it.
func (n *Node) writePid() (remove func()) {
	path := n.cfg.PidFile.Get()
	if path == "" {
		return func() {}
	}
	if err := os.WriteFile(path, []byte(strconv.Itoa(os.Getpid())+"\n"), 0o644); err != nil {
		n.log.Warn("pidfile not written", zap.Error(err))
		return func() {}
	}
	return func() {
		if err := os.Remove(path); err != nil {
			n.log.Warn("pidfile not removed", zap.Error(err))
		}
	}
}

func randomSeed() uint64 {
	var b [8]byte
	rand.Read(b[:]) // never fails since Go 1.24
	return binary.LittleEndian.Uint64(b[:])
}

func randomHex(digits int) string {
	b := make([]byte, digits/2)
	rand.Read(b) // never fails since Go 1.24
	return hex.EncodeToString(b)
}
