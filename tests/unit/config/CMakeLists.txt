find_package(rapidcheck REQUIRED)

raftkit_unit_test(config
  SOURCES as_written_test.cpp bash_completion_test.cpp bootstrap_test.cpp cluster_test.cpp cluster_vectors_test.cpp file_test.cpp file_text_test.cpp flags_test.cpp
          go_values_test.cpp ip_literal_test.cpp listen_test.cpp member_test.cpp misplaced_key_test.cpp nearest_name_test.cpp parse_test.cpp
          sample_file_test.cpp
          table_test.cpp url_test.cpp usage_test.cpp value_test.cpp
  LIBRARIES raftkit::config rapidcheck RaftkitDependency::yaml-cpp
  CASES ~[vectors])
raftkit_test(unit/config_vectors COMMAND $<TARGET_FILE:unit_config> [vectors])
