package cluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"time"

	"github.com/redwingdb/redwing/internal/command"
	"github.com/redwingdb/redwing/internal/config"
	"github.com/redwingdb/redwing/internal/resp"
	"github.com/redwingdb/redwing/internal/topology"
)

// Texts of Redis 7.2 (cluster.c).
var (
	errNotMaster       = resp.NewError("ERR The specified node is not a master")
	errReplicateMyself = resp.NewError("ERR Can't replicate myself")
	errReplicateOther  = resp.NewError("ERR I can only replicate a master, not a replica.")
	errReplicateFull   = resp.NewError("ERR To set a master the node must be empty and without assigned slots.")
	errForgetMyself    = resp.NewError("ERR I tried hard but I can't forget myself...")
	errForgetMaster    = resp.NewError("ERR Can't forget my master!")
	errResetWithKeys   = resp.NewError("ERR CLUSTER RESET can't be called with master nodes containing keys")
	errFailoverMaster  = resp.NewError("ERR You should send CLUSTER FAILOVER to a replica")
	errFailoverDown    = resp.NewError("ERR Master is down or failed, please use CLUSTER FAILOVER FORCE")
	errEpochKnown      = resp.NewError("ERR The user can assign a config epoch only when the node does not know any other node.")
	errEpochSet        = resp.NewError("ERR Node config epoch is already non-zero")
)

func unknownNode(id []byte) *resp.Error {
	return resp.QuoteError("ERR Unknown node ", string(id))
}

// change calls f with the timeout of a topology change, and replies OK or returns the
// error.
func (d *Deps) change(c *command.Ctx, f func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), d.timeout())
	defer cancel()
	if err := f(ctx); err != nil {
		return clientError(err)
	}
	c.Out.OK()
	return nil
}

// clientError returns the reply to an error of the control plane.
func clientError(err error) *resp.Error {
	var text *resp.Error
	switch {
	case errors.As(err, &text):
		return text
	case errors.Is(err, context.DeadlineExceeded):
		return resp.QuoteError("ERR The change was not confirmed in time and may still happen: ", err.Error())
	default:
		return resp.QuoteError("ERR ", err.Error())
	}
}

func (d *Deps) meet(c *command.Ctx) error {
	if len(c.Args) > 5 {
		return resp.WrongArity(c.Spec.FullName())
	}
	host, port := string(c.Args[2]), string(c.Args[3])
	base, ok := command.ParseInt(c.Args[3])
	if !ok {
		return resp.QuoteError("ERR Invalid TCP base port specified: ", port)
	}
	bus := base + config.BusOffset
	if len(c.Args) == 5 {
		if bus, ok = command.ParseInt(c.Args[4]); !ok {
			return resp.QuoteError("ERR Invalid TCP bus port specified: ", string(c.Args[4]))
		}
	}
	ip := net.ParseIP(host)
	if ip == nil || base < 1 || base > maxPort || bus < 1 || bus > maxPort {
		return resp.QuoteError("ERR Invalid node address specified: ", host, ":", port)
	}
	return d.change(c, func(ctx context.Context) error {
		return d.Control.Meet(ctx, ip.String(), int(base), int(bus))
	})
}

const maxPort = 65535

// replicate makes this node a replica of the node that it names. Valkey's CLUSTER REPLICATE NO ONE makes
// a replica a primary without keys and slots.
func (d *Deps) replicate(c *command.Ctx) error {
	s := d.localView()
	if len(c.Args) > 3 {
		if len(c.Args) > 4 || !command.Is(c.Args[2], "no") || !command.Is(c.Args[3], "one") {
			return resp.WrongSubcommand("cluster", c.Args[1])
		}
		if s.isPrimary() {
			c.Out.OK()
			return nil
		}
		return d.change(c, d.Control.Detach)
	}
	n := s.view.Node(topology.NodeID(c.Args[2]))
	if n == nil {
		return unknownNode(c.Args[2])
	}
	if n.ID == s.self {
		return errReplicateMyself
	}
	if target := s.view.ShardByID(n.Shard); target == nil || target.Primary != n.ID {
		return errReplicateOther
	}
	if s.isPrimary() && (!s.shard().Slots.Empty() || d.Keyspace.Keys() != 0) {
		return errReplicateFull
	}
	if n.Shard == s.shard().ID {
		c.Out.OK() // it is already its replica
		return nil
	}
	return d.change(c, func(ctx context.Context) error { return d.Control.Replicate(ctx, n.ID) })
}

// pinVoters is CLUSTER PIN-VOTERS [node-id ...]. It replaces the set of pinned voters, and replies when
// the log has the new one. The votes move after that.
func (d *Deps) pinVoters(c *command.Ctx) error {
	view := d.localView().view
	var ids []topology.NodeID
	for _, id := range c.Args[2:] {
		n := view.Node(topology.NodeID(id))
		if n == nil {
			return unknownNode(id)
		}
		if ids = append(ids, n.ID); len(ids) > topology.MaxVoters {
			return resp.NewError("ERR At most " + strconv.Itoa(topology.MaxVoters) + " voters can be pinned")
		}
	}
	return d.change(c, func(ctx context.Context) error { return d.Control.PinVoters(ctx, ids) })
}

