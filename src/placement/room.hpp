// The free disk space that the hosts will have when all moves have ended.
#pragma once

#include <cstdint>
#include <map>
#include <set>

#include "placement/survey.hpp"

namespace raftkit::placement {

/// A host that does not report its disk has room for anything. Owner: one
/// plan.
class Room {
 public:
  enum class Purpose : std::uint8_t {
    healing,  ///< It may take the target up to its limit.
    other,    ///< The target must stay well below its limit, so that nothing moves back.
  };

  explicit Room(const Survey& survey);

  /// Counting a move twice does no harm.
  void count(GroupId group, NodeId from, NodeId to);

  [[nodiscard]] bool fits(GroupId group, NodeId host, Purpose purpose) const;
  [[nodiscard]] bool is_above_limit(NodeId host) const;
  /// Returns how much the host must give up to reach its limit, beyond what is leaving it.
  [[nodiscard]] std::uint64_t excess_of(NodeId host) const;
  /// Returns whether any figure may still change through a move.
  [[nodiscard]] bool has_moves() const { return !arriving_.empty(); }

 private:
  void count_departure(GroupId group, NodeId host);
  [[nodiscard]] const DiskUse* disk_of(NodeId host) const;

  const Survey& survey_;
  std::set<Survey::Place> arriving_;
  std::set<Survey::Place> leaving_;
  std::map<NodeId, std::uint64_t> arriving_bytes_;
  std::map<NodeId, std::uint64_t> leaving_bytes_;
};

}  // namespace raftkit::placement
