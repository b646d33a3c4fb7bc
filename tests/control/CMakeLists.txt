# raftkit-ctl and the status page, with real processes.
add_executable(placed_host placed_host.cpp)
target_link_libraries(placed_host PRIVATE raftkit::raftkit raftkit_warnings)

function(control_test name script program)
  raftkit_test_ports(port)
  raftkit_test(cluster/control_${name} TIMEOUT 300 NEEDS raftkit-inspect
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/${script} $<TARGET_FILE:raftkit-ctl> $<TARGET_FILE:${program}> ${port} ${ARGN})
endfunction()

control_test(members runbooks.py readme_example members)
control_test(access access.py readme_example)
control_test(incidents_members incidents.py readme_example members)
control_test(incidents_hosts incidents.py placed_host hosts)
control_test(maintenance maintenance.py placed_host)
control_test(kvstore kvstore.py kvstore)
control_test(page page.py placed_host 1000 ${CMAKE_CURRENT_BINARY_DIR}/status-page.png)
if(TARGET sharded-word-count)
  control_test(hosts runbooks.py sharded-word-count hosts)
  control_test(supervision supervision.py sharded-word-count)
  raftkit_test_ports(port)
  raftkit_test(cluster/tutorial TIMEOUT 300 NEEDS tally booking booking-client booking-test raftkit-ctl
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/tutorial.py $<TARGET_FILE_DIR:tally> ${port})
endif()
