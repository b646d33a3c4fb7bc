raftkit_unit_test(testing
  SOURCES history_page_test.cpp history_test.cpp invariants_test.cpp layouts_test.cpp linearizability_test.cpp
          log_storage_conformance_test.cpp scenario_test.cpp simulation_test.cpp snapshot_store_conformance_test.cpp
          upgrade_test.cpp
  LIBRARIES raftkit_test_support raftkit::testing
  CASES ~[simulation]~[scenario])
raftkit_test(unit/simulator COMMAND $<TARGET_FILE:unit_testing> [simulation],[scenario])
raftkit_busy_tests(unit/testing unit/simulator)
