find_package(rapidcheck REQUIRED)

raftkit_unit_test(storage
  SOURCES disk_test.cpp file_snapshot_store_test.cpp framed_stream_test.cpp leveldb_env_test.cpp
          leveldb_absence_test.cpp leveldb_log_damage_test.cpp leveldb_log_faults_test.cpp log_faults_test.cpp
          overlay_disk_test.cpp log_property_test.cpp memory_disk_test.cpp posix_disk_test.cpp
          wal_format_test.cpp wal_log_crafted_test.cpp wal_log_damage_test.cpp wal_log_faults_test.cpp
          zero_ahead_file_test.cpp
  LIBRARIES raftkit::storage raftkit::testing raftkit::wire leveldb::leveldb rapidcheck)
set_tests_properties(unit/storage PROPERTIES COST 900)  # not last: it takes long
