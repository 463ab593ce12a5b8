package scripting

import (
	"math"
	"strconv"
	"unsafe"

	"go.uber.org/zap"

	"github.com/redwingdb/redwing/internal/command"
	"github.com/redwingdb/redwing/internal/double"
	"github.com/redwingdb/redwing/internal/lua"
	"github.com/redwingdb/redwing/internal/resp"
)

// Errors of redis.call itself. Source: Redis 7.2, script.c, scriptCall, and script_lua.c,
// luaRedisGenericCommand.
var (
	errNoArguments   = resp.NewError("ERR Please specify at least one argument for this redis lib call")
	errArgumentType  = resp.NewError("ERR Lua redis lib command arguments must be strings or integers")
	errUnknown       = resp.NewError("ERR Unknown Redis command called from script")
	errWrongArity    = resp.NewError("ERR Wrong number of args calling Redis command from script")
	errNotFromScript = resp.NewError("ERR This Redis command is not allowed from script")
	errNoWrites      = resp.NewError("ERR Write commands are not allowed from read-only scripts.")
)

// machineOf returns the machine that runs the script.
func machineOf(c *lua.Call) *machine { return c.State().User.(*machine) }

// redisCall is redis.call: an error of the command is raised.
func redisCall(c *lua.Call) {
	m := machineOf(c)
	v, failed := m.call(c)
	switch {
	case m.paused:
		return
	case failed:
		c.Raise(v)
	default:
		c.Push(v)
	}
}

// redisPcall is redis.pcall: an error of the command is the result.
func redisPcall(c *lua.Call) {
	m := machineOf(c)
	if v, _ := m.call(c); !m.paused {
		c.Push(v)
	}
}

// call runs the command that the arguments of c are, and returns its reply or error. paused is set if
// the run stops here, and the call is made again.
func (m *machine) call(c *lua.Call) (v lua.Value, failed bool) {
	m.paused = false
	if e := m.readArguments(c); e != nil {
		return errorTable(c, e.Error(), false), true
	}
	spec, e := m.resolve()
	if e != nil {
		return errorTable(c, e.Error(), true), true
	}
	for {
		first := m.offLoop && !m.nested.Wrote && spec.Flags&command.Write != 0
		if first {
			m.setWrote(true) // from here on SCRIPT KILL leaves the run alone
			c.Check()
		}
		m.nested.Out.Buf = m.nested.Out.Buf[:0]
		err := m.ctx.RunNested(spec, m.args)
		if first {
			m.setWrote(m.nested.Wrote) // the write may have been refused
		}
		switch err {
		case nil:
			return m.readReply(c)
		case command.ErrSlow:
			if c.Pause() {
				m.paused = true
				return lua.Nil, false
			}
			m.suspend()
			c.Check()
		default:
			e, ok := command.ErrorReply(err)
			if !ok {
				m.runtime.log.Error("command of a script failed", zap.String("command", spec.FullName()), zap.Error(err))
				e = resp.ErrInternal
			}
			return errorTable(c, e.Error(), true), true
		}
	}
}

// readArguments makes the arguments of c those of a command. Strings are not copied.
func (m *machine) readArguments(c *lua.Call) *resp.Error {
	n := c.Len()
	if n == 0 {
		return errNoArguments
	}
	m.args, m.numbers = m.args[:0], m.numbers[:0]
	for i := 1; i <= n; i++ {
		v := c.Arg(i)
		if s, ok := v.AsString(); ok {
			m.args = append(m.args, unsafe.Slice(unsafe.StringData(s), len(s)))
			continue
		}
		f, ok := v.AsNumber()
		if !ok {
			m.mostArgs = max(m.mostArgs, i-1)
			return errArgumentType
		}
		start := len(m.numbers)
		m.numbers = appendNumber(m.numbers, f)
		m.args = append(m.args, m.numbers[start:len(m.numbers):len(m.numbers)])
	}
	m.mostArgs = max(m.mostArgs, n)
	return nil
}

// appendNumber appends a number as an argument of a command (Redis 7.2,
// script_lua.c, luaArgsToRedisArgv).
func appendNumber(dst []byte, f float64) []byte {
	if i, ok := double.Integer(f); ok {
		return strconv.AppendInt(dst, i, 10)
	}
	if f != f && math.Signbit(f) {
		return append(dst, "-nan"...)
	}
	return double.Append(dst, f)
}

// resolve finds the command, and checks what does not depend on the server's state.
func (m *machine) resolve() (*command.Spec, *resp.Error) {
	table := m.runtime.o.Table()
	spec, refused := table.Resolve(m.args)
	if refused != nil {
		spec = table.Lookup(m.args[0])
		if spec == nil || len(spec.Subs) > 0 && len(m.args) > 1 && spec.Sub(m.args[1]) == nil {
			return nil, errUnknown
		}
		return nil, errWrongArity
	}
	switch {
	case spec.Flags&(command.NoScript|command.OffLoop) != 0:
		return nil, errNotFromScript
	case m.noWrite && (spec.Flags&(command.Write|command.MayReplicate) != 0 || spec.Has(command.PubSub) && spec.Parent() == nil):
		return nil, errNoWrites
	}
	return spec, nil
}

// errorTable returns an error as redis.pcall gives it. counted: the server has counted it already.
func errorTable(c *lua.Call, text string, counted bool) lua.Value {
	t := c.NewTable(0, 0)
	t.SetString("err", c.Bytes([]byte(text)))
	if counted {
		t.SetString("ignore_error_stats_update", lua.Bool(true))
	}
	return lua.TableValue(t)
}
