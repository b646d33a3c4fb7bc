raftkit_unit_test(shared_log
  SOURCES wal_groups_test.cpp wal_version_test.cpp
  LIBRARIES raftkit::storage raftkit::testing raftkit::wire)
