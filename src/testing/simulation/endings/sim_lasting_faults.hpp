// The end of a simulation in which a placed cluster stays slow for long.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "testing/simulation/sim_faults.hpp"

namespace raftkit::testing {

/// One disk is slow, then all disks are, and then the state machines of group 0 work at their
/// limit. That group may also have to move, with snapshots that take minutes. All hosts call
/// meanwhile. Each episode has budgets for the elections, for the time in which transfers hold
/// commands, and for the copies of commands in the log. Owner: the simulation.
class SimLastingFaults {
 public:
  SimLastingFaults(SimWorld& world, SimFaults& faults) : world_(world), faults_(faults) {}

  void run();

  void on_applied(GroupId group, const driver::ApplyBatch& batch);
  [[nodiscard]] SimTime time_per_command(GroupId group) const;
  [[nodiscard]] bool slows_snapshots_of(GroupId group) const {
    return are_snapshots_slow_ && group == GroupId{0};
  }

 private:
  /// What one group has cost in the present episode.
  struct Costs {
    std::size_t leaders_before = 0;
    SimTime held{0};
    std::set<std::pair<SessionId, std::uint64_t>> commands = {};
    std::set<Index> entries = {};
  };

  void slow_down_disks(const char* episode, const std::vector<SimHost*>& hosts);
  void overload();
  void move_busy_group();
  /// Keeps `calls` commands of each host under way in each of `groups`, until `is_over`.
  void endure(const char* episode,
              const std::vector<GroupId>& groups,
              std::size_t calls,
              const std::function<bool()>& is_over);
  void call(SimHost& host, GroupId group);
  void check_costs(const char* episode);

  SimWorld& world_;
  SimFaults& faults_;
  std::vector<SimHost*> hosts_;  // those that run, and are not retired
  std::map<GroupId, Costs> costs_;
  std::map<std::pair<NodeId, GroupId>, std::size_t> open_calls_;
  bool is_at_limit_ = false;
  bool are_snapshots_slow_ = false;
};

}  // namespace raftkit::testing
