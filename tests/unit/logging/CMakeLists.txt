find_package(rapidcheck REQUIRED)

raftkit_unit_test(logging
  SOURCES file_writer_test.cpp format_test.cpp settings_test.cpp sink_test.cpp
  LIBRARIES raftkit::logging rapidcheck RaftkitDependency::yaml-cpp)
