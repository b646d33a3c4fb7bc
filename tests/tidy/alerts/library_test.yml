# Each alert of docs/alerts.yml fires for a member with its fault, and none for a healthy cluster.
rule_files: [../../../docs/alerts.yml]
tests:
  - interval: 1m
    input_series:
      - {series: 'up{instance="bad"}', values: 1 0x40}
      - {series: 'raftkit_raft_term{instance="bad"}', values: "2"}
      - {series: 'raftkit_raft_proposals_failed_total{instance="bad"}', values: 0+600x40}
      - {series: 'raftkit_problems{job="healthy", code="no_quorum", severity="critical"}', values: 0x40}
      - {series: 'raftkit_problems{job="bad", code="no_quorum", severity="critical"}', values: 1x40}
      - {series: 'raftkit_problems{job="bad", code="replica_lags", severity="degraded"}', values: 1x40}
      - {series: 'raftkit_problems{job="bad", code="disk_low", severity="warning"}', values: 1x40}
      - {series: 'raftkit_problems{job="bad", code="backup_old", severity="warning"}', values: 1x40}
      - {series: 'raftkit_problems{job="healthy", code="backup_old", severity="warning"}', values: 0x40}
      - {series: 'raftkit_last_backup_age_seconds{job="bad"}', values: 100000+60x40}
      - {series: 'raftkit_last_backup_age_seconds{job="healthy"}', values: 0+60x40}
    promql_expr_test:
      - expr: count by (instance, job) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples: [{labels: '{instance="bad"}', value: 2}, {labels: '{job="bad"}', value: 4}]
