# Tests of alerts.yml for `promtool test rules`. Members are scraped every 15 s. A check without exp_alerts expects none.
rule_files: [alerts.yml]
evaluation_interval: 1m # Prometheus' default
tests:
  - name: one member goes down, then all
    interval: 15s
    input_series:
      - {series: 'up{job="kv", instance="n1"}', values: 1x8 0x60}
      - {series: 'kv_raft_has_leader{job="kv", instance="n1"}', values: 1x8 stale}
      - {series: 'kv_raft_has_leader{job="kv", instance="n2"}', values: 1x24 stale}
      - {series: 'kv_raft_voters{job="kv", instance="n2"}', values: 3x24 stale}
      - {series: 'kv_raft_reachable_voters{job="kv", instance="n2"}', values: 3x8 2x15 stale}
    alert_rule_test:
      - {eval_time: 2m, alertname: KVMemberDown}
      - {eval_time: 2m, alertname: KVVoterUnreachable}
      - eval_time: 5m
        alertname: KVMemberDown
        exp_alerts:
          - exp_labels: {severity: warning, job: kv, instance: n1}
            exp_annotations: {summary: "n1 does not answer."}
      - eval_time: 5m
        alertname: KVVoterUnreachable
        exp_alerts:
          - exp_labels: {severity: warning, job: kv, instance: n2}
            exp_annotations: {summary: "2 voters answer the leader n2. The cluster needs a majority."}
      - {eval_time: 6m, alertname: KVClusterDown}
      - eval_time: 8m
        alertname: KVClusterDown
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations: {summary: "No member answers and knows a leader. The cluster accepts no writes."}

  - name: an election is no outage, a lost majority is
    interval: 15s
    input_series:
      - {series: 'kv_raft_has_leader{job="kv", instance="n1"}', values: 1x3 0 1x11 0x20}
    alert_rule_test:
      - {eval_time: 1m, alertname: KVNoLeader}
      - {eval_time: 2m, alertname: KVClusterDown}
      - eval_time: 7m
        alertname: KVNoLeader
        exp_alerts:
          - exp_labels: {severity: critical, job: kv, instance: n1}
            exp_annotations: {summary: "n1 knows no leader, and can neither write nor read."}
      - eval_time: 7m
        alertname: KVClusterDown
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations: {summary: "No member answers and knows a leader. The cluster accepts no writes."}

  - name: a learner that is cut off is only a warning
    interval: 15s
    input_series:
      - {series: 'kv_raft_has_leader{job="kv", instance="n1"}', values: 1x20}
      - {series: 'kv_raft_learners{job="kv", instance="n1"}', values: 1x20}
      - {series: 'kv_raft_reachable_learners{job="kv", instance="n1"}', values: 1x3 0x17}
      - {series: 'kv_raft_has_leader{job="kv", instance="n4"}', values: 1x3 0x17}
      - {series: 'kv_raft_is_learner{job="kv", instance="n4"}', values: 1x20}
    alert_rule_test:
      - {eval_time: 1m, alertname: KVLearnerUnreachable}
      - {eval_time: 4m, alertname: KVNoLeader}
      - {eval_time: 4m, alertname: KVClusterDown}
      - eval_time: 4m
        alertname: KVLearnerUnreachable
        exp_alerts:
          - exp_labels: {severity: warning, job: kv, instance: n1}
            exp_annotations: {summary: "Learners that do not answer the leader n1: 1. No write waits for them."}

  - name: the leader changes once, then often
    interval: 15s
    input_series:
      - {series: 'kv_raft_leader_changes_total{job="kv", instance="n1"}', values: 1x20 2x59 3+1x5 8x40}
    alert_rule_test:
      - {eval_time: 15m, alertname: KVLeaderChangesOften}
      - eval_time: 25m
        alertname: KVLeaderChangesOften
        exp_alerts:
          - exp_labels: {severity: warning, job: kv, instance: n1}
            exp_annotations: {summary: "n1 saw 6 new leaders in 15 minutes. Check the disks, the network and the load."}

  - name: n1 stops to follow; n2 is scraped earlier than the leader n3; n4 has no cluster yet; m1 is of another cluster
    interval: 15s
    input_series:
      - {series: 'kv_raft_applied_index{job="kv", instance="n1"}', values: 0+50000x20 1000000x20}
      - {series: 'kv_raft_commit_index{job="kv", instance="n1"}', values: 0+50000x20 1000000x20}
      - {series: 'kv_raft_applied_index{job="kv", instance="n2"}', values: 0+50000x40}
      - {series: 'kv_raft_applied_index{job="kv", instance="n3"}', values: 45000+50000x40}
      - {series: 'kv_raft_applied_index{job="kv", instance="n4"}', values: 0x40}
      - {series: 'kv_raft_voters{job="kv", instance="n1"}', values: 3x40}
      - {series: 'kv_raft_voters{job="kv", instance="n2"}', values: 3x40}
      - {series: 'kv_raft_voters{job="kv", instance="n3"}', values: 3x40}
      - {series: 'kv_raft_voters{job="kv", instance="n4"}', values: 0x40}
      - {series: 'kv_raft_applied_index{job="kv", instance="m1"}', values: 7x40}
      - {series: 'kv_raft_voters{job="kv", instance="m1"}', values: 1x40}
      - {series: 'kv_member_info{job="kv", instance="n1", cluster="kv", cluster_id="a"}', values: 1x40}
      - {series: 'kv_member_info{job="kv", instance="n2", cluster="kv", cluster_id="a"}', values: 1x40}
      - {series: 'kv_member_info{job="kv", instance="n3", cluster="kv", cluster_id="a"}', values: 1x40}
      - {series: 'kv_member_info{job="kv", instance="n4", cluster="", cluster_id=""}', values: 1x40}
      - {series: 'kv_member_info{job="kv", instance="m1", cluster="kv", cluster_id="b"}', values: 1x40}
    alert_rule_test:
      - {eval_time: 5m, alertname: KVApplyLag}
      - eval_time: 9m
        alertname: KVApplyLag
        exp_alerts:
          - exp_labels: {severity: warning, job: kv, instance: n1, cluster: kv, cluster_id: a}
            exp_annotations: {summary: "n1 lacks 645000 committed entries or more."}

  - name: a member applies slowly
    interval: 15s
    input_series:
      - {series: 'kv_raft_applied_index{job="kv", instance="n1"}', values: 0x20}
      - {series: 'kv_raft_commit_index{job="kv", instance="n1"}', values: 20000x20}
    alert_rule_test:
      - eval_time: 3m
        alertname: KVApplyLag
        exp_alerts:
          - exp_labels: {severity: warning, job: kv, instance: n1}
            exp_annotations: {summary: "n1 lacks 20000 committed entries or more."}

  - name: a stall between two scrapes
    interval: 15s
    input_series:
      - {series: 'kv_disk_stalled_seconds{job="kv", instance="n1"}', values: 0x60}
      - {series: 'kv_disk_stalls_total{job="kv", instance="n1"}', values: 0x9 1x50}
    alert_rule_test:
      - {eval_time: 2m, alertname: KVDiskStalled}
      - eval_time: 3m
        alertname: KVDiskStalled
        exp_alerts:
          - exp_labels: {severity: critical, job: kv, instance: n1}
            exp_annotations: {summary: "The disk of n1 hangs, or did in the last 5 minutes. After 5 s the member stops leading and voting."}
      - {eval_time: 10m, alertname: KVDiskStalled}

  - name: a stall that ends the process between two evaluations
    interval: 15s
    input_series:
      - {series: 'kv_disk_stalled_seconds{job="kv", instance="n1"}', values: 0x8 12 stale}
    alert_rule_test:
      - eval_time: 3m
        alertname: KVDiskStalled
        exp_alerts:
          - exp_labels: {severity: critical, job: kv, instance: n1}
            exp_annotations: {summary: "The disk of n1 hangs, or did in the last 5 minutes. After 5 s the member stops leading and voting."}

  - name: syncs and writes become slow
    interval: 15s
    input_series:
      - {series: 'kv_disk_sync_duration_seconds_bucket{job="kv", instance="n1", le="0.065536"}', values: 0+100x40 4000x80}
      - {series: 'kv_disk_sync_duration_seconds_bucket{job="kv", instance="n1", le="0.131072"}', values: 0+100x121}
      - {series: 'kv_disk_sync_duration_seconds_bucket{job="kv", instance="n1", le="+Inf"}', values: 0+100x121}
      - {series: 'kv_write_duration_seconds_bucket{job="kv", instance="n1", le="0.262144"}', values: 0+100x40 4000x80}
      - {series: 'kv_write_duration_seconds_bucket{job="kv", instance="n1", le="0.524288"}', values: 0+100x121}
      - {series: 'kv_write_duration_seconds_bucket{job="kv", instance="n1", le="+Inf"}', values: 0+100x121}
    alert_rule_test:
      - {eval_time: 10m, alertname: KVDiskSlow}
      - {eval_time: 10m, alertname: KVWritesSlow}
      - eval_time: 25m
        alertname: KVDiskSlow
        exp_alerts:
          - exp_labels: {severity: warning, job: kv, instance: n1}
            exp_annotations: {summary: "1 % of the fsyncs of n1 take 130.4ms or more."}
      - eval_time: 25m
        alertname: KVWritesSlow
        exp_alerts:
          - exp_labels: {severity: warning, job: kv, instance: n1}
            exp_annotations: {summary: "1 % of the writes on n1 take 521.7ms or more."}

  - name: all limits come near
    interval: 15s
    input_series:
      - {series: 'kv_data_bytes{job="kv", instance="n1"}', values: 70x40 90x40}
      - {series: 'kv_leases{job="kv", instance="n1"}', values: 70x40 90x40}
      - {series: 'kv_memory_bytes{job="kv", instance="n1"}', values: 70x40 90x40}
      - {series: 'kv_connections{job="kv", instance="n1"}', values: 70x40 90x40}
      - {series: 'kv_quota_bytes{job="kv", instance="n1"}', values: 100x81}
      - {series: 'kv_leases_limit{job="kv", instance="n1"}', values: 100x81}
      - {series: 'kv_memory_limit_bytes{job="kv", instance="n1"}', values: 100x81}
      - {series: 'kv_connections_limit{job="kv", instance="n1"}', values: 100x81}
      - {series: 'kv_disk_free_bytes{job="kv", instance="n1"}', values: 4096x40 1024x40}
      - {series: 'kv_disk_needed_bytes{job="kv", instance="n1"}', values: 2048x81}
    alert_rule_test:
      - {eval_time: 10m, alertname: KVQuotaNearlyReached}
      - {eval_time: 10m, alertname: KVLeasesNearLimit}
      - {eval_time: 10m, alertname: KVMemoryNearLimit}
      - {eval_time: 10m, alertname: KVConnectionsNearLimit}
      - {eval_time: 10m, alertname: KVDiskNearlyFull}
      - eval_time: 20m
        alertname: KVQuotaNearlyReached
        exp_alerts:
          - exp_labels: {severity: warning, job: kv, instance: n1}
            exp_annotations: {summary: "n1 has used 80 % of its quota. At 100 % it refuses writes that add data."}
      - eval_time: 20m
        alertname: KVLeasesNearLimit
        exp_alerts:
          - exp_labels: {severity: warning, job: kv, instance: n1}
            exp_annotations: {summary: "n1 has used 80 % of its leases. At 100 % it refuses new ones, and puts with a time to live."}
      - eval_time: 20m
        alertname: KVMemoryNearLimit
        exp_alerts:
          - exp_labels: {severity: warning, job: kv, instance: n1}
            exp_annotations: {summary: "n1 has used 80 % of its memory limit. Beyond it, the process is slow and may be killed."}
      - eval_time: 20m
        alertname: KVConnectionsNearLimit
        exp_alerts:
          - exp_labels: {severity: warning, job: kv, instance: n1}
            exp_annotations: {summary: "n1 has used 80 % of its connections or file descriptors. At 100 % it refuses new clients."}
      - eval_time: 20m
        alertname: KVDiskNearlyFull
        exp_alerts:
          - exp_labels: {severity: warning, job: kv, instance: n1}
            exp_annotations: {summary: "The disk of n1 has 1kiB free. The member stops when it is full."}

  - name: file descriptors run out, also those of another program
    interval: 15s
    input_series:
      - {series: 'process_open_fds{job="kv", instance="n1"}', values: 60x40}
      - {series: 'process_max_fds{job="kv", instance="n1"}', values: 64x40}
      - {series: 'process_open_fds{job="other"}', values: 60x40}
      - {series: 'process_max_fds{job="other"}', values: 64x40}
    alert_rule_test:
      - eval_time: 6m
        alertname: KVConnectionsNearLimit
        exp_alerts:
          - exp_labels: {severity: warning, job: kv, instance: n1}
            exp_annotations: {summary: "n1 has used 80 % of its connections or file descriptors. At 100 % it refuses new clients."}

  - name: one write is refused, and the member is overloaded
    interval: 15s
    input_series:
      - {series: 'kv_request_failures_total{job="kv", instance="n1", reason="QUOTA"}', values: 0x9 1x60}
      - {series: 'kv_request_failures_total{job="kv", instance="n1", reason="CONFLICT"}', values: 0+99x70}
      - {series: 'kv_request_failures_total{job="kv", instance="n1", reason="OVERLOADED"}', values: 0x9 30+30x60}
    alert_rule_test:
      - {eval_time: 2m, alertname: KVWritesRefused}
      - {eval_time: 2m, alertname: KVOverloaded}
      - eval_time: 3m
        alertname: KVWritesRefused
        exp_alerts:
          - exp_labels: {severity: critical, job: kv, instance: n1, reason: QUOTA}
            exp_annotations: {summary: "n1 has refused writes with the reason QUOTA."}
      - eval_time: 15m
        alertname: KVOverloaded
        exp_alerts:
          - exp_labels: {severity: warning, job: kv, instance: n1, reason: OVERLOADED}
            exp_annotations: {summary: "n1 refuses 2 requests per second, because too many are in flight."}

  - name: a certificate expires in 14 days and 10 minutes
    interval: 15s
    input_series:
      - {series: 'kv_certificate_expiration_timestamp_seconds{job="kv", instance="n1"}', values: 1210200x80}
    alert_rule_test:
      - {eval_time: 10m, alertname: KVCertificateExpiring}
      - eval_time: 20m
        alertname: KVCertificateExpiring
        exp_alerts:
          - exp_labels: {severity: warning, job: kv, instance: n1}
            exp_annotations: {summary: "The certificate of n1, or of one of its CAs, expires in 13d 23h 50m 0s."}

  - name: one of two clusters goes down; its target returns with a restored cluster
    interval: 15s
    input_series:
      - {series: 'up{job="kv", instance="m1"}', values: 1x60}
      - {series: 'kv_raft_has_leader{job="kv", instance="m1"}', values: 1x60}
      - {series: 'kv_member_info{job="kv", instance="m1", cluster="shop", cluster_id="b"}', values: 1x60}
      - {series: 'up{job="kv", instance="n1"}', values: 1x8 0x20 1x30}
      - {series: 'kv_raft_has_leader{job="kv", instance="n1"}', values: 1x8 stale _x20 1x30}
      - {series: 'kv_member_info{job="kv", instance="n1", cluster="billing", cluster_id="a"}', values: 1x8 stale}
      - {series: 'kv_member_info{job="kv", instance="n1", cluster="billing", cluster_id="c"}', values: _x30 1x30}
    alert_rule_test:
      - {eval_time: 2m, alertname: KVClusterDown}
      - eval_time: 5m
        alertname: KVClusterDown
        exp_alerts:
          - exp_labels: {severity: critical, job: kv, cluster: billing, cluster_id: a}
            exp_annotations: {summary: "No member of billing answers and knows a leader. The cluster accepts no writes."}
      - {eval_time: 10m, alertname: KVClusterDown}

  - name: all Pods of one of two clusters with the same name vanish, and return
    interval: 15s
    input_series:
      - {series: 'up{job="kv", instance="shop/kv-0"}', values: 1x80}
      - {series: 'kv_raft_has_leader{job="kv", instance="shop/kv-0"}', values: 1x80}
      - {series: 'kv_member_info{job="kv", instance="shop/kv-0", cluster="kv", cluster_id="b"}', values: 1x80}
      - {series: 'up{job="kv", instance="billing/kv-0"}', values: 1x8 stale _x50 1x20}
      - {series: 'kv_raft_has_leader{job="kv", instance="billing/kv-0"}', values: 1x8 stale _x50 1x20}
      - {series: 'kv_member_info{job="kv", instance="billing/kv-0", cluster="kv", cluster_id="a"}', values: 1x8 stale _x50 1x20}
    alert_rule_test:
      - {eval_time: 2m, alertname: KVClusterDown}
      - eval_time: 4m
        alertname: KVClusterDown
        exp_alerts:
          - exp_labels: {severity: critical, job: kv, cluster: kv, cluster_id: a}
            exp_annotations: {summary: "No member of kv answers and knows a leader. The cluster accepts no writes."}
      - eval_time: 14m
        alertname: KVClusterDown
        exp_alerts:
          - exp_labels: {severity: critical, job: kv, cluster: kv, cluster_id: a}
            exp_annotations: {summary: "No member of kv answers and knows a leader. The cluster accepts no writes."}
      - {eval_time: 16m, alertname: KVClusterDown}

  - name: billing loses all volumes; n1 returns empty, and is restored; n2 never returns; m2 was removed from shop
    interval: 15s
    input_series:
      - {series: 'kv_raft_has_leader{job="kv", instance="m1"}', values: 1x60}
      - {series: 'kv_member_info{job="kv", instance="m1", cluster="shop", cluster_id="b"}', values: 1x60}
      - {series: 'kv_member_info{job="kv", instance="m2", cluster="shop", cluster_id="b"}', values: 1x2 stale}
      - {series: 'up{job="kv", instance="n1"}', values: 1x60}
      - {series: 'kv_raft_has_leader{job="kv", instance="n1"}', values: 1x8 0x20 1x30}
      - {series: 'kv_member_info{job="kv", instance="n1", cluster="billing", cluster_id="a"}', values: 1x8 stale}
      - {series: 'kv_member_info{job="kv", instance="n1", cluster="", cluster_id=""}', values: _x9 1x20 stale}
      - {series: 'kv_member_info{job="kv", instance="n1", cluster="billing", cluster_id="c"}', values: _x30 1x30}
      - {series: 'kv_member_info{job="kv", instance="n2", cluster="billing", cluster_id="a"}', values: 1x8 stale}
    alert_rule_test:
      - {eval_time: 2m, alertname: KVClusterDown}
      - eval_time: 5m
        alertname: KVClusterDown
        exp_alerts:
          - exp_labels: {severity: critical, job: kv, cluster: billing, cluster_id: a}
            exp_annotations: {summary: "No member of billing answers and knows a leader. The cluster accepts no writes."}
      - {eval_time: 10m, alertname: KVClusterDown}

  - name: the leader replaces a member
    interval: 1m
    input_series:
      - {series: 'kv_member_replacements_total{job="kv", instance="n1"}', values: 0x4 1x70}
    alert_rule_test:
      - {eval_time: 4m, alertname: KVMemberReplaced}
      - eval_time: 6m
        alertname: KVMemberReplaced
        exp_alerts:
          - exp_labels: {severity: warning, job: kv, instance: n1}
            exp_annotations: {summary: "n1 has replaced a member that returned without its data. Its log names the member."}
      - {eval_time: 70m, alertname: KVMemberReplaced}

  - name: two members hear a recovered copy, which is then stopped
    interval: 1m
    input_series:
      - {series: 'kv_other_cluster_silence_seconds{job="kv", instance="n2", other_cluster_id="b"}', values: _x3 2x4 stale}
      - {series: 'kv_other_cluster_silence_seconds{job="kv", instance="n3", other_cluster_id="b"}', values: _x3 9x4 stale}
      - {series: 'kv_member_info{job="kv", instance="n2", cluster="billing", cluster_id="a"}', values: 1x12}
      - {series: 'kv_member_info{job="kv", instance="n3", cluster="billing", cluster_id="a"}', values: 1x12}
    alert_rule_test:
      - {eval_time: 2m, alertname: KVSecondCluster}
      - eval_time: 5m
        alertname: KVSecondCluster
        exp_alerts:
          - exp_labels: {severity: warning, job: kv, cluster: billing, cluster_id: a, other_cluster_id: b}
            exp_annotations:
              summary: "A second cluster, b, runs beside billing, and was last heard 2s ago. Both may confirm writes: find out which one the clients use."
      - {eval_time: 10m, alertname: KVSecondCluster}

  - name: the backups of billing stop; m2 has missed the last one of shop; test never had one
    # The last backups were 25 h 50 min before the test begins. To evaluate the rules for a whole day would take a minute.
    interval: 4m
    input_series:
      - {series: 'kv_last_backup_timestamp_seconds{job="kv", instance="n1"}', values: -93000x5}
      - {series: 'kv_last_backup_timestamp_seconds{job="kv", instance="m1"}', values: -93000 0x4}
      - {series: 'kv_last_backup_timestamp_seconds{job="kv", instance="m2"}', values: -93000x5}
      - {series: 'kv_member_info{job="kv", instance="n1", cluster="billing", cluster_id="a"}', values: 1x5}
      - {series: 'kv_member_info{job="kv", instance="m1", cluster="shop", cluster_id="b"}', values: 1x5}
      - {series: 'kv_member_info{job="kv", instance="m2", cluster="shop", cluster_id="b"}', values: 1x5}
      - {series: 'kv_member_info{job="kv", instance="t1", cluster="test", cluster_id="c"}', values: 1x5}
    alert_rule_test:
      - {eval_time: 10m, alertname: KVBackupsStopped}
      - eval_time: 20m
        alertname: KVBackupsStopped
        exp_alerts:
          - exp_labels: {severity: warning, job: kv, cluster: billing, cluster_id: a}
            exp_annotations: {summary: "The last full backup of billing was 1d 2h 10m 0s ago."}
