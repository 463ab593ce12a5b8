package migration

import (
	"fmt"
	"strconv"
	"strings"
	"sync"

	"github.com/redwingdb/redwing/internal/slots"
	"github.com/redwingdb/redwing/internal/topology"
)

// Tag names one attempt of a job. Data staged under different tags is never mixed, and
// CommitMove names the whole tag. The tag includes the terms, so a failover of either side
// ends an attempt even before the log counts the next one.
type Tag struct {
	Job        string
	Attempt    uint64
	SourceTerm uint64
	TargetTerm uint64
}

// String returns "job/attempt.sourceTerm.targetTerm", which ParseTag reads.
func (t Tag) String() string {
	return fmt.Sprintf("%s/%d.%d.%d", t.Job, t.Attempt, t.SourceTerm, t.TargetTerm)
}

// ParseTag reads what Tag.String wrote.
func ParseTag(s string) (Tag, bool) {
	i := strings.LastIndexByte(s, '/')
	if i <= 0 {
		return Tag{}, false
	}
	numbers := strings.Split(s[i+1:], ".")
	if len(numbers) != 3 {
		return Tag{}, false
	}
	t := Tag{Job: s[:i]}
	for n, to := range []*uint64{&t.Attempt, &t.SourceTerm, &t.TargetTerm} {
		v, err := strconv.ParseUint(numbers[n], 10, 64)
		if err != nil {
			return Tag{}, false
		}
		*to = v
	}
	return t, true
}

// Outcome is the state of a job in the applied log.
type Outcome uint8

const (
	// JobOpen: the slots belong to the source. Facts.Tag is the attempt that a CommitMove
	// must name.
	JobOpen Outcome = iota
	// JobCommitted: the slots belong to the target. Facts.Tag is the attempt that won.
	JobCommitted
	// JobAborted: the job has ended and the slots stayed, or the log has forgotten the job.
	JobAborted
)

// Facts is what this node's applied log says of one job. Every decision to serve a slot
// rests on Facts alone, never on a clock or a message.
type Facts struct {
	Outcome Outcome
	Tag     Tag
	// IsPrimary: this run is the primary of the machine's side of the job.
	IsPrimary bool
}

// Won reports whether the attempt tag was committed. Of a job that the log has forgotten, a stage is left
// only by the last attempt.
func (f Facts) Won(tag Tag) bool {
	return f.Outcome == JobCommitted && (f.Tag == tag || f.Tag == Tag{})
}

// moveInfo is the constant part of a job.
type moveInfo struct {
	job            string
	source, target topology.ShardID
	slots          slots.Set
}

func infoOf(mv *topology.Move) moveInfo {
	return moveInfo{job: mv.Job, source: mv.Source, target: mv.Target, slots: mv.Slots}
}

// factsIn returns what v says of the job.
func (i *moveInfo) factsIn(v *topology.View) Facts {
	mv := v.Move(i.job)
	if mv == nil {
		// The log has forgotten the job, so it ended long ago. The owner of the slots tells how; some
		// of them may have moved on since.
		if target := v.ShardByID(i.target); target != nil && target.Slots.Intersects(&i.slots) {
			return Facts{Outcome: JobCommitted}
		}
		return Facts{Outcome: JobAborted}
	}
	return FactsOf(mv)
}

// FactsOf returns the facts of a job that the log still knows. The caller sets IsPrimary.
func FactsOf(mv *topology.Move) Facts {
	f := Facts{Tag: Tag{mv.Job, mv.Attempt, mv.SourceTerm, mv.TargetTerm}}
	switch mv.State {
	case topology.MoveCommitted:
		f.Outcome = JobCommitted
	case topology.MoveAborted:
		f.Outcome = JobAborted
	}
	return f
}

// latestFacts holds the newest facts of a job for its goroutine. Once the job has ended,
// newer facts do not overwrite its outcome.
type latestFacts struct {
	wake chan struct{}
	mu   struct {
		sync.Mutex
		facts Facts
		known bool
	}
}

func newLatestFacts() latestFacts { return latestFacts{wake: make(chan struct{}, 1)} }

func (l *latestFacts) put(f Facts) {
	l.mu.Lock()
	if l.mu.known && l.mu.facts.Outcome != JobOpen {
		isPrimary := f.IsPrimary
		f = l.mu.facts
		f.IsPrimary = isPrimary
	}
	l.mu.facts, l.mu.known = f, true
	l.mu.Unlock()
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

func (l *latestFacts) get() Facts {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.facts
}
