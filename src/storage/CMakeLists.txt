find_package(leveldb REQUIRED)
include(RaftkitLevelDb)

raftkit_layer(storage
  SOURCES log_shape.cpp memory_log.cpp memory_log_storage.cpp
          disk/counting_disk.cpp disk/disk.cpp disk/overlay_disk.cpp disk/posix_disk.cpp disk/posix_file.cpp
          disk/file_calls_linux.cpp disk/unsynced_disk.cpp
          leveldb/framed_stream.cpp leveldb/leveldb_env.cpp leveldb/leveldb_file.cpp leveldb/leveldb_log_reader.cpp
          leveldb/leveldb_log_storage.cpp leveldb/log_records.cpp
          snapshots/file_snapshot_store.cpp snapshots/memory_snapshot_store.cpp snapshots/snapshot_format.cpp
          wal/format.cpp wal/log.cpp wal/recovery.cpp wal/segment.cpp wal/supply.cpp wal/writer.cpp
  PUBLIC raftkit::base
  PRIVATE raftkit::wire leveldb::leveldb)
raftkit_private_names(leveldb/log_records.cpp checksum kVersion)
raftkit_private_names(snapshots/snapshot_format.cpp kMagic kVersion)
raftkit_private_names(wal/recovery.cpp corrupt)
