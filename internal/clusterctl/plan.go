package clusterctl

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"slices"
	"strings"
)

// Step is one change of a Plan. It is plain data, so it can be printed before it is applied.
// Applying a step again changes nothing.
type Step struct {
	Action Action `json:"action"`
	Node   string `json:"node"` // address of the node the command is sent to
	Target string `json:"target,omitempty"`
	// NodeID and TargetID are the ids of Node and Target, if known.
	NodeID   string `json:"node_id,omitempty"`
	TargetID string `json:"target_id,omitempty"`
	Slots    string `json:"slot_ranges,omitempty"` // separated by spaces
	Count    int    `json:"slots,omitempty"`
	Nodes    int    `json:"node_count,omitempty"` // minimum number of members
	Settings string `json:"settings,omitempty"`   // name, value, ... separated by spaces
	User     string `json:"user,omitempty"`
	Rules    string `json:"rules,omitempty"` // of ACL SETUSER, separated by spaces
	// Voters are the addresses of the nodes to pin, and VoterIDs their ids.
	Voters   []string `json:"voters,omitempty"`
	VoterIDs []string `json:"voter_ids,omitempty"`
	// Libraries are the names of the function libraries to copy.
	Libraries []string `json:"libraries,omitempty"`
	// Generation is that of the cluster when the plan was made.
	Generation int64 `json:"generation,omitempty"`
	Version    int64 `json:"protocol_version,omitempty"`
	Keys       int64 `json:"keys,omitempty"`  // approximate number to copy
	Bytes      int64 `json:"bytes,omitempty"` // memory that Node uses for its data
	Waivers
}

// Action is what a step does.
type Action string

// The actions of steps.
const (
	Meet          Action = "meet"           // Node joins the cluster of Target
	AssignSlots   Action = "assign-slots"   // Node takes Slots that have no owner
	TakeLost      Action = "take-lost"      // Node takes Slots of the dead node Target, without their keys
	Replicate     Action = "replicate"      // Node becomes a replica of Target
	TakeOver      Action = "take-over"      // Node, a replica of Target, becomes the primary
	MoveSlots     Action = "move-slots"     // Node gives Slots to Target, with their keys
	CopyLibraries Action = "copy-libraries" // Target gets Libraries of Node
	Reset         Action = "reset"          // Node leaves its cluster and deletes its data
	ForceQuorum   Action = "force-quorum"   // Node becomes the only voter of the cluster
	RaiseVersion  Action = "raise-version"  // Node raises the protocol version of the cluster to Version
	Forget        Action = "forget"         // Node removes Target from the cluster
	Configure     Action = "configure"      // Node changes Settings of the whole cluster
	PinVoters     Action = "pin-voters"     // Node makes Voters the pinned voters of the cluster
	SetUser       Action = "set-user"       // Node applies Rules to User on all nodes
	DeleteUser    Action = "delete-user"    // Node deletes User on all nodes
	Verify        Action = "verify"         // wait until all members agree and accept commands
	Save          Action = "save"           // write the data of Node's shard (Slots) to the file Target
	Load          Action = "load"           // load the file Node into the cluster of Target
	Flush         Action = "flush"          // Node deletes all its keys
	Copy          Action = "copy"           // copy the keys of the server Node to the cluster of Target, and follow its writes
	CutOver       Action = "cut-over"       // pause the writers of Node, copy the rest, and compare both sides
)

// String describes the step in one line.
func (s Step) String() string { return s.subject() + " " + s.predicate() }

// subject is the node that changes, padded so that the predicates of a plan stand below each other.
func (s Step) subject() string {
	node := s.Node
	if s.Action == Forget {
		node = s.Target
	}
	return fmt.Sprintf("%-21s", node)
}

// print writes the step after label. What does not fit goes on below the beginning of the predicate.
func (s Step) print(w io.Writer, label string) error {
	return printHanging(w, label+s.subject()+" ", s.predicate())
}

// predicate says what happens to the node.
func (s Step) predicate() string {
	switch s.Action {
	case AssignSlots:
		return fmt.Sprintf("takes %s (%s)", Count(s.Count, "slot"), abbreviate(s.Slots))
	case TakeLost:
		return fmt.Sprintf("takes %s of %s, EMPTY (%s)", Count(s.Count, "slot"), s.Target, abbreviate(s.Slots))
	case Meet:
		return fmt.Sprintf("joins the cluster of %s", s.Target)
	case Replicate:
		return fmt.Sprintf("becomes a replica of %s", s.Target)
	case TakeOver:
		return fmt.Sprintf("takes over from %s", s.Target)
	case MoveSlots:
		return fmt.Sprintf("gives %s to %s (%s)", Count(s.Count, "slot"), s.Target, abbreviate(s.Slots))
	case CopyLibraries:
		return fmt.Sprintf("copies function libraries to %s (%s)", s.Target, strings.Join(s.Libraries, ", "))
	case Reset:
		return "leaves the cluster and is reset"
	case ForceQuorum:
		return "becomes the only voter, and the others follow it"
	case RaiseVersion:
		return fmt.Sprintf("raises the protocol version to %d", s.Version)
	case Forget:
		return "is removed from the cluster"
	case Configure:
		return fmt.Sprintf("sets %s for the whole cluster", s.Settings)
	case PinVoters:
		if len(s.Voters) == 0 {
			return "unpins all voters"
		}
		return "pins the voters " + strings.Join(s.Voters, ", ")
	case SetUser:
		return fmt.Sprintf("changes the user %s: %s", s.User, shortHashes(s.Rules))
	case DeleteUser:
		return fmt.Sprintf("deletes the user %s", s.User)
	case Save:
		return fmt.Sprintf("is saved to %s, %s (%s)", s.Target, Count(s.Count, "slot"), abbreviate(s.Slots))
	case Load:
		return fmt.Sprintf("is loaded into the cluster of %s: %s, %s", s.Target, Count(s.Keys, "key"), bytesText(s.Bytes))
	case Flush:
		return fmt.Sprintf("is flushed, which deletes %s", Count(s.Keys, "key"))
	case Copy:
		return fmt.Sprintf("is copied and followed: about %s, %s", Count(s.Keys, "key"), bytesText(s.Bytes))
	case CutOver:
		return "is compared with the cluster, which takes over"
	case Verify:
		return "waits until all nodes agree and accept commands"
	}
	return string(s.Action)
}

