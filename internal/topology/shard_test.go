package topology

import "testing"

// TestPeerShard: shard 1 migrates slot 0. Shards 2 and 3 have the primaries 2 and 3, and the replicas 12 and 13.
func TestPeerShard(t *testing.T) {
	for _, c := range []struct {
		about            string
		named, importing int
		want             int // 0: none
	}{
		{"the named primary", 2, 2, 2},
		{"before it imports", 2, 0, 2},
		{"while a third shard imports", 2, 3, 2},
		{"after a failover", 12, 2, 2},
		{"and a removal", 99, 2, 2},
		{"the old primary has joined another shard", 13, 2, 2},
		{"or the source's", 11, 2, 2},
		{"nobody is left", 99, 0, 0},
	} {
		v := &View{}
		for i := 1; i <= 3; i++ {
			s := Shard{ID: testShard(i), Primary: testNode(i), Replicas: []NodeID{testNode(10 + i)}}
			if i == c.importing {
				s.Open = []OpenSlot{{0, Importing, testNode(99)}}
			}
			v.Shards = append(v.Shards, s)
			v.Nodes = append(v.Nodes, Node{ID: s.Primary, Shard: s.ID}, Node{ID: s.Replicas[0], Shard: s.ID})
		}
		v.Shards[0].Slots, v.Shards[1].Slots, v.Shards[2].Slots = setOf(0, 0), setOf(1, 1), setOf(2, 2)
		source := v.Seal().ShardByID(testShard(1))
		if got := v.PeerShard(source, &OpenSlot{0, Migrating, testNode(c.named)}); got != v.ShardByID(testShard(c.want)) {
			t.Errorf("%s: %+v, want shard %d", c.about, got, c.want)
		}
		if target := v.ShardByID(testShard(c.importing)); target != nil && v.PeerShard(target, &target.Open[0]) != source {
			t.Errorf("%s: the target does not find the source", c.about)
		}
	}
}
