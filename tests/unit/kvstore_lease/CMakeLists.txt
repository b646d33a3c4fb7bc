find_package(rapidcheck REQUIRED)

set(sources lessor_test.cpp million_test.cpp property_test.cpp renewal_test.cpp request_test.cpp)
raftkit_unit_test(kvstore_lease
  SOURCES ${sources}
  LIBRARIES kvstore_lease raftkit::testing rapidcheck)
raftkit_uses_asio(unit_kvstore_lease)
