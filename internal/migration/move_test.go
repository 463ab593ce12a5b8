package migration

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/clock/clocktest"
	"github.com/redwingdb/redwing/internal/engine"
	"github.com/redwingdb/redwing/internal/slots"
	"github.com/redwingdb/redwing/internal/topology"
)

// model is the value and expiry of every key that clients have written.
type model struct {
	mu   sync.Mutex
	keys map[string]modelValue
}

type modelValue struct {
	value    string
	expireAt int64
}

func (m *model) set(key, value string, expireAt int64) {
	m.mu.Lock()
	m.keys[key] = modelValue{value, expireAt}
	m.mu.Unlock()
}

// load writes n keys to node, every fifth with an expiry.
func load(t testing.TB, node *testNode, n int) *model {
	t.Helper()
	m := &model{keys: map[string]modelValue{}}
	at := clock.WallMillis() + 3_600_000
	for i := range n {
		key, value := fmt.Sprint("key:", i), strings.Repeat(strconv.Itoa(i), 8)
		words, expireAt := []string{"set", key, value}, int64(0)
		if i%5 == 0 {
			expireAt = at + int64(i)
			words = append(words, "pxat", fmt.Sprint(expireAt))
		}
		if _, err := node.exec(words...); err != nil {
			t.Fatal(err)
		}
		m.keys[key] = modelValue{value, expireAt}
	}
	return m
}

// writers change keys until stop, and follow MOVED. Each key has one writer, so the last
// acknowledged value must be there.
func writers(c *testCluster, m *model, n int) (stop func() (writes int64)) {
	var wg sync.WaitGroup
	var done atomic.Bool
	var total atomic.Int64
	for w := range n {
		wg.Add(1)
		go func() {
			defer wg.Done()
			rnd := rand.New(rand.NewPCG(uint64(w), 7))
			at := c.log.newest.Load().ShardByID(shardA).Primary
			counts := map[string]int{}
			for i := 0; !done.Load(); i++ {
				key := fmt.Sprintf("w%d:%d", w, rnd.IntN(2000))
				var words []string
				var value string
				expireAt := int64(0)
				switch rnd.IntN(4) {
				case 0:
					value = fmt.Sprint("v", i)
					expireAt = clock.WallMillis() + 3_600_000 + int64(i)
					words = []string{"set", key, value, "pxat", fmt.Sprint(expireAt)}
				case 1:
					words = []string{"del", key}
				default:
					value = fmt.Sprintf("%d", i)
					words = []string{"set", key, value}
				}
				for hops := 0; ; hops++ {
					reply, err := c.nodes[at].exec(words...)
					if errors.Is(err, errMoved) && hops < 10_000 {
						at = topology.NodeID(reply)
						continue
					}
					if errors.Is(err, errDown) && hops < 10_000 && c.ctx.Err() == nil {
						at = c.log.newest.Load().Owner(slots.Of([]byte(key))).Primary
						time.Sleep(100 * time.Microsecond)
						continue
					}
					if err != nil {
						c.t.Errorf("writer %d: %v: %v", w, words, err)
						return
					}
					break
				}
				counts[key]++
				total.Add(1)
				m.mu.Lock()
				if words[0] == "del" {
					delete(m.keys, key)
				} else {
					m.keys[key] = modelValue{value, expireAt}
				}
				m.mu.Unlock()
				if i%16 == 0 {
					time.Sleep(50 * time.Microsecond) // leave the movers a core
				}
			}
		}()
	}
	return func() int64 {
		done.Store(true)
		wg.Wait()
		return total.Load()
	}
}

// dump reads the strings of a node. A key in another database than its own gets that number in
// its name.
func dump(n *testNode) map[string]modelValue {
	out := map[string]modelValue{}
	all := n.ks.AllShards()
	n.ks.Lock(all)
	defer n.ks.Unlock(all)
	for db := range databases {
		a := n.ks.Access(db, 0, engine.ModeApply)
		for slot := range slots.Slot(slots.Count) {
			a.SlotKeys(slot, n.ks.SlotLen(db, slot), func(key []byte) {
				r, ok := a.Peek(slot, key)
				name := string(key)
				if databaseOf(name) != db {
					name += fmt.Sprint(" of database ", db)
				}
				if ok {
					out[name] = modelValue{string(r.Append(nil)), r.ExpireAt()}
				}
			})
		}
	}
	return out
}

