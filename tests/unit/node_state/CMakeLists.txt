raftkit_unit_test(node_state
  SOURCES driver_test.cpp node_test.cpp retry_test.cpp
  LIBRARIES raftkit_test_support raftkit::runtime raftkit::transport raftkit::storage)
raftkit_uses_asio(unit_node_state)
raftkit_waiting_tests(unit/node_state)
