raftkit_layer(rocksdb
  SOURCES batch.cpp entry_tree.cpp files.cpp filters.cpp level_sizes.cpp memory_overlay.cpp memtables.cpp open_database.cpp own_rows.cpp patient_files.cpp pool.cpp
          settings.cpp shared_write.cpp sources.cpp state_machine.cpp tree_memtable.cpp type_info.cpp typed_machine.cpp typed_rows.cpp view.cpp
  PUBLIC raftkit::base RaftkitDependency::RocksDB
  PRIVATE raftkit::runtime raftkit::sessions raftkit::typed raftkit::wal)
set_source_files_properties(type_info.cpp PROPERTIES COMPILE_OPTIONS -fno-lto SKIP_UNITY_BUILD_INCLUSION ON)
