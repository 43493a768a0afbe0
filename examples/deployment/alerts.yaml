# Alert rules for Prometheus. They assume that the job `locks` scrapes all replicas of one cluster.
# For kv_server, change the prefix little_raft_ to kv_.
groups:
  - name: locks
    rules:
      # This alert also fires when all replicas are down, or when service discovery lists none.
      - alert: NoReplicaReady
        expr: absent(little_raft_ready{job="locks"} == 1)
        for: 1m
        annotations: {summary: "No replica is ready, so the cluster cannot serve requests"}
      - alert: ReplicaDown
        expr: up{job="locks"} == 0
        for: 2m
        annotations: {summary: "This replica is not responding. Before restarting it, check with --admin status whether it is still loading"}
      - alert: ReplicaNotReady
        expr: little_raft_ready{job="locks"} == 0 unless little_raft_contradicted{job="locks"} == 1
        for: 2m
        annotations: {summary: "This replica is not ready to serve requests; see /ready for the reason"}
      - alert: ReplicaContradicted
        expr: little_raft_contradicted{job="locks"} == 1
        annotations: {summary: "This replica is quarantined. Keep its disk, which may have the only copy of acknowledged writes"}
      - alert: MemberNotConnected
        expr: little_raft_member_connected{job="locks"} == 0
        for: 2m
        annotations: {summary: "A member is not connected to this replica, so the cluster has less redundancy"}
      # The term of a single replica would mislead, because a new replica's term jumps from 0 without any election.
      - alert: LeaderKeepsChanging
        expr: changes(max by (job) (little_raft_term{job="locks"})[10m:15s]) > 3
        annotations: {summary: "The term has changed more than three times in ten minutes"}
      - alert: ReplicasDiverged
        expr: little_raft_diverged_members{job="locks"} > 0
        annotations: {summary: "Replicas have diverged: apply is not deterministic, or a state is damaged"}
      - alert: SnapshotsFail
        expr: little_raft_snapshot_failures{job="locks"} > 0
        annotations: {summary: "Snapshots are failing, so the log will grow until commands are refused"}
      - alert: DiskNearlyFull
        expr: >-
          little_raft_disk_free_bytes{job="locks"} - little_raft_disk_wanted_bytes{job="locks"}
          < 0.2 * little_raft_disk_size_bytes{job="locks"}
        for: 5m
        annotations: {summary: "Less than 20% of the disk is free, after allowing for the next snapshot"}
      # A replica deletes its kept log when it needs that room.
      - alert: SnapshotWouldNotFit
        expr: >-
          little_raft_disk_free_bytes{job="locks"} + little_raft_kept_log_bytes{job="locks"}
          < little_raft_disk_transfer_bytes{job="locks"}
        for: 5m
        annotations: {summary: "If this replica fell far behind, it would not have enough disk space to receive the leader's snapshot"}
      - alert: DiskFull
        expr: little_raft_disk_full{job="locks"} == 1
        annotations: {summary: "This replica's disk is full, so it refuses commands until space is freed"}
      - alert: BackupFailed  # kv_server has no metrics of backups.
        expr: increase(little_raft_backup_failures_total{job="locks"}[1h]) > 0
        annotations: {summary: "A backup has failed within the last hour; see the log for the cause"}
      # This rule expects a daily backup on any replica. It looks back, because a restart sets the metric to 0.
      - alert: BackupTooOld
        expr: time() - max by (job) (max_over_time(little_raft_backup_last_success_timestamp_seconds{job="locks"}[2d])) > 26 * 3600
        for: 10m
        annotations: {summary: "No replica has completed a backup for 26 hours"}
      - alert: ClocksDiffer
        expr: abs(little_raft_member_clock_lead_seconds{job="locks"}) > 1
        for: 2m
        annotations: {summary: "The clocks of this replica and that member are more than a second apart"}
      - alert: ReplicaOverloaded  # kv_server does not have this metric.
        expr: rate(little_raft_overload_refusals_total{job="locks"}[2m]) > 0
        for: 5m
        annotations: {summary: "This replica keeps refusing calls, because it receives more than the cluster can handle"}
      - alert: RequestsFail  # Only a NodeService has this metric.
        expr: >-
          sum by (job, instance) (rate(little_raft_http_requests_total{job="locks", status=~"5.."}[2m]))
          > 0.05 * sum by (job, instance) (rate(little_raft_http_requests_total{job="locks"}[2m]))
        for: 5m
        annotations: {summary: "More than 5% of this replica's responses have a 5xx status"}
      - alert: CertificateExpires
        expr: little_raft_certificate_expiry_timestamp_seconds{job="locks"} - time() < 7 * 86400
        annotations: {summary: "This replica's certificate or its CA expires within a week"}
      - alert: ClientCertificateExpires  # Only a NodeService and kv_server have this metric.
        expr: little_raft_client_certificate_expiry_timestamp_seconds{job="locks"} - time() < 7 * 86400
        annotations: {summary: "The certificate presented to clients expires within a week"}
