raftkit_layer(hub
  SOURCES balancer.cpp catalog.cpp founding.cpp hosted_replica.cpp hosted_replica_notices.cpp hub.cpp hub_log.cpp links.cpp
          log_jobs.cpp log_keeper.cpp log_maintenance.cpp notices.cpp outbox.cpp peers.cpp replica.cpp sleep_policy.cpp
          transfers.cpp
  PUBLIC raftkit::driver)
