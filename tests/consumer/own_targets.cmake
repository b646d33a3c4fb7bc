# Stands for a parent project that builds its libraries itself. Its targets have upstream's names, and CMake finds no packages
# for them. Pass this file as CMAKE_PROJECT_example_INCLUDE.
foreach(package IN ITEMS Boost Protobuf leveldb)
  set(CMAKE_DISABLE_FIND_PACKAGE_${package} ON)
endforeach()
add_library(boost_headers INTERFACE)
add_library(Boost::headers ALIAS boost_headers)
add_library(leveldb INTERFACE)
target_link_libraries(leveldb INTERFACE -lleveldb)

set(CMAKE_CXX_VISIBILITY_PRESET hidden)
include(FetchContent)
FetchContent_Declare(raftkit SOURCE_DIR ${CMAKE_CURRENT_LIST_DIR}/../.. OVERRIDE_FIND_PACKAGE)