// verify checks that each key of the model is on the shard that owns its slot, and on no
// other.
func (m *model) verify(t testing.TB, v *topology.View, nodes map[topology.ShardID][]*testNode) {
	t.Helper()
	m.mu.Lock()
	defer m.mu.Unlock()
	for shard, copies := range nodes {
		for _, n := range copies {
			got := dump(n)
			wrong := 0
			for key, want := range m.keys {
				if v.Owner(slots.Of([]byte(key))).ID != shard {
					continue
				}
				if have, ok := got[key]; !ok || have != want {
					if wrong++; wrong < 5 {
						t.Errorf("node %s key %s is %+v (%v), want %+v", n.id[:4], key, have, ok, want)
					}
				}
				delete(got, key)
			}
			for key, have := range got {
				if wrong++; wrong < 10 {
					t.Errorf("node %s has %s = %+v, which should not be there (slot of %s)", n.id[:4], key, have, v.Owner(slots.Of([]byte(key))).ID[:1])
				}
			}
			if wrong > 0 {
				t.Errorf("node %s: %d keys wrong", n.id[:4], wrong)
			}
			if staged := n.ks.Staged(); staged != 0 {
				t.Errorf("node %s still has %d keys staged", n.id[:4], staged)
			}
			if err := n.staging.checkInvariants(); err != nil {
				t.Errorf("node %s: %v", n.id[:4], err)
			}
			if len(n.staging.all()) != 0 {
				t.Errorf("node %s still has stages", n.id[:4])
			}
			if h := n.holds.HeldAny(); h != slots.HoldNone {
				t.Errorf("node %s still holds %v", n.id[:4], h)
			}
		}
	}
}

// eventually waits for a condition.
func eventually(t testing.TB, what string, ok func() bool) {
	t.Helper()
	deadline := time.Now().Add(20 * time.Second)
	for !ok() {
		if time.Now().After(deadline) {
			t.Fatalf("never: %s", what)
		}
		time.Sleep(2 * time.Millisecond)
	}
}

func (c *testCluster) move(job string) *topology.Move { return c.log.newest.Load().Move(job) }

// settled waits until a job has ended on all nodes and replicas have caught up.
func (c *testCluster) settled(t testing.TB, job string, state topology.MoveState, nodes ...*testNode) {
	t.Helper()
	eventually(t, "the job ends "+string(state), func() bool { return c.move(job).State == state })
	for _, n := range nodes {
		eventually(t, "node "+string(n.id[:2])+" is idle", func() bool {
			n.mover.mu.Lock()
			defer n.mover.mu.Unlock()
			return len(n.mover.mu.sources)+len(n.mover.mu.targets) == 0 && n.tlog.View().Index == c.log.newest.Load().Index
		})
		eventually(t, "the replica of "+string(n.id[:2])+" follows", func() bool {
			r := n.replica.Load()
			return r == nil || r.dead.Load() || n.acks.Load() == n.elog.Offset()
		})
	}
}

func lowSlots(n int) slots.Set { return slots.SetOf(slots.Range{From: 0, To: slots.Slot(n - 1)}) }

func logStatus(t testing.TB, n *testNode) {
	for _, s := range n.mover.Status() {
		t.Logf("%s %s: %s %s, attempt %d, keys %d of %d, %d bytes, held %d us, %d holds given up, %d connections, %s", n.id[:2], s.Role, s.Phase, s.Outcome, s.Attempt, s.KeysDone, s.KeysTotal, s.BytesDone, s.HeldMicros, s.Holds, s.Connections, s.Message)
	}
}

func TestMoveUnderWriters(t *testing.T) {
	c, a1, a2, b1, b2 := newCluster(t)
	c.raiseVersion()
	m := load(t, a1, 20_000)
	stop := writers(c, m, 4)
	began := time.Now()
	job, err := a1.mover.Begin(context.Background(), shardA, shardB, lowSlots(4000), topology.Waivers{})
	if err != nil {
		t.Fatal(err)
	}
	c.settled(t, job, topology.MoveCommitted, a1, b1)
	took := time.Since(began)
	// Then back, so that a target can be a source.
	back, err := b1.mover.Begin(context.Background(), shardB, shardA, lowSlots(1000), topology.Waivers{})
	if err != nil {
		t.Fatal(err)
	}
	eventually(t, "the second job ends", func() bool { return c.move(back).State == topology.MoveCommitted })
	writes := stop()
	c.settled(t, back, topology.MoveCommitted, a1, b1)
	t.Logf("%v, %d writes meanwhile", took, writes)
	logStatus(t, a1)
	logStatus(t, b1)
	m.verify(t, c.log.newest.Load(), map[topology.ShardID][]*testNode{shardA: {a1, a2}, shardB: {b1, b2}})
	if a1.left.Load() != 4000 || b1.left.Load() != 1000 {
		t.Errorf("%d and %d slots told to have left", a1.left.Load(), b1.left.Load())
	}
	if len(dump(b1)) == 0 {
		t.Error("nothing has moved")
	}
}

