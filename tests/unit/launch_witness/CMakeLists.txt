raftkit_unit_test(launch_witness
  SOURCES founding_test.cpp joining_test.cpp options_test.cpp wire_test.cpp
  LIBRARIES raftkit::assembly raftkit::inspect raftkit::runtime raftkit::testing raftkit::transport raftkit::storage
            raftkit::wire)
raftkit_uses_asio(unit_launch_witness)
raftkit_waiting_tests(unit/launch_witness)
