package lua

import "slices"

// Static analysis: which arguments can a script pass to certain functions of its host?
//
// The analysis is an abstract interpretation of the bytecode. Each register has an abstract value, and
// the code is passed over until the values at all jump targets have reached a fixed point. Its result
// holds for every run of the script, whatever the input. That rests on three facts:
//
//   - Globals and libraries are read-only, so a name means the same in every run.
//   - The host's library, its target functions and the list are tracked: they may be copied between
//     locals and upvalues, indexed and called. Any other use (as an argument, a result, a field of a
//     table) is an escape, after which they could be called or changed unseen. The analysis then gives
//     up, as it does on _G, load and loadstring, which reach them by other ways.
//   - A captured local either keeps the value that it had at the capture, or counts as unknown in the
//     function and in all its closures.
//
// Tables other than the list, parameters and results are not followed: they are unknown.

// Query says what an analysis looks for.
type Query struct {
	// Library is the global name of a read-only table of the host. Targets are the functions in it whose
	// calls are sought. Its other functions must not call a target or Lua code.
	Library string
	Targets []string
	// List is the global name of a table of strings without a metatable. For a function the list is the
	// first parameter instead.
	List string
	// Data are the names of the host's other globals that lead to neither.
	Data []string
	// Filled assumes that the elements which the code tests exist, as in list[1] or other. The result then
	// holds only for lists of Analysis.MinLength or more.
	Filled bool
}

// Analysis is what holds for all runs of a script.
type Analysis struct {
	// Calls are all places that may call a target.
	Calls []CallSite
	// MinLength is 0 without Query.Filled.
	MinLength int
	// Straight is set if the code has no loop and no closure, so that a run passes no place twice.
	Straight bool
	// Pausable is set if a run can always stop soon after State.Pause, and Call.Pause always succeeds:
	// it has no callbacks or metamethods, and calls no library function that may take long.
	Pausable bool
}

// CallSite is a call of a target. With Open, the last of Args stands for any number of arguments.
type CallSite struct {
	Args []Argument
	Open bool
}

// Argument is what is known of an argument.
type Argument struct {
	Constant bool // it is the string Text
	Text     string
	Element  bool // it is an element of the list, or nil
}

// Analyze analyzes a script. ok is false if nothing is certain.
func (s *Script) Analyze(q *Query) (_ Analysis, ok bool) { return analyze(q, s.proto, false) }

// AnalyzeFunction is Analyze for a function. Its upvalues could hold anything, so it must have none.
func AnalyzeFunction(f Value, q *Query) (_ Analysis, ok bool) {
	fn := f.AsFunction()
	if fn == nil || fn.proto == nil || len(fn.proto.captures) > 0 {
		return Analysis{}, false
	}
	inner := *q
	inner.List = ""
	return analyze(&inner, fn.proto, true)
}

// maxAnalysisSteps bounds an analysis, in instructions and registers visited: a few milliseconds.
const maxAnalysisSteps = 1 << 19

func analyze(q *Query, p *proto, listParameter bool) (_ Analysis, ok bool) {
	a := analyzer{query: q, result: Analysis{Straight: true, Pausable: true}}
	a.function(p, nil, listParameter)
	if a.failed {
		return Analysis{}, false
	}
	return a.result, true
}

// abstractKind is what is known of a value.
type abstractKind uint8

const (
	isUnknown  abstractKind = iota // anything that is not tracked
	isConstant                     // a constant string
	isElement                      // of the list, or nil
	isMath                         // the library math
	isLeaf                         // a Go function that returns soon and calls no Lua code, or no function
	isUnpack
	isPairs    // pairs or ipairs
	isIterator // the generator that one of them returns

	// The tracked values.
	isList
	isLibrary
	isTarget
	isMixed // tracked on one path, something else on another
)

// abstract is the abstract value of a register or an upvalue.
type abstract struct {
	kind abstractKind
	// A closure has captured the register: while it was unknown (shared), or relying on its kind (pinned).
	shared, pinned bool
	constant       int32 // isConstant: its index; isElement: its index in the list, 0 if unknown
}

func (v abstract) tracked() bool { return v.kind >= isList }

