package main

import (
	"fmt"
	"os"

	"github.com/redwingdb/redwing/internal/clusterctl"
	"github.com/redwingdb/redwing/internal/disk"
	"github.com/spf13/cobra"
)

func newBackup(g *global) *cobra.Command {
	var to, verify string
	cmd := &cobra.Command{
		Use:   "backup --to DIR | --verify DIR",
		Short: "Back up the cluster, or verify a backup",
		Long: `Writes the data of the cluster to a directory: an RDB file per shard, and a
manifest with checksums. Each shard is read from a healthy replica if it has
one. Each file is a snapshot of its shard; the snapshots are not taken at the
same instant.

The manifest is written last. A directory without it does not hold a complete
backup.

--verify checks the files of a backup against its manifest. It needs no cluster.`,
		Example: `  clusterctl -a 10.0.0.1:7000 backup --to /backup/2024-05-01
  clusterctl backup --verify /backup/2024-05-01`,
		Args: exactly(0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			switch {
			case (to == "") == (verify == ""):
				return &usageError{fmt.Errorf("one of --to and --verify is needed; usage: %s", cmd.UseLine())}
			case verify != "":
				m, err := clusterctl.VerifyBackup(cmd.Context(), disk.OS{}, verify, clusterctl.NewTerminal(g.t.err, g.t.errTTY))
				if err != nil {
					return err
				}
				return g.printManifest(m)
			}
			return g.ask(cmd.Context(), func(c *clusterctl.Conns, seed string) error {
				b, err := clusterctl.PlanBackup(cmd.Context(), c, disk.OS{}, seed, to)
				if err != nil {
					return err
				}
				if err := g.execute(cmd.Context(), c, b); err != nil || b.Result == nil || g.json() {
					return err
				}
				return g.printManifest(b.Result)
			})
		},
	}
	cmd.Flags().StringVar(&to, "to", "", "`DIR` to write to; it is created if it does not exist")
	cmd.Flags().StringVar(&verify, "verify", "", "`DIR` of the backup to check")
	return g.planFlags(cmd)
}

func (g *global) printManifest(m *clusterctl.Manifest) error {
	if g.json() {
		return clusterctl.PrintJSON(g.t.out, m)
	}
	return clusterctl.PrintManifest(g.t.out, m)
}

func newRestore(g *global) *cobra.Command {
	var from string
	var o clusterctl.RestoreOptions
	cmd := &cobra.Command{
		Use:   "restore --from DIR",
		Short: "Restore a backup",
		Long: `Loads a backup into a cluster, which may have a different number of shards. All
files are checked against the manifest before the first key is written, and in a
dry run. Keys that have expired since the backup are left out.

The cluster must be empty. With --merge it may have keys. A key that exists in
both is kept as it is, or replaced by that of the backup with --replace.

If the restore is interrupted, run the same command again to finish it.`,
		Example: `  clusterctl -a 10.0.0.1:7000 restore --from /backup/2024-05-01 --dry-run
  clusterctl -a 10.0.0.1:7000 restore --from /backup/2024-05-01 --yes`,
		Args: exactly(0),
		RunE: g.withConns(func(cmd *cobra.Command, c *clusterctl.Conns, seed string) error {
			r, err := clusterctl.PlanRestore(cmd.Context(), c, disk.OS{}, seed, from, o)
			if err != nil {
				return err
			}
			if err := g.execute(cmd.Context(), c, r); err != nil || r.Result == nil || g.json() {
				return err
			}
			return clusterctl.PrintRestore(g.t.out, r.Result)
		}),
	}
	cmd.Flags().StringVar(&from, "from", "", "`DIR` of the backup")
	cmd.Flags().BoolVar(&o.Merge, "merge", false, "restore into a cluster that has keys")
	cmd.Flags().BoolVar(&o.Replace, "replace", false, "with --merge: replace existing keys by those of the backup")
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error { return requireFlags(cmd, "from") }
	return g.planFlags(cmd)
}

