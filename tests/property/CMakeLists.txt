# RC_PARAMS="max_success=<cases per property>" makes it longer or shorter; what a failed run prints as its configuration
# replays it: RC_PARAMS="max_success=<cases> seed=<seed>".
add_executable(property_cores core_world.cpp cores_test.cpp hostile_test.cpp log_test.cpp
                              membership_test.cpp progress_test.cpp quorum_test.cpp sessions_test.cpp)
target_include_directories(property_cores PRIVATE ${PROJECT_SOURCE_DIR}/src ${PROJECT_SOURCE_DIR}/tests)
target_link_libraries(property_cores PRIVATE raftkit_test_main raftkit_core_support raftkit::sessions raftkit_warnings rapidcheck)
target_compile_options(property_cores PRIVATE ${RAFTKIT_BUSY_TEST_OPTIONS})
raftkit_test(property/cores COMMAND $<TARGET_FILE:property_cores>)

# Whole clusters under plans that rapidcheck shrinks.
add_executable(property_plans simulated_plans_test.cpp)
target_link_libraries(property_plans PRIVATE raftkit_test_main raftkit::testing raftkit_warnings rapidcheck)
raftkit_test_code(property_plans)
raftkit_test(property/plans COMMAND $<TARGET_FILE:property_plans>)

# The hooks for an embedder's test, against bugs that are planted in a small state machine.
add_executable(property_hooks simulation_hooks_test.cpp)
target_link_libraries(property_hooks PRIVATE raftkit_test_main raftkit::testing raftkit::storage raftkit_warnings)
raftkit_test_code(property_hooks)
raftkit_test(property/hooks COMMAND $<TARGET_FILE:property_hooks>)

set(simulation_seeds 300)
set_tests_properties(property/cores PROPERTIES ENVIRONMENT RC_PARAMS=max_success=800)
set_tests_properties(property/plans PROPERTIES ENVIRONMENT RC_PARAMS=max_success=300)
# Ten times as slow, so a part of it.
if(RAFTKIT_SANITIZE)
  set(simulation_seeds 100)
  set_tests_properties(property/cores PROPERTIES ENVIRONMENT RC_PARAMS=max_success=300)
  set_tests_properties(property/plans PROPERTIES ENVIRONMENT RC_PARAMS=max_success=100)
endif()

# Whole clusters under faults, from the seed of the run. To replay: raftkit-sim --help.
add_library(raftkit_sim_main OBJECT raftkit_sim.cpp)
target_include_directories(raftkit_sim_main PRIVATE ${PROJECT_SOURCE_DIR}/src)
target_link_libraries(raftkit_sim_main PRIVATE raftkit::testing raftkit_warnings)
target_compile_options(raftkit_sim_main PRIVATE ${RAFTKIT_BUSY_TEST_OPTIONS})
if(NOT RAFTKIT_BUSY_TEST_OPTIONS)
  raftkit_test_code(property_cores raftkit_sim_main)
endif()
add_executable(raftkit-sim $<TARGET_OBJECTS:raftkit_sim_main>)
target_link_libraries(raftkit-sim PRIVATE raftkit::testing raftkit_warnings)
raftkit_test(property/simulation COMMAND $<TARGET_FILE:raftkit-sim> --first {seed} --seeds ${simulation_seeds} --jobs 2)

# Hosts with several groups.
raftkit_test(property/simulated_hosts COMMAND $<TARGET_FILE:raftkit-sim> --groups --first {seed} --seeds ${simulation_seeds} --jobs 2)

# A follower with a timeout of five ticks wakes up just before its leader's heartbeat.
raftkit_test(property/simulated_wakeup COMMAND $<TARGET_FILE:raftkit-sim> --groups --unequal --seed 105586299831794)

# A replica returns to an image in which it was alone, and writes more than the grown group.
raftkit_test(property/simulated_sole_image COMMAND $<TARGET_FILE:raftkit-sim> --groups --unequal --seed 154757431887383)

# While a replica repairs its log, a faster member that lacks its last command tells it the time.
raftkit_test(property/simulated_time_in_repair COMMAND $<TARGET_FILE:raftkit-sim> --damage --unequal --seed 3548538878)

# A replica with a fast clock repairs its log with a snapshot, which has commands that it has never seen.
raftkit_test(property/simulated_time_after_repair COMMAND $<TARGET_FILE:raftkit-sim> --damage --seed 2535108980)

# A member that has missed its removal has a short election timeout, and keeps raising the witness's term.
raftkit_test(property/simulated_outrun_candidate COMMAND $<TARGET_FILE:raftkit-sim> --witness --unequal --seed 2535108922)

# A voter with a short election timeout has missed the addition of the only other voter, and keeps raising its own term.
raftkit_test(property/simulated_outrun_newcomer COMMAND $<TARGET_FILE:raftkit-sim> --owned --unequal --seed 2882885577)