// join returns what holds for both v and o.
func (v abstract) join(o abstract) abstract {
	j := abstract{shared: v.shared || o.shared, pinned: v.pinned || o.pinned}
	switch {
	case v.kind == o.kind && v.constant == o.constant:
		j.kind, j.constant = v.kind, v.constant
	case v.kind == isElement && o.kind == isElement:
		j.kind = isElement
	case v.tracked() || o.tracked():
		j.kind = isMixed
	}
	return j
}

// standardGlobals are the globals of every State that lead to no tracked value.
var standardGlobals = map[string]abstractKind{
	"math": isMath, "unpack": isUnpack, "pairs": isPairs, "ipairs": isPairs,
	"assert": isLeaf, "error": isLeaf, "select": isLeaf, "tonumber": isLeaf, "tostring": isLeaf, "type": isLeaf,
	"next": isLeaf, "rawequal": isLeaf, "rawget": isLeaf, "rawset": isLeaf,
	"collectgarbage": isUnknown, "gcinfo": isUnknown, "getmetatable": isUnknown, "setmetatable": isUnknown,
	"pcall": isUnknown, "xpcall": isUnknown, "_VERSION": isUnknown,
	"bit": isUnknown, "cjson": isUnknown, "cmsgpack": isUnknown, "coroutine": isUnknown, "string": isUnknown,
	"struct": isUnknown, "table": isUnknown,
}

// analyzer is the state of one analysis.
type analyzer struct {
	query  *Query
	result Analysis
	steps  int
	failed bool
}

// flow is the state of the analysis of one function.
type flow struct {
	*analyzer
	proto    *proto
	upvalues []abstract
	targets  map[int][]abstract // the registers at each jump target
	r        []abstract         // the registers now

	// Of the current pass.
	again    bool // the registers at an earlier instruction have changed
	calls    []CallSite
	closures []capturedValues
}

// capturedValues are the upvalues of a closure.
type capturedValues struct {
	proto    *proto
	upvalues []abstract
}

// function analyzes p and the functions in it.
func (a *analyzer) function(p *proto, upvalues []abstract, listParameter bool) {
	f := flow{analyzer: a, proto: p, upvalues: upvalues, r: make([]abstract, p.registers), again: true}
	for f.again && !a.failed {
		clear(f.r)
		if listParameter && p.parameters > 0 {
			f.r[0].kind = isList
		}
		f.again, f.calls, f.closures = false, nil, nil
		f.pass()
	}
	a.result.Calls = append(a.result.Calls, f.calls...)
	for _, c := range f.closures {
		a.function(c.proto, c.upvalues, false)
	}
}

// pass visits all instructions that can be reached, in order.
func (f *flow) pass() {
	reached := true
	for pc := 0; pc < len(f.proto.code) && !f.failed; pc++ {
		if at := f.targets[pc]; at != nil {
			if reached {
				f.merge(at)
			}
			copy(f.r, at)
			reached = true
		}
		if reached {
			reached = f.step(pc)
		}
		f.steps++
		f.require(f.steps < maxAnalysisSteps)
	}
}

// merge joins the registers into those of a jump target.
func (f *flow) merge(at []abstract) (changed bool) {
	f.steps += len(at)
	for i, v := range at {
		at[i] = v.join(f.r[i])
		changed = changed || at[i] != v
	}
	return changed
}

// jump follows a jump from pc.
func (f *flow) jump(pc, distance int) {
	target, changed := pc+1+distance, true
	if at := f.targets[target]; at != nil {
		changed = f.merge(at)
	} else {
		if f.targets == nil {
			f.targets = map[int][]abstract{}
		}
		f.steps += len(f.r)
		f.targets[target] = slices.Clone(f.r)
	}
	if target <= pc {
		f.again, f.result.Straight = f.again || changed, false
	}
}

func (a *analyzer) require(ok bool) { a.failed = a.failed || !ok }

// escape is for registers whose values go where the analysis does not follow.
func (f *flow) escape(registers ...int) {
	for _, i := range registers {
		f.require(!f.r[i].tracked())
	}
}

// escapeRange is escape for the registers from first to last.
func (f *flow) escapeRange(first, last int) {
	for i := first; i <= last; i++ {
		f.escape(i)
	}
}

