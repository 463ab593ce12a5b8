package metrics

// kind is the type of a metric.
type kind string

const (
	gauge     kind = "gauge"
	counter   kind = "counter"
	summary   kind = "summary"
	histogram kind = "histogram"
)

// name says how a field of INFO or CLUSTER INFO is called in Prometheus.
type name struct {
	metric string
	kind   kind
	help   string // may be empty for a field: see of
}

// of returns n with a help that names the field, unless it has a better one.
func (n name) of(field string) name {
	if n.help == "" {
		n.help = "The field " + field + " of INFO or CLUSTER INFO"
	}
	return n
}

// names has the fields whose value is one number, or a word that wordValue knows.
var names = map[string]name{
	// Server and clients
	"uptime_in_seconds":               {"redis_uptime_in_seconds", gauge, ""},
	"process_id":                      {"redis_process_id", gauge, ""},
	"io_threads_active":               {"redis_io_threads_active", gauge, ""},
	"connected_clients":               {"redis_connected_clients", gauge, ""},
	"blocked_clients":                 {"redis_blocked_clients", gauge, ""},
	"tracking_clients":                {"redis_tracking_clients", gauge, ""},
	"pubsub_clients":                  {"redis_pubsub_clients", gauge, ""},
	"watching_clients":                {"redis_watching_clients", gauge, ""},
	"clients_in_timeout_table":        {"redis_clients_in_timeout_table", gauge, ""},
	"cluster_connections":             {"redis_cluster_connections", gauge, ""},
	"maxclients":                      {"redis_config_maxclients", gauge, ""},
	"client_recent_max_input_buffer":  {"redis_client_recent_max_input_buffer_bytes", gauge, ""},
	"client_recent_max_output_buffer": {"redis_client_recent_max_output_buffer_bytes", gauge, ""},

	// Memory
	"used_memory":               {"redis_memory_used_bytes", gauge, ""},
	"used_memory_rss":           {"redis_memory_used_rss_bytes", gauge, ""},
	"used_memory_peak":          {"redis_memory_used_peak_bytes", gauge, ""},
	"used_memory_overhead":      {"redis_memory_used_overhead_bytes", gauge, ""},
	"used_memory_startup":       {"redis_memory_used_startup_bytes", gauge, ""},
	"used_memory_dataset":       {"redis_memory_used_dataset_bytes", gauge, ""},
	"used_memory_lua":           {"redis_memory_used_lua_bytes", gauge, ""},
	"used_memory_scripts":       {"redis_memory_used_scripts_bytes", gauge, ""},
	"used_memory_go_heap":       {"redwing_go_heap_bytes", gauge, "Objects of the Go heap. Keys and values are not among them"},
	"number_of_cached_scripts":  {"redis_number_of_cached_scripts", gauge, ""},
	"maxmemory":                 {"redis_memory_max_bytes", gauge, ""},
	"total_system_memory":       {"redis_total_system_memory_bytes", gauge, ""},
	"allocator_allocated":       {"redis_allocator_allocated_bytes", gauge, "Arenas: bytes of keys and values"},
	"allocator_active":          {"redis_allocator_active_bytes", gauge, "Arenas: pages that hold keys and values"},
	"allocator_resident":        {"redis_allocator_resident_bytes", gauge, "Arenas: all pages, also empty ones"},
	"allocator_frag_ratio":      {"redis_allocator_frag_ratio", gauge, ""},
	"allocator_frag_bytes":      {"redis_allocator_frag_bytes", gauge, ""},
	"allocator_rss_ratio":       {"redis_allocator_rss_ratio", gauge, ""},
	"allocator_rss_bytes":       {"redis_allocator_rss_bytes", gauge, ""},
	"mem_fragmentation_ratio":   {"redis_mem_fragmentation_ratio", gauge, ""},
	"mem_fragmentation_bytes":   {"redis_mem_fragmentation_bytes", gauge, ""},
	"mem_not_counted_for_evict": {"redis_mem_not_counted_for_eviction_bytes", gauge, ""},
	"mem_clients_slaves":        {"redis_mem_clients_slaves", gauge, ""},
	"mem_clients_normal":        {"redis_mem_clients_normal", gauge, ""},
	"active_defrag_running":     {"redis_active_defrag_running", gauge, ""},
	"lazyfree_pending_objects":  {"redis_lazyfree_pending_objects", gauge, ""},

	// Persistence
	"loading":                      {"redis_loading_dump_file", gauge, ""},
	"rdb_changes_since_last_save":  {"redis_rdb_changes_since_last_save", gauge, ""},
	"rdb_bgsave_in_progress":       {"redis_rdb_bgsave_in_progress", gauge, ""},
	"rdb_last_save_time":           {"redis_rdb_last_save_timestamp_seconds", gauge, ""},
	"rdb_last_bgsave_status":       {"redis_rdb_last_bgsave_status", gauge, ""},
	"rdb_last_bgsave_time_sec":     {"redis_rdb_last_bgsave_duration_sec", gauge, ""},
	"rdb_current_bgsave_time_sec":  {"redis_rdb_current_bgsave_duration_sec", gauge, ""},
	"rdb_last_cow_size":            {"redis_rdb_last_cow_size_bytes", gauge, ""},
	"aof_enabled":                  {"redis_aof_enabled", gauge, ""},
	"aof_rewrite_in_progress":      {"redis_aof_rewrite_in_progress", gauge, ""},
	"aof_rewrite_scheduled":        {"redis_aof_rewrite_scheduled", gauge, ""},
	"aof_last_rewrite_time_sec":    {"redis_aof_last_rewrite_duration_sec", gauge, ""},
	"aof_current_rewrite_time_sec": {"redis_aof_current_rewrite_duration_sec", gauge, ""},
	"aof_last_bgrewrite_status":    {"redis_aof_last_bgrewrite_status", gauge, ""},
	"aof_last_write_status":        {"redis_aof_last_write_status", gauge, ""},
	"aof_last_cow_size":            {"redis_aof_last_cow_size_bytes", gauge, ""},
	"aof_current_size":             {"redis_aof_current_size_bytes", gauge, ""},
	"aof_base_size":                {"redis_aof_base_size_bytes", gauge, ""},
	"aof_pending_rewrite":          {"redis_aof_pending_rewrite", gauge, ""},
	"aof_buffer_length":            {"redis_aof_buffer_length", gauge, ""},
	"aof_pending_bio_fsync":        {"redis_aof_pending_bio_fsync", gauge, ""},
	"aof_delayed_fsync":            {"redis_aof_delayed_fsync", gauge, ""},
	"module_fork_in_progress":      {"redis_module_fork_in_progress", gauge, ""},
	"module_fork_last_cow_size":    {"redis_module_fork_last_cow_size", gauge, ""},

	// Stats
	"total_connections_received":     {"redis_connections_received_total", counter, ""},
	"total_commands_processed":       {"redis_commands_processed_total", counter, ""},
	"total_net_input_bytes":          {"redis_net_input_bytes_total", counter, ""},
	"total_net_output_bytes":         {"redis_net_output_bytes_total", counter, ""},
	"total_net_repl_input_bytes":     {"redwing_replication_input_bytes_total", counter, "Bytes from the primary"},
	"total_net_repl_output_bytes":    {"redwing_replication_output_bytes_total", counter, "Bytes to replicas"},
	"rejected_connections":           {"redis_rejected_connections_total", counter, ""},
	"sync_full":                      {"redis_replica_resyncs_full", gauge, ""},
	"sync_partial_ok":                {"redis_replica_partial_resync_accepted", gauge, ""},
	"sync_partial_err":               {"redis_replica_partial_resync_denied", gauge, ""},
	"expired_keys":                   {"redis_expired_keys_total", counter, ""},
	"expired_stale_perc":             {"redis_expired_stale_percentage", gauge, ""},
	"expired_time_cap_reached_count": {"redis_expired_time_cap_reached_total", counter, ""},
	"evicted_keys":                   {"redis_evicted_keys_total", counter, ""},
	"keyspace_hits":                  {"redis_keyspace_hits_total", counter, ""},
	"keyspace_misses":                {"redis_keyspace_misses_total", counter, ""},
	"pubsub_channels":                {"redis_pubsub_channels", gauge, ""},
	"pubsub_patterns":                {"redis_pubsub_patterns", gauge, ""},
	"migrate_cached_sockets":         {"redis_migrate_cached_sockets_total", gauge, ""},
	"slave_expires_tracked_keys":     {"redis_slave_expires_tracked_keys", gauge, ""},
	"active_defrag_hits":             {"redis_defrag_hits", gauge, ""},
	"active_defrag_misses":           {"redis_defrag_misses", gauge, ""},
	"active_defrag_key_hits":         {"redis_defrag_key_hits", gauge, ""},
	"active_defrag_key_misses":       {"redis_defrag_key_misses", gauge, ""},
	"tracking_total_keys":            {"redis_tracking_total_keys", gauge, ""},
	"tracking_total_items":           {"redis_tracking_total_items", gauge, ""},
	"tracking_total_prefixes":        {"redis_tracking_total_prefixes", gauge, ""},
	"unexpected_error_replies":       {"redis_unexpected_error_replies", gauge, ""},
	"total_error_replies":            {"redis_total_error_replies", gauge, ""},
	"dump_payload_sanitizations":     {"redis_dump_payload_sanitizations", gauge, ""},
	"total_reads_processed":          {"redis_total_reads_processed", gauge, ""},
	"total_writes_processed":         {"redis_total_writes_processed", gauge, ""},
	"io_threaded_reads_processed":    {"redis_io_threaded_reads_processed", gauge, ""},
	"io_threaded_writes_processed":   {"redis_io_threaded_writes_processed", gauge, ""},
	"acl_access_denied_auth":         {"redis_acl_access_denied_auth_total", counter, ""},
	"acl_access_denied_cmd":          {"redis_acl_access_denied_cmd_total", counter, ""},
	"acl_access_denied_key":          {"redis_acl_access_denied_key_total", counter, ""},
	"acl_access_denied_channel":      {"redis_acl_access_denied_channel_total", counter, ""},
	"acl_access_denied_tls_cert":     {"redwing_acl_access_denied_tls_cert_total", counter, ""},

	// Replication and CPU
	"connected_slaves":               {"redis_connected_slaves", gauge, ""},
	"master_repl_offset":             {"redis_master_repl_offset", gauge, ""},
	"second_repl_offset":             {"redis_second_repl_offset", gauge, ""},
	"repl_backlog_active":            {"redis_repl_backlog_is_active", gauge, ""},
	"repl_backlog_size":              {"redis_replication_backlog_bytes", gauge, ""},
	"repl_backlog_first_byte_offset": {"redis_repl_backlog_first_byte_offset", gauge, ""},
	"repl_backlog_histlen":           {"redis_repl_backlog_history_bytes", gauge, ""},
	"slave_priority":                 {"redis_slave_priority", gauge, ""},
	"used_cpu_sys":                   {"redis_cpu_sys_seconds_total", counter, ""},
	"used_cpu_user":                  {"redis_cpu_user_seconds_total", counter, ""},
	"used_cpu_sys_children":          {"redis_cpu_sys_children_seconds_total", counter, ""},
	"used_cpu_user_children":         {"redis_cpu_user_children_seconds_total", counter, ""},
	"used_cpu_sys_main_thread":       {"redis_cpu_sys_main_thread_seconds_total", counter, ""},
	"used_cpu_user_main_thread":      {"redis_cpu_user_main_thread_seconds_total", counter, ""},

	"host_open_files_limit": {"redwing_open_files_limit", gauge, ""},
	"host_swapped_bytes":    {"redwing_swapped_bytes", gauge, "Memory of the node that the system has moved to the disk"},

	// TLS
	"tls_server_cert_expires_in_seconds": {"redwing_tls_server_cert_expires_in_seconds", gauge, "0: there is no certificate"},
	"tls_client_cert_expires_in_seconds": {"redwing_tls_client_cert_expires_in_seconds", gauge, "0: there is no certificate"},
	"tls_ca_cert_expires_in_seconds":     {"redwing_tls_ca_cert_expires_in_seconds", gauge, "0: there is no certificate"},

	// Cluster
	"cluster_enabled":                 {"redis_cluster_enabled", gauge, ""},
	"cluster_state":                   {"redis_cluster_state", gauge, ""},
	"cluster_slots_assigned":          {"redis_cluster_slots_assigned", gauge, ""},
	"cluster_slots_ok":                {"redis_cluster_slots_ok", gauge, ""},
	"cluster_slots_pfail":             {"redis_cluster_slots_pfail", gauge, ""},
	"cluster_slots_fail":              {"redis_cluster_slots_fail", gauge, ""},
	"cluster_known_nodes":             {"redis_cluster_known_nodes", gauge, ""},
	"cluster_size":                    {"redis_cluster_size", gauge, ""},
	"cluster_current_epoch":           {"redis_cluster_current_epoch", gauge, ""},
	"cluster_my_epoch":                {"redis_cluster_my_epoch", gauge, ""},
	"cluster_stats_messages_sent":     {"redis_cluster_messages_sent_total", counter, ""},
	"cluster_stats_messages_received": {"redis_cluster_messages_received_total", counter, ""},
	"redwing_failovers":               {"redwing_failovers_total", counter, "Failed primaries of the cluster that a replica has replaced"},
	"redwing_planned_failovers":       {"redwing_planned_failovers_total", counter, "Shards of the cluster that were handed over"},
	"redwing_slot_moves":              {"redwing_slot_moves_total", counter, "Slot moves of the cluster that have ended"},
	"redwing_data_losses":             {"redwing_data_losses_total", counter, "Shards of the cluster that have lost their data"},
	"redwing_open_moves":              {"redwing_slot_moves_open", gauge, "Slot moves that have begun and not ended"},
	"redwing_shards_down":             {"redwing_shards_down", gauge, "Shards whose slots are not served"},
	"redwing_quorum":                  {"redwing_quorum", gauge, "1: a majority of the voters answers this node"},
	"redwing_voters":                  {"redwing_voters", gauge, "Voters of the topology log"},
	"redwing_voters_wanted":           {"redwing_voters_wanted", gauge, "Voters that a cluster of this size has"},
	"redwing_protocol_version":        {"redwing_protocol_version", gauge, "Protocol version of the cluster"},
	"redwing_protocol_version_max":    {"redwing_protocol_version_max", gauge, "Newest protocol version that this node speaks"},
	"redwing_view_index":              {"redwing_topology_index", gauge, "Newest entry of the topology log that this node has applied"},
	"redwing_shard_term":              {"redwing_shard_term", gauge, "Number of the current primary of this node's shard"},
}
