package nemesis

import (
	"fmt"
	"math"
	"strings"
	"sync"
	"time"

	"github.com/anishathalye/porcupine"
)

// instant is the time since a round began.
type instant = time.Duration

// never is the end of a write whose outcome is unknown: it may run at any later time.
const never = instant(math.MaxInt64)

// outcome is what a client knows of a write.
type outcome uint8

const (
	acked outcome = iota
	unsure
	refused // the reply says that it has not run
)

type verb uint8

const (
	adds verb = iota
	removes
	pops   // removes, and the reply has proved that the element was there
	clears // removes all elements
	mayClear
)

// change is what a write does to one key.
type change struct {
	key     key
	verb    verb
	element element
}

// write is a command, a transaction or a script. Its changes to one slot are atomic.
type write struct {
	call, end instant
	outcome   outcome
	changes   []change
	node      int
	text      string // the commands and the reply
}

func (w *write) String() string {
	switch {
	case w.text == "":
		return "written in an earlier round"
	case w.end == never:
		return fmt.Sprintf("%s, sent to n%d at %s, outcome unknown", w.text, w.node, seconds(w.call))
	}
	return fmt.Sprintf("%s by n%d at %s-%s", w.text, w.node, seconds(w.call), seconds(w.end))
}

// read is the content of a key as a client saw it.
type read struct {
	call, end instant
	key       key
	elements  []element
	node      int
	stale     bool // READONLY: a replica may have answered
	text      string
}

// history is what the clients of a round have seen.
type history struct {
	mu        sync.Mutex // guards the appends; the oracle reads when the clients have ended
	before    map[key][]element
	writes    []*write
	reads     []*read
	registers [tags][]porcupine.Operation
}

func (h *history) addWrite(w *write) {
	if w.outcome == unsure {
		w.end = never
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.writes = append(h.writes, w)
}

func (h *history) addRead(r *read) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.reads = append(h.reads, r)
}

func (h *history) addRegister(tag int, op porcupine.Operation) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.registers[tag] = append(h.registers[tag], op)
}

// acknowledged counts the acknowledged writes that the oracle judges.
func (h *history) acknowledged() (n int) {
	for _, w := range h.writes {
		if w.outcome == acked {
			n++
		}
	}
	return n
}

func seconds(t instant) string { return fmt.Sprintf("%.3f", t.Seconds()) }

// describe shortens commands for a report.
func describe(commands ...command) string {
	var parts []string
	for _, words := range commands {
		var short []string
		for _, w := range words[:min(len(words), 14)] {
			short = append(short, w[:min(len(w), 24)])
		}
		parts = append(parts, strings.Join(short, " "))
	}
	return strings.Join(parts, "; ")
}