// A source may drop the slots of a committed move late, when another move has brought one
// of them back. That slot must stay.
func TestDropKeepsSlotsThatCameBack(t *testing.T) {
	c, a1, a2, _, _ := newCluster(t)
	back, gone := slots.Of([]byte("back")), slots.Of([]byte("gone"))
	for _, key := range []string{"back", "gone"} {
		if _, err := a1.exec("set", key, "v"); err != nil {
			t.Fatal(err)
		}
	}
	left := slots.SetOf(slots.Range{From: gone, To: gone})
	job, err := a1.mover.Begin(context.Background(), shardA, shardB, left, topology.Waivers{})
	if err != nil {
		t.Fatal(err)
	}
	c.settled(t, job, topology.MoveCommitted, a1)
	both := left
	both.Add(back)
	a1.mover.dropMovedSlots(&both, (*topology.View).MovedAway)
	for _, n := range []*testNode{a1, a2} {
		eventually(t, "the slot that left is dropped", func() bool { return n.ks.SlotKeys(gone) == 0 })
		if got := n.ks.SlotKeys(back); got != 1 {
			t.Errorf("node %.1s has %d keys in the slot that came back, want 1", n.id, got)
		}
	}
}

func TestCancelMidway(t *testing.T) {
	c, a1, a2, b1, b2 := newCluster(t)
	m := load(t, a1, 5000)
	a1.rate.Store(100 << 10)
	stop := writers(c, m, 2)
	job, err := b1.mover.Begin(context.Background(), shardA, shardB, slots.All(), topology.Waivers{})
	if err != nil {
		t.Fatal(err)
	}
	eventually(t, "some keys are staged", func() bool { return b1.ks.Staged() > 100 })
	if b1.ks.Keys() != 0 {
		t.Error("staged keys are visible")
	}
	if err := b2.mover.Cancel(context.Background(), job); err != nil {
		t.Fatal(err)
	}
	stop()
	c.settled(t, job, topology.MoveAborted, a1, b1)
	m.verify(t, c.log.newest.Load(), map[topology.ShardID][]*testNode{shardA: {a1, a2}, shardB: {b1, b2}})
	if err := a1.mover.Cancel(context.Background(), job); !errors.Is(err, topology.ErrUnknownMove) {
		t.Errorf("cancelled twice: %v", err)
	}
	if got := a1.mover.Status()[0].Outcome; got != "cancelled" {
		t.Errorf("outcome %q", got)
	}
}

// failover kills a node and promotes its replica.
func (c *testCluster) failover(shard topology.ShardID, dead, successor *testNode) {
	dead.stop()
	term := c.log.newest.Load().ShardByID(shard).Term
	c.log.must(topology.Promote{Shard: shard, Term: term, Candidate: successor.id, Run: successor.run, Mode: topology.PromoteForce})
}

func TestTargetDiesMidway(t *testing.T) {
	c, a1, a2, b1, b2 := newCluster(t)
	c.raiseVersion()
	m := load(t, a1, 5000)
	a1.rate.Store(200 << 10)
	stop := writers(c, m, 2)
	job, err := a1.mover.Begin(context.Background(), shardA, shardB, lowSlots(8000), topology.Waivers{SilentReplicas: true})
	if err != nil {
		t.Fatal(err)
	}
	eventually(t, "some keys are staged at the replica", func() bool { return b2.ks.Staged() > 100 })
	c.failover(shardB, b1, b2)
	a1.rate.Store(0)
	eventually(t, "the job is committed", func() bool { return c.move(job).State == topology.MoveCommitted })
	stop()
	c.settled(t, job, topology.MoveCommitted, a1, b2)
	if got := c.move(job).Attempt; got != 2 {
		t.Errorf("attempt %d has won", got)
	}
	m.verify(t, c.log.newest.Load(), map[topology.ShardID][]*testNode{shardA: {a1, a2}, shardB: {b2}})
}

