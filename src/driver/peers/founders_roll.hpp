// Keeps an empty founder out of the first election until all founders have shown that they are
// empty too.
#pragma once

#include <algorithm>
#include <set>
#include <variant>

#include "raftkit/membership.hpp"
#include "raftkit/message.hpp"

namespace raftkit::driver {

/// Nodes 1 and 2 found a group without node 3, and acknowledge a write. Node 2 loses its directory
/// while node 1 is down, and node 3 starts. Nodes 2 and 3 would found the group again.
///
/// It keeps nothing across a restart, after which the founders are heard again. Owner: driver.
class FoundersRoll {
 public:
  /// Notes the message, and returns whether it must be dropped. Only a node whose log has nothing
  /// beyond `founding` may call this.
  [[nodiscard]] bool bars(const Envelope& envelope, const Membership& founders, EntryId founding) {
    const auto* request = std::get_if<VoteRequest>(&envelope.message);
    const auto* response = std::get_if<VoteResponse>(&envelope.message);
    // A candidate with entries belongs to a group that all founders have begun.
    const bool is_empty_request = request != nullptr && request->last == founding;
    if (!is_empty_request && response == nullptr) return false;
    // A voter that the others keep from campaigning shows by its grant that its log is no longer.
    if (is_empty_request || response->granted) empty_.insert(envelope.from);
    // A witness never campaigns, and has a rule of its own. (W13)
    return !founders.is_witness(envelope.to) &&
           std::ranges::any_of(founders.voters, [&](NodeId voter) {
             return voter != envelope.to && !founders.is_witness(voter) && !empty_.contains(voter);
           });
  }

 private:
  std::set<NodeId> empty_;
};

}  // namespace raftkit::driver
