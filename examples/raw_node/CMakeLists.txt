# Also a project of its own, which needs nothing but an installed raftkit and Boost's headers:
#   cmake -S examples/raw_node -B build/raw_node -DCMAKE_PREFIX_PATH=/opt/raftkit
cmake_minimum_required(VERSION 4.4)
project(raw_node LANGUAGES CXX)
if(NOT TARGET raftkit::core)
  find_package(raftkit REQUIRED COMPONENTS core)
endif()

add_executable(raw_node main.cpp)
target_link_libraries(raw_node PRIVATE raftkit::core $<TARGET_NAME_IF_EXISTS:raftkit_warnings>)
