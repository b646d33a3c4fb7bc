# Benchmarks measure; nothing here passes or fails. They are run by hand: see docs/reference/performance.md. `benchmarks` builds
# them, and so does the test tidy/benchmarks.
add_compile_options(-O2)
if(RAFTKIT_BUILD_EXAMPLES)
  find_package(PkgConfig REQUIRED)
  pkg_check_modules(NGHTTP2 REQUIRED IMPORTED_TARGET libnghttp2)
  add_executable(kv-bench cost_meter.cpp http2_client.cpp kv_bench.cpp kv_load.cpp kv_login.cpp kv_processes.cpp kv_registry.cpp
                          kv_streams.cpp)
  target_include_directories(kv-bench PRIVATE ${PROJECT_SOURCE_DIR}/tests)
  target_link_libraries(kv-bench PRIVATE kvstore_proto raftkit::raftkit PkgConfig::NGHTTP2 Boost::headers raftkit_warnings)
  raftkit_uses_asio(kv-bench)
endif()

add_executable(node-bench cost_meter.cpp kv_processes.cpp node/floor.cpp node/libraft_cluster.cpp node/load.cpp node/main.cpp
               node/raftkit_cluster.cpp node/slow_clock.cpp)
target_include_directories(node-bench PRIVATE ${PROJECT_SOURCE_DIR}/tests)
target_link_libraries(node-bench PRIVATE raftkit::raftkit raftkit_warnings ${CMAKE_DL_LIBS})
raftkit_uses_asio(node-bench)
# node-bench also measures libraft if Debian 12's libraft-dev and libuv1-dev are installed. The header of Debian 13's
# libraft 0.22 does not compile as C++.
find_package(PkgConfig QUIET)
if(PKG_CONFIG_FOUND)
  pkg_check_modules(LIBRAFT QUIET IMPORTED_TARGET raft=0.15.0 libuv)
endif()
if(LIBRAFT_FOUND)
  target_compile_definitions(node-bench PRIVATE RAFTKIT_BENCH_LIBRAFT)
  target_link_libraries(node-bench PRIVATE PkgConfig::LIBRAFT)
endif()

if(TARGET raftkit_rocksdb)
  add_executable(service-bench service_bench.cpp)
  target_include_directories(service-bench PRIVATE ${PROJECT_SOURCE_DIR}/tests)
  target_link_libraries(service-bench PRIVATE raftkit::raftkit raftkit::rocksdb raftkit_warnings)
  raftkit_uses_asio(service-bench)
  add_executable(placed-host placed_host.cpp)
  target_link_libraries(placed-host PRIVATE raftkit::raftkit raftkit::rocksdb raftkit_warnings)
endif()

add_executable(core-bench core_bench.cpp)
target_link_libraries(core-bench PRIVATE raftkit_core raftkit_warnings)

add_executable(storage-bench storage_bench.cpp)
target_include_directories(storage-bench PRIVATE ${PROJECT_SOURCE_DIR}/tests ${PROJECT_SOURCE_DIR}/src)
target_link_libraries(storage-bench PRIVATE raftkit_storage raftkit_warnings)

add_subdirectory(groups)

get_property(programs DIRECTORY PROPERTY BUILDSYSTEM_TARGETS)
get_property(members DIRECTORY groups PROPERTY BUILDSYSTEM_TARGETS)
add_custom_target(benchmarks DEPENDS ${programs} ${members})
