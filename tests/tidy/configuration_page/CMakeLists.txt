add_executable(configuration_page main.cpp)
target_link_libraries(configuration_page PRIVATE kvstore_server raftkit_warnings)
raftkit_test_code(configuration_page)
raftkit_test(tidy/configuration_page NEEDS raftkit-ctl
  COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/check.py $<TARGET_FILE:configuration_page>
                 $<TARGET_FILE:raftkit-inspect>)
