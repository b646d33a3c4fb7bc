raftkit_unit_test(kvstore_import
  SOURCES bolt_reader_test.cpp first_login_test.cpp import_test.cpp round_trip_test.cpp sample_files_test.cpp
          ../kvstore/random_requests.cpp ../../support/tsan_options.cpp
  LIBRARIES kvstore_export kvstore_import kvstore_server raftkit::testing)
raftkit_uses_asio(unit_kvstore_import)
target_compile_definitions(unit_kvstore_import PRIVATE RAFTKIT_SHARED_DIR="${RAFTKIT_SHARED_DIR}")

# Once more by themselves, so that ctest's summary shows it when they are skipped.
add_test(NAME unit/kvstore_import_samples COMMAND unit_kvstore_import [samples])
set_tests_properties(unit/kvstore_import_samples PROPERTIES LABELS unit TIMEOUT 120 SKIP_REGULAR_EXPRESSION "skipped:")
