add_executable(configuration_page main.cpp)
target_link_libraries(configuration_page PRIVATE kvstore_server raftkit_warnings)
raftkit_test_code(configuration_page)
add_test(NAME tidy/configuration_page
         COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/check.py $<TARGET_FILE:configuration_page>
                 $<TARGET_FILE:raftkit-inspect>)
set_tests_properties(tidy/configuration_page PROPERTIES LABELS tidy)
