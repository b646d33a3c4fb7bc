# Also a project of its own, which needs an installed raftkit and RocksDB:
#   cmake -S examples/booking -B build/booking -DCMAKE_PREFIX_PATH=/opt/raftkit
cmake_minimum_required(VERSION 4.4)
project(booking LANGUAGES CXX)
if(NOT TARGET raftkit::rocksdb)
  find_package(raftkit REQUIRED)
endif()

add_executable(booking main.cpp)
target_link_libraries(booking PRIVATE raftkit::raftkit raftkit::rocksdb $<TARGET_NAME_IF_EXISTS:raftkit_warnings>)

add_executable(booking-client client.cpp)
target_link_libraries(booking-client PRIVATE raftkit::client $<TARGET_NAME_IF_EXISTS:raftkit_warnings>)

add_executable(booking-test test.cpp)
target_link_libraries(booking-test PRIVATE raftkit::testing $<TARGET_NAME_IF_EXISTS:raftkit_warnings>)
