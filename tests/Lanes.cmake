# Registers tests, and assigns each to a lane. docs/testing.md describes the lanes.

# The patterns match whole test names. A test that matches neither of the first two lists is in the lane `ci`.
set(RAFTKIT_LANE_quick
  "unit/.*" "conformance/.*" "property/.*_brief"
  "cluster/(quickstart|linearizable_brief|jobs_backup|shards_demo)" "tidy/(layers|functions|links|runner)")
set(RAFTKIT_LANE_long
  "unit/million_leases"
  "property/(witness_model_large|.*_many)"
  "cluster/(site_loss_[35]|witness_under_faults_[35]|shards_faults_1000|auth_guards_stalls|kill_leaders|.*_long)"
  "cluster/(witnesses_after_upgrade|upgrade_release_to_hosts|mixed_versions_0.[12].0)"
  "cluster/(states|kubernetes.*|rights_under_faults|witness_bytes|npm_clients)"
  "package/(containers|on_bare_debian|examples_of_0.[124].0|outside_queue|outside_sqlite)")
# These simulate whole clusters for a long time, so they are in the lane `ci`, which is optimized.
set(RAFTKIT_NOT_QUICK "unit/(simulator|simulated_example|jobs_example|sqlite_example)")

# What .ci/run runs once more under sanitizers. .ci/long runs the other default tests too.
set(RAFTKIT_LANE_tsan
  "sanitizer/.*" "cluster/(linearizable_brief|rights|site_loss|round_trips|jobs_backup|shards_faults|encryption)")
set(RAFTKIT_LANE_asan ${RAFTKIT_LANE_tsan} "fuzz/(messages|requests|snapshot_stream|wal_records|jwt|simple_token)")
# .ci/long leaves these out under ThreadSanitizer, because each core or simulated cluster runs on one thread. Two simulations
# remain: simulation_brief, which may use LevelDB, and simulated_witness, which runs two seeds at once.
set(RAFTKIT_LANE_sequential
  "unit/(core|driver|hub|simulator|.*_example)" "conformance/.*"
  "property/(cores.*|plans.*|hooks|pinned_plans|quiet_hour|witness_model|simulation|simulation_files)"
  "property/simulated_(hosts|restores|.*_brief)")

# raftkit_test(<kind>/<name> [TIMEOUT <seconds>] [NEEDS <target>...] COMMAND <word>...)
# run_test.py runs the command, and replaces {seed} and {shared} in it. tests/run.sh builds the targets that NEEDS lists, and
# each $<TARGET_FILE:...> of the command. The test's labels are its kind, its lane, and the names of the other lists that have it.
function(raftkit_test name)
  cmake_parse_arguments(PARSE_ARGV 1 ARG "" "TIMEOUT" "NEEDS;COMMAND")
  set(labels)
  foreach(lane IN ITEMS quick long asan tsan sequential)
    foreach(pattern IN LISTS RAFTKIT_LANE_${lane})
      if(name MATCHES "^${pattern}$")
        list(APPEND labels ${lane})
      endif()
    endforeach()
  endforeach()
  if(name MATCHES "^${RAFTKIT_NOT_QUICK}$")
    list(REMOVE_ITEM labels quick)
  endif()
  set(configurations)
  if("long" IN_LIST labels)
    set(configurations CONFIGURATIONS long)
  elseif(NOT "quick" IN_LIST labels)
    list(APPEND labels ci)
  endif()
  string(REGEX MATCH "^[a-z]+" kind ${name})
  string(REPLACE fuzz property kind ${kind})

  if(NOT ARG_TIMEOUT)
    set(ARG_TIMEOUT 600)
  endif()
  set(slowdown 1)
  if(RAFTKIT_SANITIZE)
    set(slowdown 6)
  endif()
  math(EXPR ARG_TIMEOUT "${ARG_TIMEOUT} * ${slowdown}")
  string(REGEX MATCHALL "<TARGET_FILE:[^>]+" targets "${ARG_COMMAND}")
  list(TRANSFORM targets REPLACE "<TARGET_FILE:" "")
  string(JOIN " " targets ${targets} ${ARG_NEEDS})
  set(emulator)  # ctest would supply it only to a program that it starts itself.
  if(CMAKE_CROSSCOMPILING AND ARG_COMMAND MATCHES "^[$]<TARGET_FILE:")
    set(emulator ${CMAKE_CROSSCOMPILING_EMULATOR})
  endif()
  add_test(NAME ${name} ${configurations}
           COMMAND ${Python3_EXECUTABLE} ${PROJECT_SOURCE_DIR}/tests/runner/run_test.py ${PROJECT_BINARY_DIR} ${name}
                   ${emulator} ${ARG_COMMAND})
  set_tests_properties(${name} PROPERTIES
    LABELS "${kind};${labels}" TIMEOUT ${ARG_TIMEOUT} SKIP_RETURN_CODE 77
    ENVIRONMENT_MODIFICATION "RAFTKIT_SHARED_DIR=set:${RAFTKIT_SHARED_DIR};RAFTKIT_TARGETS=set:${targets};RAFTKIT_SLOWDOWN=set:${slowdown}")
  if(kind STREQUAL "cluster")
    set_tests_properties(${name} PROPERTIES COST 50)
    if(RAFTKIT_SANITIZE)  # Two instrumented clusters would starve each other.
      set_tests_properties(${name} PROPERTIES RESOURCE_LOCK instrumented_cluster COST 2000)
    endif()
  endif()
endfunction()
