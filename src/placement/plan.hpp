// The coordinator's decisions, as a pure function. docs/reference/placement.md has the rules.
#pragma once

#include "placement/survey.hpp"

namespace raftkit::placement {

struct Plan {
  ListChange change;
  std::map<NodeId, std::vector<Order>> orders;  ///< by the host that carries them out
  std::map<GroupId, NodeId> failed_targets;
  Overview overview;
  bool needs_origin = false;  ///< The coordinator is to draw one, and add it to `change`.
};

[[nodiscard]] Plan make_plan(const HostList& list, const Survey& survey, const Rules& rules);

}  // namespace raftkit::placement
