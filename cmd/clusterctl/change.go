package main

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/redwingdb/redwing/internal/clusterctl"
	"github.com/spf13/cobra"
)

// planner makes the plan of a command for the cluster of seed.
type planner func(ctx context.Context, c *clusterctl.Conns, seed string, args []string) (*clusterctl.Plan, error)

// planned returns the RunE of a command that makes a plan for a cluster and executes it.
func (g *global) planned(make planner) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		return g.ask(cmd.Context(), func(c *clusterctl.Conns, seed string) error {
			p, err := make(cmd.Context(), c, seed, args)
			if err != nil {
				return err
			}
			return g.execute(cmd.Context(), c, p)
		})
	}
}

// moveFlags adds the waivers of slot moves to a command, and makes it execute the plan of make.
func (g *global) moveFlags(cmd *cobra.Command, make planner) *cobra.Command {
	var w clusterctl.Waivers
	cmd.Flags().BoolVar(&w.SilentReplicas, "allow-silent-replicas", false, "do not wait for replicas of a target that do not answer")
	cmd.Flags().BoolVar(&w.Eviction, "allow-eviction", false, "let a target evict its own keys to make room")
	cmd.RunE = g.planned(func(ctx context.Context, c *clusterctl.Conns, seed string, args []string) (*clusterctl.Plan, error) {
		p, err := make(ctx, c, seed, args)
		if err != nil {
			return nil, err
		}
		if p.Allow(w); g.dryRun {
			return p, nil
		}
		return p, p.CheckAllowed()
	})
	return g.planFlags(cmd)
}

func newCreate(g *global) *cobra.Command {
	var replicas int
	cmd := &cobra.Command{
		Use:   "create HOST:PORT [HOST:PORT ...]",
		Short: "Create a cluster from new nodes",
		Long: `Creates a cluster from new, empty nodes. The first nodes become primaries, the
others become replicas. A replica is placed on another host than its primary if
possible. The command ends when all nodes agree and accept commands.

If it is interrupted, run it again with the same nodes.`,
		Example: `  clusterctl create --replicas 1 10.0.0.1:7000 10.0.0.2:7000 10.0.0.3:7000 \
      10.0.0.4:7000 10.0.0.5:7000 10.0.0.6:7000`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 {
				return &usageError{fmt.Errorf("name the nodes: clusterctl create HOST:PORT [HOST:PORT ...]")}
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			return g.conns(func(c *clusterctl.Conns) error {
				p, err := clusterctl.PlanCreate(cmd.Context(), c, args, replicas)
				if err != nil {
					return err
				}
				return g.execute(cmd.Context(), c, p)
			})
		},
	}
	cmd.Flags().IntVar(&replicas, "replicas", 1, "replicas per primary")
	return g.planFlags(cmd)
}

func newAddNode(g *global) *cobra.Command {
	var replicaOf string
	cmd := &cobra.Command{
		Use:   "add-node HOST:PORT",
		Short: "Add a new node to the cluster",
		Long: `Adds a new, empty node to the cluster, as a primary without slots or as a
replica. "clusterctl rebalance --use-empty" gives a new primary its share of the
slots.`,
		Example: `  clusterctl -a 10.0.0.1:7000 add-node 10.0.0.7:7000
  clusterctl -a 10.0.0.1:7000 add-node 10.0.0.8:7000 --replica-of 10.0.0.7:7000`,
		Args: exactly(1),
		RunE: g.planned(func(ctx context.Context, c *clusterctl.Conns, seed string, args []string) (*clusterctl.Plan, error) {
			return clusterctl.PlanAddNode(ctx, c, seed, args[0], replicaOf)
		}),
	}
	cmd.Flags().StringVar(&replicaOf, "replica-of", "", "make it a replica of this primary (address, id, or start of an id)")
	return g.planFlags(cmd)
}