// assign stores v in a register.
func (f *flow) assign(register int, v abstract) {
	to := &f.r[register]
	f.require(!to.pinned && !(to.shared && v.tracked()))
	if to.shared {
		v = abstract{}
	}
	to.kind, to.constant = v.kind, v.constant
}

// fill stores values of a kind in the registers from first to last.
func (f *flow) fill(first, last int, kind abstractKind) {
	f.steps += last - first
	for i := first; i <= last; i++ {
		f.assign(i, abstract{kind: kind})
	}
}

func (f *flow) set(register int, kind abstractKind) { f.assign(register, abstract{kind: kind}) }

// last returns the last register of n values from first on. If n is negative they end with the
// results of the instruction before pc, for which one register stands.
func (f *flow) last(pc, first, n int) int {
	if n >= 0 {
		return first + n - 1
	}
	return f.proto.code[pc-1].a()
}

// step applies an instruction to the registers, and reports whether the next one may follow.
func (f *flow) step(pc int) (next bool) {
	i, r, top := f.proto.code[pc], f.r, len(f.r)-1
	a, b, c, d := i.a(), i.b(), i.c(), i.d()
	switch i.op() {
	case opMove:
		f.assign(a, r[b])
	case opConstant:
		if f.proto.constants[d].isString() {
			f.assign(a, abstract{kind: isConstant, constant: int32(d)})
		} else {
			f.set(a, isUnknown)
		}
	case opNil:
		f.fill(a, b, isUnknown)
	case opBool:
		f.set(a, isUnknown)
		if c != 0 {
			f.jump(pc, 1)
			return false
		}
	case opGetUpvalue:
		f.assign(a, f.upvalues[b])
	case opSetUpvalue:
		f.escape(a)
		f.require(f.upvalues[b].kind == isUnknown)
	case opGetGlobal:
		f.set(a, f.global(f.proto.constants[d].text()))
	case opGetField:
		if r[b].kind != isLibrary {
			f.set(a, f.indexed(b))
		} else if slices.Contains(f.query.Targets, f.proto.constants[c].text()) {
			f.set(a, isTarget)
		} else {
			f.set(a, isLeaf)
		}
	case opGetInt:
		v := abstract{kind: f.indexed(b)}
		if v.kind == isElement {
			v.constant = int32(max(d, 0))
		}
		f.assign(a, v)
	case opGetIndex:
		f.escape(c)
		f.set(a, f.indexed(b))
	case opSetField, opSetInt:
		f.escape(a, b)
	case opSetIndex:
		f.escape(a, b, c)
	case opSelf:
		f.escape(b)
		f.fill(a, a+1, isUnknown)
	case opSelfIndex:
		f.escape(b, c)
		f.fill(a, a+1, isUnknown)
	case opAdd, opSub, opMul, opDiv, opMod, opPow:
		f.escape(b, c)
		f.set(a, isUnknown)
	case opAddK, opSubK, opMulK, opDivK, opModK, opPowK, opMinus:
		f.escape(b)
		f.set(a, isUnknown)
	case opNot, opLen, opTable: // the length of a table calls no metamethod
		f.set(a, isUnknown)
	case opConcat:
		f.escapeRange(b, c)
		f.fill(b, c, isUnknown)
		f.set(a, isUnknown)
	case opJump, opLoop:
		f.jump(pc, d)
		return false
	case opEqualK:
		f.jump(pc, d)
	case opTest:
		present := f.assumePresent(r[a])
		if !present || c != 0 {
			f.jump(pc, d)
		}
		return !present || c == 0
	case opTestSet:
		old, present := r[a], f.assumePresent(r[b])
		if !present || c != 0 {
			f.assign(a, r[b])
			f.jump(pc, d)
			r[a] = old
		}
		return !present || c == 0
	case opEqual, opLess, opAtMost:
		f.escape(a, b)
		f.jump(pc, d)
	case opLessK, opAtMostK:
		f.escape(a)
		f.jump(pc, d)
	case opLessKR, opAtMostKR:
		f.escape(b)
		f.jump(pc, d)
	case opCall, opTailCall:
		f.call(i, f.last(pc, a+1, b-1))
	case opReturn:
		f.escapeRange(a, f.last(pc, a, b-1))
		return false
	case opReturn1:
		f.escape(a)
		return false
	case opForPrep:
		f.escapeRange(a, a+2)
		f.fill(a, a+2, isUnknown)
		f.jump(pc, d)
		return false
	case opForLoop:
		f.fill(a+3, top, isUnknown)
		f.jump(pc, d)
	case opForIn: // the opForTest that follows has the jump
		f.fill(a+3, top, isUnknown)
		switch {
		case r[a].kind != isIterator:
			f.escapeRange(a, a+2)
			f.result.Pausable = false
		case r[a+1].kind == isList:
			f.set(a+4, isElement)
		default:
			f.escapeRange(a+1, a+2)
		}
	case opForTest:
		f.set(a+2, isUnknown)
		f.jump(pc, d)
	case opList:
		if b == 0 {
			b = -1
		}
		f.escapeRange(a, f.last(pc, a+1, b))
	case opClose:
		for j := a; j <= top; j++ {
			r[j].shared, r[j].pinned = false, false
		}
	case opClosure:
		f.set(a, isUnknown) // first: a local function captures itself
		f.capture(f.proto.functions[d])
	case opVararg:
		f.fill(a, a+max(b-2, 0), isUnknown)
	default: // opSetGlobal, and whatever is added without a rule here
		f.failed = true
	}
	return true
}

