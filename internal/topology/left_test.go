package topology

import "testing"

func TestLeftSlots(t *testing.T) {
	for _, version := range []Version{Version1, Version2} {
		s := pair(t)
		a, b := testShard(0), testShard(1)
		expect := func(inVersion1, inVersion2 string) {
			t.Helper()
			want := map[Version]string{Version1: inVersion1, Version2: inVersion2}[s.v.Version()]
			if left := s.v.LeftSlots(s.shard(0)); left.String() != want {
				t.Errorf("version %d: %q have left, want %q", s.v.Version(), left.String(), want)
			}
		}
		released := func(from, to int) []Release { return []Release{{a, s.shard(0).Term, setOf(from, to)}} }
		if version == Version2 {
			raise := RaiseVersion{Version: version}
			for _, n := range s.v.Nodes {
				raise.Runs = append(raise.Runs, Member{n.ID, n.Run})
			}
			s.ok(raise)
		}
		s.ok(BeginMove{Job: "j", Source: a, Target: b, Slots: setOf(0, 9)})
		expect("", "")
		s.ok(CommitMove{Job: "j", Attempt: 1, SourceTerm: s.shard(0).Term, TargetTerm: s.shard(1).Term})
		expect("0-9", "0-9")
		s.ok(AssignSlots{Shard: b, Add: setOf(10, 10), Releases: released(10, 10)}) // SETSLOT NODE
		expect("0-9", "0-10")
		s.ok(AssignSlots{Shard: a, Del: setOf(11, 11), Releases: released(11, 11)}) // DELSLOTS keeps the keys
		s.ok(AssignSlots{Shard: b, Add: setOf(11, 11)})
		expect("0-9", "0-10")
		s.ok(SetOpenSlot{Shard: a, Slot: 0, State: Importing, Peer: testNode(1)})
		expect("1-9", "1-10")
		s.ok(BeginMove{Job: "back", Source: b, Target: a, Slots: setOf(1, 4)})
		s.ok(CommitMove{Job: "back", Attempt: 1, SourceTerm: s.shard(1).Term, TargetTerm: s.shard(0).Term})
		expect("5-9", "5-10")
	}
}
