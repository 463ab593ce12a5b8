package clusterctl

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redwingdb/redwing/internal/clock"
)

// callTimeout bounds one command to one node. A topology command may take as long as an election.
const callTimeout = 10 * time.Second

// overviewTimeout bounds all commands that ask one node for an overview of the cluster, so that nodes that hang do
// not delay it for long. failedTimeout is that for nodes that the cluster considers failed.
const (
	overviewTimeout = 3 * time.Second
	failedTimeout   = time.Second
)

// downWait is how long a command is repeated, every downPause, while the node cannot serve its
// keys. A failover takes about a second, and longer if the leader stalls.
const (
	downWait  = 3 * time.Second
	downPause = 50 * time.Millisecond
)

// DefaultTimeout is the default of Options.Timeout.
const DefaultTimeout = time.Minute

// Options are the options of Conns.
type Options struct {
	User     string      // on all nodes; empty: the default user
	Password string      // of that user; empty: none
	TLS      *tls.Config // of TLSOptions; nil: the nodes are reached without TLS
	// Timeout is how long a step of a plan may make no progress. 0: DefaultTimeout.
	Timeout time.Duration
}

// Conns has a small pool of connections for each node, opened at first use.
type Conns struct {
	o   Options
	tls func(addr string) *tls.Config // nil: no TLS
	mu  struct {
		sync.Mutex
		clients map[string]*redis.Client
		names   map[string]string // announced host names of nodes, by address
	}
}

// Quiet drops what the client library logs about failed connections, which Conns also returns as errors. main
// calls it before there are connections.
func Quiet() { redis.SetLogger(discardLog{}) }

type discardLog struct{}

func (discardLog) Printf(context.Context, string, ...any) {}

// NewConns returns Conns without open connections.
func NewConns(o Options) *Conns {
	if o.Timeout <= 0 {
		o.Timeout = DefaultTimeout
	}
	c := &Conns{o: o}
	c.tls = tlsTo(o.TLS, c.hostname)
	c.mu.clients, c.mu.names = map[string]*redis.Client{}, map[string]string{}
	return c
}

// Close closes every connection.
func (c *Conns) Close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, cl := range c.mu.clients {
		_ = cl.Close() // closing a client connection loses nothing
	}
	clear(c.mu.clients)
}

func (c *Conns) client(addr string) *redis.Client {
	c.mu.Lock()
	defer c.mu.Unlock()
	cl, ok := c.mu.clients[addr]
	if !ok {
		var secure *tls.Config
		if c.tls != nil {
			secure = c.tls(dialAddr(addr))
		}
		cl = redis.NewClient(&redis.Options{
			Addr: dialAddr(addr), Username: c.o.User, Password: c.o.Password, Protocol: 2, DisableIdentity: true,
			MaxRetries: -1, DialTimeout: 2 * time.Second, DialerRetries: 1, ReadTimeout: callTimeout, ContextTimeoutEnabled: true, PoolSize: 2,
			TLSConfig: secure,
		})
		c.mu.clients[addr] = cl
	}
	return cl
}

// hostname returns the name that the node at addr announces (cluster-announce-hostname), or "".
func (c *Conns) hostname(addr string) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mu.names[addr]
}

// Do sends one command to the node at addr and returns the reply. If the node cannot serve its keys
// now, it has not run the command. Do then repeats it for as long as an election or a failover may
// take.
func (c *Conns) Do(ctx context.Context, addr string, args ...any) (any, error) {
	for began := time.Now(); ; {
		reply, err := c.doOnce(ctx, addr, args...)
		if err == nil || !strings.HasPrefix(err.Error(), "CLUSTERDOWN") || time.Since(began) > downWait || clock.Sleep(ctx, downPause) != nil {
			if err != nil {
				err = c.explain(addr, commandName(args), err)
			}
			return reply, err
		}
	}
}

// Tx sends commands to the node at addr as one transaction and returns the first error.
func (c *Conns) Tx(ctx context.Context, addr string, commands ...[]any) error {
	call, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	_, err := c.client(addr).TxPipelined(call, func(p redis.Pipeliner) error {
		for _, args := range commands {
			p.Do(call, args...)
		}
		return nil
	})
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		err = ctx.Err()
	}
	return c.explain(addr, commandName(commands[len(commands)-1]), err)
}

// Pipe sends commands to the node at addr at once. The reply to a command that fails is its error.
func (c *Conns) Pipe(ctx context.Context, addr string, commands [][]any) ([]any, error) {
	call, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	sent, _ := c.client(addr).Pipelined(call, func(p redis.Pipeliner) error { // each command has its own error
		for _, args := range commands {
			p.Do(call, args...)
		}
		return nil
	})
	replies := make([]any, len(sent))
	for i, cmd := range sent {
		reply, err := cmd.(*redis.Cmd).Result()
		var refused redis.Error
		if errors.As(err, &refused) {
			reply = refused
		} else if err != nil {
			return nil, c.explain(addr, commandName(commands[i]), err)
		}
		replies[i] = reply
	}
	return replies, nil
}

