raftkit_unit_test(inspect
  SOURCES inspection_test.cpp
  LIBRARIES raftkit::inspect raftkit::testing raftkit::storage raftkit::transport)
