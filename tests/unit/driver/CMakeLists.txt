raftkit_unit_test(driver
  SOURCES apply_queue_test.cpp disk_queue_test.cpp driver_test.cpp forwarding_test.cpp full_log_test.cpp lease_test.cpp limits_test.cpp membership_test.cpp
          member_requests_test.cpp outgoing_test.cpp recovery_test.cpp removal_test.cpp snapshot_test.cpp stalls_test.cpp
  LIBRARIES raftkit_test_support raftkit::driver raftkit::storage)
