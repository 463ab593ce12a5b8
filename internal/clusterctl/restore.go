package clusterctl

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"

	"github.com/redwingdb/redwing/internal/clusterctl/transfer"
	"github.com/redwingdb/redwing/internal/disk"
	"github.com/redwingdb/redwing/internal/slots"
)

// RestoreOptions say what happens to existing keys of the cluster.
type RestoreOptions struct {
	Merge   bool // allow a cluster that has keys
	Replace bool // replace existing keys by those of the backup; otherwise they are kept
}

// Restore is the plan of a restore, and its result.
type Restore struct {
	Plan
	Result *RestoreResult `json:"result,omitempty"`

	o         RestoreOptions
	fsys      disk.FS
	seed, dir string
	manifest  *Manifest
	id        string
	left      *restoreState // the state left by an interrupted restore, or nil
}

// RestoreResult sums up a restore.
type RestoreResult struct {
	Keys     int64 `json:"keys"`          // in the backup
	Kept     int64 `json:"keys_kept"`     // the cluster had them already and kept its own values
	Skipped  int64 `json:"keys_skipped"`  // an interrupted restore had written them with the same values
	Compared int64 `json:"keys_compared"` // read back at the end
	Total    int64 `json:"cluster_keys"`  // of the cluster after the restore

	Notes orEmpty[string] `json:"notes"`
}

// Print writes the plan as text, or the plan and its result as JSON.
func (r *Restore) Print(w io.Writer, asJSON bool) error {
	if asJSON {
		return PrintJSON(w, r)
	}
	return r.Plan.Print(w, false)
}

// PlanRestore makes the plan that loads the backup in dir into the cluster of seed. The layout of
// the cluster does not matter: each key goes to the owner of its slot.
func PlanRestore(ctx context.Context, c *Conns, fsys disk.FS, seed, dir string, o RestoreOptions) (*Restore, error) {
	if o.Replace && !o.Merge {
		return nil, fmt.Errorf("%w: --replace needs --merge", ErrUsage)
	}
	m, err := ReadManifest(fsys, dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w: --from: %s does not exist", ErrUsage, dir)
	}
	if err != nil {
		return nil, err
	}
	st, err := c.State(ctx, seed)
	if err != nil {
		return nil, err
	}
	if covered := st.Covered(); covered.Len() != slots.Count {
		return nil, fmt.Errorf("%d of %d slots of the cluster have no owner", slots.Count-covered.Len(), slots.Count)
	}
	if need := m.databases(); need > 1 {
		have, err := c.databases(ctx, seed)
		if err != nil {
			return nil, err
		}
		if have < need {
			return nil, fmt.Errorf("the backup has keys in database %d, but the cluster has only %s (cluster-databases)", need-1, Count(int64(have), "database"))
		}
	}
	r := &Restore{Plan: Plan{Title: "restore the backup " + dir + " into the cluster of " + seed}, o: o, fsys: fsys, seed: seed, dir: dir, manifest: m, id: m.id()}
	if err := r.planKeys(ctx, c, st); err != nil {
		return nil, err
	}
	r.Notes = append(r.Notes, fmt.Sprintf("the backup is of cluster %s at %s; all files are checked before the first key is written", shortID(m.Cluster), m.Created.Format("2006-01-02 15:04:05 MST")))
	for i := range m.Shards {
		s := &m.Shards[i]
		r.Steps = append(r.Steps, Step{Action: Load, Node: s.File, Target: seed, Keys: s.Keys, Bytes: s.Bytes})
	}
	return r, nil
}

// databases returns how many databases the cluster of a node has.
func (c *Conns) databases(ctx context.Context, addr string) (int, error) {
	r, err := c.client(dialAddr(addr)).ConfigGet(ctx, "cluster-databases").Result()
	if err != nil {
		return 0, fmt.Errorf("%s: %w", addr, err)
	}
	return max(1, int(number(r["cluster-databases"]))), nil
}

// planKeys decides what happens to existing keys of the cluster.
func (r *Restore) planKeys(ctx context.Context, c *Conns, st *State) error {
	keys, err := c.countKeys(ctx, st)
	if err != nil {
		return err
	}
	if r.left, err = c.restoreState(ctx, st); err != nil {
		return err
	}
	if r.left != nil {
		if why := r.left.refuses(r.id, r.o); why != "" {
			return errors.New(why)
		}
		keys--
	}
	switch {
	case r.continues():
		r.Notes = append(r.Notes, fmt.Sprintf("an interrupted restore of this backup continues: the %d keys in the cluster are compared with it, and skipped", keys))
	case keys == 0:
	case r.o.Replace:
		r.Notes = append(r.Notes, fmt.Sprintf("the cluster has %s: those that are also in the backup are replaced, the others stay", Count(keys, "key")))
	case r.o.Merge:
		r.Notes = append(r.Notes, fmt.Sprintf("the cluster has %s; all of them stay, and keys that exist in both are not restored", Count(keys, "key")))
	default:
		marker, err := c.marker(ctx, st)
		if err != nil {
			return err
		}
		if marker != "" {
			return fmt.Errorf("the cluster has the keys of an unfinished import (%s): finish it, or delete all keys (FLUSHALL on each primary)", marker)
		}
		return fmt.Errorf("the cluster has %s: restore into an empty one, or use --merge to keep them, or --merge --replace to replace those that are in the backup", Count(keys, "key"))
	}
	return nil
}

// continues reports whether r continues an interrupted restore into an empty cluster.
func (r *Restore) continues() bool { return r.left != nil && !r.o.Merge }

// Preflight reads all files of the backup, and returns an error if one of them is damaged or cannot be
// read. It changes nothing.
func (r *Restore) Preflight(ctx context.Context, _ *Conns, pr Progress) error {
	_, err := VerifyBackup(ctx, r.fsys, r.dir, pr)
	return err
}

// Apply restores the backup. If it is interrupted, the same restore continues it.
func (r *Restore) Apply(ctx context.Context, c *Conns, pr Progress) error {
	if err := r.Preflight(ctx, c, pr); err != nil {
		return err
	}
	for i, s := range r.Steps {
		pr.Step(i, len(r.Steps), s)
	}
	run := newRestoreRun(r, c, pr)
	err := run.run(ctx)
	pr.Done()
	return err
}

// targetOptions returns how a Target writes to the cluster of seed.
func (c *Conns) targetOptions(seed string) transfer.TargetOptions {
	known := []string{seed}
	return transfer.TargetOptions{
		Endpoint: c.endpoint(seed),
		// Only one goroutine calls it at a time.
		Layout: func(ctx context.Context) ([]transfer.Owner, error) {
			st, err := c.AnyState(ctx, known)
			if err != nil {
				return nil, err
			}
			known = st.addrs()
			var out []transfer.Owner
			for _, n := range st.Primaries() {
				if n.Slots.Empty() {
					continue
				}
				out = append(out, transfer.Owner{Addr: dialAddr(n.Addr), Slots: n.Slots, Replicated: st.hasReplica(n)})
			}
			return out, nil
		},
	}
}

// noReplicaNote is the note on a primary whose replicas have not confirmed the writes.
func noReplicaNote(addr string) string {
	return addr + " has no replica that follows: keep it alive until one does"
}

// hasReplica reports whether a primary has a live replica.
func (s *State) hasReplica(n *Node) bool {
	return slices.ContainsFunc(s.ReplicasOf(n.ID), func(r *Node) bool { return !r.Failed() })
}
