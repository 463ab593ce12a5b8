package cluster

import (
	"encoding/json"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redwingdb/redwing/test/realnode"
)

// voters returns the nodes that vote according to via.
func (n nodes) voters(via *process) (out nodes) {
	via.T.Helper()
	var status struct {
		Nodes []struct {
			Addr  string
			Voter bool
		}
	}
	if err := json.Unmarshal([]byte(clusterctl(via.T, via, "status", "-o", "json")), &status); err != nil {
		via.T.Fatal(err)
	}
	for _, s := range status.Nodes {
		if s.Voter {
			out = append(out, n[slices.Index(n.addrs(), s.Addr)])
		}
	}
	return out
}

// awaitQuorum waits until a change is committed through each node, and each serves its slots.
func (n nodes) awaitQuorum(t *testing.T) {
	t.Helper()
	for _, p := range n {
		realnode.Eventually(t, 30*time.Second, func() error {
			if _, err := p.ask("CLUSTER", "ACCEPT-LOSSES"); err != nil { // an entry that changes nothing
				return fmt.Errorf("%s: %w", p.Addr, err)
			}
			if state, err := p.Field("cluster_state", "CLUSTER", "INFO"); state != "ok" {
				return fmt.Errorf("%s: state %s, %v", p.Addr, state, err)
			}
			return nil
		})
	}
}

func (p *process) terminate() {
	p.Signal(syscall.SIGTERM)
	p.Ended(time.Minute)
}

// TestPrimariesOutliveReplicas: a replica without a vote takes over, and then all replicas are killed at once.
func TestPrimariesOutliveReplicas(t *testing.T) {
	sideBySide(t)
	for _, c := range []struct{ shards, replicas int }{{3, 1}, {2, 2}} {
		if testing.Short() && c.shards == 2 {
			continue
		}
		t.Run(fmt.Sprintf("%d shards", c.shards), func(t *testing.T) {
			n := start(t, c.shards*(1+c.replicas))
			n.create(t, c.replicas)
			voters := n.voters(n[0])
			next := n[slices.IndexFunc(n, func(p *process) bool { return !slices.Contains(voters, p) })]
			next.must("CONFIG", "SET", "cluster-node-timeout", "9000") // the time for its failover
			next.must("CLUSTER", "FAILOVER")
			n.awaitHealthy(t)
			primaries := n.byRole(t, "master")
			for _, p := range n.byRole(t, "slave") {
				p.Kill()
			}
			primaries.awaitQuorum(t)
		})
	}
}

// TestOnlyPrimaryOutlivesStoppedReplicas: they leave it all votes.
func TestOnlyPrimaryOutlivesStoppedReplicas(t *testing.T) {
	sideBySide(t)
	n := start(t, 3)
	n.create(t, 2)
	n[1].terminate()
	n[2].terminate()
	n[:1].awaitQuorum(t)
}

// TestReplicasReplacedByNewNodes: one after the other, each replica comes back empty at its address, and
// nobody removes the old ids.
func TestReplicasReplacedByNewNodes(t *testing.T) {
	sideBySide(t)
	n := start(t, 6)
	n.create(t, 1)
	clusterctl(t, n[0], "failover", "--yes", n[5].Addr) // now most of the five oldest nodes are replicas
	n[2], n[5] = n[5], n[2]
	for i, p := range n[3:] {
		p.Kill()
		if err := os.RemoveAll(filepath.Join(p.Dir, "cluster")); err != nil {
			t.Fatal(err)
		}
		p.Start()
		p.AwaitLoaded()
		host, _, _ := net.SplitHostPort(n[0].Addr)
		p.must("CLUSTER", "MEET", host, strconv.Itoa(n[0].Port))
		realnode.Eventually(t, 30*time.Second, func() error {
			_, err := p.ask("CLUSTER", "REPLICATE", n[i].must("CLUSTER", "MYID"))
			return err
		})
	}
	realnode.Eventually(t, 30*time.Second, func() error {
		ids, err := n[0].Field("redwing_voter_ids", "CLUSTER", "INFO")
		alive := slices.DeleteFunc(slices.Clone(n), func(p *process) bool { return !strings.Contains(ids, p.must("CLUSTER", "MYID")) })
		if len(alive) != 5 {
			return fmt.Errorf("%d of the voters %s are alive, %v", len(alive), ids, err)
		}
		return nil
	})
	n.awaitQuorum(t)
}

// TestPinnedVoters: with the replicas as voters, the cluster survives the death of all primaries.
func TestPinnedVoters(t *testing.T) {
	sideBySide(t)
	n := start(t, 6)
	n.create(t, 1)
	primaries, replicas := n.byRole(t, "master"), n.byRole(t, "slave")
	clusterctl(t, n[0], append([]string{"voters", "pin", "--yes"}, replicas.addrs()...)...)
	if status := clusterctl(t, n[0], "status"); strings.Count(status, "(pinned)") != 3 {
		t.Error(status)
	}
	for _, p := range primaries {
		p.Kill()
	}
	replicas.awaitQuorum(t)
	clusterctl(t, replicas[0], "voters", "unpin", "--yes")
	if status := clusterctl(t, replicas[0], "status"); strings.Contains(status, "pinned") {
		t.Error(status)
	}
}

// TestManyNodesLoseHalfOfThePrimaries: all primaries that vote but one are among them. The cluster heals, gets
// all its voters back, and then outlives the remaining replicas.
func TestManyNodesLoseHalfOfThePrimaries(t *testing.T) {
	if testing.Short() || raced {
		t.Skip("starts 40 nodes")
	}
	n := start(t, 40)
	n.create(t, 1)
	var voting nodes
	primaries := n.byRole(t, "master")
	realnode.Eventually(t, 30*time.Second, func() error {
		voters := n.voters(n[0])
		voting = slices.DeleteFunc(slices.Clone(voters), func(p *process) bool { return !slices.Contains(primaries, p) })
		if len(voters) != 9 || len(voting) != 5 {
			return fmt.Errorf("%d voters, of which %d are primaries", len(voters), len(voting))
		}
		return nil
	})
	others := slices.DeleteFunc(primaries, func(p *process) bool { return slices.Contains(voting, p) })
	dead := slices.Concat(voting[1:], others[:6])
	for _, p := range dead {
		p.Signal(syscall.SIGKILL)
	}
	isDead := func(p *process) bool { return slices.Contains(dead, p) }
	realnode.Eventually(t, 30*time.Second, func() error {
		if voters := n.voters(voting[0]); len(voters) != 9 || slices.ContainsFunc(voters, isDead) || len(voters.byRole(t, "master")) != 5 {
			return fmt.Errorf("voters %v", voters.addrs())
		}
		if got := len(n.byRole(t, "master")); got != 20 {
			return fmt.Errorf("%d primaries", got)
		}
		return nil
	})
	for _, p := range n.byRole(t, "slave") {
		p.Signal(syscall.SIGKILL)
	}
	n.byRole(t, "master").awaitQuorum(t)
}
