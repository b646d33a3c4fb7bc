cmake_minimum_required(VERSION 3.25)
file(STRINGS include/raftkit/version.hpp raftkit_version_lines REGEX "^#define RAFTKIT_VERSION_[A-Z]+ [0-9]+$")
string(REGEX MATCHALL "[0-9]+" raftkit_version_parts "${raftkit_version_lines}")
list(JOIN raftkit_version_parts . raftkit_version_text)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS include/raftkit/version.hpp)
project(raftkit VERSION ${raftkit_version_text} LANGUAGES CXX
        DESCRIPTION "Raft consensus for C++20 with etcd's configuration semantics")

option(RAFTKIT_BUILD_TESTS "Build the tests" ${PROJECT_IS_TOP_LEVEL})
option(RAFTKIT_BUILD_EXAMPLES "Build examples/" ${PROJECT_IS_TOP_LEVEL})
option(RAFTKIT_INSTALL "Install and package raftkit" ${PROJECT_IS_TOP_LEVEL})
option(RAFTKIT_BUILD_BENCHMARKS "Offer the target benchmarks: tests/bench" ${PROJECT_IS_TOP_LEVEL})
if(NOT PROJECT_IS_TOP_LEVEL)
  option(RAFTKIT_CORE_ONLY "Offer raftkit::core alone, which needs Boost's headers and nothing else" OFF)
endif()
# Each new compiler brings false warnings, which must not stop somebody who only wants to run or package raftkit.
option(RAFTKIT_WARNINGS_AS_ERRORS "Treat warnings as errors" ${RAFTKIT_BUILD_TESTS})
option(RAFTKIT_PRECOMPILE "Precompile the headers of other libraries; g++" OFF)
option(RAFTKIT_POSIX "Use only the portable system calls, also on Linux" OFF)
option(RAFTKIT_FUZZ "Build tests/fuzz for libFuzzer, and all else with its instrumentation; clang" OFF)
set(RAFTKIT_SANITIZE "" CACHE STRING "Value for -fsanitize=, e.g. address,undefined or thread")

# The program of a parent project would not start without shared libraries that nobody installs.
set(raftkit_library_type STATIC)
if(BUILD_SHARED_LIBS AND (PROJECT_IS_TOP_LEVEL OR RAFTKIT_INSTALL))
  set(raftkit_library_type SHARED)
endif()

set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
if(PROJECT_IS_TOP_LEVEL)
  set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
endif()

list(APPEND CMAKE_MODULE_PATH ${PROJECT_SOURCE_DIR}/src/cmake)
include(RaftkitLibraries)
include(RaftkitTargets)
include(RaftkitBatches)
include(RaftkitPrecompiled)

if(RAFTKIT_INSTALL)
  add_subdirectory(src)
else()
  add_subdirectory(src EXCLUDE_FROM_ALL)  # what nothing links is not compiled
endif()

if(RAFTKIT_BUILD_EXAMPLES)
  add_subdirectory(examples)
endif()
if(RAFTKIT_BUILD_TESTS)
  enable_testing()
  add_subdirectory(tests)
endif()

raftkit_write_batches(${PROJECT_SOURCE_DIR})

if(PROJECT_IS_TOP_LEVEL AND RAFTKIT_INSTALL)
  include(RaftkitPackages)
endif()
