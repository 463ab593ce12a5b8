package cluster

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"net"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/redwingdb/redwing/test/realnode"
	"github.com/redwingdb/redwing/test/register"
)

var linearSeed = flag.Uint64("linear.seed", 0, "seed of the faults of TestSyncWritesAreLinearizable (0: a new one)")

// history records the operations of the clients, by key.
type history struct {
	sync.Mutex
	of       map[string][]porcupine.Operation
	done     atomic.Int64 // answered
	unsure   atomic.Int64 // writes whose outcome is unknown
	rejected atomic.Int64 // commands that did not run, and reads without a reply
}

// add records an operation. output is nil for a write with an unknown outcome.
func (h *history) add(client int, key string, op register.Op, call int64, output any) {
	o := porcupine.Operation{ClientId: client, Input: op, Call: call, Output: output, Return: int64(time.Since(started))}
	if output == nil {
		o.Return = math.MaxInt64
		h.unsure.Add(1)
	} else {
		h.done.Add(1)
	}
	h.Lock()
	defer h.Unlock()
	h.of[key] = append(h.of[key], o)
}

var started = time.Now()

// registerClient is a client that sends one command at a time and knows whether it was sent.
type registerClient struct {
	id    int
	n     nodes
	rng   *rand.Rand
	conns map[int]net.Conn
	last  map[string]int // by key without its round: the node that served it last
}

// do sends a command to a node and returns its reply. sent reports whether it may have run.
func (c *registerClient) do(node int, args ...string) (reply string, sent bool, err error) {
	conn := c.conns[node]
	if conn == nil {
		if conn, err = net.DialTimeout("tcp", c.n[node].Addr, time.Second); err != nil {
			return "", false, err
		}
		c.conns[node] = conn
	}
	defer func() {
		if err != nil {
			_ = conn.Close()
			delete(c.conns, node)
		}
	}()
	var b strings.Builder
	fmt.Fprintf(&b, "*%d\r\n", len(args))
	for _, a := range args {
		fmt.Fprintf(&b, "$%d\r\n%s\r\n", len(a), a)
	}
	_ = conn.SetDeadline(time.Now().Add(4 * time.Second))
	if _, err = conn.Write([]byte(b.String())); err != nil {
		return "", true, err
	}
	in := bufio.NewReader(conn) // one reply at a time
	line, err := in.ReadString('\n')
	if err != nil {
		return "", true, err
	}
	line = strings.TrimSuffix(line, "\r\n")
	if n, isBulk := strings.CutPrefix(line, "$"); isBulk && n != "-1" {
		if line, err = in.ReadString('\n'); err != nil {
			return "", true, err
		}
		return "$" + strings.TrimSuffix(line, "\r\n"), true, nil
	}
	return line, true, nil
}

// run runs an operation on the node that has the key, and records it in h.
func (c *registerClient) run(h *history, slotKey, key string, op register.Op) {
	args := []string{"GET", key}
	if op.Write {
		args = []string{"SET", key, op.Value}
		if op.Read {
			args = append(args, "GET")
		}
	}
	call := int64(time.Since(started))
	node, known := c.last[slotKey]
	for try := 0; try < 6; try++ {
		if !known {
			node = c.rng.IntN(len(c.n))
		}
		reply, sent, err := c.do(node, args...)
		switch {
		case err != nil && sent && op.Write:
			delete(c.last, slotKey)
			h.add(c.id, key, op, call, nil)
			return
		case err != nil:
			known = false
			continue
		case reply == "" || reply[0] != '-':
			c.last[slotKey] = node
			var got any = strings.TrimPrefix(reply, "$")
			if reply == "$-1" {
				got = ""
			}
			h.add(c.id, key, op, call, got)
			return
		case strings.HasPrefix(reply, "-MOVED "):
			known = false
			_, port, _ := net.SplitHostPort(strings.Fields(reply)[2])
			for i, p := range c.n {
				if strconv.Itoa(p.announced) == port {
					node, known = i, true
				}
			}
			continue
		case strings.HasPrefix(reply, "-UNCERTAIN "):
			h.add(c.id, key, op, call, nil)
			return
		default:
			// The command did not run: CLUSTERDOWN, NOREPLICAS, LOADING and the like.
			known = false
		}
		time.Sleep(time.Duration(1+c.rng.IntN(10)) * time.Millisecond) // as clients wait before they retry
	}
	delete(c.last, slotKey)
	h.rejected.Add(1)
}

