find_package(rapidcheck REQUIRED)

raftkit_unit_test(wire
  SOURCES codec_test.cpp crc32c_test.cpp encoding_test.cpp exchange_test.cpp framing_test.cpp notices_test.cpp
          public_codec_test.cpp random_messages.cpp snapshot_records_test.cpp
  LIBRARIES raftkit::wire rapidcheck protobuf::libprotobuf-lite)
target_include_directories(unit_wire SYSTEM PRIVATE ${PROJECT_BINARY_DIR}/generated)
