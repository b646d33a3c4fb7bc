raftkit_test(package/containers TIMEOUT 3600
  COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/deployments.py --directory ${CMAKE_CURRENT_BINARY_DIR}/data)