// nemesis causes one fault after another and repairs it, until ctx ends. Without disks it never
// kills the only process with acknowledged writes, because they are in its memory.
func nemesis(ctx context.Context, t *testing.T, rng *rand.Rand, n nodes, l *realnode.Network, disks bool) {
	pause := func(lo, hi int) {
		select {
		case <-ctx.Done():
		case <-time.After(time.Duration(lo+rng.IntN(hi-lo)) * time.Millisecond):
		}
	}
	for ctx.Err() == nil {
		pause(200, 1200)
		i := rng.IntN(len(n))
		p := n[i]
		if primaries := n.byRole(t, "master"); len(primaries) > 0 && rng.IntN(3) > 0 {
			p = primaries[rng.IntN(len(primaries))] // faults of primaries matter most
			for j := range n {
				if n[j] == p {
					i = j
				}
			}
		}
		switch rng.IntN(5) {
		case 0:
			down := []int{i}
			if disks {
				if j := rng.IntN(len(n)); j != i && rng.IntN(2) == 0 {
					down = append(down, j) // this may be the other copy of the shard
				}
				for _, k := range down {
					n[k].Kill()
				}
				t.Logf("%v: kill %v", time.Since(started), down)
			} else {
				killed, why := n.killRedundant(t, i)
				t.Logf("%v: kill %d: %v %v", time.Since(started), i, killed, why)
				if !killed {
					break
				}
			}
			pause(10, 2000)
			for _, k := range down {
				l.Start(k)
			}
			for _, k := range down {
				n[k].AwaitLoaded()
			}
		case 1:
			t.Logf("%v: stop %d", time.Since(started), i)
			p.Signal(syscall.SIGSTOP)
			pause(100, 3000)
			p.Signal(syscall.SIGCONT)
		case 2, 3:
			in, out := rng.IntN(4) > 0, rng.IntN(4) > 0
			t.Logf("%v: cut %d off, in %v, out %v", time.Since(started), i, in, out)
			for j := range n {
				if j != i && rng.IntN(5) > 0 {
					l.SetCut(j, i, in)
					l.SetCut(i, j, out)
				}
			}
			pause(300, 3000)
			l.Repair()
		case 4:
			t.Logf("%v: failover to %d", time.Since(started), i)
			_, err := p.ask("CLUSTER", "FAILOVER") // a primary refuses
			t.Logf("%v: failover: %v", time.Since(started), err)
		}
	}
	l.Repair()
}

// TestSyncWritesAreLinearizable writes and reads registers synchronously while nodes are killed,
// stopped and disconnected. What clients see of each key must be linearizable. Each key is used
// for about a second, to keep the number of writes with unknown outcome small: each of them may
// run at any later time.
func TestSyncWritesAreLinearizable(t *testing.T) { linearizable(t, false) }

// TestSyncWritesSurviveOnDisks is the same with appendfsync always on every node. Here nodes are
// killed even if they are the only copy.
func TestSyncWritesSurviveOnDisks(t *testing.T) { linearizable(t, true) }

func linearizable(t *testing.T, disks bool) {
	sideBySide(t)
	seed := *linearSeed
	if seed == 0 {
		seed = rand.Uint64()
	}
	count, replicas, length := 6, 2, 100*time.Second
	if testing.Short() || raced {
		count, replicas, length = 4, 1, 6*time.Second
	}
	t.Logf("seed %d", seed)
	var args []string
	if disks {
		args = []string{"--appendonly", "yes", "--appendfsync", "always"}
	}
	n, l := startNetwork(t, count, args...)
	clusterctl(t, n[0], append([]string{"create", "--yes", "--replicas", strconv.Itoa(replicas)}, l.Addrs()...)...)
	n.awaitHealthy(t)
	n[0].must("CLUSTER", "WRITE-CONCERN", "SET", "sync-writes", "always")
	n.awaitInSync(t, 1+replicas)

	ctx, cancel := context.WithTimeout(context.Background(), length)
	defer cancel()
	h := &history{of: map[string][]porcupine.Operation{}}
	var clients sync.WaitGroup
	const registersAtOnce = 6
	begun := time.Now()
	for i := range 8 {
		c := &registerClient{id: i, n: n, rng: rand.New(rand.NewPCG(seed, uint64(i))), conns: map[int]net.Conn{}, last: map[string]int{}}
		clients.Go(func() {
			for step := 0; ctx.Err() == nil; step++ {
				slotKey := fmt.Sprintf("{%d}", c.rng.IntN(registersAtOnce))
				key := fmt.Sprintf("%s:%d", slotKey, time.Since(begun)/(1500*time.Millisecond))
				op := register.Op{Write: c.rng.IntN(2) == 0, Value: fmt.Sprintf("%d.%d", i, step)}
				op.Read = !op.Write || c.rng.IntN(3) == 0
				c.run(h, slotKey, key, op)
			}
			for _, conn := range c.conns {
				_ = conn.Close()
			}
		})
	}
	nemesis(ctx, t, rand.New(rand.NewPCG(seed, 99)), n, l, disks)
	clients.Wait()
	n.awaitInSync(t, 1+replicas)

	// In the end every acknowledged write can still be read.
	last := &registerClient{id: 8, n: n, rng: rand.New(rand.NewPCG(seed, 8)), conns: map[int]net.Conn{}, last: map[string]int{}}
	keys := make([]string, 0, len(h.of))
	for key := range h.of {
		keys = append(keys, key)
	}
	for _, key := range keys {
		realnode.Eventually(t, 20*time.Second, func() error {
			before := h.done.Load()
			last.run(h, key[:strings.Index(key, ":")], key, register.Op{Read: true})
			if h.done.Load() == before {
				return fmt.Errorf("no answer to the read of %s", key)
			}
			return nil
		})
	}
	t.Logf("%d operations answered, %d unsure, %d rejected, %d keys", h.done.Load(), h.unsure.Load(), h.rejected.Load(), len(h.of))
	if h.done.Load() < 500 {
		t.Error("the cluster hardly served at all")
	}
	for key, ops := range h.of {
		ops = register.Observed(ops)
		result, info := porcupine.CheckOperationsVerbose(register.Model, ops, time.Minute)
		switch result {
		case porcupine.Illegal:
			path := filepath.Join(t.TempDir(), "history.html")
			t.Errorf("seed %d: the history of %s, %d operations, is not linearizable (drawn at %s: %v)",
				seed, key, len(ops), path, porcupine.VisualizePath(register.Model, info, path))
			for _, o := range ops {
				t.Logf("%s client %d: %s [%d, %d]", key, o.ClientId, register.Model.DescribeOperation(o.Input, o.Output), o.Call, o.Return)
			}
		case porcupine.Unknown:
			t.Errorf("seed %d: the history of %s, %d operations, could not be checked in time", seed, key, len(ops))
		}
	}
}
