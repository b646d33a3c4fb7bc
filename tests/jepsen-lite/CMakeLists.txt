# Real servers, killed under load; and servers that are wrong on purpose, which the test has to notice.
foreach(name IN ITEMS wrong_early_acknowledgement wrong_local_reads wrong_stolen_locks wrong_torn_transactions)
  add_executable(kvstore_${name} ${name}.cpp)
  target_link_libraries(kvstore_${name} PRIVATE kvstore_server raftkit_warnings)
  raftkit_uses_asio(kvstore_${name})
  raftkit_test_code(kvstore_${name})
endforeach()

add_executable(jepsen-lite
  certificate_faults.cpp certificates.cpp client.cpp cluster.cpp fault.cpp lease_holders.cpp lists.cpp machine_faults.cpp
  machines.cpp main.cpp nemesis.cpp network.cpp network_faults.cpp options.cpp power_disk.cpp process_faults.cpp program.cpp
  coordination.cpp lock_holders.cpp service_check.cpp rights.cpp rights_check.cpp rights_root.cpp rights_user.cpp
  register_check.cpp registers.cpp replacement.cpp storm.cpp switch.cpp transfers.cpp watchers.cpp workload.cpp
  metrics.cpp reliance.cpp setups.cpp site_faults.cpp survivor_client.cpp)
