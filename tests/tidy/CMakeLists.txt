# Rules that a script can hold.

raftkit_test(tidy/layers
  COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/check_layers.py ${PROJECT_SOURCE_DIR})
raftkit_test(tidy/functions
  COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/check_functions.py ${PROJECT_SOURCE_DIR})
raftkit_test(tidy/chart COMMAND ${Python3_EXECUTABLE} ${PROJECT_SOURCE_DIR}/tests/bench/draw_chart.py --check)
raftkit_test(tidy/format COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/check_format.sh ${PROJECT_SOURCE_DIR})
raftkit_test(tidy/shell COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/check_shell.sh ${PROJECT_SOURCE_DIR})
raftkit_test(tidy/python_client COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/check_python_client.sh ${PROJECT_SOURCE_DIR})
raftkit_test(tidy/toolchain COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/check_toolchain.sh ${PROJECT_SOURCE_DIR})
if(NOT RAFTKIT_SANITIZE)  # sanitizers bring symbols of their own
  raftkit_test(tidy/symbols COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/check_symbols.sh $<TARGET_FILE:raftkit_base>
                                     $<TARGET_FILE:raftkit_core> $<TARGET_FILE:raftkit_driver>
                                     $<TARGET_FILE:raftkit_hub> $<TARGET_FILE:raftkit_sessions>)
  if(RAFTKIT_BUILD_EXAMPLES)
    raftkit_test(tidy/type_info COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/check_type_info.sh $<TARGET_FILE:kvstore>)
  endif()
endif()
foreach(rule IN ITEMS citations commits links log_events mutants mutexes python service_calls)
  raftkit_test(tidy/${rule}
    COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/check_${rule}.py ${PROJECT_SOURCE_DIR})
endforeach()
raftkit_test(tidy/tiers COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/check_tiers.py ${PROJECT_SOURCE_DIR} ${CMAKE_CXX_COMPILER}
                                -I$<TARGET_PROPERTY:Boost::headers,INTERFACE_INCLUDE_DIRECTORIES>)
raftkit_test(tidy/changed_first
  COMMAND ${Python3_EXECUTABLE} ${PROJECT_SOURCE_DIR}/tests/toolchains/changed_first_test.py)
add_subdirectory(readme_example)

if(RAFTKIT_BUILD_EXAMPLES)
  add_subdirectory(configuration_page)
  set(kvstore_directory ${PROJECT_SOURCE_DIR}/examples/kvstore)
  raftkit_test(tidy/units COMMAND ${kvstore_directory}/deploy/verify.sh $<TARGET_FILE:kvstore>)
  raftkit_test(tidy/alerts COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/alerts/check.py)
  # All its ports lie below those that the system gives to clients.
  set(data ${CMAKE_CURRENT_BINARY_DIR}/quickstart)
  raftkit_test(cluster/quickstart
    COMMAND sh -c "rm -rf '${data}' && '${kvstore_directory}/quickstart.sh' --once --port 2579 \
                          --data '${data}' --server '$<TARGET_FILE:kvstore>' && rm -r '${data}'")
endif()

# Each public header compiles alone.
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

# build_test(<name> <target>...): for code that no default test runs. tests/run.sh has built it by the time the test starts.
function(build_test name)
  if(NOT RAFTKIT_SANITIZE)
    raftkit_test(tidy/${name} TIMEOUT 1800 NEEDS ${ARGN} COMMAND ${CMAKE_COMMAND} --build ${PROJECT_BINARY_DIR} --target ${ARGN})
    set_tests_properties(tidy/${name} PROPERTIES RUN_SERIAL ON)  # The build may relink a program that another test runs.
  endif()
endfunction()
build_test(headers headers_alone)
build_test(readme_example readme_example)
if(RAFTKIT_BUILD_BENCHMARKS AND RAFTKIT_BUILD_EXAMPLES)
  build_test(benchmarks benchmarks)
endif()
