# Alert rules for Prometheus. Each member is one target of the job "kv", which may have several clusters.
# A rule that compares members gets their cluster from kv_member_info.
# `make alerts` tests them with alerts_test.yml.
groups:
  - name: kv
    rules:
      - alert: KVMemberDown
        expr: up{job="kv"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer."
      - alert: KVClusterDown
        # The rule remembers a cluster for a day, in two ways. A target that is down belongs to the cluster that it had
        # last. And a cluster counts even if its targets have vanished, as Pods do, unless one of them has returned with a
        # new cluster of the same name, as after a restore or a recovery. The last line needs no memory.
        expr: |
          (
            group by (job, cluster, cluster_id) (
              kv_member_info{cluster_id!=""}
              or topk by (job, instance) (1, max_over_time(timestamp(kv_member_info{cluster_id!=""})[1d:1m])) and on (job, instance) up == 0
              or (
                last_over_time(kv_member_info{cluster_id!=""}[1d])
                unless on (job, cluster_id) (
                  last_over_time(kv_member_info[1d])
                  and on (job, instance, cluster) kv_member_info{cluster_id!=""}
                  unless on (job, instance, cluster_id) kv_member_info
                )
              )
            )
            unless group by (job, cluster, cluster_id) (kv_member_info and on (job, instance) kv_raft_has_leader == 1)
          )
          or on () absent(kv_raft_has_leader{job="kv"} == 1)
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "No member {{ with $labels.cluster }}of {{ . }} {{ end }}answers and knows a leader. The cluster accepts no writes."
      - alert: KVNoLeader
        expr: kv_raft_has_leader == 0 unless on (job, instance) kv_raft_is_learner == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} knows no leader, and can neither write nor read."
      - alert: KVVoterUnreachable
        expr: kv_raft_reachable_voters < kv_raft_voters
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} voters answer the leader {{ $labels.instance }}. The cluster needs a majority."
      - alert: KVLearnerUnreachable
        expr: kv_raft_learners - kv_raft_reachable_learners > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Learners that do not answer the leader {{ $labels.instance }}: {{ $value }}. No write waits for them."
      - alert: KVMemberReplaced
        expr: increase(kv_member_replacements_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has replaced a member that returned without its data. Its log names the member."
      - alert: KVLeaderChangesOften
        expr: increase(kv_raft_leader_changes_total[15m]) > 4
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} saw {{ $value | humanize }} new leaders in 15 minutes. Check the disks, the network and the load."
      - alert: KVApplyLag
        # A follower's own commit index ends with its log, so it is compared with the others. They are scraped at other
        # moments, which under load are thousands of entries apart: it must only have what they had a minute ago.
        expr: |
          max by (job, cluster, cluster_id) (
            kv_raft_applied_index offset 1m * on (job, instance) group_left (cluster, cluster_id) kv_member_info offset 1m
          )
          - on (job, cluster, cluster_id) group_right ()
          (kv_raft_applied_index * on (job, instance) group_left (cluster, cluster_id) kv_member_info) > 0
          and on (job, instance) kv_raft_voters > 0
          or on (job, instance) kv_raft_commit_index - kv_raft_applied_index > 10000
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} lacks {{ $value }} committed entries or more."
      - alert: KVDiskStalled
        # The counter has the stalls between two scrapes, and the gauge one that has ended the process since.
        expr: increase(kv_disk_stalls_total[5m]) > 0 or max_over_time(kv_disk_stalled_seconds[5m]) > 1
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} hangs, or did in the last 5 minutes. After 5 s the member stops leading and voting."
      - alert: KVDiskNearlyFull
        expr: kv_disk_free_bytes < kv_disk_needed_bytes
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} has {{ $value | humanize1024 }}B free. The member stops when it is full."
      - alert: KVDiskSlow
        expr: histogram_quantile(0.99, rate(kv_disk_sync_duration_seconds_bucket[5m])) > 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "1 % of the fsyncs of {{ $labels.instance }} take {{ $value | humanizeDuration }} or more."
      - alert: KVWritesSlow
        expr: histogram_quantile(0.99, rate(kv_write_duration_seconds_bucket[5m])) > 0.5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "1 % of the writes on {{ $labels.instance }} take {{ $value | humanizeDuration }} or more."
      - alert: KVQuotaNearlyReached
        expr: kv_data_bytes > 0.8 * kv_quota_bytes
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has used 80 % of its quota. At 100 % it refuses writes that add data."
      - alert: KVLeasesNearLimit
        expr: kv_leases > 0.8 * kv_leases_limit
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has used 80 % of its leases. At 100 % it refuses new ones, and puts with a time to live."
      - alert: KVWritesRefused
        expr: increase(kv_request_failures_total{reason=~"QUOTA|TOO_MANY_LEASES"}[5m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has refused writes with the reason {{ $labels.reason }}."
      - alert: KVMemoryNearLimit
        expr: kv_memory_bytes > 0.8 * kv_memory_limit_bytes
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has used 80 % of its memory limit. Beyond it, the process is slow and may be killed."
      - alert: KVConnectionsNearLimit
        expr: kv_connections > 0.8 * kv_connections_limit or process_open_fds{job="kv"} > 0.8 * process_max_fds
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has used 80 % of its connections or file descriptors. At 100 % it refuses new clients."
      - alert: KVOverloaded
        expr: rate(kv_request_failures_total{reason="OVERLOADED"}[5m]) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refuses {{ $value | humanize }} requests per second, because too many are in flight."
      - alert: KVCertificateExpiring
        expr: kv_certificate_expiration_timestamp_seconds - time() < 14 * 86400
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The certificate of {{ $labels.instance }}, or of one of its CAs, expires in {{ $value | humanizeDuration }}."
      - alert: KVSecondCluster
        # The metric exists only while the other cluster keeps calling.
        expr: |
          min by (job, cluster, cluster_id, other_cluster_id) (
            kv_other_cluster_silence_seconds * on (job, instance) group_left (cluster, cluster_id) kv_member_info
          )
        labels: {severity: warning}
        annotations:
          summary: "A second cluster, {{ $labels.other_cluster_id }}, runs beside {{ $labels.cluster }}, and was last heard {{ $value | humanizeDuration }} ago. Both may confirm writes: find out which one the clients use."
      - alert: KVBackupsStopped
        # A member that was down or has joined since lacks the last backup. A cluster that never had one has no such metric.
        expr: |
          time() - max by (job, cluster, cluster_id) (
            kv_last_backup_timestamp_seconds * on (job, instance) group_left (cluster, cluster_id) kv_member_info
          ) > 26 * 3600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The last full backup of {{ $labels.cluster }} was {{ $value | humanizeDuration }} ago."
