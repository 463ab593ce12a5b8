package cluster

import (
	"time"

	"github.com/redwingdb/redwing/internal/acl"
	"github.com/redwingdb/redwing/internal/command"
	"github.com/redwingdb/redwing/internal/config"
	"github.com/redwingdb/redwing/internal/engine"
	"github.com/redwingdb/redwing/internal/resp"
	"github.com/redwingdb/redwing/internal/slots"
)

// Deps is what the handlers need besides the call.
type Deps struct {
	// Control is nil on a plain server: every subcommand is refused then.
	Control  Control
	Keyspace *engine.Keyspace
	Config   *config.Config
	// SlotUse returns the use of a slot by commands on its keys; counted is false if that
	// is not measured. nil: it never is.
	SlotUse func(slots.Slot) (use command.SlotUse, counted bool)
}

// slack is added to cluster-node-timeout, the time for which a change is retried. A change
// is answered once the nodes that respond within 500 ms have applied it.
const slack = time.Second

func (d *Deps) timeout() time.Duration {
	return time.Duration(d.Config.ClusterNodeTimeoutMillis.Get())*time.Millisecond + slack
}

// Specs returns the command. Arities, flags and tips are those of Redis 7.2, and of
// Valkey 9 for slot migrations.
func Specs(d Deps) []command.Spec { return d.specs() }

