raftkit_layer(hub
  SOURCES catalog.cpp hub.cpp hub_log.cpp links.cpp log_jobs.cpp log_keeper.cpp notices.cpp outbox.cpp peers.cpp
          replica.cpp replica_founding.cpp replica_leaders.cpp
          replica_notices.cpp replica_ports.cpp replica_sleep.cpp sleep_policy.cpp transfers.cpp log_maintenance.cpp
  PUBLIC raftkit::driver)
