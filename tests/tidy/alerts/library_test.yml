# Each alert of docs/alerts.yml fires for a member with its fault, and none for a healthy host without replicas.
rule_files: [../../../docs/alerts.yml]
tests:
  - interval: 1m
    input_series:
      - {series: 'raftkit_raft_has_leader{instance="empty"}', values: 0x40}
      - {series: 'raftkit_raft_host_groups{instance="empty"}', values: 0x40}
      - {series: 'up{instance="bad"}', values: 1 0x40}
      - {series: 'raftkit_raft_term{instance="bad"}', values: "2"}
      - {series: 'raftkit_raft_has_leader{instance="bad"}', values: 0x40}
      - {series: 'raftkit_raft_network_active_peers{instance="bad"}', values: 0x40}
      - {series: 'raftkit_raft_host_failed{instance="bad"}', values: 1x40}
      - {series: 'raftkit_raft_suspended{instance="bad"}', values: 1x40}
      - {series: 'raftkit_raft_repairing{instance="bad"}', values: 1x40}
      - {series: 'raftkit_raft_disputed{instance="bad"}', values: 1x40}
      - {series: 'raftkit_raft_differing_peers{instance="bad"}', values: 1x40}
      - {series: 'raftkit_raft_has_verdict{instance="bad"}', values: 1x40}
      - {series: 'raftkit_raft_relies_on_witness{instance="bad"}', values: 1x40}
      - {series: 'raftkit_raft_host_holding_log{instance="bad"}', values: 1x40}
      - {series: 'raftkit_raft_proposals_failed_total{instance="bad"}', values: 0+600x40}
      - {series: 'raftkit_problems{job="healthy", code="no_quorum", severity="critical"}', values: 0x40}
      - {series: 'raftkit_problems{job="bad", code="no_quorum", severity="critical"}', values: 1x40}
      - {series: 'raftkit_problems{job="bad", code="replica_lags", severity="degraded"}', values: 1x40}
      - {series: 'raftkit_problems{job="bad", code="disk_low", severity="warning"}', values: 1x40}
    promql_expr_test:
      - expr: count by (instance, job) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples: [{labels: '{instance="bad"}', value: 9}, {labels: '{job="bad"}', value: 3}]
