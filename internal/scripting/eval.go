package scripting

import (
	"github.com/redwingdb/redwing/internal/command"
	"github.com/redwingdb/redwing/internal/engine"
	"github.com/redwingdb/redwing/internal/resp"
)

// Source of the texts: Redis 7.2, eval.c, evalGenericCommand, and script.c, scriptPrepareForRun.
var (
	errNegativeKeys = resp.NewError("ERR Number of keys can't be negative")
	errReadOnlyEval = resp.NewError("ERR Can not execute a script with write flag using *_ro command.")
	errNoCluster    = resp.NewError("ERR Can not run script on cluster, 'no-cluster' flag is set.")
)

// finder returns the script that the second word of a request means.
type finder func(word []byte) (*script, *resp.Error)

// evaluation is one of the commands that run a script.
type evaluation struct {
	runtime  *Runtime
	find     finder
	readOnly bool
}

// firstKey is the argument that is the first key, if there is one.
const firstKey = 3

// numKeys returns the number of keys of a request.
func numKeys(args [][]byte) (int, *resp.Error) {
	n, ok := command.ParseInt(args[2])
	switch {
	case !ok:
		return 0, resp.ErrNotInteger
	case n > int64(len(args)-3):
		return 0, resp.ErrTooManyKeys
	case n < 0:
		return 0, errNegativeKeys
	}
	return int(n), nil
}

// prepare is Spec.Prepare. It compiles a new script before anything is locked.
func (v *evaluation) prepare(of command.Flags) func(args [][]byte) (any, command.Flags) {
	return func(args [][]byte) (any, command.Flags) {
		if _, e := numKeys(args); e != nil {
			return e, of
		}
		s, e := v.find(args[1])
		if e != nil {
			return e, of
		}
		return s, s.flags(of)
	}
}

// script returns the script of the current request.
func (v *evaluation) script(c *command.Ctx) (*script, *resp.Error) {
	switch p := c.Prepared.(type) {
	case *script:
		return p, nil
	case *resp.Error:
		return nil, p
	}
	return v.find(c.Args[1])
}

// shards is Spec.ShardsFor.
func (v *evaluation) shards(c *command.Ctx) engine.ShardMask {
	n, e := numKeys(c.Args)
	if e != nil {
		return 0
	}
	s, e := v.script(c)
	switch {
	case e == nil:
		return s.shards(c, n)
	case c.Prepared == nil: // within EXEC: the script may be loaded by the time its turn comes
		return c.Keyspace.AllShards()
	}
	return 0
}

// run is the handler. After ErrSlow c.Prepared may be the run that goes on.
func (v *evaluation) run(c *command.Ctx) error {
	prepared := c.Prepared
	if m, ok := prepared.(*machine); ok {
		c.Prepared = nil
		return m.resume(c)
	}
	n, e := numKeys(c.Args)
	if e != nil {
		return e
	}
	s, e := v.script(c)
	c.Prepared = nil
	switch {
	case e != nil:
		return e
	case v.readOnly && s.options&(undeclared|noWrites) == 0:
		return errReadOnlyEval
	case v.runtime.o.Cluster && s.options&noCluster != 0:
		return errNoCluster
	case c.Client == nil && !c.Owner: // a stream can't go on with half a run
		return command.ErrSlow
	}
	code, e := v.runtime.cache.code(s)
	if e != nil {
		return e
	}
	m := v.runtime.take()
	m.noWrite = v.readOnly || s.options&noWrites != 0
	return m.start(c, s, code, c.Args[3:3+n], c.Args[3+n:])
}
