# Every method in every ordinary state, beside etcd. The whole table takes minutes, so that only `ctest -C long` runs it.
set(table ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/table.py --kvstore $<TARGET_FILE:kvstore>)
raftkit_test_ports(port)
raftkit_cluster_test(methods TIMEOUT 300
  COMMAND ${table} --port ${port} --directory ${CMAKE_CURRENT_BINARY_DIR}/methods.data --state learner-not-started)
raftkit_waiting_tests(cluster/methods)

# The shell appends the path of the last release, which the script builds when it is first asked.
raftkit_cluster_test(states TIMEOUT 3600
  COMMAND sh -c [[older=$("$0" a66942f) && exec "$@" --older "$older"]] ${PROJECT_SOURCE_DIR}/tests/scenario/released.sh
          ${table} --port ${port} --directory ${CMAKE_CURRENT_BINARY_DIR}/states.data
  CONFIGURATIONS long)
set_tests_properties(cluster/states PROPERTIES RUN_SERIAL ON)
