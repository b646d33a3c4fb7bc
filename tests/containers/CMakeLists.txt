raftkit_test(package/containers TIMEOUT 3600
  COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/deployments.py --directory ${CMAKE_CURRENT_BINARY_DIR}/data)
raftkit_test(cluster/kubernetes_runbooks TIMEOUT 2400 NEEDS raftkit-inspect
  COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/controllers.py --kvstore $<TARGET_FILE:kvstore>
          --directory ${CMAKE_CURRENT_BINARY_DIR}/controllers.data)
