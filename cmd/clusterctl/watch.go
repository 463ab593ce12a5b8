package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/redwingdb/redwing/internal/clusterctl"
)

// colours reports whether the output may have colours (https://no-color.org).
func (t terminal) colours() clusterctl.Colours {
	return clusterctl.Colours(t.outTTY && os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb")
}

func newTop(g *global) *cobra.Command {
	var once bool
	var interval time.Duration
	cmd := &cobra.Command{
		Use:   "top",
		Short: "Watch the load of every node",
		Long: `Shows what every node does, and the commands that take most time in the whole
cluster, until it is interrupted. CPU is in percent of one core.

--once measures for one interval, prints the result and ends. With -o json each
result is one line.`,
		Example: `  clusterctl -a 10.0.0.1:7000 top
  clusterctl -a 10.0.0.1:7000 top --once -o json`,
		Args: exactly(0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if interval <= 0 {
				return &usageError{fmt.Errorf("--interval %v: must be positive", interval)}
			}
			errEnough := errors.New("measured once")
			err := g.ask(cmd.Context(), func(c *clusterctl.Conns, seed string) error {
				return clusterctl.Top(cmd.Context(), c, seed, interval, func(l *clusterctl.ClusterLoad) error {
					err := g.showLoad(l, once)
					if err == nil && once {
						err = errEnough
					}
					return err
				})
			})
			if errors.Is(err, errEnough) {
				return nil
			}
			return err
		},
	}
	cmd.Flags().BoolVar(&once, "once", false, "print one result and end")
	cmd.Flags().DurationVar(&interval, "interval", time.Second, "time between two results")
	return cmd
}

// showLoad prints a result. On a terminal it takes the place of the last one.
func (g *global) showLoad(l *clusterctl.ClusterLoad, once bool) error {
	if g.json() {
		return json.NewEncoder(g.t.out).Encode(l)
	}
	var text strings.Builder
	if err := clusterctl.PrintLoad(&text, l, g.t.colours()); err != nil {
		return err
	}
	screen := text.String()
	if g.t.outTTY && !once {
		// Home, erase the rest of each line and of the screen: that does not flicker.
		screen = "\x1b[H" + strings.ReplaceAll(screen, "\n", "\x1b[K\n") + "\x1b[J"
	} else if !once {
		screen += "\n"
	}
	_, err := io.WriteString(g.t.out, screen)
	return err
}

func newDoctor(g *global) *cobra.Command {
	return &cobra.Command{
		Use:   "doctor",
		Short: "Check the cluster, its machines and its settings",
		Long: `Does what check does, and looks for what will cause trouble later: clocks, slow
disks, memory and swap, limits, huge pages, certificates, replicas that lag or
run on the machine of their primary, hot slots, and different versions.

It changes nothing. Only errors make the cluster unhealthy (exit code 3).`,
		Example: `  clusterctl -a 10.0.0.1:7000 doctor`,
		Args:    exactly(0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return g.ask(cmd.Context(), func(c *clusterctl.Conns, seed string) error {
				e, err := clusterctl.Examine(cmd.Context(), c, seed)
				if err != nil {
					return err
				}
				if g.json() {
					err = clusterctl.PrintJSON(g.t.out, e)
				} else {
					err = clusterctl.PrintExamination(g.t.out, e, g.t.colours())
				}
				if err == nil && !e.Healthy {
					err = clusterctl.ErrUnhealthy
				}
				return err
			})
		},
	}
}

func newSupportBundle(g *global) *cobra.Command {
	var to string
	cmd := &cobra.Command{
		Use:   "support-bundle",
		Short: "Collect what others need to find a fault, without secrets",
		Long: `Writes an archive with the state, the settings and the events of the cluster. It
has no keys, values, users or passwords, but addresses and names of files. Add
the logs of the nodes yourself.`,
		Example: `  clusterctl -a 10.0.0.1:7000 support-bundle
  clusterctl -a 10.0.0.1:7000 support-bundle --to /tmp/bundle.tar.gz`,
		Args: exactly(0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return g.ask(cmd.Context(), func(c *clusterctl.Conns, seed string) error {
				f, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
				if err != nil {
					return err
				}
				files, err := clusterctl.Bundle(cmd.Context(), c, seed, f)
				if err = errors.Join(err, f.Close()); err != nil {
					return errors.Join(err, os.Remove(to))
				}
				if g.json() {
					return clusterctl.PrintJSON(g.t.out, map[string]any{"file": to, "files": files})
				}
				_, err = fmt.Fprintf(g.t.out, "wrote %s (%s)\n", to, clusterctl.Count(len(files), "file"))
				return err
			})
		},
	}
	cmd.Flags().StringVar(&to, "to", "redwing-support-"+time.Now().UTC().Format("20060102-150405")+".tar.gz", "`FILE` to write; it must not exist")
	cmd.Flags().Lookup("to").DefValue = "redwing-support-<time>.tar.gz"
	return cmd
}
