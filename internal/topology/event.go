package topology

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// maxEvents limits View.Events. The oldest are dropped first.
const maxEvents = 256

// EventKind says what an Event is about.
type EventKind string

// The kinds of events. Programs compare them, so they are never renamed.
const (
	EventFormed     EventKind = "formed"        // Node has formed the cluster with Slots
	EventJoined     EventKind = "joined"        // Node has joined with Slots
	EventLeft       EventKind = "left"          // Node is no longer a member
	EventRestarted  EventKind = "restarted"     // Node runs as a new process
	EventReplica    EventKind = "replica"       // Node has become a replica of Peer
	EventFailover   EventKind = "failover"      // Node has taken over the shard from Peer
	EventResumed    EventKind = "resumed"       // Node, which had restarted, serves its shard again
	EventWaiting    EventKind = "waiting"       // no copy of Node's shard can take over: Text
	EventWaitEnded  EventKind = "wait-ended"    // Node, for whose shard no copy could take over, serves it again
	EventMoved      EventKind = "moved"         // Slots have moved from Peer to Node
	EventMoveFailed EventKind = "move-failed"   // Slots stay with Peer and do not move to Node: Text
	EventAssigned   EventKind = "assigned"      // Node has got Slots that had no owner
	EventUnassigned EventKind = "unassigned"    // Node has given up Slots, which have no owner now
	EventLoss       EventKind = "data-loss"     // Slots of Node have lost Keys, or their newest writes
	EventAccepted   EventKind = "loss-accepted" // an operator knows of earlier losses: Text
	EventLeader     EventKind = "leader"        // Node leads the topology log
	EventRecovered  EventKind = "recovered"     // Node has recovered the cluster without its voters
	EventConfig     EventKind = "config"        // a setting of the whole cluster was changed: Text
)

// Event is something that happened to the cluster, for people to read (CLUSTER EVENTS).
// Nothing is decided by it.
type Event struct {
	// ID grows with every event. An event that goes on, such as a reshard slot by slot, gets
	// a new one each time.
	ID uint64 `json:"id"`
	// AtMillis is the wall clock of the node that proposed the change.
	AtMillis int64     `json:"atMillis,omitempty"`
	Kind     EventKind `json:"kind"`
	// Node and Peer have the addresses of that time, since they may have left.
	Node  EventNode `json:"node,omitzero"`
	Peer  EventNode `json:"peer,omitzero"`
	Shard ShardID   `json:"shard,omitempty"`
	Term  uint64    `json:"term,omitempty"` // of a failover: the new term
	Slots int       `json:"slots,omitempty"`
	Keys  uint64    `json:"keys,omitempty"`
	// Cause is why a failover happened: silent, refused, restarted, released (the primary
	// shut down) or ordered.
	Cause string      `json:"cause,omitempty"`
	Mode  PromoteMode `json:"mode,omitempty"`
	// Lost is how many bytes of effects a failover may have lost; -1: unknown.
	Lost int64 `json:"lost,omitempty"`
	// InSync: the new primary has every confirmed synchronous write, so Lost counts only others. Version2.
	InSync bool `json:"inSync,omitempty"`
	// Phases of a failover come later than the event: the last one is when the new primary
	// serves. nil: not yet, or the leader died before.
	Phases *Phases `json:"phases,omitempty"`
	Text   string  `json:"text,omitempty"`
}

// EventNode is a node and its address for clients.
type EventNode struct {
	ID   NodeID `json:"id,omitempty"`
	Addr string `json:"addr,omitempty"`
}

// Phases are the milliseconds from the first suspicion to each step of a failover. -1: the
// step did not happen.
type Phases struct {
	Confirmed    int64 `json:"confirmed"` // a majority of the voters suspects the primary
	LeaseExpired int64 `json:"leaseOver"`
	Proposed     int64 `json:"proposed"`
	Committed    int64 `json:"committed"`
	Serving      int64 `json:"serving"` // the new primary got its first lease
}

// Phase is a named phase of a failover.
type Phase struct {
	Name   string
	Millis int64
}

// Named returns the phases in their order, with the names under which people and programs
// see them.
func (p *Phases) Named() []Phase {
	return []Phase{
		{"confirmed_ms", p.Confirmed}, {"lease_over_ms", p.LeaseExpired}, {"proposed_ms", p.Proposed},
		{"promoted_ms", p.Committed}, {"serving_ms", p.Serving},
	}
}

// EventCounts counts events since the cluster was formed.
type EventCounts struct {
	Events           uint64 `json:"events"` // the newest Event.ID
	Failovers        uint64 `json:"failovers"`
	PlannedFailovers uint64 `json:"plannedFailovers"`
	SlotMoves        uint64 `json:"slotMoves"`
	DataLosses       uint64 `json:"dataLosses"`
}

