find_package(rapidcheck REQUIRED)

set(sources lessor_test.cpp million_test.cpp property_test.cpp renewal_test.cpp request_test.cpp)
raftkit_unit_test(kvstore_lease
  SOURCES ${sources} ../../../src/testing/disk/disk_image.cpp ../../../src/testing/disk/memory_disk.cpp
          ../../support/tsan_options.cpp
  LIBRARIES kvstore_lease rapidcheck)
raftkit_uses_asio(unit_kvstore_lease)
