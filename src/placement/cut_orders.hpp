// The ordering host's part in a consistent cut of all groups, which decision 58 describes.
#pragma once

#include "placement/cut_keeper.hpp"

namespace raftkit::placement {

/// The hosts keep the groups' states for as long as it exists, and its reader makes progress.
using ClusterCutPtr = std::shared_ptr<const ClusterCut>;

/// Owner: the engine's strand.
class CutOrders {
 public:
  using Done = detail::Completion<Result<ClusterCutPtr>>;

  explicit CutOrders(LocalHost& local_host) : local_host_(local_host) {}

  /// Makes one attempt.
  void order(std::set<GroupId> groups, Done done);
  /// As in Placement.
  void keep(const ClusterCutPtr& cut, std::uint64_t timeouts);
  /// Renews the cuts that are in use, and drops the others.
  void tick();

 private:
  struct Attempt;
  using AttemptPtr = std::shared_ptr<Attempt>;
  struct Ordered {
    std::weak_ptr<ClusterCut> cut;
    std::vector<NodeId> hosts;
    std::optional<std::uint64_t> ends_at = {};  // in ticks
  };

  void on_held(const AttemptPtr& attempt, const Result<ClusterCut>& held);
  void confirm(const AttemptPtr& attempt);
  void on_confirmed(const AttemptPtr& attempt, const Result<ClusterCut>& confirmed);
  void fail(Attempt& attempt, const std::string& why);
  void tell(const std::vector<NodeId>& hosts, const CutRequest& request);

  LocalHost& local_host_;
  std::map<std::uint64_t, Ordered> ordered_;
};

}  // namespace raftkit::placement
