package main

import (
	"errors"

	"github.com/redwingdb/redwing/internal/clusterctl"
	"github.com/spf13/cobra"
)

// newVoters returns the commands that choose voters. status shows them.
func newVoters(g *global) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "voters",
		Short: "Choose the nodes that decide about failovers",
		Long:  "Chooses the nodes that decide about failovers. clusterctl status lists them.",
		Args:  noCommand,
		RunE:  func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(g.planFlags(&cobra.Command{
		Use:   "pin NODE...",
		Short: "Make these nodes voters whenever they are up",
		Long: `Pins these nodes as voters, in place of those that were pinned before.

Three or more become the only voters, with one other node if their number is
even. One or two vote beside nodes that the cluster chooses. While a pinned
node is down, another one votes in its place. status lists the voters.`,
		Example: `  clusterctl -a 10.0.0.1:7000 voters pin 10.0.1.1:7000 10.0.2.1:7000`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 {
				return &usageError{errors.New("name the nodes that shall vote: clusterctl voters pin NODE")}
			}
			return nil
		},
		RunE: g.planned(clusterctl.PlanPinVoters),
	}), g.planFlags(&cobra.Command{
		Use:     "unpin",
		Short:   "Let the cluster choose all voters",
		Example: `  clusterctl -a 10.0.0.1:7000 voters unpin`,
		Args:    exactly(0),
		RunE:    g.planned(clusterctl.PlanPinVoters),
	}))
	return cmd
}
