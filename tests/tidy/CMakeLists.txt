# Rules that a script can hold.
find_package(Python3 REQUIRED COMPONENTS Interpreter)

add_test(NAME tidy/layers
         COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/check_layers.py ${PROJECT_SOURCE_DIR})
add_test(NAME tidy/functions
         COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/check_functions.py ${PROJECT_SOURCE_DIR})
add_test(NAME tidy/format COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/check_format.sh ${PROJECT_SOURCE_DIR})
add_test(NAME tidy/shell COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/check_shell.sh ${PROJECT_SOURCE_DIR})
if(NOT RAFTKIT_SANITIZE)  # sanitizers bring symbols of their own
  add_test(NAME tidy/symbols COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/check_symbols.sh $<TARGET_FILE:raftkit_base>
                                     $<TARGET_FILE:raftkit_core> $<TARGET_FILE:raftkit_driver>
                                     $<TARGET_FILE:raftkit_hub> $<TARGET_FILE:raftkit_sessions>)
  set_tests_properties(tidy/symbols PROPERTIES LABELS tidy)
endif()
foreach(rule IN ITEMS citations commits links mutants mutexes platform)
  add_test(NAME tidy/${rule}
           COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/check_${rule}.py ${PROJECT_SOURCE_DIR})
  set_tests_properties(tidy/${rule} PROPERTIES LABELS tidy)
endforeach()
set_tests_properties(tidy/commits PROPERTIES SKIP_RETURN_CODE 77)
add_test(NAME tidy/changed_first
         COMMAND Python3::Interpreter ${PROJECT_SOURCE_DIR}/tests/toolchains/changed_first_test.py)
set_tests_properties(tidy/layers tidy/functions tidy/format tidy/shell tidy/changed_first PROPERTIES LABELS tidy)
add_subdirectory(readme_example)

if(RAFTKIT_BUILD_EXAMPLES)
  add_subdirectory(configuration_page)
  set(kvstore_directory ${PROJECT_SOURCE_DIR}/examples/kvstore)
  add_test(NAME tidy/units COMMAND ${kvstore_directory}/deploy/verify.sh $<TARGET_FILE:kvstore>)
  set_tests_properties(tidy/units PROPERTIES LABELS tidy)
  add_test(NAME tidy/alerts COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/alerts/check.py)
  set_tests_properties(tidy/alerts PROPERTIES LABELS tidy SKIP_RETURN_CODE 77)
  # All its ports lie below those that the system gives to clients.
  set(data ${CMAKE_CURRENT_BINARY_DIR}/quickstart)
  add_test(NAME cluster/quickstart
           COMMAND sh -c "rm -rf '${data}' && '${kvstore_directory}/quickstart.sh' --once --port 2579 \
                          --data '${data}' --server '$<TARGET_FILE:kvstore>' && rm -r '${data}'")
  set_tests_properties(cluster/quickstart PROPERTIES LABELS cluster TIMEOUT 120)
endif()

# Each public header compiles alone. It takes a minute; .ci/run builds it.
file(GLOB headers CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/include/raftkit/*.hpp
     ${PROJECT_SOURCE_DIR}/include/raftkit/testing/*.hpp)
set(sources)
foreach(header IN LISTS headers)
  cmake_path(RELATIVE_PATH header BASE_DIRECTORY ${PROJECT_SOURCE_DIR}/include OUTPUT_VARIABLE name)
  string(MAKE_C_IDENTIFIER ${name} stem)
  set(source ${CMAKE_CURRENT_BINARY_DIR}/alone_${stem}.cpp)
  file(CONFIGURE OUTPUT ${source} CONTENT "#include \"${name}\"\n")
  list(APPEND sources ${source})
endforeach()
add_library(headers_alone OBJECT EXCLUDE_FROM_ALL ${sources})
set_target_properties(headers_alone PROPERTIES UNITY_BUILD OFF)
target_compile_options(headers_alone PRIVATE -O0 -g0)
target_include_directories(headers_alone PRIVATE ${PROJECT_SOURCE_DIR}/include)
target_link_libraries(headers_alone PRIVATE raftkit_warnings Boost::headers)
