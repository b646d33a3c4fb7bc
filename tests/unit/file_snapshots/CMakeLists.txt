raftkit_unit_test(file_snapshots
  SOURCES archive_test.cpp preparation_test.cpp receiver_test.cpp
  LIBRARIES raftkit::driver raftkit::testing raftkit::transport raftkit::wal raftkit::wire)
raftkit_uses_asio(unit_file_snapshots)
