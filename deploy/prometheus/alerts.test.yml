# `promtool test rules alerts.test.yml`: each alert fires in its trouble, but not before its time. The member "well" has no
# trouble, and never causes an alert.
rule_files: [alerts.yml]
evaluation_interval: 1m

tests:
  - name: EtcdMemberDown
    interval: 1m
    input_series:
      - { series: 'up{job="etcd", instance="sick"}', values: "1 1 0x9" }
      - { series: 'up{job="etcd", instance="well"}', values: "1x11" }
    alert_rule_test:
      - { alertname: EtcdMemberDown, eval_time: 3m }
      - alertname: EtcdMemberDown
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: warning, job: etcd, instance: sick }
            exp_annotations:
              summary: "No response from sick of etcd."

  - name: EtcdNoLeader
    interval: 1m
    input_series:
      - { series: 'etcd_server_has_leader{job="etcd", instance="sick"}', values: "1 1 0x9" }
      - { series: 'etcd_server_has_leader{job="etcd", instance="well"}', values: "1x11" }
    alert_rule_test:
      - { alertname: EtcdNoLeader, eval_time: 2m }
      - alertname: EtcdNoLeader
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: critical, job: etcd, instance: sick }
            exp_annotations:
              summary: "No leader is known to sick of etcd."

  - name: EtcdLeaderChangesOften
    interval: 1m
    input_series:
      - { series: 'etcd_server_leader_changes_seen_total{job="etcd", instance="sick"}', values: "1x15 2+1x10" }
      - { series: 'etcd_server_leader_changes_seen_total{job="etcd", instance="well"}', values: "1x15 2x10" }
    alert_rule_test:
      - { alertname: EtcdLeaderChangesOften, eval_time: 16m }
      - alertname: EtcdLeaderChangesOften
        eval_time: 22m
        exp_alerts:
          - exp_labels: { severity: warning, job: etcd }
            exp_annotations:
              summary: "etcd: The leader has changed 7 times in the last few minutes."

  - name: EtcdProposalsFail
    interval: 1m
    input_series:
      - { series: 'etcd_server_proposals_failed_total{job="etcd", instance="sick"}', values: "0x5 6x10" }
      - { series: 'etcd_server_proposals_failed_total{job="etcd", instance="well"}', values: "0x5 4x10" }
    alert_rule_test:
      - { alertname: EtcdProposalsFail, eval_time: 5m }
      - alertname: EtcdProposalsFail
        eval_time: 8m
        exp_alerts:
          - exp_labels: { severity: warning, job: etcd, instance: sick }
            exp_annotations:
              summary: "sick: 6 writes have failed in the last few minutes."

  - name: EtcdDiskSlow
    interval: 1m
    input_series:
      - {
          series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="etcd", instance="sick", le="0.064"}',
          values: "0+50x30",
        }
      - {
          series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="etcd", instance="sick", le="0.256"}',
          values: "0+100x30",
        }
      - {
          series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="etcd", instance="sick", le="+Inf"}',
          values: "0+100x30",
        }
      - {
          series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="etcd", instance="well", le="0.064"}',
          values: "0+100x30",
        }
      - {
          series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="etcd", instance="well", le="0.256"}',
          values: "0+100x30",
        }
      - {
          series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="etcd", instance="well", le="+Inf"}',
          values: "0+100x30",
        }
    alert_rule_test:
      - { alertname: EtcdDiskSlow, eval_time: 9m }
      - alertname: EtcdDiskSlow
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, job: etcd, instance: sick }
            exp_annotations:
              summary: "The disk of sick is slow. A WAL sync takes 252.2ms."

  - name: EtcdPeerSlow
    interval: 1m
    input_series:
      - {
          series: 'etcd_network_peer_round_trip_time_seconds_bucket{job="etcd", instance="sick", To="b", le="0.064"}',
          values: "0+50x30",
        }
      - {
          series: 'etcd_network_peer_round_trip_time_seconds_bucket{job="etcd", instance="sick", To="b", le="0.256"}',
          values: "0+100x30",
        }
      - {
          series: 'etcd_network_peer_round_trip_time_seconds_bucket{job="etcd", instance="sick", To="b", le="+Inf"}',
          values: "0+100x30",
        }
      - {
          series: 'etcd_network_peer_round_trip_time_seconds_bucket{job="etcd", instance="well", To="b", le="0.064"}',
          values: "0+100x30",
        }
      - {
          series: 'etcd_network_peer_round_trip_time_seconds_bucket{job="etcd", instance="well", To="b", le="0.256"}',
          values: "0+100x30",
        }
      - {
          series: 'etcd_network_peer_round_trip_time_seconds_bucket{job="etcd", instance="well", To="b", le="+Inf"}',
          values: "0+100x30",
        }
    alert_rule_test:
      - { alertname: EtcdPeerSlow, eval_time: 9m }
      - alertname: EtcdPeerSlow
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, job: etcd, instance: sick, To: b }
            exp_annotations:
              summary: "A round trip from sick to b takes 252.2ms."

  - name: EtcdDatabaseAlmostFull
    interval: 1m
    input_series:
      - { series: 'etcd_mvcc_db_total_size_in_bytes{job="etcd", instance="sick"}', values: "90x20" }
      - { series: 'etcd_mvcc_db_total_size_in_bytes{job="etcd", instance="well"}', values: "70x20" }
      - { series: 'etcd_server_quota_backend_bytes{job="etcd", instance="sick"}', values: "100x20" }
      - { series: 'etcd_server_quota_backend_bytes{job="etcd", instance="well"}', values: "100x20" }
      - { series: 'etcd_mvcc_db_total_size_in_bytes{job="etcd", instance="compacted"}', values: "90x20" }
      - { series: 'quorate_quota_used_bytes{job="etcd", instance="compacted"}', values: "70x20" }
      - { series: 'etcd_server_quota_backend_bytes{job="etcd", instance="compacted"}', values: "100x20" }
      - { series: 'quorate_quota_used_bytes{job="etcd", instance="unlimited"}', values: "90x20" }
      - { series: 'etcd_server_quota_backend_bytes{job="etcd", instance="unlimited"}', values: "100x20" }
      - { series: 'quorate_quota_unlimited{job="etcd", instance="unlimited"}', values: "1x20" }
    alert_rule_test:
      - { alertname: EtcdDatabaseAlmostFull, eval_time: 4m }
      - alertname: EtcdDatabaseAlmostFull
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: warning, job: etcd, instance: sick }
            exp_annotations:
              summary: "Nearly out of space. The database of sick is using 90% of its quota."

  - name: EtcdNoSpace
    interval: 1m
    input_series:
      - {
          series: 'etcd_debugging_server_alarms{job="etcd", instance="sick", server_id="a1", alarm_type="NOSPACE"}',
          values: "_ 1x5",
        }
      - {
          series: 'etcd_debugging_server_alarms{job="etcd", instance="well", server_id="a1", alarm_type="NOSPACE"}',
          values: "_ 1x5",
        }
      - {
          series: 'etcd_debugging_server_alarms{job="etcd", instance="well", server_id="b2", alarm_type="NOSPACE"}',
          values: "0x6",
        }
    alert_rule_test:
      - { alertname: EtcdNoSpace, eval_time: 0m }
      - alertname: EtcdNoSpace
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: critical, job: etcd, server_id: a1 }
            exp_annotations:
              summary: "Out of space. Writes are rejected. The alarm was raised by member a1 of etcd."

  - name: EtcdCorrupt
    interval: 1m
    input_series:
      - {
          series: 'etcd_debugging_server_alarms{job="etcd", instance="sick", server_id="a1", alarm_type="CORRUPT"}',
          values: "_ 1x5",
        }
      - {
          series: 'etcd_debugging_server_alarms{job="etcd", instance="well", server_id="a1", alarm_type="CORRUPT"}',
          values: "_ 1x5",
        }
      - {
          series: 'etcd_debugging_server_alarms{job="etcd", instance="well", server_id="b2", alarm_type="CORRUPT"}',
          values: "0x6",
        }
    alert_rule_test:
      - { alertname: EtcdCorrupt, eval_time: 0m }
      - alertname: EtcdCorrupt
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: critical, job: etcd, server_id: a1 }
            exp_annotations:
              summary: "Data on member a1 of etcd differs from the rest of the cluster."

  - name: EtcdDescriptorsAlmostUsedUp
    interval: 1m
    input_series:
      - { series: 'process_open_fds{job="etcd", instance="sick"}', values: "90x20" }
      - { series: 'process_open_fds{job="etcd", instance="well"}', values: "60x20" }
      - { series: 'process_max_fds{job="etcd", instance="sick"}', values: "100x20" }
      - { series: 'process_max_fds{job="etcd", instance="well"}', values: "100x20" }
    alert_rule_test:
      - { alertname: EtcdDescriptorsAlmostUsedUp, eval_time: 4m }
      - alertname: EtcdDescriptorsAlmostUsedUp
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: warning, job: etcd, instance: sick }
            exp_annotations:
              summary: "sick is running out of file descriptors. It is using 90% of its limit."

  - name: QuorateConnectionsRefused
    interval: 1m
    input_series:
      - { series: 'quorate_connections_refused_total{job="etcd", instance="sick"}', values: "0x5 4x10" }
      - { series: 'quorate_connections_refused_total{job="etcd", instance="well"}', values: "0x15" }
    alert_rule_test:
      - { alertname: QuorateConnectionsRefused, eval_time: 5m }
      - alertname: QuorateConnectionsRefused
        eval_time: 7m
        exp_alerts:
          - exp_labels: { severity: warning, job: etcd, instance: sick }
            exp_annotations:
              summary: "sick refused 4 connections because it ran out of file descriptors or memory for them."

  - name: QuorateLoopDelayed
    interval: 1m
    input_series:
      - { series: 'quorate_loop_delay_seconds_bucket{job="etcd", instance="sick", le="0.064"}', values: "0+50x30" }
      - { series: 'quorate_loop_delay_seconds_bucket{job="etcd", instance="sick", le="0.256"}', values: "0+100x30" }
      - { series: 'quorate_loop_delay_seconds_bucket{job="etcd", instance="sick", le="+Inf"}', values: "0+100x30" }
      - { series: 'quorate_loop_delay_seconds_bucket{job="etcd", instance="well", le="0.064"}', values: "0+100x30" }
      - { series: 'quorate_loop_delay_seconds_bucket{job="etcd", instance="well", le="0.256"}', values: "0+100x30" }
      - { series: 'quorate_loop_delay_seconds_bucket{job="etcd", instance="well", le="+Inf"}', values: "0+100x30" }
    alert_rule_test:
      - { alertname: QuorateLoopDelayed, eval_time: 4m }
      - alertname: QuorateLoopDelayed
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, job: etcd, instance: sick }
            exp_annotations:
              summary: "The event loop of sick is delayed by 252.2ms at the 99th percentile."

  - name: QuorateDataOutgrowsMemory
    interval: 1m
    input_series:
      - { series: 'quorate_state_memory_bytes{job="etcd", instance="sick"}', values: "90x5" }
      - { series: 'quorate_state_memory_budget_bytes{job="etcd", instance="sick"}', values: "100x5" }
      - { series: 'quorate_state_memory_bytes{job="etcd", instance="well"}', values: "70x5" }
      - { series: 'quorate_state_memory_budget_bytes{job="etcd", instance="well"}', values: "100x5" }
      - { series: 'quorate_state_memory_bytes{job="etcd", instance="unlimited"}', values: "90x5" }
      - { series: 'quorate_state_memory_budget_bytes{job="etcd", instance="unlimited"}', values: "0x5" }
    alert_rule_test:
      - alertname: QuorateDataOutgrowsMemory
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: critical, job: etcd, instance: sick }
            exp_annotations:
              summary: "The data is close to filling the memory of sick. It needs 90% of its budget."

  - name: QuorateHeapAlmostFull
    interval: 1m
    input_series:
      - { series: 'quorate_heap_used_bytes{job="etcd", instance="sick"}', values: "90x20" }
      - { series: 'quorate_heap_used_bytes{job="etcd", instance="well"}', values: "70x20" }
      - { series: 'quorate_heap_limit_bytes{job="etcd", instance="sick"}', values: "100x20" }
      - { series: 'quorate_heap_limit_bytes{job="etcd", instance="well"}', values: "100x20" }
    alert_rule_test:
      - { alertname: QuorateHeapAlmostFull, eval_time: 4m }
      - alertname: QuorateHeapAlmostFull
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: critical, job: etcd, instance: sick }
            exp_annotations:
              summary: "The heap of sick is nearly full. It is using 90% of its limit."

  - name: EtcdQuorumLost with one, two and all of three members down
    interval: 1m
    input_series:
      - { series: 'up{job="etcd", instance="a"}', values: "1 0x19" }
      - { series: 'up{job="etcd", instance="b"}', values: "1x5 0x14" }
      - { series: 'up{job="etcd", instance="c"}', values: "1x10 0x9" }
      - { series: 'up{job="web", instance="other"}', values: "0x20" }
    alert_rule_test:
      - { alertname: EtcdQuorumLost, eval_time: 6m }
      - alertname: EtcdQuorumLost
        eval_time: 8m
        exp_alerts:
          - exp_labels: { severity: critical, job: etcd }
            exp_annotations:
              summary: "No quorum. Writes are blocked. Only 33.33% of the members of etcd are responding."
      - alertname: EtcdQuorumLost
        eval_time: 12m
        exp_alerts:
          - exp_labels: { severity: critical, job: etcd }
            exp_annotations:
              summary: "No quorum. Writes are blocked. Only 0% of the members of etcd are responding."

  - name: EtcdQuorumLost in a job that is shared with other pods
    interval: 1m
    input_series:
      - { series: 'up{job="pods", namespace="shop", instance="sick"}', values: "1 1 0x9" }
      - { series: 'etcd_server_has_leader{job="pods", namespace="shop", instance="sick"}', values: "1 1 stale" }
      - { series: 'up{job="pods", namespace="shop", instance="web"}', values: "1x11" }
      - { series: 'up{job="pods", namespace="shop", instance="cron"}', values: "0x11" }
      - { series: 'up{job="pods", namespace="mail", instance="well"}', values: "1x11" }
      - { series: 'etcd_server_has_leader{job="pods", namespace="mail", instance="well"}', values: "1x11" }
    alert_rule_test:
      - alertname: EtcdQuorumLost
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: critical, job: pods, namespace: shop }
            exp_annotations:
              summary: "No quorum. Writes are blocked. Only 0% of the members of pods are responding."

  - name: EtcdMemberDown in a job that is shared with other pods
    interval: 1m
    input_series:
      - { series: 'up{job="pods", namespace="shop", instance="sick"}', values: "1 1 0x9" }
      - { series: 'etcd_server_has_leader{job="pods", namespace="shop", instance="sick"}', values: "1 1 stale" }
      - { series: 'up{job="pods", namespace="shop", instance="web"}', values: "1x11" }
      - { series: 'up{job="pods", namespace="shop", instance="cron"}', values: "0x11" }
      - { series: 'up{job="pods", namespace="mail", instance="well"}', values: "1x11" }
      - { series: 'etcd_server_has_leader{job="pods", namespace="mail", instance="well"}', values: "1x11" }
    alert_rule_test:
      - alertname: EtcdMemberDown
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: warning, job: pods, namespace: shop, instance: sick }
            exp_annotations:
              summary: "No response from sick of pods."

  - name: EtcdDescriptorsAlmostUsedUp in a job that is shared with other pods
    interval: 1m
    input_series:
      - { series: 'etcd_server_has_leader{job="pods", namespace="shop", instance="sick"}', values: "1x9" }
      - { series: 'process_open_fds{job="pods", namespace="shop", instance="sick"}', values: "90x9" }
      - { series: 'process_max_fds{job="pods", namespace="shop", instance="sick"}', values: "100x9" }
      - { series: 'process_open_fds{job="pods", namespace="shop", instance="web"}', values: "90x9" }
      - { series: 'process_max_fds{job="pods", namespace="shop", instance="web"}', values: "100x9" }
    alert_rule_test:
      - alertname: EtcdDescriptorsAlmostUsedUp
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: warning, job: pods, namespace: shop, instance: sick }
            exp_annotations:
              summary: "sick is running out of file descriptors. It is using 90% of its limit."

  - name: EtcdClusterMissing
    interval: 1m
    input_series:
      - { series: 'up{job="pods", namespace="shop", instance="sick"}', values: "1 1 stale" }
      - { series: 'etcd_server_has_leader{job="pods", namespace="shop", instance="sick"}', values: "1 1 stale" }
      - { series: 'up{job="pods", namespace="shop", instance="web"}', values: "1x11" }
      - { series: 'up{job="pods", namespace="shop", instance="cron"}', values: "0x11" }
      - { series: 'up{job="pods", namespace="mail", instance="well"}', values: "1x11" }
      - { series: 'etcd_server_has_leader{job="pods", namespace="mail", instance="well"}', values: "1x11" }
    alert_rule_test:
      - { alertname: EtcdClusterMissing, eval_time: 3m }
      - alertname: EtcdClusterMissing
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: critical, job: pods, namespace: shop }
            exp_annotations:
              summary: "Prometheus no longer finds any member of pods."

  - name: QuorateMemoryAlmostFull
    interval: 1m
    input_series:
      - { series: 'process_resident_memory_bytes{job="etcd", instance="sick"}', values: "95x9" }
      - { series: 'quorate_process_memory_limit_bytes{job="etcd", instance="sick"}', values: "100x9" }
      - { series: 'process_resident_memory_bytes{job="etcd", instance="well"}', values: "80x9" }
      - { series: 'quorate_process_memory_limit_bytes{job="etcd", instance="well"}', values: "100x9" }
      - { series: 'process_resident_memory_bytes{job="etcd", instance="unlimited"}', values: "80x9" }
      - { series: 'quorate_process_memory_limit_bytes{job="etcd", instance="unlimited"}', values: "0x9" }
    alert_rule_test:
      - { alertname: QuorateMemoryAlmostFull, eval_time: 4m }
      - alertname: QuorateMemoryAlmostFull
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: critical, job: etcd, instance: sick }
            exp_annotations:
              summary: "sick is nearly out of memory. It is using 95% of its limit."

  - name: QuorateDiskAlmostFull
    interval: 1m
    input_series:
      - { series: 'quorate_disk_available_bytes{job="etcd", instance="sick"}', values: "1073741824x9" }
      - { series: 'quorate_disk_size_bytes{job="etcd", instance="sick"}', values: "2e10x9" }
      - { series: 'quorate_disk_available_bytes{job="etcd", instance="small"}', values: "1073741824x9" }
      - { series: 'quorate_disk_size_bytes{job="etcd", instance="small"}', values: "4e9x9" }
      - { series: 'etcd_mvcc_db_total_size_in_bytes{job="etcd", instance="small"}', values: "2e9x9" }
      - { series: 'quorate_disk_available_bytes{job="etcd", instance="compressed"}', values: "1073741824x9" }
      - { series: 'quorate_disk_size_bytes{job="etcd", instance="compressed"}', values: "4e9x9" }
      - { series: 'etcd_mvcc_db_total_size_in_bytes{job="etcd", instance="compressed"}', values: "2e9x9" }
      - { series: 'quorate_db_compressed_size_bytes{job="etcd", instance="compressed"}', values: "4e8x9" }
      - { series: 'quorate_disk_available_bytes{job="etcd", instance="well"}', values: "5e10x9" }
      - { series: 'quorate_disk_size_bytes{job="etcd", instance="well"}', values: "1e12x9" }
      - { series: 'etcd_mvcc_db_total_size_in_bytes{job="etcd", instance="well"}', values: "2e9x9" }
    alert_rule_test:
      - { alertname: QuorateDiskAlmostFull, eval_time: 4m }
      - alertname: QuorateDiskAlmostFull
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: warning, job: etcd, instance: sick }
            exp_annotations:
              summary: "The disk of sick is nearly full. It has 1GiB free."
          - exp_labels: { severity: warning, job: etcd, instance: small }
            exp_annotations:
              summary: "The disk of small is nearly full. It has 1GiB free."

  - name: QuorateCertificateExpiresSoon
    interval: 1m
    input_series:
      - {
          series: 'quorate_certificate_expiration_timestamp_seconds{job="etcd", instance="sick", use="peer"}',
          values: "865200x30",
        }
      - {
          series: 'quorate_certificate_expiration_timestamp_seconds{job="etcd", instance="sick", use="client"}',
          values: "86400x30",
        }
      - {
          series: 'quorate_certificate_expiration_timestamp_seconds{job="etcd", instance="sick", use="peer-ca"}',
          values: "60x30",
        }
      - {
          series: 'quorate_certificate_expiration_timestamp_seconds{job="etcd", instance="well", use="peer"}',
          values: "2505600x30",
        }
    alert_rule_test:
      - { alertname: QuorateCertificateExpiresSoon, eval_time: 14m }
      - alertname: QuorateCertificateExpiresSoon
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, job: etcd, instance: sick, use: peer }
            exp_annotations:
              summary: "A certificate of sick expires in 10d 0h 0m 0s. It is the peer certificate."

  - name: QuorateCertificateExpires
    interval: 1m
    input_series:
      - {
          series: 'quorate_certificate_expiration_timestamp_seconds{job="etcd", instance="sick", use="peer"}',
          values: "865200x30",
        }
      - {
          series: 'quorate_certificate_expiration_timestamp_seconds{job="etcd", instance="sick", use="client"}',
          values: "86400x30",
        }
      - {
          series: 'quorate_certificate_expiration_timestamp_seconds{job="etcd", instance="sick", use="peer-ca"}',
          values: "60x30",
        }
      - {
          series: 'quorate_certificate_expiration_timestamp_seconds{job="etcd", instance="well", use="peer"}',
          values: "2505600x30",
        }
    alert_rule_test:
      - alertname: QuorateCertificateExpires
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: critical, job: etcd, instance: sick, use: client }
            exp_annotations:
              summary: "A certificate of sick expires in less than 3 days, or has expired. It is the client certificate."
          - exp_labels: { severity: critical, job: etcd, instance: sick, use: peer-ca }
            exp_annotations:
              summary: "A certificate of sick expires in less than 3 days, or has expired. It is the peer-ca certificate."

  - name: QuorateMemberRepaired
    interval: 1m
    input_series:
      - { series: 'quorate_repairs_total{job="etcd", instance="sick", cause="log"}', values: "0x69 1x80" }
      - { series: 'process_start_time_seconds{job="etcd", instance="sick"}', values: "0x150" }
      - { series: 'quorate_repairs_total{job="etcd", instance="well", cause="log"}', values: "0x150" }
      - { series: 'process_start_time_seconds{job="etcd", instance="well"}', values: "0x150" }
    alert_rule_test:
      - { alertname: QuorateMemberRepaired, eval_time: 69m }
      - alertname: QuorateMemberRepaired
        eval_time: 70m
        exp_alerts:
          - exp_labels: { severity: warning, job: etcd, instance: sick, cause: log }
            exp_annotations:
              summary: "sick needed a repair within the last hour: log."
      - alertname: QuorateMemberRepaired
        eval_time: 125m
        exp_alerts:
          - exp_labels: { severity: warning, job: etcd, instance: sick, cause: log }
            exp_annotations:
              summary: "sick needed a repair within the last hour: log."
      - { alertname: QuorateMemberRepaired, eval_time: 135m }

  - name: QuorateMemberRepaired at a start, with the same count as before it
    interval: 1m
    input_series:
      - { series: 'quorate_repairs_total{job="etcd", instance="sick", cause="log"}', values: "1x150" }
      - { series: 'process_start_time_seconds{job="etcd", instance="sick"}', values: "0x79 4800x70" }
    alert_rule_test:
      - { alertname: QuorateMemberRepaired, eval_time: 75m }
      - alertname: QuorateMemberRepaired
        eval_time: 85m
        exp_alerts:
          - exp_labels: { severity: warning, job: etcd, instance: sick, cause: log }
            exp_annotations:
              summary: "sick needed a repair within the last hour: log."
      - { alertname: QuorateMemberRepaired, eval_time: 145m }

  - name: QuorateRepairStuck
    interval: 1m
    input_series:
      - { series: 'quorate_repair_in_progress{job="etcd", instance="sick"}', values: "1x20" }
      - { series: 'quorate_repair_in_progress{job="etcd", instance="well"}', values: "1x9 0x10" }
    alert_rule_test:
      - { alertname: QuorateRepairStuck, eval_time: 14m }
      - alertname: QuorateRepairStuck
        eval_time: 16m
        exp_alerts:
          - exp_labels: { severity: critical, job: etcd, instance: sick }
            exp_annotations:
              summary: "sick is repairing its data. It has not finished after 15 minutes."

  - name: QuorateDamageFound
    interval: 1m
    input_series:
      - { series: 'quorate_scrub_damaged_files_total{job="etcd", instance="sick"}', values: "0x69 1x80" }
      - { series: 'process_start_time_seconds{job="etcd", instance="sick"}', values: "0x150" }
      - { series: 'quorate_scrub_damaged_files_total{job="etcd", instance="well"}', values: "0x150" }
      - { series: 'process_start_time_seconds{job="etcd", instance="well"}', values: "0x150" }
    alert_rule_test:
      - { alertname: QuorateDamageFound, eval_time: 69m }
      - alertname: QuorateDamageFound
        eval_time: 70m
        exp_alerts:
          - exp_labels: { severity: warning, job: etcd, instance: sick }
            exp_annotations:
              summary: "sick found damaged data on its disk."
      - { alertname: QuorateDamageFound, eval_time: 135m }

  - name: QuorateHashMismatch
    interval: 1m
    input_series:
      - { series: 'quorate_hash_mismatches_total{job="etcd", instance="sick"}', values: "0x5 1x80" }
      - { series: 'quorate_hash_mismatches_total{job="etcd", instance="well"}', values: "0x85" }
    alert_rule_test:
      - { alertname: QuorateHashMismatch, eval_time: 5m }
      - alertname: QuorateHashMismatch
        eval_time: 7m
        exp_alerts:
          - exp_labels: { severity: warning, job: etcd, instance: sick }
            exp_annotations:
              summary: "The members have different data. sick detected this within the last hour."
      - { alertname: QuorateHashMismatch, eval_time: 70m }

  - name: QuorateScrubOverdue
    interval: 1m
    input_series:
      - { series: 'quorate_scrub_last_completed_timestamp_seconds{job="etcd", instance="sick"}', values: "60x1600" }
      - { series: 'quorate_scrub_last_completed_timestamp_seconds{job="etcd", instance="well"}', values: "0+60x1600" }
      - { series: 'quorate_scrub_last_completed_timestamp_seconds{job="etcd", instance="new"}', values: "0x1600" }
    alert_rule_test:
      - { alertname: QuorateScrubOverdue, eval_time: 24h }
      - alertname: QuorateScrubOverdue
        eval_time: 26h
        exp_alerts:
          - exp_labels: { severity: warning, job: etcd, instance: sick }
            exp_annotations:
              summary: "sick has not completed a scrub for 24 h."

  - name: QuorateBackupFailing
    interval: 1m
    input_series:
      - { series: 'quorate_backup_failures_total{job="etcd", instance="sick"}', values: "0+3x15" }
      - { series: 'quorate_backup_failures_total{job="etcd", instance="well"}', values: "0 1x14" }
    alert_rule_test:
      - { alertname: QuorateBackupFailing, eval_time: 5m }
      - alertname: QuorateBackupFailing
        eval_time: 8m
        exp_alerts:
          - exp_labels: { severity: warning, job: etcd, instance: sick }
            exp_annotations:
              summary: "Backups are failing on sick."

  - name: QuorateBackupStale
    interval: 1m
    input_series:
      - { series: 'quorate_backup_enabled{job="sick", instance="a"}', values: "1x20" }
      - { series: 'quorate_backup_last_success_timestamp_seconds{job="sick", instance="a"}', values: "60x20" }
      - { series: 'quorate_backup_enabled{job="well", instance="a"}', values: "1x20" }
      - { series: 'quorate_backup_last_success_timestamp_seconds{job="well", instance="a"}', values: "0+60x20" }
      - { series: 'quorate_backup_last_success_timestamp_seconds{job="well", instance="b"}', values: "0x20" }
      - { series: 'quorate_backup_enabled{job="without", instance="a"}', values: "0x20" }
      - { series: 'quorate_backup_last_success_timestamp_seconds{job="without", instance="a"}', values: "0x20" }
    alert_rule_test:
      - { alertname: QuorateBackupStale, eval_time: 16m }
      - alertname: QuorateBackupStale
        eval_time: 18m
        exp_alerts:
          - exp_labels: { severity: critical, job: sick }
            exp_annotations:
              summary: "sick: No backup has succeeded for more than 10 min."

  - name: QuorateBackupUnverified
    interval: 1m
    input_series:
      - { series: 'quorate_backup_verify_interval_seconds{job="sick", instance="a"}', values: "600x90" }
      - { series: 'quorate_backup_last_verified_timestamp_seconds{job="sick", instance="a"}', values: "0x90" }
      - { series: 'quorate_backup_verify_interval_seconds{job="well", instance="a"}', values: "600x90" }
      - { series: 'quorate_backup_last_verified_timestamp_seconds{job="well", instance="a"}', values: "0+60x90" }
      - { series: 'quorate_backup_verify_interval_seconds{job="without", instance="a"}', values: "0x90" }
      - { series: 'quorate_backup_last_verified_timestamp_seconds{job="without", instance="a"}', values: "0x90" }
    alert_rule_test:
      - { alertname: QuorateBackupUnverified, eval_time: 80m }
      - alertname: QuorateBackupUnverified
        eval_time: 85m
        exp_alerts:
          - exp_labels: { severity: warning, job: sick }
            exp_annotations:
              summary: "sick: No backup has been verified for 2 verification intervals."

  - name: replicas that are down, cut off, flapping or far away raise no alert about the voters
    interval: 1m
    input_series:
      - { series: 'up{job="etcd", instance="well"}', values: "1x20" }
      - { series: 'up{job="etcd", instance="down"}', values: "1 0x19" }
      - { series: 'etcd_server_is_learner{job="etcd", instance="down"}', values: "1 stale" }
      - { series: 'up{job="old", instance="leader"}', values: "1x20" }
      - { series: 'etcd_server_is_leader{job="old", instance="leader"}', values: "1x20" }
      - { series: 'up{job="old", instance="forgotten"}', values: "0x20" }
      - { series: 'etcd_server_has_leader{job="old", instance="leader"}', values: "1x20" }
      - { series: 'etcd_server_has_leader{job="old", instance="forgotten"}', values: "1 stale" }
      - { series: 'quorate_is_replica{job="etcd", instance="sick"}', values: "1x20" }
      - { series: 'etcd_server_id{job="etcd", instance="sick", server_id="a1"}', values: "1x20" }
      - { series: 'etcd_server_has_leader{job="etcd", instance="sick"}', values: "0x20" }
      - { series: 'etcd_server_leader_changes_seen_total{job="etcd", instance="sick"}', values: "1+1x20" }
      - {
          series: 'etcd_network_peer_round_trip_time_seconds_bucket{job="etcd", instance="well", To="a1", le="0.2"}',
          values: "0x20",
        }
      - {
          series: 'etcd_network_peer_round_trip_time_seconds_bucket{job="etcd", instance="well", To="a1", le="+Inf"}',
          values: "0+9x20",
        }
    alert_rule_test:
      - { alertname: EtcdQuorumLost, eval_time: 18m }
      - { alertname: EtcdNoLeader, eval_time: 18m }
      - { alertname: EtcdLeaderChangesOften, eval_time: 18m }
      - { alertname: EtcdPeerSlow, eval_time: 18m }
      - alertname: QuorateReplicaCutOff
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: warning, job: etcd, instance: sick }
            exp_annotations:
              summary: "The replica sick of etcd has no leader."

  - name: QuorateReplicaBehind
    interval: 1m
    input_series:
      - { series: 'etcd_server_proposals_committed_total{job="etcd", instance="voter"}', values: "100+100x20" }
      - { series: 'etcd_server_proposals_applied_total{job="etcd", instance="sick"}', values: "300x20" }
      - { series: 'etcd_server_proposals_applied_total{job="etcd", instance="well"}', values: "0+100x20" }
      - { series: 'quorate_is_replica{job="etcd", instance="sick"}', values: "1x20" }
      - { series: 'quorate_is_replica{job="etcd", instance="well"}', values: "1x20" }
    alert_rule_test:
      - { alertname: QuorateReplicaBehind, eval_time: 9m }
      - alertname: QuorateReplicaBehind
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, job: etcd, instance: sick }
            exp_annotations:
              summary: "The replica sick of etcd lacks 600 entries that are more than two minutes old."

  - name: QuorateTenantNearLimit
    interval: 1m
    input_series:
      - { series: 'quorate_tenant_usage_ratio{job="etcd", instance="a", rule="1", limit="keys"}', values: "0.85x5" }
      - { series: 'quorate_tenant_usage_ratio{job="etcd", instance="b", rule="1", limit="keys"}', values: "0.85x5" }
      - { series: 'quorate_tenant_usage_ratio{job="etcd", instance="a", rule="2", limit="keys"}', values: "0.7x5" }
    alert_rule_test:
      - alertname: QuorateTenantNearLimit
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: warning, job: etcd, rule: "1", limit: keys }
            exp_annotations:
              summary: "A tenant of etcd uses 85% of the limit keys in rule 1."

  - name: QuorateQuotasFileUnusable
    interval: 1m
    input_series:
      - { series: 'quorate_tenant_rules_unusable{job="etcd", instance="sick"}', values: "1x10" }
      - { series: 'quorate_tenant_rules_unusable{job="etcd", instance="well"}', values: "0x10" }
    alert_rule_test:
      - alertname: QuorateQuotasFileUnusable
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: warning, job: etcd, instance: sick }
            exp_annotations:
              summary: "The quotas file of sick is unusable."
