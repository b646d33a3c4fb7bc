# Scenarios with real servers, told by etcdctl.

# scenario(<name> <timeout in seconds> ARGUMENT...): NAME.py.
function(scenario name timeout)
  raftkit_test_ports(port)
  raftkit_cluster_test(${name} TIMEOUT ${timeout}
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/${name}.py --kvstore $<TARGET_FILE:kvstore>
            --port ${port} --directory ${CMAKE_CURRENT_BINARY_DIR}/${name}.data ${ARGN})
endfunction()

scenario(etcdctl_transcript 300)
scenario(clients 300 --jobs 3)
scenario(encryption 300 --jobs 3)
scenario(etcd_directories 300 --jobs 2)
scenario(limits 300 --jobs 2)
scenario(monitoring 120 --jobs 2)
scenario(options 300 --jobs 3)
scenario(reconfigurations 300)
scenario(runbooks 300 --jobs 3)
scenario(round_trips 300 --jobs 3 --go-calls ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/go-calls)
scenario(refusals 300 --jobs 3 --inspect $<TARGET_FILE:raftkit-inspect>)
scenario(witnesses 300 --jobs 3)
raftkit_test_ports(port)
raftkit_cluster_test(witnesses_after_upgrade TIMEOUT 1200  # it may have to build the release
  COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/witnesses.py --kvstore $<TARGET_FILE:kvstore> --older a66942f
          --port ${port} --directory ${CMAKE_CURRENT_BINARY_DIR}/witnesses_after_upgrade.data
  CONFIGURATIONS long)
scenario(auth_guards 300 --jobs 3)
foreach(part listeners logins members service tokens)
  scenario(auth_guards_${part} 300 --jobs 3)
endforeach()
raftkit_test_ports(port)
raftkit_cluster_test(auth_guards_stalls TIMEOUT 300  # waits for a minute
  COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/auth_guards_stalls.py --kvstore $<TARGET_FILE:kvstore>
          --port ${port} --directory ${CMAKE_CURRENT_BINARY_DIR}/auth_guards_stalls.data
  CONFIGURATIONS long)
raftkit_waiting_tests(cluster/etcdctl_transcript cluster/reconfigurations cluster/refusals)
if(RAFTKIT_SANITIZE)  # sanitizers need memory of their own
  scenario(catch_up 300 --memory-mib 0)
else()
  scenario(catch_up 300)
  add_library(failing_reads MODULE failing_reads.cpp)  # a sanitizer wants to be loaded first
  scenario(hardship 300 --seconds 30 --library $<TARGET_FILE:failing_reads>)
  raftkit_cluster_test(hosts TIMEOUT 300  # of which it needs twenty
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/hosts.py --kvstore $<TARGET_FILE:kvstore>
            --directory ${CMAKE_CURRENT_BINARY_DIR}/hosts.data)
endif()

raftkit_cluster_test(witness_bytes TIMEOUT 400  # as root, in a network of its own
  COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/witness_bytes.py --kvstore $<TARGET_FILE:kvstore>
          --directory ${CMAKE_CURRENT_BINARY_DIR}/witness_bytes.data)

# A program that embeds raftkit, and one that was written for the first release, if it is there.
raftkit_test_ports(port)
raftkit_cluster_test(jobs TIMEOUT 120
  COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/jobs.py --program $<TARGET_FILE:jobs> --port ${port}
          --directory ${CMAKE_CURRENT_BINARY_DIR}/jobs.data)
raftkit_test_ports(port)
raftkit_cluster_test(jobs_backup TIMEOUT 120
  COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/jobs_backup.py --program $<TARGET_FILE:jobs>
          --inspect $<TARGET_FILE:raftkit-inspect> --port ${port} --directory ${CMAKE_CURRENT_BINARY_DIR}/jobs_backup.data)
if(TARGET replicated_sql)
  raftkit_test_ports(port)
  raftkit_cluster_test(sqlite_service TIMEOUT 180
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/sqlite_service.py --program $<TARGET_FILE:replicated_sql>
            --port ${port} --directory ${CMAKE_CURRENT_BINARY_DIR}/sqlite_service.data)
endif()

# Hosts with many groups. The tests under faults need root, and have a network of their own.
add_executable(counter_host counter_host.cpp)
target_link_libraries(counter_host PRIVATE raftkit::raftkit raftkit_warnings)
raftkit_uses_asio(counter_host)
raftkit_test_code(counter_host)
raftkit_test_ports(port)
raftkit_cluster_test(shards_demo TIMEOUT 300
  COMMAND ${Python3_EXECUTABLE} ${PROJECT_SOURCE_DIR}/examples/shards/demo.py --program $<TARGET_FILE:shards> --port ${port}
          --groups 32 --heartbeat-interval=20 --election-timeout=200)
set(shards_faults ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/shards_faults.py --program $<TARGET_FILE:shards>)
raftkit_cluster_test(shards_faults TIMEOUT 300
  COMMAND ${shards_faults} --directory ${CMAKE_CURRENT_BINARY_DIR}/shards_faults.data --groups 48 --rounds 1 --pause 0.5
          --election-timeout=300)
raftkit_cluster_test(shards_faults_1000 TIMEOUT 900
  COMMAND ${shards_faults} --directory ${CMAKE_CURRENT_BINARY_DIR}/shards_faults_1000.data
  CONFIGURATIONS long)
set(upgrade ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/upgrade_to_hosts.py --host $<TARGET_FILE:counter_host>)
raftkit_test_ports(port)
raftkit_cluster_test(upgrade_to_hosts TIMEOUT 200
  COMMAND ${upgrade} --older $<TARGET_FILE:counter> --port ${port} --directory ${CMAKE_CURRENT_BINARY_DIR}/upgrade_to_hosts.data)
raftkit_test_ports(port)
raftkit_cluster_test(upgrade_release_to_hosts TIMEOUT 1200  # it may have to build the release
  COMMAND ${upgrade} --older a66942f --port ${port} --directory ${CMAKE_CURRENT_BINARY_DIR}/upgrade_release_to_hosts.data
  CONFIGURATIONS long)

# judged_by(<name> <timeout in seconds> ARGUMENT...): NAME.py, whose programs use etcd's own clients. With --server etcd they
# judge etcd itself, and hold.
function(judged_by name timeout)
  raftkit_test_ports(port)
  raftkit_cluster_test(${name} TIMEOUT ${timeout}
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/${name}.py --server $<TARGET_FILE:kvstore>
            --port ${port} --directory ${CMAKE_CURRENT_BINARY_DIR}/${name}.data ${ARGN})
endfunction()

judged_by(gateway 200)
judged_by(go_clients 300 --program ${RAFTKIT_GO_CLIENTS})
judged_by(npm_clients 300)
judged_by(auth_clients 300 --program ${RAFTKIT_GO_CLIENTS})
