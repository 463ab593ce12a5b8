package clusterctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/redwingdb/redwing/internal/persist/rdb"
)

// Function libraries belong to a shard, not to slots. FUNCTION LOAD reaches only the primaries to which
// a client sends it, and a slot move copies no library. So clusterctl copies libraries to new nodes and to
// the targets of moves, and reports shards that differ. It never replaces a library of a member, because
// it cannot know which version is the newer one.

// ErrLibraryConflict is returned for a plan that moves slots between shards with different versions of a
// function library.
var ErrLibraryConflict = errors.New("function libraries differ")

// mendLibraries is the advice for shards whose libraries differ.
const mendLibraries = "send FUNCTION LOAD REPLACE with the right version, or FUNCTION DELETE, to every primary"

// libraries are the source texts of function libraries, by name.
type libraries map[string]string

// libraries returns the function libraries of the node at addr.
func (c *Conns) libraries(ctx context.Context, addr string) (libraries, error) {
	reply, err := c.Do(ctx, addr, "FUNCTION", "LIST", "WITHCODE")
	if err != nil && !withoutFunctions(err) {
		return nil, err
	}
	out := libraries{}
	list, _ := reply.([]any)
	for _, item := range list {
		pairs, _ := item.([]any)
		fields := map[string]string{}
		for i := 0; i+1 < len(pairs); i += 2 {
			fields[fmt.Sprint(pairs[i])], _ = pairs[i+1].(string)
		}
		out[fields["library_name"]] = fields["library_code"]
	}
	return out, nil
}

// librariesOf returns the libraries of each node of addrs, and the first error. Those of a node with an
// error are nil.
func (c *Conns) librariesOf(ctx context.Context, addrs []string) ([]libraries, error) {
	all, errs := make([]libraries, len(addrs)), make([]error, len(addrs))
	each(len(addrs), func(i int) { all[i], errs[i] = c.libraries(ctx, addrs[i]) })
	return all, cmp.Or(errs...)
}

// loadLibraries loads libs into the node at addr, all or none.
func (c *Conns) loadLibraries(ctx context.Context, addr string, libs libraries) error {
	var texts [][]byte
	for _, name := range libs.names() {
		texts = append(texts, []byte(libs[name]))
	}
	return c.loadFunctions(ctx, addr, string(rdb.AppendLibraries(nil, texts)))
}

func (l libraries) names() []string { return slices.Sorted(maps.Keys(l)) }

// missingIn returns the libraries of l that other lacks, and the names of those that other has in
// another version.
func (l libraries) missingIn(other libraries) (missing libraries, conflicts []string) {
	missing = libraries{}
	for _, name := range l.names() {
		if text, ok := other[name]; !ok {
			missing[name] = l[name]
		} else if text != l[name] {
			conflicts = append(conflicts, name)
		}
	}
	return missing, conflicts
}

func errLibraryConflict(source, target string, names []string) error {
	return fmt.Errorf("%w: FCALL on the slots of %s would run another version of %s on %s: %s",
		ErrLibraryConflict, source, strings.Join(names, ", "), target, mendLibraries)
}

// servingAddrs returns the addresses of the live primaries that own slots.
func (s *State) servingAddrs() []string {
	return addrsOf(slices.DeleteFunc(s.Primaries(), func(n *Node) bool { return n.Failed() || n.Slots.Empty() }))
}

// seedLibraries gives the new node at addr the libraries of all primaries of st, which is the state
// of the member at seed. A library with several versions is left out: a move brings that of its source.
func (c *Conns) seedLibraries(ctx context.Context, st *State, seed, addr string) error {
	addrs := st.servingAddrs()
	if i := slices.Index(addrs, st.Node(st.Self).Addr); i >= 0 {
		addrs[i] = seed // the announced address may be unknown or out of reach
	}
	all, err := c.librariesOf(ctx, addrs)
	if err != nil {
		return err
	}
	union, ambiguous := libraries{}, []string(nil)
	for _, libs := range all {
		missing, conflicts := libs.missingIn(union)
		maps.Copy(union, missing)
		ambiguous = append(ambiguous, conflicts...)
	}
	for _, name := range ambiguous {
		delete(union, name)
	}
	return c.loadLibraries(ctx, addr, union)
}

