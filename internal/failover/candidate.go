package failover

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/redwingdb/redwing/internal/topology"
)

// This file is the one place that decides which copy of a shard is promoted, and when.
//
// Rule: a copy never replaces one that has, or may have, more (docs/durability.md). All other
// copies drop their data for those of the new primary, so a wrong choice cannot be undone.
//
//  1. Of the copies that have reported, the newest Position wins. The role that a copy had, and
//     whether its data come from memory or from a file, only break ties.
//  2. A copy that has not reported may have more. It is not awaited if a copy that has reported
//     is known to hold everything that was acknowledged (classCurrent). That is the ordinary
//     failover, which therefore waits for no dead node.
//  3. Otherwise the shard waits for the missing copies (election.awaits), and names them.
//
// The evidence of what was acknowledged is the in-sync set, and the Watermarks of the primary and the log.

// Report is a copy's answer to AskReports.
type Report struct {
	Node     topology.NodeID  `json:"node"`
	Run      topology.RunID   `json:"run"`
	Shard    topology.ShardID `json:"shard"`
	Progress Progress         `json:"progress"`
	at       int64            // when the Leader received it
}

// class says how much is known about the completeness of a copy. Lower is better.
type class uint8

const (
	// classCurrent: the copy has everything that the settings promise. It is in the in-sync set or,
	// without synchronous writes, has followed the primary to the end.
	classCurrent class = iota
	// classLagging: the copy has followed the primary, but lacks writes or cannot show that it has all.
	classLagging
	// classUnproven: the copy has only its files, or no data, or is outside a lost in-sync set.
	classUnproven
	// classExpired: the copy has had no link for longer than Timing.Validity. It starts no failover,
	// but takes the place of a candidate that has less.
	classExpired
	// classNone: the copy can't be promoted.
	classNone
)

// copyState is what the Leader knows of a copy when it chooses a new primary.
type copyState struct {
	node      *topology.Node
	inSync    bool // its run may be promoted if only in-sync copies may
	suspected bool // a majority of the voters suspects it
	dead      bool // for a majority, its connection was reset and is refused: the process has ended
	starting  bool // a new run of it is loading its files, or is not announced yet
	report    *Report
	eligible  bool // false for the process that is being replaced
}

// rule says which copies of a shard may be promoted.
type rule struct {
	inSyncOnly bool // only copies of the in-sync set
	// inSyncLost: no run of the in-sync set is alive, and what only these runs had in
	// memory is lost. When each node of the set has reported, the copy with the newest data
	// is promoted, in the set or not. A copy that had left the set may have nearly all
	// data, while a node that lost its memory has none.
	inSyncLost bool
	// version2: the log takes Promote.SetVoid and Promote.Behind.
	version2 bool
}

// election is the input of the choice of a primary.
type election struct {
	t      *Timing
	shard  *topology.Shard
	copies []copyState
	rule   rule
	// heard is the newest Watermark that the voters have from the primary's renewals. Every copy of
	// the in-sync set has reached it. nil: unknown.
	heard  *Watermark
	silent int64 // how long the primary has been silent
	waited int64 // how long reports have been collected
}

// choice is the result of an election.
type choice struct {
	best *copyState // nil: there is no candidate
	// class is the best class of all candidates. best has at least the data of that candidate.
	class class
	// missing are the copies whose reports are awaited.
	missing []*copyState
	// barred has writes that best lacks, but replica-priority 0. The shard waits for an operator.
	barred *copyState
	// setVoid: the in-sync set is alive by the log, but each of its copies lacks confirmed writes.
	setVoid bool
}

// watermark returns the newest Watermark of the shard's term: the one that the voters have heard, or
// the one in the folder of the restarted primary. nil: there is none.
func (e *election) watermark() *Watermark {
	w := e.heard
	for i := range e.copies {
		if r := e.copies[i].report; r != nil && r.Node == e.shard.Primary {
			if own := r.Progress.Watermark; own != nil && own.Term == e.shard.Term && (w == nil || own.Position.Compare(w.Position) >= 0) {
				w = own
			}
		}
	}
	return w
}

// logged returns the Watermark that the log has of the shard, or nil. It is the only one that covers keys
// that a move has brought, and the writes of earlier terms until the primary has renewed its lease.
func (e *election) logged() *Watermark {
	w := e.shard.Watermark
	if w == (topology.Watermark{}) {
		return nil
	}
	return &Watermark{Position: Position{w.Term, w.Offset}, NoKeys: w.NoKeys}
}

