# Prometheus alert rules for a program on raftkit. If it calls Metrics::make_sink("jobs"), write jobs_raft_ in place of raftkit_raft_.
# The gauges raftkit_problems and raftkit_last_backup_age_seconds never take a prefix, and only the status port serves them.
# For each alert, `raftkit-ctl status` names the groups and the remedy.
groups:
  # Each member reports the problems of the whole cluster, so these rules take one job for one cluster.
  - name: raftkit-problems
    rules:
      - alert: RaftkitCritical
        expr: max by (job, code) (raftkit_problems{severity="critical"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.job }} fails calls or risks data: {{ $labels.code }}."}
      - alert: RaftkitDegraded
        expr: max by (job, code) (raftkit_problems{severity="degraded"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.job }} tolerates fewer faults than it should: {{ $labels.code }}."}
      - alert: RaftkitNeedsAttention
        expr: max by (job, code) (raftkit_problems{severity="warning", code!="backup_old"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.job }} works, but needs an operator soon: {{ $labels.code }}."}
      - alert: RaftkitBackupOld
        expr: min by (job) (raftkit_last_backup_age_seconds) and on (job) raftkit_problems{code="backup_old"} > 0
        for: 15m
        labels: {severity: warning}
        annotations: {summary: "The last backup of {{ $labels.job }} was taken {{ $value | humanizeDuration }} ago."}
  # The status cannot see these two.
  - name: raftkit
    rules:
      - alert: RaftkitMemberDown
        expr: up == 0 and on (job, instance) max_over_time(raftkit_raft_term[1d])
        for: 3m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} does not answer Prometheus."}
      - alert: RaftkitProposalsFail
        expr: rate(raftkit_raft_proposals_failed_total[5m]) > 1
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} keeps refusing proposals."}