func newImport(g *global) *cobra.Command {
	o := clusterctl.ImportOptions{Password: os.Getenv("CLUSTERCTL_FROM_PASSWORD")}
	cmd := &cobra.Command{
		Use:   "import --from HOST:PORT",
		Short: "Copy a running Redis or Valkey server or cluster",
		Long: `Copies the data of a running Redis or Valkey server, or of all primaries of a
cluster. Clients can keep using the source meanwhile: clusterctl connects as a
replica, copies a snapshot and then follows the writes.

When the copy has caught up, clusterctl asks whether to cut over. It then pauses
writes at the source (CLIENT PAUSE WRITE), copies the rest and compares both
sides. After that, point your clients at the new cluster. With --no-pause you
have to stop the writers yourself.

Before it deletes or replaces keys of this cluster, and in a dry run, clusterctl
reads a whole snapshot of the source, to be sure that it can copy all of it.

If the source has keys in several databases, choose one with --db. The data of
the source is not changed. If the import is interrupted, run the same command
again: it deletes what it has copied and starts over.`,
		Example: `  clusterctl -a 10.0.0.1:7000 import --from 10.0.9.1:6379 --dry-run
  clusterctl -a 10.0.0.1:7000 import --from 10.0.9.1:6379 --yes
  clusterctl -a 10.0.0.1:7000 import --from 10.0.9.1:6379 --db 3 --merge --no-pause
  clusterctl -a 10.0.0.1:7000 import --from redis.example:6380 --from-tls --from-cacert ca.pem --yes`,
		Args: exactly(0),
		RunE: g.withConns(func(cmd *cobra.Command, c *clusterctl.Conns, seed string) error {
			o.Confirm = g.question
			p, err := clusterctl.PlanImport(cmd.Context(), c, seed, o)
			if err != nil {
				return err
			}
			if err := g.execute(cmd.Context(), c, p); err != nil || p.Result == nil || g.json() {
				return err
			}
			return clusterctl.PrintImport(g.t.out, p.Result)
		}),
	}
	f := cmd.Flags()
	f.StringVar(&o.From, "from", "", "`HOST:PORT` of the server, or of any node of the cluster, to copy")
	f.StringVar(&o.User, "from-user", "", "user name at the source")
	f.StringVar(&o.Password, "from-password", o.Password, "password at the source; CLUSTERCTL_FROM_PASSWORD is safer")
	f.Lookup("from-password").DefValue = ""
	addTLSFlags(f, &o.TLS, "from-", "the source")
	f.IntVar(&o.DB, "db", -1, "database to copy (default: the only one that has keys)")
	f.Lookup("db").DefValue = "0" // hides the default -1: pflag omits 0
	f.BoolVar(&o.Merge, "merge", false, "import into a cluster that has keys; existing keys are replaced")
	f.BoolVar(&o.Flush, "flush", false, "delete all keys of this cluster first")
	f.BoolVar(&o.NoPause, "no-pause", false, "do not pause writes at the source: its writers are stopped")
	f.DurationVar(&o.Pause, "pause", clusterctl.DefaultPause, "how long writes at the source stay paused after the cut-over")
	f.IntVar(&o.Samples, "samples", clusterctl.DefaultSamples, "number of keys per server whose content is compared")
	f.StringVar(&o.TempDir, "temp-dir", "", "`DIR` for writes that do not fit into memory (default: the system's)")
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error { return requireFlags(cmd, "from") }
	return g.planFlags(cmd)
}

// withConns returns the RunE of a command that makes and executes its plan itself.
func (g *global) withConns(run func(cmd *cobra.Command, c *clusterctl.Conns, seed string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, _ []string) error {
		return g.ask(cmd.Context(), func(c *clusterctl.Conns, seed string) error { return run(cmd, c, seed) })
	}
}

// requireFlags returns an error if one of the flags is missing.
func requireFlags(cmd *cobra.Command, flags ...string) error {
	for _, name := range flags {
		if !cmd.Flags().Changed(name) {
			return &usageError{fmt.Errorf("--%s is missing; usage: %s", name, cmd.Use)}
		}
	}
	return nil
}
