# Prometheus alert rules for a program on raftkit. If it calls Metrics::make_sink("jobs"), write jobs_raft_ in place of raftkit_raft_.
# The gauge raftkit_problems never takes a prefix, and only the status port serves it.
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
        expr: max by (job, code) (raftkit_problems{severity="warning"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.job }} works, but needs an operator soon: {{ $labels.code }}."}
  - name: raftkit
    rules:
      - alert: RaftkitNoLeader
        expr: raftkit_raft_host_leaderless > 0 or (raftkit_raft_has_leader == 0 unless raftkit_raft_host_groups)
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} knows no leader of a group."}
      - alert: RaftkitMemberDown
        expr: up == 0 and on (job, instance) max_over_time(raftkit_raft_term[1d])
        for: 3m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} does not answer Prometheus."}
      - alert: RaftkitPeerUnreachable
        expr: min by (job, instance) (raftkit_raft_network_active_peers) == 0
        for: 3m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} cannot reach a peer."}
      - alert: RaftkitReplicaFailed
        expr: raftkit_raft_host_failed > 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} has a replica that has failed."}
      - alert: RaftkitReplicaUnsound
        expr: raftkit_raft_suspended + raftkit_raft_repairing + raftkit_raft_disputed > 0
        for: 15m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} has a replica that is damaged or differs."}
      - alert: RaftkitHistoriesDiffer
        expr: raftkit_raft_differing_peers + raftkit_raft_has_verdict > 0
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} disagrees with a peer about the history."}
      - alert: RaftkitReliesOnWitness
        expr: raftkit_raft_relies_on_witness > 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} commits with a witness, so new writes may be in one site only."}
      - alert: RaftkitLogHeld
        expr: raftkit_raft_host_holding_log > 0
        for: 15m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} cannot shorten its log."}
      - alert: RaftkitProposalsFail
        expr: rate(raftkit_raft_proposals_failed_total[5m]) > 1
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} keeps refusing proposals."}
