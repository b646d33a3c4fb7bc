# Unit tests of the alert rules, for `promtool test rules`. Each test has a faulty member or cluster, for which the alert
# must fire, and a healthy one close to the threshold, for which it must not. Series have one sample per minute.
rule_files:
  - ../../../examples/kvstore/deploy/alerts.yml
evaluation_interval: 1m
tests:
  - name: A member is down, but a short restart and other jobs are ignored
    interval: 1m
    input_series:
      - {series: 'up{job="kvstore", instance="bad"}', values: 0x10}
      - {series: 'up{job="kvstore", instance="good"}', values: 1 1 0 0 1x6}
      - {series: 'up{job="node", instance="other"}', values: 0x10}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="KvstoreMemberDown", alertstate="firing"})
        eval_time: 2m
        exp_samples: []
      - expr: count by (instance) (ALERTS{alertname="KvstoreMemberDown", alertstate="firing"})
        eval_time: 3m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - name: Members differ or have a verdict, but a verdict that is lifted soon is ignored
    interval: 1m
    input_series:
      - {series: 'kvstore_differing_peers{job="kvstore-bad", instance="a"}', values: 2x5}
      - {series: 'kvstore_differing_peers{job="kvstore-good", instance="a"}', values: 0 0 0 1 0}
      - {series: 'kvstore_has_verdict{job="kvstore-bad", instance="a"}', values: 1x5}
      - {series: 'kvstore_has_verdict{job="kvstore-good", instance="a"}', values: 0 1 1 1 0}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="KvstoreMembersDiffer", alertstate="firing"})
        eval_time: 3m
        exp_samples: [{labels: '{job="kvstore-bad"}', value: 1}]
      - expr: count by (job) (ALERTS{alertname="KvstoreMemberHasVerdict", alertstate="firing"})
        eval_time: 3m
        exp_samples: [{labels: '{job="kvstore-bad"}', value: 1}]

  - name: The quorum is at risk when a member is down and no spare one is left
    interval: 1m
    input_series:
      - {series: 'up{job="kvstore-2-of-3", instance="a"}', values: 1x20}
      - {series: 'up{job="kvstore-2-of-3", instance="b"}', values: 1x20}
      - {series: 'up{job="kvstore-2-of-3", instance="c"}', values: 0x20}
      - {series: 'up{job="kvstore-4-of-5", instance="a"}', values: 1x20}
      - {series: 'up{job="kvstore-4-of-5", instance="b"}', values: 1x20}
      - {series: 'up{job="kvstore-4-of-5", instance="c"}', values: 1x20}
      - {series: 'up{job="kvstore-4-of-5", instance="d"}', values: 1x20}
      - {series: 'up{job="kvstore-4-of-5", instance="e"}', values: 0x20}
      - {series: 'up{job="kvstore-1-of-3", instance="a"}', values: 1x20}
      - {series: 'up{job="kvstore-1-of-3", instance="b"}', values: 0x20}
      - {series: 'up{job="kvstore-1-of-3", instance="c"}', values: 0x20}
      - {series: 'up{job="kvstore-1-of-1", instance="a"}', values: 1x20}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="KvstoreQuorumAtRisk", alertstate="firing"})
        eval_time: 14m
        exp_samples: []
      - expr: count by (job) (ALERTS{alertname="KvstoreQuorumAtRisk", alertstate="firing"})
        eval_time: 15m
        exp_samples: [{labels: '{job="kvstore-2-of-3"}', value: 1}]

  - name: The quorum is lost when half of the members are down
    interval: 1m
    input_series:
      - {series: 'up{job="kvstore-2-of-4", instance="a"}', values: 1x20}
      - {series: 'up{job="kvstore-2-of-4", instance="b"}', values: 1x20}
      - {series: 'up{job="kvstore-2-of-4", instance="c"}', values: 0x20}
      - {series: 'up{job="kvstore-2-of-4", instance="d"}', values: 0x20}
      - {series: 'up{job="kvstore-2-of-3", instance="a"}', values: 1x20}
      - {series: 'up{job="kvstore-2-of-3", instance="b"}', values: 1x20}
      - {series: 'up{job="kvstore-2-of-3", instance="c"}', values: 0x20}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="KvstoreQuorumLost", alertstate="firing"})
        eval_time: 0m
        exp_samples: []
      - expr: count by (job) (ALERTS{alertname="KvstoreQuorumLost", alertstate="firing"})
        eval_time: 1m
        exp_samples: [{labels: '{job="kvstore-2-of-4"}', value: 1}]

  - name: A member has no leader for longer than an election
    interval: 1m
    input_series:
      - {series: 'etcd_server_has_leader{job="kvstore", instance="bad"}', values: 0x5}
      - {series: 'etcd_server_has_leader{job="kvstore", instance="good"}', values: 1 0 1x3}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="KvstoreNoLeader", alertstate="firing"})
        eval_time: 0m
        exp_samples: []
      - expr: count by (instance) (ALERTS{alertname="KvstoreNoLeader", alertstate="firing"})
        eval_time: 1m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - name: The leader changes more often than in a rolling restart
    interval: 1m
    input_series:
      - {series: 'etcd_server_leader_changes_seen_total{job="kvstore-bad", instance="a"}', values: 1x15 2+1x5}
      - {series: 'etcd_server_leader_changes_seen_total{job="kvstore-good", instance="a"}', values: 1x15 2 3 4x3}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="KvstoreFrequentLeaderChanges", alertstate="firing"})
        eval_time: 15m
        exp_samples: []
      - expr: count by (job) (ALERTS{alertname="KvstoreFrequentLeaderChanges", alertstate="firing"})
        eval_time: 21m
        exp_samples: [{labels: '{job="kvstore-bad"}', value: 1}]

  - name: All health checks fail, not just some
    interval: 1m
    input_series:
      - {series: 'etcd_server_health_failures{job="kvstore", instance="bad"}', values: 0+6x10}
      - {series: 'etcd_server_health_failures{job="kvstore", instance="good"}', values: 0+1x10}
      - {series: 'etcd_server_health_success{job="kvstore", instance="bad"}', values: 9x10}
      - {series: 'etcd_server_health_success{job="kvstore", instance="good"}', values: 0+5x10}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="KvstoreHealthCheckFailing", alertstate="firing"})
        eval_time: 3m
        exp_samples: []
      - expr: count by (instance) (ALERTS{alertname="KvstoreHealthCheckFailing", alertstate="firing"})
        eval_time: 4m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - name: A peer stays disconnected
    interval: 1m
    input_series:
      - {series: 'etcd_network_active_peers{job="kvstore", instance="bad", Remote="ab"}', values: 0x10}
      - {series: 'etcd_network_active_peers{job="kvstore", instance="good", Remote="ab"}', values: 1 1 0x3 1x4}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="KvstorePeerUnreachable", alertstate="firing"})
        eval_time: 4m
        exp_samples: []
      - expr: count by (instance) (ALERTS{alertname="KvstorePeerUnreachable", alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - name: A tenth of the round trips is slow
    interval: 1m
    input_series:
      - {series: 'etcd_network_peer_round_trip_time_seconds_bucket{job="kvstore", instance="bad", To="ab", le="0.0512"}', values: 0+90x20}
      - {series: 'etcd_network_peer_round_trip_time_seconds_bucket{job="kvstore", instance="good", To="ab", le="0.0512"}', values: 0+100x20}
      - {series: 'etcd_network_peer_round_trip_time_seconds_bucket{job="kvstore", instance="bad", To="ab", le="0.2048"}', values: 0+100x20}
      - {series: 'etcd_network_peer_round_trip_time_seconds_bucket{job="kvstore", instance="good", To="ab", le="0.2048"}', values: 0+100x20}
      - {series: 'etcd_network_peer_round_trip_time_seconds_bucket{job="kvstore", instance="bad", To="ab", le="+Inf"}', values: 0+100x20}
      - {series: 'etcd_network_peer_round_trip_time_seconds_bucket{job="kvstore", instance="good", To="ab", le="+Inf"}', values: 0+100x20}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="KvstoreSlowPeerNetwork", alertstate="firing"})
        eval_time: 10m
        exp_samples: []
      - expr: count by (instance) (ALERTS{alertname="KvstoreSlowPeerNetwork", alertstate="firing"})
        eval_time: 12m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - name: Snapshot transfers fail repeatedly
    interval: 1m
    input_series:
      - {series: 'etcd_network_snapshot_send_failures{job="kvstore", instance="bad", To="ab"}', values: 0x30 1 2 3}
      - {series: 'etcd_network_snapshot_send_failures{job="kvstore", instance="good", To="ab"}', values: 0x30 1 1 1}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="KvstoreSnapshotTransfersFailing", alertstate="firing"})
        eval_time: 30m
        exp_samples: []
      - expr: count by (instance) (ALERTS{alertname="KvstoreSnapshotTransfersFailing", alertstate="firing"})
        eval_time: 33m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - name: A tenth of the syncs is slow
    interval: 1m
    input_series:
      - {series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="kvstore", instance="bad", le="0.064"}', values: 0+90x20}
      - {series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="kvstore", instance="good", le="0.064"}', values: 0+100x20}
      - {series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="kvstore", instance="bad", le="0.256"}', values: 0+100x20}
      - {series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="kvstore", instance="good", le="0.256"}', values: 0+100x20}
      - {series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="kvstore", instance="bad", le="+Inf"}', values: 0+100x20}
      - {series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="kvstore", instance="good", le="+Inf"}', values: 0+100x20}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="KvstoreSlowFsync", alertstate="firing"})
        eval_time: 10m
        exp_samples: []
      - expr: count by (instance) (ALERTS{alertname="KvstoreSlowFsync", alertstate="firing"})
        eval_time: 12m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - name: The applied index stays far behind the commit index
    interval: 1m
    input_series:
      - {series: 'etcd_server_proposals_committed_total{job="kvstore", instance="bad"}', values: 6000+100x10}
      - {series: 'etcd_server_proposals_committed_total{job="kvstore", instance="good"}', values: 6000+100x10}
      - {series: 'etcd_server_proposals_applied_total{job="kvstore", instance="bad"}', values: 0+100x10}
      - {series: 'etcd_server_proposals_applied_total{job="kvstore", instance="good"}', values: 2000+100x10}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="KvstoreApplyBacklog", alertstate="firing"})
        eval_time: 4m
        exp_samples: []
      - expr: count by (instance) (ALERTS{alertname="KvstoreApplyBacklog", alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - name: The store passes four fifths of its quota
    interval: 1m
    input_series:
      - {series: 'etcd_mvcc_db_total_size_in_use_in_bytes{job="kvstore", instance="bad"}', values: 81x15}
      - {series: 'etcd_mvcc_db_total_size_in_use_in_bytes{job="kvstore", instance="good"}', values: 79x15}
      - {series: 'etcd_server_quota_backend_bytes{job="kvstore", instance="bad"}', values: 100x15}
      - {series: 'etcd_server_quota_backend_bytes{job="kvstore", instance="good"}', values: 100x15}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="KvstoreQuotaFillingUp", alertstate="firing"})
        eval_time: 9m
        exp_samples: []
      - expr: count by (instance) (ALERTS{alertname="KvstoreQuotaFillingUp", alertstate="firing"})
        eval_time: 10m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - name: The store is about to reach its quota
    interval: 1m
    input_series:
      - {series: 'etcd_mvcc_db_total_size_in_use_in_bytes{job="kvstore", instance="bad"}', values: 96x15}
      - {series: 'etcd_mvcc_db_total_size_in_use_in_bytes{job="kvstore", instance="good"}', values: 94x15}
      - {series: 'etcd_server_quota_backend_bytes{job="kvstore", instance="bad"}', values: 100x15}
      - {series: 'etcd_server_quota_backend_bytes{job="kvstore", instance="good"}', values: 100x15}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="KvstoreQuotaAlmostExhausted", alertstate="firing"})
        eval_time: 0m
        exp_samples: []
      - expr: count by (instance) (ALERTS{alertname="KvstoreQuotaAlmostExhausted", alertstate="firing"})
        eval_time: 1m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - name: Proposals fail steadily
    interval: 1m
    input_series:
      - {series: 'etcd_server_proposals_failed_total{job="kvstore", instance="bad"}', values: 0+120x20}
      - {series: 'etcd_server_proposals_failed_total{job="kvstore", instance="good"}', values: 0+50x20}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="KvstoreProposalsFailing", alertstate="firing"})
        eval_time: 10m
        exp_samples: []
      - expr: count by (instance) (ALERTS{alertname="KvstoreProposalsFailing", alertstate="firing"})
        eval_time: 15m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - name: Requests fail on the server's side, and the clients' own mistakes are ignored
    interval: 1m
    input_series:
      - {series: 'grpc_server_handled_total{job="kvstore", instance="bad", grpc_type="unary", grpc_code="OK"}', values: 0+90x20}
      - {series: 'grpc_server_handled_total{job="kvstore", instance="good", grpc_type="unary", grpc_code="OK"}', values: 0+60x20}
      - {series: 'grpc_server_handled_total{job="kvstore", instance="bad", grpc_type="unary", grpc_code="Unavailable"}', values: 0+10x20}
      - {series: 'grpc_server_handled_total{job="kvstore", instance="good", grpc_type="unary", grpc_code="Unavailable"}', values: 0+4x20}
      - {series: 'grpc_server_handled_total{job="kvstore", instance="good", grpc_type="unary", grpc_code="NotFound"}', values: 0+36x20}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="KvstoreRequestsFailing", alertstate="firing"})
        eval_time: 10m
        exp_samples: []
      - expr: count by (instance) (ALERTS{alertname="KvstoreRequestsFailing", alertstate="firing"})
        eval_time: 12m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - name: File descriptors run low
    interval: 1m
    input_series:
      - {series: 'process_open_fds{job="kvstore", instance="bad"}', values: 710x15}
      - {series: 'process_open_fds{job="kvstore", instance="good"}', values: 690x15}
      - {series: 'process_max_fds{job="kvstore", instance="bad"}', values: 1000x15}
      - {series: 'process_max_fds{job="kvstore", instance="good"}', values: 1000x15}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="KvstoreFileDescriptorsLow", alertstate="firing"})
        eval_time: 9m
        exp_samples: []
      - expr: count by (instance) (ALERTS{alertname="KvstoreFileDescriptorsLow", alertstate="firing"})
        eval_time: 10m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - name: A certificate enters its last 14 days (1209600 seconds)
    interval: 1m
    input_series:
      - {series: 'kvstore_certificate_expiry_timestamp_seconds{job="kvstore", instance="bad", port="peer", role="server"}', values: 1209700x5}
      - {series: 'kvstore_certificate_expiry_timestamp_seconds{job="kvstore", instance="good", port="peer", role="server"}', values: 1300000x5}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="KvstoreCertificateExpiresSoon", alertstate="firing"})
        eval_time: 1m
        exp_samples: []
      - expr: count by (instance) (ALERTS{alertname="KvstoreCertificateExpiresSoon", alertstate="firing"})
        eval_time: 2m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - name: The leader relies on a witness, also across a leader change, but a short restart is ignored
    interval: 1m
    input_series:
      - {series: 'kvstore_relies_on_witness{job="kvstore-bad", instance="a"}', values: 1 1 0x5}
      - {series: 'kvstore_relies_on_witness{job="kvstore-bad", instance="b"}', values: 0 0 1x5}
      - {series: 'kvstore_relies_on_witness{job="kvstore-good", instance="a"}', values: 0 1 1 1 0x3}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="KvstoreReliesOnWitness", alertstate="firing"})
        eval_time: 2m
        exp_samples: []
      - expr: count by (job) (ALERTS{alertname="KvstoreReliesOnWitness", alertstate="firing"})
        eval_time: 3m
        exp_samples: [{labels: '{job="kvstore-bad"}', value: 1}]

  - name: A healthy witness raises no alert, although it lacks the series of the store and of requests
    interval: 1m
    input_series:
      - {series: 'up{job="kvstore", instance="a"}', values: 1x20}
      - {series: 'up{job="kvstore", instance="b"}', values: 1x20}
      - {series: 'up{job="kvstore", instance="witness"}', values: 1x20}
      - {series: 'etcd_mvcc_db_total_size_in_use_in_bytes{job="kvstore", instance="a"}', values: 10x20}
      - {series: 'etcd_server_quota_backend_bytes{job="kvstore", instance="a"}', values: 100x20}
      - {series: 'kvstore_is_witness{job="kvstore", instance="witness"}', values: 1x20}
      - {series: 'kvstore_relies_on_witness{job="kvstore", instance="witness"}', values: 0x20}
      - {series: 'etcd_server_has_leader{job="kvstore", instance="witness"}', values: 1x20}
      - {series: 'etcd_server_proposals_committed_total{job="kvstore", instance="witness"}', values: 0+9000x20}
      - {series: 'etcd_server_proposals_applied_total{job="kvstore", instance="witness"}', values: 0+9000x20}
    promql_expr_test:
      - expr: ALERTS
        eval_time: 20m
        exp_samples: []

  - name: A disk is low if it is nearly full, or if a snapshot would not fit
    interval: 1m
    input_series:
      - {series: 'kvstore_disk_free_bytes{job="kvstore", instance="a", directory="data"}', values: 3000000000x20}
      - {series: 'kvstore_disk_free_bytes{job="kvstore", instance="a", directory="wal"}', values: 500000000x20}
      - {series: 'etcd_mvcc_db_total_size_in_use_in_bytes{job="kvstore", instance="a"}', values: 1000000000x20}
      - {series: 'kvstore_disk_free_bytes{job="kvstore-bad", instance="b", directory="data"}', values: 1500000000x20}
      - {series: 'kvstore_disk_free_bytes{job="kvstore-bad", instance="b", directory="wal"}', values: 100000000x20}
      - {series: 'etcd_mvcc_db_total_size_in_use_in_bytes{job="kvstore-bad", instance="b"}', values: 1000000000x20}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="KvstoreDiskSpaceLow", alertstate="firing"})
        eval_time: 6m
        exp_samples: [{labels: '{job="kvstore-bad"}', value: 2}]

  - name: An alarm raises an alert
    interval: 1m
    input_series:
      - {series: 'etcd_debugging_server_alarms{job="kvstore", instance="a", alarm_type="CORRUPT"}', values: 0x20}
      - {series: 'etcd_debugging_server_alarms{job="kvstore-bad", instance="b", alarm_type="CORRUPT"}', values: 1x20}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="KvstoreAlarmRaised", alertstate="firing"})
        eval_time: 2m
        exp_samples: [{labels: '{job="kvstore-bad"}', value: 1}]

  - name: Pods that vanish count as down, unless their members were removed
    interval: 1m
    input_series:
      - {series: 'up{job="kvstore-one-gone", instance="a"}', values: 1x30}
      - {series: 'up{job="kvstore-one-gone", instance="b"}', values: 1x30}
      - {series: 'kvstore_voters{job="kvstore-one-gone", instance="a"}', values: 3x30}
      - {series: 'up{job="kvstore-all-gone", instance="a"}', values: 1x5 stale}
      - {series: 'up{job="kvstore-shrunk", instance="a"}', values: 1x30}
      - {series: 'up{job="kvstore-shrunk", instance="b"}', values: 1x5 stale}
      - {series: 'kvstore_voters{job="kvstore-shrunk", instance="a"}', values: 2x5 1x24}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="KvstoreMemberMissing", job="kvstore-one-gone"}', value: 1}
          - {labels: '{alertname="KvstoreQuorumAtRisk", job="kvstore-one-gone"}', value: 1}
          - {labels: '{alertname="KvstoreQuorumLost", job="kvstore-all-gone"}', value: 1}
      - expr: count(ALERTS{alertname="KvstoreNoTargets", alertstate="firing"})
        eval_time: 45m
        exp_samples: [{labels: '{}', value: 1}]

  - name: Few inodes are left
    interval: 1m
    input_series:
      - {series: 'kvstore_disk_free_inodes{job="kvstore", instance="bad"}', values: 999x5}
      - {series: 'kvstore_disk_free_inodes{job="kvstore", instance="good"}', values: 1000x5}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="KvstoreInodesLow", alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{instance="bad"}', value: 1}]

  - name: A backup has failed since the last success, or none has succeeded for more than a day
    interval: 1m
    input_series:
      - {series: 'kube_job_failed{namespace="bad", job_name="kvstore-backup-1", condition="true"}', values: 1x1}
      - {series: 'kube_job_created{namespace="bad", job_name="kvstore-backup-1"}', values: -7000x1}
      - {series: 'kube_cronjob_status_last_successful_time{namespace="bad", cronjob="kvstore-backup"}', values: -94000x1}
      - {series: 'kube_job_failed{namespace="good", job_name="kvstore-backup-1", condition="true"}', values: 1x1}
      - {series: 'kube_job_created{namespace="good", job_name="kvstore-backup-1"}', values: -99000x1}
      - {series: 'kube_cronjob_status_last_successful_time{namespace="good", cronjob="kvstore-backup"}', values: -93000x1}
      - {series: 'kube_statefulset_created{namespace="good", statefulset="kvstore"}', values: -999000x1}
      - {series: 'kube_statefulset_created{namespace="never", statefulset="kvstore"}', values: -94000x1}
    promql_expr_test:
      - expr: count by (alertname, namespace) (ALERTS{alertstate="firing"})
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="KvstoreBackupFailed", namespace="bad"}', value: 1}
          - {labels: '{alertname="KvstoreBackupOverdue", namespace="bad"}', value: 1}
          - {labels: '{alertname="KvstoreBackupOverdue", namespace="never"}', value: 1}
