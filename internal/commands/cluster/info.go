package cluster

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/redwingdb/redwing/internal/command"
	"github.com/redwingdb/redwing/internal/topology"
)

// info is CLUSTER INFO. The fields are those of Redis 7.2, then those of Redwing: the state
// of the topology log, which shards are down, and which lost their data.
func (d *Deps) info(c *command.Ctx) error {
	s := d.localView()
	suspect, failed := 0, 0
	var down []*topology.Shard
	for i := range s.view.Shards {
		shard := &s.view.Shards[i]
		switch h := s.health(shard.Primary); {
		case h.Failed:
			failed += shard.Slots.Len()
			if !shard.Slots.Empty() {
				down = append(down, shard)
			}
		case h.Suspect:
			suspect += shard.Slots.Len()
		}
	}
	state := "fail"
	if s.available(d.Config.RequireFullCoverage.Get(), failed) {
		state = "ok"
	}
	sent, received := d.Control.Messages()
	var b strings.Builder
	field := func(name string, value any) { fmt.Fprintf(&b, "%s:%v\r\n", name, value) }
	field("cluster_state", state)
	field("cluster_slots_assigned", s.view.Owned())
	field("cluster_slots_ok", s.view.Owned()-suspect-failed)
	field("cluster_slots_pfail", suspect)
	field("cluster_slots_fail", failed)
	field("cluster_known_nodes", len(s.view.Nodes))
	field("cluster_size", s.view.Size())
	field("cluster_current_epoch", s.view.EpochCounter)
	field("cluster_my_epoch", s.shard().Epoch)
	field("cluster_stats_messages_sent", sent)
	field("cluster_stats_messages_received", received)
	field("total_cluster_links_buffer_limit_exceeded", 0)
	field("redwing_cluster_id", s.view.ClusterID)
	field("redwing_cluster_generation", s.view.Generation)
	field("redwing_protocol_version", s.view.Version())
	field("redwing_protocol_version_max", topology.MaxVersion)
	field("redwing_view_index", s.view.Index)
	field("redwing_shard_term", s.shard().Term)
	field("redwing_voters", len(s.view.Voters()))
	field("redwing_voters_wanted", s.view.VotersWanted(nil))
	field("redwing_voter_ids", joinIDs(s.view.Voters()))
	field("redwing_pinned_voter_ids", joinIDs(s.view.PinnedVoters()))
	quorum := 0
	if d.Control.HasQuorum() {
		quorum = 1
	}
	field("redwing_quorum", quorum)
	field("redwing_open_moves", len(s.view.OpenMoves("")))
	field("redwing_shards_down", len(down))
	for i, shard := range down {
		field(fmt.Sprintf("redwing_down%d", i), fmt.Sprintf("node=%s,slots=%d,keys=%d", shard.Primary, shard.Slots.Len(), shard.Keys))
		if why := s.view.Waiting(shard); why != "" {
			field(fmt.Sprintf("redwing_down%d_reason", i), why)
		}
	}
	field("redwing_data_losses", len(s.view.Losses))
	for i := range s.view.Losses {
		l := &s.view.Losses[i]
		loss := fmt.Sprintf("node=%s,slots=%d,keys=%d,time_ms=%d,given_up=%v,accepted=%v", l.Node, l.Slots, l.Keys, l.AtMillis, l.GivenUp, l.Accepted)
		if l.Behind {
			loss += ",behind=true"
		}
		field(fmt.Sprintf("redwing_loss%d", i), loss)
	}
	dropped := d.Control.Dropped()
	for _, reason := range slices.Sorted(maps.Keys(dropped)) {
		field("redwing_bus_dropped_"+reason, dropped[reason])
	}
	c.Out.Verbatim("txt", b.String())
	return nil
}

func joinIDs(ids []topology.NodeID) string {
	words := make([]string, len(ids))
	for i, id := range ids {
		words[i] = string(id)
	}
	return strings.Join(words, ",")
}

func (d *Deps) myID(c *command.Ctx) error {
	c.Out.BulkString(string(d.Control.Self()))
	return nil
}

func (d *Deps) myShardID(c *command.Ctx) error {
	c.Out.BulkString(string(d.localView().shard().ID))
	return nil
}

// saveConfig has nothing to do: the log is on disk before a change is answered.
func (d *Deps) saveConfig(c *command.Ctx) error {
	c.Out.OK()
	return nil
}

// links lists the connections to and from other nodes. There are several to each, and no limit on
// their buffers.
func (d *Deps) links(c *command.Ctx) error {
	links := d.Control.Links()
	c.Out.Array(len(links))
	for _, l := range links {
		direction := "from"
		if l.Dialed {
			direction = "to"
		}
		c.Out.Map(6)
		c.Out.BulkString("direction")
		c.Out.BulkString(direction)
		c.Out.BulkString("node")
		c.Out.BulkString(l.Node)
		c.Out.BulkString("create-time")
		c.Out.Int(l.SinceMillis)
		c.Out.BulkString("events")
		c.Out.BulkString("r")
		c.Out.BulkString("send-buffer-allocated")
		c.Out.Int(0)
		c.Out.BulkString("send-buffer-used")
		c.Out.Int(0)
	}
	return nil
}

// countFailureReports replies with the majority of the voters if that considers a node failed, else 0.
// The leader alone knows the single reports.
func (d *Deps) countFailureReports(c *command.Ctx) error {
	s := d.localView()
	n := s.view.Node(topology.NodeID(c.Args[2]))
	if n == nil {
		return unknownNode(c.Args[2])
	}
	reports := 0
	if s.health(n.ID).Failed {
		reports = len(s.view.Voters())/2 + 1
	}
	c.Out.Int(int64(reports))
	return nil
}
