package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/redwingdb/redwing/internal/clusterctl"
	"github.com/spf13/cobra"
)

func newStatus(g *global) *cobra.Command {
	return &cobra.Command{
		Use:   "status",
		Short: "Show the state and load of every node",
		Long: `Shows every node with its role, slots, keys, memory and state. Replicas are
listed below their primary; LAG is how far a replica is behind it. If writes are
synchronous, the state also says whether the node is in sync.`,
		Example: `  clusterctl -a 10.0.0.1:7000 status
  clusterctl -a 10.0.0.1:7000 status -o json`,
		Args: exactly(0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return g.ask(cmd.Context(), func(c *clusterctl.Conns, seed string) error {
				s, err := clusterctl.ReadStatus(cmd.Context(), c, seed)
				if err != nil {
					return err
				}
				if g.json() {
					return clusterctl.PrintJSON(g.t.out, s)
				}
				return clusterctl.PrintStatus(g.t.out, s)
			})
		},
	}
}

func newNodes(g *global) *cobra.Command {
	return &cobra.Command{
		Use:   "nodes",
		Short: "List the nodes with their ids and slot ranges",
		Long: `Lists the nodes as one member of the cluster sees them. Long ids and ranges are
cut off; -o json has them in full. Wherever a command takes an id, its first
four digits are enough if no other id begins with them.`,
		Example: `  clusterctl -a 10.0.0.1:7000 nodes`,
		Args:    exactly(0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return g.ask(cmd.Context(), func(c *clusterctl.Conns, seed string) error {
				st, err := c.State(cmd.Context(), seed)
				if err != nil {
					return err
				}
				if g.json() {
					return clusterctl.PrintJSON(g.t.out, st.Members())
				}
				clusterctl.PrintNodes(g.t.out, st)
				return nil
			})
		},
	}
}

func newCheck(g *global) *cobra.Command {
	accept := false
	cmd := &cobra.Command{
		Use:   "check",
		Short: "Check whether the cluster is healthy (exit code 3 if not)",
		Long: `Asks every node and lists what is wrong.

Errors: a node does not answer, has failed, or sees another topology; slots are
not served; a replica has no link to its primary; the topology log is short of
voters; a shard lost its data within the last hour.
Warnings: a primary has no replica, a slot is half-open, or an upgrade is not
finalized.

Only errors make the cluster unhealthy.

--accept-losses records in the event log of the cluster that you know of the
losses of data so far. From then on they are warnings.`,
		Example: `  clusterctl -a 10.0.0.1:7000 check
  clusterctl -a 10.0.0.1:7000 check -o json`,
		Args: exactly(0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return g.ask(cmd.Context(), func(c *clusterctl.Conns, seed string) error {
				if accept {
					if err := clusterctl.AcceptLosses(cmd.Context(), c, seed); err != nil {
						return err
					}
				}
				r, err := clusterctl.Check(cmd.Context(), c, seed)
				if err != nil {
					return err
				}
				if g.json() {
					err = clusterctl.PrintJSON(g.t.out, r)
				} else {
					err = clusterctl.PrintReport(g.t.out, r)
				}
				if err == nil && !r.Healthy() {
					return clusterctl.ErrUnhealthy
				}
				return err
			})
		},
	}
	cmd.Flags().BoolVar(&accept, "accept-losses", false, "turn the losses of data so far into warnings")
	return cmd
}

func newMigrations(g *global) *cobra.Command {
	var cancel, watch bool
	cmd := &cobra.Command{
		Use:   "migrations",
		Short: "List, follow or cancel slot moves",
		Long: `Lists the slot moves of the cluster, running and recently ended, newest first.

--watch follows the running moves until they end. The exit code is 1 if one of
them fails. --cancel stops the running moves without asking. Their slots stay
where they are.`,
		Example: `  clusterctl -a 10.0.0.1:7000 migrations
  clusterctl -a 10.0.0.1:7000 migrations --watch
  clusterctl -a 10.0.0.1:7000 migrations --cancel`,
		Args: exactly(0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return g.ask(cmd.Context(), func(c *clusterctl.Conns, seed string) error {
				switch {
				case cancel && watch:
					return &usageError{errors.New("--cancel and --watch exclude each other")}
				case cancel:
					return g.cancel(cmd.Context(), c, seed)
				case watch:
					return g.watch(cmd.Context(), c, seed)
				default:
					return g.listMigrations(cmd.Context(), c, seed)
				}
			})
		},
	}
	cmd.Flags().BoolVar(&cancel, "cancel", false, "cancel all running moves")
	cmd.Flags().BoolVarP(&watch, "watch", "w", false, "follow the running moves until they end")
	return cmd
}

func (g *global) listMigrations(ctx context.Context, c *clusterctl.Conns, seed string) error {
	st, err := c.State(ctx, seed)
	if err != nil {
		return err
	}
	jobs, err := c.Migrations(ctx, st)
	if err != nil {
		return err
	}
	return g.printMigrations(jobs)
}

func (g *global) printMigrations(jobs []clusterctl.Migration) error {
	if g.json() {
		return clusterctl.PrintJSON(g.t.out, jobs)
	}
	return clusterctl.PrintMigrations(g.t.out, jobs)
}

func (g *global) watch(ctx context.Context, c *clusterctl.Conns, seed string) error {
	jobs, err := clusterctl.WatchMigrations(ctx, c, seed, clusterctl.NewTerminal(g.t.err, g.t.errTTY))
	if jobs == nil {
		return err
	}
	return errors.Join(g.printMigrations(jobs), err)
}

func (g *global) cancel(ctx context.Context, c *clusterctl.Conns, seed string) error {
	jobs, err := clusterctl.CancelAll(ctx, c, seed)
	if g.json() && (err == nil || len(jobs) > 0) {
		err = errors.Join(clusterctl.PrintJSON(g.t.out, jobs), err)
	}
	if err != nil || g.json() {
		return err
	}
	_, err = fmt.Fprintf(g.t.err, "cancelled %s\n", clusterctl.Count(len(jobs), "move"))
	return err
}
