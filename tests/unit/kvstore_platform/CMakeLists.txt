raftkit_unit_test(kvstore_platform
  SOURCES service_manager_test.cpp
  LIBRARIES kvstore_platform)
