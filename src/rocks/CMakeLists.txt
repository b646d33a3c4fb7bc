raftkit_layer(rocksdb
  SOURCES open_database.cpp sources.cpp state_machine.cpp
  PUBLIC raftkit::base RaftkitDependency::RocksDB
  PRIVATE raftkit::runtime raftkit::sessions raftkit::wal)
