// The backups of one instant in a placed cluster, and commands that cause each other meanwhile.
#pragma once

#include "placement/placement.hpp"
#include "testing/simulation/sim_world.hpp"

namespace raftkit::testing {

/// During each backup, a client goes from group to group, and proposes each command when it has the
/// answer to the one before. Owner: the simulation.
class SimCuts {
 public:
  explicit SimCuts(SimWorld& world) : world_(world) {}

  /// Takes backups until the faults have ended.
  void start();

 private:
  using Indexes = std::map<GroupId, Index>;
  struct Link {
    GroupId group;
    Index index;
    Indexes committed;  // when the command was proposed, so a caller could have seen it
  };
  struct Backup {
    std::vector<Link> links = {};
    Indexes committed = {};  // when the backup began
    Indexes saved = {};
  };
  using BackupPtr = std::shared_ptr<Backup>;

  void begin(const BackupPtr& backup);
  void propose(const std::weak_ptr<Backup>& weak, std::uint32_t left);
  void fetch(placement::Placement& layer,
             const BackupPtr& backup,
             const placement::ClusterCutPtr& cut);
  void check(const Backup& backup);
  [[nodiscard]] Indexes committed() const;

  SimWorld& world_;
};

}  // namespace raftkit::testing
