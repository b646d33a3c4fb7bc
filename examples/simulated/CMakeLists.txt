# Also a project of its own, which needs nothing but an installed raftkit:
#   cmake -S examples/simulated -B build/simulated -DCMAKE_PREFIX_PATH=/opt/raftkit
cmake_minimum_required(VERSION 4.4)
project(simulated LANGUAGES CXX)
if(NOT TARGET raftkit::testing)
  find_package(raftkit REQUIRED)
endif()

add_executable(simulated main.cpp)
target_link_libraries(simulated PRIVATE raftkit::testing $<TARGET_NAME_IF_EXISTS:raftkit_warnings>)