// required returns the Watermark that c must have reached, or nil. For a copy of the in-sync
// set only confirmed writes count, and the folder of the primary also knows of unconfirmed ones.
func (e *election) required(c *copyState) *Watermark {
	w := e.watermark()
	if e.rule.inSyncOnly && e.shard.IsInSync(c.node.ID, c.node.Run) {
		w = e.heard
	}
	if logged := e.logged(); logged != nil && (w == nil || w.Position.Compare(logged.Position) < 0) {
		return logged
	}
	return w
}

// lacksWrites reports whether a copy is known to lack acknowledged writes.
func (e *election) lacksWrites(c *copyState) bool { return c.report.Progress.lacks(e.required(c)) }

// setVoid reports whether every live run of the in-sync set has turned out to lack confirmed writes.
// A run that starts from an old copy of its node's folder keeps the node's place in the set, and so
// does one that has declined its promotion.
func (e *election) setVoid() bool {
	return e.rule.inSyncOnly && !e.rule.inSyncLost && e.rule.version2 && !slices.ContainsFunc(e.copies, func(c copyState) bool {
		return c.inSync && (c.report == nil || c.report.Progress.Term != 0 && !e.lacksWrites(&c))
	})
}

// classOf returns the class of a copy that has reported. outsiders: copies outside the in-sync set
// are candidates, too.
func (e *election) classOf(c *copyState, outsiders bool) class {
	s, p := e.shard, &c.report.Progress
	switch {
	case p.FullSync, e.rule.inSyncOnly && !c.inSync && !outsiders:
		return classNone
	case c.node.ID == s.Primary && c.node.Run == s.PrimaryRun && p.Term != 0:
		return classCurrent // it has released its lease and is alive
	case p.Term == 0, outsiders, e.rule.inSyncOnly && e.lacksWrites(c):
		return classUnproven
	case e.rule.inSyncOnly && p.fromDisk() && e.heard == nil:
		return classLagging // nothing would reveal an old copy of its folder
	case e.rule.inSyncOnly:
		return classCurrent // no matter how long ago it was linked
	case p.fromDisk(), c.node.ID == s.Primary:
		return classUnproven
	}
	apart := p.LinkAgeNanos - e.silent // how long it was unlinked while the primary was alive
	switch {
	case e.t.Validity != 0 && apart > e.t.Validity+e.t.NodeTimeout:
		return classExpired
	case e.lacksWrites(c):
		return classLagging
	case p.LinkedTerm == s.Term && apart <= e.t.NodeTimeout, e.watermark() != nil:
		return classCurrent
	}
	return classLagging
}

// choose returns the best copy among those that have reported, and the copies that it must wait for.
// A replica with priority 0 is never chosen, but a primary may return with any priority.
func (e *election) choose() choice {
	out := choice{class: classNone, setVoid: e.setVoid()}
	outsiders := e.rule.inSyncOnly && e.rule.inSyncLost || out.setVoid
	var bestClass class
	var barred []*copyState
	for i := range e.copies {
		c := &e.copies[i]
		if !c.eligible || c.report == nil {
			continue
		}
		switch k := e.classOf(c, outsiders); {
		case k == classNone:
		case c.node.Priority == 0 && c.node.ID != e.shard.Primary:
			barred = append(barred, c)
		default:
			if out.best == nil || e.better(c, k, out.best, bestClass) {
				out.best, bestClass = c, k
			}
			out.class = min(out.class, k)
		}
	}
	if out.class >= classExpired {
		return choice{class: classNone}
	}
	lacks := e.lacksWrites(out.best)
	for _, c := range barred {
		if out.class == classUnproven && lacks && c.report.Progress.Position().Compare(out.best.report.Progress.Position()) > 0 {
			out.barred = c
		}
	}
	for i := range e.copies {
		if c := &e.copies[i]; c.report == nil && e.awaits(c, out.class, lacks) {
			out.missing = append(out.missing, c)
		}
	}
	return out
}

