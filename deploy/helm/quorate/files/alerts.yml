# Copied from deploy/prometheus by tools/manifests.js.
# Alerts for etcd and Quorate. docs/reference/alerts.md says what to do about each.
#
# A target is a member if its job's name contains "etcd" or "quorate", or if it has served etcd's metrics within a day.
# Members with the same job and namespace are one cluster.
groups:
  - name: etcd
    rules:
      - alert: EtcdMemberDown
        expr: |
          (
            up{job=~".*(etcd|quorate).*"}
            or (up and on (job, instance) max_over_time(etcd_server_has_leader[1d]))
          ) == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} does not answer."

      - alert: EtcdQuorumLost
        expr: |
          avg by (job, namespace) (
            up{job=~".*(etcd|quorate).*"}
            or (up and on (job, instance) max_over_time(etcd_server_has_leader[1d]))
          ) <= 0.5
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Only {{ $value | humanizePercentage }} of the members of {{ $labels.job }} answer, which is no majority."

      # Service discovery drops a pod that has no address, and then there is no `up` that could be 0.
      - alert: EtcdClusterMissing
        expr: |
          count by (job, namespace) (max_over_time(etcd_server_has_leader[1h]))
          unless on (job, namespace) (
            up{job=~".*(etcd|quorate).*"}
            or (up and on (job, instance) max_over_time(etcd_server_has_leader[1d]))
          )
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "Prometheus finds no member of {{ $labels.job }} any more."

      - alert: EtcdNoLeader
        expr: etcd_server_has_leader == 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} has no leader, so it cannot write."

      - alert: EtcdLeaderChangesOften
        expr: max by (job, namespace) (increase(etcd_server_leader_changes_seen_total[15m])) > 3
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
        expr: (quorate_quota_used_bytes or etcd_mvcc_db_total_size_in_bytes) / etcd_server_quota_backend_bytes > 0.8
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The database of {{ $labels.instance }} has {{ $value | humanizePercentage }} of its largest size."

      - alert: EtcdNoSpace
        expr: max by (job, namespace, server_id) (etcd_debugging_server_alarms{alarm_type="NOSPACE"}) > 0
        labels:
          severity: critical
        annotations:
          summary: "Member {{ $labels.server_id }} of {{ $labels.job }} is full, so the cluster refuses writes."

      - alert: EtcdCorrupt
        expr: max by (job, namespace, server_id) (etcd_debugging_server_alarms{alarm_type="CORRUPT"}) > 0
        labels:
          severity: critical
        annotations:
          summary: "Member {{ $labels.server_id }} of {{ $labels.job }} has data that differs from the other members."

      - alert: EtcdDescriptorsAlmostUsedUp
        expr: |
          (
            process_open_fds{job=~".*(etcd|quorate).*"}
            or (process_open_fds and on (job, instance) etcd_server_has_leader)
          ) / process_max_fds > 0.7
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

      - alert: QuorateDataOutgrowsMemory
        expr: quorate_state_memory_bytes / (quorate_state_memory_budget_bytes > 0) > 0.8
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "The data of {{ $labels.instance }} needs {{ $value | humanizePercentage }} of its memory budget."

      - alert: QuorateMemoryAlmostFull
        expr: process_resident_memory_bytes / (quorate_process_memory_limit_bytes > 0) >= 0.9
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its memory limit."

      - alert: QuorateDiskAlmostFull
        expr: |
          (quorate_disk_available_bytes < 0.1 * quorate_disk_size_bytes and quorate_disk_available_bytes < 5 * 2^30)
          or quorate_disk_available_bytes < etcd_mvcc_db_total_size_in_bytes
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The disk of {{ $labels.instance }} has {{ $value | humanize1024 }}B left."

      - alert: QuorateCertificateExpiresSoon
        expr: quorate_certificate_expiration_timestamp_seconds - time() < 28 * 86400 >= 3 * 86400
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "The {{ $labels.use }} certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}."

      - alert: QuorateCertificateExpires
        expr: quorate_certificate_expiration_timestamp_seconds - time() < 3 * 86400
        labels:
          severity: critical
        annotations:
          summary: "The {{ $labels.use }} certificate of {{ $labels.instance }} expires within three days, or has expired."

      # A repair at the start is counted before the first scrape, so `increase` would miss it.
      - alert: QuorateMemberRepaired
        expr: |
          (quorate_repairs_total > 0 unless quorate_repairs_total == quorate_repairs_total offset 1h)
          or (quorate_repairs_total > 0 and on (job, instance) time() - process_start_time_seconds < 3600)
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} needed a repair within the last hour: {{ $labels.cause }}."

      - alert: QuorateRepairStuck
        expr: quorate_repair_in_progress == 1
        for: 15m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has been repairing itself for 15 minutes."

      - alert: QuorateDamageFound
        expr: |
          (quorate_scrub_damaged_files_total > 0 unless quorate_scrub_damaged_files_total == quorate_scrub_damaged_files_total offset 1h)
          or (quorate_scrub_damaged_files_total > 0 and on (job, instance) time() - process_start_time_seconds < 3600)
        labels:
          severity: warning
        annotations:
          summary: "The scrub found a damaged file on {{ $labels.instance }} within the last hour."

      - alert: QuorateHashMismatch
        expr: increase(quorate_hash_mismatches_total[1h]) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} found members with different data within the last hour."

      - alert: QuorateScrubOverdue
        expr: time() - (quorate_scrub_last_completed_timestamp_seconds > 0) > 86400
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has not checked all its files for a day."

      - alert: QuorateBackupFailing
        expr: increase(quorate_backup_failures_total[5m]) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} keeps failing to write or verify its backup."

      - alert: QuorateBackupStale
        expr: |
          time() - max by (job, namespace) (quorate_backup_last_success_timestamp_seconds) > 600
          and max by (job, namespace) (quorate_backup_enabled) == 1
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "The backup of {{ $labels.job }} is more than 10 minutes old."

      - alert: QuorateBackupUnverified
        expr: |
          time() - max by (job, namespace) (quorate_backup_last_verified_timestamp_seconds)
          > 2 * max by (job, namespace) (quorate_backup_verify_interval_seconds > 0)
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "The backup of {{ $labels.job }} has missed two test restores."
