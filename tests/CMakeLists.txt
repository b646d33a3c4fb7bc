find_package(Python3 REQUIRED COMPONENTS Interpreter)
set(RAFTKIT_SHARED_DIR "" CACHE PATH "Optional test data from outside the repository; see docs/testing.md")
if(RAFTKIT_SHARED_DIR AND NOT IS_DIRECTORY "${RAFTKIT_SHARED_DIR}")
  message(WARNING "RAFTKIT_SHARED_DIR is ${RAFTKIT_SHARED_DIR}, which is not a directory. The tests that need it are skipped.")
endif()
include(Releases.cmake)
include(Lanes.cmake)

if(Catch2_VERSION VERSION_LESS 2.13)
  message(FATAL_ERROR "The tests need Catch2 2.13 or newer, but CMake found ${Catch2_VERSION}.")
elseif(Catch2_VERSION VERSION_GREATER_EQUAL 3)
  include_directories(support/catch2_v3)
endif()

# Not among those that the system gives to clients.
set(RAFTKIT_TEST_PORT 24790 CACHE STRING "The first of 3000 ports on the loopback device for tests with real servers")

# raftkit_test_ports(<variable>): the first of 24 ports that no other test uses.
function(raftkit_test_ports variable)
  get_property(first GLOBAL PROPERTY RAFTKIT_FREE_TEST_PORT)
  if(NOT first)
    set(first ${RAFTKIT_TEST_PORT})
  endif()
  math(EXPR next "${first} + 24")
  set_property(GLOBAL PROPERTY RAFTKIT_FREE_TEST_PORT ${next})
  set(${variable} ${first} PARENT_SCOPE)
endfunction()

# run.sh gives ctest two places per processor and one. The first to get them are the tests that compute all the time, one per
# processor, and beside them those that mostly wait. Tests with servers under load come when the processors are free.

# raftkit_busy_tests(<test>...)
function(raftkit_busy_tests)
  cmake_host_system_information(RESULT processors QUERY NUMBER_OF_LOGICAL_CORES)
  foreach(test IN LISTS ARGN)
    get_property(earlier GLOBAL PROPERTY RAFTKIT_BUSY_TESTS)
    list(LENGTH earlier count)
    math(EXPR processor "${count} % ${processors}")
    set_tests_properties(${test} PROPERTIES RESOURCE_LOCK processor_${processor} COST 1000)
    set_property(GLOBAL APPEND PROPERTY RAFTKIT_BUSY_TESTS ${test})
  endforeach()
endfunction()

# raftkit_waiting_tests(<test>...)
function(raftkit_waiting_tests)
  set_tests_properties(${ARGN} PROPERTIES COST 500)
endfunction()

# Only the code under test has to be fast. g++ compiles tests fastest with -Og, and the presets dev and release share them in
# the compiler cache.
if(CMAKE_BUILD_TYPE STREQUAL "RelWithDebInfo")
  set(CMAKE_CXX_FLAGS_RELWITHDEBINFO -DNDEBUG)
  add_compile_options(-Og -g0)
  include(CheckLinkerFlag)
  check_linker_flag(CXX -fuse-ld=gold RAFTKIT_CAN_USE_GOLD)
  if(RAFTKIT_CAN_USE_GOLD AND NOT RAFTKIT_FUZZ)  # gold warns of many symbols of clang's ASan
    add_link_options(-fuse-ld=gold)
  endif()
  if(NOT RAFTKIT_SANITIZE AND NOT RAFTKIT_FUZZ)
    add_link_options(LINKER:--strip-debug)
  endif()
endif()
if("$CACHE{CMAKE_CXX_FLAGS_RELWITHDEBINFO}" MATCHES "-O2" AND CMAKE_BUILD_TYPE STREQUAL "RelWithDebInfo")
  set(RAFTKIT_BUSY_TEST_OPTIONS -O1)  # for tests whose own code runs long
endif()
add_compile_options(-DCATCH_CONFIG_FAST_COMPILE)  # An exception in an assertion ends its test case.

raftkit_precompile(raftkit_precompiled_for_tests catch2/catch.hpp)
# raftkit_test_code(<target>...): targets that are compiled with the options above and no others.
function(raftkit_test_code)
  raftkit_use_precompiled(raftkit_precompiled_for_tests ${ARGN})
endfunction()

