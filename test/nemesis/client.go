package nemesis

import (
	"errors"
	"math/rand/v2"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// endpoint is a node and the state of a connection to it.
type endpoint struct {
	node     *node
	db       int
	readOnly bool
}

// clients are the connections of a round, and what the clients know of the slots.
type clients struct {
	mu   sync.Mutex
	idle map[endpoint][]*conn
	// owner is the node that has last served each tag. Clients learn only from replies, so they
	// keep asking a primary that was replaced.
	owner [tags]atomic.Pointer[node]
}

func (c *clients) get(e endpoint) (*conn, error) {
	c.mu.Lock()
	if idle := c.idle[e]; len(idle) > 0 {
		defer c.mu.Unlock()
		c.idle[e] = idle[:len(idle)-1]
		return idle[len(idle)-1], nil
	}
	c.mu.Unlock()
	nc, err := dial(e.node.addr)
	if err != nil {
		return nil, err
	}
	hello := []command{cmd("SELECT", e.db)}
	if e.readOnly {
		hello = append(hello, cmd("READONLY"))
	}
	replies, err := nc.pipeline(patience, hello...)
	if err = errors.Join(err, firstError(replies)); err != nil {
		_ = nc.Close()
		return nil, err
	}
	return nc, nil
}

func (c *clients) put(e endpoint, nc *conn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.idle == nil {
		c.idle = map[endpoint][]*conn{}
	}
	c.idle[e] = append(c.idle[e], nc)
}

// closeIdle closes the idle connections to a node, or to all for nil.
func (c *clients) closeIdle(n *node) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for e, idle := range c.idle {
		if n == nil || e.node == n {
			for _, nc := range idle {
				_ = nc.Close()
			}
			delete(c.idle, e)
		}
	}
}

// request is one command, or a transaction from MULTI to EXEC, on keys of one tag.
type request struct {
	tag, db  int
	commands []command
	replica  *node // if set, ask this node first, after READONLY
}

// response is the end of a request.
type response struct {
	call, end instant
	outcome   outcome
	node      *node
	reply     reply // to the last command
}

// maxRedirects bounds the nodes that one request is sent to.
const maxRedirects = 4

// send runs a request and follows redirections. It sends the request again only if a reply says that
// it has not run. It waits for a reply as long as the connection lives, so no write is left on its
// way when the round is judged.
func (r *round) send(q request) response {
	out := response{outcome: refused, node: r.clients.owner[q.tag].Load()}
	if q.replica != nil {
		out.node = q.replica
	}
	var prefix []command
	for range maxRedirects {
		e := endpoint{out.node, q.db, q.replica != nil}
		c, err := r.clients.get(e)
		if err != nil {
			break
		}
		out.call = r.now()
		replies, err := c.pipeline(patience, append(prefix, q.commands...)...)
		out.end = r.now()
		if err != nil {
			if errors.Is(err, os.ErrDeadlineExceeded) {
				r.violate(ruleStuck, errors.New(out.node.String()+" never answers "+describe(q.commands...)))
			}
			_ = c.Close()
			r.clients.closeIdle(out.node)
			out.outcome = unsure
			break
		}
		r.clients.put(e, c)
		out.reply = replies[len(replies)-1]
		if out.outcome = outcomeOf(out.reply); out.outcome == acked {
			return out
		}
		words := strings.Fields(firstText(replies))
		if out.outcome == unsure || len(words) != 3 || r.byAddr(words[2]) == nil {
			break
		}
		if out.node, prefix = r.byAddr(words[2]), nil; words[0] == "ASK" {
			prefix = []command{cmd("ASKING")}
		} else {
			r.clients.owner[q.tag].Store(out.node)
		}
	}
	if q.replica == nil {
		r.askElsewhere(q.tag)
	}
	return out
}

// askElsewhere sends the next request for a tag to a random member.
func (r *round) askElsewhere(tag int) {
	members := r.latest().members
	r.clients.owner[tag].Store(members[rand.IntN(len(members))])
}

func firstText(replies []reply) string {
	if err := firstError(replies); err != nil {
		return err.Error()
	}
	return ""
}

// outcomeOf classifies the reply to a write.
func outcomeOf(r reply) outcome {
	if r.Kind != '-' {
		if firstError(r.Items) != nil {
			return unsure
		}
		return acked
	}
	switch code, _, _ := strings.Cut(r.Text, " "); code {
	case "MOVED", "ASK", "TRYAGAIN", "CLUSTERDOWN", "LOADING", "READONLY", "MASTERDOWN", "NOREPLICAS", "MISCONF", "OOM", "EXECABORT", "BUSY":
		return refused
	}
	return unsure
}

// A client pauses between its requests, to leave the processors to the nodes. After giveUp it sends
// its next request to another node, while the last one still waits for its reply.
const (
	meanPause = 25 * time.Millisecond
	giveUp    = 400 * time.Millisecond
)

// isElsewhere reports whether a script has failed because this node does not serve a key.
func isElsewhere(r reply) bool {
	return r.Kind == '-' && strings.Contains(r.Text, "Script attempted to")
}
