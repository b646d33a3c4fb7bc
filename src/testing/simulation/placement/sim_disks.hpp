// The disks of unequal sizes in a simulated cluster that places its groups.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "testing/simulation/hosts/sim_host.hpp"

namespace raftkit::testing {

/// Large states would make a run slow, so a replica only takes SimSettings::group_bytes away from
/// its disk. That never takes the space of the real files, but the host measures it as if it did.
/// Owner: the simulation.
class SimDisks {
 public:
  static constexpr std::uint64_t kLargeShare = std::uint64_t{1} << 30;

  explicit SimDisks(SimWorld& world) : world_(world) {}

  /// Returns from a third of what all groups take to twice that.
  [[nodiscard]] static std::uint64_t draw_share(SimWorld& world);

  /// Lets the replicas grow, arrive and leave.
  void update();
  [[nodiscard]] placement::DiskSpace measure(SimHost& host,
                                             const std::vector<GroupId>& groups) const;
  /// A leader has begun to add a replica of the group on `target`.
  void check_move(const SimGroup& group, SimHost& target) const;

 private:
  [[nodiscard]] std::uint64_t bytes_of(GroupId group, SimTime at) const;
  [[nodiscard]] std::uint64_t bytes_on(SimHost& host, GroupId group) const;
  [[nodiscard]] std::uint64_t bytes_on(SimHost& host) const;

  SimWorld& world_;
  std::map<GroupId, SimTime> founded_at_;
};

}  // namespace raftkit::testing
