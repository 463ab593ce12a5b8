package consensus

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redwingdb/redwing/internal/bus"
	"github.com/redwingdb/redwing/internal/topology"
)

// model is a cluster for the plan of voters.
type model []candidate

// parseModel reads nodes such as "P1* r1@east,away". P1 is the primary of shard 1; any other letter is
// another node of that shard. A star marks a voter, and the first voter leads. The zone and states follow.
func parseModel(text string) (m model) {
	states := map[string]health{"suspect": suspect, "leaving": leaving, "away": away, "gone": gone, "lost": lost, "removed": removed}
	for word := range strings.FieldsSeq(text) {
		parts := strings.Split(word, ",")
		name, zone, _ := strings.Cut(parts[0], "@")
		name, votes := strings.CutSuffix(name, "*")
		n := candidate{id: raft.ServerID(name), shard: topology.ShardID(name[1:]), zone: zone, primary: name[0] == 'P'}
		if votes {
			n.seat, n.leader = voter, len(m.voters()) == 0
		}
		for _, state := range parts[1:] {
			n.health = max(n.health, states[state])
			n.pinned, n.successor = n.pinned || state == "pinned", n.successor || state == "successor"
		}
		n.silent = n.health != up && n.health != leaving && n.health != removed
		m = append(m, n)
	}
	return m
}

func (m model) count(is func(*candidate) bool) (n int) {
	for i := range m {
		n += count(is(&m[i]))
	}
	return n
}

func (m model) voters() model {
	return slices.DeleteFunc(slices.Clone(m), func(n candidate) bool { return n.seat != voter })
}

func (m model) want() int {
	stays := func(n *candidate) bool { return n.health != removed }
	return topology.VotersFor(m.count(stays), m.count(isPrimary), m.count(func(n *candidate) bool { return n.pinned && stays(n) }))
}

func isPrimary(n *candidate) bool { return n.primary }
func answers(n *candidate) bool   { return !n.silent }

// majority reports whether is holds for a majority of the voters.
func (m model) majority(is func(*candidate) bool) bool {
	voters := m.voters()
	return 2*voters.count(is) > len(voters)
}

// settle follows the plan to its end, and returns the changes: + adds, - removes, > transfers the
// leadership. It returns an error if a configuration could not be committed, or if there is no end.
func (m model) settle() (string, error) {
	var done []string
	for range maxSteps {
		s := nextStep(m, m.want())
		if s.what == stepNone {
			return strings.Join(done, " "), nil
		}
		changes := []string{map[stepKind]string{stepAdd: "+", stepRemove: "-", stepTransfer: ">"}[s.what] + string(s.id)}
		if s.replaces != "" {
			changes = slices.Insert(changes, 0, "-"+string(s.replaces))
		}
		for _, change := range changes {
			done = append(done, change)
			n := &m[slices.IndexFunc(m, func(n candidate) bool { return string(n.id) == change[1:] })]
			switch {
			case change[0] == '+' && n.health == up && n.seat == noSeat:
				n.seat = voter
			case change[0] == '-' && !n.leader:
				if n.seat = noSeat; n.health == lost {
					n.health, n.silent = up, false
				}
			case change[0] == '>' && n.seat == voter && !n.silent && !n.leader:
				for i := range m {
					m[i].leader = &m[i] == n
				}
			default:
				return "", fmt.Errorf("%v: the last step is impossible", done)
			}
			if !m.majority(answers) {
				return "", fmt.Errorf("%v: no majority answers", done)
			}
		}
	}
	return "", fmt.Errorf("%v: no end", done)
}

