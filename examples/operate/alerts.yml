# Alert rules for Prometheus. Each member of a cluster is one target of the job "kv".
groups:
  - name: kv
    rules:
      - alert: KVMemberDown
        expr: up{job="kv"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer."
      - alert: KVNoLeader
        expr: kv_raft_has_leader == 0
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
      - alert: KVLeaderChangesOften
        expr: increase(kv_raft_leader_changes_total[15m]) > 4
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} saw {{ $value | humanize }} new leaders in 15 minutes. Check the disks, the network and the load."
      - alert: KVApplyLag
        expr: kv_raft_commit_index - kv_raft_applied_index > 10000
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value }} committed entries to apply."
      - alert: KVDiskStalled
        expr: kv_disk_stalled_seconds > 1
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} hangs. After 5 s the member stops leading and voting."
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
          summary: "The certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}."