// shortHashes returns rules with only the first digits of hashed passwords.
func shortHashes(rules string) string {
	words := strings.Fields(rules)
	for i, word := range words {
		if len(word) == 1+2*sha256.Size && (word[0] == '#' || word[0] == '!') {
			words[i] = word[:9] + "..."
		}
	}
	return strings.Join(words, " ")
}

// abbreviate shortens a list of ranges for use in a sentence.
func abbreviate(ranges string) string { return shorten(ranges, 60) }

// shorten returns the first ranges that fit into most characters, and at least one.
func shorten(ranges string, most int) string {
	if len(ranges) <= most {
		return ranges
	}
	end := strings.LastIndexByte(ranges[:max(0, most-len(" ..."))+1], ' ')
	if end < 0 {
		end = strings.IndexByte(ranges+" ", ' ')
	}
	return ranges[:end] + " ..."
}

// Plan is the list of steps of a command.
type Plan struct {
	Title string          `json:"title"`
	Notes orEmpty[string] `json:"notes"` // for the operator to read before confirming
	Steps orEmpty[Step]   `json:"steps"`

	basis  basis
	silent []string // failed replicas of targets, unless they are waived
}

// Print writes the plan as text or as JSON.
func (p *Plan) Print(w io.Writer, asJSON bool) error {
	if asJSON {
		return PrintJSON(w, p)
	}
	if err := printHanging(w, "", p.Title); err != nil {
		return err
	}
	for i, s := range p.Steps {
		if err := s.print(w, fmt.Sprintf("  %2d. ", i+1)); err != nil {
			return err
		}
	}
	if len(p.Steps) == 0 {
		if _, err := fmt.Fprintln(w, "  nothing to do"); err != nil {
			return err
		}
	}
	for _, n := range p.Notes {
		if err := printHanging(w, "  note: ", n); err != nil {
			return err
		}
	}
	return nil
}

// Empty reports whether there is nothing to do.
func (p *Plan) Empty() bool { return len(p.Steps) == 0 }

// Changes reports whether a step changes the cluster or its data. Otherwise there is nothing to
// confirm.
func (p *Plan) Changes() bool {
	return slices.ContainsFunc(p.Steps, func(s Step) bool { return s.Action != Save && s.Action != Verify })
}

// Progress is notified while a plan is applied.
type Progress interface {
	// Step is called before step i of n begins.
	Step(i, n int, s Step)
	// Moved is called while slots move. done of total slots have arrived. share is the completed part
	// of the work, 0 to 1, which includes copied keys. phase describes the current state.
	Moved(done, total int, share float64, phase string)
	// Copied is called while data is copied. share is the completed part of the work, 0 to 1, and text
	// describes it.
	Copied(share float64, text string)
	// Notify is called with unexpected events, by any goroutine.
	Notify(text string)
	// Done is called when the steps so far are complete, or one has failed.
	Done()
}

// Apply runs the steps of p in order. Consecutive slot moves are started together; the cluster then
// finishes them even if this tool ends. Apply returns ErrStalePlan before the first change if the
// cluster has changed since the plan was made, and the error of CheckAllowed.
func (p *Plan) Apply(ctx context.Context, c *Conns, pr Progress) error {
	if err := p.CheckAllowed(); err != nil {
		return err
	}
	if err := p.basis.checkUnchanged(ctx, c); err != nil {
		return err
	}
	for i := 0; i < len(p.Steps); {
		n := 1
		for p.Steps[i].Action == MoveSlots && i+n < len(p.Steps) && p.Steps[i+n].Action == MoveSlots {
			n++
		}
		group := p.Steps[i : i+n]
		for k, s := range group {
			pr.Step(i+k, len(p.Steps), s)
		}
		var err error
		if group[0].Action == MoveSlots {
			err = c.moveSlots(ctx, group, pr)
		} else {
			err = group[0].apply(ctx, c)
		}
		pr.Done()
		if err != nil {
			return fmt.Errorf("step %d of %d (%s): %w", i+1, len(p.Steps), group[0].Action, err)
		}
		i += n
	}
	return nil
}
