package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/redwingdb/redwing/internal/clusterctl"
)

func newAssemble(g *global) *cobra.Command {
	var o clusterctl.AssembleOptions
	cmd := &cobra.Command{
		Use:   "assemble HOST:PORT[-PORT]...",
		Short: "Create a cluster of containers, and let it grow",
		Long: `Waits until enough nodes answer, and creates a cluster of them. Then it keeps
looking for new nodes and adds them: as a replica where one is missing, else as
a primary, which gets its share of the slots. It never asks, and runs until it
is interrupted. --once ends when nothing is left to do.

Nodes are looked for at all ports of a range and at all addresses of a name.
Nodes that are gone for good must be removed by hand: clusterctl remove-node.
A removed node is not added again until it, or this command, is restarted.`,
		Example: `  clusterctl assemble --nodes 6 --replicas 1 127.0.0.1:7000-7099
  clusterctl assemble --nodes 6 --replicas 1 redwing.default.svc:6379`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			o.Places = args
			return g.conns(func(c *clusterctl.Conns) error {
				return clusterctl.Assemble(cmd.Context(), c, o, clusterctl.NewTerminal(g.t.err, g.t.errTTY), func(text string) {
					_, _ = fmt.Fprintln(g.t.err, text) // it goes on without a reader
				})
			})
		},
	}
	cmd.Flags().BoolVar(&o.Once, "once", false, "end when the cluster has all nodes that answer")
	cmd.Flags().IntVar(&o.Nodes, "nodes", 6, "create the cluster as soon as so many nodes answer")
	cmd.Flags().IntVar(&o.Replicas, "replicas", 1, "replicas per primary")
	return cmd
}