// The target dies after CommitMove, before it has attached the slots. Its replica has all
// data and attaches them before it serves.
func TestTargetDiesBetweenCommitAndAttach(t *testing.T) {
	c, a1, a2, b1, b2 := newCluster(t)
	committed := make(chan struct{})
	stuck := make(chan struct{})
	b1.tlog.gate = func(v *topology.View) {
		for i := range v.Moves {
			if v.Moves[i].State == topology.MoveCommitted {
				close(committed)
				<-stuck
			}
		}
	}
	m := load(t, a1, 3000)
	job, err := a1.mover.Begin(context.Background(), shardA, shardB, lowSlots(8000), topology.Waivers{})
	if err != nil {
		t.Fatal(err)
	}
	<-committed
	go func() { // the node's goroutines end when it is stopped
		<-b1.ended
		close(stuck)
	}()
	c.failover(shardB, b1, b2)
	c.settled(t, job, topology.MoveCommitted, a1, b2)
	eventually(t, "the successor has attached", func() bool { return len(b2.staging.all()) == 0 })
	m.verify(t, c.log.newest.Load(), map[topology.ShardID][]*testNode{shardA: {a1, a2}, shardB: {b2}})
}

// Slots move on while the successor of their target still has them staged. A snapshot would lack their keys.
func TestSourceAwaitsItsStage(t *testing.T) {
	c, a1, a2, b1, b2 := newCluster(t)
	committed, stuck := make(chan struct{}), make(chan struct{})
	b1.tlog.gate = func(v *topology.View) {
		if len(v.Moves) == 1 && v.Moves[0].State == topology.MoveCommitted {
			close(committed)
			<-stuck
		}
	}
	m := load(t, a1, 3000)
	there, err := a1.mover.Begin(context.Background(), shardA, shardB, lowSlots(8000), topology.Waivers{})
	if err != nil {
		t.Fatal(err)
	}
	<-committed
	go func() {
		<-b1.ended
		close(stuck)
	}()
	b2.draining.Store(true)
	c.failover(shardB, b1, b2)
	c.settled(t, there, topology.MoveCommitted, a1, b2)
	back, err := b2.mover.Begin(context.Background(), shardB, shardA, lowSlots(8000), topology.Waivers{})
	if err != nil {
		t.Fatal(err)
	}
	eventually(t, "the successor knows the job", func() bool { return b2.tlog.View().Move(back) != nil })
	b2.mover.reconcile(context.Background(), b2.tlog.View())
	b2.mover.mu.Lock()
	started := len(b2.mover.mu.sources) > 0 || !c.move(back).IsOpen()
	b2.mover.mu.Unlock()
	if started {
		t.Error("the job has begun before its slots were attached")
	}
	b2.draining.Store(false)
	c.settled(t, back, topology.MoveCommitted, a1, b2)
	m.verify(t, c.log.newest.Load(), map[topology.ShardID][]*testNode{shardA: {a1, a2}, shardB: {b2}})
}

func TestSourceDiesMidway(t *testing.T) {
	c, a1, a2, b1, b2 := newCluster(t)
	m := load(t, a1, 5000)
	a1.rate.Store(100 << 10)
	job, err := a1.mover.Begin(context.Background(), shardA, shardB, lowSlots(8000), topology.Waivers{})
	if err != nil {
		t.Fatal(err)
	}
	eventually(t, "some keys are staged", func() bool { return b1.ks.Staged() > 100 })
	eventually(t, "the source's replica follows", func() bool { return a1.acks.Load() == a1.elog.Offset() })
	c.failover(shardA, a1, a2)
	stop := writers(c, m, 2)
	c.settled(t, job, topology.MoveCommitted, a2, b1)
	stop()
	c.settled(t, job, topology.MoveCommitted, a2, b1)
	m.verify(t, c.log.newest.Load(), map[topology.ShardID][]*testNode{shardA: {a2}, shardB: {b1, b2}})
}

