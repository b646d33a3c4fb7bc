# Scenarios with real servers, told by etcdctl.

# scenario(<name> <timeout in seconds> <argument>... [SCRIPT <name>] [NEEDS <target>...]): runs NAME.py.
function(scenario name timeout)
  cmake_parse_arguments(ARG "" "SCRIPT" "NEEDS" ${ARGN})
  if(NOT ARG_SCRIPT)
    set(ARG_SCRIPT ${name})
  endif()
  raftkit_test_ports(port)
  raftkit_test(cluster/${name} TIMEOUT ${timeout} NEEDS ${ARG_NEEDS}
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/${ARG_SCRIPT}.py --kvstore $<TARGET_FILE:kvstore>
            --port ${port} --directory ${CMAKE_CURRENT_BINARY_DIR}/${name}.data ${ARG_UNPARSED_ARGUMENTS})
endfunction()

scenario(etcdctl_transcript 300)
scenario(clients 300 --jobs 3)
scenario(encryption 300 --jobs 3)
scenario(port_guards 400 --jobs 3 NEEDS booking)
scenario(etcd_directories 300 --jobs 2)
scenario(current_etcd 300 --jobs 3 NEEDS go-programs)
scenario(full_disks 900 --jobs 3)
scenario(honest_clients 300 --jobs 3)
scenario(recoveries 300 --jobs 3)
scenario(log_repairs 300 --jobs 3)
scenario(repair_clients_long 900 SCRIPT repair_clients NEEDS go-programs)
scenario(ways_out 300 --jobs 3)
scenario(limits 300 --jobs 2)
scenario(monitoring 120 --jobs 2)
scenario(options 300 --jobs 3)
scenario(reconfigurations 300)
scenario(runbooks 300 --jobs 3 NEEDS raftkit-inspect go-programs)
set(round_trips --jobs 3 --seed {seed} --go-calls ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/go-calls SCRIPT round_trips NEEDS go-programs)
scenario(round_trips 300 ${round_trips})
scenario(round_trips_long 3600 --seeds 20 ${round_trips})
scenario(refusals 300 --jobs 3 --inspect $<TARGET_FILE:raftkit-inspect>)
set(verdicts --jobs 3 --inspect $<TARGET_FILE:raftkit-inspect>)
scenario(verdicts 300 ${verdicts})
scenario(verdicts_after_upgrade 1200 ${verdicts} --older ${RAFTKIT_RELEASE_0.5.0} SCRIPT verdicts NEEDS released_0.5.0)
scenario(witnesses 300 --jobs 3)
scenario(mixed_versions 1800 NEEDS released_${RAFTKIT_PREVIOUS_VERSION})
foreach(version IN LISTS RAFTKIT_RELEASES)
  scenario(older_data_${version} 900 --older ${RAFTKIT_RELEASE_${version}} SCRIPT older_data NEEDS released_${version})
  if(version VERSION_GREATER_EQUAL 0.3.0)
    scenario(released_data_${version} 1200 --jobs 3 --older ${RAFTKIT_RELEASE_${version}} SCRIPT released_data
             NEEDS released_${version} shards $<TARGET_NAME_IF_EXISTS:replicated_sql>)
  endif()
endforeach()
scenario(quota_upgrade 1200 --jobs 3 --compressing ${RAFTKIT_RELEASE_0.6.0} --extending ${RAFTKIT_RELEASE_0.7.0}
         NEEDS released_0.6.0 released_0.7.0)
raftkit_test(cluster/outside_data
  NEEDS shards counter lease jobs raftkit-ctl $<TARGET_NAME_IF_EXISTS:replicated_sql> $<TARGET_NAME_IF_EXISTS:sharded-word-count>
  COMMAND {shared}/released/check $<TARGET_FILE:kvstore>)
set_tests_properties(cluster/outside_data PROPERTIES RUN_SERIAL ON)  # It chooses its own ports.
scenario(auth_guards 300 --jobs 3 NEEDS go-programs)
foreach(part listeners logins members service stalls tokens)
  scenario(auth_guards_${part} 300 --jobs 3 NEEDS go-programs)
endforeach()
raftkit_waiting_tests(cluster/etcdctl_transcript cluster/reconfigurations cluster/refusals)
if(RAFTKIT_SANITIZE)  # sanitizers need memory of their own
  scenario(catch_up 300 --memory-mib 0)
  scenario(repairs 300 --jobs 3)
