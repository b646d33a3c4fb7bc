// Carries out the coordinator's orders on one host, and reports its replicas.
#pragma once

#include "placement/disk_watch.hpp"

namespace raftkit::placement {

/// Owner: the engine's strand.
class Agent {
 public:
  Agent(LocalHost& local_host, const DiskWatch& disk) : local_host_(local_host), disk_(disk) {}

  void carry_out(const Order& order);
  /// It wakes no group.
  [[nodiscard]] HostReport make_report();

 private:
  struct Work {
    Order order;
    std::shared_ptr<detail::Interruption> call;
    std::optional<std::uint64_t> ends_at = {};  // After a failure, the group rests for a while.
  };

  /// Records the work, and returns the function that ends it.
  [[nodiscard]] std::function<void(error_code)> begin(const Order& order);
  void found(const Order& order);
  void change(runtime::Group& group, const Order& order);
  [[nodiscard]] LedGroup describe(hub::HostedReplica& leader, HostReport& report) const;
  [[nodiscard]] SeenMember describe(const hub::HostedReplica& leader,
                                    const Member& member,
                                    bool has_failed_attempt) const;

  LocalHost& local_host_;
  const DiskWatch& disk_;
  std::map<GroupId, Work> working_;
  std::map<GroupId, Errc> move_errors_;  // as LedGroup::move_error
};

}  // namespace raftkit::placement
