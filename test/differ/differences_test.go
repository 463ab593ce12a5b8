package differ

import (
	"context"
	_ "embed"
	"flag"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redwingdb/redwing/internal/config"
	"github.com/redwingdb/redwing/internal/node"
	"github.com/redwingdb/redwing/internal/redistest"
	"github.com/redwingdb/redwing/test/realnode"
)

// differences.txt holds what Redis 8.0 and Valkey 9.1 answer differently. A line is a word
// and its text:
//
//	section   a heading of docs/differences.md
//	note      a sentence below it
//	in        cluster: the row is asked in cluster mode
//	do        a request that is sent first
//	ask       the request that the row compares
//	events    the same, if its keyspace events are compared
//	line      a word and a request: the lines of its reply that begin with the word
//	head      a number and a request: that many words of its reply
//	redis, valkey, redwing   the answer of each server
//	means     what this means for users who move from one of them; it ends the row
//
//go:embed differences.txt
var differences string

var write = flag.Bool("write", false, "write the answers that are given into differences.txt, and docs/differences.md")

const differencesPage = "../../docs/differences.md"

// difference is one row.
type difference struct {
	cluster   bool
	before    []string
	kind, ask string // kind: ask, events, line or head
	answers   map[string]string
	means     string
}

// servers are the servers of a row: their words in the file, and the program of a peer.
var servers = []struct{ name, title, program string }{
	{"redis", "Redis 8.0.6", "redis-server-8"}, {"valkey", "Valkey 9.1.2", "valkey-server"}, {"redwing", "Redwing", ""},
}

// eachDifference calls heading for sections and notes and row for rows, in order.
func eachDifference(t *testing.T, heading func(word, text string), row func(d *difference)) {
	t.Helper()
	d := &difference{answers: map[string]string{}}
	for i, line := range strings.Split(differences, "\n") {
		word, text, _ := strings.Cut(line, " ")
		switch text = strings.TrimSpace(text); word {
		case "":
		case "section", "note":
			heading(word, text)
		case "in":
			d.cluster = text == "cluster"
		case "do":
			d.before = append(d.before, text)
		case "ask", "events", "line", "head":
			d.kind, d.ask = word, text
		case "redis", "valkey", "redwing":
			d.answers[word] = text
		case "means":
			d.means = text
			row(d)
			d = &difference{answers: map[string]string{}}
		default:
			t.Fatalf("line %d of differences.txt: %q", i+1, line)
		}
	}
}

// answer sends the row to a server and returns the answer.
func (d *difference) answer(t *testing.T, addr string) string {
	t.Helper()
	c := redistest.Dial(t, addr)
	defer c.Close()
	send := func(text string) string {
		words, err := splitWords(text)
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		return c.Do(words...)
	}
	c.Do("FLUSHALL")
	c.Do("CONFIG", "SET", "notify-keyspace-events", "KEA")
	for _, text := range d.before {
		send(text)
	}
	switch d.kind {
	case "events":
		heard := redistest.Dial(t, addr)
		defer heard.Close()
		heard.Do("PSUBSCRIBE", "__keyevent@*")
		heard.Do("SUBSCRIBE", "end")
		send(d.ask)
		c.Do("PUBLISH", "end", "")
		var events []string
		for {
			message := strings.Split(heard.Reply(), "\n")
			if message[0] == "message" {
				break
			}
			_, event, _ := strings.Cut(message[2], ":")
			events = append(events, event)
		}
		return short(strings.Join(events, ", "))
	case "head":
		number, request, _ := strings.Cut(d.ask, " ")
		n, err := strconv.Atoi(number)
		if err != nil {
			t.Fatal(err)
		}
		words := strings.Fields(send(request))
		return strings.Join(words[:min(n, len(words))], " ")
	case "line":
		prefix, request, _ := strings.Cut(d.ask, " ")
		var lines []string
		for line := range strings.SplitSeq(send(request), "\n") {
			if line = strings.TrimSpace(line); strings.HasPrefix(line, prefix) {
				lines = append(lines, line)
			}
		}
		return short(strings.Join(lines, " "))
	}
	return short(send(d.ask))
}

// short returns a reply as it is written in the file: one line, "none" for an empty one.
func short(reply string) string {
	if reply = strings.Join(strings.Fields(reply), " "); reply == "" {
		return "none"
	}
	return reply
}

// startRedwing starts a node in this process and returns its address.
func startRedwing(t *testing.T, directives ...string) string {
	t.Helper()
	port := strconv.Itoa(realnode.FreePorts(t, 1))
	cfg, err := config.Parse(nil, append([]string{"--port", port, "--bind", "127.0.0.1", "--save", "", "--dir", t.TempDir(),
		"--logfile", filepath.Join(t.TempDir(), "log")}, directives...))
	if err != nil {
		t.Fatal(err)
	}
	n, err := node.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- n.Run(ctx, nil) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	return "127.0.0.1:" + port
}

// awaitAnswer repeats a request until the reply is want.
func awaitAnswer(t *testing.T, addr, want string, words ...string) {
	t.Helper()
	deadline := time.Now().Add(20 * time.Second)
	for {
		got := "no connection"
		if conn, err := net.Dial("tcp", addr); err == nil {
			_ = conn.Close()
			c := redistest.Dial(t, addr)
			got = c.Do(words...)
			_ = c.Close()
		}
		if got == want {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("%q: %q, want %q", words, got, want)
		}
		time.Sleep(5 * time.Millisecond) // poll interval
	}
}

