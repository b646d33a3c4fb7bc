# The decoders, with inputs of any kind. raftkit_fuzz_target(<name> RUNS <runs> LIBRARIES ...): the program fuzz_<name>
# from <name>.cpp, which the ordinary tests run with inputs that are made from the target's examples; and with
# RAFTKIT_FUZZ libfuzzer_<name>, which tests/fuzz/run.sh runs with inputs that libFuzzer looks for.

add_library(raftkit_fuzz_main OBJECT standalone_main.cpp mutator.cpp)
target_include_directories(raftkit_fuzz_main PRIVATE ${PROJECT_SOURCE_DIR}/tests)
target_link_libraries(raftkit_fuzz_main PRIVATE raftkit_warnings)

# Without the rest of raftkit::testing and raftkit::assembly, and all that they need.
add_library(raftkit_fuzz_disk STATIC ../../src/testing/disk/disk_image.cpp ../../src/testing/disk/memory_disk.cpp
                                     ../../src/assembly/identity.cpp)
target_include_directories(raftkit_fuzz_disk PRIVATE ${PROJECT_SOURCE_DIR}/src)
target_link_libraries(raftkit_fuzz_disk PUBLIC raftkit::config raftkit::storage raftkit::wire PRIVATE raftkit_warnings)

function(raftkit_fuzz_target name)
  cmake_parse_arguments(ARG "" "RUNS" "LIBRARIES" ${ARGN})
  if(RAFTKIT_SANITIZE OR RAFTKIT_FUZZ)
    math(EXPR ARG_RUNS "${ARG_RUNS} / 10")
  endif()
  add_library(raftkit_fuzz_${name} OBJECT ${name}.cpp)
  target_include_directories(raftkit_fuzz_${name} PRIVATE ${PROJECT_SOURCE_DIR}/src ${PROJECT_SOURCE_DIR}/tests)
  target_link_libraries(raftkit_fuzz_${name} PRIVATE ${ARG_LIBRARIES} raftkit_warnings)
  add_executable(fuzz_${name} $<TARGET_OBJECTS:raftkit_fuzz_${name}> $<TARGET_OBJECTS:raftkit_fuzz_main>)
  target_link_libraries(fuzz_${name} PRIVATE ${ARG_LIBRARIES})
  add_test(NAME fuzz/${name} COMMAND fuzz_${name} --runs ${ARG_RUNS})
  set_tests_properties(fuzz/${name} PROPERTIES LABELS property TIMEOUT 300)
  if(RAFTKIT_FUZZ)
    add_executable(libfuzzer_${name} $<TARGET_OBJECTS:raftkit_fuzz_${name}>)
    target_link_libraries(libfuzzer_${name} PRIVATE ${ARG_LIBRARIES})
    target_link_options(libfuzzer_${name} PRIVATE -fsanitize=fuzzer)
  endif()
endfunction()

raftkit_fuzz_target(wal_records RUNS 100000 LIBRARIES raftkit::storage raftkit::wire)
raftkit_fuzz_target(wal_segments RUNS 10000 LIBRARIES raftkit_fuzz_disk)
raftkit_fuzz_target(snapshot_file RUNS 50000 LIBRARIES raftkit_fuzz_disk)
raftkit_fuzz_target(snapshot_stream RUNS 100000 LIBRARIES raftkit::wire)
raftkit_fuzz_target(metadata RUNS 50000 LIBRARIES raftkit_fuzz_disk)
raftkit_fuzz_target(messages RUNS 50000 LIBRARIES raftkit::wire)
raftkit_fuzz_target(requests RUNS 50000 LIBRARIES raftkit::sessions raftkit::wire)

# Without the rest of raftkit::transport, as above.
add_library(raftkit_fuzz_transport STATIC ../../src/transport/http/http.cpp ../../src/transport/http/json.cpp
                                          ../../src/transport/url.cpp)
target_include_directories(raftkit_fuzz_transport PRIVATE ${PROJECT_SOURCE_DIR}/src)
target_link_libraries(raftkit_fuzz_transport PUBLIC raftkit::base)
raftkit_fuzz_target(text RUNS 10000 LIBRARIES raftkit::config raftkit_fuzz_transport)
if(RAFTKIT_BUILD_EXAMPLES)
  raftkit_fuzz_target(http2 RUNS 50000 LIBRARIES kvstore_grpc raftkit::testing)
  raftkit_uses_asio(raftkit_fuzz_http2 fuzz_http2)
endif()
