# kvstore and etcd side by side.
find_package(rapidcheck REQUIRED)
add_executable(differential
  auth_comparison.cpp auth_model.cpp auth_server.cpp auth_step.cpp known_auth_differences.cpp
  known_differences.cpp main.cpp operation.cpp server.cpp ../jepsen-lite/cluster.cpp ../jepsen-lite/metrics.cpp
  ../jepsen-lite/program.cpp ../unit/kvstore/random_requests.cpp)
target_include_directories(differential PRIVATE ${PROJECT_SOURCE_DIR}/src ${PROJECT_SOURCE_DIR}/tests)
target_link_libraries(differential PRIVATE kvstore_client kvstore_state_machine raftkit_warnings rapidcheck)
raftkit_test_code(differential)

raftkit_test_ports(port)
raftkit_test(cluster/differential TIMEOUT 200
  COMMAND $<TARGET_FILE:differential> --server $<TARGET_FILE:kvstore> --seconds 12
          --port ${port} --directory ${CMAKE_CURRENT_BINARY_DIR}/data)
math(EXPR port "${port} + 4")
raftkit_test(cluster/differential_auth
  COMMAND $<TARGET_FILE:differential> --server $<TARGET_FILE:kvstore> --auth ${PROJECT_SOURCE_DIR}/docs/kvstore/etcd-differences.md
          --operations 3000 --port ${port} --directory ${CMAKE_CURRENT_BINARY_DIR}/auth.data)
math(EXPR port "${port} + 4")
raftkit_test(cluster/differential_long TIMEOUT 3600
  COMMAND $<TARGET_FILE:differential> --server $<TARGET_FILE:kvstore> --operations 100000
          --port ${port} --directory ${CMAKE_CURRENT_BINARY_DIR}/long.data)
