// Package page finds the shell commands in the documentation. Only tests import it.
package page

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// Page is a file of the documentation.
type Page struct {
	Name string // without folder and ".md"
	// Commands are the lines of its sh blocks, and the lines after a prompt in other blocks, without comments.
	Commands []string
}

// All returns README.md and the pages in docs of the repository at root.
func All(t testing.TB, root string) (pages []Page) {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(root, "docs", "*.md"))
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range append(paths, filepath.Join(root, "README.md")) {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		pages = append(pages, Page{strings.TrimSuffix(filepath.Base(path), ".md"), commandsIn(string(text))})
	}
	return pages
}

var codeBlock = regexp.MustCompile("(?ms)^ *```(\\w*)\n(.*?)^ *```")

func commandsIn(text string) (lines []string) {
	for _, block := range codeBlock.FindAllStringSubmatch(text, -1) {
		for line := range strings.Lines(strings.ReplaceAll(block[2], "\\\n", " ")) {
			line, _, _ = strings.Cut(strings.TrimSpace(line), " #")
			if typed, prompt := strings.CutPrefix(line, "$ "); prompt || block[1] == "sh" && line != "" {
				lines = append(lines, strings.TrimSpace(typed))
			}
		}
	}
	return lines
}
