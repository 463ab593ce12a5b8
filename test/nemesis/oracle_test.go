package nemesis

import (
	"slices"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/redwingdb/redwing/test/register"
)

// Instants of the scenes below.
const (
	whenSaved      instant = 5
	whenReplicated instant = 15
	whenFresh      instant = 25
	whenPromoted   instant = 50
	whenLate       instant = 60
)

var (
	list  = key{kind: kindList}
	set   = key{kind: kindSet}
	queue = key{kind: kindQueue}
)

// scene is a round made by hand. All tags are in the shard of n0 and n1; n2 and n3 are another shard.
type scene struct {
	history
	incidents
}

func newScene(s settings) *scene {
	sc := &scene{incidents: incidents{settings: s, savedAt: 10, replicatedAt: 20}}
	for i := range maxNodes {
		sc.group[i], sc.nodes[i].shard = i&^1, i&^1
	}
	return sc
}

func (s *scene) write(at instant, o outcome, changes ...change) {
	s.addWrite(&write{call: at, end: at + 1, outcome: o, changes: changes, text: "write"})
}

func (s *scene) crash(nodes ...int) {
	for _, n := range nodes {
		s.nodes[n].crashed, s.nodes[n].ended = true, true
		s.nodes[n].faults++
	}
}

func (s *scene) promote(p promotion) {
	p.seen = whenPromoted
	s.promotions = append(s.promotions, p)
}

// rules returns the rules that are violated if the healed cluster has this content.
func (s *scene) rules(content map[key][]element) (out []string) {
	var final []*read
	for tag := range tags {
		for _, k := range keysOf(tag) {
			final = append(final, &read{call: time.Hour, end: never, key: k, elements: content[k]})
		}
	}
	violations, _ := judge(&s.history, &s.incidents, final)
	for _, v := range violations {
		out = append(out, v.rule)
	}
	return slices.Compact(out)
}

// TestAllowedLosses is the table of docs/durability.md. It plants the loss of one write, and lists
// the settings in which each incident excuses it.
func TestAllowedLosses(t *testing.T) {
	all := []settings{{false, rdb}, {false, everysec}, {false, always}, {true, rdb}, {true, everysec}, {true, always}}
	async, volatile := all[:3], []settings{all[0], all[1], all[3], all[4]}
	failover := func(s *scene) { s.crash(0); s.promote(promotion{from: 0, to: 1}) }
	restart := func(s *scene) { s.crash(0); s.promote(promotion{afterRestart: true}) }
	killAll := func(s *scene) { s.crash(1); restart(s) }
	otherShard := func(s *scene) { s.crash(2); s.promote(promotion{from: 2, to: 3}) }
	for _, c := range []struct {
		name      string
		written   instant
		incident  func(*scene)
		allowedIn []settings
	}{
		{"no fault", whenFresh, func(*scene) {}, nil},
		{"a replica dies", whenFresh, func(s *scene) { s.crash(1) }, nil},
		{"planned failover", whenFresh, func(s *scene) { s.promote(promotion{to: 1, handedOver: true}) }, nil},
		{"orderly restart", whenFresh, func(s *scene) { s.nodes[0].ended = true; s.promote(promotion{afterRestart: true}) }, nil},
		{"failover", whenFresh, failover, async},
		{"failover without a crash", whenFresh, func(s *scene) { s.promote(promotion{to: 1}) }, async},
		{"failover, written afterwards", whenLate, failover, nil},
		{"failover, replicated", whenReplicated, failover, nil},
		{"restart beside a hung replica", whenFresh, restart, volatile},
		{"restart beside a hung replica, replicated", whenReplicated, restart, nil},
		{"kill of all", whenFresh, killAll, volatile},
		{"kill of all, replicated", whenReplicated, killAll, volatile},
		{"kill of all, saved", whenSaved, killAll, nil},
		{"failover of another shard", whenFresh, otherShard, nil},
		{"failover of a move's target", whenFresh, func(s *scene) { s.link(0, 2); otherShard(s) }, async},
		{"failover of a move's target, replicated", whenReplicated, func(s *scene) { s.link(0, 2); otherShard(s) }, nil},
		{"failover of MIGRATE's target, saved", whenSaved, func(s *scene) { s.link(0, 2); s.migrated[0] = true; otherShard(s) }, async},
		{"a replica replaces a primary that is back", whenFresh, func(s *scene) {
			s.timed = true
			s.crash(0)
			s.promote(promotion{to: 1, afterRestart: true})
		}, volatile},
	} {
		for _, set := range all {
			s := newScene(set)
			s.write(c.written, acked, change{list, adds, 1})
			c.incident(s)
			want := []string{ruleLost}
			if slices.Contains(c.allowedIn, set) {
				want = nil
			}
			if got := s.rules(nil); !slices.Equal(got, want) {
				t.Errorf("%s, %v: violates %q, want %q", c.name, set, got, want)
			}
			if got := s.rules(map[key][]element{list: {1}}); got != nil {
				t.Errorf("%s, %v, nothing lost: violates %q", c.name, set, got)
			}
		}
	}
}

