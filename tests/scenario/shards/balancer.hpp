// Decides which replicas move, so that all hosts have about the same number, and leaving hosts
// none.
#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "raftkit/node.hpp"

#include "placement.hpp"

namespace shards {

/// Returns the command that begins a move, or nothing if the group has no
/// replica on `from`, or has one on `to`.
inline std::optional<raftkit::Bytes> move_command(const Placement& placement,
                                                  GroupId group,
                                                  NodeId from,
                                                  NodeId to) {
  const Record& record = placement.of(group);
  if (!record.wanted.contains(from) || record.wanted.contains(to)) return std::nullopt;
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

  /// Begins moves until `max_moves` are under way, and removes leaving hosts that are empty.
  void tick(raftkit::Node& group_zero) {
    const raftkit::NodeStatus status = group_zero.status();
    if (status.role != raftkit::Role::leader || calls_ > 0) return;
    const auto done = [this](const auto&... /*outcome*/) { --calls_; };
    Counts counts = count_replicas(*status.membership);
    const std::size_t moves = placement_.moves();
    std::set<NodeId> used;
    for (GroupId group{1}; group.value <= placement_.groups(); ++group.value) {
      const Record& record = placement_.of(group);
      used.insert(record.wanted.begin(), record.wanted.end());
      for (const auto& [host, member] : record.members)
        used.insert(host);
      const auto move = choose(record, counts);
      if (!move || (!record.is_moving() && moves + calls_ >= max_moves_)) continue;
      if (counts.contains(move->from)) --counts[move->from];
      ++counts[move->to];
      ++calls_;
      group_zero.async_propose(move_command(placement_, group, move->from, move->to).value(), done);
    }
    for (const raftkit::Member& host : status.membership->members) {
      if (!placement_.is_leaving(host.host_id()) || used.contains(host.host_id())) continue;
      ++calls_;
      group_zero.async_remove(host.id, done);
    }
  }

 private:
  using Counts = std::map<NodeId, std::size_t>;
  struct Move {
    NodeId from;
    NodeId to;
  };

  /// A move to a host that is leaving, and perhaps dead, gets another target.
  [[nodiscard]] std::optional<Move> choose(const Record& record, const Counts& counts) const {
    const auto to = std::ranges::min_element(counts, {}, [&](auto& each) {
      return std::pair(record.wanted.contains(each.first), each.second);
    });
    if (to == counts.end() || record.wanted.contains(to->first)) return std::nullopt;
    for (const NodeId host : record.wanted) {
      if (placement_.is_leaving(host)) return Move{host, to->first};
    }
    const auto from = std::ranges::max_element(counts, {}, [](auto& each) { return each.second; });
    if (record.is_moving() || !record.wanted.contains(from->first) ||
        from->second <= to->second + 1)
      return std::nullopt;
    return Move{from->first, to->first};
  }

  /// A host counts once it is a voter of group 0, because then it is running.
  [[nodiscard]] Counts count_replicas(const raftkit::Membership& hosts) const {
    Counts counts;
    for (const NodeId voter : hosts.voters)
      counts[hosts.find(voter)->host_id()] = 0;
    for (GroupId group{1}; group.value <= placement_.groups(); ++group.value) {
      for (const NodeId host : placement_.of(group).wanted)
        ++counts[host];
    }
    std::erase_if(counts, [this](const auto& each) { return placement_.is_leaving(each.first); });
    return counts;
  }

  const Placement& placement_;
  std::size_t max_moves_;
  std::size_t calls_ = 0;
};

}  // namespace shards
