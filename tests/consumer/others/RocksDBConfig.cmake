# Stands in for a RocksDB that raftkit was not built with.
add_library(RocksDB::rocksdb INTERFACE IMPORTED)
set(RocksDB_VERSION 999.1.0)