// TestOracleFindsPlantedFaults gives each history a content that is right, and one that is wrong.
func TestOracleFindsPlantedFaults(t *testing.T) {
	type content = map[key][]element
	old := func(s *scene) { s.before = content{list: {1}} }
	for _, c := range []struct {
		name         string
		play         func(*scene)
		right, wrong content
		rule         string
	}{
		{"old element", old, content{list: {1}}, nil, ruleLost},
		{"element of no write", func(*scene) {}, nil, content{list: {1}}, ruleBack},
		{"removed", func(s *scene) { old(s); s.write(30, acked, change{list, removes, 1}) }, nil, content{list: {1}}, ruleBack},
		{"deleted", func(s *scene) { old(s); s.write(30, acked, change{key: list, verb: clears}) }, nil, content{list: {1}}, ruleBack},
		{"refused DEL", func(s *scene) { old(s); s.write(30, refused, change{key: list, verb: clears}) }, content{list: {1}}, nil, ruleLost},
		{"added after DEL", func(s *scene) {
			s.write(30, acked, change{key: list, verb: clears})
			s.write(40, acked, change{list, adds, 1})
		}, content{list: {1}}, nil, ruleLost},
		{"DEL with unknown outcome runs late", func(s *scene) {
			s.write(30, unsure, change{key: list, verb: clears})
			s.write(40, acked, change{list, adds, 1})
		}, nil, content{list: {1, 1}}, ruleTwice},
		{"refused", func(s *scene) { s.write(30, refused, change{list, adds, 1}) }, nil, content{list: {1}}, ruleRefused},
		{"transaction with unknown outcome", func(s *scene) {
			s.write(30, unsure, change{list, adds, 1}, change{set, adds, 2})
		}, nil, content{set: {2}}, ruleTorn},
		{"eviction", func(s *scene) {
			s.before = content{list: {1}, {kind: kindCache}: {2}}
			s.addWrite(wipe{write: write{call: 30, outcome: unsure}, cacheOnly: true}.expand(&s.incidents))
		}, content{list: {1}}, nil, ruleLost},
		{"FLUSHALL of another shard", func(s *scene) {
			old(s)
			s.addWrite(wipe{write: write{call: 30, end: 31, node: 2}, db: -1}.expand(&s.incidents))
		}, content{list: {1}}, nil, ruleLost},
		{"FLUSHALL", func(s *scene) {
			old(s)
			s.addWrite(wipe{write: write{call: 30, end: 31}, db: -1}.expand(&s.incidents))
		}, nil, content{list: {1}}, ruleBack},
	} {
		s := newScene(settings{true, always})
		c.play(s)
		if got := s.rules(c.right); got != nil {
			t.Errorf("%s: the right content violates %q", c.name, got)
		}
		if got := s.rules(c.wrong); !slices.Equal(got, []string{c.rule}) {
			t.Errorf("%s: the wrong content violates %q, want %q", c.name, got, c.rule)
		}
	}
}

// TestOracleJudgesWhatClientsSaw plants faults that leave no trace in the healed cluster.
func TestOracleJudgesWhatClientsSaw(t *testing.T) {
	restart := func(s *scene) {
		s.persistence, s.timed = rdb, true
		s.crash(0, 1)
		s.promotions = []promotion{{afterRestart: true, seen: time.Minute}}
	}
	longLoss := func(s *scene) {
		restart(s)
		s.write(whenFresh, acked, change{list, adds, 1})
		s.write(2*reportDelay, acked, change{list, adds, 2})
	}
	emptyRead := func(written instant, stale bool) func(*scene) {
		return func(s *scene) {
			s.write(written, acked, change{list, adds, 1})
			s.write(60, acked, change{key: list, verb: clears})
			s.addRead(&read{call: 40, end: 41, key: list, node: 1, stale: stale})
		}
	}
	for _, c := range []struct {
		name string
		play func(*scene)
		want []string
	}{
		{"a primary misses a write", emptyRead(whenFresh, false), []string{ruleLost}},
		{"a replica lags", emptyRead(whenFresh, true), nil},
		{"a replica misses an old write", emptyRead(whenReplicated, true), []string{ruleLost}},
		{"a restarted replica misses an old write", func(s *scene) { s.crash(1); emptyRead(whenReplicated, true)(s) }, nil},
		{"two clients pop one element", func(s *scene) {
			s.before = map[key][]element{queue: {1}}
			s.write(30, acked, change{queue, pops, 1})
			s.write(40, acked, change{queue, pops, 1})
		}, []string{ruleTwice}},
		{"a register goes back", func(s *scene) {
			s.addRegister(0, porcupine.Operation{Input: register.Op{Write: true, Value: "a"}, Call: 30, Return: int64(never)})
			s.addRegister(0, porcupine.Operation{Input: register.Op{Read: true}, Call: 32, Return: 33, Output: "a"})
			s.addRegister(0, porcupine.Operation{Input: register.Op{Read: true}, Call: 34, Return: 35, Output: ""})
		}, []string{ruleLinear}},
		{"an alarm after a failover that loses nothing", func(s *scene) {
			s.promote(promotion{to: 1})
			s.alarms = []alarm{{node: 1}}
		}, []string{ruleAlarm}},
		{"an alarm about all keys of an empty shard", func(s *scene) { restart(s); s.alarms = []alarm{{allKeys: true}} }, []string{ruleAlarm}},
		{"a loss without an alarm", longLoss, []string{ruleUnreported}},
		{"a loss with an alarm", func(s *scene) { longLoss(s); s.alarms = []alarm{{}} }, nil},
		{"a failed move empties a cache", func(s *scene) { s.timed, s.failedTargets = true, []int{0} }, []string{ruleEvicted}},
	} {
		s := newScene(settings{true, always})
		c.play(s)
		if got := s.rules(nil); !slices.Equal(got, c.want) {
			t.Errorf("%s: violates %q, want %q", c.name, got, c.want)
		}
	}
}
