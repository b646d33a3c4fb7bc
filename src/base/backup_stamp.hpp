// When a backup was taken, and from which cluster.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <sstream>
#include <string>

#include "raftkit/membership.hpp"

namespace raftkit::base {

/// The backup of one group has it in an attribute of its first member, which older releases ignore.
struct BackupStamp {
  static constexpr const char* kAttribute = "raftkit_backup";

  std::uint64_t unix_seconds = 0;  ///< at which the backup began
  ClusterId cluster = {};

  [[nodiscard]] static std::optional<BackupStamp> of(const Membership& saved) {
    if (saved.members.empty() || !saved.members.front().attributes.contains(kAttribute)) return {};
    std::istringstream words(saved.members.front().attributes.at(kAttribute));
    BackupStamp stamp;
    if (words >> stamp.unix_seconds >> std::hex >> stamp.cluster.value) return stamp;
    return {};
  }

  [[nodiscard]] MembershipPtr added_to(const MembershipPtr& members) const {
    if (members == nullptr || members->members.empty()) return members;
    auto stamped = std::make_shared<Membership>(*members);
    stamped->members.front().attributes[kAttribute] =
        std::to_string(unix_seconds) + " " + to_string(cluster);
    return stamped;
  }
};

}  // namespace raftkit::base
