package fakecluster

import (
	"maps"
	"slices"
	"strings"

	"github.com/redwingdb/redwing/internal/persist/rdb"
	"github.com/tidwall/redcon"
)

// LoadLibraries loads or replaces function libraries. Each text begins with the line "#!lua name=NAME".
func (n *Node) LoadLibraries(texts ...string) {
	n.set(func() {
		for _, text := range texts {
			n.loadLibraryLocked(text)
		}
	})
}

// Libraries returns the sorted texts of the node's function libraries.
func (n *Node) Libraries() (texts []string) {
	n.set(func() { texts = slices.Sorted(maps.Values(n.libraries)) })
	return texts
}

func (n *Node) loadLibraryLocked(text string) {
	if n.libraries == nil {
		n.libraries = map[string]string{}
	}
	name, _, _ := strings.Cut(strings.TrimPrefix(text, "#!lua name="), "\n")
	n.libraries[name] = text
}

// functionLocked answers FUNCTION LIST and RESTORE. REQUIRES: the world's mutex held.
func (n *Node) functionLocked(args []string) []byte {
	switch args[0] {
	case "LIST":
		reply := redcon.AppendArray(nil, len(n.libraries))
		for name, text := range n.libraries {
			reply = appendTexts(reply, "library_name", name, "library_code", text)
		}
		return reply
	case "RESTORE":
		texts, err := rdb.ReadLibraries([]byte(args[1]))
		if err != nil {
			return failure("ERR " + err.Error())
		}
		for _, text := range texts {
			n.loadLibraryLocked(string(text))
		}
		return ok()
	}
	return failure("ERR unknown command")
}
