# Prometheus alert rules for kvstore. docs/kvstore/monitoring.md explains the metrics and shows how to load this file.
#
# The rules expect one job for each cluster, with a name that begins with "kvstore". The quorum rules treat every target of
# the job as a voter, so include a witness in the job.
# The latency thresholds assume the default --heartbeat-interval of 100 ms.
groups:
  - name: kvstore-availability
    rules:
      # Service discovery drops a pod that has no address, so the present targets do not tell the size of a cluster.
      - record: job:kvstore_voters:max
        expr: |
          max by (job) (kvstore_voters{job=~"kvstore.*"})
          or max_over_time(count by (job) (up{job=~"kvstore.*"})[1d:1m])

      - alert: KvstoreNoTargets
        expr: absent(up{job=~"kvstore.*"})
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: Prometheus knows no member of any kvstore cluster.
          description: Check that the pods run, and that the name of their job begins with "kvstore".

      - alert: KvstoreMemberMissing
        expr: count by (job) (up{job=~"kvstore.*"}) < job:kvstore_voters:max
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: Only {{ $value }} members of {{ $labels.job }} are targets of Prometheus.
          description: Look for a pod that is Pending or was deleted, and for a member that the job does not list.

      - alert: KvstoreMemberDown
        expr: up{job=~"kvstore.*"} == 0
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: Prometheus cannot scrape the member {{ $labels.instance }}.
          description: Check the host and the member's log. Restart the member, or replace it if its data is lost.

      # The delay leaves time for a reboot or an upgrade of one member.
      - alert: KvstoreQuorumAtRisk
        expr: |
          sum by (job) (up{job=~"kvstore.*"}) == floor(job:kvstore_voters:max / 2) + 1
          and sum by (job) (up{job=~"kvstore.*"}) < job:kvstore_voters:max
        for: 15m
        labels:
          severity: critical
        annotations:
          summary: The cluster {{ $labels.job }} will lose its quorum if one more member fails.
          description: Only {{ $value }} members are up. Restart or replace the failed members before you stop any other.

      - alert: KvstoreQuorumLost
        expr: job:kvstore_voters:max unless sum by (job) (up{job=~"kvstore.*"}) > job:kvstore_voters:max / 2
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: Half or more of the members of {{ $labels.job }} are down.
          description: The cluster cannot write without a quorum. Restart the members, or see the runbook for a loss of quorum.

      # Only the leader reports this. The maximum keeps the alert active when the leader changes.
      - alert: KvstoreReliesOnWitness
        expr: max by (job) (kvstore_relies_on_witness{job=~"kvstore.*"}) == 1
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: New writes to {{ $labels.job }} may be stored in one site only.
          description: The leader commits with the witness, because too few data members keep up. Bring the other site back or replace its members, and do not stop the running ones.

      - alert: KvstoreMembersDiffer
        expr: max by (job) (kvstore_differing_peers{job=~"kvstore.*"}) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: Members of {{ $labels.job }} have different histories.
          description: Machines were restored, or started without their volumes, and both sides may take writes. Keep all data directories, and choose a history.

      - alert: KvstoreMemberHasVerdict
        expr: kvstore_has_verdict{job=~"kvstore.*"} == 1
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: Member {{ $labels.instance }} neither serves nor votes.
          description: The member waits until the others accept its data directory. Its log event verdict_stands has the reason.

      - alert: KvstoreNoLeader
        expr: etcd_server_has_leader{job=~"kvstore.*"} == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The member {{ $labels.instance }} knows no leader.
          description: It cannot serve writes or linearizable reads. Either it is cut off, or the cluster has lost its quorum.

      - alert: KvstoreFrequentLeaderChanges
        expr: max by (job) (increase(etcd_server_leader_changes_seen_total{job=~"kvstore.*"}[15m])) > 4
        labels:
          severity: warning
        annotations:
          summary: The leader of {{ $labels.job }} changed {{ $value | printf "%.0f" }} times in 15 minutes.
          description: Check the disk latency, the network and the CPU load. If they are normal, raise --election-timeout.

      # The counters change only while something requests /health.
      - alert: KvstoreHealthCheckFailing
        expr: |
          rate(etcd_server_health_failures{job=~"kvstore.*"}[3m]) > 0
          and rate(etcd_server_health_success{job=~"kvstore.*"}[3m]) == 0
        for: 3m
        labels:
          severity: critical
        annotations:
          summary: Every request to /health fails on {{ $labels.instance }}.
          description: The response of /health gives the reason. Also run "etcdctl alarm list" and check the free disk space.

  - name: kvstore-network
    rules:
      - alert: KvstorePeerUnreachable
        expr: etcd_network_active_peers{job=~"kvstore.*"} == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The member {{ $labels.instance }} is not connected to its peer {{ $labels.Remote }}.
          description: If the peer is running, check its peer URL, the firewall and the TLS certificates.

      - alert: KvstoreSlowPeerNetwork
        expr: histogram_quantile(0.99, rate(etcd_network_peer_round_trip_time_seconds_bucket{job=~"kvstore.*"}[5m])) > 0.1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Round trips from {{ $labels.instance }} to its peer {{ $labels.To }} are slow.
          description: The 99th percentile is {{ $value | humanizeDuration }}. Slow round trips delay writes and can cause elections.

      - alert: KvstoreSnapshotTransfersFailing
        expr: increase(etcd_network_snapshot_send_failures{job=~"kvstore.*"}[30m]) > 2
        labels:
          severity: warning
        annotations:
          summary: The member {{ $labels.instance }} repeatedly fails to send a snapshot to its peer {{ $labels.To }}.
          description: The peer cannot catch up without the snapshot. Check the network and the peer's disk space.

  - name: kvstore-storage
    rules:
      - alert: KvstoreSlowFsync
        expr: histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket{job=~"kvstore.*"}[5m])) > 0.1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Syncing the Raft log to disk is slow on {{ $labels.instance }}.
          description: The 99th percentile is {{ $value | humanizeDuration }}. Use an SSD, or give the log its own device with --wal-dir.

      - alert: KvstoreApplyBacklog
        expr: |
          etcd_server_proposals_committed_total{job=~"kvstore.*"}
          - etcd_server_proposals_applied_total{job=~"kvstore.*"} > 5000
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The member {{ $labels.instance }} has not applied {{ $value }} committed entries.
          description: Its store cannot keep up with the log. Check the disk and the CPU load, and look for very large requests.

      - alert: KvstoreQuotaFillingUp
        expr: |
          etcd_mvcc_db_total_size_in_use_in_bytes{job=~"kvstore.*"}
          / etcd_server_quota_backend_bytes{job=~"kvstore.*"} > 0.8
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The store of {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its quota.
          description: Compact the history, delete keys, or raise --quota-backend-bytes.

      - alert: KvstoreQuotaAlmostExhausted
        expr: |
          etcd_mvcc_db_total_size_in_use_in_bytes{job=~"kvstore.*"}
          / etcd_server_quota_backend_bytes{job=~"kvstore.*"} > 0.95
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The store of {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its quota.
          description: At the quota the cluster refuses all puts. Compact the history, delete keys, or raise --quota-backend-bytes.

  - name: kvstore-clients
    rules:
      - alert: KvstoreProposalsFailing
        expr: rate(etcd_server_proposals_failed_total{job=~"kvstore.*"}[5m]) > 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: On {{ $labels.instance }}, {{ $value | printf "%.1f" }} proposals fail per second.
          description: Look for leader changes, a full disk or overload.

      - alert: KvstoreAlarmRaised
        expr: etcd_debugging_server_alarms{job=~"kvstore.*"} > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The member {{ $labels.instance }} has the alarm {{ $labels.alarm_type }}.
          description: Its log names the cause, and docs/kvstore/troubleshooting.md has the remedy.

      # A snapshot from the leader needs twice the size of the store.
      - alert: KvstoreDiskSpaceLow
        expr: |
          kvstore_disk_free_bytes{job=~"kvstore.*"} < 256 * 1024 * 1024
          or kvstore_disk_free_bytes{job=~"kvstore.*", directory="data"}
            < ignoring (directory) group_left 2 * etcd_mvcc_db_total_size_in_use_in_bytes{job=~"kvstore.*"}
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The {{ $labels.directory }} disk of {{ $labels.instance }} has {{ $value | humanize1024 }}B left.
          description: The member could not catch up from a snapshot, or will soon refuse puts. Compact, or enlarge the disk.

      - alert: KvstoreInodesLow
        expr: kvstore_disk_free_inodes{job=~"kvstore.*"} < 1000
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The {{ $labels.directory }} disk of {{ $labels.instance }} has {{ $value }} inodes left.
          description: Without inodes the member refuses puts. Remove files of other programs, or enlarge the file system.

      - alert: KvstoreRequestsFailing
        expr: |
          sum by (job, instance) (rate(grpc_server_handled_total{job=~"kvstore.*", grpc_type="unary",
            grpc_code=~"Unavailable|DeadlineExceeded|ResourceExhausted|Internal|DataLoss"}[5m]))
          / sum by (job, instance) (rate(grpc_server_handled_total{job=~"kvstore.*", grpc_type="unary"}[5m])) > 0.05
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: On {{ $labels.instance }}, {{ $value | humanizePercentage }} of the requests fail with a server-side error.
          description: The labels grpc_code and grpc_method of grpc_server_handled_total show which requests fail.

      # With a small limit, clients can use only three quarters of the descriptors, so the threshold is below that.
      - alert: KvstoreFileDescriptorsLow
        expr: process_open_fds{job=~"kvstore.*"} / process_max_fds{job=~"kvstore.*"} > 0.7
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The member {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its file descriptors.
          description: New clients wait when none are left. Raise LimitNOFILE, or find the client that leaks connections.

      - alert: KvstoreCertificateExpiresSoon
        expr: kvstore_certificate_expiry_timestamp_seconds{job=~"kvstore.*"} - time() < 14 * 86400
        labels:
          severity: warning
        annotations:
          summary: The {{ $labels.role }} certificate of the {{ $labels.port }} port on {{ $labels.instance }} needs renewal.
          description: It expires within 14 days or has expired. Overwrite its files, and the member reloads them without a restart.

  # These rules watch the CronJob of container/backups.yaml, and need kube-state-metrics.
  - name: kvstore-backups
    rules:
      # Kubernetes keeps a failed job, so only a later success can end the alert.
      - alert: KvstoreBackupFailed
        expr: |
          kube_job_failed{job_name=~"kvstore-backup-.*", condition="true"} == 1
          unless on (namespace, job_name) kube_job_created < on (namespace) group_left
            max by (namespace) (kube_cronjob_status_last_successful_time{cronjob="kvstore-backup"})
        labels:
          severity: warning
        annotations:
          summary: The backup job {{ $labels.job_name }} in {{ $labels.namespace }} has failed.
          description: Read the job's log, and check the free space of the volume kvstore-backups.

      # The StatefulSet's age stands in if the CronJob has never succeeded, or does not exist.
      - alert: KvstoreBackupOverdue
        expr: |
          time() - (
            max by (namespace) (kube_cronjob_status_last_successful_time{cronjob="kvstore-backup"})
            or max by (namespace) (kube_statefulset_created{statefulset="kvstore"})
          ) > 26 * 3600
        labels:
          severity: critical
        annotations:
          summary: The cluster in {{ $labels.namespace }} has had no backup for {{ $value | humanizeDuration }}.
          description: Check that the CronJob kvstore-backup exists and is not suspended, and that its pods can start.