// awaits reports whether the election waits for a copy that has not reported. k is the class of the
// choice, and lacks says that the best copy is known to lack acknowledged writes.
func (e *election) awaits(c *copyState, k class, lacks bool) bool {
	running := c.starting || c.eligible && !c.suspected
	switch k {
	case classCurrent:
		// An asynchronous replica may lack the last writes, which the files of the primary have.
		return c.starting && c.node.ID == e.shard.Primary && !e.rule.inSyncOnly ||
			running && !c.starting && e.waited < e.t.ReportWait
	case classLagging:
		// A supervisor gets the time to restart a process. After that, asynchronous replication puts
		// availability first, and the loss is recorded.
		return running || e.waited < e.t.RestartWait
	}
	inSet := slices.ContainsFunc(e.shard.InSync, func(m topology.Member) bool { return m.Node == c.node.ID })
	if lacks || !c.dead || c.starting || c.node.ID == e.shard.Primary || e.rule.inSyncOnly && (inSet || e.watermark() == nil) {
		return true
	}
	// A replica has ended, and nothing says that the best copy lacks a write.
	return e.waited < e.t.RestartWait
}

// better orders candidates: by position, class, priority and id. Among empty copies the former
// primary comes first.
func (e *election) better(a *copyState, ka class, b *copyState, kb class) bool {
	emptyPrimary := func(c *copyState) int {
		if c.report.Progress.Term == 0 && c.node.ID == e.shard.Primary {
			return 0
		}
		return 1
	}
	return cmp.Or(
		-a.report.Progress.Position().Compare(b.report.Progress.Position()),
		cmp.Compare(ka, kb),
		cmp.Compare(emptyPrimary(a), emptyPrimary(b)),
		cmp.Compare(a.node.Priority, b.node.Priority),
		cmp.Compare(a.node.ID, b.node.ID),
	) < 0
}

// loss is the one place that judges whether the promotion of c loses data. empty: the copy has lost
// all keys. behind: it lacks acknowledged writes.
//
// Rule: a loss is reported if there is evidence of it, and only then. The number of keys in the log
// may be ten seconds old, so a Watermark overrules it.
func (e *election) loss(c *copyState) (empty, behind bool) {
	if e.shard.Slots.Empty() {
		return false, false
	}
	p, w := &c.report.Progress, cmp.Or(e.watermark(), e.logged())
	behind = e.lacksWrites(c)
	empty = p.empty(e.shard.Term) && (w == nil || !w.NoKeys && (behind || p.Term == 0))
	return empty, behind && e.rule.version2
}

// waitReason says for whom a shard waits and how an operator ends the wait, and names the best copy so far.
func (e *election) waitReason(pick choice) (best topology.NodeID, text string) {
	isPrimary := func(c *copyState) bool { return c.node.ID == e.shard.Primary }
	switch {
	case pick.best == nil:
		text = "no copy of the shard can take over; it waits"
		if i := slices.IndexFunc(e.copies, func(c copyState) bool { return isPrimary(&c) }); i >= 0 && e.copies[i].report == nil {
			text += " for " + addrOf(&e.copies[i])
		}
		if len(e.copies) > 1 {
			text += "; to go on with the data of a replica: CLUSTER FAILOVER TAKEOVER on it"
		}
		return "", text
	case len(pick.missing) == 0 && pick.barred != nil:
		return pick.best.node.ID, fmt.Sprintf("waits for %s, which has the newest data but replica-priority 0; send it CLUSTER FAILOVER TAKEOVER, or lose these data by CLUSTER FORGET of it",
			addrOf(pick.barred))
	}
	var names []string
	for _, c := range pick.missing[:min(len(pick.missing), 2)] {
		names = append(names, addrOf(c))
	}
	if more := len(pick.missing) - len(names); more > 0 {
		names = append(names, fmt.Sprintf("%d more", more))
	}
	wayOut := "CLUSTER FORGET of what is missing"
	if slices.ContainsFunc(pick.missing, isPrimary) { // it can't be forgotten
		wayOut = "CLUSTER FAILOVER TAKEOVER on " + addrOf(pick.best)
	}
	return pick.best.node.ID, fmt.Sprintf("waits for %s, which may have newer data than %s; to go on without these data: %s",
		strings.Join(names, " and "), addrOf(pick.best), wayOut)
}

// addrOf returns the address of a copy, or the start of its id if the text of an event has no room
// for the address.
func addrOf(c *copyState) string {
	if addr := c.node.ClientAddr(); len(addr) <= 100 {
		return addr
	}
	return fmt.Sprintf("node %.8s", c.node.ID)
}
