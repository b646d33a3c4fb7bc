# Registers tests, and assigns each to a lane. docs/testing.md describes the lanes.

# The patterns match whole test names. A test is long if a part lists it, and else takes turns if take_turns() lists it. Of the
# others, the following are quick, and the rest are in the lane `ci`.
set(RAFTKIT_LANE_quick
  "unit/(base|core|driver|sessions|shared_log|storage|wire|config|logging|tls|transport|host|hub|witness|guest|service|rocksdb)"
  "conformance/.*" "property/(simulation|simulated_(hosts|witness|damage))_brief"
  "cluster/quickstart" "tidy/(layers|functions|links)")

# take_turns(<turn> <pattern> <subject>...)
# .ci/run runs these slow tests when the seed picks their turn, and when their subject has changed. A subject is a file or a
# folder, and the files that a test's command names belong to it. The turns should take equally long, including their builds.
function(take_turns turn pattern)
  string(MAKE_C_IDENTIFIER "${pattern}" key)
  set(RAFTKIT_TURNS ${RAFTKIT_TURNS} ${key} PARENT_SCOPE)
  set(RAFTKIT_TURN_${key} ${turn} ${pattern} ${ARGN} PARENT_SCOPE)
endfunction()
set(kv examples/kvstore)
set(simulated src/base src/core src/driver src/hub src/runtime src/sessions src/storage src/wire)
set(packaging CMakeLists.txt src/CMakeLists.txt src/cmake)

take_turns(0 "package/(examples_of_.*|outside_ledger)" include tests/consumer)
take_turns(0 "cluster/(auth_.*|differential_auth|rights)" ${kv}/auth ${kv}/rpc/auth tests/differential)
take_turns(0 "cluster/(memory_caps|mixed_clients|limits|catch_up)" ${kv}/grpc ${kv}/process ${kv}/responses ${kv}/watch)
take_turns(0 "cluster/(site_loss|bad_links.*|hanging_disk|new_member_with_late_clock)" src/transport src/tls tests/jepsen-lite)
take_turns(0 "cluster/(shards_faults|upgrade_to_hosts)" src/hub examples/shards)
take_turns(0 "cluster/grpc_.*" src/transport examples/grpc)

take_turns(1 "package/(consumer|parent)" ${packaging} tests/consumer docs/embedding.md)
take_turns(1 "tidy/headers" include)
take_turns(1 "property/(cores|plans|quiet_hour|simulation|simulated_(hosts|moves|witness|restores))" ${simulated} src/testing tests/property)
take_turns(1 "cluster/(reconfigurations|late_member|runbooks|hosts)" src/assembly ${kv}/deploy docs)
take_turns(1 "cluster/(differential|etcdctl_transcript|go_clients|gateway|clients)"
           ${kv}/gateway ${kv}/http ${kv}/json ${kv}/lease ${kv}/rpc ${kv}/server ${kv}/state_machine ${kv}/watch
           tests/clients tests/differential)
take_turns(1 "cluster/invocations" src/config tests/invocations)

take_turns(2 "package/debian" ${packaging} ${kv}/package tests/packages)
take_turns(2 "tidy/benchmarks" tests/bench tests/jepsen-lite)
take_turns(2 "cluster/(notices_.*|power_cut_notices_no_sync)" tests/jepsen-lite)
take_turns(2 "property/(hooks|simulation_(notices|shrinks)_.*)" src/testing tests/property)
take_turns(2 "unit/(simulator|simulated_example|jobs_example|sqlite_example)"
           src/testing tests/unit/testing examples/jobs examples/simulated examples/sqlite)
take_turns(2 "(unit/rocksdb_example|cluster/word_count)" src/rocks examples/rocksdb)
take_turns(2 "(property/placement_large|cluster/sharded_word_count)" src/placement examples/rocksdb)
take_turns(2 "cluster/control_(hosts|page)" src/control src/ctl src/placement docs/control.md)
take_turns(2 "cluster/tutorial" src/ctl examples/counter examples/rocksdb docs/tutorial.md)
take_turns(2 "cluster/(full_disks|ways_out|hardship|power_cut)" src/storage ${kv}/maintenance ${kv}/mvcc docs/troubleshooting.md)
take_turns(2 "cluster/(round_trips|etcd_directories)" ${kv}/backup ${kv}/migration)
take_turns(2 "cluster/(methods_with_)?setups" tests/jepsen-lite tests/states)