// The source dies after CommitMove, before it has dropped the slots. Its successor drops
// them.
func TestSourceDiesBetweenCommitAndLeave(t *testing.T) {
	c, a1, a2, b1, b2 := newCluster(t)
	committed := make(chan struct{})
	stuck := make(chan struct{})
	a1.tlog.gate = func(v *topology.View) {
		for i := range v.Moves {
			if v.Moves[i].State == topology.MoveCommitted {
				close(committed)
				<-stuck
			}
		}
	}
	m := load(t, a1, 3000)
	job, err := b1.mover.Begin(context.Background(), shardA, shardB, lowSlots(8000), topology.Waivers{})
	if err != nil {
		t.Fatal(err)
	}
	<-committed
	go func() {
		<-a1.ended
		close(stuck)
	}()
	eventually(t, "the source's replica follows", func() bool { return a1.acks.Load() == a1.elog.Offset() })
	c.failover(shardA, a1, a2)
	c.settled(t, job, topology.MoveCommitted, a2, b1)
	left := lowSlots(8000)
	eventually(t, "the successor has dropped the slots", func() bool {
		for slot := range left.Each() {
			if a2.ks.SlotKeys(slot) != 0 {
				return false
			}
		}
		return true
	})
	m.verify(t, c.log.newest.Load(), map[topology.ShardID][]*testNode{shardA: {a2}, shardB: {b1, b2}})
}

// The stream of the source drops the slots at a replica whose View lags. Until that View shows the move,
// reads must wait: they would find no keys.
func TestStreamOvertakesTheView(t *testing.T) {
	c, a1, a2, b1, _ := newCluster(t)
	stuck := make(chan struct{})
	deliver := sync.OnceFunc(func() { close(stuck) })
	defer deliver()
	a2.tlog.gate = func(v *topology.View) {
		if len(v.Moves) > 0 {
			<-stuck
		}
	}
	c.raiseVersion()
	load(t, a1, 300)
	eventually(t, "the replica has the keys", func() bool { return a1.acks.Load() == a1.elog.Offset() })
	all := slots.All()
	if _, err := b1.mover.Begin(context.Background(), shardA, shardB, all, topology.Waivers{}); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the replica has dropped the keys", func() bool { return a2.ks.Keys() == 0 })
	eventually(t, "the replica holds the slots", func() bool { return a2.holds.Held(0) == slots.HoldAll })
	deliver()
	eventually(t, "the hold has ended", func() bool { return a2.holds.table.Load() == nil })
}

// A replica that is fully synced during the attempt lacks the staged data. The attempt
// ends, and the next one sends everything again.
func TestFullSyncDuringTheAttempt(t *testing.T) {
	c, a1, a2, b1, b2 := newCluster(t)
	m := load(t, a1, 3000)
	var synced atomic.Bool
	b1.confirm = func() {
		if synced.CompareAndSwap(false, true) {
			c.replicate(b1, b2)
		}
	}
	job, err := a1.mover.Begin(context.Background(), shardA, shardB, lowSlots(8000), topology.Waivers{})
	if err != nil {
		t.Fatal(err)
	}
	c.settled(t, job, topology.MoveCommitted, a1, b1)
	if got := c.move(job).Attempt; got != 2 {
		t.Errorf("attempt %d has won", got)
	}
	m.verify(t, c.log.newest.Load(), map[topology.ShardID][]*testNode{shardA: {a1, a2}, shardB: {b1, b2}})
}

// A full sync after the proposal of CommitMove cannot end the attempt. The records are sent
// to that replica again.
func TestFullSyncAfterThePropose(t *testing.T) {
	c, a1, a2, b1, b2 := newCluster(t)
	m := load(t, a1, 3000)
	c.log.refuse = func(from *nodeLog, e topology.Entry) error {
		if e.Kind() == topology.KindCommitMove {
			c.replicate(b1, b2)
		}
		return nil
	}
	job, err := a1.mover.Begin(context.Background(), shardA, shardB, lowSlots(8000), topology.Waivers{})
	if err != nil {
		t.Fatal(err)
	}
	c.settled(t, job, topology.MoveCommitted, a1, b1)
	if got := c.move(job).Attempt; got != 1 {
		t.Errorf("attempt %d has won", got)
	}
	m.verify(t, c.log.newest.Load(), map[topology.ShardID][]*testNode{shardA: {a1, a2}, shardB: {b1, b2}})
}

