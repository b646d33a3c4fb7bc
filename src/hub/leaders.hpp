// The preferred leader of each group, and the pace at which leaders move.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <list>
#include <optional>
#include <utility>

#include "raftkit/types.hpp"

#include "base/no_throw.hpp"
#include "base/random.hpp"
#include "hub/options.hpp"

namespace raftkit::hub {

/// Hosts of different versions must rank alike, so this function must never change.
[[nodiscard]] inline std::uint64_t default_rank(GroupId group, NodeId host) {
  return base::Random(base::Random(group.value).next() ^ host.value).next();
}

/// All hosts rank the voters of a group alike, so they balance leaders without a coordinator. A
/// follower that outranks its leader is a *claimant*: it is looked at now and then, and asks to
/// take over when it is fit to. When the leaders are balanced there are none, and this costs
/// nothing.
///
/// Owner: hub.
class Leaders {
 public:
  explicit Leaders(const HubOptions& options) : options_(options) {}

  /// Returns whether `host` is a better leader of `group` than `other`.
  [[nodiscard]] bool outranks(GroupId group, NodeId host, NodeId other) const {
    return std::pair(rank(group, host), host) > std::pair(rank(group, other), other);
  }

  /// The group's next look is due in an election timeout.
  void add_claimant(GroupId group) {
    claimants_.emplace_back(now_ + options_.election_timeout_ticks, group);
  }
  void tick() {
    ++now_;
    claims_left_ = std::max<std::size_t>(1, options_.max_waking / 16);
    looks_left_ = 8 * claims_left_;
  }
  /// Removes and returns a claimant that is due, unless this tick has had enough.
  [[nodiscard]] std::optional<GroupId> take_due() {
    if (claimants_.empty() || claimants_.front().first > now_) return std::nullopt;
    if (claims_left_ == 0 || looks_left_ == 0) return std::nullopt;
    --looks_left_;
    const GroupId group = claimants_.front().second;
    claimants_.pop_front();
    return group;
  }
  void claimed() { --claims_left_; }
  /// While it is set, this host claims no group.
  void set_cordoned(bool is_cordoned) { is_cordoned_ = is_cordoned; }
  [[nodiscard]] bool is_cordoned() const { return is_cordoned_; }

 private:
  [[nodiscard]] std::uint64_t rank(GroupId group, NodeId host) const {
    if (!options_.rank) return default_rank(group, host);
    std::uint64_t given = 0;
    base::ignore_exceptions([&] { given = options_.rank(group, host); });
    return given;
  }

  const HubOptions& options_;
  std::uint64_t now_ = 0;  // in ticks
  std::list<std::pair<std::uint64_t, GroupId>> claimants_;
  std::size_t claims_left_ = 0;
  std::size_t looks_left_ = 0;
  bool is_cordoned_ = false;
};

}  // namespace raftkit::hub