else()
  scenario(catch_up 300)
  scenario(memory_caps 600 --jobs 2)
  scenario(mixed_clients 600)
  scenario(catch_up_long 1800 --mib 1024 SCRIPT catch_up)
  add_library(failing_reads MODULE failing_reads.cpp)  # a sanitizer wants to be loaded first
  scenario(repairs 300 --jobs 3 --library $<TARGET_FILE:failing_reads>)
  scenario(repairs_quarter 1200 --jobs 3 --trials 30 --library $<TARGET_FILE:failing_reads> SCRIPT repairs)
  scenario(repairs_long 3600 --jobs 3 --trials 1000 --library $<TARGET_FILE:failing_reads> SCRIPT repairs)
  scenario(hardship 300 --seconds 30 --library $<TARGET_FILE:failing_reads>)
  scenario(hardship_long 1200 --library $<TARGET_FILE:failing_reads> SCRIPT hardship)
  raftkit_test(cluster/hosts TIMEOUT 300  # of which it needs twenty
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/hosts.py --kvstore $<TARGET_FILE:kvstore>
            --directory ${CMAKE_CURRENT_BINARY_DIR}/hosts.data)
endif()

raftkit_test(cluster/witness_bytes TIMEOUT 400  # as root, in a network of its own
  COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/witness_bytes.py --kvstore $<TARGET_FILE:kvstore>
          --directory ${CMAKE_CURRENT_BINARY_DIR}/witness_bytes.data)

# Programs that embed raftkit.
raftkit_test_ports(port)
raftkit_test(cluster/jobs TIMEOUT 120
  COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/jobs.py --program $<TARGET_FILE:jobs> --waits --port ${port}
          --directory ${CMAKE_CURRENT_BINARY_DIR}/jobs.data)
raftkit_test_ports(port)
raftkit_test(cluster/jobs_backup TIMEOUT 120
  COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/jobs_backup.py --program $<TARGET_FILE:jobs>
          --inspect $<TARGET_FILE:raftkit-inspect> --port ${port} --directory ${CMAKE_CURRENT_BINARY_DIR}/jobs_backup.data)
if(TARGET replicated_sql)
  raftkit_test_ports(port)
  raftkit_test(cluster/sqlite_service TIMEOUT 180
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/sqlite_service.py --program $<TARGET_FILE:replicated_sql>
            --port ${port} --directory ${CMAKE_CURRENT_BINARY_DIR}/sqlite_service.data --repairs)
endif()
if(TARGET word-count)
  raftkit_test_ports(port)
  raftkit_test(cluster/word_count TIMEOUT 120
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/word_count.py $<TARGET_FILE:word-count> ${port})
  raftkit_test_ports(port)
  raftkit_test(cluster/sharded_word_count TIMEOUT 300
    COMMAND ${Python3_EXECUTABLE} ${PROJECT_SOURCE_DIR}/examples/rocksdb/demo.py $<TARGET_FILE:sharded-word-count> --port ${port}
            --heartbeat-interval=50 --election-timeout=500)
  scenario(host_repairs 300 --jobs 3 --trials 6 NEEDS sharded-word-count raftkit-ctl)
  if(TARGET failing_reads)
    scenario(host_repairs_long 1800 --jobs 3 --trials 1000 --library $<TARGET_FILE:failing_reads> SCRIPT host_repairs
             NEEDS sharded-word-count raftkit-ctl)
  endif()
  raftkit_test(cluster/placed_faults TIMEOUT 900
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/placed_faults.py --program $<TARGET_FILE:sharded-word-count>
            --directory ${CMAKE_CURRENT_BINARY_DIR}/placed_faults.data)
  add_executable(typed_words typed_words.cpp)
  target_link_libraries(typed_words PRIVATE raftkit::raftkit raftkit::rocksdb raftkit_warnings)
  raftkit_test(cluster/client_faults TIMEOUT 900 NEEDS raftkit-ctl
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/client_faults.py --program $<TARGET_FILE:typed_words> --rounds 1
            --directory ${CMAKE_CURRENT_BINARY_DIR}/client_faults.data)
  raftkit_test_ports(port)
  raftkit_test(cluster/other_languages TIMEOUT 120
    COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/other_languages.sh $<TARGET_FILE:booking> ${port})
  add_executable(filling_word_count filling_word_count.cpp)
  target_link_libraries(filling_word_count PRIVATE raftkit::raftkit raftkit::rocksdb raftkit_warnings)
  set(full_disks ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/placed_full_disks.py --program $<TARGET_FILE:filling_word_count>)
  raftkit_test(cluster/placed_full_disks TIMEOUT 900 NEEDS raftkit-ctl
    COMMAND ${full_disks} --directory ${CMAKE_CURRENT_BINARY_DIR}/placed_full_disks.data)
  raftkit_test(cluster/placed_full_disks_8 TIMEOUT 900 NEEDS raftkit-ctl
    COMMAND ${full_disks} --directory ${CMAKE_CURRENT_BINARY_DIR}/placed_full_disks_8.data --rocksdb-threads=8)
  foreach(version IN ITEMS 0.6.0 0.7.0 ${RAFTKIT_PREVIOUS_VERSION})
    raftkit_test(cluster/placed_upgrade_${version} TIMEOUT 900 NEEDS released_${version} raftkit-ctl raftkit-inspect
      COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/placed_upgrade.py --program $<TARGET_FILE:sharded-word-count>
              --older ${RAFTKIT_RELEASE_${version}} --directory ${CMAKE_CURRENT_BINARY_DIR}/placed_upgrade_${version}.data)
  endforeach()