// A replica's View may be older than its stream. It must not drop stages that the View does
// not know.
func TestReplicaWithAnOldView(t *testing.T) {
	c, a1, a2, b1, b2 := newCluster(t)
	m := load(t, a1, 2000)
	committed, stuck, old := make(chan struct{}), make(chan struct{}), make(chan struct{})
	isCommitted := func(v *topology.View) bool { return len(v.Moves) > 0 && v.Moves[0].State == topology.MoveCommitted }
	b1.tlog.gate = func(v *topology.View) {
		if isCommitted(v) {
			close(committed)
			<-stuck
		}
	}
	b2.tlog.gate = func(v *topology.View) {
		if len(v.Moves) > 0 {
			<-old
		}
	}
	job, err := a1.mover.Begin(context.Background(), shardA, shardB, lowSlots(8000), topology.Waivers{})
	if err != nil {
		t.Fatal(err)
	}
	eventually(t, "something is staged at the replica", func() bool { return len(b2.staging.all()) > 0 })
	b2.mover.reconcile(context.Background(), b2.tlog.View())
	<-committed
	b2.mover.reconcile(context.Background(), b2.tlog.View())
	go func() {
		<-b1.ended
		close(stuck)
	}()
	c.failover(shardB, b1, b2)
	close(old)
	c.settled(t, job, topology.MoveCommitted, a1, b2)
	eventually(t, "the successor has attached", func() bool { return len(b2.staging.all()) == 0 })
	m.verify(t, c.log.newest.Load(), map[topology.ShardID][]*testNode{shardA: {a1, a2}, shardB: {b2}})
}

// A stage whose move the View knows to be committed keeps its empty slots as long as the stream may bring their
// records. It must not hold them for ever, and a promoted replica must not lose their keys.
func TestStageOfCommittedMove(t *testing.T) {
	c, a1, a2, b1, b2 := newCluster(t)
	m := load(t, a1, 2000)
	set := lowSlots(8000)
	job, err := a1.mover.Begin(context.Background(), shardA, shardB, set, topology.Waivers{})
	if err != nil {
		t.Fatal(err)
	}
	c.settled(t, job, topology.MoveCommitted, a1, b1, b2)
	mv := c.move(job)
	begin := func(n *testNode) {
		all := n.ks.AllShards()
		n.ks.Lock(all)
		defer n.ks.Unlock(all)
		n.staging.begin(Tag{mv.Job, mv.Attempt, mv.SourceTerm, mv.TargetTerm}, "9.9", &set)
	}
	keeps := func(why string) {
		t.Helper()
		b2.mover.reconcile(context.Background(), b2.tlog.View())
		if left, _ := b2.staging.remaining("9.9"); left != set {
			t.Fatalf("%s, but %d slots of its stage are left", why, left.Len())
		}
	}
	letsGo := func(who string) {
		t.Helper()
		eventually(t, who+" lets go", func() bool { return !b2.staging.Busy() })
	}
	begin(b2)
	keeps("the replica lags")
	begin(b1)
	letsGo("told by its primary, the replica")

	begin(b2)
	b2.term.Add(1)
	letsGo("in the stream of a later primary, the replica")
	b2.term.Store(mv.TargetTerm)

	begin(b2)
	b2.draining.Store(true)
	c.failover(shardB, b1, b2)
	c.settled(t, job, topology.MoveCommitted, b2)
	keeps("the successor still applies the stream")
	b2.draining.Store(false)
	letsGo("the successor")
	m.verify(t, c.log.newest.Load(), map[topology.ShardID][]*testNode{shardA: {a1, a2}, shardB: {b2}})
}

// The log refuses a CommitMove, and the answer to another one is lost.
func TestCommitRefusedThenUnknown(t *testing.T) {
	c, a1, a2, b1, b2 := newCluster(t)
	m := load(t, a1, 2000)
	var seen atomic.Int32
	c.log.refuse = func(from *nodeLog, e topology.Entry) error {
		if e.Kind() != topology.KindCommitMove {
			return nil
		}
		switch seen.Add(1) {
		case 1:
			return topology.ErrRefused
		case 2:
			return errors.New("no leader")
		case 3:
			if err := from.f.apply(e); err != nil {
				t.Error(err)
			}
			return errors.New("answer lost")
		}
		return nil
	}
	stop := writers(c, m, 2)
	job, err := a1.mover.Begin(context.Background(), shardA, shardB, lowSlots(8000), topology.Waivers{})
	if err != nil {
		t.Fatal(err)
	}
	eventually(t, "the job is committed", func() bool { return c.move(job).State == topology.MoveCommitted })
	stop()
	c.settled(t, job, topology.MoveCommitted, a1, b1)
	if got := c.move(job).Attempt; got != 2 {
		t.Errorf("attempt %d has won", got)
	}
	m.verify(t, c.log.newest.Load(), map[topology.ShardID][]*testNode{shardA: {a1, a2}, shardB: {b1, b2}})
}

