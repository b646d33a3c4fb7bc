raftkit_layer(core
  COMPONENT core
  SOURCES election.cpp follower.cpp leader.cpp lineage.cpp log.cpp membership.cpp membership_changer.cpp progress.cpp
          raft.cpp raft_options.cpp raw_node.cpp ready.cpp reliance.cpp replication.cpp tracker.cpp witness_role.cpp
          witnesses.cpp
  PUBLIC raftkit::base)

# As one translation unit, and inlined beyond what g++ would do by itself: its functions are small and call each other
# across files. And g++ would merge neighbouring 64-bit numbers into one 128-bit store or load; a processor waits when it
# loads as a whole what it has just stored in parts. Together a quarter less time per proposal (tests/bench/core_bench.cpp).
set_target_properties(raftkit_core PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0)
target_compile_options(raftkit_core PRIVATE
  $<$<CXX_COMPILER_ID:GNU>:-fno-semantic-interposition -fno-tree-slp-vectorize -finline-limit=600>
  $<$<CXX_COMPILER_ID:GNU>:--param=inline-unit-growth=200>)