target_include_directories(jepsen-lite PRIVATE ${PROJECT_SOURCE_DIR}/src ${PROJECT_SOURCE_DIR}/tests)
target_link_libraries(jepsen-lite PRIVATE raftkit::testing kvstore_client OpenSSL::Crypto raftkit_warnings)
raftkit_test_code(jepsen-lite)
if(NOT RAFTKIT_SANITIZE)  # a sanitizer wants to be loaded first
  add_library(slow_disk MODULE slow_disk.cpp)
  add_dependencies(jepsen-lite slow_disk)
  # The path is relative to the program, so that all builds share the program's objects in the compiler cache.
  set_target_properties(slow_disk PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
  target_compile_definitions(jepsen-lite PRIVATE JEPSEN_SLOW_DISK="$<TARGET_FILE_NAME:slow_disk>")
endif()

raftkit_unit_test(register_check testing SOURCES register_check.cpp register_check_test.cpp)
raftkit_unit_test(rights_check testing SOURCES rights_check.cpp rights_check_test.cpp)

# The same with a watch layer that has the mistake of a patch in tests/mutants. All that the linker wants of that layer is in
# the program, so that it takes nothing from kvstore_watch.
find_program(patch_program patch REQUIRED)
set(tree ${CMAKE_CURRENT_BINARY_DIR}/wrong_watches)
set(patch ${PROJECT_SOURCE_DIR}/tests/mutants/M108-watcher-misses-the-revision-it-asks-for.patch)
file(GLOB watch_files CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/examples/kvstore/watch/*pp)
set(sources ${watch_files})
list(FILTER sources INCLUDE REGEX "cpp$")
list(TRANSFORM sources REPLACE "^${PROJECT_SOURCE_DIR}" ${tree})
add_custom_command(OUTPUT ${sources} VERBATIM
  COMMAND ${CMAKE_COMMAND} -E rm -rf ${tree}
  COMMAND ${CMAKE_COMMAND} -E copy_directory ${PROJECT_SOURCE_DIR}/examples/kvstore/watch ${tree}/examples/kvstore/watch
  COMMAND ${patch_program} --directory=${tree} --strip=1 --quiet --input=${patch}
  DEPENDS ${watch_files} ${patch})
add_executable(kvstore_wrong_watches ${PROJECT_SOURCE_DIR}/examples/kvstore/main.cpp ${sources})
target_include_directories(kvstore_wrong_watches BEFORE PRIVATE ${tree}/examples/kvstore)
target_link_libraries(kvstore_wrong_watches PRIVATE kvstore_server raftkit_warnings)
raftkit_uses_asio(kvstore_wrong_watches)
raftkit_test_code(kvstore_wrong_watches)

set(jepsen_lite COMMAND $<TARGET_FILE:jepsen-lite>)
if(RAFTKIT_SANITIZE)  # Only the servers are instrumented. The clients come from the preset release, which is usually built already.
  add_custom_target(plain_jepsen_lite USES_TERMINAL VERBATIM WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}
    COMMAND flock build/release.lock ${CMAKE_COMMAND} --preset release --log-level=WARNING -DRAFTKIT_BUILD_TESTS=ON -DRAFTKIT_BUILD_EXAMPLES=ON
    COMMAND flock build/release.lock ${CMAKE_COMMAND} --build --preset release --target jepsen-lite)
  set_target_properties(jepsen-lite PROPERTIES EXCLUDE_FROM_ALL ON)
  set(jepsen_lite NEEDS plain_jepsen_lite COMMAND ${PROJECT_SOURCE_DIR}/build/release/bin/jepsen-lite)
endif()

# jepsen_test(<name> <server> <verdict> <option>...): as root, if it asks for faults or power cuts.
function(jepsen_test name server verdict)
  raftkit_test_ports(port)
  raftkit_test(cluster/${name}
    ${jepsen_lite} --server $<TARGET_FILE:${server}> --expect ${verdict} --seed {seed} ${ARGN}
    --port ${port} --directory ${CMAKE_CURRENT_BINARY_DIR}/${name}.data)
endfunction()
jepsen_test(linearizable_brief kvstore linearizable --seconds 8)
jepsen_test(linearizable kvstore linearizable --seconds 20)
jepsen_test(faults kvstore linearizable --seconds 15 --faults all --members 3)
# One round each. The first disk that hangs is the leader's.
jepsen_test(late_member kvstore linearizable --faults late-member --workloads leases,locks,watches --members 3 --seconds 1)
jepsen_test(hanging_disk kvstore linearizable --faults hanging-disk --workloads leases,locks,watches --members 3 --seconds 1)
# With this seed a new member makes its first TLS connections while its clock is two hours behind.
jepsen_test(new_member_with_late_clock kvstore linearizable
            --faults members,certificates,clock --workloads leases --members 3 --seconds 1 --seed 6)
jepsen_test(rights kvstore linearizable --workloads rights --seconds 12)
# Two sites and a witness. A busy machine can delay any write, so only the long runs limit the time for which writes stop.
jepsen_test(site_loss kvstore linearizable --witness yes --members 3 --faults site --seconds 10)
set(bad_links kvstore linearizable --faults bandwidth,firewall,slow-log --members 3 --seconds 12)
jepsen_test(bad_links ${bad_links})
jepsen_test(bad_links_with_witness ${bad_links} --witness yes)
jepsen_test(notices_stolen_locks kvstore_wrong_stolen_locks locks --workloads locks --seconds 1)
jepsen_test(notices_early_acknowledgement kvstore_wrong_early_acknowledgement registers --seconds 6)
# Without a partition, a member is so rarely behind that one run in six saw no stale read.
jepsen_test(notices_local_reads kvstore_wrong_local_reads registers
            --faults partition --members 3 --workloads registers --seconds 6)
# A member that is cut off has old leases and lists for all that time.
jepsen_test(notices_late_members kvstore_wrong_local_reads lists,transfers,leases
            --faults partition --members 3 --seconds 16 --seed 4)
jepsen_test(notices_torn_transactions kvstore_wrong_torn_transactions transfers --seconds 2)
jepsen_test(notices_wrong_watches kvstore_wrong_watches watches --seconds 6)

jepsen_test(faults_long kvstore linearizable --faults all --seconds 120)
jepsen_test(kills_long kvstore linearizable --faults kill --members 3 --seconds 180)
jepsen_test(rights_under_faults kvstore linearizable --workloads rights --faults all --members 3 --seconds 90)
foreach(members IN ITEMS 3 5)
  set(with_witness kvstore linearizable --witness yes --members ${members})
  # 3000 ms are three election timeouts.
  jepsen_test(site_loss_${members} ${with_witness} --faults site --longest-gap 3000 --seconds 120)
  set_tests_properties(cluster/site_loss_${members} PROPERTIES RUN_SERIAL ON)
  jepsen_test(witness_under_faults_${members} ${with_witness} --faults all --seconds 90)
endforeach()

jepsen_test(power_cut kvstore linearizable --power-cuts 6)
if(NOT RAFTKIT_SANITIZE)  # a sanitizer wants to be loaded first
  add_library(no_sync MODULE no_sync.cpp)
  jepsen_test(power_cut_notices_no_sync kvstore violation --power-cuts 6)
  add_dependencies(jepsen-lite no_sync)
  set_tests_properties(cluster/power_cut_notices_no_sync PROPERTIES ENVIRONMENT LD_PRELOAD=$<TARGET_FILE:no_sync>)
endif()

# The seed picks the combinations.
if(NOT RAFTKIT_SANITIZE)
  raftkit_test_ports(port)
  set(setups COMMAND ${Python3_EXECUTABLE} ${PROJECT_SOURCE_DIR}/tests/scenario/setups.py --seed {seed})
  set(run -- $<TARGET_FILE:jepsen-lite> --server $<TARGET_FILE:kvstore> --port ${port} --members 3
          --faults members,partition,pause,full-disk,kill,power)
  raftkit_test(cluster/setups ${setups} ${run} --seconds 15 --directory ${CMAKE_CURRENT_BINARY_DIR}/setups.data)
  set(setup_tests setups_quarter setups_long)
  set(setup_counts 2 7)
  foreach(name count IN ZIP_LISTS setup_tests setup_counts)
    raftkit_test(cluster/${name} TIMEOUT 3600 NEEDS released_${RAFTKIT_PREVIOUS_VERSION}
                 ${setups} --older ${RAFTKIT_PREVIOUS_COMMIT} --combinations ${count} ${run} --seconds 45
                 --directory ${CMAKE_CURRENT_BINARY_DIR}/${name}.data)
  endforeach()
endif()