endif()
if(TARGET grpc_member)
  scenario(grpc_members 120 NEEDS grpc_member)
  raftkit_test(cluster/grpc_conformance TIMEOUT 300 COMMAND $<TARGET_FILE:grpc_conformance>)
  # gRPC is not instrumented, so its calls of memcpy and free look like races. Suppressing each report takes so long that the cases
  # time out. ThreadSanitizer still checks the reads and writes of compiled code.
  set_tests_properties(cluster/grpc_members cluster/grpc_conformance PROPERTIES ENVIRONMENT TSAN_OPTIONS=ignore_interceptors_accesses=1)
endif()

# Hosts with many groups.
add_executable(counter_host counter_host.cpp)
add_executable(shards shards/main.cpp)
foreach(program IN ITEMS counter_host shards)
  target_link_libraries(${program} PRIVATE raftkit::raftkit raftkit_warnings)
  raftkit_uses_asio(${program})
  raftkit_test_code(${program})
endforeach()
set(upgrade ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/upgrade_to_hosts.py --host $<TARGET_FILE:counter_host>)
raftkit_test_ports(port)
raftkit_test(cluster/upgrade_to_hosts TIMEOUT 200
  COMMAND ${upgrade} --older $<TARGET_FILE:counter> --port ${port} --directory ${CMAKE_CURRENT_BINARY_DIR}/upgrade_to_hosts.data)
raftkit_test_ports(port)
raftkit_test(cluster/upgrade_release_to_hosts TIMEOUT 1200 NEEDS released_${RAFTKIT_PREVIOUS_VERSION}
  COMMAND ${upgrade} --older ${RAFTKIT_PREVIOUS_COMMIT} --port ${port}
          --directory ${CMAKE_CURRENT_BINARY_DIR}/upgrade_release_to_hosts.data)

# judged_by(<name> <timeout in seconds> ARGUMENT...): NAME.py, whose programs use etcd's own clients. With --server etcd they
# judge etcd itself, and hold.
function(judged_by name timeout)
  raftkit_test_ports(port)
  raftkit_test(cluster/${name} TIMEOUT ${timeout}
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/${name}.py --server $<TARGET_FILE:kvstore>
            --port ${port} --directory ${CMAKE_CURRENT_BINARY_DIR}/${name}.data ${ARGN})
endfunction()

judged_by(gateway 200)
judged_by(go_clients 300 --program ${RAFTKIT_GO_CLIENTS} NEEDS go-programs)
set_tests_properties(cluster/go_clients PROPERTIES RUN_SERIAL ON)  # Its judges expect no election but those that they ask for.
judged_by(npm_clients 300)
judged_by(python_clients 300)
judged_by(auth_clients 300 --program ${RAFTKIT_GO_CLIENTS} NEEDS go-programs)

add_executable(lease lease.cpp)
target_link_libraries(lease PRIVATE raftkit::raftkit raftkit_warnings)
raftkit_test_code(lease)
