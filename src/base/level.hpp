// The rules for a group's level, which says what versions of the application's commands it may use.
#pragma once

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "raftkit/membership.hpp"
#include "raftkit/result.hpp"

#include "base/random.hpp"

namespace raftkit::base {

[[nodiscard]] inline std::uint32_t max_level_of(const Member& member) {
  std::uint32_t level = 0;
  const auto found = member.attributes.find(std::string(kMaxLevelAttribute));
  if (found != member.attributes.end())
    std::from_chars(found->second.data(), found->second.data() + found->second.size(), level);
  return level;
}

inline void set_max_level(Member& member, std::uint32_t level) {
  member.attributes.erase(std::string(kMaxLevelAttribute));
  if (level > 0) member.attributes.emplace(kMaxLevelAttribute, std::to_string(level));
}

/// Every member computes this after the same entries, so the rule must never change. A member that
/// has not published itself allows only level 0.
inline void raise_level(Membership& membership) {
  std::optional<std::uint32_t> lowest;
  for (const NodeId id : membership.all()) {
    const Member* member = membership.find(id);
    if (member == nullptr) return;
    const std::uint32_t allowed = max_level_of(*member);
    if (!member->is_witness) lowest = std::min(allowed, lowest.value_or(allowed));
  }
  membership.level = std::max(membership.level, lowest.value_or(0));
}

[[nodiscard]] inline MembershipPtr at_level(Membership founders, std::uint32_t level) {
  founders.level = level;
  return std::make_shared<const Membership>(std::move(founders));
}

/// Founders at different levels would apply the same entries differently, so their digests differ.
[[nodiscard]] inline MembershipPtr founded_at_level(Membership founders, std::uint32_t level) {
  if (level > 0) founders.founding_digest ^= Random(level).next() << 1U;
  return at_level(std::move(founders), level);
}

/// Checks that a state machine whose newest version is `newest` can follow. Errors: not_supported.
[[nodiscard]] inline Result<void> check_level(const Membership& membership, std::uint32_t newest) {
  if (membership.level <= newest) return {};
  return Error(Errc::not_supported,
               "the data use commands of version " + std::to_string(membership.level) +
                   ", but this program knows only those up to version " + std::to_string(newest) +
                   ". Nothing is lost: start a newer release of the program");
}

}  // namespace raftkit::base
