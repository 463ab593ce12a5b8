package clusterctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redwingdb/redwing/internal/slots"
)

// Migration is a slot move as its source and target report it in CLUSTER GETSLOTMIGRATIONS.
type Migration struct {
	Name       string    `json:"name"`
	State      string    `json:"state"`
	SourceAddr orNull    `json:"source"`    // "": no longer a member
	Source     string    `json:"source_id"` // the current primary of that shard
	TargetAddr orNull    `json:"target"`
	Target     string    `json:"target_id"`
	SlotCount  int       `json:"slots"`
	Slots      string    `json:"slot_ranges"`
	KeysDone   int64     `json:"keys_done"` // copied so far
	KeysTotal  int64     `json:"keys_total"`
	LagBytes   int64     `json:"lag_bytes"` // writes that the target has not applied yet
	Created    time.Time `json:"created"`
	Updated    time.Time `json:"updated"`
	Message    orNull    `json:"message"`

	bySource bool // reported by the source
}

// Running reports whether the job has not ended.
func (m *Migration) Running() bool {
	return !slices.Contains([]string{"success", "failed", "canceled", "cancelled"}, strings.ToLower(m.State))
}

func (m *Migration) succeeded() bool { return strings.EqualFold(m.State, "success") }

// Count returns how many slots the job moves.
func (m *Migration) Count() int {
	set, err := slots.ParseSet(m.Slots)
	if err != nil {
		return 0
	}
	return set.Len()
}

// Phase returns the state. For a running job it includes the number of copied keys.
func (m *Migration) Phase() string {
	if m.Running() && m.KeysTotal > 0 {
		return fmt.Sprintf("%s, %d of %d keys", m.State, m.KeysDone, m.KeysTotal)
	}
	return m.State
}

func (m *Migration) covers(left *slots.Set) bool {
	set, err := slots.ParseSet(m.Slots)
	return err == nil && set.Intersects(left)
}

// Migrations returns the slot moves of the whole cluster, newest first. A node lists only the jobs
// of its own shard, so one live node of every shard is asked. If both ends report a job, the more
// complete report is used. Migrations fails only if no node answers.
func (c *Conns) Migrations(ctx context.Context, st *State) ([]Migration, error) {
	addrs := st.liveNodes()
	lists := make([][]Migration, len(addrs))
	errs := make([]error, len(addrs))
	each(len(addrs), func(i int) {
		soon, cancel := context.WithTimeout(ctx, overviewTimeout)
		defer cancel()
		lists[i], errs[i] = c.migrationsOf(soon, addrs[i])
	})
	if err := errors.Join(errs...); err != nil && (ctx.Err() != nil || !slices.Contains(errs, nil)) {
		return nil, err
	}
	jobs := mergeMigrations(lists)
	for i := range jobs {
		j := &jobs[i]
		if n := st.Node(j.Source); n != nil {
			j.SourceAddr = orNull(n.Addr)
		}
		if n := st.Node(j.Target); n != nil {
			j.TargetAddr = orNull(n.Addr)
		}
	}
	return jobs, nil
}

// liveNodes returns the address of one live node per shard, the primary if possible.
func (s *State) liveNodes() []string {
	var out []string
	for _, p := range s.Primaries() {
		if n := s.liveNode(p.ID); n != nil {
			out = append(out, n.Addr)
		}
	}
	return out
}

// liveNode returns the primary if it is alive, or else a live replica, or nil.
func (s *State) liveNode(primary string) *Node {
	if n := s.Node(primary); n != nil && !n.Failed() {
		return n
	}
	for _, n := range s.ReplicasOf(primary) {
		if !n.Failed() {
			return n
		}
	}
	return nil
}

