# Replaces examples/CMakeLists.txt of a released version, so that its examples use an installed raftkit.
cmake_minimum_required(VERSION 4.4)
project(released_examples LANGUAGES CXX)
find_package(raftkit REQUIRED)

# The examples use these two of raftkit's own build. They only select warnings.
add_library(raftkit_warnings INTERFACE)
function(raftkit_uses_asio)
endfunction()

foreach(example IN ITEMS raw_node simulated counter jobs shards sqlite grpc rocksdb)
  add_subdirectory(${example})
endforeach()
