# Every method in every ordinary state, beside etcd. The whole table takes minutes, so that only `ctest -C long` runs it.
set(table ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/table.py --kvstore $<TARGET_FILE:kvstore>)
raftkit_test_ports(port)
raftkit_test(cluster/methods TIMEOUT 300 NEEDS go-programs
  COMMAND ${table} --port ${port} --directory ${CMAKE_CURRENT_BINARY_DIR}/methods.data --state learner-not-started)
raftkit_waiting_tests(cluster/methods)

# The shell appends the path of a release, whose commit is the next word. The script builds it when it is first asked.
set(with_release sh -c [[older=$("$0" "$1") && shift && exec "$@" --older "$older"]] ${PROJECT_SOURCE_DIR}/tests/scenario/released.sh)
raftkit_test(cluster/states TIMEOUT 3600 NEEDS go-programs released_${RAFTKIT_PREVIOUS_VERSION}
  COMMAND ${with_release} ${RAFTKIT_PREVIOUS_COMMIT} ${table} --port ${port} --directory ${CMAKE_CURRENT_BINARY_DIR}/states.data)
raftkit_test(cluster/states_quarter TIMEOUT 1200 NEEDS go-programs
  COMMAND ${table} --quarter {seed} --port ${port} --directory ${CMAKE_CURRENT_BINARY_DIR}/states.data)
set_tests_properties(cluster/states cluster/states_quarter PROPERTIES RUN_SERIAL ON)
raftkit_test_ports(port)
set(with_setups ${table} --port ${port} --setups {seed})
raftkit_test(cluster/methods_with_setups TIMEOUT 600 NEEDS go-programs
  COMMAND ${with_setups} --state healthy --directory ${CMAKE_CURRENT_BINARY_DIR}/methods_with_setups.data)
raftkit_test(cluster/states_with_setups_long TIMEOUT 3600 NEEDS go-programs released_${RAFTKIT_PREVIOUS_VERSION}
  COMMAND ${with_release} ${RAFTKIT_PREVIOUS_COMMIT} ${with_setups} --directory ${CMAKE_CURRENT_BINARY_DIR}/states_with_setups.data)
set_tests_properties(cluster/states_with_setups_long PROPERTIES RUN_SERIAL ON)