func newRemoveNode(g *global) *cobra.Command {
	var loseData bool
	cmd := &cobra.Command{
		Use:   "remove-node NODE",
		Short: "Remove a node from the cluster",
		Long: `Removes a node from the cluster. Its slots move to the other primaries, which
also take over its replicas. Then the node is reset and its data deleted. A dead
node can be removed if it owns no slots. NODE is an address, an id, or the start
of an id.

With --lose-data, gives up a shard whose nodes are all dead and will not come
back. The other primaries take over its slots. Its keys are lost.`,
		Example: `  clusterctl -a 10.0.0.1:7000 remove-node 10.0.0.7:7000
  clusterctl -a 10.0.0.1:7000 remove-node 1f6a --dry-run
  clusterctl -a 10.0.0.1:7000 remove-node 10.0.0.7:7000 --lose-data`,
		Args: exactly(1),
	}
	cmd.Flags().BoolVar(&loseData, "lose-data", false, "give up a shard whose nodes are all dead, and lose its keys")
	return g.moveFlags(cmd, func(ctx context.Context, c *clusterctl.Conns, seed string, args []string) (*clusterctl.Plan, error) {
		if loseData {
			return clusterctl.PlanGiveUp(ctx, c, seed, args[0])
		}
		return clusterctl.PlanRemoveNode(ctx, c, seed, args[0])
	})
}

func newFailover(g *global) *cobra.Command {
	return g.planFlags(&cobra.Command{
		Use:   "failover NODE",
		Short: "Make a replica the primary of its shard",
		Long: `Makes a replica the primary of its shard. The old primary becomes a replica.
Nothing is lost, and clients can keep working. NODE is an address, an id, or the
start of an id.`,
		Example: `  clusterctl -a 10.0.0.1:7000 failover 10.0.0.4:7000`,
		Args:    exactly(1),
		RunE: g.planned(func(ctx context.Context, c *clusterctl.Conns, seed string, args []string) (*clusterctl.Plan, error) {
			return clusterctl.PlanFailover(ctx, c, seed, args[0])
		}),
	})
}

func newDrain(g *global) *cobra.Command {
	return g.planFlags(&cobra.Command{
		Use:   "drain NODE",
		Short: "Let a replica take over from a node, before maintenance",
		Long: `Lets the replica with the newest data take over from a primary, so that the
node can be stopped for a while. The node stays in the cluster as a replica.
NODE is an address, an id, or the start of an id.`,
		Example: `  clusterctl -a 10.0.0.1:7000 drain 10.0.0.1:7000`,
		Args:    exactly(1),
		RunE: g.planned(func(ctx context.Context, c *clusterctl.Conns, seed string, args []string) (*clusterctl.Plan, error) {
			return clusterctl.PlanDrain(ctx, c, seed, args[0])
		}),
	})
}

func newRecover(g *global) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "recover --force-quorum",
		Short: "Recover a cluster that has lost most of its voters",
		Long: `Lets the remaining nodes decide again when most voters of the cluster are lost
for good. Until then they fail over no shard, and serve nothing. The node with
the newest topology becomes the first new voter.

Writes that only the lost nodes have are lost. Make sure that these nodes have
ended. If one comes back later, it follows the others.`,
		Example: `  clusterctl -a 10.0.0.1:7000 recover --force-quorum --dry-run
  clusterctl -a 10.0.0.1:7000 recover --force-quorum`,
		Args: exactly(0),
		RunE: g.planned(func(ctx context.Context, c *clusterctl.Conns, seed string, _ []string) (*clusterctl.Plan, error) {
			return clusterctl.PlanRecover(ctx, c, seed)
		}),
	}
	cmd.Flags().Bool("force-quorum", false, "go on without the lost voters (required)")
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error { return requireFlags(cmd, "force-quorum") }
	return g.planFlags(cmd)
}

