package scripting

import (
	"errors"
	"math/bits"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/command"
	"github.com/redwingdb/redwing/internal/lua"
	"github.com/redwingdb/redwing/internal/resp"
)

// machine is a Lua state and what it needs to run scripts, one at a time.
type machine struct {
	runtime *Runtime
	state   *lua.State
	nested  command.Nested
	lib     *library // whose functions it runs; nil: it runs scripts
	loading *library // which is being loaded

	// The current run.
	ctx     *command.Ctx
	script  *script
	request [][]byte // the command that runs it
	noWrite bool     // EVAL_RO, or the script says so
	offLoop bool     // it holds up no event loop
	ended   ending
	// coroutine carries the run while it is on an event loop, unless the script is pausable.
	coroutine *coroutine

	paused  bool        // redis.call has stopped the run, to be called again
	results []lua.Value // of a run that has ended, if its reply could not be written on the event loop

	// Buffers of redis.call.
	args     [][]byte
	mostArgs int // that a call of this run had
	numbers  []byte

	watched watched
}

// ending is why a run was killed.
type ending uint8

const (
	notEnded ending = iota
	byUser
	byNode
	abandoned // see Runtime.Abandon
)

// watched is what other goroutines see of a run.
type watched struct {
	// turn is odd while a script runs.
	turn atomic.Uint32
	sync.Mutex
	busy   bool
	wrote  bool
	inExec bool
	killed ending
	shards atomic.Uint64 // held by a busy run
	away   atomic.Bool   // the run is off the loop
	since  time.Time     // when it left the loop
}

// newMachine returns a machine whose global redis is api.
func newMachine(r *Runtime, api *lua.Table) *machine {
	m := &machine{runtime: r}
	m.state = lua.NewState(lua.Options{Paused: m.suspend, Budget: &r.budget})
	m.state.User = m
	m.state.Globals().SetString("redis", lua.TableValue(api))
	return m
}

var nameKeys, nameArgv = lua.Name("KEYS"), lua.Name("ARGV")

// start runs a script from its beginning.
func (m *machine) start(c *command.Ctx, s *script, code *lua.Script, keys, args [][]byte) error {
	m.prepare(c, s, keys)
	k, ok := m.list(keys)
	a, ok2 := m.list(args)
	if !ok || !ok2 {
		m.reset()
		return errArgumentMemory
	}
	g := m.state.Globals()
	g.Set(nameKeys, k)
	g.Set(nameArgv, a)
	m.begin(c)
	return m.finish(m.enter(&entry{code: code}))
}

// startFunction runs a function from its beginning. It may keep its arguments, so they are copied.
func (m *machine) startFunction(c *command.Ctx, f *function, keys, args [][]byte) error {
	m.prepare(c, &f.script, keys)
	own, _ := command.CloneArgs(c.Args[3:])
	if len(keys) > 0 {
		m.nested.Key = own[0]
	}
	k, ok := m.list(own[:len(keys)])
	a, ok2 := m.list(own[len(keys):])
	if !ok || !ok2 {
		m.reset()
		return errArgumentMemory
	}
	m.begin(c)
	return m.finish(m.enter(&entry{callback: f.callback, keys: k, args: a}))
}

// prepare sets what belongs to one run.
func (m *machine) prepare(c *command.Ctx, s *script, keys [][]byte) {
	m.script, m.request = s, c.Args
	m.offLoop, m.ended = c.Owner, notEnded
	n := &m.nested
	n.Out.RESP3, n.DB, n.Declared, n.Single = false, c.DB.DB(), s.usesOnly(len(keys)), s.single
	if len(keys) > 0 {
		n.Key, n.KeySlot = keys[0], c.Slot(firstKey)
	}
	n.AllowOOM, n.OneSlot = s.options&allowOOM != 0, s.options&(undeclared|allowCrossSlot) == 0
	m.state.SetMaxString(int(c.MaxString()))
}

var errArgumentMemory = resp.NewError("ERR not enough memory for the script's arguments")

// list returns a table of strings that lie over b. ok is false if there is not enough memory.
func (m *machine) list(b [][]byte) (list lua.Value, ok bool) {
	size := 0
	if len(b) > 0 { // as if they were appended one by one, which decides about # of what a script changes
		size = 1 << bits.Len(uint(len(b)-1))
	}
	t, ok := m.state.NewList(size)
	if !ok {
		return lua.Nil, false
	}
	for i, s := range b {
		t.SetInt(i+1, lua.StringOver(s))
	}
	return lua.TableValue(t), true
}

