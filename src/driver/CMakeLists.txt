raftkit_layer(driver
  SOURCES apply.cpp apply_queue.cpp comparisons.cpp contacts.cpp digest_notes.cpp disk_queue.cpp driver.cpp hosted.cpp
          leader_handover.cpp leadership.cpp levels.cpp log_retention.cpp membership_requests.cpp outgoing.cpp peer_urls.cpp peers.cpp
          proposals.cpp reads.cpp recovery.cpp repairs.cpp replay.cpp replica_moves.cpp snapshot_files.cpp
          snapshot_steps.cpp snapshotter.cpp stalls.cpp strangers.cpp witnesses.cpp writes.cpp
  PUBLIC raftkit::core)
