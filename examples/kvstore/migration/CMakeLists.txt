kvstore_layer(etcd_directory
  SOURCES etcd_directory.cpp etcd_wal.cpp
  LIBRARIES kvstore_proto raftkit::raftkit)
kvstore_layer(migration
  SOURCES conversion.cpp leveldb_remains.cpp restore.cpp peer_stores.cpp salvage.cpp save.cpp scratch_overlay.cpp staging.cpp
  LIBRARIES kvstore_etcd_directory kvstore_export kvstore_import)