// NoteEvent records what the leader has seen and no other entry says: the phases of a
// failover (EventFailover), why a shard has no primary (EventWaiting), or that it was heard again
// (EventWaitEnded).
type NoteEvent struct {
	Header
	Event  EventKind `json:"event"`
	Shard  ShardID   `json:"shard"`
	Term   uint64    `json:"term"`
	Text   string    `json:"text,omitempty"`
	Phases *Phases   `json:"phases,omitempty"`
}

func (e NoteEvent) apply(b *builder) error {
	s, err := b.shardInTerm(e.Shard, e.Term)
	if err != nil {
		return err
	}
	if len(e.Text) > maxTextBytes {
		return fmt.Errorf("text of %d bytes: %w", len(e.Text), ErrBadEntry)
	}
	switch e.Event {
	case EventFailover:
		if i := slices.IndexFunc(b.Events, func(o Event) bool {
			return (o.Kind == EventFailover || o.Kind == EventResumed) && o.Shard == e.Shard && o.Term == e.Term
		}); i >= 0 {
			b.Events = slices.Clone(b.Events)
			b.Events[i].Phases = e.Phases
		}
	case EventWaiting, EventWaitEnded:
		b.event(Event{Kind: e.Event, Node: b.named(s.Primary), Shard: s.ID, Term: s.Term, Slots: s.Slots.Len(), Text: e.Text})
	default:
		return fmt.Errorf("event %.32q: %w", string(e.Event), ErrBadEntry)
	}
	return nil
}

// named returns a node with its address of now.
func (b *builder) named(id NodeID) EventNode {
	e := EventNode{ID: id}
	if n, err := b.node(id); err == nil {
		e.Addr = n.ClientAddr()
	}
	return e
}

func (n *Node) ClientAddr() string {
	a := n.Addr
	a.Port = a.PortFor(false)
	return a.Client()
}

// event adds e to the event log. redis-cli changes slots one by one: such changes are one
// event that grows.
func (b *builder) event(e Event) {
	c := &b.EventCounts
	c.Events++
	e.ID, e.AtMillis = c.Events, b.atMillis
	last := len(b.Events) - 1
	if last >= 0 && b.Events[last].continuedBy(&e) {
		old := &b.Events[last]
		e.Slots, e.Keys = e.Slots+old.Slots, e.Keys+old.Keys
		b.Events = append(slices.Clone(b.Events[:last]), e)
		return
	}
	switch {
	case e.Kind == EventFailover && e.Planned():
		c.PlannedFailovers++
	case e.Kind == EventFailover:
		c.Failovers++
	case e.Kind == EventMoved:
		c.SlotMoves++
	case e.Kind == EventLoss && (e.Keys > 0 || e.Text == behind):
		c.DataLosses++
	}
	b.Events = append(slices.Clone(b.Events[max(0, len(b.Events)+1-maxEvents):]), e)
}

// givenUp is the Text of an EventLoss by GiveUp.
const givenUp = "given up by the operator"

// behind is the Text of an EventLoss by Promote.Behind.
const behind = "which took over with older data"

// continuedWithin is the longest pause, in milliseconds, between two parts of one event.
const continuedWithin = 60_000

// continuedBy reports whether next is more of the same.
func (e *Event) continuedBy(next *Event) bool {
	switch e.Kind {
	case EventMoved, EventAssigned, EventUnassigned:
	case EventLoss:
		if next.Text != givenUp {
			return false // a copy came back empty once more
		}
	default:
		return false
	}
	return next.AtMillis-e.AtMillis < continuedWithin && e.Kind == next.Kind && e.Node == next.Node && e.Peer == next.Peer && e.Text == next.Text
}

// Planned reports whether a failover was no answer to a fault: it was ordered, or the
// primary has shut down.
func (e *Event) Planned() bool { return e.Mode != PromoteAuto || e.Cause == "released" }

// LastFailover returns the newest failover in the event log, or nil.
func (v *View) LastFailover() *Event {
	for i := len(v.Events) - 1; i >= 0; i-- {
		if v.Events[i].Kind == EventFailover {
			return &v.Events[i]
		}
	}
	return nil
}

// Waiting returns why no copy of s takes over, as the leader has last noted it; "": it has noted nothing.
func (v *View) Waiting(s *Shard) string {
	for _, e := range slices.Backward(v.Events) {
		if e.Shard == s.ID && e.Term == s.Term && (e.Kind == EventWaiting || e.Kind == EventWaitEnded) {
			return e.Text
		}
	}
	return ""
}

func (n EventNode) String() string {
	if n.Addr == "" {
		return fmt.Sprintf("node %.8s", n.ID)
	}
	return n.Addr
}