// recoverTimeout limits a RECOVER, which first looks for the lost voters.
const recoverTimeout = 20 * time.Second

// recover is CLUSTER RECOVER FORCE-QUORUM generation. It is refused if the cluster is in another
// generation: two operators may give the same order.
func (d *Deps) recover(c *command.Ctx) error {
	generation, ok := command.ParseInt(c.Args[3])
	if !ok || generation < 1 {
		return resp.ErrNotInteger
	}
	if !command.Is(c.Args[2], "force-quorum") {
		return resp.ErrSyntax
	}
	ctx, cancel := context.WithTimeout(context.Background(), recoverTimeout)
	defer cancel()
	if err := d.Control.Recover(ctx, uint64(generation)); err != nil {
		return clientError(err)
	}
	c.Out.OK()
	return nil
}

// raiseVersion is CLUSTER RAISE-VERSION version.
func (d *Deps) raiseVersion(c *command.Ctx) error {
	version, ok := command.ParseInt(c.Args[2])
	if !ok {
		return resp.ErrNotInteger
	}
	if version < int64(topology.MinVersion) || version > int64(topology.MaxVersion) {
		return resp.QuoteError("ERR This node speaks the protocol versions ", topology.Spoken().String())
	}
	return d.change(c, func(ctx context.Context) error { return d.Control.RaiseVersion(ctx, topology.Version(version)) })
}

func (d *Deps) forget(c *command.Ctx) error {
	s := d.localView()
	id := topology.NodeID(c.Args[2])
	if s.view.Node(id) == nil {
		if _, removed := s.view.RemovedIncarnation(id); removed {
			c.Out.OK()
			return nil
		}
		return unknownNode(c.Args[2])
	}
	switch {
	case id == s.self:
		return errForgetMyself
	case !s.isPrimary() && s.shard().Primary == id:
		return errForgetMaster
	}
	return d.change(c, func(ctx context.Context) error { return d.Control.Forget(ctx, id) })
}

func (d *Deps) reset(c *command.Ctx) error {
	hard := false
	if len(c.Args) == 3 {
		switch {
		case command.Is(c.Args[2], "hard"):
			hard = true
		case command.Is(c.Args[2], "soft"):
		default:
			return resp.ErrSyntax
		}
	}
	if len(c.Args) > 3 {
		return resp.WrongArity(c.Spec.FullName())
	}
	if d.localView().isPrimary() && d.Keyspace.Keys() != 0 && !d.Control.ForgottenReplica() {
		return errResetWithKeys
	}
	return d.change(c, func(ctx context.Context) error { return d.Control.Reset(ctx, hard) })
}

func (d *Deps) failover(c *command.Ctx) error {
	mode := FailoverGraceful
	if len(c.Args) > 3 {
		return resp.WrongArity(c.Spec.FullName())
	}
	if len(c.Args) == 3 {
		switch {
		case command.Is(c.Args[2], "force"):
			mode = FailoverForce
		case command.Is(c.Args[2], "takeover"):
			mode = FailoverTakeover
		default:
			return resp.ErrSyntax
		}
	}
	s := d.localView()
	if s.isPrimary() {
		return errFailoverMaster
	}
	if h := s.health(s.shard().Primary); mode == FailoverGraceful && (h.Failed || h.Suspect) {
		return errFailoverDown
	}
	return d.change(c, func(ctx context.Context) error { return d.Control.Failover(ctx, mode) })
}

// bumpEpoch gives this node's shard the highest config epoch, unless it already has that.
func (d *Deps) bumpEpoch(c *command.Ctx) error {
	s := d.localView()
	word := "STILL "
	if s.shard().Epoch != s.view.EpochCounter {
		ctx, cancel := context.WithTimeout(context.Background(), d.timeout())
		defer cancel()
		if err := d.Control.BumpEpoch(ctx); err != nil {
			return clientError(err)
		}
		word, s = "BUMPED ", d.localView()
	}
	c.Out.Simple(word + strconv.FormatUint(s.shard().Epoch, 10))
	return nil
}

func (d *Deps) setConfigEpoch(c *command.Ctx) error {
	epoch, err := c.Int(2)
	if err != nil {
		return err
	}
	switch {
	case epoch < 0:
		return resp.NewError("ERR Invalid config epoch specified: " + strconv.FormatInt(epoch, 10))
	case len(d.localView().view.Nodes) > 1:
		return errEpochKnown
	case d.Control.ConfigEpoch() != 0:
		return errEpochSet
	}
	if err := d.Control.SetConfigEpoch(uint64(epoch)); err != nil {
		return clientError(fmt.Errorf("set config epoch %d: %w", epoch, err))
	}
	c.Out.OK()
	return nil
}