if(RAFTKIT_BUILD_EXAMPLES)
  # These are read and tested, never deployed.
  set(small_examples raw_node simulated counter tally jobs jobs_simulated)
  if(TARGET replicated_sql)
    list(APPEND small_examples replicated_sql replicated_sql_simulated replicated_sql_state)
  endif()
  if(TARGET word-count)
    list(APPEND small_examples word-count sharded-word-count word-count-simulation booking booking-client booking-test)
  endif()
  foreach(property IN ITEMS COMPILE_OPTIONS LINK_OPTIONS)
    get_directory_property(options ${property})
    set_property(TARGET ${small_examples} APPEND PROPERTY ${property} ${options})
  endforeach()
  raftkit_test_code(${small_examples})
endif()

find_library(RAFTKIT_CATCH_MAIN Catch2WithMain DOC "Catch2's main as the system has compiled it; OFF: support/main.cpp")
if(Catch2_VERSION VERSION_GREATER_EQUAL 3 AND NOT RAFTKIT_CATCH_MAIN STREQUAL "OFF")
  add_library(raftkit_test_main INTERFACE)
  target_link_libraries(raftkit_test_main INTERFACE Catch2::Catch2WithMain)
elseif(RAFTKIT_CATCH_MAIN)
  add_library(raftkit_test_main INTERFACE)
  target_link_libraries(raftkit_test_main INTERFACE ${RAFTKIT_CATCH_MAIN} Catch2::Catch2)
else()
  add_library(raftkit_test_main STATIC support/main.cpp)
  target_link_libraries(raftkit_test_main PUBLIC Catch2::Catch2)
endif()

# What test programs share.
add_library(raftkit_core_support STATIC support/core_group.cpp)
target_include_directories(raftkit_core_support PUBLIC ${PROJECT_SOURCE_DIR}/tests ${PROJECT_SOURCE_DIR}/src)
target_link_libraries(raftkit_core_support PUBLIC raftkit_testing_checks PRIVATE raftkit_warnings)
add_library(raftkit_test_support STATIC support/driver_group.cpp)
target_link_libraries(raftkit_test_support PUBLIC raftkit::driver raftkit_core_support PRIVATE raftkit_warnings)
raftkit_test_code(raftkit_core_support raftkit_test_support)

if(RAFTKIT_BUILD_EXAMPLES)
  # gRPC's own client for kvstore: an independent judge of its server.
  find_program(GRPC_CPP_PLUGIN grpc_cpp_plugin REQUIRED)
  set(generated ${CMAKE_CURRENT_BINARY_DIR}/generated)
  set(protos ${PROJECT_SOURCE_DIR}/examples/kvstore)
  add_custom_command(
    OUTPUT ${generated}/proto/rpc.grpc.pb.cc ${generated}/proto/rpc.grpc.pb.h
    COMMAND ${CMAKE_COMMAND} -E make_directory ${generated}
    COMMAND protobuf::protoc --plugin=protoc-gen-grpc=${GRPC_CPP_PLUGIN} --grpc_out=${generated} -I${protos}
            ${protos}/proto/rpc.proto
    DEPENDS ${protos}/proto/rpc.proto ${protos}/proto/auth.proto ${protos}/proto/kv.proto
    VERBATIM)
  add_library(kvstore_client STATIC ${generated}/proto/rpc.grpc.pb.cc ${generated}/proto/rpc.grpc.pb.h)
  target_compile_options(kvstore_client PRIVATE -w)
  set_target_properties(kvstore_client PROPERTIES UNITY_BUILD OFF)
  target_include_directories(kvstore_client SYSTEM PUBLIC ${generated})
  target_link_libraries(kvstore_client PUBLIC kvstore_proto gRPC::grpc++)
  # gRPC's -pthread defines it, and g++ would refuse the precompiled header. glibc does not need it.
  target_compile_options(kvstore_client PUBLIC -U_REENTRANT)
  # On Debian 13, gRPC's RE2 brings a macro for Windows with the same effect. Its options come last, so -U would not do.
  if(TARGET re2::re2)
    get_property(options TARGET re2::re2 PROPERTY INTERFACE_COMPILE_OPTIONS)
    list(REMOVE_ITEM options -DNOMINMAX)
    set_property(TARGET re2::re2 PROPERTY INTERFACE_COMPILE_OPTIONS ${options})
  endif()
  raftkit_test_code(kvstore_client)
endif()

add_subdirectory(unit)
add_subdirectory(conformance)
add_subdirectory(property)
add_subdirectory(fuzz)
add_subdirectory(tidy)
add_subdirectory(model)
add_subdirectory(runner)

