// Feature levels: which commands a cluster may use. docs/decisions/0014-feature-level.md has the
// rules and their reasons.
#pragma once

#include <cstdint>

#include "raftkit/membership.hpp"

#include "proto/kvstore.pb.h"

namespace kvstore {

/// Each level includes those below it. The numbers are stored and published: never reuse one.
enum class Level : std::uint32_t {
  first_release = 0,
  limits = 1,  ///< the limits of state_machine/limits.hpp
  leases = 2,
  alarms = 3,
  lease_checkpoints = 4,
  auth = 5,
};

/// The highest level that this version supports.
inline constexpr Level kNewestLevel = Level::auth;
/// The highest level that kvstore 0.2.0 supports. A hold in an old log lowers the cluster to it.
inline constexpr Level kPreviousReleaseLevel = Level::alarms;
/// The level that every version with witnesses supports.
inline constexpr Level kFirstLevelWithWitnesses = Level::auth;

/// Up to this level, members of 0.3.0 must be able to follow, and they do not know raftkit's
/// Membership::level. That alone decides on all later levels.
inline constexpr Level kLastAttributeLevel = Level::auth;

/// The member attribute in which each member publishes the level that it supports, up to
/// kLastAttributeLevel.
inline constexpr const char* kLevelAttribute = "kvstore_limits";

[[nodiscard]] constexpr std::uint32_t number_of(Level level) {
  return static_cast<std::uint32_t>(level);
}

/// The level that the cluster must have before `command` may be proposed.
[[nodiscard]] Level level_needed(const Command& command);

/// The highest level that all members allow. A data member that has
/// never started counts as Level::first_release.
[[nodiscard]] Level level_of_all_members(const raftkit::Membership& members);
/// Like level_of_all_members(), but ignores members that have never started.
[[nodiscard]] Level level_of_started_members(const raftkit::Membership& members);
/// A member publishes its store ID at its first start.
[[nodiscard]] inline bool has_started(const raftkit::Member& member) {
  return member.store != raftkit::StoreId{};
}
/// The level that `member` has published. A witness has at least kFirstLevelWithWitnesses.
[[nodiscard]] Level level_of(const raftkit::Member& member);

}  // namespace kvstore
