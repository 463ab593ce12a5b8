package topology

import (
	"fmt"
	"slices"
)

// Version is a version of the cluster protocol: the kinds of entries and the rules of Apply, the
// messages between nodes, and the files in a node's folder. The log holds the version of the
// cluster. A node does nothing that a later version has added until the View has that version, so
// builds can be mixed, and replaced by older ones, until an operator raises it (RaiseVersion).
//
// To add something to a version (docs/changing.md has the whole recipe):
//   - a kind of entry, or a field that changes what Apply does: give the entry a method since.
//     Apply and Propose then refuse the entry with ErrVersion in an older cluster.
//   - a rule of Apply, or a field of the View: ask b.AtLeast in apply.
//   - a message or a file: ask View.AtLeast before sending or writing it.
type Version uint8

// The versions of the cluster protocol. docs/format/versions.md lists what each has added.
const (
	// Version1 is the protocol of the builds that state no version. It is stored as 0, so that
	// its entries and Views have the same bytes in every build.
	Version1 Version = 1
	// Version2 is the first version that nodes state.
	Version2 Version = 2

	// MinVersion and MaxVersion are the oldest and the newest version that this build speaks.
	// A new cluster has MaxVersion.
	MinVersion = Version1
	MaxVersion = Version2
)

// Versions is the range of versions that a node speaks. The zero value stands for a node that
// states none, and speaks Version1 only.
type Versions struct {
	Min Version `json:"min"`
	Max Version `json:"max"`
}

// Spoken returns the versions that this build speaks.
func Spoken() Versions { return Versions{MinVersion, MaxVersion} }

// Has reports whether version is in the range.
func (r Versions) Has(version Version) bool {
	return r.Min <= version && version <= max(r.Max, Version1)
}

// String returns the range as "1" or "1-2".
func (r Versions) String() string {
	if r.Min >= r.Max {
		return fmt.Sprint(max(r.Max, Version1))
	}
	return fmt.Sprintf("%d-%d", r.Min, r.Max)
}

// Version returns the protocol version of the cluster. It only grows.
func (v *View) Version() Version { return max(v.RaisedTo, Version1) }

// AtLeast reports whether the cluster may use what version has added.
func (v *View) AtLeast(version Version) bool { return v.Version() >= version }

// since returns the version that has added an entry, or the newest of its fields that are set.
func (Header) since() Version { return Version1 }

func (e Batch) since() Version {
	version := Version1
	for _, inner := range e.Entries {
		version = max(version, inner.since())
	}
	return version
}

// Admits returns ErrVersion if e needs a later version than the cluster has. Such an entry must
// stay out of the log, because an older node would apply it without the fields that it does not know.
func (v *View) Admits(e Entry) error {
	if need := e.since(); !v.AtLeast(need) {
		return fmt.Errorf("needs protocol version %d, and the cluster has %d: %w", need, v.Version(), ErrVersion)
	}
	return nil
}

// checkSpeaks refuses a node that does not speak the cluster's version. Version1 has no such rule.
func (b *builder) checkSpeaks(id NodeID, speaks Versions) error {
	if b.AtLeast(Version2) && !speaks.Has(b.Version()) {
		return fmt.Errorf("node %s speaks protocol version %s, and the cluster has %d: %w", id, speaks, b.Version(), ErrVersion)
	}
	return nil
}

// RaiseVersion raises the protocol version of the cluster, for good. It has no effect if the
// cluster has Version or a later one.
//
// Runs are the runs that have told the proposer that they speak Version. The entry is refused
// unless they include the current run of every member. The View does not store what each node
// speaks: a Version1 node drops unknown fields from the Views and snapshots that it passes on, so
// the nodes would disagree on such a field, and with it on the outcome of this entry.
type RaiseVersion struct {
	Header
	Version Version  `json:"version"`
	Runs    []Member `json:"runs"`
}

// Kind returns the entry's kind.
func (RaiseVersion) Kind() Kind { return KindRaiseVersion }

func (e RaiseVersion) apply(b *builder) error {
	if err := b.checkFormed(); err != nil {
		return err
	}
	if b.AtLeast(e.Version) {
		return nil
	}
	for i := range b.Nodes {
		if n := &b.Nodes[i]; !slices.Contains(e.Runs, Member{n.ID, n.Run}) {
			return fmt.Errorf("run %s of node %s has not confirmed protocol version %d: %w", n.Run, n.ID, e.Version, ErrStaleRun)
		}
	}
	b.RaisedTo = e.Version
	b.event(Event{Kind: EventConfig, Text: Describe(e)})
	return nil
}