func newFinalizeUpgrade(g *global) *cobra.Command {
	return g.planFlags(&cobra.Command{
		Use:   "finalize-upgrade",
		Short: "Raise the protocol version after all nodes were upgraded",
		Long: `Raises the protocol version of the cluster to the newest one that its nodes
speak. Until then, upgraded nodes keep to the rules of the old version, and each
of them can go back to the old build. Afterwards there is no way back.

Every member must answer and run the new build. Clients notice nothing.`,
		Example: `  clusterctl -a 10.0.0.1:7000 finalize-upgrade`,
		Args:    exactly(0),
		RunE: g.planned(func(ctx context.Context, c *clusterctl.Conns, seed string, _ []string) (*clusterctl.Plan, error) {
			return clusterctl.PlanFinalizeUpgrade(ctx, c, seed)
		}),
	})
}

func newReshard(g *global) *cobra.Command {
	var o clusterctl.ReshardOptions
	cmd := &cobra.Command{
		Use:   "reshard --to NODE --slots N [--from NODE,...]",
		Short: "Move slots to one primary",
		Long: `Moves slots and their keys to one primary. Clients can keep working.

If the command is interrupted, the moves continue in the cluster. While they
run, the same command follows them. After they have ended, it moves the same
number again.`,
		Example: `  clusterctl -a 10.0.0.1:7000 reshard --to 10.0.0.7:7000 --slots 2000
  clusterctl -a 10.0.0.1:7000 reshard --to 10.0.0.7:7000 --slots 500 --from 10.0.0.1:7000 --dry-run`,
		Args: exactly(0),
	}
	cmd.Flags().StringSliceVar(&o.From, "from", nil, "`NODE`s that give up slots (default: all other primaries)")
	cmd.Flags().StringVar(&o.To, "to", "", "`NODE` that receives the slots")
	cmd.Flags().IntVar(&o.Slots, "slots", 0, "number of slots to move")
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error { return requireFlags(cmd, "to", "slots") }
	return g.moveFlags(cmd, func(ctx context.Context, c *clusterctl.Conns, seed string, _ []string) (*clusterctl.Plan, error) {
		return clusterctl.PlanReshard(ctx, c, seed, o)
	})
}

func newRebalance(g *global) *cobra.Command {
	var o clusterctl.RebalanceOptions
	var weights []string
	cmd := &cobra.Command{
		Use:   "rebalance",
		Short: "Give every primary its share of the slots",
		Long: `Moves slots until every primary has its share. Clients can keep working.
Primaries without slots get none unless --use-empty is given or --weight names
them.`,
		Example: `  clusterctl -a 10.0.0.1:7000 rebalance
  clusterctl -a 10.0.0.1:7000 rebalance --use-empty
  clusterctl -a 10.0.0.1:7000 rebalance --weight 10.0.0.7:7000=2 --weight 10.0.0.8:7000=0`,
		Args: exactly(0),
	}
	cmd.Flags().StringSliceVar(&weights, "weight", nil, "`NODE=WEIGHT`: relative share of a node (default 1); 0 empties it")
	cmd.Flags().BoolVar(&o.UseEmpty, "use-empty", false, "also give slots to primaries that have none")
	cmd.Flags().Float64Var(&o.Threshold, "threshold", 2, "do nothing if all primaries are within this many percent of their share")
	return g.moveFlags(cmd, func(ctx context.Context, c *clusterctl.Conns, seed string, _ []string) (*clusterctl.Plan, error) {
		var err error
		if o.Weights, err = parseWeights(weights); err != nil {
			return nil, err
		}
		return clusterctl.PlanRebalance(ctx, c, seed, o)
	})
}

func parseWeights(list []string) (map[string]float64, error) {
	out := map[string]float64{}
	for _, item := range list {
		name, text, ok := strings.Cut(item, "=")
		w, err := strconv.ParseFloat(text, 64)
		if _, twice := out[name]; !ok || twice || err != nil || !(w >= 0) {
			return nil, &usageError{fmt.Errorf("--weight %q: want NODE=WEIGHT, once a node", item)}
		}
		out[name] = w
	}
	return out, nil
}