func TestVoterPlan(t *testing.T) {
	for _, c := range []struct{ about, nodes, want string }{
		{"one of two", "P1* r1", ""},
		{"the single vote follows the primary", "r1* P1", "+P1 >P1 -r1"},
		{"three for a failover of the only shard", "P1* r1 s1", "+r1 +s1"},
		{"never to an even number", "P1* r1 s1,away", ""},
		{"primaries first", "r1* r2 r3 P1 P2 P3", "+P1 +P2 +P3 +r2"},
		{"after a failover", "P1* P2* r3* r1* r2* P3", "+P3 -r3"},
		{"a failover within a pair changes nothing", "r1* P2* P3* P1* r2* r3", ""},
		{"ahead of a planned failover", "P1* P2* P3* r1* r2* r3,successor", "+r3 -r1"},
		{"two shards have three voters", "P1* P2* r1* r2* s1* s2", "-r1 -r2"},
		{"replicas vote beside their primaries", "P1* P2* P3* P4* P5* r5 r4 r3 r2 r1", "+r5 -P2 +r4 -P3"},
		{"zones", "P1*@a P2*@a r1*@a r2@b", "+r2 -r1"},
		{"a zone with all primaries may be lost", "P1*@a P2*@a r1*@b r2@c", "+r2 -P2"},
		{"of two zones that with the primaries may not", "P1*@a P2*@a r1*@b r2@b", ""},

		{"a dead voter is replaced", "P1* P2* r1*,away r2", "-r1 +r2"},
		{"but not during a failover", "P1* P2* r1*,away r2 P3,suspect", ""},
		{"a voter that may be restarting is expected back", "P1* P2* P3* r1*,away r2*,away r3,away", ""},
		{"until it is gone", "P1* P2* P3* r1*,gone r2*,gone r3,gone", "-r1 -r2"},
		{"three voters stay for several shards", "P1* P2* r1*,gone", ""},
		{"the only primary keeps its failover for a while", "P1* r1* s1*,away", ""},
		{"and then outlives its last replica", "P1* r1* s1*,gone", "-s1 -r1"},
		{"a voter without stores comes back as a new one", "P1* r1* s1*,lost", "-s1 +s1"},

		{"a leaving voter hands its vote on", "P1* P2* r1*,leaving r2", "+r2 -r1"},
		{"also during a failover", "P1* P2*,suspect r1*,leaving r2 s2", "-P2 +r2 +s2 -r1"},
		{"and a leader its leadership", "r1*,leaving P1* P2* r2", "+r2 >P1 -r1"},
		{"it keeps a vote that nobody can take", "P1* r1* s1*,leaving", ""},
		{"unless the majority would leave with it", "P1* r1*,leaving s1*,away", "-s1 -r1"},
		{"all leave", "P1*,leaving r1*,leaving s1*,leaving", ""},
		{"removal", "P1* P2* r1*,removed r2", "+r2 -r1"},
		{"removal beside a dead voter", "P1* r1*,removed s1*,away", "-s1 -r1"},
		{"removal of the only voter", "e1*,removed e2", "+e2 >e2 -e1"},

		{"a pinned node votes", "P1* P2* r1* r2,pinned", "+r2 -r1"},
		{"three pinned nodes are the voters", "P1* P2* P3* r1*,pinned r2*,pinned r3,pinned", "-P3 -P2 +r3 >r1 -P1"},
		{"another stands in for one that is away", "r1*,pinned r2*,pinned r3*,pinned,away P1 P2 P3", "-r3 +P1"},
	} {
		if got, err := parseModel(c.nodes).settle(); got != c.want || err != nil {
			t.Errorf("%s: %q, %v; want %q", c.about, got, err, c.want)
		}
	}
}

// newModel returns a cluster whose nodes have joined one after the other, primaries first, and have
// random ids.
func newModel(t *testing.T, rng *rand.Rand, shards, copies, zones int) (m model) {
	for i := range shards * copies {
		n := candidate{
			id: raft.ServerID(fmt.Sprint(i)), shard: topology.ShardID(fmt.Sprint(i % shards)), zone: fmt.Sprint(rng.IntN(zones)),
			primary: i < shards,
		}
		if i == 0 {
			n.seat, n.leader = voter, true
		}
		m = slices.Insert(m, rng.IntN(i+1), n)
		if _, err := m.settle(); err != nil {
			t.Fatal(err)
		}
	}
	return m
}

// TestVotersOutliveFaults: through random failovers, deaths, shutdowns and returns, the plan ends, and each
// step can be committed. While all nodes are up, the cluster survives the loss of any zone if some choice of
// voters does, and that of all replicas unless all primaries are in one zone.
func TestVotersOutliveFaults(t *testing.T) {
	seed := rand.Uint64()
	rng := rand.New(rand.NewPCG(seed, 0))
	for round := range 200 {
		m := newModel(t, rng, 1+rng.IntN(6), 1+rng.IntN(3), 1+rng.IntN(4))
		for i := range 30 {
			before := slices.Clone(m)
			switch n := &m[rng.IntN(len(m))]; {
			case i%10 == 9:
				for j := range m {
					m[j].health, m[j].silent = up, false
				}
			case n.health == up && rng.IntN(2) == 0:
				for j := range m {
					m[j].primary = &m[j] == n || m[j].primary && m[j].shard != n.shard
				}
			case !n.leader:
				n.health = []health{leaving, away, gone}[rng.IntN(3)]
				if n.silent = n.health != leaving; !m.majority(answers) {
					copy(m, before)
				}
			}
			_, err := m.settle()
			if err == nil && i%10 == 9 {
				err = m.checkPlacement()
			}
			if err != nil {
				t.Fatalf("seed %d, round %d: %v\n%+v", seed, round, err, m)
			}
		}
	}
}

