package scripting

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/redwingdb/redwing/internal/lua"
	"github.com/redwingdb/redwing/internal/resp"
	"github.com/redwingdb/redwing/internal/slots"
)

const (
	// loadTime is how long a library may run while it is loaded.
	loadTime = 500 * time.Millisecond
	// keepTime is loadTime for a library that another server has accepted, perhaps a faster one.
	keepTime = 5 * time.Second
)

// Source of the texts in this file: Redis 7.0, functions.c and function_lua.c.
var (
	errNoMetadata  = resp.NewError("ERR Missing library metadata")
	errBadMetadata = resp.NewError("ERR Invalid library metadata")
	errTwoNames    = resp.NewError("ERR Invalid metadata value, name argument was given multiple times")
	errNameless    = resp.NewError("ERR Library name was not given")
	errNoFunctions = resp.NewError("ERR No functions registered")
	errBadName     = resp.NewError("ERR " + badName)
)

const badName = "Library names can only contain letters, numbers, or underscores(_) and must be at least one character long"

// parseLibrary reads the first line of a library: #!lua name=NAME. It copies the text. The library is
// there even with an error.
func parseLibrary(text []byte) (*library, *resp.Error) {
	l := &library{text: bytes.Clone(text)}
	if !bytes.HasPrefix(text, []byte("#!")) {
		return l, errNoMetadata
	}
	line, _, complete := bytes.Cut(text, []byte("\n"))
	words, ok := resp.SplitWords(bytes.Clone(line))
	if !complete || !ok || len(words) == 0 {
		return l, errBadMetadata
	}
	named := false
	for _, w := range words[1:] {
		if len(w) < 5 || !strings.EqualFold(string(w[:5]), "name=") {
			return l, resp.QuoteError("ERR Invalid metadata value given: ", string(w))
		}
		if named {
			return l, errTwoNames
		}
		l.name, named = string(w[5:]), true
	}
	switch engine := string(words[0][2:]); {
	case !named:
		return l, errNameless
	case !validName(l.name):
		return l, errBadName
	case !strings.EqualFold(engine, "lua"):
		return l, resp.QuoteError("ERR Engine '", engine, "' not found")
	}
	return l, nil
}

// validName reports whether a library or a function may have a name.
func validName(name string) bool {
	for _, b := range []byte(name) {
		if b != '_' && (b < '0' || b > '9') && (b|0x20 < 'a' || b|0x20 > 'z') {
			return false
		}
	}
	return name != ""
}

// load compiles a library and runs its text once, which registers its functions. After an error it has
// none.
func (r *Runtime) load(l *library, limit time.Duration) (e *resp.Error) {
	defer func() {
		if e != nil {
			l.functions, l.codeBytes = nil, 0
		}
	}()
	_, body, _ := bytes.Cut(l.text, []byte("\n"))
	if len(body) >= longText && !r.budget.CanCompile(body) {
		return resp.NewError("ERR Error compiling function: not enough memory")
	}
	code, err := lua.Compile("\n"+string(body), "@user_function")
	if err != nil {
		return resp.QuoteError("ERR Error compiling function: ", err.Error())
	}
	l.codeBytes = code.Bytes()
	m := newMachine(r, functionAPI())
	m.loading, m.offLoop = l, true
	globals := m.state.SetGlobals(loadGlobals())
	timer := time.AfterFunc(limit, m.state.Kill)
	_, err = m.state.Run(code)
	if !timer.Stop() {
		err = lua.ErrKilled
	}
	var raised *lua.Error
	switch {
	case errors.Is(err, lua.ErrKilled):
		return resp.NewError("ERR Error registering functions: ERR FUNCTION LOAD timeout")
	case errors.As(err, &raised) && raised.Err == nil:
		return resp.QuoteError("ERR Error registering functions: ", errorText(raised.Value))
	case err != nil:
		return resp.ErrInternal
	case len(l.functions) == 0:
		return errNoFunctions
	}
	m.state.Reset()
	m.state.SetGlobals(globals)
	m.loading, m.lib = nil, l
	l.machine, l.slot = m, slots.Of([]byte(l.name))
	for _, f := range l.functions {
		f.proof = r.prove(func(q *lua.Query) (lua.Analysis, bool) { return lua.AnalyzeFunction(f.callback, q) })
	}
	slices.SortFunc(l.functions, func(a, b *function) int { return strings.Compare(a.name, b.name) })
	return nil
}

// loadGlobals returns the globals that a library sees while it is loaded.
var loadGlobals = sync.OnceValue(func() *lua.Table {
	api, globals := lua.NewStrictTable(), lua.NewStrictTable()
	api.SetString("register_function", lua.NewFunction(registerFunction))
	api.SetString("log", lua.NewFunction(redisLog))
	addConstants(api)
	api.SetReadonly(true)
	globals.SetString("redis", lua.TableValue(api))
	globals.SetReadonly(true)
	return globals
})

// registerFunction is redis.register_function. It takes a name and a function, or a table.
func registerFunction(c *lua.Call) {
	l := machineOf(c).loading
	if l == nil {
		raise(c, "redis.register_function can only be called on FUNCTION LOAD command")
	}
	f := &function{lib: l}
	switch c.Len() {
	case 1:
		f.readTable(c)
	case 2:
		var ok bool
		if f.name, ok = c.Arg(1).ToString(); !ok {
			raise(c, "first argument to redis.register_function must be a string")
		}
		f.callback = c.Arg(2)
		if f.callback.Type() != lua.TypeFunction {
			raise(c, "second argument to redis.register_function must be a function")
		}
	default:
		raise(c, "wrong number of arguments to redis.register_function")
	}
	if !validName(f.name) {
		raise(c, badName)
	}
	if slices.ContainsFunc(l.functions, func(other *function) bool { return other.name == f.name }) {
		raise(c, "Function already exists in the library")
	}
	l.functions = append(l.functions, f)
}

// readTable reads the named arguments of redis.register_function.
func (f *function) readTable(c *lua.Call) {
	t := c.Arg(1).AsTable()
	if t == nil {
		raise(c, "calling redis.register_function with a single argument is only applicable to Lua table (representing named arguments).")
	}
	named := false
	for i, k, v := t.Next(0); i != 0; i, k, v = t.Next(i) {
		key, ok := k.ToString()
		if !ok {
			raise(c, "named argument key given to redis.register_function is not a string")
		}
		switch strings.ToLower(key) {
		case "function_name":
			if f.name, named = v.ToString(); !named {
				raise(c, "function_name argument given to redis.register_function must be a string")
			}
		case "description":
			if f.description, f.described = v.ToString(); !f.described {
				raise(c, "description argument given to redis.register_function must be a string")
			}
		case "callback":
			if f.callback = v; v.Type() != lua.TypeFunction {
				raise(c, "callback argument given to redis.register_function must be a function")
			}
		case "flags":
			flags := v.AsTable()
			if flags == nil {
				raise(c, "flags argument to redis.register_function must be a table representing function flags")
			}
			for i := 1; !flags.GetInt(i).IsNil(); i++ {
				name, _ := flags.GetInt(i).AsString()
				o := optionNamed(strings.ToLower(name))
				if o == 0 {
					raise(c, "unknown flag given")
				}
				f.options |= o
			}
		default:
			raise(c, "unknown argument given to redis.register_function")
		}
	}
	switch {
	case !named:
		raise(c, "redis.register_function must get a function name argument")
	case f.callback.IsNil():
		raise(c, "redis.register_function must get a callback argument")
	}
}