# The leader's disk hangs while it syncs the removal of the witness, and one of the remaining voters does not hear the leader.
raftkit_test(property/simulated_blocked_during_change COMMAND $<TARGET_FILE:raftkit-sim> --witness --unequal --seed 59899180220651)

# A host goes down between the removal of its replica and the erasure, and returns after a recovery of that group.
raftkit_test(property/simulated_removal_before_recovery COMMAND $<TARGET_FILE:raftkit-sim> --placed --seed 3548538894)

# A replica is removed while its host is down. Of the members that it knows, only the witness remains.
raftkit_test(property/simulated_dismissal_by_witness COMMAND $<TARGET_FILE:raftkit-sim> --witness --owned --seed 189717445)

# A call reaches a replica that waits for a snapshot, and that has heard no commit index since its start.
raftkit_test(property/simulated_call_before_snapshot COMMAND $<TARGET_FILE:raftkit-sim> --placed --seed 1644389431)

# The leader is killed right after a restarted follower has caught up, and before its next report of the time.
raftkit_test(property/simulated_time_before_entries COMMAND $<TARGET_FILE:raftkit-sim> --witness --seed 4111474194)

# During a dispute, the only sound voter needs a snapshot, which the damaged leader cannot send.
raftkit_test(property/simulated_repair_with_lagging_source COMMAND $<TARGET_FILE:raftkit-sim> --damage --unequal --seed 4111473973)

# Both copies are damaged, and the first is repaired from a stored snapshot before the second notices.
raftkit_test(property/simulated_repair_before_notice COMMAND $<TARGET_FILE:raftkit-sim> --witness --damage --seed 2205059150)

# A host avoids all replicas of a group after its start, and then calls one whose disk becomes slow.
raftkit_test(property/simulated_calls_leave_slow_follower COMMAND $<TARGET_FILE:raftkit-sim> --placed --seed 1644389724)

# The replica that has served a host's calls becomes slow, while that host still avoids the others for old failures.
raftkit_test(property/simulated_calls_return_to_avoided_hosts COMMAND $<TARGET_FILE:raftkit-sim> --placed --seed 78000207)

# All replicas refuse one command for a moment. A later call must not settle on the replica that is blocked.
raftkit_test(property/simulated_calls_after_overload COMMAND $<TARGET_FILE:raftkit-sim> --placed --seed 2535108612)

# A move begins 150 ms after the operator has retired a lost host.
raftkit_test(property/simulated_prompt_retirement COMMAND $<TARGET_FILE:raftkit-sim> --placed --seed 2418031179)

# Two leaders have snapshots for a host that has just started, and one of them has not heard that host yet.
raftkit_test(property/simulated_snapshot_for_unheard_host COMMAND $<TARGET_FILE:raftkit-sim> --placed --seed 99641077926489)

# Hosts that own their replicas, and moves between them.
raftkit_test(property/simulated_moves COMMAND $<TARGET_FILE:raftkit-sim> --owned --first {seed} --seeds ${simulation_seeds} --jobs 2)

# Clusters that place their groups themselves.
raftkit_test(property/simulated_placement COMMAND $<TARGET_FILE:raftkit-sim> --placed --first {seed} --seeds 60 --jobs 2)

# Two sites and a witness.
raftkit_test(property/simulated_witness COMMAND $<TARGET_FILE:raftkit-sim> --witness --first {seed} --seeds 100 --jobs 2)

# Single clusters with a backup, and a second cluster that starts from it.
raftkit_test(property/simulated_restores COMMAND $<TARGET_FILE:raftkit-sim> --first {seed} --seeds 60 --seconds 30 --restore --jobs 2)

# A few seeds of each simulation for every submission, 7,700 in all for the release check, and many for the part `seeds`. Those come
# in portions, so that a failure names a short run.
function(simulation_lanes name few fresh portions)
  set(command $<TARGET_FILE:raftkit-sim> ${ARGN})
  raftkit_test(property/${name}_brief COMMAND ${command} --first {seed} --seeds ${few} --jobs 1)
  raftkit_test(property/${name}_fresh TIMEOUT 1800 COMMAND ${command} --first {seed} --seeds ${fresh} --jobs 2)
  raftkit_busy_tests(property/${name}_brief property/${name}_fresh)
  foreach(portion RANGE 1 ${portions})
    math(EXPR offset "${portion} * 5000")
    raftkit_test(property/${name}_many_${portion} TIMEOUT 3600 COMMAND ${command} --first {seed+${offset}} --seeds 5000 --jobs 2)
    raftkit_busy_tests(property/${name}_many_${portion})
  endforeach()
