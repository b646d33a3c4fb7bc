// All decisions of the placement, as a pure function. docs/placement.md has the rules.
#pragma once

#include <cstddef>

#include "placement/survey.hpp"

namespace raftkit::placement {

struct Rules {
  std::map<GroupId, ListedGroup> first_groups;
  std::size_t replicas = 3;
  std::size_t max_moves = 1;
  std::uint64_t grace_ticks = 0;
  /// A host counts as steady after so long, and a learner gets three times this to come back.
  std::uint64_t steady_ticks = 0;
  bool balances_leaders = true;
};

struct Plan {
  ListChange change;
  std::map<NodeId, std::vector<Order>> orders;  ///< by the host that carries them out
  std::map<GroupId, NodeId> failed_targets;
  Overview overview;
  bool needs_origin = false;  ///< The coordinator is to draw one, and add it to `change`.
};

[[nodiscard]] Plan make_plan(const HostList& list, const Survey& survey, const Rules& rules);

}  // namespace raftkit::placement