func (m model) checkPlacement() error {
	size := len(m.voters())
	if size != m.want() {
		return fmt.Errorf("%d voters, want %d", size, m.want())
	}
	inZone, primaryZones := map[string]int{}, map[string]bool{}
	for _, n := range m {
		inZone[n.zone]++
		if n.primary {
			primaryZones[n.zone] = true
		}
	}
	spread := 0 // the most voters there can be without a majority in one zone
	for _, nodes := range inZone {
		spread += min(nodes, size/2)
	}
	for zone := range inZone {
		if spread >= size && !m.majority(func(n *candidate) bool { return n.zone != zone }) {
			return fmt.Errorf("zone %s has the majority", zone)
		}
	}
	if m.count(isPrimary) > 1 && (len(primaryZones) > 1 || len(inZone) < 3) && !m.majority(isPrimary) {
		return fmt.Errorf("the replicas have the majority")
	}
	return nil
}

// TestLossOfHalfThePrimaries: 50 shards of two copies lose 25 random primaries. That takes the majority only
// if it takes all six primaries that vote, which has a chance of 1.1 %.
func TestLossOfHalfThePrimaries(t *testing.T) {
	seed := rand.Uint64()
	rng := rand.New(rand.NewPCG(seed, 0))
	m := newModel(t, rng, 50, 2, 1)
	const trials = 5000
	stopped := 0
	for range trials {
		dead := map[topology.ShardID]bool{}
		for _, shard := range rng.Perm(50)[:25] {
			dead[topology.ShardID(fmt.Sprint(shard))] = true
		}
		stopped += count(!m.majority(func(n *candidate) bool { return !n.primary || !dead[n.shard] }))
	}
	if stopped > trials/40 {
		t.Errorf("seed %d: %d of %d losses stop the cluster", seed, stopped, trials)
	}
}

func TestHealth(t *testing.T) {
	o := &Options{voterDeadAfter: 3 * time.Second, voterGoneAfter: 10 * time.Second}
	running := statusReply{Running: true, RaftID: "a/1"}
	replica := candidate{id: "a/1", node: "a", seat: voter}
	primary, spare := replica, replica
	primary.primary, spare.seat = true, noSeat
	for _, c := range []struct {
		about   string
		node    candidate
		probe   probe
		seconds time.Duration
		want    health
	}{
		{"it answers", replica, probe{asked: true, status: running}, 0, up},
		{"it may be slow", replica, probe{asked: true, err: bus.ErrLost}, 2, suspect},
		{"too slow", replica, probe{asked: true, err: bus.ErrLost}, 3, away},
		{"its raft has stopped", replica, probe{asked: true}, 3, away},
		{"down", replica, probe{asked: true, down: true, err: bus.ErrLost}, 0, away},
		{"for long", replica, probe{asked: true, down: true, err: bus.ErrLost}, 10, gone},
		{"another id at its address", replica, probe{asked: true, err: &bus.RefusedError{Node: "b"}}, 0, gone},
		{"it refuses by itself", replica, probe{asked: true, err: &bus.RefusedError{Node: "a"}}, 0, suspect},
		{"a failover", primary, probe{asked: true, down: true, err: bus.ErrLost}, 2, suspect},
		{"a failover after a restart", primary, probe{asked: true, down: true, status: running}, 2, suspect},
		{"no failover comes", primary, probe{asked: true, down: true, err: bus.ErrLost}, 3, away},
		{"without stores", replica, probe{asked: true, status: statusReply{Lost: true}}, 0, lost},
		{"a spare needs none", spare, probe{asked: true, status: statusReply{Lost: true}}, 0, up},
		{"a spare that is down", spare, probe{down: true}, 0, away},
		{"a spare that shuts down", spare, probe{asked: true, status: statusReply{Leaving: true}}, 0, leaving},
	} {
		if got := c.probe.health(&c.node, c.seconds*time.Second, o); got != c.want {
			t.Errorf("%s: health %d, want %d", c.about, got, c.want)
		}
	}
}
