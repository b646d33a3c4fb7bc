// Decides which replicas move, so that all hosts have about the same number.
#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "raftkit/node.hpp"

#include "placement.hpp"

namespace shards {

/// Returns the command that begins a move, or nothing if the group is moving already, has no
/// replica on `from`, or has one on `to`.
inline std::optional<raftkit::Bytes> move_command(const Placement& placement,
                                                  GroupId group,
                                                  NodeId from,
                                                  NodeId to) {
  const Record& record = placement.of(group);
  if (record.is_moving() || !record.wanted.contains(from) || record.wanted.contains(to))
    return std::nullopt;
  Record changed = record;
  changed.wanted.erase(from);
  changed.wanted.insert(to);
  return update_command(group, record, std::move(changed));
}

/// It acts on the host that leads group 0. Owner: the main thread.
class Balancer {
 public:
  Balancer(const Placement& placement, std::size_t max_moves)
      : placement_(placement), max_moves_(max_moves) {}

  /// Begins moves from the fullest to the emptiest host until `max_moves` are under way. `node` is
  /// this host's replica of group 0.
  void tick(raftkit::Node& node) {
    const raftkit::NodeStatus status = node.status();
    if (status.role != raftkit::Role::leader || proposals_ > 0) return;
    std::map<NodeId, std::size_t> counts = count_replicas(*status.membership);
    const std::size_t moves = placement_.moves();
    for (GroupId group{1}; group.value <= placement_.groups(); ++group.value) {
      const auto [to, from] =
          std::ranges::minmax_element(counts, {}, [](auto& each) { return each.second; });
      if (from->second <= to->second + 1 || moves + proposals_ >= max_moves_) return;
      const auto command = move_command(placement_, group, from->first, to->first);
      if (!command) continue;
      --from->second;
      ++to->second;
      ++proposals_;
      node.async_propose(*command, [this](const auto&... /*outcome*/) { --proposals_; });
    }
  }

 private:
  /// A host counts once it is a voter of group 0, because then it is running.
  [[nodiscard]] std::map<NodeId, std::size_t> count_replicas(
      const raftkit::Membership& hosts) const {
    std::map<NodeId, std::size_t> counts;
    for (const NodeId voter : hosts.voters)
      counts[hosts.find(voter)->host_id()] = 0;
    for (GroupId group{1}; group.value <= placement_.groups(); ++group.value) {
      for (const NodeId host : placement_.of(group).wanted)
        ++counts[host];
    }
    return counts;
  }

  const Placement& placement_;
  std::size_t max_moves_;
  std::size_t proposals_ = 0;
};

}  // namespace shards
