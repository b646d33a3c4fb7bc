raftkit_layer(wire
  SOURCES codec_checks.cpp crc32c.cpp crc32c_cpu_linux.cpp decoder.cpp encoder.cpp exchange.cpp frame_parser.cpp
          frame_writer.cpp framing.cpp notices.cpp public_codec.cpp snapshot_records.cpp
  PUBLIC raftkit::base
  PRIVATE protobuf::libprotobuf-lite)

# The generated code is private to this layer: "wire/raftkit.pb.h" as if it stood beside its source, without
# our warnings, and on nobody's include path but that of this layer and of its tests.
set(generated ${PROJECT_BINARY_DIR}/generated)
file(MAKE_DIRECTORY ${generated}/wire)
protobuf_generate(TARGET raftkit_wire LANGUAGE cpp OUT_VAR generated_files
                  PROTOS ${CMAKE_CURRENT_SOURCE_DIR}/raftkit.proto
                  IMPORT_DIRS ${CMAKE_CURRENT_SOURCE_DIR}
                  PROTOC_OUT_DIR ${generated}/wire)
set_source_files_properties(${generated}/wire/raftkit.pb.cc PROPERTIES COMPILE_OPTIONS -w)
target_include_directories(raftkit_wire SYSTEM PRIVATE ${generated})
raftkit_private_names(snapshot_records.cpp kFormat kHeaderCrcOffset kMagic)
