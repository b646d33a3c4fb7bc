raftkit_unit_test(launch_host
  SOURCES adoption_test.cpp group_stores_test.cpp inspect_test.cpp own_parts_test.cpp program_test.cpp recovery_test.cpp
          start_test.cpp
  LIBRARIES raftkit_test_support raftkit::assembly raftkit::inspect raftkit::prometheus raftkit::runtime
            raftkit::transport raftkit::storage)
raftkit_uses_asio(unit_launch_host)
raftkit_waiting_tests(unit/launch_host)
