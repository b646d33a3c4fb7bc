# The core against files of scenarios: those of this folder, and those of a folder beside the project.
add_executable(raftkit-conformance change_suite.cpp group.cpp interaction_suite.cpp main.cpp quorum_suite.cpp render.cpp
                                   script.cpp)
target_include_directories(raftkit-conformance PRIVATE ${PROJECT_SOURCE_DIR}/src ${PROJECT_SOURCE_DIR}/tests)
target_link_libraries(raftkit-conformance PRIVATE raftkit::testing raftkit_warnings)
raftkit_test_code(raftkit-conformance)

# conformance(<name> <folder>): all files below the folder; skipped where it is absent.
function(conformance name folder)
  add_test(NAME conformance/${name}
           COMMAND sh -c "if [ -d '${folder}' ]; then exec '$<TARGET_FILE:raftkit-conformance>' '${folder}'; fi; \
                          echo 'SKIPPED: there is no ${folder}'; exit 77")
  set_tests_properties(conformance/${name} PROPERTIES LABELS conformance TIMEOUT 120 SKIP_RETURN_CODE 77)
endfunction()
conformance(own ${CMAKE_CURRENT_SOURCE_DIR}/scenarios)
conformance(given ${PROJECT_SOURCE_DIR}/../shared/conformance/data)
