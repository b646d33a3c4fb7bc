# The page that history/history_page.cpp fills, as a string.
set(page ${CMAKE_CURRENT_SOURCE_DIR}/history/history_page.html)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${page})
file(READ ${page} page_content)
file(CONFIGURE OUTPUT generated/testing/history_page_template.hpp CONTENT
"// From src/testing/history/history_page.html.
inline constexpr char kHistoryPage[] = R\"page(@page_content@)page\";
" @ONLY)

raftkit_layer(testing
  SOURCES history/history.cpp history/history_check.cpp history/history_page.cpp history/linearizability.cpp
          history/list_machine.cpp
          simulation/fault_plan.cpp simulation/scenario.cpp simulation/shrink.cpp simulation/sim_checks.cpp simulation/sim_clients.cpp
          simulation/sim_cluster.cpp simulation/sim_faults.cpp simulation/sim_files.cpp simulation/sim_history.cpp simulation/sim_log.cpp
          simulation/sim_marks.cpp simulation/sim_network.cpp simulation/sim_session_clients.cpp simulation/sim_settings.cpp
          simulation/sim_transfer.cpp simulation/sim_transport.cpp simulation/sim_world.cpp simulation/simulation.cpp
          simulation/sim_outsider.cpp simulation/typed_workload.cpp
          simulation/checks/sim_cluster_time.cpp simulation/checks/sim_limits.cpp simulation/checks/sim_progress.cpp
          simulation/checks/sim_quiescence.cpp simulation/checks/sim_replica_checks.cpp simulation/checks/sim_states.cpp
          simulation/checks/sim_traffic.cpp simulation/checks/sim_watchers.cpp simulation/checks/witness_checks.cpp
          simulation/endings/sim_images.cpp simulation/endings/sim_lasting_faults.cpp simulation/endings/sim_move_mistakes.cpp
          simulation/endings/sim_recovery.cpp simulation/endings/sim_returns.cpp
          simulation/faults/sim_damage.cpp simulation/faults/sim_faults_groups.cpp simulation/faults/sim_faults_hosts.cpp
          simulation/faults/sim_faults_network.cpp simulation/faults/sim_log_faults.cpp simulation/faults/sim_log_loss.cpp
          simulation/hosts/sim_host.cpp simulation/hosts/sim_member_files.cpp simulation/hosts/sim_owner.cpp
          simulation/hosts/sim_replica.cpp simulation/hosts/sim_system.cpp
          simulation/operator/sim_backup.cpp simulation/operator/sim_move.cpp simulation/operator/sim_operator.cpp
          simulation/operator/sim_operator_changes.cpp
          simulation/placement/sim_cordons.cpp
          simulation/placement/sim_cuts.cpp simulation/placement/sim_diagnosis.cpp simulation/placement/sim_disks.cpp
          simulation/placement/sim_placement.cpp simulation/placement/sim_placement_judge.cpp
  PUBLIC raftkit::runtime raftkit::transport raftkit::client raftkit::typed Threads::Threads
  PRIVATE raftkit::storage raftkit::wire $<BUILD_INTERFACE:RaftkitDependency::nlohmann_json>)
target_include_directories(raftkit_testing PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/generated)
raftkit_uses_asio(raftkit_testing)
raftkit_private_names(history/history_page.cpp or_null)
raftkit_private_names(simulation/scenario.cpp kMost)
raftkit_private_names(simulation/sim_checks.cpp is_pre_vote)

# testing_part(<name> SOURCES ... LIBRARIES ...): a part of raftkit::testing that needs only some layers. raftkit's own tests
# link it as raftkit_testing_<name>, and so do not wait for the rest.
function(testing_part name)
  cmake_parse_arguments(ARG "" "" "SOURCES;LIBRARIES" ${ARGN})
  add_library(raftkit_${name} OBJECT ${ARG_SOURCES})
  target_include_directories(raftkit_${name} PRIVATE ${PROJECT_SOURCE_DIR}/src)
  target_link_libraries(raftkit_${name} PRIVATE raftkit::base raftkit_warnings)
  target_sources(raftkit_testing PRIVATE $<TARGET_OBJECTS:raftkit_${name}>)
  if(RAFTKIT_BUILD_TESTS)
    add_library(raftkit_testing_${name} STATIC $<TARGET_OBJECTS:raftkit_${name}>)
    target_link_libraries(raftkit_testing_${name} PUBLIC ${ARG_LIBRARIES})
  endif()
endfunction()

testing_part(checks
  SOURCES checks/checked_node.cpp checks/cluster_oracle.cpp checks/invariants.cpp checks/invariants_ready.cpp checks/log_image.cpp
  LIBRARIES raftkit::core)
testing_part(disk SOURCES disk/disk_image.cpp disk/memory_disk.cpp LIBRARIES raftkit::storage)
testing_part(store_suites
  SOURCES conformance/log_storage_cases.cpp conformance/log_storage_conformance.cpp
          conformance/log_storage_crash_cases.cpp conformance/log_storage_moment_cases.cpp
          conformance/shared_log_cases.cpp conformance/shared_log_disk_cases.cpp conformance/shared_log_model.cpp
          conformance/snapshot_store_cases.cpp conformance/snapshot_store_conformance.cpp
          conformance/snapshot_store_crash_cases.cpp conformance/snapshot_store_damage_cases.cpp
          conformance/snapshot_store_fault_cases.cpp
  LIBRARIES raftkit_testing_disk)
testing_part(transport_suite
  SOURCES conformance/transport_bench.cpp conformance/transport_conformance.cpp conformance/transport_connection_cases.cpp
          conformance/transport_group_cases.cpp conformance/transport_message_cases.cpp conformance/transport_snapshot_cases.cpp
  LIBRARIES raftkit::transport)
# The conformance suites are test cases: what has to be fast is what they call.
set_property(TARGET raftkit_store_suites raftkit_transport_suite APPEND PROPERTY COMPILE_OPTIONS $<$<CONFIG:RelWithDebInfo>:-Og>)
raftkit_private_names(conformance/log_storage_crash_cases.cpp everything)
raftkit_private_names(conformance/snapshot_store_fault_cases.cpp expect_recovered)