if(RAFTKIT_BUILD_EXAMPLES)
  raftkit_test(unit/raw_node_example
    COMMAND sh -c "'$<TARGET_FILE:raw_node>' >raw_node.txt && \
                          diff '${PROJECT_SOURCE_DIR}/examples/raw_node/expected.txt' raw_node.txt")
  # Nothing to find, and two mistakes that must be found.
  raftkit_test(unit/simulated_example
    COMMAND sh -c "'$<TARGET_FILE:simulated>' && \
                          ! '$<TARGET_FILE:simulated>' --bug chance && \
                          '$<TARGET_FILE:simulated>' --placed --seed 1 && \
                          ! '$<TARGET_FILE:simulated>' --placed --bug snapshot && \
                          ! '$<TARGET_FILE:simulated>' --bug snapshot")
  raftkit_test(unit/jobs_example COMMAND $<TARGET_FILE:jobs_simulated>)
  raftkit_busy_tests(unit/simulated_example unit/jobs_example)
  if(TARGET replicated_sql_simulated)
    raftkit_test(unit/sqlite_example COMMAND $<TARGET_FILE:replicated_sql_simulated>)
  endif()
  if(TARGET word-count-simulation)
    raftkit_test(unit/rocksdb_example COMMAND $<TARGET_FILE:word-count-simulation> 1)
    raftkit_test(unit/booking_example COMMAND $<TARGET_FILE:booking-test>)
  endif()
  add_subdirectory(jepsen-lite)
  add_subdirectory(clients/go)
  add_subdirectory(scenario)
  add_subdirectory(differential)
  add_subdirectory(invocations)
  add_subdirectory(states)
  add_subdirectory(clients/kubernetes)
  add_subdirectory(control)
endif()
# package/consumer builds it against the installation. This target tells clang-tidy how to compile it.
add_executable(consumer_node EXCLUDE_FROM_ALL consumer/node/main.cpp)
target_link_libraries(consumer_node PRIVATE raftkit::runtime raftkit::transport raftkit::wal)
if(NOT RAFTKIT_SANITIZE)  # who uses the package would have to sanitize, too
  get_property(installed GLOBAL PROPERTY RAFTKIT_LAYERS)
  list(TRANSFORM installed PREPEND raftkit_)
  list(APPEND installed raftkit-ctl raftkit-inspect $<TARGET_NAME_IF_EXISTS:kvstore> $<TARGET_NAME_IF_EXISTS:api_reference>)
  # package_test(<name> <script> <argument>...): the script also gets the build directory, a scratch directory and a port.
  function(package_test name script)
    raftkit_test_ports(port)
    raftkit_test(package/${name} TIMEOUT 1800 NEEDS ${installed}
      COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/${script} ${PROJECT_BINARY_DIR} ${CMAKE_CURRENT_BINARY_DIR}/${name}.data ${port} ${ARGN})
    raftkit_busy_tests(package/${name})
  endfunction()
  package_test(consumer consumer/run.sh)
  if(raftkit_has_RocksDB)
    package_test(parent consumer/parent.sh)
  endif()
  foreach(way IN ITEMS shared parent conan vcpkg)
    package_test(way_${way} consumer/ways.sh ${way})
  endforeach()
  package_test(released_examples consumer/released.sh examples ${RAFTKIT_PREVIOUS_COMMIT})
  package_test(outside_queue consumer/released.sh queue {shared}/findings/embedding/src)
  foreach(program IN ITEMS sqlite ledger metastore respkv workq seats catalog)
    package_test(outside_${program} consumer/released.sh ${program} {shared}/released/programs/${program})
  endforeach()
  if(RAFTKIT_BUILD_EXAMPLES)
    raftkit_test(package/debian TIMEOUT 3600
      COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/packages/check.sh ${CMAKE_CURRENT_BINARY_DIR}/debian.data)
    raftkit_test(package/on_bare_debian TIMEOUT 3600
      COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/packages/try.py ${PROJECT_SOURCE_DIR}/build/debian/packages)
    set_tests_properties(package/debian PROPERTIES FIXTURES_SETUP debian_packages COST 3000)
    set_tests_properties(package/on_bare_debian PROPERTIES FIXTURES_REQUIRED debian_packages)
    add_subdirectory(containers)
  endif()
endif()
if(RAFTKIT_BUILD_BENCHMARKS)
  add_subdirectory(bench EXCLUDE_FROM_ALL)
endif()
