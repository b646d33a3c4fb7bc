# Also a project of its own, which needs an installed raftkit and RocksDB:
#   cmake -S examples/rocksdb -B build/rocksdb -DCMAKE_PREFIX_PATH=/opt/raftkit
cmake_minimum_required(VERSION 4.4)
project(word_count LANGUAGES CXX)
if(NOT TARGET raftkit::rocksdb)
  find_package(raftkit REQUIRED)
endif()

add_executable(word-count main.cpp)
target_link_libraries(word-count PRIVATE raftkit::raftkit raftkit::rocksdb $<TARGET_NAME_IF_EXISTS:raftkit_warnings>)

add_executable(sharded-word-count sharded.cpp)
target_link_libraries(sharded-word-count PRIVATE raftkit::raftkit raftkit::rocksdb $<TARGET_NAME_IF_EXISTS:raftkit_warnings>)

add_executable(word-count-simulation simulation.cpp)
target_link_libraries(word-count-simulation PRIVATE raftkit::testing raftkit::rocksdb $<TARGET_NAME_IF_EXISTS:raftkit_warnings>)
