package cluster

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redwingdb/redwing/internal/command/commandtest"
	"github.com/redwingdb/redwing/internal/resp"
	"github.com/redwingdb/redwing/test/realnode"
)

// bin holds the binaries under test, built once for the whole package.
var bin string

func TestMain(m *testing.M) { os.Exit(realnode.Main(m, &bin, raced)) }

// sideBySide lets a short test that measures no time run beside another one. Long rounds and the race detector
// need the whole machine.
func sideBySide(t *testing.T) {
	if testing.Short() && !raced {
		t.Parallel()
	}
}

// process is a node.
type process struct {
	*realnode.Process
	announced int // the port announced to other nodes; 0: Port
}

// nodes is a set of started nodes.
type nodes []*process

// start starts n new nodes and waits until they answer.
func start(t *testing.T, n int, args ...string) nodes {
	t.Helper()
	need(t, "redis-cli", "redis-tools")
	var out nodes
	for range n {
		p := realnode.Run(t, options(args...))
		p.AwaitLoaded()
		out = append(out, &process{Process: p})
	}
	return out
}

// startNetwork starts n nodes that reach each other only through a network.
func startNetwork(t *testing.T, n int, args ...string) (nodes, *realnode.Network) {
	t.Helper()
	l := realnode.NewNetwork(t)
	var out nodes
	for range n {
		p, announced := l.Add(options(args...))
		out = append(out, &process{p, announced})
	}
	for _, p := range out {
		p.AwaitLoaded()
	}
	return out, l
}

func options(args ...string) realnode.Options {
	return realnode.Options{Program: filepath.Join(bin, "redwing"), Args: append([]string{"--cluster-enabled", "yes"}, args...)}
}

func need(t *testing.T, program, pkg string) {
	t.Helper()
	if _, err := exec.LookPath(program); err != nil {
		t.Fatalf("%s is missing: install the Debian package %s", program, pkg)
	}
}

// ask runs a command over a new connection and returns the reply as text.
func (p *process) ask(args ...any) (string, error) {
	c := redis.NewClient(&redis.Options{Addr: p.Addr, Protocol: 2, DisableIdentity: true, MaxRetries: -1, DialTimeout: time.Second, ReadTimeout: 10 * time.Second})
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 12*time.Second)
	defer cancel()
	reply, err := c.Do(ctx, args...).Result()
	return fmt.Sprint(reply), err
}

func (p *process) must(args ...any) string {
	p.T.Helper()
	reply, err := p.ask(args...)
	if err != nil {
		p.T.Fatalf("%s: %v: %v", p.Addr, args, err)
	}
	return reply
}

// rawClient is a connection on which a test sees every reply and message.
type rawClient struct {
	net.Conn
	t  *testing.T
	in *bufio.Reader
}

// connect opens a connection that ends with the test. It works for a minute.
func (p *process) connect() (*rawClient, error) {
	nc, err := net.DialTimeout("tcp", p.Addr, 5*time.Second)
	if err != nil {
		return nil, err
	}
	p.T.Cleanup(func() { nc.Close() })
	return &rawClient{nc, p.T, bufio.NewReader(nc)}, nc.SetDeadline(time.Now().Add(time.Minute))
}

// try sends a command and returns its reply; an error reply is an error.
func (c *rawClient) try(words ...string) (string, error) {
	if _, err := c.Write(resp.AppendCommand(nil, commandtest.Args(words...)...)); err != nil {
		return "", err
	}
	v, _, err := commandtest.ReadReply(c.in)
	if err == nil && v.Kind == '-' {
		err = errors.New(v.Text)
	}
	return v.Text, err
}

func (c *rawClient) must(words ...string) string {
	c.t.Helper()
	got, err := c.try(words...)
	if err != nil {
		c.t.Fatalf("%q: %v", words, err)
	}
	return got
}

func (n nodes) addrs() []string {
	var out []string
	for _, p := range n {
		out = append(out, p.Addr)
	}
	return out
}

// byRole returns the nodes that are primaries with slots, or replicas, according to the cluster.
func (n nodes) byRole(t *testing.T, role string) nodes {
	t.Helper()
	var out nodes
	for _, p := range n {
		got, err := p.Field("role", "INFO", "replication")
		if err != nil {
			continue // a dead node
		}
		if got == role {
			out = append(out, p)
		}
	}
	return out
}

// run runs a program and fails the test if the program fails.
func run(t *testing.T, name string, args ...string) string {
	t.Helper()
	out, err := tryRun(name, args...)
	if err != nil {
		t.Fatalf("%s %s: %v\n%s", name, strings.Join(args, " "), err, out)
	}
	return out
}

func tryRun(name string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Minute)
	defer cancel()
	out, err := exec.CommandContext(ctx, name, args...).CombinedOutput()
	return string(out), err
}

// clusterctl runs clusterctl against a node.
func clusterctl(t *testing.T, via *process, args ...string) string {
	t.Helper()
	return run(t, filepath.Join(bin, "clusterctl"), append([]string{"-a", via.Addr}, args...)...)
}

// create creates a cluster with clusterctl and waits until it is healthy.
func (n nodes) create(t *testing.T, replicas int) {
	t.Helper()
	clusterctl(t, n[0], append([]string{"create", "--yes", "--replicas", strconv.Itoa(replicas)}, n.addrs()...)...)
	n.awaitHealthy(t)
}

// awaitHealthy waits until clusterctl check succeeds.
func (n nodes) awaitHealthy(t *testing.T) {
	t.Helper()
	realnode.Eventually(t, 40*time.Second, func() error {
		out, err := tryRun(filepath.Join(bin, "clusterctl"), "-a", n[0].Addr, "check")
		if err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		return nil
	})
}
