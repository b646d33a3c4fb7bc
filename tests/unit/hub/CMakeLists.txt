raftkit_unit_test(hub
  SOURCES hub_test.cpp hubs.cpp limits_test.cpp links_test.cpp log_test.cpp sleep_test.cpp
  LIBRARIES raftkit_test_support raftkit::hub raftkit::storage)
