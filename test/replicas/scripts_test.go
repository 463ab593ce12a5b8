package replicas

import (
	"fmt"
	"net"
	"strings"
	"syscall"
	"testing"

	"github.com/redwingdb/redwing/test/realnode"
)

// send sends inline commands over a new connection, and reads no reply.
func (s *server) send(commands ...string) {
	s.T.Helper()
	c, err := net.Dial("tcp", s.Addr)
	if err != nil {
		s.T.Fatal(err)
	}
	s.T.Cleanup(func() { c.Close() })
	if _, err := fmt.Fprint(c, strings.Join(commands, "\r\n"), "\r\n"); err != nil {
		s.T.Fatal(err)
	}
}

func (s *server) awaitBusy() {
	s.T.Helper()
	realnode.Eventually(s.T, patience, func() error {
		if text, err := s.try("PING"); err == nil || !strings.HasPrefix(err.Error(), "BUSY") {
			return fmt.Errorf("PING: %s (%v)", text, err)
		}
		return nil
	})
}

func (s *server) awaitLog(text string) {
	s.T.Helper()
	realnode.Eventually(s.T, patience, func() error {
		if s.Running(); !strings.Contains(s.Log(), text) {
			return fmt.Errorf("no %q in the log", text)
		}
		return nil
	})
}

const endlessWriter = `EVAL "redis.call('set',KEYS[1],'half') while true do end" 1 k`

// A shutdown leaves no part of a script or transaction in the files or on a replica.
func TestShutdownKeepsScriptsAtomic(t *testing.T) {
	for name, commands := range map[string][]string{
		"script":      {endlessWriter},
		"transaction": {"MULTI", "SET k half", `EVAL "while true do end" 0`, "EXEC"},
	} {
		t.Run(name, func(t *testing.T) {
			p := node(t, "appendonly yes", "busy-reply-threshold 10", "repl-diskless-sync-delay 0")
			r := node(t, p.of())
			p.do("SET", "k", "before")
			converged(t, p, r)
			p.send(commands...)
			p.awaitBusy()
			p.Signal(syscall.SIGTERM)
			if code := p.Ended(patience); code != 0 {
				t.Errorf("exit code %d", code)
			}
			r.await("master_link_status", "down")
			r.do("REPLICAOF", "NO", "ONE")
			p.restart()
			p.AwaitLoaded()
			for _, s := range []*server{p, r} {
				if got := s.do("GET", "k"); got != "before" {
					t.Errorf("%s: k is %q", s, got)
				}
			}
		})
	}
}

// Where only a save keeps the data, a shutdown waits for a busy script, until it is told not to.
func TestShutdownThatMustSaveAwaitsScript(t *testing.T) {
	const waits = "waiting for a script"
	run := func(script string) *server {
		p := node(t, "save 3600 1", "busy-reply-threshold 10")
		p.send(script)
		p.awaitBusy()
		p.Signal(syscall.SIGTERM)
		p.awaitLog(waits)
		return p
	}
	restarted := func(p *server, code int, keys string) {
		t.Helper()
		if got := p.Ended(patience); got != code {
			t.Errorf("exit code %d, want %d", got, code)
		}
		p.restart()
		p.AwaitLoaded()
		if got := p.do("EXISTS", "k", "whole"); got != keys {
			t.Errorf("%s keys, want %s", got, keys)
		}
	}

	p := run(`EVAL "redis.call('set','k',1) repeat until redis.call('info','commandstats'):find('cmdstat_echo') redis.call('set','whole',1)" 0`)
	p.send("ECHO end")
	restarted(p, 0, "2")

	p = run(endlessWriter)
	p.send("SHUTDOWN NOSAVE")
	restarted(p, 0, "0")

	p = run(endlessWriter)
	p.Signal(syscall.SIGINT)
	restarted(p, 1, "0")
}

// A sentinel ends an endless script that has not written, and replaces a primary whose script has.
func TestSentinelNoticesScript(t *testing.T) {
	if testing.Short() {
		t.Skip("a sentinel takes seconds to act")
	}
	p := node(t, "busy-reply-threshold 300")
	r := node(t, p.of())
	converged(t, p, r)
	s := sentinel(t, p.Port, 2) // alone it has no quorum for a failover
	if _, err := p.try("EVAL", "while true do redis.call('get',KEYS[1]) end", 1, "k"); err == nil || !strings.Contains(err.Error(), "SCRIPT KILL") {
		t.Fatalf("the script has ended with: %v", err)
	}
	s.awaitLog("+slave ")
	s.awaitLog("-sdown master")
	s.do("SENTINEL", "SET", "shop", "quorum", 1)
	p.send(endlessWriter)
	r.await("role", "master")
	if got := r.do("EXISTS", "k"); got != "0" {
		t.Error("the new primary has a part of the script")
	}
}