# The long tests, by the part of .ci/long that runs them. The first part that matches has the test.
set(RAFTKIT_LONG_PARTS upgrade older clusters packages fresh seeds)
set(RAFTKIT_PART_upgrade "cluster/(mixed_versions|released_data)_${RAFTKIT_PREVIOUS_VERSION}" "cluster/verdicts_after_upgrade")
set(RAFTKIT_PART_older "cluster/(mixed_versions_.*|released_data_.*|witnesses_after_upgrade|upgrade_release_to_hosts)")
set(RAFTKIT_PART_clusters
  "cluster/(site_loss_[35]|witness_under_faults_[35]|shards_faults_1000|auth_guards_stalls|kill_leaders|.*_long)"
  "cluster/(states|kubernetes.*|rights_under_faults|witness_bytes|npm_clients)" "unit/million_leases")
set(RAFTKIT_PART_packages "package/(containers|on_bare_debian|way_.*|examples_of_0.[1-5].0|outside_(queue|sqlite|metastore|respkv|workq))")
set(RAFTKIT_PART_fresh "property/.*_fresh")
set(RAFTKIT_PART_seeds "property/(.*_model_large|.*_many.*)")

# What .ci/run runs once more under the sanitizer that the seed picks. .ci/long runs the other default tests too.
set(RAFTKIT_LANE_tsan
  "sanitizer/.*" "cluster/(linearizable_brief|rights|site_loss|round_trips|jobs_backup|shards_faults|encryption)")
set(RAFTKIT_LANE_asan ${RAFTKIT_LANE_tsan} "fuzz/(messages|requests|snapshot_stream|wal_records|history_block|jwt|simple_token)")
# .ci/long leaves these out under ThreadSanitizer, because each core or simulated cluster runs on one thread. Two simulations
# remain: simulation_brief, which may use LevelDB, and simulated_witness, which runs two seeds at once.
set(RAFTKIT_LANE_sequential
  "unit/(core|driver|hub|simulator|.*_example)" "conformance/.*"
  "property/(cores.*|plans.*|placement.*|hooks|pinned_plans|quiet_hour|.*_model|simulation|simulation_files)"
  "property/simulated_(hosts|moves|restores|.*_brief)")

# is_listed(<variable> <name> <pattern>...)
function(is_listed variable name)
  set(${variable} FALSE PARENT_SCOPE)
  foreach(pattern IN LISTS ARGN)
    if(name MATCHES "^${pattern}$")
      set(${variable} TRUE PARENT_SCOPE)
    endif()
  endforeach()
endfunction()

# find_lane(<name>): sets `labels` to the test's lane, followed by its part or turn, and `subject`.
function(find_lane name)
  set(subject "" PARENT_SCOPE)
  foreach(part IN LISTS RAFTKIT_LONG_PARTS)
    is_listed(is_long ${name} ${RAFTKIT_PART_${part}})
    if(is_long)
      set(labels long part_${part} PARENT_SCOPE)
      return()
    endif()
  endforeach()
  foreach(key IN LISTS RAFTKIT_TURNS)
    set(row ${RAFTKIT_TURN_${key}})
    list(POP_FRONT row turn pattern)
    if(name MATCHES "^${pattern}$")
      set(labels ci turn_${turn} PARENT_SCOPE)
      list(JOIN row " " subject)
      set(subject "${subject}" PARENT_SCOPE)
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
  # selection.py reads the targets and the subject from here.
  set(variables "RAFTKIT_SHARED_DIR=set:${RAFTKIT_SHARED_DIR}" "RAFTKIT_SLOWDOWN=set:${slowdown}" "RAFTKIT_TARGETS=set:${targets}"
                "RAFTKIT_SUBJECT=set:${subject}")
  set_tests_properties(${name} PROPERTIES
    LABELS "${kind};${labels}" TIMEOUT ${ARG_TIMEOUT} SKIP_RETURN_CODE 77 ENVIRONMENT_MODIFICATION "${variables}")
  if(kind STREQUAL "cluster")
    set_tests_properties(${name} PROPERTIES COST 50)
    if(RAFTKIT_SANITIZE)  # Two instrumented clusters would starve each other.
      set_tests_properties(${name} PROPERTIES RESOURCE_LOCK instrumented_cluster COST 2000)
    endif()
  endif()
endfunction()
