# kvstore and etcd, started with the same flags, variables and files. All of them take a minute or more; a part is enough
# here, the same each time.
raftkit_test_ports(port)
raftkit_test(cluster/invocations TIMEOUT 300
  COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/invocations.py --kvstore $<TARGET_FILE:kvstore>
          --port ${port} --directory ${CMAKE_CURRENT_BINARY_DIR}/data --jobs 3 --one-in 6)
raftkit_test_ports(port)
raftkit_test(cluster/invocations_long TIMEOUT 1800
  COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/invocations.py --kvstore $<TARGET_FILE:kvstore>
          --port ${port} --directory ${CMAKE_CURRENT_BINARY_DIR}/long.data --jobs 3)

# The usage goes to standard error and the options to standard output. In one pipe, the usage must come first.
raftkit_test(cluster/usage_first COMMAND sh -c "\"$0\" --help 2>&1 | cat" $<TARGET_FILE:kvstore>)
set_tests_properties(cluster/usage_first PROPERTIES PASS_REGULAR_EXPRESSION "^Usage:")
