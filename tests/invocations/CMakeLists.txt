# kvstore and etcd, started with the same flags, variables and files. All of them take a minute or more; a part is enough
# here, the same each time.
raftkit_test_ports(port)
raftkit_cluster_test(invocations TIMEOUT 300
  COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/invocations.py --kvstore $<TARGET_FILE:kvstore>
          --port ${port} --directory ${CMAKE_CURRENT_BINARY_DIR}/data --jobs 3 --one-in 6)

# The usage goes to standard error and the options to standard output. In one pipe, the usage must come first.
add_test(NAME invocations/usage_first COMMAND sh -c "\"$0\" --help 2>&1 | cat" $<TARGET_FILE:kvstore>)
set_tests_properties(invocations/usage_first PROPERTIES LABELS cluster TIMEOUT 60 PASS_REGULAR_EXPRESSION "^Usage:")
