package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/redwingdb/redwing/internal/config"
	"github.com/redwingdb/redwing/test/docs/page"
)

// TestCommandsInDocs checks the command lines of README and docs: clusterctl must accept their commands,
// flags and number of arguments, the server their directives, and make must have their targets. It is quick
// and needs no rights; test/docs runs them.
func TestCommandsInDocs(t *testing.T) {
	makefile, err := os.ReadFile("../../Makefile")
	if err != nil {
		t.Fatal(err)
	}
	checked := 0
	for _, p := range page.All(t, "../..") {
		for _, line := range p.Commands {
			words, err := config.SplitWords(line)
			if err != nil || len(words) == 0 || strings.ContainsAny(line, "|;&") || strings.Contains(line, "...") {
				continue // a part of a shell command
			}
			switch filepath.Base(words[0]) {
			case "clusterctl":
				err = acceptsLine(words[1:])
			case "redwing":
				_, err = config.Load(withoutFile(words[1:]), strings.NewReader(""))
			case "make":
				for _, target := range words[1:] {
					if !strings.Contains(target, "=") && !regexp.MustCompile(`(?m)^`+target+`:`).Match(makefile) {
						t.Errorf("%s: make has no target %s", p.Name, target)
					}
				}
			default:
				continue
			}
			checked++
			if err != nil {
				t.Errorf("%s: %s\n%v", p.Name, line, err)
			}
		}
	}
	if checked < 50 {
		t.Errorf("found only %d commands", checked)
	}
}

// acceptsLine returns an error if clusterctl would refuse the line before it asks a node.
func acceptsLine(words []string) error {
	cmd, rest, err := newRoot(terminal{}).Find(words)
	if err == nil {
		err = cmd.ParseFlags(rest)
	}
	if err == nil {
		err = cmd.ValidateArgs(cmd.Flags().Args())
	}
	return err
}

// withoutFile drops the name of a configuration file, which is not here, and the folder of the data.
func withoutFile(words []string) (out []string) {
	if len(words) > 0 && !strings.HasPrefix(words[0], "-") {
		words = words[1:]
	}
	for i := 0; i < len(words); i++ {
		if words[i] == "--dir" {
			i++
			continue
		}
		out = append(out, words[i])
	}
	return out
}