func (d *Deps) specs() []command.Spec {
	const (
		read     = command.Stale
		readLoad = command.Loading | command.Stale
		admin    = command.Admin | command.Stale
		change   = admin | command.NoAsyncLoading | command.OffLoop
	)
	unstable := []string{"nondeterministic_output"}
	sub := func(name string, arity int, flags command.Flags, run command.Handler, since, summary string, tips []string) command.Spec {
		return command.Spec{
			Name: name, Arity: arity, Flags: flags, Shards: command.ShardsNone, Run: d.guard(run),
			Tips: tips, Group: "cluster", Since: since, Summary: summary,
		}
	}
	getKeys := sub("getkeysinslot", 4, read, d.getKeysInSlot, "3.0.0", "Returns the key names in a hash slot.", unstable)
	getKeys.Shards, getKeys.ShardsFor = command.ShardsOfKeys, slotShard
	flushSlot := sub("flushslot", -3, command.Write|command.Admin|command.NoAsyncLoading, d.flushSlot, "9.0.0", "Removes all keys from the target slot.", nil)
	flushSlot.Shards, flushSlot.ShardsFor, flushSlot.Cats = command.ShardsOfKeys, slotShard, acl.Keyspace
	return []command.Spec{{
		Name: "cluster", Arity: -2, Group: "cluster", Since: "3.0.0", Shards: command.ShardsNone,
		Summary: "A container for Redis Cluster commands.", Complexity: "Depends on subcommand.",
		Subs: []command.Spec{
			sub("accept-losses", 2, change, d.acceptLosses, "7.2.0", "Records that an operator knows of all losses of data so far.", nil),
			sub("addslots", -3, change, d.addSlots, "3.0.0", "Assigns new hash slots to a node.", nil),
			sub("addslotsrange", -4, change, d.addSlotsRange, "7.0.0", "Assigns new hash slot ranges to a node.", nil),
			sub("bumpepoch", 2, change, d.bumpEpoch, "3.0.0", "Advances the cluster config epoch.", []string{"nondeterministic_output"}),
			sub("cancelslotmigrations", -2, change, d.cancelSlotMigrations, "9.0.0", "Cancels all running slot migrations that leave this node.", nil),
			sub("countkeysinslot", 3, read, d.countKeysInSlot, "3.0.0", "Returns the number of keys in a hash slot.", nil),
			sub("count-failure-reports", 3, admin, d.countFailureReports, "3.0.0", "Returns the number of active failure reports active for a node.", unstable),
			sub("delslots", -3, change, d.delSlots, "3.0.0", "Sets hash slots as unbound for a node.", nil),
			sub("delslotsrange", -4, change, d.delSlotsRange, "7.0.0", "Sets hash slot ranges as unbound for a node.", nil),
			sub("events", -2, read, d.events, "7.2.0", "Returns the last events of the cluster.", unstable),
			sub("failover", -2, change, d.failover, "3.0.0", "Forces a replica to perform a manual failover of its master.", nil),
			flushSlot,
			sub("flushslots", 2, change, d.flushSlots, "3.0.0", "Deletes all slots information from a node.", nil),
			sub("forget", 3, change, d.forget, "3.0.0", "Removes a node from the cluster.", nil),
			getKeys,
			sub("getslotmigrations", 2, admin, d.getSlotMigrations, "9.0.0", "Returns running and recent slot migrations of this node's shard.", unstable),
			sub("help", 2, readLoad, help, "5.0.0", "Returns helpful text about the different subcommands.", nil),
			sub("info", 2, read, d.info, "3.0.0", "Returns information about the state of a node.", unstable),
			sub("keyslot", 3, read, d.keySlot, "3.0.0", "Returns the hash slot for a key.", nil),
			sub("links", 2, read, d.links, "7.0.0", "Returns a list of all TCP links to and from peer nodes.", unstable),
			sub("meet", -4, change, d.meet, "3.0.0", "Forces a node to handshake with another node.", nil),
			sub("migrateslots", -4, change, d.migrateSlots, "9.0.0", "Moves hash slots to another node, atomically.", nil),
			sub("migration", -4, change, d.migration, "8.4.0", "Begins, shows and cancels atomic slot migrations to this node.", unstable),
			sub("myid", 2, read, d.myID, "3.0.0", "Returns the ID of a node.", nil),
			sub("myshardid", 2, read, d.myShardID, "7.2.0", "Returns the shard ID of a node.", unstable),
			// As in Valkey 9. redis-cli --cluster create asks replicas that have just begun to load.
			sub("nodes", 2, readLoad, d.nodes, "3.0.0", "Returns the cluster configuration for a node.", unstable),
			sub("pin-voters", -2, change, d.pinVoters, "7.2.0", "Names the nodes that vote whenever they are up.", nil),
			sub("raise-version", 3, change, d.raiseVersion, "7.2.0", "Raises the protocol version of the cluster after an upgrade.", nil),
			sub("recover", 4, admin|command.NoScript|command.OffLoop, d.recover, "7.2.0", "Recovers a cluster that has lost most of its voters.", nil),
			sub("replicas", 3, admin, d.replicas, "5.0.0", "Lists the replica nodes of a master node.", unstable),
			sub("replicate", -3, change, d.replicate, "3.0.0", "Configure a node as replica of a master node, or of none.", nil),
			sub("reset", -2, admin|command.NoScript|command.OffLoop, d.reset, "3.0.0", "Resets a node.", nil),
			sub("saveconfig", 2, admin|command.NoAsyncLoading, d.saveConfig, "3.0.0", "Forces a node to save the cluster configuration to disk.", nil),
			sub("set-config-epoch", 3, change, d.setConfigEpoch, "3.0.0", "Sets the configuration epoch for a new node.", nil),
			sub("setslot", -4, change, d.setSlot, "3.0.0", "Binds a hash slot to a node.", nil),
			sub("shards", 2, readLoad, d.shards, "7.0.0", "Returns the mapping of cluster slots to shards.", unstable),
			sub("slaves", 3, admin, d.replicas, "3.0.0", "Lists the replica nodes of a master node.", unstable),
			sub("slot-stats", -4, readLoad, d.slotStats, "8.2.0", "Returns usage statistics of the slots of this node's shard.", []string{"nondeterministic_output", "request_policy:all_shards"}),
			sub("write-concern", -2, change, d.writeConcern, "7.2.0", "Returns or changes what holds for synchronous writes in the cluster.", unstable),
			sub("slots", 2, readLoad, d.slots, "3.0.0", "Returns the mapping of cluster slots to nodes.", unstable),
		},
	}}
}

// guard refuses everything on a plain server, as Redis does.
func (d *Deps) guard(run command.Handler) command.Handler {
	return func(c *command.Ctx) error {
		if d.Control == nil {
			return resp.ErrClusterDisabled
		}
		return run(c)
	}
}
