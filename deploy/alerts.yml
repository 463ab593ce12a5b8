# Alerts for Redwing. "page" needs somebody at once, "ticket" on the next working day.
# All nodes report the events of their cluster. With one job per cluster, each event raises one alert.
groups:
  - name: redwing
    rules:
      - alert: RedwingSlotsNotServed
        expr: max by (job) (redis_cluster_slots_fail) > 0
        for: 10s
        labels: {severity: page}
        annotations:
          summary: "{{ $value }} slots are not served"
          action: "Run clusterctl status. See docs/lost-shard.md if the shard does not come back."
      - alert: RedwingNoQuorum
        expr: redwing_quorum == 0
        for: 30s
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} reaches no majority of the voters"
          action: "Look at the network and at the other voters."
      - alert: RedwingDataLost
        expr: max by (job) (increase(redwing_data_losses_total[10m])) > 0
        labels: {severity: page}
        annotations:
          summary: "A shard has lost its data"
          action: "Run clusterctl check, then see docs/lost-shard.md."
      - alert: RedwingNodeDown
        expr: up{job="redwing"} == 0
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          action: "Start the node again. A replica has taken over its slots if it had one."
      - alert: RedwingFailover
        expr: max by (job) (increase(redwing_failovers_total[10m])) > 0
        labels: {severity: ticket}
        annotations:
          summary: "A primary has failed, and a replica has taken over"
          action: "clusterctl events says which and why."
      - alert: RedwingReplicaNotLinked
        expr: redis_master_link_up == 0
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has no link to its primary"
          action: "Read the logs of both. Until it is linked, a failover would lose writes."
      - alert: RedwingSavingFails
        expr: redis_rdb_last_bgsave_status == 0 or redis_aof_last_write_status == 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} cannot save, and refuses writes"
          action: "Look at the disk of its data folder."
      - alert: RedwingMemoryNearlyFull
        expr: redis_memory_max_bytes > 0 and redis_memory_used_bytes / redis_memory_max_bytes > 0.9
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} uses more than 90 % of maxmemory"
          action: "Add nodes, or raise maxmemory. A cache that evicts keys needs no alert."
      - alert: RedwingCertificateExpires
        expr: redwing_tls_server_cert_expires_in_seconds > 0 and redwing_tls_server_cert_expires_in_seconds < 14 * 86400
        labels: {severity: ticket}
        annotations:
          summary: "The certificate of {{ $labels.instance }} expires soon"
          action: "Renew it, then send the node SIGHUP."
