raftkit_layer(storage
  SOURCES framed_stream.cpp leveldb_env.cpp leveldb_file.cpp leveldb_log_reader.cpp leveldb_log_storage.cpp log_records.cpp
          manifest_check.cpp
  PUBLIC raftkit::wal
  PRIVATE raftkit::wire leveldb::leveldb)
raftkit_private_names(log_records.cpp checksum kVersion)