// String returns the event as a sentence.
func (e *Event) String() string {
	switch e.Kind {
	case EventFormed:
		return fmt.Sprintf("%s has formed the cluster", e.Node) + e.withSlots()
	case EventJoined:
		return fmt.Sprintf("%s has joined the cluster", e.Node) + e.withSlots()
	case EventLeft:
		return fmt.Sprintf("%s has left the cluster", e.Node)
	case EventRestarted:
		return fmt.Sprintf("%s has restarted", e.Node)
	case EventReplica:
		return fmt.Sprintf("%s is a replica of %s now", e.Node, e.Peer)
	case EventFailover, EventResumed:
		return e.failoverText()
	case EventWaiting:
		return fmt.Sprintf("%s of %s not served: %s", plural(e.Slots, "slot"), e.Node, e.Text)
	case EventWaitEnded:
		return fmt.Sprintf("%s serves its %s again: it was only silent", e.Node, plural(e.Slots, "slot"))
	case EventMoved:
		return fmt.Sprintf("%s moved from %s to %s", plural(e.Slots, "slot"), e.Peer, e.Node)
	case EventMoveFailed:
		return fmt.Sprintf("%s not moved from %s to %s: %s", plural(e.Slots, "slot"), e.Peer, e.Node, e.Text)
	case EventAssigned:
		return fmt.Sprintf("%s assigned to %s", plural(e.Slots, "slot"), e.Node)
	case EventUnassigned:
		return fmt.Sprintf("%s of %s given up", plural(e.Slots, "slot"), e.Node)
	case EventLoss:
		how := e.Text
		if how == behind {
			return fmt.Sprintf("DATA LOSS: the newest writes in %s of %s, %s", plural(e.Slots, "slot"), e.Node, how)
		}
		if how == "" {
			how = "which came back without its data"
		}
		return fmt.Sprintf("DATA LOSS: about %s in %s of %s, %s", plural(int(e.Keys), "key"), plural(e.Slots, "slot"), e.Node, how)
	case EventLeader:
		return fmt.Sprintf("%s leads the topology log", e.Node)
	case EventRecovered:
		return fmt.Sprintf("cluster recovered by force, without its old voters: %s is the first new one", e.Node)
	case EventConfig, EventAccepted:
		return e.Text
	}
	return strings.TrimSpace(string(e.Kind) + " " + e.Text)
}

func (e *Event) withSlots() string {
	if e.Slots == 0 {
		return ""
	}
	return " with " + plural(e.Slots, "slot")
}

func plural(n int, one string) string {
	if n == 1 {
		return "1 " + one
	}
	if strings.HasSuffix(one, "s") {
		one += "e"
	}
	return fmt.Sprintf("%d %ss", n, one)
}

// failoverText says who took over from whom and why, how long each phase took, and what may
// be lost.
func (e *Event) failoverText() string {
	var b strings.Builder
	if e.Kind == EventResumed {
		fmt.Fprintf(&b, "%s serves its slots again after a restart", e.Node)
	} else {
		fmt.Fprintf(&b, "%s took over from %s", e.Node, e.Peer)
		switch {
		case e.Mode == PromoteGraceful:
			b.WriteString(" as planned")
		case e.Mode != PromoteAuto:
			fmt.Fprintf(&b, " by CLUSTER FAILOVER %s", strings.ToUpper(string(e.Mode)))
		case e.Cause == "released":
			b.WriteString(", which has shut down")
		case e.Cause == "refused":
			b.WriteString(", which has ended")
		case e.Cause == "restarted":
			b.WriteString(", which has restarted")
		default:
			b.WriteString(", which was silent")
		}
	}
	sep := ": "
	phase := func(name string, millis int64) {
		if millis >= 0 {
			b.WriteString(sep + name + " after " + (time.Duration(millis) * time.Millisecond).String())
			sep = ", "
		}
	}
	if p := e.Phases; p != nil {
		if !e.Planned() && e.Kind == EventFailover {
			phase("confirmed", p.Confirmed)
			phase("lease over", p.LeaseExpired)
		}
		phase("promoted", p.Committed)
		phase("serving", p.Serving)
	}
	switch {
	case e.Kind == EventResumed:
	case e.Lost != 0 && e.InSync:
		b.WriteString("; no synchronous write lost")
		if e.Lost > 0 {
			fmt.Fprintf(&b, ", up to %d bytes of unconfirmed or asynchronous ones", e.Lost)
		}
	case e.Lost > 0:
		fmt.Fprintf(&b, "; up to %d bytes of writes lost", e.Lost)
	case e.Lost < 0:
		b.WriteString("; writes may be lost")
	case e.Planned():
		b.WriteString("; no write lost")
	default:
		b.WriteString("; no lost write known")
	}
	return b.String()
}
