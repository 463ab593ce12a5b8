package scripting

import (
	"slices"
	"strings"

	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/command"
	"github.com/redwingdb/redwing/internal/engine"
	"github.com/redwingdb/redwing/internal/lua"
	"github.com/redwingdb/redwing/internal/resp"
	"github.com/redwingdb/redwing/internal/slots"
)

// library is a function library. Its functions share one machine, since they share locals that stay
// from call to call.
type library struct {
	name string
	text []byte
	// functions are sorted by name.
	functions []*function
	machine   *machine
	codeBytes int
	// slot is that of the name. Who runs a function holds its data shard, as well as those of the keys.
	slot slots.Slot
}

// function is a function that clients can call. The script in it has no code of its own.
type function struct {
	script
	lib         *library
	description string // "" with described false: none
	described   bool
	callback    lua.Value
}

// registry is an unchangeable set of libraries.
type registry struct {
	libraries []*library           // by name
	functions map[string]*function // by name in lower case
	texts     [][]byte
	bytes     int64 // of their texts and code
}

var (
	errNoFunction = resp.NewError("ERR Function not found")
	errNoLibrary  = resp.NewError("ERR Library not found")
)

// function returns the function that a client names, in any letter case.
func (g *registry) function(name []byte) (*function, *resp.Error) {
	var room [64]byte
	lower := append(room[:0], name...)
	for i, b := range lower {
		if 'A' <= b && b <= 'Z' {
			lower[i] = b + 'a' - 'A'
		}
	}
	if f := g.functions[string(lower)]; f != nil {
		return f, nil
	}
	return nil, errNoFunction
}

// named returns the library with a name, or nil.
func (g *registry) named(name string) *library {
	for _, l := range g.libraries {
		if l.name == name {
			return l
		}
	}
	return nil
}

// without returns the libraries but that with a name.
func (g *registry) without(name string) []*library {
	return slices.DeleteFunc(slices.Clone(g.libraries), func(l *library) bool { return l.name == name })
}

// newRegistry returns a registry of libraries. twice is the name of a function that an earlier library
// has, too, and keeps, or "".
func newRegistry(libraries []*library) (g *registry, twice string) {
	g = &registry{libraries: libraries, functions: map[string]*function{}}
	for _, l := range libraries {
		g.bytes += int64(len(l.text) + l.codeBytes)
		for _, f := range l.functions {
			key := strings.ToLower(f.name)
			switch other := g.functions[key]; {
			case other == nil:
				g.functions[key] = f
			case other.lib != l:
				twice = f.name
			}
		}
	}
	slices.SortStableFunc(g.libraries, func(a, b *library) int { return strings.Compare(a.name, b.name) })
	for _, l := range g.libraries {
		g.texts = append(g.texts, l.text)
	}
	return g, twice
}

// setFunctions replaces all libraries. REQUIRES: all shards owned, or no client can run a function.
func (r *Runtime) setFunctions(g *registry) {
	old := r.functions.Swap(g)
	r.o.Keyspace.CountBytes(g.bytes - old.bytes)
	for _, l := range old.libraries {
		if l.machine != nil && !slices.Contains(g.libraries, l) {
			r.forget(l.machine)
		}
	}
	for _, l := range g.libraries {
		if l.machine != nil && !slices.Contains(old.libraries, l) {
			r.remember(l.machine)
		}
	}
}

// Libraries implements persist.Libraries.
func (r *Runtime) Libraries() [][]byte { return r.functions.Load().texts }

// ReplaceLibraries implements persist.Libraries. A library that cannot be loaded has no functions, but
// stays in files and for replicas.
func (r *Runtime) ReplaceLibraries(texts [][]byte) {
	libraries := make([]*library, 0, len(texts))
	for _, text := range texts {
		libraries = append(libraries, r.keepLibrary(text))
	}
	g, twice := newRegistry(libraries)
	if twice != "" {
		r.log.Warn("two libraries have the same function", zap.String("function", twice))
	}
	r.setFunctions(g)
}

// keepLibrary loads a library that another server has accepted.
func (r *Runtime) keepLibrary(text []byte) *library {
	l, e := parseLibrary(text)
	if e == nil {
		e = r.load(l, keepTime)
	}
	if e != nil {
		r.log.Error("function library cannot be used; its text is kept", zap.String("library", l.name), zap.String("reason", e.Error()))
	}
	return l
}

// count returns the number of functions.
func (g *registry) count() (n int) {
	for _, l := range g.libraries {
		n += len(l.functions)
	}
	return n
}

// fcall is FCALL or FCALL_RO.
type fcall struct {
	runtime  *Runtime
	readOnly bool
}

// Source of the text: Redis 7.2, functions.c, fcallCommandGeneric.
var errBadNumKeys = resp.NewError("ERR Bad number of keys provided")

// prepare is Spec.Prepare: a function is admitted by its own flags.
func (v *fcall) prepare(of command.Flags) func(args [][]byte) (any, command.Flags) {
	return func(args [][]byte) (any, command.Flags) {
		f, e := v.runtime.functions.Load().function(args[1])
		if e != nil {
			return e, of
		}
		return f, f.flags(of)
	}
}

// shards is Spec.ShardsFor: that of the library, and those of an EVAL. There is at least one, so that
// no library is loaded while the function runs. Until they are locked the function can be replaced by one
// that needs others. A single call then arrives again; an EXEC cannot, so it takes all.
func (v *fcall) shards(c *command.Ctx) engine.ShardMask {
	switch f := c.Prepared.(type) {
	case *function:
		n, _ := numKeys(c.Args)
		return c.Keyspace.Mask(f.lib.slot) | f.shards(c, n)
	case *resp.Error:
		return 0
	}
	return c.Keyspace.AllShards()
}

// run is the handler. After ErrSlow c.Prepared may be the run that goes on.
func (v *fcall) run(c *command.Ctx) error {
	prepared := c.Prepared
	c.Prepared = nil
	switch p := prepared.(type) {
	case *machine:
		return p.resume(c)
	case *resp.Error:
		return p
	}
	f, e := v.runtime.functions.Load().function(c.Args[1])
	switch {
	case e != nil:
		return e
	case prepared != nil && prepared != f:
		return command.ErrAgain
	}
	n, e := numKeys(c.Args)
	switch {
	case e == resp.ErrNotInteger:
		return errBadNumKeys
	case e != nil:
		return e
	case v.readOnly && f.options&noWrites == 0:
		return errReadOnlyEval
	case v.runtime.o.Cluster && f.options&noCluster != 0:
		return errNoCluster
	case c.Client == nil && !c.Owner: // a stream can't go on with half a run
		return command.ErrSlow
	}
	m, e := f.lib.ready()
	if e != nil {
		return e
	}
	m.noWrite = v.readOnly || f.options&noWrites != 0
	return m.startFunction(c, f, c.Args[3:3+n], c.Args[3+n:])
}

// ready returns the machine. After a failure of the engine the library is loaded again, and its locals
// start anew.
func (l *library) ready() (*machine, *resp.Error) {
	if !l.machine.state.Broken() {
		return l.machine, nil
	}
	r, fresh := l.machine.runtime, &library{name: l.name, text: l.text}
	if e := r.load(fresh, keepTime); e != nil {
		return nil, e
	}
	r.forget(l.machine)
	r.remember(fresh.machine)
	l.machine = fresh.machine
	for i, f := range l.functions {
		f.callback = fresh.functions[i].callback
	}
	return l.machine, nil
}
