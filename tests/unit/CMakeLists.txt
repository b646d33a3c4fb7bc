# The unit tests. Each folder is one test of ctest, and several folders share a program: the compiler then instantiates the
# templates of Catch2, Asio and protobuf once for all of them.

# raftkit_unit_test(<name> <program> SOURCES <file>... [EXCEPT <filter>])
# Adds the files to unit_<program>. The test unit/<name> runs their cases, which Catch2 selects by the names of the files.
function(raftkit_unit_test name program)
  cmake_parse_arguments(ARG "" "EXCEPT" "SOURCES" ${ARGN})
  set(filters)
  foreach(source IN LISTS ARG_SOURCES)
    cmake_path(GET source STEM stem)
    get_property(stems TARGET unit_${program} PROPERTY RAFTKIT_STEMS)
    if(stem IN_LIST stems)
      message(FATAL_ERROR "unit_${program} has two files named ${stem}.cpp, whose cases Catch2 cannot tell apart. Rename one.")
    endif()
    set_property(TARGET unit_${program} APPEND PROPERTY RAFTKIT_STEMS ${stem})
    list(APPEND filters "[#${stem}]~[.]${ARG_EXCEPT}")
  endforeach()
  list(JOIN filters , filter)
  target_sources(unit_${program} PRIVATE ${ARG_SOURCES})
  raftkit_test(unit/${name} COMMAND $<TARGET_FILE:unit_${program}> --filenames-as-tags ${filter})
endfunction()