// TestDifferences sends each row to Redwing, and to the peers in the folder REDWING_PEERS.
func TestDifferences(t *testing.T) {
	told := map[string]map[string]string{} // by request, then server
	for _, s := range servers {
		t.Run(s.name, func(t *testing.T) {
			addrs := map[bool]string{}
			for _, cluster := range []bool{false, true} {
				directives := []string{"--cluster-enabled", "no"}
				if cluster {
					directives[1] = "yes"
				}
				if s.program == "" {
					addrs[cluster] = startRedwing(t, directives...)
				} else {
					addrs[cluster] = redistest.StartPeer(t, s.program, directives...).Addr()
				}
				awaitAnswer(t, addrs[cluster], "PONG", "PING")
			}
			awaitAnswer(t, addrs[true], "OK", "CLUSTER", "ADDSLOTSRANGE", "0", "16383")
			awaitAnswer(t, addrs[true], "OK", "SET", "k", "v")
			eachDifference(t, func(string, string) {}, func(d *difference) {
				got := d.answer(t, addrs[d.cluster])
				if d.kind == "events" && got == d.answers[s.name]+", expired" { // the background was faster than the test
					got = d.answer(t, addrs[d.cluster])
				}
				if want := d.answers[s.name]; got != want && !*write {
					t.Errorf("%s %s: %s answers\n%s, not\n%s", strings.Join(d.before, "; "), d.ask, s.title, got, want)
				}
				key := d.id()
				if told[key] == nil {
					told[key] = map[string]string{}
				}
				told[key][s.name] = got
			})
		})
	}
	if *write && !t.Failed() {
		writeDifferences(t, told)
	}
}

func (d *difference) id() string {
	return fmt.Sprint(d.cluster, d.before, d.kind, d.ask)
}

// writeDifferences writes the answers into the file, and the page from the file.
func writeDifferences(t *testing.T, told map[string]map[string]string) {
	t.Helper()
	var b strings.Builder
	eachDifference(t, func(word, text string) {
		if word == "section" {
			b.WriteString("\n")
		}
		fmt.Fprintf(&b, "%s %s\n", word, text)
	}, func(d *difference) {
		b.WriteString("\n")
		if d.cluster {
			b.WriteString("in cluster\n")
		}
		for _, text := range d.before {
			fmt.Fprintf(&b, "do %s\n", text)
		}
		fmt.Fprintf(&b, "%s %s\n", d.kind, d.ask)
		for _, s := range servers {
			answer, ok := told[d.id()][s.name]
			if !ok {
				answer = d.answers[s.name] // this server did not run
			}
			fmt.Fprintf(&b, "%s %s\n", s.name, answer)
		}
		fmt.Fprintf(&b, "means %s\n", d.means)
	})
	differences = strings.TrimLeft(b.String(), "\n")
	for path, text := range map[string]string{"differences.txt": differences, differencesPage: pageOfDifferences(t)} {
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// TestDifferencesPage checks that the page matches the file.
func TestDifferencesPage(t *testing.T) {
	page, err := os.ReadFile(differencesPage)
	if err != nil {
		t.Fatal(err)
	}
	if string(page) != pageOfDifferences(t) {
		t.Error("docs/differences.md is not what differences.txt says: run go test ./test/differ -run TestDifferences -write")
	}
}

func pageOfDifferences(t *testing.T) string {
	t.Helper()
	var b strings.Builder
	b.WriteString(differencesHead)
	table := false
	eachDifference(t, func(word, text string) {
		if word == "section" {
			text = "## " + text
		}
		fmt.Fprintf(&b, "\n%s\n", text)
		table = false
	}, func(d *difference) {
		if !table {
			b.WriteString("\n| Input | Redis | Valkey | Redwing | What it means |\n|---|---|---|---|---|\n")
			table = true
		}
		ask := d.ask
		switch d.kind {
		case "events":
			ask += " (events)"
		case "line", "head":
			_, ask, _ = strings.Cut(ask, " ")
		}
		before := ""
		for _, text := range d.before {
			before += code(text) + ", "
		}
		fmt.Fprintf(&b, "| %s%s |", before, strings.Replace(code(ask), " (events)`", "`, its events", 1))
		for _, s := range servers {
			fmt.Fprintf(&b, " %s |", shown(d.answers[s.name]))
		}
		fmt.Fprintf(&b, " %s |\n", d.means)
	})
	return b.String()
}

// code formats text as code in a table cell.
func code(text string) string { return "`" + strings.ReplaceAll(text, "|", "\\|") + "`" }

// shown formats an answer for the page.
func shown(answer string) string {
	switch {
	case answer == "none" || answer == "(nil)":
		return map[string]string{"none": "none", "(nil)": "nil"}[answer]
	case strings.HasPrefix(answer, "-ERR unknown command"), strings.HasPrefix(answer, "-ERR unknown subcommand"):
		return "unknown"
	}
	return code(strings.TrimPrefix(answer, "-"))
}

const differencesHead = `# Redis 8 and Valkey 9 answer differently

This page is for people who move to Redwing from Redis 8 or Valkey 9, or who run applications written for both. Each row is valid input that Redis 8.0.6
and Valkey 9.1.2 answer in different ways, together with Redwing's answer.

In short: Redwing answers as Redis 8 does, and also accepts most commands and options that only Valkey has. The rows name the exceptions.

[compatibility.md](compatibility.md) lists all commands and says which server can read whose files. [upgrading.md](upgrading.md) has the steps of a move.
`
