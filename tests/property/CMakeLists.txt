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

set(simulation_seeds 400)  # the fewest at which missed budgets can fail a run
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

# simulation_lanes(<name> <seeds for every submission> <for the release> <portions of 5,000 for the search> <flag>...)
# All take their seeds from the run's, and no two lanes of a layout share one.
function(simulation_lanes name default release portions)
  set(command $<TARGET_FILE:raftkit-sim> ${ARGN})
  math(EXPR few "${default} / 16")
  raftkit_test(property/${name}_brief COMMAND ${command} --first {seed} --seeds ${few} --jobs 1)
  raftkit_test(property/${name} COMMAND ${command} --first {seed+100} --seeds ${default} --jobs 2)
  raftkit_test(property/${name}_release TIMEOUT 3600 COMMAND ${command} --first {seed+1000} --seeds ${release} --jobs 2)
  raftkit_busy_tests(property/${name}_brief property/${name} property/${name}_release)
  foreach(portion RANGE 1 ${portions})
    math(EXPR offset "${portion} * 5000")
    raftkit_test(property/${name}_many_${portion} TIMEOUT 3600 COMMAND ${command} --first {seed+${offset}} --seeds 5000 --jobs 2)
    raftkit_busy_tests(property/${name}_many_${portion})
  endforeach()
endfunction()
simulation_lanes(simulation ${simulation_seeds} 1300 6 --vary)
simulation_lanes(simulated_hosts ${simulation_seeds} 1000 6 --vary --groups)
simulation_lanes(simulated_moves ${simulation_seeds} 700 5 --vary --owned)
simulation_lanes(simulated_placement 80 1500 1 --vary --placed)
foreach(name IN ITEMS cores plans)
  raftkit_test(property/${name}_brief COMMAND $<TARGET_FILE:property_${name}>)
  set_tests_properties(property/${name}_brief PROPERTIES ENVIRONMENT RC_PARAMS=max_success=50)
  raftkit_test(property/${name}_many TIMEOUT 3600 COMMAND $<TARGET_FILE:property_${name}>)
  set_tests_properties(property/${name}_many PROPERTIES ENVIRONMENT RC_PARAMS=max_success=2500)
endforeach()

# Foundings, recoveries and restores through the real start.
add_executable(raftkit-sim-starts starts/machine.cpp starts/main.cpp starts/operator.cpp)
target_include_directories(raftkit-sim-starts PRIVATE ${PROJECT_SOURCE_DIR}/src ${PROJECT_SOURCE_DIR}/tests)
target_link_libraries(raftkit-sim-starts PRIVATE raftkit::testing raftkit::raftkit raftkit_warnings)
raftkit_test_code(raftkit-sim-starts)
raftkit_uses_asio(raftkit-sim-starts)
raftkit_test(property/starts COMMAND $<TARGET_FILE:raftkit-sim-starts> {seed} 200)
raftkit_test(property/starts_notices_old_rules COMMAND $<TARGET_FILE:raftkit-sim-starts> {seed} 600 --as-0.8.0)
raftkit_test(property/starts_release TIMEOUT 3600 COMMAND $<TARGET_FILE:raftkit-sim-starts> {seed+1000} 2000)
raftkit_busy_tests(property/starts property/starts_notices_old_rules property/starts_release)

# Plans that once showed something, or that say what a fault must do.
raftkit_test(property/pinned_plans COMMAND $<TARGET_FILE:raftkit-sim> --plan ${CMAKE_CURRENT_SOURCE_DIR}/scenarios)

# Leaders stay: a simulated hour, some seconds of CPU.
raftkit_test(property/quiet_hour COMMAND $<TARGET_FILE:raftkit-sim> --plan ${CMAKE_CURRENT_SOURCE_DIR}/quiet_hour.plan)

# What raftkit-sim writes it must be able to read.
raftkit_test(property/simulation_files
  COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/simulation_files.sh $<TARGET_FILE:raftkit-sim>)

raftkit_busy_tests(property/cores property/plans property/quiet_hour property/pinned_plans property/simulation_files property/hooks)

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

if(TARGET raftkit_rocksdb)
  add_executable(typed-shop typed_shop.cpp)
  target_include_directories(typed-shop PRIVATE ${PROJECT_SOURCE_DIR}/tests)
  target_link_libraries(typed-shop PRIVATE raftkit::raftkit raftkit::rocksdb raftkit::testing raftkit_warnings)
  raftkit_test(property/simulated_typed COMMAND $<TARGET_FILE:typed-shop> {seed} 16)
  raftkit_test(property/simulated_typed_many TIMEOUT 3600 COMMAND $<TARGET_FILE:typed-shop> {seed} 1000)
endif()
