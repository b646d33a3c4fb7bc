raftkit_unit_test(guards
  SOURCES deployment.cpp guards_test.cpp levels_test.cpp repairs_test.cpp
  LIBRARIES raftkit::assembly raftkit::runtime raftkit::testing raftkit::transport raftkit::storage)
raftkit_uses_asio(unit_guards)
raftkit_waiting_tests(unit/guards)
