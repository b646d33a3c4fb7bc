raftkit_layer(driver
  SOURCES apply.cpp comparisons.cpp contacts.cpp digest_notes.cpp driver.cpp driver_state.cpp entry_source.cpp failover.cpp history_checks.cpp
          leader_handover.cpp leadership.cpp log_repair.cpp log_retention.cpp member_report.cpp membership_requests.cpp
          membership_upkeep.cpp outgoing.cpp payload_limits.cpp peer_urls.cpp peers.cpp proposals.cpp publication.cpp
          reads.cpp recovery.cpp repairs.cpp replay.cpp replica_moves.cpp report_exchange.cpp
          snapshot_files.cpp snapshot_steps.cpp snapshotter.cpp stalls.cpp strangers.cpp survey.cpp writes.cpp
  PUBLIC raftkit::core)
