package node

import (
	"context"
	"errors"
	"net"
	"os"
	"strconv"
	"time"

	"github.com/redwingdb/redwing/internal/persist/aof"
	"github.com/redwingdb/redwing/internal/server"
	"github.com/redwingdb/redwing/internal/shutdown"
)

// bindShutdown gives the shutdown what it acts on.
func (n *Node) bindShutdown() {
	o := shutdown.Options{
		Node: shutdownSteps{n}, Clients: n.server, Limit: n.shutdownLimit, SignalMode: n.signalMode,
		Reopen: n.hangUp, Logger: n.log,
	}
	if n.cluster != nil {
		o.Shard = n.cluster
	}
	n.shutdown.Bind(o)
}

func (n *Node) shutdownLimit() time.Duration {
	return time.Duration(n.cfg.ShutdownTimeoutSeconds.Get()) * time.Second
}

// signalMode returns how a signal ends the node.
func (n *Node) signalMode(sig os.Signal) shutdown.Mode {
	e := &n.cfg.OnSigterm
	if sig == os.Interrupt {
		e = &n.cfg.OnSigint
	}
	return shutdown.Mode{
		Save: e.Has("save"), NoSave: e.Has("nosave"), Now: e.Has("now"), Force: e.Has("force"), Safe: e.Has("safe"),
	}
}

// errMoveUndecided stops a shutdown whose file would lack slots that may become the shard's.
var errMoveUndecided = errors.New("node: the commit of a slot move into this node is undecided")

// shutdownSteps is the node as a shutdown sees it (shutdown.Node).
type shutdownSteps struct{ n *Node }

// PauseWrites also ends scripts that run long, which the node would wait for, and pauses slot moves
// into this node, whose keys would come after its last save.
func (s shutdownSteps) PauseWrites(on bool) {
	s.n.scripts.End(on)
	s.n.server.PauseWrites(server.PauseForShutdown, on)
	if s.n.cluster != nil {
		s.n.cluster.PauseMoves(on)
	}
}

func (s shutdownSteps) ScriptStuck() bool { return s.n.scripts.Stuck() }

func (s shutdownSteps) NeedsSave(mode shutdown.Mode) bool {
	kept := s.n.cfg.AppendOnly.Get() || s.n.saves.HasSavePoints()
	return mode.Save || !mode.NoSave && kept && s.n.rewrites.File().State() != aof.On
}

func (s shutdownSteps) Offset() int64 { return s.n.effects.Offset() }

// Lagging leaves out replicas that are still in a full sync. In a cluster it returns none as
// soon as a replica that may take over has everything: the others get the rest from it.
func (s shutdownSteps) Lagging(offset int64) (out []shutdown.Replica) {
	if s.n.cluster != nil && s.n.cluster.SuccessorHas(offset) {
		return nil
	}
	for _, r := range s.n.repl.Replicas() {
		if r.Online && r.Offset < offset {
			out = append(out, shutdown.Replica{Addr: net.JoinHostPort(r.IP, strconv.Itoa(r.Port)), LagBytes: offset - r.Offset})
		}
	}
	return out
}

// AskReplicas writes to the effect log: a replica passes the request on to its own replicas.
func (s shutdownSteps) AskReplicas() {
	s.n.effects.AppendControl([]byte("REPLCONF"), []byte("GETACK"), []byte("*"))
}

func (s shutdownSteps) HasSuccessors() bool {
	return !s.n.repl.IsReplica() && s.n.repl.GoodReplicas() > 0
}

// Save writes nothing if the data are not whole: the existing file is better then.
func (s shutdownSteps) Save(ctx context.Context, mode shutdown.Mode) error {
	n := s.n
	// Without a quorum a proposed commit stays undecided. The files then keep the staged slots for the next run.
	undecided := n.cluster != nil && n.cluster.SettleMoves(ctx) != nil
	if n.cfg.AppendOnly.Get() && n.rewrites.File().State() != aof.On && n.whole() && !mode.Force {
		return errNoAOF
	}
	if mode.NoSave || !mode.Save && !n.saves.HasSavePoints() || !n.whole() {
		return nil
	}
	if undecided && !n.snapshotsAreWhole() && !n.cfg.AppendOnly.Get() && !mode.Force {
		return errMoveUndecided
	}
	n.log.Info("saving before exit")
	return n.saves.SaveAtShutdown(ctx)
}
