// The names of the directories in which a host keeps the files of its groups.
#pragma once

#include <string>
#include <vector>

#include "raftkit/disk.hpp"
#include "raftkit/result.hpp"
#include "raftkit/types.hpp"

namespace raftkit::storage {

/// Returns the directory of `group` inside `root`, the directory of all groups.
[[nodiscard]] inline std::string group_directory(const std::string& root, GroupId group) {
  return root + "/" + std::to_string(group.value);
}

/// Returns the groups that have a directory in `root`, in ascending order. Other names are
/// ignored. Errors: those of Disk::list().
[[nodiscard]] Result<std::vector<GroupId>> list_group_directories(Disk& disk,
                                                                  const std::string& root);

}  // namespace raftkit::storage
