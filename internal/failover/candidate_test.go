package failover

import (
	"cmp"
	"slices"
	"strings"
	"testing"

	"github.com/redwingdb/redwing/internal/clock"
	"github.com/redwingdb/redwing/internal/slots"
	"github.com/redwingdb/redwing/internal/topology"
)

// testCopy is a copy of the shard of testElection. The zero value runs, and has not reported.
type testCopy struct {
	p                      *Progress
	restarted              bool // it has announced another run
	silent, dead, starting bool
	priority               int // 0: 100; -1: 0
}

// testElection returns an election in term 5. Node 0 is the primary and has been silent for 1500 ms.
// Nodes 0 and 2 are in the in-sync set.
func testElection(sync bool, heard *Watermark, copies ...testCopy) *election {
	timing := testTiming()
	s := &topology.Shard{
		ID: testShard(0), Term: 5, Primary: testID(0), PrimaryRun: "first", Slots: slots.All(),
		InSync: []topology.Member{{Node: testID(0), Run: "first"}, {Node: testID(2), Run: "first"}},
	}
	v := new(topology.View)
	for i, c := range copies {
		n := topology.Node{ID: testID(i), Run: "first", Priority: max(0, cmp.Or(c.priority, 100)), Addr: topology.Addr{Host: "127.0.0.1", Port: 7000 + i}}
		if c.restarted {
			n.Run = "second"
		}
		v.Nodes = append(v.Nodes, n)
	}
	v.Seal()
	e := &election{t: &timing, shard: s, rule: rule{sync, v.InSyncLost(s), true}, heard: heard, silent: 1500 * ms}
	for i, c := range copies {
		n := v.Node(testID(i))
		x := copyState{
			node: n, inSync: v.MayLead(s, n), suspected: c.silent || c.dead || c.starting, dead: c.dead, starting: c.starting,
			eligible: i != 0 || c.restarted,
		}
		if c.p != nil {
			x.report = &Report{Node: n.ID, Run: n.Run, Progress: *c.p}
		}
		e.copies = append(e.copies, x)
	}
	return e
}

// linked is a replica that has followed the primary until it fell silent.
func linked(offset int64) testCopy {
	return testCopy{p: &Progress{Term: 5, Offset: offset, LinkedTerm: 5, LinkAgeNanos: 1500 * ms}}
}

// restored is a new run with the data of its files; term 0: without data.
func restored(term uint64, offset int64) testCopy {
	return testCopy{p: &Progress{Term: term, Offset: offset, NoKeys: term == 0, LinkAgeNanos: clock.Never}, restarted: true}
}

// continued is restored for a run that has kept its place in the in-sync set.
func continued(offset int64) testCopy {
	c := restored(5, offset)
	c.restarted = false
	return c
}

func (c testCopy) with(change func(p *Progress)) testCopy {
	p := *c.p
	change(&p)
	c.p = &p
	return c
}

func (c testCopy) prio(priority int) testCopy {
	c.priority = priority
	return c
}

func (c testCopy) marked(w *Watermark) testCopy { return c.with(func(p *Progress) { p.Watermark = w }) }

func markAt(offset int64) *Watermark { return &Watermark{Term: 5, Position: Position{5, offset}} }

