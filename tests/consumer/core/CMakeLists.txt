cmake_minimum_required(VERSION 4.4)
project(consumer_core LANGUAGES CXX)
find_package(raftkit 0.1 REQUIRED COMPONENTS core)  # later releases do for a program of the first one
# What must not come along.
foreach(unwanted IN ITEMS raftkit::runtime raftkit::storage protobuf::libprotobuf leveldb::leveldb)
  if(TARGET ${unwanted})
    message(FATAL_ERROR "the component core brought ${unwanted}")
  endif()
endforeach()
add_executable(consumer main.cpp)
target_link_libraries(consumer PRIVATE raftkit::core)
install(TARGETS consumer)
