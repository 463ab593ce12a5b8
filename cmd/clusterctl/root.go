package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/redwingdb/redwing/internal/clusterctl"
	"github.com/spf13/cobra"
)

// global has the flags common to all commands.
type global struct {
	t        terminal
	addrs    []string
	password string
	tls      clusterctl.TLSOptions
	output   string
	timeout  time.Duration
	dryRun   bool
	yes      bool
}

// helpColumns is the maximum width of help texts.
const helpColumns = 80

func newRoot(t terminal) *cobra.Command {
	g := &global{t: t}
	root := &cobra.Command{
		Use:   "clusterctl",
		Short: "Create, inspect and change Redwing clusters",
		Long: `clusterctl creates, inspects and changes Redwing clusters.

Commands that change something print a plan and ask before they start. --dry-run
only prints the plan, --yes skips the question. Other commands never ask.

If a change is interrupted, run the same command again to finish it. Slot moves
run inside the cluster and continue without clusterctl.

Results go to standard output, everything else to standard error.

Exit codes: 0 success, 1 failure, 2 wrong usage, 3 unhealthy cluster, 5 the
cluster changed after the plan was made, 6 timeout.`,
		Example: `  clusterctl create --replicas 1 10.0.0.1:7000 10.0.0.2:7000 10.0.0.3:7000 10.0.0.4:7000
  clusterctl -a 10.0.0.1:7000 status
  clusterctl -a 10.0.0.1:7000,10.0.0.2:7000 check -o json`,
		SilenceUsage:  true,
		SilenceErrors: true,
		Args:          noCommand,
		RunE:          func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
		PersistentPreRunE: func(*cobra.Command, []string) error {
			switch {
			case g.output != "table" && g.output != "json":
				return &usageError{fmt.Errorf("--output %q: want table or json", g.output)}
			case g.timeout <= 0:
				return &usageError{fmt.Errorf("--timeout %v: must be positive", g.timeout)}
			}
			return nil
		},
	}
	f := root.PersistentFlags()
	f.StringSliceVarP(&g.addrs, "addr", "a", strings.Split(envOr("CLUSTERCTL_ADDR", "127.0.0.1:7000"), ","), "`HOST:PORT` of any node; of several, the first that answers is used (CLUSTERCTL_ADDR)")
	f.StringVar(&g.password, "password", os.Getenv("CLUSTERCTL_PASSWORD"), "password of the nodes; CLUSTERCTL_PASSWORD is safer")
	f.Lookup("password").DefValue = ""
	g.tls.On = os.Getenv("CLUSTERCTL_TLS") == "yes"
	addTLSFlags(f, &g.tls, "", "the nodes")
	f.StringVarP(&g.output, "output", "o", "table", "output format, table or json")
	f.DurationVar(&g.timeout, "timeout", clusterctl.DefaultTimeout, "give up when a step makes no progress for this long")
	usage := strings.ReplaceAll(root.UsageTemplate(), ".FlagUsages", fmt.Sprintf(".FlagUsagesWrapped %d", helpColumns))
	root.SetUsageTemplate(usage)
	root.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return &usageError{err} })
	root.AddCommand(
		newCreate(g), newStatus(g), newNodes(g), newCheck(g), newAddNode(g), newRemoveNode(g),
		newReshard(g), newFailover(g), newDrain(g), newRebalance(g), newMigrations(g), newBackup(g), newRestore(g), newImport(g), newConfig(g), newUsers(g), newDev(g),
		newEvents(g), newVoters(g), newRecover(g), newFinalizeUpgrade(g), newTop(g), newDoctor(g), newSupportBundle(g), newAssemble(g),
	)
	return root
}

// noCommand returns an error for an unknown command.
func noCommand(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	text := fmt.Sprintf("unknown command %q for %q", args[0], cmd.CommandPath())
	if near := cmd.SuggestionsFor(args[0]); len(near) > 0 {
		text += "; did you mean " + strings.Join(near, " or ") + "?"
	}
	return &usageError{errors.New(text)}
}

