raftkit_unit_test(kvstore_migration
  SOURCES conversion_test.cpp etcd_directory_test.cpp restore_and_save_test.cpp
  LIBRARIES kvstore_migration raftkit::testing)