// assumePresent reports whether v counts as true by Query.Filled.
func (f *flow) assumePresent(v abstract) bool {
	if !f.query.Filled || v.kind != isElement || v.constant == 0 {
		return false
	}
	f.result.MinLength = max(f.result.MinLength, int(v.constant))
	return true
}

func (f *flow) global(name string) abstractKind {
	switch q := f.query; {
	case name == q.Library:
		return isLibrary
	case name == q.List:
		return isList
	case slices.Contains(q.Data, name):
		return isUnknown
	}
	kind, ok := standardGlobals[name]
	f.require(ok)
	return kind
}

// indexed returns what the table in a register has under a key that is not known.
func (f *flow) indexed(register int) abstractKind {
	switch f.r[register].kind {
	case isList:
		return isElement
	case isMath:
		return isLeaf
	}
	f.escape(register)
	return isUnknown
}

// call applies a call whose arguments end at register last.
func (f *flow) call(i instruction, last int) {
	fn := i.a()
	callee := f.r[fn].kind
	onList := last > fn && f.r[fn+1].kind == isList && (callee == isUnpack || callee == isPairs)
	if onList {
		f.escapeRange(fn+2, last)
	} else {
		f.escapeRange(fn+1, last)
	}
	switch callee {
	case isTarget:
		site := CallSite{Args: make([]Argument, last-fn), Open: i.b() == 0}
		for j, v := range f.r[fn+1 : last+1] {
			site.Args[j].Element = v.kind == isElement
			if v.kind == isConstant {
				site.Args[j] = Argument{Constant: true, Text: f.proto.constants[v.constant].text()}
			}
		}
		f.calls = append(f.calls, site)
	case isLeaf, isUnpack, isPairs:
	default:
		f.escape(fn)
		f.result.Pausable = false
	}
	results := isUnknown
	if onList && callee == isUnpack {
		results = isElement
	}
	f.fill(fn, len(f.r)-1, results)
	if callee == isPairs {
		f.set(fn, isIterator)
		if onList {
			f.require(i.c() != 0) // one register would stand for the generator and the list
			f.set(fn+1, isList)
		}
	}
}

// capture applies the making of a closure of p.
func (f *flow) capture(p *proto) {
	upvalues := make([]abstract, len(p.captures))
	for i, from := range p.captures {
		if !from.register {
			upvalues[i] = f.upvalues[from.index]
			continue
		}
		v := &f.r[from.index]
		if v.kind == isUnknown || v.kind == isConstant { // constants are numbered by function
			f.require(!v.pinned) // on another path; this closure could change what the earlier one relies on
			v.kind, v.constant, v.shared = isUnknown, 0, true
		} else {
			v.pinned = true
		}
		upvalues[i].kind = v.kind
	}
	f.closures, f.result.Straight = append(f.closures, capturedValues{p, upvalues}), false
}
