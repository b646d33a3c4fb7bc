# kvstore and etcd side by side.
find_package(rapidcheck REQUIRED)
add_executable(differential
  known_differences.cpp main.cpp operation.cpp server.cpp ../jepsen-lite/cluster.cpp ../jepsen-lite/program.cpp ../unit/kvstore/random_requests.cpp)
target_include_directories(differential PRIVATE ${PROJECT_SOURCE_DIR}/src ${PROJECT_SOURCE_DIR}/tests)
target_link_libraries(differential PRIVATE kvstore_client raftkit_warnings rapidcheck)
raftkit_test_code(differential)

raftkit_test_ports(port)
raftkit_cluster_test(differential TIMEOUT 200
  COMMAND $<TARGET_FILE:differential> --server $<TARGET_FILE:kvstore> --seconds 12
          --port ${port} --directory ${CMAKE_CURRENT_BINARY_DIR}/data)
