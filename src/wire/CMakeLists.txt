raftkit_layer(wire
  SOURCES codec_checks.cpp crc32c.cpp crc32c_cpu_posix.cpp decoder.cpp encoder.cpp exchange.cpp frame_parser.cpp
          frame_writer.cpp framing.cpp notices.cpp public_codec.cpp snapshot_records.cpp
  PUBLIC raftkit::base
  PRIVATE RaftkitDependency::protobuf)

# The generated code is private to this layer: "wire/raftkit.pb.h" as if it stood beside its source, without
# our warnings, and on nobody's include path but that of this layer and of its tests.
set(generated ${PROJECT_BINARY_DIR}/generated)
file(MAKE_DIRECTORY ${generated}/wire)
# A protobuf that a parent project builds may lack protobuf_generate().
add_custom_command(OUTPUT ${generated}/wire/raftkit.pb.cc ${generated}/wire/raftkit.pb.h VERBATIM
  COMMAND protobuf::protoc --cpp_out ${generated}/wire -I ${CMAKE_CURRENT_SOURCE_DIR} raftkit.proto
  DEPENDS raftkit.proto protobuf::protoc)
target_sources(raftkit_wire PRIVATE ${generated}/wire/raftkit.pb.cc ${generated}/wire/raftkit.pb.h)
set_source_files_properties(${generated}/wire/raftkit.pb.cc PROPERTIES COMPILE_OPTIONS -w)
target_include_directories(raftkit_wire SYSTEM PRIVATE ${generated})
raftkit_private_names(snapshot_records.cpp kFormat kHeaderCrcOffset kMagic)
