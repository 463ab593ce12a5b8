package server

import (
	"errors"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/acl"
	"github.com/redwingdb/redwing/internal/command"
	"github.com/redwingdb/redwing/internal/effects"
	"github.com/redwingdb/redwing/internal/engine"
	"github.com/redwingdb/redwing/internal/observe"
	"github.com/redwingdb/redwing/internal/pubsub"
	"github.com/redwingdb/redwing/internal/resp"
	"github.com/redwingdb/redwing/internal/slots"
	"github.com/redwingdb/redwing/internal/topology"
)

// Cluster is the cluster side of this node, as far as clients need it. Every method is called for
// commands or by loops: none may block.
type Cluster interface {
	// View returns the newest applied topology, never nil.
	View() *topology.View
	// Self returns this node's id. It is asked once for each View; an id that changes
	// does so before the View.
	Self() topology.NodeID
	// LeaseUntil returns the instant (clock.Mono) until which this process may serve
	// the shard as primary at term; 0: not at all.
	LeaseUntil(shard topology.ShardID, term uint64) int64
	// AwaitLease is asked where the lease is missing, or this node is a replica of the shard.
	// During a failover it returns the instant (clock.Mono) until which a lease may still come,
	// or a View that names another primary, and calls wake once when either may have happened.
	// 0: neither is expected. A nil wake only asks.
	AwaitLease(shard topology.ShardID, term uint64, wake func()) int64
	// HandedOver reports whether this process has handed the shard over in that term, with all
	// that was written before.
	HandedOver(shard topology.ShardID, term uint64) bool
	// Held returns the hold of slot. REQUIRES: the slot's shard locked.
	Held(slot slots.Slot) slots.Hold
	// AwaitHold calls wake once when the hold of slot may have changed, at once if it already
	// has. wake never blocks.
	AwaitHold(slot slots.Slot, wake func())
	// Undecided reports whether the slot is just moving from or to this node, and it is not known
	// yet who serves it. AwaitHold tells when that may be known.
	Undecided(slot slots.Slot) bool
	// HeldAny and AwaitAny are Held and AwaitHold for commands that touch every slot.
	HeldAny() slots.Hold
	AwaitAny(wake func())
	// Unattached returns a slot that this node owns as a primary although its keys are still staged.
	// AwaitHold tells when they are attached.
	Unattached() (slot slots.Slot, ok bool)
	// Endpoint returns the host by which clients reach a node, or "" if they are to keep the
	// one that they use.
	Endpoint(n *topology.Node) string
	// Freshen fetches a newer View if gossip has heard of one. It then returns true, and calls
	// wake once when that is done or has taken 100 ms. It returns false if the View is the
	// newest known.
	Freshen(wake func()) (pulling bool)
}

// Replica is the state of this node as a replica.
type Replica interface {
	// IsReplica reports whether this node follows a primary.
	IsReplica() bool
	// LinkUp reports whether the link to the primary is up and synchronised.
	LinkUp() bool
	// Primary returns the address of the primary, "host:port".
	Primary() string
}

// Conditions are what admission checks ask the node. A nil function means that the condition
// never holds. They are called for every command that they concern, and cost no more than an
// atomic load as long as the condition does not hold.
type Conditions struct {
	// OverMemory evicts keys if maxmemory is exceeded, within a bounded time, and reports
	// whether that was not enough. REQUIRES: no shard locked.
	OverMemory func() bool
	// DiskError reports whether writes are refused because the last save failed.
	DiskError func() bool
	// Unlogged returns the error of writes while the append-only file cannot be written. nil:
	// it can, or there is none.
	Unlogged func() *resp.Error
	// ThrottleWriter reports whether a write has to wait because the append-only file is far
	// behind. It then calls wake once when the write may run; wake never blocks.
	ThrottleWriter func(wake func()) (waits bool)
	// FewReplicas reports whether there are fewer good replicas than min-replicas-to-write.
	FewReplicas func() bool
	// Busy returns the error of a command that would wait for a script which runs far too long and
	// holds one of the shards. Without shards it asks about all scripts.
	Busy func(shards engine.ShardMask) *resp.Error
	// Deposed reports whether this replica may have writes that the cluster has lost.
	Deposed func() bool
	// Loading reports whether a data set is being loaded.
	Loading func() bool
	// WriteDelay returns how long a write waits before it locks anything, so that the reader of a
	// snapshot keeps up: 0 or a few milliseconds.
	WriteDelay func() time.Duration
}

