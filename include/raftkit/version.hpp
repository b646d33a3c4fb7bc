// The version of these headers, and the toolchain that they need. The build reads its own version
// from here.
//
// Tier: extend.
#pragma once

#include <version>

#if !defined(_GLIBCXX_RELEASE) || _GLIBCXX_RELEASE < 16
#error "raftkit needs GCC 16 or later. With clang, name that GCC's library with --gcc-install-dir."
#elif __cplusplus < 202302L
#error "raftkit needs C++23. Link its CMake target, or compile with -std=c++23."
#endif

// NOLINTBEGIN(cppcoreguidelines-macro-usage): they are for #if
/// The major version, which is the 1 of 1.2.3.
#define RAFTKIT_VERSION_MAJOR 0
/// The minor version, which is the 2 of 1.2.3.
#define RAFTKIT_VERSION_MINOR 9
/// The patch version, which is the 3 of 1.2.3.
#define RAFTKIT_VERSION_PATCH 0
/// The version as one number, for comparisons. Version 1.2.3 is 10203.
#define RAFTKIT_VERSION_NUMBER \
  (RAFTKIT_VERSION_MAJOR * 10000 + RAFTKIT_VERSION_MINOR * 100 + RAFTKIT_VERSION_PATCH)
// NOLINTEND(cppcoreguidelines-macro-usage)