endfunction()
simulation_lanes(simulation 10 600 1)
simulation_lanes(simulated_hosts 15 1000 3 --groups)
simulation_lanes(simulated_moves 15 400 1 --owned)
simulation_lanes(simulated_placement 5 500 1 --placed)
simulation_lanes(simulated_witness 30 1000 3 --witness)
simulation_lanes(simulated_moves_with_witness 15 400 1 --owned --witness)
simulation_lanes(simulated_damage 10 400 1 --damage)
simulation_lanes(simulated_damage_on_hosts 10 400 1 --damage --groups)
simulation_lanes(simulated_damage_with_witness 20 800 2 --damage --witness)
simulation_lanes(simulated_unequal 15 500 1 --unequal)
simulation_lanes(simulated_unequal_hosts 15 400 1 --unequal --groups)
simulation_lanes(simulated_unequal_moves 15 400 1 --unequal --owned)
simulation_lanes(simulated_unequal_with_witness 15 500 1 --unequal --witness)
simulation_lanes(simulated_unequal_with_damage 10 400 1 --unequal --damage)
foreach(name IN ITEMS cores plans)
  raftkit_test(property/${name}_brief COMMAND $<TARGET_FILE:property_${name}>)
  set_tests_properties(property/${name}_brief PROPERTIES ENVIRONMENT RC_PARAMS=max_success=50)
  raftkit_test(property/${name}_many TIMEOUT 3600 COMMAND $<TARGET_FILE:property_${name}>)
  set_tests_properties(property/${name}_many PROPERTIES ENVIRONMENT RC_PARAMS=max_success=2500)
endforeach()

# Plans that once showed something, or that say what a fault must do.
raftkit_test(property/pinned_plans COMMAND $<TARGET_FILE:raftkit-sim> --plan ${CMAKE_CURRENT_SOURCE_DIR}/scenarios)

# Leaders stay: a simulated hour, some seconds of CPU.
raftkit_test(property/quiet_hour COMMAND $<TARGET_FILE:raftkit-sim> --plan ${CMAKE_CURRENT_SOURCE_DIR}/quiet_hour.plan)

# What raftkit-sim writes it must be able to read.
raftkit_test(property/simulation_files
  COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/simulation_files.sh $<TARGET_FILE:raftkit-sim>)

raftkit_busy_tests(property/cores property/plans property/simulation property/quiet_hour property/pinned_plans
                   property/simulation_files property/simulated_restores property/simulated_hosts property/hooks
                   property/simulated_moves property/simulated_placement property/simulated_witness)

# Simulators with a core that is wrong on purpose: they show that a run like the one above fails when raftkit is broken.
# A sanitizer would find nothing else there.
if(RAFTKIT_SANITIZE)
  return()
endif()
find_program(patch_program patch REQUIRED)
get_target_property(core_sources raftkit_core SOURCES)
file(GLOB core_files CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/src/core/*pp)

# wrong_simulator(<name> <mutant> <property>): the program raftkit-sim-wrong-<name>, whose core has the mistake of that
# patch in tests/mutants, and a test that passes only if a run of it reports the property.
function(wrong_simulator name mutant property)
  set(tree ${CMAKE_CURRENT_BINARY_DIR}/wrong_${name})
  set(patch ${PROJECT_SOURCE_DIR}/tests/mutants/${mutant}.patch)
  list(TRANSFORM core_sources PREPEND ${tree}/src/core/ OUTPUT_VARIABLE sources)
  add_custom_command(OUTPUT ${sources} VERBATIM
    COMMAND ${CMAKE_COMMAND} -E rm -rf ${tree}
    COMMAND ${CMAKE_COMMAND} -E copy_directory ${PROJECT_SOURCE_DIR}/src/core ${tree}/src/core
    COMMAND ${patch_program} --directory=${tree} --strip=1 --quiet --input=${patch}
    DEPENDS ${core_files} ${patch})
  # All that the linker wants of the core is here, so that it takes nothing from raftkit::core. Not optimised as that one
  # is: that would take most of the time.
  add_library(raftkit_core_wrong_${name} OBJECT ${sources})
  set_target_properties(raftkit_core_wrong_${name} PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0)
  raftkit_test_code(raftkit_core_wrong_${name})
  target_include_directories(raftkit_core_wrong_${name} PRIVATE ${tree}/src ${PROJECT_SOURCE_DIR}/src)
  target_link_libraries(raftkit_core_wrong_${name} PRIVATE raftkit::base)
  add_executable(raftkit-sim-wrong-${name}
    $<TARGET_OBJECTS:raftkit_sim_main> $<TARGET_OBJECTS:raftkit_core_wrong_${name}>)
  target_link_libraries(raftkit-sim-wrong-${name} PRIVATE raftkit::testing raftkit_warnings)
  raftkit_test(property/simulation_notices_${name}
    COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/simulation_notices.sh $<TARGET_FILE:raftkit-sim-wrong-${name}> ${property})
  raftkit_busy_tests(property/simulation_notices_${name})
endfunction()
wrong_simulator(unconfirmed_reads M21-read-without-a-quorum "linearizable reads")
wrong_simulator(early_acknowledgement M11-acknowledged-before-durable "persist before send")
raftkit_test(property/simulation_shrinks_with_groups
  COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/simulation_shrinks.sh $<TARGET_FILE:raftkit-sim-wrong-early_acknowledgement>)
