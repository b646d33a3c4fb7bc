raftkit_unit_test(kvstore_platform
  SOURCES container_test.cpp service_manager_test.cpp thread_pool_test.cpp
  LIBRARIES kvstore_platform)
raftkit_uses_asio(unit_kvstore_platform)
