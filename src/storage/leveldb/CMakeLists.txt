raftkit_layer(storage
  SOURCES framed_stream.cpp leveldb_env.cpp leveldb_file.cpp leveldb_log_reader.cpp leveldb_log_storage.cpp log_records.cpp
          leveldb_type_info.cpp manifest_check.cpp
  PUBLIC raftkit::wal
  PRIVATE raftkit::wire RaftkitDependency::leveldb)
raftkit_private_names(log_records.cpp checksum kVersion)
set_source_files_properties(leveldb_type_info.cpp PROPERTIES COMPILE_OPTIONS -fno-lto SKIP_UNITY_BUILD_INCLUSION ON)