// TestChoose has one line for each rule of the choice: which copy is promoted, and how long the shard
// waits for the others.
func TestChoose(t *testing.T) {
	const now, briefly, bounded, forever = "not at all", "ReportWait", "RestartWait", "for ever"
	const async, sync, nobody = false, true, -1
	type copies = []testCopy
	var (
		running, silent, dead, starting = testCopy{}, testCopy{silent: true}, testCopy{dead: true}, testCopy{starting: true}
		deadAgain                       = testCopy{dead: true, restarted: true}
		empty                           = restored(0, 0)
		stale                           = linked(90).with(func(p *Progress) { p.LinkAgeNanos = 9000 * ms })
		expired                         = linked(900).with(func(p *Progress) { p.LinkAgeNanos = 60_000 * ms })
		unlinked                        = linked(900).with(func(p *Progress) { p.Term, p.LinkedTerm = 4, 4 })
		syncing                         = linked(900).with(func(p *Progress) { p.FullSync = true })
	)
	for name, c := range map[string]struct {
		sync   bool
		heard  *Watermark
		copies copies
		best   int
		waits  string
	}{
		"the higher offset":         {async, nil, copies{dead, linked(100), linked(200)}, 2, now},
		"the later term":            {async, nil, copies{dead, unlinked, linked(100)}, 2, now},
		"equal: the lower priority": {async, nil, copies{dead, linked(100), linked(100).prio(10)}, 2, now},
		"equal: the lower id":       {async, nil, copies{dead, linked(100), linked(100)}, 1, now},
		"equal: the live copy":      {async, nil, copies{restored(5, 100), linked(100)}, 1, now},
		"priority 0 never":          {async, nil, copies{dead, linked(100), linked(200).prio(-1)}, 1, now},
		"in full sync never":        {async, nil, copies{dead, linked(100), syncing}, 1, now},
		"expired alone":             {async, nil, copies{dead, expired}, nobody, now},
		"expired before less":       {async, nil, copies{restored(5, 50), expired}, 1, now},
		"running but unheard":       {async, nil, copies{dead, linked(100), running}, 1, briefly},
		"silent is not awaited":     {async, markAt(100), copies{silent, linked(100), silent}, 1, now},

		"a file with more than a replica":    {async, nil, copies{restored(5, 400), linked(100)}, 0, now},
		"and a third copy is away":           {async, nil, copies{restored(5, 400), linked(100), silent}, 0, now},
		"the primary loads":                  {async, nil, copies{starting, linked(100)}, 1, forever},
		"a replica loads":                    {async, nil, copies{dead, linked(100), starting}, 1, now},
		"a replica lacks writes":             {async, markAt(400), copies{dead, linked(100)}, 1, bounded},
		"and another one hangs":              {async, markAt(400), copies{restored(5, 50), linked(100), silent}, 1, bounded},
		"and another one loads":              {async, markAt(400), copies{dead, linked(100), starting}, 1, forever},
		"unlinked, and nothing was written":  {async, markAt(90), copies{dead, stale}, 1, now},
		"unlinked, and nothing is known":     {async, nil, copies{dead, stale}, 1, bounded},
		"all restarted: the newest":          {async, nil, copies{restored(5, 50), restored(5, 80)}, 1, now},
		"all restarted: the newest term":     {async, nil, copies{restored(5, 50), restored(4, 900)}, 0, now},
		"promoted by lost voters":            {async, nil, copies{restored(7, 60)}, 0, now},
		"a file waits for the silent":        {async, markAt(50), copies{restored(5, 50), silent}, 0, forever},
		"a complete file and a dead replica": {async, markAt(50), copies{restored(5, 50), dead}, 0, bounded},
		"an old file and a dead replica":     {async, markAt(51), copies{restored(5, 50), dead}, 0, forever},
		"as its own folder says":             {async, nil, copies{restored(5, 50).marked(markAt(51)), dead}, 0, forever},
		"an old folder":                      {async, markAt(90), copies{restored(5, 50).marked(markAt(50)), dead}, 0, forever},
		"a file waits for the primary":       {async, markAt(50), copies{dead, restored(5, 50)}, 1, forever},
		"data before the empty primary":      {async, nil, copies{empty, restored(4, 900)}, 1, now},
		"all empty: the primary":             {async, nil, copies{empty, empty.prio(10)}, 0, now},
		"empty, and a dead replica":          {async, markAt(50), copies{empty, dead}, 0, forever},
		"priority 0 has what a file lacks":   {async, markAt(100), copies{restored(5, 50), linked(100).prio(-1)}, 0, forever},
		"priority 0 has only more pings":     {async, markAt(50), copies{restored(5, 50), linked(100).prio(-1)}, 0, now},

		"in sync only":                  {sync, markAt(100), copies{dead, linked(200), linked(100)}, 2, now},
		"in sync, unlinked for long":    {sync, nil, copies{dead, linked(100), expired}, 2, now},
		"in sync, the primary loads":    {sync, nil, copies{starting, silent, linked(100)}, 2, now},
		"unconfirmed writes are none":   {sync, markAt(100), copies{restored(5, 50).marked(markAt(200)), silent, linked(100)}, 2, now},
		"another run is not in sync":    {sync, nil, copies{dead, linked(200), restored(5, 200)}, nobody, now},
		"the set is lost: the newest":   {sync, nil, copies{restored(5, 50), linked(200), restored(5, 80)}, 1, now},
		"all of a lost set must report": {sync, markAt(50), copies{restored(5, 50), linked(200), deadAgain}, 1, forever},
		"a lost set, an outsider hangs": {sync, markAt(50), copies{restored(5, 50), silent, restored(5, 50)}, 0, forever},
		"an outsider is dead":           {sync, markAt(50), copies{restored(5, 50), dead, restored(5, 50)}, 0, bounded},
		"and the files lack writes":     {sync, markAt(51), copies{restored(5, 50), dead, restored(5, 50)}, 0, forever},
		"and nothing is known":          {sync, nil, copies{restored(5, 50), dead, restored(5, 50)}, 0, forever},
		"in sync by its file":           {sync, markAt(50), copies{dead, dead, continued(50)}, 2, now},
		"which no voter can vouch for":  {sync, nil, copies{dead, dead, continued(50)}, 2, bounded},
		"in sync by an old folder":      {sync, markAt(90), copies{dead, linked(100), continued(50)}, 2, forever},
		"and the rest of the set, too":  {sync, markAt(90), copies{restored(5, 10), linked(100), continued(50)}, 1, now},
	} {
		e := testElection(c.sync, c.heard, c.copies...)
		waits, best := forever, nobody
		for i, waited := range []int64{0, e.t.ReportWait, e.t.RestartWait} {
			e.waited = waited
			got := e.choose()
			if got.best != nil {
				best = slices.IndexFunc(e.copies, func(x copyState) bool { return x.node == got.best.node })
			}
			if len(got.missing) == 0 && got.barred == nil {
				waits = []string{now, briefly, bounded}[i]
				break
			}
		}
		if best != c.best || waits != c.waits {
			t.Errorf("%s: node %d waits %s, want node %d and %s", name, best, waits, c.best, c.waits)
		}
	}
}