// resume goes on with a run that has returned ErrSlow.
func (m *machine) resume(c *command.Ctx) error {
	m.offLoop = true
	if results := m.results; results != nil {
		m.results = nil
		m.begin(c)
		return m.finish(results, nil)
	}
	m.begin(c)
	if m.coroutine != nil {
		return m.finish(m.switchToCoroutine())
	}
	return m.finish(m.state.Resume())
}

// begin enters the state where redis.call works.
func (m *machine) begin(c *command.Ctx) {
	m.ctx = c
	c.EnterNested(&m.nested)
	w := &m.watched
	if m.offLoop {
		m.leaveLoop()
	}
	if w.turn.Load()&1 == 0 {
		w.turn.Add(1)
	}
	m.runtime.watch()
}

// finish ends a run, or a part of it, and writes the reply.
func (m *machine) finish(results []lua.Value, err error) error {
	for err == lua.ErrPaused && m.offLoop { // there is nobody to make way for
		results, err = m.state.Resume()
	}
	c := m.ctx
	c.LeaveNested()
	if err == lua.ErrPaused {
		c.Prepared = m
		return command.ErrSlow
	}
	var reply error
	if err == nil {
		switch reply = m.reply(c.Out, results); reply {
		case lua.ErrPaused:
			m.results, c.Prepared = results, m
			return command.ErrSlow
		case lua.ErrKilled:
			err = reply
		}
	}
	m.stopWatching()
	if err == nil {
		err = reply
	} else {
		e, counted := m.raised(err)
		if err = e; counted {
			c.Out.Error(e)
			err = nil
		}
	}
	m.reset()
	return err
}

// reset forgets the run and gives the machine back.
func (m *machine) reset() {
	m.state.Reset()
	clear(m.args[:m.mostArgs])
	if m.mostArgs = 0; cap(m.args) > keptArgs {
		m.args = nil
	}
	if cap(m.nested.Out.Buf) > keptReply {
		m.nested.Out.Buf = nil
	}
	m.nested.Reset()
	m.ctx, m.script, m.request = nil, nil, nil
	m.runtime.release(m)
}

const (
	keptArgs  = 1024
	keptReply = 64 << 10
)

// Why a run was ended. Source of the first: Redis 7.2, script_lua.c, luaMaskCountHook.
var endings = map[ending]string{
	byUser: "ERR Script killed by user with SCRIPT KILL...",
	byNode: "ERR Script ended because the server shuts down.",
}

// raised returns the reply to a script that has ended with an error. counted: it is that of a command,
// and the server has counted it.
func (m *machine) raised(err error) (reply *resp.Error, counted bool) {
	var text string
	var e *lua.Error
	placed := errors.As(err, &e)
	switch {
	case errors.Is(err, lua.ErrKilled):
		text = endings[m.ended]
	case !placed, errors.Is(err, lua.ErrBroken):
		m.runtime.log.Error("script engine failed", zap.String("script", m.script.name), zap.Error(err))
		return resp.ErrInternal, false
	default:
		text = errorText(e.Value)
		t := e.Value.AsTable()
		counted = t != nil && t.GetString("ignore_error_stats_update").Truth()
	}
	if m.lib != nil && placed && e.Source == "=[C]" { // the function itself is one of ours
		return resp.NewError(oneLine(text)), counted
	}
	text += " script: " + m.script.name
	if placed {
		text += ", on " + place(e)
	}
	return resp.NewError(oneLine(text + ".")), counted
}

// errorText returns the text of an error that a script has raised.
func errorText(v lua.Value) string {
	if t := v.AsTable(); t != nil {
		if s, ok := t.GetString("err").ToString(); ok {
			return untilNUL(s)
		}
		return "ERR unknown error"
	}
	if s, ok := v.ToString(); ok {
		return "ERR " + untilNUL(s)
	}
	return "ERR " + v.Type().String()
}

func untilNUL(s string) string {
	s, _, _ = strings.Cut(s, "\x00")
	return s
}

var lineEnds = strings.NewReplacer("\r", " ", "\n", " ")

func oneLine(s string) string { return lineEnds.Replace(s) }
