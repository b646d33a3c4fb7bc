// The record of a group's founders, by which founders with different lists refuse each other.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>

#include "raftkit/membership.hpp"

#include "base/random.hpp"

namespace raftkit::base {

/// Returns `initial` with its members as the founders. All versions must compute the same digest.
[[nodiscard]] inline MembershipPtr with_founders(const Membership& initial) {
  auto founded = std::make_shared<Membership>(initial);
  founded->founders = initial.all();
  std::uint64_t digest = 0;
  for (const NodeId founder : founded->founders) {
    const unsigned role =
        (initial.is_voter(founder) ? 1U : 0U) + (initial.is_witness(founder) ? 2U : 0U);
    digest = Random(Random(digest ^ founder.value).next() ^ role).next();
  }
  founded->founding_digest = digest | 1U;
  return founded;
}

[[nodiscard]] inline bool is_founder(const Membership& membership, NodeId node) {
  return std::ranges::contains(membership.founders, node);
}

/// Returns the digest that `peer` must have, or 0 if it need not have any. `membership` may be
/// null.
[[nodiscard]] inline std::uint64_t founding_digest_for(const MembershipPtr& membership,
                                                       NodeId peer) {
  return membership != nullptr && is_founder(*membership, peer) ? membership->founding_digest : 0;
}

/// Returns whether `peer` may have been founded with another list. A member that was added through
/// the log, or has published itself there, shares this group's history.
[[nodiscard]] inline bool may_be_rival(const Membership& membership, NodeId peer) {
  if (membership.founding_digest == 0) return false;
  const Member* member = membership.find(peer);
  return member == nullptr || (member->store == StoreId{0} && is_founder(membership, peer));
}

}  // namespace raftkit::base
