# Copied from deploy/prometheus by tools/manifests.js.
# Alerts for etcd and Quorate. What to do about each is in docs/operations.md, section "Alerts".
#
# The rules expect a scrape job whose name contains "etcd" or "quorate". Members of one cluster must have the same job.
groups:
  - name: etcd
    rules:
      - alert: EtcdMemberDown
        expr: up{job=~".*(etcd|quorate).*"} == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} does not answer."

      - alert: EtcdNoLeader
        expr: etcd_server_has_leader == 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} has no leader, so it cannot write."

      - alert: EtcdLeaderChangesOften
        expr: max by (job) (increase(etcd_server_leader_changes_seen_total[15m])) > 3
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.job }} changed its leader {{ $value | humanize }} times in 15 minutes."

      - alert: EtcdProposalsFail
        expr: increase(etcd_server_proposals_failed_total[5m]) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value | humanize }} writes through {{ $labels.instance }} failed in 5 minutes."

      - alert: EtcdDiskSlow
        expr: histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket[5m])) > 0.1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The disk of {{ $labels.instance }} takes {{ $value | humanizeDuration }} to sync the log."

      - alert: EtcdPeerSlow
        expr: histogram_quantile(0.99, rate(etcd_network_peer_round_trip_time_seconds_bucket[5m])) > 0.1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "From {{ $labels.instance }} to {{ $labels.To }} and back takes {{ $value | humanizeDuration }}."

      - alert: EtcdDatabaseAlmostFull
        expr: etcd_mvcc_db_total_size_in_bytes / etcd_server_quota_backend_bytes > 0.8
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The database of {{ $labels.instance }} has {{ $value | humanizePercentage }} of its largest size."

      - alert: EtcdNoSpace
        expr: max by (job, server_id) (etcd_debugging_server_alarms{alarm_type="NOSPACE"}) > 0
        labels:
          severity: critical
        annotations:
          summary: "Member {{ $labels.server_id }} of {{ $labels.job }} is full, so the cluster refuses writes."

      - alert: EtcdCorrupt
        expr: max by (job, server_id) (etcd_debugging_server_alarms{alarm_type="CORRUPT"}) > 0
        labels:
          severity: critical
        annotations:
          summary: "Member {{ $labels.server_id }} of {{ $labels.job }} has other data than the rest."

      - alert: EtcdDescriptorsAlmostUsedUp
        expr: process_open_fds{job=~".*(etcd|quorate).*"} / process_max_fds > 0.7
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its file descriptors."

  # These metrics do not exist in etcd.
  - name: quorate
    rules:
      - alert: QuorateConnectionsRefused
        expr: increase(quorate_connections_refused_total[5m]) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} closed {{ $value | humanize }} connections for lack of file descriptors."

      - alert: QuorateLoopDelayed
        expr: histogram_quantile(0.99, rate(quorate_loop_delay_seconds_bucket[5m])) > 0.1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "One in a hundred requests waits {{ $value | humanizeDuration }} until {{ $labels.instance }} sees it."

      - alert: QuorateHeapAlmostFull
        expr: quorate_heap_used_bytes / quorate_heap_limit_bytes > 0.85
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its heap. It ends when that is full."
