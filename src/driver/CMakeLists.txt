raftkit_layer(driver
  SOURCES apply.cpp driver.cpp driver_state.cpp leadership.cpp peers.cpp proposals.cpp reads.cpp recovery.cpp snapshotter.cpp
          verdicts.cpp
          leadership/failover.cpp leadership/leader_handover.cpp leadership/stalls.cpp
          log/log_retention.cpp log/snapshot_files.cpp log/snapshot_steps.cpp log/writes.cpp
          peers/contacts.cpp peers/outgoing.cpp peers/strangers.cpp
          repair/comparisons.cpp repair/digest_notes.cpp repair/entry_source.cpp repair/log_repair.cpp repair/repairs.cpp
          repair/replay.cpp repair/result_checks.cpp repair/result_checksums.cpp repair/survey.cpp
          reports/distances.cpp reports/history_checks.cpp reports/member_report.cpp reports/payload_limits.cpp
          reports/probation.cpp reports/report_exchange.cpp
          requests/membership_requests.cpp requests/membership_upkeep.cpp requests/peer_urls.cpp requests/publication.cpp
          requests/replica_moves.cpp
  PUBLIC raftkit::core)
