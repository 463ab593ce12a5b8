package scripting

import (
	"crypto/sha1"
	"encoding/hex"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/redwingdb/redwing/internal/command"
	"github.com/redwingdb/redwing/internal/lua"
	"github.com/redwingdb/redwing/internal/resp"
)

// options are what a script says about itself in its first line: #!lua flags=no-writes,allow-stale.
type options uint8

const (
	noWrites options = 1 << iota
	allowOOM
	allowStale
	noCluster
	allowCrossSlot
	undeclared // there is no such line
)

// optionNames has the names of the options, by bit.
var optionNames = [...]string{"no-writes", "allow-oom", "allow-stale", "no-cluster", "allow-cross-slot-keys"}

// optionNamed returns the option with a name, or 0.
func optionNamed(name string) options { return 1 << (slices.Index(optionNames[:], name) + 1) >> 1 }

// names returns the names of the options in o.
func (o options) names() (names []string) {
	for i, name := range optionNames {
		if o&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return names
}

// hash is the SHA-1 of a script's text.
type hash [sha1.Size]byte

// script is a cached script. All machines share it.
type script struct {
	hash    hash
	name    string // the hash as clients write it, or the name of a function
	options options
	text    string
	// code is what machines run. It is nil if others needed the room, see cache.code.
	code   atomic.Pointer[lua.Script]
	recent atomic.Bool   // it has run since the cache last sought room
	used   atomic.Uint64 // cache.epoch at its last run
	proof
}

// newScript returns a script with a text, which it copies, and its code.
func newScript(h hash, source []byte) (*script, *lua.Script, *resp.Error) {
	s := &script{hash: h, name: hex.EncodeToString(h[:]), text: string(source), options: undeclared}
	if strings.HasPrefix(s.text, "#!") {
		line, _, _ := strings.Cut(s.text, "\n")
		var e *resp.Error
		if s.options, e = parseFirstLine(line); e != nil {
			return nil, nil, e
		}
	}
	code, e := s.compile()
	return s, code, e
}

// compile returns the code of s.
func (s *script) compile() (*lua.Script, *resp.Error) {
	body := s.text
	if s.options&undeclared == 0 {
		line, _, _ := strings.Cut(body, "\n")
		body = body[len(line):] // the line end stays, so that lines keep their numbers
	}
	code, err := lua.Compile(body, "@user_script")
	if err != nil {
		return nil, resp.QuoteError("ERR Error compiling script (new function): ", err.Error())
	}
	return code, nil
}

// parseFirstLine parses a line that begins with #!. Source of the texts: Redis 7.2, eval.c,
// evalExtractShebangFlags.
func parseFirstLine(line string) (o options, e *resp.Error) {
	words := strings.Fields(line)
	if words[0] != "#!lua" {
		return 0, resp.QuoteError("ERR Unexpected engine in script shebang: ", words[0])
	}
	for _, w := range words[1:] {
		list, ok := strings.CutPrefix(w, "flags=")
		if !ok {
			return 0, resp.QuoteError("ERR Unknown lua shebang option: ", w)
		}
		for name := range strings.SplitSeq(list, ",") {
			flag := optionNamed(name)
			if flag == 0 && name != "" {
				return 0, resp.QuoteError("ERR Unexpected flag in script shebang: ", name)
			}
			o |= flag
		}
	}
	return o, nil
}

// flags returns the flags by which a command that runs s is admitted. Source: Redis 7.2, script.c,
// scriptFlagsToCmdFlags and scriptPrepareForRun.
func (s *script) flags(of command.Flags) command.Flags {
	if s.options&undeclared != 0 {
		return of &^ command.Stale
	}
	of &^= command.Stale | command.MayReplicate
	if s.options&noWrites == 0 {
		of |= command.Write
		if s.options&allowOOM == 0 {
			of |= command.DenyOOM
		}
	} else {
		of &^= command.RunsCommands
	}
	if s.options&allowStale != 0 {
		of |= command.Stale
	}
	return of
}
