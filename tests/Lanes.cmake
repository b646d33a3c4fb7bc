# Registers tests, and assigns each to a lane. docs/testing.md describes the lanes.

# The patterns match whole test names. A test is long if a part lists it. Of the others, the following are quick, and the rest are in
# the lane `ci`.
set(RAFTKIT_LANE_quick
  "unit/(base|core|driver|sessions|shared_log|storage|wire|config|logging|tls|transport|host|hub|witness|guest|service|rocksdb)"
  "unit/(placement|control|timers|placed_service|placed_founding|typed|client)"
  "conformance/.*" "property/(simulation|simulated_(hosts|moves|placement))_brief"
  "cluster/quickstart" "tidy/(layers|functions|links)")

# The long tests, by the step of .ci/release or the part of .ci/long that runs them. The first that matches has the test.
set(RAFTKIT_LONG_PARTS simulations faults upgrade packages seeds clusters older ways)
set(RAFTKIT_PART_simulations "property/.*_release")
set(RAFTKIT_PART_faults "cluster/(faults_long|witness_under_faults_3|placed_faults|client_faults|placed_full_disks.*|kubernetes|.*_quarter)")
set(RAFTKIT_PART_upgrade "cluster/(mixed_versions|quota_upgrade)" "cluster/(released_data|placed_upgrade)_${RAFTKIT_PREVIOUS_VERSION}")
set(RAFTKIT_PART_packages "package/(containers|debian|on_bare_debian|released_examples|outside_(queue|sqlite|metastore|respkv|workq|seats|catalog))")
set(RAFTKIT_PART_seeds "property/(.*_model_large|.*_many.*)")
set(RAFTKIT_PART_clusters
  "cluster/(site_loss_[35]|witness_under_faults_5|auth_guards_stalls|.*_long)"
  "cluster/(states|kubernetes_.*|rights_under_faults|witness_bytes|npm_clients)" "unit/million_leases")
set(RAFTKIT_PART_older "cluster/((older_data|released_data|placed_upgrade)_.*|verdicts_after_upgrade|upgrade_release_to_hosts)")
set(RAFTKIT_PART_ways "package/way_.*")

# What .ci/release runs once more under each sanitizer. sharded_word_count is a placed cluster of Services on RocksDB.
set(sanitized "sanitizer/.*" "unit/(service|placed_service|placed_founding|control|typed|client)"
              "cluster/(linearizable_brief|rights|site_loss|round_trips|jobs_backup|host_repairs|encryption|sharded_word_count)")
set(RAFTKIT_LANE_tsan ${sanitized} "unit/(host|transport)")
set(RAFTKIT_LANE_asan ${sanitized} "unit/(core|driver|storage)"
                      "fuzz/(messages|requests|client_calls|snapshot_stream|wal_records|history_block|jwt|simple_token)")
# .ci/long leaves these out under ThreadSanitizer, because each core or simulated cluster runs on one thread. One simulation
# remains: property/simulation, which may use LevelDB, and runs two seeds at once.
set(RAFTKIT_LANE_sequential
  "unit/(core|driver|hub|placement|timers|simulator|.*_example)" "conformance/.*"
  "property/(cores.*|plans.*|hooks|pinned_plans|quiet_hour|.*_model|simulation_brief|simulation_files)"
  "property/(simulated_.*|starts.*)")

# is_listed(<variable> <name> <pattern>...)
function(is_listed variable name)
  set(${variable} FALSE PARENT_SCOPE)
  foreach(pattern IN LISTS ARGN)
    if(name MATCHES "^${pattern}$")
      set(${variable} TRUE PARENT_SCOPE)
    endif()
  endforeach()
endfunction()

# find_lane(<name>): sets `labels` to the test's lane, followed by its part.
function(find_lane name)
  foreach(part IN LISTS RAFTKIT_LONG_PARTS)
    is_listed(is_long ${name} ${RAFTKIT_PART_${part}})
    if(is_long)
      set(labels long part_${part} PARENT_SCOPE)
      return()
    endif()
  endforeach()
  is_listed(is_quick ${name} ${RAFTKIT_LANE_quick})
  set(labels ci PARENT_SCOPE)
  if(is_quick)
    set(labels quick PARENT_SCOPE)
  endif()
endfunction()

# raftkit_test(<kind>/<name> [TIMEOUT <seconds>] [NEEDS <target>...] COMMAND <word>...)
# run_test.py runs the command, and replaces {seed} and {shared} in it. tests/run.sh builds the targets that NEEDS lists, and
# each $<TARGET_FILE:...> of the command. The test's labels are its kind, its lane, and the names of the other lists that have it.
function(raftkit_test name)
  cmake_parse_arguments(PARSE_ARGV 1 ARG "" "TIMEOUT" "NEEDS;COMMAND")
  find_lane(${name})
  set(configurations)
  if("long" IN_LIST labels)
    set(configurations CONFIGURATIONS long)
  endif()
  foreach(list IN ITEMS asan tsan sequential)
    is_listed(has_label ${name} ${RAFTKIT_LANE_${list}})
    if(has_label)
      list(APPEND labels ${list})
    endif()
  endforeach()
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
  # selection.py reads the targets from here.
  set(variables "RAFTKIT_SHARED_DIR=set:${RAFTKIT_SHARED_DIR}" "RAFTKIT_SLOWDOWN=set:${slowdown}" "RAFTKIT_TARGETS=set:${targets}")
  set_tests_properties(${name} PROPERTIES
    LABELS "${kind};${labels}" TIMEOUT ${ARG_TIMEOUT} SKIP_RETURN_CODE 77 ENVIRONMENT_MODIFICATION "${variables}")
  if(kind STREQUAL "cluster")
    set_tests_properties(${name} PROPERTIES COST 50)
    if(RAFTKIT_SANITIZE)  # Two instrumented clusters would starve each other.
      set_tests_properties(${name} PROPERTIES RESOURCE_LOCK instrumented_cluster COST 2000)
    endif()
  endif()
endfunction()
