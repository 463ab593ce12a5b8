package admin

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/redwingdb/redwing/internal/acl"
	"github.com/redwingdb/redwing/internal/command"
)

func (d *Deps) totals(c *command.Ctx) command.Totals {
	if d.Stats == nil {
		return command.Totals{}
	}
	return d.Stats.Totals(c.Client)
}

func (d *Deps) infoClients(f *fields, c *command.Ctx) {
	t := d.totals(c)
	f.add("connected_clients", t.Clients)
	f.add("cluster_connections", 0)
	f.add("maxclients", d.Config.MaxClients.Get())
	f.add("client_recent_max_input_buffer", t.MaxInputBytes)
	f.add("client_recent_max_output_buffer", t.MaxOutputBytes)
	f.add("blocked_clients", t.Blocked)
	f.add("tracking_clients", t.Tracking.Clients)
	f.add("pubsub_clients", t.Subscribers)
	f.add("watching_clients", t.Watching)
	f.add("clients_in_timeout_table", t.TimedBlocked)
	f.add("total_watched_keys", t.WatchedKeys)
	f.add("total_blocking_keys", t.BlockingKeys)
	f.add("total_blocking_keys_on_nokey", t.BlockingOnNoKey)
}

func (d *Deps) infoStats(f *fields, c *command.Ctx) {
	t := d.totals(c)
	rates := d.Rates.perSecond()
	var full, partial, refused int64
	if d.Syncs != nil {
		full, partial, refused = d.Syncs()
	}
	f.add("total_connections_received", t.Connections)
	f.add("total_commands_processed", t.Commands)
	f.addf("instantaneous_ops_per_sec", "%.0f", rates[commandRate])
	f.add("total_net_input_bytes", t.NetInBytes)
	f.add("total_net_output_bytes", t.NetOutBytes)
	f.add("total_net_repl_input_bytes", t.ReplInBytes)
	f.add("total_net_repl_output_bytes", t.ReplOutBytes)
	f.addf("instantaneous_input_kbps", "%.2f", rates[netInRate]/1024)
	f.addf("instantaneous_output_kbps", "%.2f", rates[netOutRate]/1024)
	f.addf("instantaneous_input_repl_kbps", "%.2f", rates[replInRate]/1024)
	f.addf("instantaneous_output_repl_kbps", "%.2f", rates[replOutRate]/1024)
	f.add("rejected_connections", t.RefusedConnections)
	f.add("sync_full", full)
	f.add("sync_partial_ok", partial)
	f.add("sync_partial_err", refused)
	st := d.Keyspace.Stats()
	f.add("expired_keys", st.ExpiredKeys)
	f.add("expired_subkeys", st.ExpiredFields)
	f.add("expired_stale_perc", "0.00") // keys are deleted when they are due, not found by samples
	f.add("expired_time_cap_reached_count", st.ExpireCuts)
	f.add("expire_cycle_cpu_milliseconds", st.ExpireNanos/1_000_000)
	f.add("evicted_keys", st.EvictedKeys)
	f.add("evicted_clients", t.EvictedClients)
	f.add("evicted_scripts", t.EvictedScripts)
	f.add("total_eviction_exceeded_time", st.OverLimitNanos/1_000_000)
	f.add("current_eviction_exceeded_time", st.OverNowNanos/1_000_000)
	f.add("keyspace_hits", t.Hits)
	f.add("keyspace_misses", t.Misses)
	f.add("pubsub_channels", t.Channels)
	f.add("pubsub_patterns", t.Patterns)
	f.add("pubsubshard_channels", t.ShardChannels)
	f.add("latest_fork_usec", st.SnapshotNanos/1000) // a snapshot is what Redis forks for
	f.add("total_forks", st.SnapshotsMade)
	migrate := int64(0)
	if d.MigrateConns != nil {
		migrate = d.MigrateConns()
	}
	f.add("migrate_cached_sockets", migrate)
	f.add("slave_expires_tracked_keys", 0)
	moved, spent := d.Keyspace.DefragStats(), MemoryCounts{}
	if d.Memory != nil {
		spent = d.Memory()
	}
	f.add("active_defrag_hits", moved.Hits)
	f.add("active_defrag_misses", moved.Misses)
	f.add("active_defrag_key_hits", moved.KeyHits)
	f.add("active_defrag_key_misses", moved.KeyMisses)
	f.add("total_active_defrag_time", spent.DefragMillis)
	f.add("current_active_defrag_time", spent.DefragNowMillis)
	f.add("tracking_total_keys", t.Tracking.Keys)
	f.add("tracking_total_items", t.Tracking.Items)
	f.add("tracking_total_prefixes", t.Tracking.Prefixes)
	f.add("unexpected_error_replies", 0)
	f.add("total_error_replies", t.ErrorReplies)
	f.add("dump_payload_sanitizations", 0) // every payload is checked while it is read, not before
	f.add("total_reads_processed", t.Reads)
	f.add("total_writes_processed", t.Writes)
	f.add("io_threaded_reads_processed", 0)
	f.add("io_threaded_writes_processed", 0)
	f.add("client_query_buffer_limit_disconnections", t.InputDisconnects)
	f.add("client_output_buffer_limit_disconnections", t.OutputDisconnects)
	f.add("reply_buffer_shrinks", t.ShrunkBuffers)
	f.add("reply_buffer_expands", t.GrownBuffers)
	f.add("eventloop_cycles", t.LoopTurns)
	f.add("eventloop_batch_delays", t.LoopPauses)
	f.add("eventloop_duration_sum", t.LoopNanos/1000)
	f.add("eventloop_duration_cmd_sum", t.CommandNanos/1000)
	f.addf("instantaneous_eventloop_cycles_per_sec", "%.0f", rates[turnRate])
	f.addf("instantaneous_eventloop_duration_usec", "%.0f", rates[loopRate]/max(rates[turnRate], 1)/1000)
	f.add("rejected_calls", t.RejectedCalls)
	var denied acl.Counts
	if d.Denied != nil {
		denied = d.Denied()
	}
	f.add("acl_access_denied_auth", denied.Logins)
	f.add("acl_access_denied_cmd", denied.Commands)
	f.add("acl_access_denied_key", denied.Keys)
	f.add("acl_access_denied_channel", denied.Channels)
	f.add("acl_access_denied_tls_cert", denied.Certificates)
}

