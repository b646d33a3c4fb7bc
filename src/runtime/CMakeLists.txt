# This target also has the placement and the diagnosis of a cluster, which both the assembly and the simulator run.
set(placement agent join_policy founding coordinator cut_keeper cut_orders disk_watch host_list local_calls placement plan plan_cordons plan_moves room router local_host spread
              state_streams survey sweeper watches host_chooser)
list(TRANSFORM placement REPLACE ".+" "${PROJECT_SOURCE_DIR}/src/placement/\\0.cpp")
set(control cluster_view problem_kinds problems remedies report stakes)
list(TRANSFORM control REPLACE ".+" "${PROJECT_SOURCE_DIR}/src/control/\\0.cpp")
set(own   answers.cpp apply_pool.cpp apply_worker.cpp boot_clock_posix.cpp calls.cpp disk_worker.cpp engine.cpp engine_log.cpp
          engine_peers.cpp engine_ports.cpp group.cpp group_calls.cpp group_clock.cpp group_log.cpp group_ports.cpp group_requests.cpp
          group_status.cpp group_timer.cpp group_watches.cpp
          guarded_metrics.cpp host.cpp host_drain.cpp host_groups.cpp host_options.cpp host_requests.cpp interruption.cpp node.cpp
          node_options.cpp query_threads.cpp replica_owner.cpp requests.cpp scrubber.cpp session_attempts.cpp session_bundles.cpp
          session_client.cpp
          session_commands.cpp shared_watches.cpp snapshot_gate.cpp
          snapshot_room.cpp snapshot_transfers.cpp state_checks.cpp strand.cpp)
raftkit_layer(runtime SOURCES ${own} ${placement} ${control} PUBLIC raftkit::hub raftkit::sessions Threads::Threads)
# In a batch of its own, these stay out of the programs that do not use them.
list(LENGTH own count)
set_property(TARGET raftkit_runtime PROPERTY UNITY_BUILD_BATCH_SIZE ${count})

raftkit_uses_asio(raftkit_runtime)