// Options are what a Server is built of.
type Options struct {
	Table    *command.Table
	Keyspace *engine.Keyspace
	// Log takes the effects of commands. May be nil in tests.
	Log *effects.Log
	// Observers are told of changed keys. nil: the server makes its own.
	Observers *command.Observers
	// Cluster is nil in plain mode.
	Cluster Cluster
	// Replica is nil for a node that can never be one.
	Replica Replica
	// Users are those that may log in, with their rights. nil: the server makes its own, of which one
	// may do everything.
	Users      *acl.Users
	Conditions Conditions
	// Observe is told of slow commands, and of all where a client monitors them. nil: the server makes
	// its own.
	Observe *observe.Observer
	// Links returns the connections of replication. nil: there are none.
	Links func() []Link
	// Zone returns availability-zone. nil: there is none.
	Zone func() string
	// Hub delivers messages to subscribers. nil: the server makes its own.
	Hub *pubsub.Hub
	// Loops is the number of event loops, on Linux. They drive the connections that have a
	// descriptor of their own. 0: each connection has a goroutine. GOMAXPROCS should be at
	// least two more, so that other work of the node never waits for a loop.
	Loops int
	// Deliver, if set, is called before replies are sent, and before Commit. It sends what was
	// written to the replicas, and waits for none of them.
	Deliver func()
	// Commit, if set, is called before replies are sent. It makes what was written as durable
	// as Settings ask for. With inPlace the caller may do a slow sync itself. If that is not
	// done when Commit returns, replies with AwaitDurable wait for SetDurable.
	Commit func(inPlace bool)
	// Settings may be changed while the server runs. nil: the defaults.
	Settings *Settings
	Logger   *zap.Logger
}

// Validate names every missing field.
func (o *Options) Validate() error {
	var errs []error
	if o.Table == nil {
		errs = append(errs, errors.New("server: Table is missing"))
	}
	if o.Keyspace == nil {
		errs = append(errs, errors.New("server: Keyspace is missing"))
	}
	return errors.Join(errs...)
}

// DebugCommand is the value of enable-debug-command.
type DebugCommand int32

const (
	DebugNo DebugCommand = iota
	DebugLocal
	DebugYes
)

// Settings are those that CONFIG SET may change at run time, named by their directives.
type Settings struct {
	MaxBulk        atomic.Int64 // proto-max-bulk-len, bytes
	QueryBuffer    atomic.Int64 // client-query-buffer-limit, bytes
	OutputHard     atomic.Int64 // client-output-buffer-limit normal, bytes, 0: none
	OutputSoft     atomic.Int64 // bytes, 0: none
	OutputSoftSecs atomic.Int64 // how long OutputSoft may be exceeded
	// The same of client-output-buffer-limit pubsub, for clients that have subscribed.
	PubSubHard, PubSubSoft, PubSubSoftSecs atomic.Int64
	MaxClients                             atomic.Int64 // maxclients
	// maxmemory-clients in bytes, or minus a percentage of maxmemory; 0: no limit
	ClientMemory     atomic.Int64
	TimeoutSecs      atomic.Int64 // timeout of idle clients, 0: none
	KeepAliveSecs    atomic.Int64 // tcp-keepalive, 0: off
	BatchDelayMicros atomic.Int64 // io-batch-delay, 0: off
	ProtectedMode    atomic.Bool  // protected-mode
	DebugCommand     atomic.Int32 // enable-debug-command, a DebugCommand
	CertUser         atomic.Int32 // tls-auth-clients-user, a CertUser
	ReplicaReadOnly  atomic.Bool  // replica-read-only
	ReplicationTLS   atomic.Bool  // tls-replication
	ServeStale       atomic.Bool  // replica-serve-stale-data
	FullCoverage     atomic.Bool  // cluster-require-full-coverage
	ReadsWhenDown    atomic.Bool  // cluster-allow-reads-when-down
	// cluster-allow-pubsubshard-when-down
	ShardChannelsWhenDown atomic.Bool
	// AwaitDurable delays each reply until the newest effect of the slots that its command has
	// touched is durable (Server.SetDurable).
	AwaitDurable atomic.Bool
}

// monitorHard is the limit of output for a client that monitors. It is the one of normal clients. They
// have none by default, and then it is that of subscribers, since nothing else would bound the lines that
// a client does not read.
func (s *Settings) monitorHard() int64 {
	if s.OutputHard.Load()|s.OutputSoft.Load() == 0 {
		return s.PubSubHard.Load()
	}
	return s.OutputHard.Load()
}

// NewSettings returns Redis' defaults.
func NewSettings() *Settings {
	s := &Settings{}
	s.MaxBulk.Store(resp.DefaultMaxBulk)
	s.QueryBuffer.Store(1 << 30)
	s.MaxClients.Store(10000)
	s.KeepAliveSecs.Store(300)
	s.ProtectedMode.Store(true)
	s.ReplicaReadOnly.Store(true)
	s.ServeStale.Store(true)
	s.ShardChannelsWhenDown.Store(true)
	s.PubSubHard.Store(32 << 20)
	s.PubSubSoft.Store(8 << 20)
	s.PubSubSoftSecs.Store(60)
	return s
}
