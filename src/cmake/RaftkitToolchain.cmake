# Sets raftkit_wrong_toolchain to a sentence if CMake or the compiler is too old, and else to nothing. The build includes this
# file, and so does the installed package. An old CMake must be able to read it. raftkit/version.hpp checks clang's library.
set(raftkit_wrong_toolchain "")
if(CMAKE_VERSION VERSION_LESS 4.4)
  set(raftkit_wrong_toolchain "raftkit needs CMake 4.4 or later, but this is CMake ${CMAKE_VERSION}. Get it from cmake.org or conda-forge.")
elseif(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 16)
  set(raftkit_wrong_toolchain "raftkit needs GCC 16 or later, but ${CMAKE_CXX_COMPILER} is GCC ${CMAKE_CXX_COMPILER_VERSION}. \
Get it from gcc.gnu.org or conda-forge, set CXX to its g++, and delete ${CMAKE_BINARY_DIR}/CMakeCache.txt.")
endif()