func (c *Conns) migrationsOf(ctx context.Context, addr string) ([]Migration, error) {
	reply, err := c.Do(ctx, addr, "CLUSTER", "GETSLOTMIGRATIONS")
	if err != nil {
		return nil, err
	}
	list, ok := reply.([]any)
	if !ok {
		return nil, fmt.Errorf("%s: CLUSTER GETSLOTMIGRATIONS: unexpected reply %T", addr, reply)
	}
	out := make([]Migration, 0, len(list))
	for _, item := range list {
		f := flatten(item)
		out = append(out, Migration{
			Name: f["name"], State: f["state"], Source: f["source_node"], Target: f["target_node"], Slots: f["slot_ranges"],
			KeysDone: number(f["keys_done"]), KeysTotal: number(f["keys_total"]), LagBytes: number(f["remaining_repl_size"]),
			Created: unixTime(f["create_time"]), Updated: unixTime(f["last_update_time"]), Message: orNull(f["message"]),
			bySource: strings.EqualFold(f["operation"], "export"),
		})
		last := &out[len(out)-1]
		last.SlotCount = last.Count()
	}
	return out, nil
}

func unixTime(seconds string) time.Time { return time.Unix(number(seconds), 0).UTC() }

// flatten converts a list of name, value, ... or a map to strings.
func flatten(item any) map[string]string {
	out := map[string]string{}
	switch v := item.(type) {
	case []any:
		for i := 0; i+1 < len(v); i += 2 {
			out[fmt.Sprint(v[i])] = fmt.Sprint(v[i+1])
		}
	case map[any]any:
		for name, value := range v {
			out[fmt.Sprint(name)] = fmt.Sprint(value)
		}
	}
	return out
}

// mergeMigrations merges the reports of both ends into one record per job, newest first.
func mergeMigrations(lists [][]Migration) []Migration {
	at := map[string]int{}
	out := []Migration{}
	for _, list := range lists {
		for _, m := range list {
			i, seen := at[m.Name]
			if !seen {
				at[m.Name] = len(out)
				out = append(out, m)
				continue
			}
			out[i] = moreComplete(out[i], m)
		}
	}
	slices.SortStableFunc(out, func(a, b Migration) int {
		return cmp.Or(b.Created.Compare(a.Created), strings.Compare(a.Name, b.Name)) // independent of the order of the replies
	})
	return out
}

// moreComplete returns the more complete of two reports on a job. An ended job stays ended. Of a
// running job the source knows the number of keys.
func moreComplete(a, b Migration) Migration {
	if a.Running() != b.Running() {
		if b.Running() {
			a, b = b, a
		}
	} else if a.bySource && !b.bySource {
		a, b = b, a
	}
	b.Message = cmp.Or(b.Message, a.Message)
	return b
}

// CancelAll cancels all running slot moves in the cluster of seed, waits until they have ended, and
// returns them. It returns an error if a move has completed before it was cancelled.
func CancelAll(ctx context.Context, c *Conns, seed string) ([]Migration, error) {
	st, b, err := survey(ctx, c, seed)
	if err != nil || len(b.jobs) == 0 {
		return []Migration{}, err
	}
	var errs []error
	cancelled, askedNodes := map[string]bool{}, map[string]bool{}
	for _, j := range b.jobs {
		cancelled[j.Name] = true
		if askedNodes[j.Source] {
			continue
		}
		askedNodes[j.Source] = true
		if n := st.liveNode(j.Source); n == nil {
			errs = append(errs, fmt.Errorf("no node of the shard of %s answers: its moves cannot be cancelled", nodeText(j.Source, j.SourceAddr)))
		} else if _, err := c.Do(ctx, n.Addr, "CLUSTER", "CANCELSLOTMIGRATIONS", "ALL"); err != nil {
			errs = append(errs, err)
		}
	}
	if err := errors.Join(errs...); err != nil {
		return b.jobs, err
	}
	var ended []Migration
	err = waitFor(ctx, c.o.Timeout, func() (bool, string, error) {
		jobs, err := c.Migrations(ctx, st)
		if err != nil {
			return false, err.Error(), nil
		}
		ended = slices.DeleteFunc(jobs, func(j Migration) bool { return !cancelled[j.Name] })
		return !slices.ContainsFunc(ended, func(j Migration) bool { return j.Running() }), "moves are still running", nil
	})
	if err != nil {
		return ended, err
	}
	done := 0
	for i := range ended {
		if ended[i].succeeded() {
			done++
		}
	}
	if done > 0 {
		return ended, fmt.Errorf("%d of %d moves had completed before they could be cancelled", done, len(ended))
	}
	return ended, nil
}