func (c *Conns) doOnce(ctx context.Context, addr string, args ...any) (any, error) {
	call, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	reply, err := c.client(addr).Do(call, args...).Result()
	if err != nil {
		if ctx.Err() != nil {
			err = ctx.Err() // the more useful error
		}
		return nil, err
	}
	return reply, nil
}

// overview returns a context for commands that ask n how it is.
func overview(ctx context.Context, n *Node) (context.Context, context.CancelFunc) {
	if n.Failed() {
		return context.WithTimeout(ctx, failedTimeout)
	}
	return context.WithTimeout(ctx, overviewTimeout)
}

func commandName(args []any) string {
	var words []string
	for _, a := range args[:min(2, len(args))] {
		words = append(words, fmt.Sprint(a))
	}
	return strings.Join(words, " ")
}

// Text sends a command whose reply is a string.
func (c *Conns) Text(ctx context.Context, addr string, args ...any) (string, error) {
	reply, err := c.Do(ctx, addr, args...)
	if err != nil {
		return "", err
	}
	s, ok := reply.(string)
	if !ok {
		return "", fmt.Errorf("%s: %s: unexpected reply %T", addr, commandName(args), reply)
	}
	return s, nil
}

// stateAndInfo is State, and the fields of CLUSTER INFO of the same node.
func (c *Conns) stateAndInfo(ctx context.Context, addr string) (*State, map[string]string, error) {
	st, err := c.State(ctx, addr)
	if err != nil {
		return nil, nil, err
	}
	info, err := c.Fields(ctx, addr, "CLUSTER", "INFO")
	return st, info, err
}

// State reads the cluster as the node at addr sees it.
func (c *Conns) State(ctx context.Context, addr string) (*State, error) {
	if _, _, err := splitAddr(addr); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrUsage, err)
	}
	text, err := c.Text(ctx, addr, "CLUSTER", "NODES")
	if err != nil {
		return nil, err
	}
	st, err := ParseNodes(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", addr, err)
	}
	if st.Node(st.Self) == nil {
		return nil, fmt.Errorf("%s: CLUSTER NODES has no line with the flag myself", addr)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := range st.Nodes {
		c.mu.names[dialAddr(st.Nodes[i].Addr)] = st.Nodes[i].Hostname
	}
	return st, nil
}

// AnyState reads the state from the first of addrs that answers.
func (c *Conns) AnyState(ctx context.Context, addrs []string) (*State, error) {
	var errs []error
	for _, addr := range addrs {
		st, err := c.State(ctx, addr)
		if err == nil {
			return st, nil
		}
		errs = append(errs, err)
	}
	return nil, errors.Join(errs...)
}

// FirstOf returns the first of addrs that answers.
func (c *Conns) FirstOf(ctx context.Context, addrs []string) (string, error) {
	if len(addrs) == 0 {
		return "", fmt.Errorf("%w: no address of a member", ErrUsage)
	}
	if err := checkAddrs(addrs); err != nil {
		return "", err
	}
	var errs []error
	for _, addr := range addrs {
		_, err := c.State(ctx, addr)
		if err == nil {
			return addr, nil
		}
		errs = append(errs, err)
	}
	return "", errors.Join(errs...)
}

// Fields parses a reply of "name:value" lines (INFO, CLUSTER INFO).
func (c *Conns) Fields(ctx context.Context, addr string, args ...any) (map[string]string, error) {
	text, err := c.Text(ctx, addr, args...)
	if err != nil {
		return nil, err
	}
	out := map[string]string{}
	for line := range strings.Lines(text) {
		if name, value, ok := strings.Cut(strings.TrimSpace(line), ":"); ok && !strings.HasPrefix(name, "#") {
			out[name] = value
		}
	}
	return out, nil
}

// parallelNodes bounds how many nodes are asked in parallel.
const parallelNodes = 16

// each calls f for 0..n-1, up to parallelNodes in parallel, and waits for all.
func each(n int, f func(i int)) {
	var wg sync.WaitGroup
	running := make(chan struct{}, parallelNodes)
	for i := range n {
		running <- struct{}{}
		wg.Go(func() {
			defer func() { <-running }()
			f(i)
		})
	}
	wg.Wait()
}

// DoAll sends one command to each node of addrs, in parallel. The replies and errors are in the order of addrs.
func (c *Conns) DoAll(ctx context.Context, addrs []string, args ...any) (replies []any, errs []error) {
	replies, errs = make([]any, len(addrs)), make([]error, len(addrs))
	each(len(addrs), func(i int) { replies[i], errs[i] = c.Do(ctx, addrs[i], args...) })
	return replies, errs
}

// waitFor polls done until it returns true or an error, or the timeout passes. It calls done at
// least once. missing describes what is still missing.
func waitFor(ctx context.Context, timeout time.Duration, done func() (ok bool, missing string, err error)) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for {
		ok, missing, err := done()
		if ok || err != nil {
			return err
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			if errors.Is(ctx.Err(), context.DeadlineExceeded) {
				return fmt.Errorf("%w after %v: %s", ErrTimeout, timeout, missing)
			}
			return ctx.Err()
		}
	}
}
