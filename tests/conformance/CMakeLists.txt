# The core against files of scenarios: those of this folder, and those in RAFTKIT_SHARED_DIR.
add_executable(raftkit-conformance change_suite.cpp group.cpp interaction_suite.cpp main.cpp quorum_suite.cpp render.cpp
                                   script.cpp)
target_include_directories(raftkit-conformance PRIVATE ${PROJECT_SOURCE_DIR}/src ${PROJECT_SOURCE_DIR}/tests)
target_link_libraries(raftkit-conformance PRIVATE raftkit_testing_checks raftkit_warnings)
raftkit_test_code(raftkit-conformance)

raftkit_test(conformance/own COMMAND $<TARGET_FILE:raftkit-conformance> ${CMAKE_CURRENT_SOURCE_DIR}/scenarios)
raftkit_test(conformance/given COMMAND $<TARGET_FILE:raftkit-conformance> {shared}/conformance/data)
