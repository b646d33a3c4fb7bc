raftkit_unit_test(inspect
  SOURCES ../../../src/testing/disk/disk_image.cpp ../../../src/testing/disk/memory_disk.cpp inspection_test.cpp
  LIBRARIES raftkit::inspect raftkit::storage raftkit::transport)
