raftkit_unit_test(base
  SOURCES bytes_test.cpp error_test.cpp membership_test.cpp protobuf_wire_test.cpp small_vector_test.cpp
          types_test.cpp unique_function_test.cpp utf8_test.cpp worker_test.cpp
  LIBRARIES raftkit::base)