// TestLoss: a promotion records a loss if there is evidence of one, and only then.
func TestLoss(t *testing.T) {
	noKeys := func(p *Progress) { p.NoKeys = true }
	flushed := &Watermark{Term: 5, Position: Position{5, 90}, NoKeys: true}
	for name, c := range map[string]struct {
		heard         *Watermark
		copy          testCopy
		noSlots, old  bool
		empty, behind bool
	}{
		"a complete file":                {copy: restored(5, 90).marked(markAt(90))},
		"an old file":                    {copy: restored(5, 50).marked(markAt(90)), behind: true},
		"a file of the term before":      {copy: restored(4, 900).marked(markAt(90)), behind: true},
		"no write in this term":          {copy: restored(4, 90).marked(&Watermark{Term: 5, Position: Position{4, 90}})},
		"the watermark of another term":  {copy: restored(3, 50).marked(&Watermark{Term: 4, Position: Position{4, 90}})},
		"an old folder":                  {heard: markAt(90), copy: restored(5, 50).marked(markAt(50)), behind: true},
		"no file":                        {heard: markAt(90), copy: restored(0, 0), empty: true, behind: true},
		"no file and no watermark":       {copy: restored(0, 0), empty: true},
		"no file, and all keys deleted":  {heard: flushed, copy: restored(0, 0)},
		"a file in which all is deleted": {heard: markAt(90), copy: restored(5, 95).with(noKeys)},
		"a file from before a flush":     {heard: flushed, copy: restored(5, 50), behind: true},
		"all slots have left":            {heard: markAt(90), copy: restored(0, 0), noSlots: true},
		"protocol version 1":             {heard: markAt(90), copy: restored(5, 50), old: true},
	} {
		e := testElection(false, c.heard, c.copy)
		e.rule.version2 = !c.old
		if c.noSlots {
			e.shard.Slots = slots.Set{}
		}
		if empty, behind := e.loss(&e.copies[0]); empty != c.empty || behind != c.behind {
			t.Errorf("%s: empty %v, behind %v", name, empty, behind)
		}
	}
}

// TestWaitReason: a shard that waits names the node, and a way out that works.
func TestWaitReason(t *testing.T) {
	for want, copies := range map[[2]string][]testCopy{
		{"waits for 127.0.0.1:7001,", "CLUSTER FORGET"}:                     {restored(5, 50), {dead: true}},
		{"waits for 127.0.0.1:7000,", "TAKEOVER on 127.0.0.1:7001"}:         {{dead: true}, restored(5, 50)},
		{"waits for 127.0.0.1:7001, which has the newest data", "TAKEOVER"}: {restored(5, 50), linked(100).prio(-1)},
		{"it waits for 127.0.0.1:7000", ""}:                                 {{dead: true}},
	} {
		e := testElection(false, markAt(100), copies...)
		if _, got := e.waitReason(e.choose()); !strings.Contains(got, want[0]) || !strings.Contains(got, want[1]) {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

// TestSuccessorOfAnotherHistory: a former primary whose offset is high, but from its own term, does not
// have the data of the primary that hands over.
func TestSuccessorOfAnotherHistory(t *testing.T) {
	e := testElection(false, nil, testCopy{}, restored(4, 900), linked(100))
	m := machine{term: 5, release: &Released{Offset: 100}}
	if got := m.successor(&facts{shard: e.shard, copies: e.copies}); got != &e.copies[2] {
		t.Errorf("%+v", got)
	}
}
