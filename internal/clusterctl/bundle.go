package clusterctl

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/redwingdb/redwing/internal/config"
)

// bundleReplies are the replies of each node that a support bundle has. None of them has keys, values,
// passwords or users.
var bundleReplies = []struct {
	file    string
	command []any
}{
	{"info.txt", []any{"INFO", "everything"}},
	{"cluster-info.txt", []any{"CLUSTER", "INFO"}},
	{"cluster-nodes.txt", []any{"CLUSTER", "NODES"}},
	{"latency.txt", []any{"LATENCY", "DOCTOR"}},
	{"memory.txt", []any{"MEMORY", "DOCTOR"}},
}

const bundleReadme = `Made by clusterctl support-bundle.

status.json, doctor.json, events.json   output of the commands of the same names
nodes/<address>/                        what each node says of itself

There are no keys, values, users or passwords in these files. There are
addresses, names of hosts and files, and settings.
`

// Bundle writes an archive (tar.gz) for whoever helps to find a fault. It returns the names of its files.
func Bundle(ctx context.Context, c *Conns, seed string, w io.Writer) (files []string, err error) {
	zipped := gzip.NewWriter(w)
	archive := tar.NewWriter(zipped)
	now := time.Now().Truncate(time.Second) // tar would round it, and then warn of times in the future
	add := func(name string, text []byte) error {
		files = append(files, name)
		if err := archive.WriteHeader(&tar.Header{Name: path.Join("redwing-support", name), Mode: 0o600, Size: int64(len(text)), ModTime: now}); err != nil {
			return err
		}
		_, err := archive.Write(text)
		return err
	}
	addJSON := func(name string, v any, err error) error {
		var text bytes.Buffer
		if err == nil {
			err = PrintJSON(&text, v)
		}
		if err != nil {
			text.WriteString(err.Error() + "\n") // a part that is missing says why
		}
		return add(name, text.Bytes())
	}
	if err := add("README", []byte(bundleReadme)); err != nil {
		return nil, err
	}
	status, err := ReadStatus(ctx, c, seed)
	if err := addJSON("status.json", status, err); err != nil {
		return nil, err
	}
	doctor, err := Examine(ctx, c, seed)
	if err := addJSON("doctor.json", doctor, err); err != nil {
		return nil, err
	}
	events, err := c.Events(ctx, seed, 0)
	if err := addJSON("events.json", events, err); err != nil {
		return nil, err
	}
	st, err := c.State(ctx, seed)
	if err != nil {
		return nil, err
	}
	for i := range st.Nodes {
		n := &st.Nodes[i]
		folder := path.Join("nodes", strings.NewReplacer(":", "_", "[", "", "]", "").Replace(n.Addr))
		for name, text := range c.selfPortrait(ctx, n) {
			if err := add(path.Join(folder, name), []byte(text)); err != nil {
				return nil, err
			}
		}
	}
	slices.Sort(files)
	if err := archive.Close(); err != nil {
		return nil, err
	}
	return files, zipped.Close()
}

// selfPortrait returns what n says of itself, by file. A reply that is missing says why.
func (c *Conns) selfPortrait(ctx context.Context, n *Node) map[string]string {
	ctx, cancel := overview(ctx, n)
	defer cancel()
	texts := map[string]string{}
	for _, r := range bundleReplies {
		text, err := c.Text(ctx, n.Addr, r.command...)
		if err != nil {
			text = err.Error() + "\n"
		}
		texts[r.file] = text
	}
	reply, err := c.Do(ctx, n.Addr, "CONFIG", "GET", "*")
	if err != nil {
		texts["config.txt"] = err.Error() + "\n"
		return texts
	}
	texts["config.txt"] = settingsText(reply)
	return texts
}

// settingsText returns the reply to CONFIG GET, a directive a line, without secrets.
func settingsText(reply any) string {
	known := config.New()
	var lines []string
	add := func(name, value string) {
		if value != "" && known.IsSecret(name) {
			value = "(redacted)"
		}
		lines = append(lines, fmt.Sprintf("%s %q\n", name, value))
	}
	switch r := reply.(type) {
	case map[any]any:
		for name, value := range r {
			add(fmt.Sprint(name), fmt.Sprint(value))
		}
	case []any:
		for i := 0; i+1 < len(r); i += 2 {
			add(fmt.Sprint(r[i]), fmt.Sprint(r[i+1]))
		}
	}
	slices.Sort(lines)
	return strings.Join(lines, "")
}
