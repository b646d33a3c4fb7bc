raftkit_test(package/containers TIMEOUT 3600
  COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/deployments.py --directory ${CMAKE_CURRENT_BINARY_DIR}/data)
set_tests_properties(package/containers PROPERTIES COST 2900)  # It compiles for longest.
raftkit_test(cluster/kubernetes_runbooks TIMEOUT 2400 NEEDS raftkit-ctl raftkit-inspect
  COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/controllers.py --kvstore $<TARGET_FILE:kvstore>
          --directory ${CMAKE_CURRENT_BINARY_DIR}/controllers.data)
if(TARGET booking)
  raftkit_test(cluster/kubernetes_service TIMEOUT 1200 NEEDS raftkit-ctl raftkit-inspect booking booking-client
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/service_pods.py --kvstore $<TARGET_FILE:kvstore>
            --directory ${CMAKE_CURRENT_BINARY_DIR}/service_pods.data)
  if(NOT RAFTKIT_SANITIZE)
    raftkit_test(cluster/service_units TIMEOUT 400 NEEDS raftkit-ctl raftkit-inspect booking booking-client
      COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/service_units.py --programs $<TARGET_FILE_DIR:booking>
              --directory ${CMAKE_CURRENT_BINARY_DIR}/service_units.data)
  endif()
endif()
