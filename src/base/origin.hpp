// Where a host's log keeps the origin, which is the random ID of its placed cluster.
#pragma once

#include "raftkit/types.hpp"

namespace raftkit::base {

/// The origin is the member ID of a tombstone of this group, which has no replica. Every shared log
/// of every release keeps tombstones for good.
inline constexpr GroupId kOriginGroup{0xfe68'6f73'7473'9d42};

}  // namespace raftkit::base
