package scripting

import (
	"crypto/sha1"
	"encoding/hex"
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
	// longText is from which length a text is refused if there is little memory.
	longText = 1 << 20
	// scriptBytes is about what a script takes besides its text and code.
	scriptBytes = 176
)

// cache holds the scripts by their hash. Only SCRIPT FLUSH drops them.
type cache struct {
	mu struct {
		sync.RWMutex
		scripts  map[hash]*script
		compiled []*script // those with code
		next     int       // of compiled: the first one to give way
		bytes    int64
	}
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
	last := &c.found[(name[0]^name[1]<<2)%byte(len(c.found))]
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

func (c *cache) get(h hash) *script {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.mu.scripts[h]
}

// load returns the script with a text, and compiles it if it is new.
func (c *cache) load(text []byte) (*script, *resp.Error) {
	h := hash(sha1.Sum(text))
	if s := c.get(h); s != nil {
		return s, nil
	}
	if len(text) >= longText && !c.budget.CanCompile(text) {
		return nil, errNoMemory
	}
	s, code, e := newScript(h, text)
	if e != nil {
		return nil, e
	}
	s.proof = c.prove(code.Analyze)
	c.mu.Lock()
	defer c.mu.Unlock()
	if old := c.mu.scripts[h]; old != nil {
		return old, nil
	}
	if c.mu.scripts == nil {
		c.mu.scripts = make(map[hash]*script)
	}
	c.mu.scripts[h] = s
	c.addLocked(int64(len(s.text) + scriptBytes))
	c.keepLocked(s, code)
	return s, nil
}

// code returns what a machine runs.
func (c *cache) code(s *script) (*lua.Script, *resp.Error) {
	if !s.recent.Load() {
		s.recent.Store(true)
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
	c.mu.scripts, c.mu.compiled, c.mu.next = nil, nil, 0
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
