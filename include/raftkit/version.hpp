// The version of these headers. The build reads its own version from here.
//
// Tier: extend.
#pragma once

// NOLINTBEGIN(cppcoreguidelines-macro-usage): they are for #if
/// The major version, which is the 1 of 1.2.3.
#define RAFTKIT_VERSION_MAJOR 0
/// The minor version, which is the 2 of 1.2.3.
#define RAFTKIT_VERSION_MINOR 8
/// The patch version, which is the 3 of 1.2.3.
#define RAFTKIT_VERSION_PATCH 0
/// The version as one number, for comparisons. Version 1.2.3 is 10203.
#define RAFTKIT_VERSION_NUMBER \
  (RAFTKIT_VERSION_MAJOR * 10000 + RAFTKIT_VERSION_MINOR * 100 + RAFTKIT_VERSION_PATCH)
// NOLINTEND(cppcoreguidelines-macro-usage)
