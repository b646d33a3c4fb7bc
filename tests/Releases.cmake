# The released versions, which the tests of compatibility take from the Git history.

# raftkit_release(<version> <commit> <program>...): the target released_<version>. A test that NEEDS it has the programs built
# beforehand, so that no compiler starves the servers of other tests.
macro(raftkit_release version commit)
  list(APPEND RAFTKIT_RELEASES ${version})
  set(RAFTKIT_RELEASE_${version} ${commit})
  set(RAFTKIT_PREVIOUS_VERSION ${version})
  set(RAFTKIT_PREVIOUS_COMMIT ${commit})
  add_custom_target(released_${version} VERBATIM USES_TERMINAL
    COMMAND sh -c [["$0" "$@" || test $? -eq 77]] ${CMAKE_CURRENT_SOURCE_DIR}/scenario/released.sh ${commit} ${ARGN})
endmacro()

# The last one is the previous release.
raftkit_release(0.1.0 249cfec kvstore)
raftkit_release(0.2.0 a66942f kvstore)
raftkit_release(0.3.0 3c76560 kvstore shards replicated_sql)
raftkit_release(0.4.0 66d36dd kvstore shards replicated_sql)
raftkit_release(0.5.0 b1954130 kvstore shards replicated_sql)
raftkit_release(0.6.0 33f4dee1 kvstore shards replicated_sql sharded-word-count)
raftkit_release(0.7.0 28c61311 kvstore shards replicated_sql sharded-word-count)
raftkit_release(0.8.0 3c7dba5e kvstore shards replicated_sql sharded-word-count counter raftkit-ctl)
