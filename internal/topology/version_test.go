package topology

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"fmt"
	"hash/crc32"
	"os"
	"strings"
	"testing"
)

// later is an entry that Version2 has added.
type later struct{ BumpEpoch }

func (later) since() Version { return Version2 }

func currentRuns(v *View) (runs []Member) {
	for _, n := range v.Nodes {
		runs = append(runs, Member{n.ID, n.Run})
	}
	return runs
}

func TestEntryOfALaterVersionIsRefused(t *testing.T) {
	s := pair(t)
	e := later{BumpEpoch{Shard: testShard(0)}}
	s.refused(ErrVersion, e)
	s.refused(ErrVersion, Batch{Entries: []Entry{e.BumpEpoch, e}})
	s.ok(RaiseVersion{Version: Version2, Runs: currentRuns(s.v)})
	s.ok(e)
	s.ok(Batch{Entries: []Entry{e.BumpEpoch, e}})
}

func TestRaiseVersionNeedsEveryCurrentRun(t *testing.T) {
	s := pair(t)
	asked := currentRuns(s.v)
	s.refused(ErrStaleRun, RaiseVersion{Version: Version2, Runs: asked[1:]})
	s.ok(UpdateNode{Node: testNode(2), Incarnation: 1, Run: testRun(9), Addr: member(2, 9).Addr})
	s.refused(ErrStaleRun, RaiseVersion{Version: Version2, Runs: asked})
	asked = currentRuns(s.v)
	s.ok(JoinNode{Node: member(3, 3), Shard: testShard(3)})
	s.refused(ErrStaleRun, RaiseVersion{Version: Version2, Runs: asked})
	if s.v.AtLeast(Version2) {
		t.Fatal("a refused entry has raised the version")
	}
	s.ok(RaiseVersion{Version: Version2, Runs: currentRuns(s.v)})
	if v := s.ok(RaiseVersion{Version: Version1}); v.Version() != Version2 {
		t.Fatalf("version %d", v.Version())
	}
}

func TestNodeMustSpeakTheVersionOfTheCluster(t *testing.T) {
	s := newScript(t, FormCluster{ClusterID: string(testNode(70)), Node: member(0, 0), Shard: testShard(0), Version: Version2})
	join := JoinNode{Node: member(1, 1), Shard: testShard(1)}
	update := UpdateNode{Node: testNode(0), Incarnation: 1, Run: testRun(9), Addr: member(0, 9).Addr}
	for _, speaks := range []Versions{{}, {1, 1}, {3, 4}} {
		join.Speaks, update.Speaks = speaks, speaks
		s.refused(ErrVersion, join)
		s.refused(ErrVersion, update)
	}
	join.Speaks, update.Speaks = Spoken(), Spoken()
	s.ok(join)
	s.ok(update)
}

// A Version1 node ignores what nodes state. The others must arrive at the same View.
func TestStatedVersionsLeaveNoTraceInVersion1(t *testing.T) {
	view := func(speaks Versions) []byte {
		s := pair(t)
		s.ok(JoinNode{Node: member(3, 3), Shard: testShard(3), Speaks: speaks})
		return EncodeView(s.ok(UpdateNode{Node: testNode(2), Incarnation: 1, Run: testRun(9), Addr: member(2, 9).Addr, Speaks: speaks}))
	}
	if silent, stated := view(Versions{}), view(Versions{2, 3}); !bytes.Equal(silent, stated) {
		t.Errorf("%s\n%s", silent, stated)
	}
}

// TestVersion1IsFrozen replays logs that a build of Version1 (commit c52bcd4) has applied, and expects
// the outcomes of that build. The entries are from the stream of TestApplyModel. A line is an index,
// its outcomeDigest and the entry. Never record the file again: if the test fails, a rule of Apply or a
// field of the View needs View.AtLeast.
func TestVersion1IsFrozen(t *testing.T) {
	f, err := os.Open("testdata/version1.log.gz")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	text, err := gzip.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	v := NewView()
	lines := bufio.NewScanner(text)
	for lines.Scan() {
		words := strings.SplitN(lines.Text(), " ", 3)
		if words[0] == "1" {
			v = NewView()
		}
		e, err := DecodeEntry([]byte(words[2]))
		if err != nil {
			t.Fatal(err)
		}
		if v, err = Apply(v, v.Index+1, e); outcomeDigest(v, err) != words[1] {
			t.Fatalf("%s\ngives %s (%v), not %s:\n%s", words[2], outcomeDigest(v, err), err, words[1], EncodeView(v))
		}
	}
	if err := lines.Err(); err != nil || !v.Formed() {
		t.Fatalf("the log ends early: %v", err)
	}
}

// outcomeDigest stands for everything that nodes must agree on after an entry. Events are left out,
// since nothing is decided by them.
func outcomeDigest(v *View, err error) string {
	c := *v
	c.Events, c.EventCounts = nil, EventCounts{}
	return fmt.Sprintf("%08x%s", crc32.ChecksumIEEE(EncodeView(&c)), ErrorCode(err))
}
