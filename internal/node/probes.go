package node

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"strings"
	"time"
)

// check is one answer to "does it live?" or "is it ready?".
type check struct {
	name   string
	ok     bool
	reason string
}

// probe answers 200 if all checks are well, else 503, and a line with the reason of each.
func probe(checks func(context.Context) []check) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var text strings.Builder
		status := http.StatusOK
		for _, c := range checks(r.Context()) {
			mark := "ok    "
			if !c.ok {
				mark, status = "failed", http.StatusServiceUnavailable
			}
			fmt.Fprintf(&text, "%s %s: %s\n", mark, c.name, c.reason)
		}
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		w.WriteHeader(status)
		_, _ = w.Write([]byte(text.String())) // the client may have gone
	})
}

// pingTimeout is how long a node may take to answer itself. Only a restart helps one that takes longer.
const pingTimeout = 10 * time.Second

// liveChecks fail if a restart is the only remedy.
func (n *Node) liveChecks(ctx context.Context) []check {
	ctx, cancel := context.WithTimeout(ctx, pingTimeout)
	defer cancel()
	if len(n.listeners) == 0 {
		return []check{{"process", true, "it runs"}}
	}
	if err := ping(ctx, n.listeners[0].Addr()); err != nil {
		return []check{{"clients", false, "the node does not answer itself: " + err.Error()}}
	}
	return []check{{"clients", true, "they are answered"}}
}

// ping sends PING. Any answer will do: a node that loads its data, or has too many clients, is alive.
func ping(ctx context.Context, addr net.Addr) error {
	var d net.Dialer
	c, err := d.DialContext(ctx, addr.Network(), addr.String())
	if err != nil {
		return err
	}
	defer c.Close()
	if until, ok := ctx.Deadline(); ok {
		if err := c.SetDeadline(until); err != nil {
			return err
		}
	}
	if _, err := c.Write([]byte("PING\r\n")); err != nil {
		return err
	}
	_, err = c.Read(make([]byte, 1))
	return err
}

// readyChecks fail while clients had better use another node, and while an operator should not go on
// with the next one.
func (n *Node) readyChecks(context.Context) []check {
	checks := []check{{"data", true, "loaded"}}
	if n.isLoading() {
		checks[0] = check{"data", false, "the node is loading"}
	}
	select {
	case <-n.shutdown.Begun():
		checks = append(checks, check{"shutdown", false, "the node is shutting down"})
	default:
	}
	if n.scripts.Busy(0) != nil {
		checks = append(checks, check{"scripts", false, "a script has run for longer than busy-reply-threshold"})
	}
	if strings.Contains(n.reply("INFO", "replication"), "master_link_status:down") {
		checks = append(checks, check{"replication", false, "the replica has no link to its primary"})
	} else {
		checks = append(checks, check{"replication", true, "nothing is missing"})
	}
	if n.cluster == nil {
		return checks
	}
	switch {
	case !n.cluster.View().Formed():
		return append(checks, check{"cluster", false, "the node is in no cluster yet"})
	case !n.cluster.HasQuorum():
		return append(checks, check{"cluster", false, "no majority of the voters answers"})
	}
	return append(checks, check{"cluster", true, "a majority of the voters answers"})
}