func (d *Deps) infoReplication(f *fields, _ *command.Ctx) {
	if d.Replication != nil {
		f.text = d.Replication(f.text)
		return
	}
	f.add("role", "master")
	f.add("connected_slaves", 0)
}

func (d *Deps) infoCommandStats(f *fields, c *command.Ctx) {
	if d.Stats == nil {
		return
	}
	type line struct {
		name string
		n    command.SpecCounts
	}
	var lines []line
	d.Stats.EachSpec(c.Client, func(s *command.Spec, n command.SpecCounts) { lines = append(lines, line{s.FullName(), n}) })
	slices.SortFunc(lines, func(a, b line) int { return strings.Compare(a.name, b.name) })
	for _, l := range lines {
		usec := l.n.Nanos / 1000
		f.addf("cmdstat_"+l.name, "calls=%d,usec=%d,usec_per_call=%.2f,rejected_calls=%d,failed_calls=%d",
			l.n.Calls, usec, ratio(usec, l.n.Calls), l.n.Rejected, l.n.Failed)
	}
}

func (d *Deps) infoErrorStats(f *fields, _ *command.Ctx) {
	if d.Stats == nil {
		return
	}
	var lines []string
	d.Stats.EachError(func(code string, replies int64) {
		lines = append(lines, fmt.Sprintf("errorstat_%s:count=%d\r\n", code, replies))
	})
	slices.Sort(lines)
	f.text = append(f.text, strings.Join(lines, "")...)
}

func (d *Deps) infoCluster(f *fields, _ *command.Ctx) {
	f.add("cluster_enabled", asBit(d.Config.ClusterEnabled.Get()))
	if d.View == nil {
		return
	}
	v := d.View()
	f.add("redwing_failovers", v.EventCounts.Failovers)
	f.add("redwing_planned_failovers", v.EventCounts.PlannedFailovers)
	f.add("redwing_slot_moves", v.EventCounts.SlotMoves)
	f.add("redwing_data_losses", v.EventCounts.DataLosses)
	if e := v.LastFailover(); e != nil {
		text := fmt.Sprintf("time_ms=%d,node=%s,peer=%s,mode=%s,cause=%s,lost_bytes=%d", e.AtMillis, e.Node.Addr, e.Peer.Addr, e.Mode, e.Cause, e.Lost)
		if e.Phases != nil {
			for _, p := range e.Phases.Named() {
				text += fmt.Sprintf(",%s=%d", p.Name, p.Millis)
			}
		}
		f.add("redwing_last_failover", text)
	}
}

func (d *Deps) infoKeyspace(f *fields, _ *command.Ctx) {
	for db := range d.Keyspace.Databases() {
		if keys := d.Keyspace.Len(db); keys > 0 {
			f.addf("db"+strconv.Itoa(db), "keys=%d,expires=%d,avg_ttl=%d", keys, d.Keyspace.Expires(db), d.Keyspace.AverageTTL(db))
		}
	}
}
