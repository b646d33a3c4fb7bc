// The name by which the unpacked snapshots of open_unpacking_snapshot_store() are recognised.
#pragma once

#include <string_view>

namespace raftkit::storage {

inline constexpr std::string_view kTreeSuffix = ".files";

}  // namespace raftkit::storage
