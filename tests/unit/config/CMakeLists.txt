find_package(rapidcheck REQUIRED)

set(RAFTKIT_SHARED_DIR ${PROJECT_SOURCE_DIR}/../shared CACHE PATH "Reference data; tests that need it say when it is missing")

raftkit_unit_test(config
  SOURCES as_written_test.cpp bash_completion_test.cpp bootstrap_test.cpp cluster_test.cpp cluster_vectors_test.cpp file_test.cpp file_text_test.cpp flags_test.cpp
          go_values_test.cpp ip_literal_test.cpp listen_test.cpp member_test.cpp misplaced_key_test.cpp nearest_name_test.cpp parse_test.cpp
          sample_file_test.cpp
          table_test.cpp url_test.cpp usage_test.cpp value_test.cpp
  LIBRARIES raftkit::config rapidcheck RaftkitDependency::yaml-cpp)
target_compile_definitions(unit_config PRIVATE RAFTKIT_SHARED_DIR="${RAFTKIT_SHARED_DIR}")

# Once more by itself, so that ctest's summary shows it when it is skipped.
add_test(NAME unit/config_vectors COMMAND unit_config [vectors])
set_tests_properties(unit/config_vectors PROPERTIES LABELS unit TIMEOUT 120 SKIP_REGULAR_EXPRESSION "skipped:")