# unit_program(<name> FOLDERS <folder>... LIBRARIES <target>... [EXCEPT <filter>])
# EXCEPT leaves out the cases that have a test of their own.
function(unit_program name)
  cmake_parse_arguments(ARG "" "EXCEPT" "FOLDERS;LIBRARIES" ${ARGN})
  add_executable(unit_${name})
  target_include_directories(unit_${name} PRIVATE ${PROJECT_SOURCE_DIR}/src ${PROJECT_SOURCE_DIR}/tests)
  target_link_libraries(unit_${name} PRIVATE raftkit_test_main raftkit_warnings ${ARG_LIBRARIES})
  # In one batch, the compiler reports two classes of one name. The linker would silently take either.
  set_target_properties(unit_${name} PROPERTIES UNITY_BUILD_BATCH_SIZE 0)
  raftkit_test_code(unit_${name})
  foreach(folder IN LISTS ARG_FOLDERS)
    file(GLOB sources CONFIGURE_DEPENDS ${folder}/*.cpp)
    raftkit_unit_test(${folder} ${name} SOURCES ${sources} EXCEPT ${ARG_EXCEPT})
  endforeach()
endfunction()

# protobuf's own code for raftkit.proto, against which the tests hold raftkit's codec.
set(generated ${CMAKE_CURRENT_BINARY_DIR}/generated)
file(MAKE_DIRECTORY ${generated}/wire)
add_custom_command(OUTPUT ${generated}/wire/raftkit.pb.cc ${generated}/wire/raftkit.pb.h VERBATIM
  COMMAND protobuf::protoc --cpp_out ${generated}/wire -I ${PROJECT_SOURCE_DIR}/src/wire raftkit.proto
  DEPENDS ${PROJECT_SOURCE_DIR}/src/wire/raftkit.proto)
add_library(wire_proto STATIC ${generated}/wire/raftkit.pb.cc ${generated}/wire/raftkit.pb.h)
target_compile_options(wire_proto PRIVATE -w)
target_include_directories(wire_proto SYSTEM PUBLIC ${generated})
target_link_libraries(wire_proto PUBLIC protobuf::libprotobuf)

unit_program(core FOLDERS base core LIBRARIES raftkit_core_support)
unit_program(driver FOLDERS driver sessions LIBRARIES raftkit_test_support raftkit::sessions raftkit::wal raftkit::wire)
unit_program(storage FOLDERS shared_log storage wire
  LIBRARIES raftkit::storage raftkit_testing_store_suites raftkit::wire RaftkitDependency::leveldb rapidcheck wire_proto)
unit_program(config FOLDERS config logging EXCEPT ~[vectors]
  LIBRARIES raftkit::config raftkit::logging rapidcheck RaftkitDependency::yaml-cpp)
raftkit_test(unit/config_vectors COMMAND $<TARGET_FILE:unit_config> [vectors])
unit_program(transport FOLDERS tls transport
  LIBRARIES raftkit::tls raftkit::transport raftkit_testing_transport_suite rapidcheck OpenSSL::SSL OpenSSL::Crypto
            RaftkitDependency::nlohmann_json)
unit_program(host FOLDERS host hub witness
  LIBRARIES raftkit_test_support raftkit::hub raftkit::runtime raftkit::transport raftkit::storage)
unit_program(runtime FOLDERS backup coroutines file_snapshots guards launch_host launch_witness assembly node_state runtime
  LIBRARIES raftkit_test_support raftkit_testing_store_suites raftkit::raftkit raftkit::inspect raftkit::wire)
unit_program(retries FOLDERS retries LIBRARIES raftkit_test_support raftkit::runtime raftkit::transport raftkit::storage)
target_compile_definitions(unit_retries PRIVATE SOURCE_DIRECTORY="${PROJECT_SOURCE_DIR}")
unit_program(testing FOLDERS inspect testing EXCEPT ~[simulation]~[scenario]
  LIBRARIES raftkit_test_support raftkit::testing raftkit::inspect raftkit::storage raftkit::transport RaftkitDependency::nlohmann_json)
raftkit_test(unit/simulator COMMAND $<TARGET_FILE:unit_testing> [simulation],[scenario])

add_library(guest_orders SHARED guest/library/orders.cpp)
target_link_libraries(guest_orders PRIVATE raftkit::base)
target_link_options(guest_orders PRIVATE LINKER:--exclude-libs,libraftkit_base.a ${raftkit_runtime_options})
set_target_properties(guest_orders PROPERTIES CXX_VISIBILITY_PRESET hidden)
unit_program(service FOLDERS guest placed_service service EXCEPT ~[founding]
  LIBRARIES raftkit::raftkit raftkit_testing_disk guest_orders)
target_compile_definitions(unit_service PRIVATE SOURCE_DIRECTORY="${PROJECT_SOURCE_DIR}")
raftkit_test(unit/placed_founding COMMAND $<TARGET_FILE:unit_service> [founding])
if(TARGET raftkit_rocksdb)
  unit_program(rocksdb FOLDERS rocksdb LIBRARIES raftkit::raftkit raftkit::rocksdb raftkit_testing_disk)
  raftkit_uses_asio(unit_rocksdb)
  raftkit_test(property/rocksdb_many_options TIMEOUT 3600 COMMAND $<TARGET_FILE:unit_rocksdb> [many_options])

  add_custom_command(OUTPUT ${generated}/seat.pb.cc ${generated}/seat.pb.h VERBATIM
    COMMAND protobuf::protoc --cpp_out ${generated} -I ${CMAKE_CURRENT_SOURCE_DIR}/typed seat.proto
    DEPENDS typed/seat.proto)
  add_library(seat_proto STATIC ${generated}/seat.pb.cc ${generated}/seat.pb.h)
  target_compile_options(seat_proto PRIVATE -w)
  target_include_directories(seat_proto SYSTEM PUBLIC ${generated})
  target_link_libraries(seat_proto PUBLIC protobuf::libprotobuf)
  unit_program(typed FOLDERS typed LIBRARIES raftkit::raftkit raftkit::rocksdb raftkit_testing_disk rapidcheck seat_proto)
  unit_program(client FOLDERS client LIBRARIES raftkit::raftkit raftkit_testing_disk OpenSSL::SSL OpenSSL::Crypto)
  raftkit_uses_asio(unit_typed unit_client)
  raftkit_waiting_tests(unit/typed unit/client)
endif()

# These run in virtual time.
add_library(raftkit_virtual_cluster STATIC ../support/virtual_cluster.cpp)
target_include_directories(raftkit_virtual_cluster PRIVATE ${PROJECT_SOURCE_DIR}/src ${PROJECT_SOURCE_DIR}/tests)
target_link_libraries(raftkit_virtual_cluster PUBLIC raftkit::testing raftkit::storage PRIVATE raftkit_test_main raftkit_warnings)
raftkit_test_code(raftkit_virtual_cluster)
unit_program(placement FOLDERS placement LIBRARIES raftkit_virtual_cluster raftkit::raftkit raftkit_testing_disk)
unit_program(timers FOLDERS timers LIBRARIES raftkit_virtual_cluster)
unit_program(control FOLDERS control LIBRARIES raftkit_virtual_cluster raftkit::raftkit raftkit_testing_disk)
raftkit_uses_asio(raftkit_virtual_cluster unit_placement unit_timers unit_control)
if(NOT RAFTKIT_SANITIZE)
  get_target_property(boost_options Boost::headers INTERFACE_INCLUDE_DIRECTORIES)
  list(TRANSFORM boost_options PREPEND -I)
  raftkit_test(unit/asio_macros COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/guest/asio_macros.sh ${CMAKE_CXX_COMPILER}
                                        $<TARGET_FILE:raftkit_base> -I${PROJECT_SOURCE_DIR}/include ${boost_options})
  raftkit_test(unit/typed_mistakes COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/guest/typed_mistakes.sh ${CMAKE_CXX_COMPILER}
                                           -I${PROJECT_SOURCE_DIR}/include ${boost_options})
  raftkit_test(unit/mistakes COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/guest/mistakes.sh ${CMAKE_CXX_COMPILER}
                                     -I${PROJECT_SOURCE_DIR}/include ${boost_options})
endif()

raftkit_uses_asio(unit_transport unit_host unit_runtime unit_service)
raftkit_busy_tests(unit/testing unit/simulator)
raftkit_waiting_tests(unit/backup unit/guards unit/host unit/launch_host unit/launch_witness unit/node_state unit/runtime
                      unit/placed_founding unit/placed_service unit/service unit/transport unit/witness)
set_tests_properties(unit/storage PROPERTIES COST 900)  # not last: it takes long
set_tests_properties(unit/service PROPERTIES COST 900 TIMEOUT 1200)  # Each of its lone founders listens for two seconds.

if(NOT RAFTKIT_BUILD_EXAMPLES)
  return()
endif()
unit_program(kvstore FOLDERS kvstore kvstore_auth kvstore_export kvstore_import kvstore_migration kvstore_lease kvstore_watch
  EXCEPT ~[samples] LIBRARIES kvstore_server kvstore_bolt_reader kvstore_import raftkit_testing_disk rapidcheck)
raftkit_test(unit/kvstore_import_samples COMMAND $<TARGET_FILE:unit_kvstore> [samples])
# The second case needs the store of the first, and a new process to measure its memory.
raftkit_test(unit/million_leases TIMEOUT 1800
  COMMAND sh -c [[export TMPDIR=$PWD && "$0" '[fill]' && "$0" '[million]' && "$0" '[million_keys]' && rm -r kvstore-million-leases]]
          $<TARGET_FILE:unit_kvstore>)
unit_program(kvstore_server FOLDERS kvstore_credentials kvstore_grpc kvstore_platform kvstore_rpc kvstore_server
  LIBRARIES kvstore_server kvstore_client raftkit_testing_disk OpenSSL::SSL OpenSSL::Crypto)
target_compile_definitions(unit_kvstore_server PRIVATE KVSTORE_DIRECTORY="${PROJECT_SOURCE_DIR}/examples/kvstore")
raftkit_uses_asio(unit_kvstore unit_kvstore_server)
set_tests_properties(unit/kvstore PROPERTIES COST 900)
if(RAFTKIT_SANITIZE)  # Under ThreadSanitizer, each takes 18 minutes of CPU time, and shares the cores with other tests.
  set_tests_properties(unit/kvstore unit/testing PROPERTIES TIMEOUT 7200)
endif()
