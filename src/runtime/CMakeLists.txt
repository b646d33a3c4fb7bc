raftkit_layer(runtime
  SOURCES answers.cpp apply_pool.cpp apply_worker.cpp boot_clock_linux.cpp disk_worker.cpp engine.cpp engine_log.cpp
          engine_peers.cpp engine_ports.cpp guarded_metrics.cpp host.cpp host_groups.cpp host_options.cpp
          interruption.cpp node.cpp node_health.cpp node_life.cpp node_log.cpp node_options.cpp node_ports.cpp
          node_requests.cpp node_state.cpp replica_owner.cpp requests.cpp scrubber.cpp session_client.cpp
          snapshot_gate.cpp snapshot_room.cpp
  PUBLIC raftkit::hub raftkit::sessions Threads::Threads)

raftkit_uses_asio(raftkit_runtime)
