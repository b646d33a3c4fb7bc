set(sources driver_options_test.cpp extremes_test.cpp first_start_test.cpp launch_test.cpp limits_test.cpp members_test.cpp node_requests_test.cpp node_test.cpp program_test.cpp requests_test.cpp session_test.cpp
            slow_world_test.cpp snapshot_room_test.cpp transport_test.cpp worker_test.cpp)
raftkit_unit_test(runtime
  SOURCES ${sources}
  LIBRARIES raftkit_test_support raftkit::assembly raftkit::prometheus raftkit::runtime raftkit::transport
            raftkit::storage)
raftkit_uses_asio(unit_runtime)
raftkit_waiting_tests(unit/runtime)

# g++ 12 destroys twice what braces within a co_await hold, and says nothing: AddressSanitizer does.
raftkit_unit_test(coroutines
  SOURCES coroutine_test.cpp
  LIBRARIES raftkit_test_support raftkit::runtime raftkit::transport raftkit::storage)
raftkit_uses_asio(unit_coroutines)
if(NOT RAFTKIT_SANITIZE)
  target_compile_options(unit_coroutines PRIVATE -fsanitize=address -fno-omit-frame-pointer)
  set_target_properties(unit_coroutines PROPERTIES DISABLE_PRECOMPILE_HEADERS ON)
  target_link_options(unit_coroutines PRIVATE -fsanitize=address)
endif()
