raftkit_unit_test(backup
  SOURCES file_test.cpp seed_test.cpp
  LIBRARIES raftkit_test_support raftkit::assembly raftkit::runtime raftkit::transport raftkit::storage)
raftkit_uses_asio(unit_backup)
raftkit_waiting_tests(unit/backup)
