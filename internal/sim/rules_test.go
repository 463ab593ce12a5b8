package sim

import (
	"fmt"
	"slices"

	"github.com/redwingdb/redwing/internal/failover"
	"github.com/redwingdb/redwing/internal/migration"
	"github.com/redwingdb/redwing/internal/topology"
)

// This file has the rules of docs/durability.md as invariants. They compare the keys that copies and
// files really hold with what clients were told. They read no position, class or watermark, since those
// are the means by which the product keeps the rules.

// rule names a violated invariant.
type rule string

const (
	ruleOwner    rule = "only the owner of a slot serves it"
	ruleInSync   rule = "an in-sync copy holds everything acknowledged"
	ruleReplace  rule = "a copy never replaces one that has more"
	ruleMove     rule = "a move never makes data less safe"
	ruleLeft     rule = "keys of slots that have left never come back"
	ruleReported rule = "a loss is reported"
	ruleOnlyLoss rule = "only a loss is reported"
)

func (r rule) Error() string { return string(r) }

func (w *world) violate(r rule, format string, args ...any) {
	if w.violation == nil {
		w.violation = fmt.Errorf("%w: at %.3f ms %s", r, float64(w.now)/1e6, fmt.Sprintf(format, args...))
		w.logf("BROKEN: %v", w.violation)
	}
}

// ledger is what the invariants know of a world.
type ledger struct {
	// acked are the acknowledged writes of each part, without those that a promotion has lost. The loss
	// of heard must be reported if the voters remember it, and that of logged in any case.
	acked, heard, logged [parts]*write
	shards               map[topology.ShardID]*shardLedger
	proposed             map[migration.Tag]*stage // whose commit was proposed
	judged               map[string]bool          // request ids of Promote entries
	voterKilledAt        int64

	acknowledged, moved, losses int
}

type shardLedger struct {
	history    *effect // of the current primary
	unreported bool    // it has lost writes since the last report of a loss
	servedAt   int64
	renewedAt  int64 // not after the renewal was sent that gave the last lease
}

// evidence tracks which acknowledged writes a primary has had the time to tell the voters of.
type evidence struct {
	sampled  int64          // the offset at the last sample
	interval *[parts]*write // acked at the first acknowledged write since then
	marks    []mark         // wait for a renewal
	lease    int64
}

type mark struct {
	at    int64 // on the node's clock
	acked [parts]*write
}

// report is a Report that a leader has got, with the data that it describes.
type report struct {
	failover.Report
	term uint64
	at   int64
	data keyspace
}

// holds reports whether k has the acknowledged writes of part.
func (w *world) holds(k *keyspace, part int) bool {
	return k.served(w.truth, part).includes(w.acked[part])
}

// contents returns the data with which n could take over: its memory, or its files if it has ended.
func (n *node) contents() *keyspace {
	if n.p.dead || !n.p.data.loaded {
		return &n.folder.data
	}
	return &n.p.data.keyspace
}

func (w *world) noteEffect(p *proc, e *effect) {
	if s := w.truth.ShardOf(p.n.id); s.Term == e.at.Term {
		w.shards[s.ID].history = e
	}
}

func (p *proc) noteSample() {
	d := p.data
	if d.interval != nil {
		d.marks = append(d.marks, mark{p.now(), *d.interval})
	}
	d.sampled, d.interval = p.offset, nil
}

// checkServing is called at each tick of a primary that serves.
func (w *world) checkServing(p *proc, s *topology.Shard) {
	d, l := p.data, w.shards[s.ID]
	for part, keys := range d.keys {
		if keys != nil && !owns(s, part) && !p.isSource(part) {
			w.violate(ruleLeft, "node %d serves with keys of part %d", p.n.i, part)
		}
	}
	l.servedAt = w.now
	if _, _, until := p.holder.Lease(); until != d.lease {
		sent := until - w.timing.Lease
		d.lease, l.renewedAt = until, w.now-(p.now()-sent)*11/10
		for ; len(d.marks) > 0 && d.marks[0].at < sent; d.marks = d.marks[1:] {
			for part, keys := range d.marks[0].acked {
				if owns(w.truth.ShardByID(s.ID), part) && keys.count() > w.heard[part].count() && w.acked[part].includes(keys) {
					w.heard[part] = keys
				}
			}
		}
	}
}

// checkWrite is called before a primary runs a write.
func (w *world) checkWrite(p *proc, s *topology.Shard, part int) {
	switch now := w.truth.ShardByID(s.ID); {
	case now.Term != s.Term || !owns(now, part):
		w.violate(ruleOwner, "node %d writes to part %d in term %d", p.n.i, part, s.Term)
	case !p.data.keys[part].includes(w.acked[part]):
		w.violate(ruleMove, "node %d serves part %d without an acknowledged write", p.n.i, part)
	}
}

