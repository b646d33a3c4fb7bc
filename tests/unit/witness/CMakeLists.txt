raftkit_unit_test(witness
  SOURCES cores.cpp driver_test.cpp election_test.cpp hub_test.cpp membership_test.cpp node_test.cpp nodes.cpp
          replication_test.cpp role_test.cpp ../host/hosts.cpp ../host/parts.cpp ../hub/hubs.cpp
  LIBRARIES raftkit_test_support raftkit::hub raftkit::runtime raftkit::transport raftkit::storage)
raftkit_uses_asio(unit_witness)
raftkit_waiting_tests(unit/witness)