// planLibraries puts a CopyLibraries step before the moves of p for each source with libraries that its
// target lacks. It returns ErrLibraryConflict if the target has, or would get, another version.
func (p *Plan) planLibraries(ctx context.Context, c *Conns, st *State) error {
	moves := slices.DeleteFunc(slices.Clone(p.Steps), func(s Step) bool {
		return s.Action != MoveSlots || st.Node(s.NodeID).Failed() || st.Node(s.TargetID).Failed()
	})
	addrs := slices.Compact(slices.Sorted(slices.Values(endsOf(moves))))
	all, err := c.librariesOf(ctx, addrs)
	if err != nil && strings.Contains(err.Error(), "NOPERM") {
		p.Notes = append(p.Notes, functionsNote(err))
		return nil
	}
	if err != nil {
		return err
	}
	var copies []Step
	for _, s := range moves {
		source, target := all[slices.Index(addrs, s.Node)], all[slices.Index(addrs, s.Target)]
		missing, conflicts := source.missingIn(target)
		if len(conflicts) > 0 {
			return errLibraryConflict(s.Node, s.Target, conflicts)
		}
		if len(missing) > 0 {
			maps.Copy(target, missing)
			copies = append(copies, Step{
				Action: CopyLibraries, Node: s.Node, NodeID: s.NodeID, Target: s.Target, TargetID: s.TargetID, Libraries: missing.names(),
			})
		}
	}
	p.Steps = append(copies, p.Steps...)
	return nil
}

// copyLibraries applies a CopyLibraries step. As in a move, its nodes stand for their shards.
func (s Step) copyLibraries(ctx context.Context, c *Conns) error {
	st, err := c.AnyState(ctx, []string{s.Node, s.Target})
	if err != nil {
		return err
	}
	source, target := st.PrimaryOf(s.NodeID), st.PrimaryOf(s.TargetID)
	if source == nil || target == nil {
		return fmt.Errorf("%w: %s or %s is no longer a member", ErrStalePlan, s.Node, s.Target)
	}
	both, err := c.librariesOf(ctx, []string{source.Addr, target.Addr})
	if err != nil {
		return err
	}
	missing, conflicts := both[0].missingIn(both[1])
	if len(conflicts) > 0 {
		return errLibraryConflict(source.Addr, target.Addr, conflicts)
	}
	maps.DeleteFunc(missing, func(name, _ string) bool { return !slices.Contains(s.Libraries, name) })
	return c.loadLibraries(ctx, target.Addr, missing)
}

// reportLibraries warns of each library that the primaries with slots do not all have in the same version.
func (r *Report) reportLibraries(ctx context.Context, c *Conns, st *State) {
	addrs := slices.DeleteFunc(st.servingAddrs(), func(addr string) bool { // it may hang, and is reported already
		return slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Node == addr && f.Severity == "error" })
	})
	ctx, cancel := context.WithTimeout(ctx, overviewTimeout)
	defer cancel()
	all, _ := c.librariesOf(ctx, addrs) // a user who may not list functions still gets the other findings
	union, holder := libraries{}, map[string]string{}
	for i, libs := range all {
		missing, _ := libs.missingIn(union)
		for name, text := range missing {
			union[name], holder[name] = text, addrs[i]
		}
	}
	for i, libs := range all {
		if libs == nil {
			continue
		}
		missing, conflicts := union.missingIn(libs)
		for _, name := range missing.names() {
			r.warnf(addrs[i], "lacks the function library %s, which %s has: %s", name, holder[name], mendLibraries)
		}
		for _, name := range conflicts {
			r.warnf(addrs[i], "has another version of the function library %s than %s: %s", name, holder[name], mendLibraries)
		}
	}
}
