package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/redwingdb/redwing/internal/clusterctl"
	"github.com/redwingdb/redwing/internal/clusterctl/fakecluster"
)

// names are the types with which each name was seen, and where.
type names map[string]map[string]string

func (n names) add(name, kind, where string) {
	if n[name] == nil {
		n[name] = map[string]string{}
	}
	n[name][kind] = where
}

// walk collects the names in a JSON value. null fits every type.
func (n names) walk(t *testing.T, where, name string, v any) {
	switch v := v.(type) {
	case nil:
		n.add(name, "", where)
	case map[string]any:
		n.add(name, "object", where)
		for field, value := range v {
			n.walk(t, where, field, value)
		}
	case []any:
		n.add(name, "array", where)
		for _, value := range v {
			n.walk(t, where, name+"[]", value)
		}
	case string:
		n.add(name, "string", where)
		if v == "-" {
			t.Errorf("%s: %s is %q, want null", where, name, v)
		}
	default:
		n.add(name, fmt.Sprintf("%T", v), where)
	}
}

// A name has the same type in the JSON of all commands, and docs/json.md describes it.
func TestOneNameOneType(t *testing.T) {
	all := names{}
	read := func(where, text string) {
		t.Helper()
		var v any
		if err := json.Unmarshal([]byte(text), &v); err != nil {
			t.Fatalf("%s: %v in %s", where, err, text)
		}
		all.walk(t, where, "output of "+where, v)
	}
	w := fakecluster.Formed(t, 2, 1)
	_, asks := commandLines(t, w)
	delete(asks, "restore") // their dry runs read real data: see below
	delete(asks, "import")
	for name, args := range asks {
		read(name, on(w, append(append(strings.Fields(name), args...), "--dry-run", "-o", "json")...).out)
	}
	on(w, "reshard", "--to", w.Node(1).Addr, "--slots", "5", "--yes").want(t, 0)
	for _, name := range []string{"status", "nodes", "check", "migrations", "migrations --watch", "migrations --cancel", "config get", "users", "events", "doctor", "top --once --interval 1ms",
		"support-bundle --to " + filepath.Join(t.TempDir(), "bundle")} {
		read(name, on(w, append(strings.Fields(name), "-o", "json")...).out)
	}
	w.Node(2).Kill()
	for _, name := range []string{"status", "nodes", "check"} {
		read(name, on(w, name, "-o", "json").out)
	}
	// Only a real cluster produces these.
	manifest := &clusterctl.Manifest{Created: time.Now(), Shards: []clusterctl.ShardBackup{{Slots: "0-16383"}}}
	for where, v := range map[string]any{
		"import":     &clusterctl.Import{Result: &clusterctl.ImportResult{Sources: []clusterctl.ImportSource{{Addr: "a:1"}}}},
		"restore":    &clusterctl.Restore{Result: &clusterctl.RestoreResult{}},
		"backup":     &clusterctl.Backup{Result: manifest},
		"config get": &clusterctl.Settings{Shards: []clusterctl.InSyncSet{{InSync: []string{"1"}}}},
	} {
		var b strings.Builder
		if err := clusterctl.PrintJSON(&b, v); err != nil {
			t.Fatal(err)
		}
		read(where, b.String())
	}
	doc, err := os.ReadFile("../../docs/json.md")
	if err != nil {
		t.Fatal(err)
	}
	for name, kinds := range all {
		delete(kinds, "")
		if len(kinds) > 1 {
			t.Errorf("%s has several types: %v", name, kinds)
		}
		if strings.HasSuffix(name, "[]") || strings.Contains(name, " ") {
			continue // an element, or the whole value
		}
		if !regexp.MustCompile(`["` + "`" + `]` + regexp.QuoteMeta(name) + `["` + "`" + `]`).Match(doc) {
			t.Errorf("docs/json.md does not have %s", name)
		}
	}
}