// FLUSHALL at the source empties the stage, but no other data of the target.
func TestFlushDuringTheMove(t *testing.T) {
	c, a1, a2, b1, b2 := newCluster(t)
	c.raiseVersion()
	load(t, a1, 3000)
	first, err := a1.mover.Begin(context.Background(), shardA, shardB, slots.SetOf(slots.Range{From: 12000, To: 12999}), topology.Waivers{})
	if err != nil {
		t.Fatal(err)
	}
	c.settled(t, first, topology.MoveCommitted, a1, b1)
	kept := dump(b1)
	a1.rate.Store(150 << 10)
	job, err := a1.mover.Begin(context.Background(), shardA, shardB, lowSlots(8000), topology.Waivers{})
	if err != nil {
		t.Fatal(err)
	}
	eventually(t, "some keys are staged", func() bool { return b1.ks.Staged() > 100 })
	all := a1.ks.AllShards()
	spec, _ := a1.table.Resolve([][]byte{[]byte("flushall")})
	a1.ks.Lock(all)
	_, err = a1.runLocked(0, spec, [][]byte{[]byte("flushall")}, 0, 0, all)
	if err != nil {
		t.Fatal(err)
	}
	a1.rate.Store(0)
	m := &model{keys: kept}
	for i := range 500 {
		key := fmt.Sprint("after:", i)
		if reply, err := a1.exec("set", key, "1"); errors.Is(err, errMoved) {
			_, err = c.nodes[topology.NodeID(reply)].exec("set", key, "1")
			if err != nil {
				t.Fatal(err)
			}
		} else if err != nil {
			t.Fatal(err)
		}
		m.set(key, "1", 0)
	}
	c.settled(t, job, topology.MoveCommitted, a1, b1)
	m.verify(t, c.log.newest.Load(), map[topology.ShardID][]*testNode{shardA: {a1, a2}, shardB: {b1, b2}})
}

// 2,000 slots with 200,000 keys must move within 10 s while clients write.
func TestTwoThousandSlots(t *testing.T) {
	n := 200_000
	if testing.Short() {
		n = 30_000
	}
	c, a1, _, b1, b2 := newCluster(t)
	for i, have := 0, 0; have < n; i++ {
		key := fmt.Sprintf("key:%012d", i)
		if slots.Of([]byte(key)) >= 2000 {
			continue
		}
		have++
		if _, err := a1.exec("set", key, repeat("v", 64)); err != nil {
			t.Fatal(err)
		}
	}
	m := &model{keys: map[string]modelValue{}}
	stop := writers(c, m, 4)
	began := time.Now()
	used := func() time.Duration {
		d, err := clocktest.OfProcess(os.Getpid())
		if err != nil {
			t.Fatal(err)
		}
		return d
	}
	before := used()
	job, err := a1.mover.Begin(context.Background(), shardA, shardB, lowSlots(2000), topology.Waivers{})
	if err != nil {
		t.Fatal(err)
	}
	eventually(t, "the job is committed", func() bool { return c.move(job).State == topology.MoveCommitted })
	took, work := time.Since(began), used()-before
	writes := stop()
	c.settled(t, job, topology.MoveCommitted, a1, b1)
	logStatus(t, a1)
	t.Logf("%d keys in %v, %v of processor time, %d writes meanwhile", b1.ks.Keys(), took, work, writes)
	if work > 10*time.Second { // the machine may run other programs, too
		t.Errorf("it took %v of processor time", work)
	}
	if b1.ks.Keys() != b2.ks.Keys() || b1.ks.Keys() < int64(n) {
		t.Errorf("%d keys at the target, %d at its replica", b1.ks.Keys(), b2.ks.Keys())
	}
}

// slowConn limits the bytes that it sends a second.
type slowConn struct {
	net.Conn
	bytesPerSecond int
}

func (c *slowConn) Write(b []byte) (int, error) {
	time.Sleep(time.Duration(len(b)) * time.Second / time.Duration(c.bytesPerSecond))
	return c.Conn.Write(b)
}

