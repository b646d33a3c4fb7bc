// The version of these headers. The build reads its own version from here.
#pragma once

// NOLINTBEGIN(cppcoreguidelines-macro-usage): they are for #if
#define RAFTKIT_VERSION_MAJOR 0
#define RAFTKIT_VERSION_MINOR 5
#define RAFTKIT_VERSION_PATCH 0
/// 1.2.3 is 10203.
#define RAFTKIT_VERSION_NUMBER \
  (RAFTKIT_VERSION_MAJOR * 10000 + RAFTKIT_VERSION_MINOR * 100 + RAFTKIT_VERSION_PATCH)
// NOLINTEND(cppcoreguidelines-macro-usage)
