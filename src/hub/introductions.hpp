// What a founder has learned from introducing itself to the other members.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "raftkit/types.hpp"

namespace raftkit::hub {

/// Single nodes check each other when they connect. Replicas share their hosts' connection, so they
/// do it with notices. Owner: replica.
class Introductions {
 public:
  struct State {
    NodeId member;
    std::uint64_t next_attempt = 0;  ///< in ticks
    bool is_accepted = false;        ///< it has the same founders
    bool has_welcomed = false;       ///< it does not know this replica by another data directory
    bool is_rival = false;           ///< it has other founders, and that was reported
  };

  /// The result is valid until the next call.
  [[nodiscard]] State& of(NodeId member) {
    constexpr std::size_t most = 256;
    const auto at = std::ranges::find(states_, member, &State::member);
    if (at != states_.end()) return *at;
    if (states_.size() == most) states_.erase(states_.begin());
    return states_.emplace_back(State{member});
  }

 private:
  std::vector<State> states_;
};

}  // namespace raftkit::hub
