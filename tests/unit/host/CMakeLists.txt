raftkit_unit_test(host
  SOURCES backlog_test.cpp calls_test.cpp faults_test.cpp group_test.cpp hosts.cpp late_snapshot_test.cpp owned_test.cpp
          parts.cpp start_test.cpp stop_test.cpp workers_test.cpp
  LIBRARIES raftkit_test_support raftkit::runtime raftkit::transport raftkit::storage)
raftkit_uses_asio(unit_host)
raftkit_waiting_tests(unit/host)
