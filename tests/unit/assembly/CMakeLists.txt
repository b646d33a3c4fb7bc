raftkit_unit_test(assembly
  SOURCES admission_test.cpp data_directory_test.cpp listen_probe_test.cpp
  LIBRARIES raftkit_test_support raftkit::assembly raftkit::storage)
raftkit_uses_asio(unit_assembly)
