package scripting

import (
	"cmp"
	"crypto/sha1"
	"encoding/hex"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/redwingdb/redwing/internal/lua"
	"github.com/redwingdb/redwing/internal/resp"
)

var (
	errNoScript = resp.NewError("NOSCRIPT No matching script. Please use EVAL.")
	errNoMemory = resp.NewError("ERR Error compiling script (new function): not enough memory")
)

const (
	// maxCompiled is how many scripts have their code, which takes several times as much as the text.
	// Another one is compiled when it runs, in some ten microseconds.
	maxCompiled = 512
	// maxTransient is how many scripts are kept that have come only by EVAL (as in Redis 7.4). An application
	// that writes values into its scripts would fill the memory with them.
	maxTransient = 500
	// longText is from which length a text is refused if there is little memory.
	longText = 1 << 20
	// scriptBytes is about what a script takes besides its text and code.
	scriptBytes = 176
)

// cache holds the scripts by their hash. Those of SCRIPT LOAD stay until SCRIPT FLUSH. Of those that
// have come only by EVAL (transient), the least recently used one is evicted when there are too many.
type cache struct {
	mu struct {
		sync.RWMutex
		scripts   map[hash]*script
		compiled  []*script // those with code
		next      int       // of compiled: the first one to give way
		bytes     int64
		transient []*script // the oldest first
	}
	// epoch advances by two with each new script, which gets the odd number between as its time of use. So
	// all later uses count as more recent, and a script that runs again and again writes no shared memory.
	epoch   atomic.Uint64
	evicted atomic.Int64
	// found are scripts that were found lately, by the beginning of their name: comparing a name costs
	// less than looking it up. They change with mu locked, at least for reading.
	found  [64]atomic.Pointer[script]
	count  func(bytes int64) // towards maxmemory
	budget *lua.Budget
	prove  func(analyzer) proof
}

// find returns the script that a client names by its hash.
func (c *cache) find(name []byte) (*script, *resp.Error) {
	var h hash
	if len(name) != 2*len(h) {
		return nil, errNoScript
	}
	last := c.lastFound(name[0], name[1])
	if s := last.Load(); s != nil && s.name == string(name) {
		return s, nil
	}
	if _, err := hex.Decode(h[:], name); err != nil {
		return nil, errNoScript
	}
	c.mu.RLock()
	defer c.mu.RUnlock()
	s := c.mu.scripts[h]
	if s == nil {
		return nil, errNoScript
	}
	last.Store(s)
	return s, nil
}

// lastFound returns the place in found for a name that begins with a and b, in any letter case.
func (c *cache) lastFound(a, b byte) *atomic.Pointer[script] {
	return &c.found[((a|0x20)^(b|0x20)<<2)%byte(len(c.found))]
}

func (c *cache) get(h hash) *script {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.mu.scripts[h]
}

// load returns the script with a text, and compiles it if it is new.
func (c *cache) load(text []byte) (*script, *resp.Error) { return c.add(text, true) }

// pin is load for a script that is never evicted.
func (c *cache) pin(text []byte) (*script, *resp.Error) { return c.add(text, false) }

func (c *cache) add(text []byte, transient bool) (*script, *resp.Error) {
	h := hash(sha1.Sum(text))
	if s := c.get(h); s != nil && (transient || c.promote(s)) {
		return s, nil
	}
	s, code, e := c.compile(h, text)
	if e != nil {
		return nil, e
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	m := &c.mu
	if old := m.scripts[h]; old != nil {
		if !transient {
			m.transient = without(m.transient, old)
		}
		return old, nil
	}
	if transient {
		if len(m.transient) == maxTransient {
			c.evictLocked()
		}
		s.used.Store(c.epoch.Add(2) - 1)
		m.transient = append(m.transient, s)
	}
	if m.scripts == nil {
		m.scripts = make(map[hash]*script)
	}
	m.scripts[h] = s
	c.addLocked(int64(len(s.text) + scriptBytes))
	c.keepLocked(s, code)
	return s, nil
}

// promote keeps s from being evicted. It returns false if that is too late.
func (c *cache) promote(s *script) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.transient = without(c.mu.transient, s)
	return c.mu.scripts[s.hash] == s
}

// evictLocked drops the least recently used of the transient scripts. A run of it goes on.
func (c *cache) evictLocked() {
	m := &c.mu
	s := slices.MinFunc(m.transient, func(a, b *script) int { return cmp.Compare(a.used.Load(), b.used.Load()) })
	m.transient = without(m.transient, s)
	delete(m.scripts, s.hash)
	c.lastFound(s.name[0], s.name[1]).CompareAndSwap(s, nil)
	c.addLocked(-int64(len(s.text) + scriptBytes))
	if code := s.code.Swap(nil); code != nil {
		c.addLocked(-int64(code.Bytes()))
		m.compiled = without(m.compiled, s)
	}
	c.evicted.Add(1)
}

func without(scripts []*script, s *script) []*script {
	return slices.DeleteFunc(scripts, func(other *script) bool { return other == s })
}

// compile makes a script of a text.
func (c *cache) compile(h hash, text []byte) (*script, *lua.Script, *resp.Error) {
	if len(text) >= longText && !c.budget.CanCompile(text) {
		return nil, nil, errNoMemory
	}
	s, code, e := newScript(h, text)
	if e == nil {
		s.proof = c.prove(code.Analyze)
	}
	return s, code, e
}

// code returns what a machine runs.
func (c *cache) code(s *script) (*lua.Script, *resp.Error) {
	if !s.recent.Load() {
		s.recent.Store(true)
	}
	if now := c.epoch.Load(); s.used.Load() != now {
		s.used.Store(now)
	}
	if code := s.code.Load(); code != nil {
		return code, nil
	}
	code, e := s.compile()
	if e != nil {
		return nil, e
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.mu.scripts[s.hash] == s && s.code.Load() == nil { // else it was flushed, or is compiled by now
		c.keepLocked(s, code)
	}
	return code, nil
}

// keepLocked gives s its code. If too many have theirs, one that has not run lately loses it.
func (c *cache) keepLocked(s *script, code *lua.Script) {
	m := &c.mu
	s.code.Store(code)
	c.addLocked(int64(code.Bytes()))
	if len(m.compiled) < maxCompiled {
		m.compiled = append(m.compiled, s)
		return
	}
	for m.compiled[m.next].recent.Swap(false) {
		m.next = (m.next + 1) % maxCompiled
	}
	old := m.compiled[m.next].code.Swap(nil)
	c.addLocked(-int64(old.Bytes()))
	m.compiled[m.next] = s
	m.next = (m.next + 1) % maxCompiled
}

func (c *cache) addLocked(bytes int64) {
	c.mu.bytes += bytes
	c.count(bytes)
}

// flush drops all scripts. Those that run go on.
func (c *cache) flush() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.addLocked(-c.mu.bytes)
	c.mu.scripts, c.mu.compiled, c.mu.transient, c.mu.next = nil, nil, nil, 0
	for i := range c.found {
		c.found[i].Store(nil)
	}
}

// usage returns the number of scripts and their memory.
func (c *cache) usage() (scripts int, bytes int64) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return len(c.mu.scripts), c.mu.bytes
}