// Writers that are faster than the connection are throttled until the job can end.
func TestBackPressureConverges(t *testing.T) {
	c, a1, a2, b1, b2 := newCluster(t)
	a1.slow = 400 << 10
	m := load(t, a1, 2000)
	stop := writers(c, m, 4)
	job, err := a1.mover.Begin(context.Background(), shardA, shardB, slots.All(), topology.Waivers{})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { logStatus(t, a1) }()
	eventually(t, "the job is committed", func() bool { return c.move(job).State == topology.MoveCommitted })
	writes := stop()
	c.settled(t, job, topology.MoveCommitted, a1, b1)
	t.Logf("%d writes", writes)
	m.verify(t, c.log.newest.Load(), map[topology.ShardID][]*testNode{shardA: {a1, a2}, shardB: {b1, b2}})
}

// Version 1 does not record in Shard.Left that slots have left. The source must drop them although the
// cluster has version 2 by then.
func TestVersionRaisedBetweenCommitAndDrop(t *testing.T) {
	c, a1, a2, b1, b2 := newCluster(t)
	var skipped atomic.Bool
	c.log.refuse = func(_ *nodeLog, e topology.Entry) error {
		if e.Kind() != topology.KindCommitMove || skipped.Swap(true) {
			return nil
		}
		// The source drops slots under their locks.
		a1.ks.Lock(a1.ks.AllShards())
		defer a1.ks.Unlock(a1.ks.AllShards())
		c.log.must(e)
		c.raiseVersion()
		if _, err := a1.tlog.Fresh(c.ctx); err != nil {
			t.Error(err)
		}
		return errors.New("answer lost")
	}
	m := load(t, a1, 1000)
	for _, ends := range [][2]topology.ShardID{{shardA, shardB}, {shardB, shardA}} {
		job, err := a1.mover.Begin(context.Background(), ends[0], ends[1], lowSlots(8000), topology.Waivers{})
		if err != nil {
			t.Fatal(err)
		}
		c.settled(t, job, topology.MoveCommitted, a1, b1)
		m.verify(t, c.log.newest.Load(), map[topology.ShardID][]*testNode{shardA: {a1, a2}, shardB: {b1, b2}})
	}
}

// A shutdown saves only when the log has decided a commit that the target has proposed.
func TestSettleWaitsForProposedCommit(t *testing.T) {
	c, a1, _, b1, _ := newCluster(t)
	proposed, decide := make(chan struct{}), make(chan struct{})
	onProposal, release := sync.OnceFunc(func() { close(proposed) }), sync.OnceFunc(func() { close(decide) })
	defer release()
	c.log.refuse = func(_ *nodeLog, e topology.Entry) error {
		switch e.Kind() {
		case topology.KindCommitMove:
			onProposal()
			<-decide
		case topology.KindAbortMove:
			return errors.New("no leader") // the source's patience must not end the attempt
		}
		return nil
	}
	load(t, a1, 1000)
	keys := a1.ks.Keys()
	if _, err := a1.mover.Begin(context.Background(), shardA, shardB, slots.All(), topology.Waivers{}); err != nil {
		t.Fatal(err)
	}
	<-proposed
	b1.mover.Pause(true)
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	if err := b1.mover.Settle(ended); !errors.Is(err, context.Canceled) {
		t.Errorf("Settle with an undecided commit: %v", err)
	}
	release()
	if err := b1.mover.Settle(context.Background()); err != nil || b1.ks.Keys() != keys {
		t.Errorf("after Settle the target has %d keys of %d (%v)", b1.ks.Keys(), keys, err)
	}
}

// A replica that is promoted during an import keeps all keys of the slot. So it must have dropped the
// outdated ones before the import begins.
func TestPrepareImportWaitsForReplicas(t *testing.T) {
	c, a1, _, b1, _ := newCluster(t)
	c.raiseVersion()
	job, err := a1.mover.Begin(context.Background(), shardA, shardB, lowSlots(1), topology.Waivers{})
	if err != nil {
		t.Fatal(err)
	}
	c.settled(t, job, topology.MoveCommitted, a1, b1)
	a1.replica.Load().unlink()
	a1.elog.AppendControl([]byte("PING"))
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	if err := a1.mover.PrepareImport(ended, 0); err == nil {
		t.Error("import of a slot that has left, with a replica that lags: no error")
	}
}