// acknowledge tells a client that its write has succeeded.
func (w *world) acknowledge(p *proc, e *effect) {
	d, s := p.data, w.truth.ShardOf(p.n.id)
	if s.Term != e.at.Term || !owns(s, e.part) {
		w.violate(ruleOwner, "node %d acknowledges a write to part %d of term %d", p.n.i, e.part, e.at.Term)
		return
	}
	before := w.acked
	w.acked[e.part] = e.keys
	w.acknowledged++
	if d.interval == nil && e.at.Offset > d.sampled {
		if e.at.Offset == d.sampled+1 {
			before = w.acked
		}
		d.interval = &before
	}
	for _, m := range s.InSync {
		w.checkInSync(m, e.part)
	}
}

// checkInSync checks that a member of an in-sync set has the acknowledged writes of part.
func (w *world) checkInSync(m topology.Member, part int) {
	n := w.find(m.Node)
	switch p := n.p; {
	case !w.sync || p.run != m.Run || !p.data.loaded:
	case !w.holds(&p.data.keyspace, part):
		w.violate(ruleInSync, "node %d lacks a write to part %d", n.i, part)
	case w.files == appendOnly && !p.dead && !w.holds(&n.folder.data, part):
		w.violate(ruleInSync, "the file of node %d lacks a write to part %d", n.i, part)
	}
}

// checkShutdown checks that a primary that has exited in order has all acknowledged writes in its files.
func (w *world) checkShutdown(s *topology.Shard) {
	n := w.find(s.Primary)
	if x := n.p.data.shutdown; n.p.run != s.PrimaryRun || x == nil || x.term != s.Term || x.step != exited {
		return
	}
	for part := range parts {
		if owns(s, part) && !w.holds(&n.folder.data, part) {
			w.violate(ruleMove, "node %d has shut down, and its file lacks a write to part %d", n.i, part)
		}
	}
}

// checkEntry is called when the log has accepted e. w.truth is the View after it.
func (w *world) checkEntry(before *topology.View, e topology.Entry) {
	switch e := e.(type) {
	case topology.GrowInSync:
		for part := range parts {
			if owns(w.truth.ShardByID(e.Shard), part) {
				w.checkInSync(e.Member, part)
			}
		}
	case topology.ShrinkInSync:
		w.aim(w.find(w.truth.ShardByID(e.Shard).Primary).p, 40, faultCrash)
	case topology.CommitMove:
		if mv := before.Move(e.Job); mv.IsOpen() {
			w.checkCommit(mv)
		}
	case topology.Promote:
		if before.ShardByID(e.Shard).Term == e.Term {
			w.checkPromotion(before, e)
		}
	}
}

// checkCommit checks that the target of a move keeps the part as safe as its source did.
func (w *world) checkCommit(mv *topology.Move) {
	st, from, to := w.proposed[migration.FactsOf(mv).Tag], w.truth.ShardByID(mv.Source), w.truth.ShardByID(mv.Target)
	part, primary := st.part, w.find(to.Primary)
	acked := w.acked[part]
	w.moved++
	copies := 0
	for _, id := range to.Copies() {
		if st.heldBy[w.find(id)].includes(acked) {
			copies++
		}
	}
	if copies < min(len(from.Copies()), len(to.Copies())) {
		w.violate(ruleMove, "only %d copies have got part %d", copies, part)
	}
	saved := acked
	if w.files == rdb {
		saved = acked.common(st.snapshot)
	}
	if w.files != noFiles && primary.folder.wipedAt < st.begun && !primary.folder.data.served(w.truth, part).includes(saved) {
		w.violate(ruleMove, "the file of node %d lacks part %d", primary.i, part)
	}
	for _, m := range to.InSync {
		w.checkInSync(m, part)
	}
	w.checkShutdown(to)
	w.heard[part], w.logged[part] = acked, acked
	w.aim(primary.p, 50, faultCrash)
}

