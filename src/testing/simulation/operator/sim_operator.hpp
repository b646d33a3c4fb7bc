// The application and its operator, who start, move, replace and erase members.
#pragma once

#include <cstdint>
#include <map>
#include <set>

#include "testing/simulation/operator/sim_move.hpp"

namespace raftkit::testing {

/// Follows each group's committed membership: it starts the members when their faults are over,
/// retires those that were removed, and replaces hosts whose disks are lost. Owner: the simulation.
class SimOperator {
 public:
  explicit SimOperator(SimWorld& world) : world_(world) {}

  /// Looks at everything now, and then five times a second.
  void start();

  // sim_operator_changes.cpp. `choice` selects among the ways to make a change.

  /// Asks `by` to add a member. Returns that member, or null if none can be added now.
  SimReplica* join(SimReplica& by, std::uint32_t choice);
  /// Asks `by` to remove or demote a voter. Returns false if none can be spared.
  bool reduce(SimReplica& by, MemberOperation operation, std::uint32_t choice);
  /// Moves the voter that `voter` selects. Returns false if none can be moved now.
  bool move(SimGroup& group, std::uint32_t voter, std::uint32_t choice);
  /// Returns whether all groups could do without what `host` stores, and would know it from an
  /// empty disk.
  [[nodiscard]] bool can_lose(const SimHost& host) const;

  [[nodiscard]] bool awaits_replacements() const;
  /// Returns whether the group has its witness, no replica but its members', and no change to make.
  [[nodiscard]] bool is_placed(const SimGroup& group) const;

 private:
  static constexpr std::size_t kMostHosts = 12;  // that there ever were, without replacements

  void look_after(SimHost& host);
  void look_after(SimHost& host, SimGroup& group);
  void look_after(SimGroup& group);
  [[nodiscard]] bool should_run(const SimReplica& replica);
  void watch_steadiness(SimGroup& group) const;

  void replace(SimReplica& by, const SimReplica& lost);
  SimReplica* add_witness(SimReplica& by, std::uint32_t choice);
  [[nodiscard]] SimHost* free_host(const SimGroup& group, Site site);
  [[nodiscard]] SimReplica* new_replica(SimGroup& group, Site site);
  [[nodiscard]] bool lacks_witness(const SimGroup& group) const;
  [[nodiscard]] bool may_change(const SimGroup& group) const;
  [[nodiscard]] bool may_move(const SimGroup& group) const;
  [[nodiscard]] bool may_reduce(std::size_t voters) const;

  SimWorld& world_;
  std::uint64_t next_member_ = 0x100;
  std::map<const SimReplica*, SimTime> outside_since_;
  std::set<const SimReplica*> retired_;
  std::map<NodeId, SimHost*> successors_;  // of lost hosts
  std::map<GroupId, SimTime> next_order_;
  std::map<GroupId, SimMove> moves_;
  SimTime last_reduction_ = -seconds(60);  // when a member was told to go
};

}  // namespace raftkit::testing
