package nemesis

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/redwingdb/redwing/internal/command/commandtest"
	"github.com/redwingdb/redwing/internal/resp"
)

// patience bounds every wait for something that must happen. Only a stuck cluster reaches it.
var patience = 90 * time.Second

type (
	command = []string
	reply   = commandtest.Reply
)

// cmd builds a command from words and numbers.
func cmd(words ...any) command {
	out := make(command, len(words))
	for i, w := range words {
		out[i] = fmt.Sprint(w)
	}
	return out
}

// conn is a connection that never repeats a command, unlike those of client libraries.
type conn struct {
	net.Conn
	in *bufio.Reader
}

func dial(addr string) (*conn, error) {
	c, err := net.DialTimeout("tcp", addr, time.Second)
	if err != nil {
		return nil, err
	}
	return &conn{c, bufio.NewReader(c)}, nil
}

// pipeline sends commands at once and returns their replies, error replies included.
func (c *conn) pipeline(limit time.Duration, commands ...command) ([]reply, error) {
	var out []byte
	for _, words := range commands {
		out = resp.AppendCommand(out, commandtest.Args(words...)...)
	}
	if err := c.SetDeadline(time.Now().Add(limit)); err != nil {
		return nil, err
	}
	if _, err := c.Write(out); err != nil {
		return nil, err
	}
	replies := make([]reply, len(commands))
	for i := range replies {
		var err error
		if replies[i], _, err = commandtest.ReadReply(c.in); err != nil {
			return nil, err
		}
	}
	return replies, nil
}

// ask is pipeline over a new connection. An error reply is an error.
func ask(addr string, limit time.Duration, commands ...command) ([]reply, error) {
	c, err := dial(addr)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	replies, err := c.pipeline(limit, commands...)
	if err != nil {
		return nil, err
	}
	return replies, firstError(replies)
}

func firstError(replies []reply) error {
	for _, r := range replies {
		if r.Kind == '-' {
			return errors.New(r.Text)
		}
	}
	return nil
}

// infoFields parses the reply of INFO or CLUSTER INFO.
func infoFields(r reply) map[string]string {
	out := map[string]string{}
	for line := range strings.Lines(r.Text) {
		if name, value, ok := strings.Cut(strings.TrimSpace(line), ":"); ok {
			out[name] = value
		}
	}
	return out
}

// mapFields indexes a reply in which names and values alternate.
func mapFields(r reply) map[string]reply {
	out := map[string]reply{}
	for i := 0; i+1 < len(r.Items); i += 2 {
		out[r.Items[i].Text] = r.Items[i+1]
	}
	return out
}

// number returns 0 for a text that is no number.
func number(text string) int64 {
	n, _ := strconv.ParseInt(text, 10, 64)
	return n
}

// await repeats f until it returns nil. After patience it returns the last error.
func await(f func() error) error {
	deadline := time.Now().Add(patience)
	for pause := 10 * time.Millisecond; ; pause = min(pause*5/4, 200*time.Millisecond) {
		if err := f(); err == nil || time.Now().After(deadline) {
			return err
		}
		time.Sleep(pause)
	}
}
