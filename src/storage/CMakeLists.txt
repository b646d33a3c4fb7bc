# The component wal: all stores but the log in LevelDB. leveldb/ adds that one, and so makes the component storage.
raftkit_layer(wal
  SOURCES log_changes.cpp log_shape.cpp memory_log.cpp memory_log_storage.cpp
          disk/counting_disk.cpp disk/disk.cpp disk/overlay_disk.cpp disk/posix_disk.cpp disk/posix_file.cpp
          disk/unsynced_disk.cpp disk/zero_ahead_file.cpp
          snapshots/backup_file.cpp snapshots/file_group_stores.cpp snapshots/memory_group_stores.cpp
          snapshots/archive_format.cpp snapshots/archive_packer.cpp snapshots/archive_unpacker.cpp
          snapshots/file_snapshots.cpp snapshots/state_directories.cpp snapshots/unpacking_store.cpp
          snapshots/file_snapshot_store.cpp snapshots/memory_snapshot_store.cpp snapshots/snapshot_format.cpp
          wal/checkpoint_reader.cpp wal/format.cpp wal/group_index.cpp wal/log.cpp wal/places.cpp wal/reading.cpp
          wal/outline.cpp wal/remains.cpp wal/reserve_disk.cpp wal/salvage.cpp
          wal/recovery.cpp wal/repair.cpp wal/segment.cpp wal/segment_chain.cpp wal/supply.cpp wal/writer.cpp
  PUBLIC raftkit::base
  PRIVATE raftkit::wire)
raftkit_private_names(snapshots/snapshot_format.cpp kMagic kVersion)
raftkit_private_names(wal/recovery.cpp corrupt)
