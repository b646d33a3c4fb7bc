raftkit_unit_test(kvstore_import
  SOURCES bolt_reader_test.cpp first_login_test.cpp import_test.cpp round_trip_test.cpp sample_files_test.cpp
          ../kvstore/random_requests.cpp
  LIBRARIES kvstore_export kvstore_import kvstore_server raftkit::testing
  CASES ~[samples])
raftkit_uses_asio(unit_kvstore_import)
raftkit_test(unit/kvstore_import_samples COMMAND $<TARGET_FILE:unit_kvstore_import> [samples])