func envOr(name, fallback string) string {
	if v := os.Getenv(name); v != "" {
		return v
	}
	return fallback
}

// exactly is cobra.ExactArgs, but returns a usageError.
func exactly(n int) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if err := cobra.ExactArgs(n)(cmd, args); err != nil {
			return &usageError{fmt.Errorf("%w; usage: %s", err, cmd.UseLine())}
		}
		return nil
	}
}

func (g *global) json() bool { return g.output == "json" }

// conns runs f with connections and then closes them.
func (g *global) conns(f func(c *clusterctl.Conns) error) error {
	tlsFromEnvironment(&g.tls)
	secure, err := g.tls.Config()
	if err != nil {
		return err
	}
	c := clusterctl.NewConns(clusterctl.Options{Password: g.password, TLS: secure, Timeout: g.timeout})
	defer c.Close()
	return f(c)
}

// ask runs f with connections and the address of a member that answers.
func (g *global) ask(ctx context.Context, f func(c *clusterctl.Conns, seed string) error) error {
	return g.conns(func(c *clusterctl.Conns) error {
		seed, err := c.FirstOf(ctx, g.addrs)
		if err != nil {
			return err
		}
		return f(c, seed)
	})
}

// planFlags adds the flags of commands that make a plan.
func (g *global) planFlags(cmd *cobra.Command) *cobra.Command {
	cmd.Flags().BoolVar(&g.dryRun, "dry-run", false, "print the plan and change nothing")
	cmd.Flags().BoolVarP(&g.yes, "yes", "y", false, "do not ask for confirmation")
	return cmd
}

// plan is a plan that execute can show and apply.
type plan interface {
	Print(w io.Writer, asJSON bool) error
	Empty() bool   // there is nothing to do
	Changes() bool // it changes the cluster or its data
	Apply(ctx context.Context, c *clusterctl.Conns, pr clusterctl.Progress) error
}

// preflighter is a plan that depends on data outside of the cluster. A dry run reads that data too.
type preflighter interface {
	Preflight(ctx context.Context, c *clusterctl.Conns, pr clusterctl.Progress) error
}

// execute prints the plan, asks for confirmation if it changes anything, and applies it. With
// --output json it also prints the plan to standard output at the end.
func (g *global) execute(ctx context.Context, c *clusterctl.Conns, p plan) error {
	if g.dryRun {
		if p, ok := p.(preflighter); ok {
			if err := p.Preflight(ctx, c, clusterctl.NewTerminal(g.t.err, g.t.errTTY)); err != nil {
				return err
			}
		}
		return p.Print(g.t.out, g.json())
	}
	if err := p.Print(g.t.err, false); err != nil {
		return err
	}
	if !p.Empty() {
		if p.Changes() {
			if err := g.confirm(ctx); err != nil {
				return err
			}
		}
		if err := p.Apply(ctx, c, clusterctl.NewTerminal(g.t.err, g.t.errTTY)); err != nil {
			return err
		}
	}
	if g.json() {
		return p.Print(g.t.out, true)
	}
	return nil
}

// confirm asks whether to apply a plan.
func (g *global) confirm(ctx context.Context) error { return g.question(ctx, "apply this plan?") }

// question asks the operator for a yes. --yes skips it.
func (g *global) question(ctx context.Context, text string) error {
	if g.yes {
		return nil
	}
	if !g.t.inTTY {
		return &usageError{errors.New("standard input is not a terminal: confirm with --yes")}
	}
	if _, err := fmt.Fprint(g.t.err, text, " (yes/no) "); err != nil {
		return err
	}
	answer := make(chan string, 1)
	go func() { // ends with the line, or with the process
		line, _ := bufio.NewReader(g.t.in).ReadString('\n') // the end of the input is not a yes
		answer <- strings.ToLower(strings.TrimSpace(line))
	}()
	select {
	case a := <-answer:
		if a == "yes" || a == "y" {
			return nil
		}
		return clusterctl.ErrDeclined
	case <-ctx.Done():
		return clusterctl.ErrDeclined
	}
}