// checkChoice is called when leader proposes e. It judges the choice by what the leader could know.
func (w *world) checkChoice(leader *proc, e topology.Promote) {
	s, winner := w.truth.ShardByID(e.Shard), w.find(e.Candidate)
	chosen, ok := leader.reports[e.Candidate]
	if w.judged[e.Request] || s.Term != e.Term || w.truth.LeadTerm != e.RaftTerm || e.Mode == topology.PromoteForce || !ok {
		return
	}
	w.judged[e.Request] = true
	if (e.Behind || e.Empty && s.Keys > 0 && !w.shards[s.ID].unreported) && !w.lacksChange(s, &chosen.data) {
		w.violate(ruleOnlyLoss, "node %d lacks nothing", winner.i)
	}
	// The table in docs/durability.md says when a shard does not wait for a copy that has not answered.
	followed := !w.sync && slices.ContainsFunc(s.Copies(), func(id topology.NodeID) bool {
		r := leader.reports[id]
		return r.term == e.Term && r.Progress.LinkedTerm != 0
	})
	givenUp := w.now-w.shards[s.ID].servedAt > w.timing.RestartWait*95/100
	for _, id := range s.Copies() {
		other := w.find(id)
		has := other.contents()
		r, asked := leader.reports[id]
		if asked = asked && r.term == e.Term && !r.Progress.Loading && r.Run == leader.n.view.Node(id).Run; asked {
			has = &r.data
		}
		answered := asked && r.at >= chosen.at && (r.Run != s.PrimaryRun || e.Mode == topology.PromoteGraceful)
		if other == winner || !answered && (followed || givenUp) {
			continue
		}
		for part, acked := range w.acked {
			kept := max(acked.common(chosen.data.served(w.truth, part)).count(), acked.common(winner.contents().served(w.truth, part)).count())
			if owns(s, part) && acked.common(has.served(w.truth, part)).count() > kept {
				w.violate(ruleReplace, "node %d is chosen at %+v, and node %d has more of part %d at %+v", winner.i, chosen.Progress, other.i, part, r.Progress)
			}
		}
	}
}

// lacksChange reports whether k lacks a write that the shard has run, or keys that a move has brought. If
// k has no keys, those of an open move count too: a Watermark does not tell whether their commit is in the log.
func (w *world) lacksChange(s *topology.Shard, k *keyspace) bool {
	missing, _ := w.shards[s.ID].history.after(k.last)
	for _, e := range missing {
		if e.kind == effectWrite || e.kind == effectPut && (e.stage.won(w.truth) || k.count() == 0) {
			return true
		}
	}
	return false
}

// checkPromotion checks that the writes which a committed Promote loses may be lost, and are reported.
// They then no longer count as acknowledged.
func (w *world) checkPromotion(before *topology.View, e topology.Promote) {
	s, l, n := w.truth.ShardByID(e.Shard), w.shards[e.Shard], w.find(e.Candidate)
	d, ordered := n.dataOf[e.Run], e.Mode == topology.PromoteForce
	has := &d.keyspace
	if d.dropped != nil && (ordered || e.CandidateTerm != 0) {
		has = d.dropped // it was chosen for these data, and checkTakeOver sees whether it has them
	}
	reported := len(w.truth.Losses) > 0 && w.truth.Losses[len(w.truth.Losses)-1].Index == w.truth.Index
	wiped := false
	for _, id := range s.Copies() {
		wiped = wiped || w.find(id).folder.wipedAt != 0
	}
	for part := range parts {
		if !owns(s, part) {
			continue
		}
		keys := has.served(w.truth, part)
		if w.voterKilledAt < l.renewedAt {
			w.logged[part] = w.heard[part]
		}
		if !keys.includes(w.acked[part]) {
			w.logf("part %d loses %d writes", part, w.acked[part].count()-keys.common(w.acked[part]).count())
			w.losses, l.unreported = w.losses+1, true
			if w.sync && (before.ShardByID(s.ID).IsInSync(n.id, e.Run) || w.files == appendOnly && !wiped && !ordered) {
				w.violate(ruleInSync, "node %d is promoted without a write to part %d", n.i, part)
			}
		}
		if reported || ordered {
			w.logged[part] = nil
		}
		if !keys.includes(w.logged[part]) {
			w.violate(ruleReported, "node %d is promoted without a write to part %d", n.i, part)
		}
		w.acked[part], w.heard[part] = keys.common(w.acked[part]), w.logged[part]
	}
	w.aim(n.p, 15, faultCrash)
	l.history, l.unreported = has.last, l.unreported && !reported
}

// checkTakeOver checks that a new primary still has what it was promoted with.
func (w *world) checkTakeOver(p *proc, s *topology.Shard) {
	now := w.truth.ShardByID(s.ID)
	for part := range parts {
		if now.Term == s.Term && owns(now, part) && !w.holds(&p.data.keyspace, part) {
			w.violate(ruleReplace, "node %d has lost writes to part %d since it was chosen", p.n.i, part)
		}
	}
}
