// Takes the replicas that the cluster no longer wants out of service, and then off their host.
#pragma once

#include <map>
#include <set>

#include "placement/disk_watch.hpp"

namespace raftkit::placement {

/// Returns whether the listed history of a group runs on other hosts than `self`.
[[nodiscard]] bool has_successor(const ListedGroup& group,
                                 NodeId self,
                                 const std::set<NodeId>& reporting);

/// A replica that its own group has removed is not its concern: the host's owner erases that.
/// Owner: the engine's strand.
class Sweeper {
 public:
  Sweeper(LocalHost& local_host, const DiskWatch& disk) : local_host_(local_host), disk_(disk) {}

  void tick();
  /// The coordinator has polled this host, so the list has a quorum.
  void on_poll(const Overview& overview);

 private:
  void review();
  void set_aside(runtime::Group& group);
  void erase(GroupId group, NodeId member, std::string_view reason);

  LocalHost& local_host_;
  const DiskWatch& disk_;
  HostListPtr reviewed_;
  std::set<GroupId> suspects_;  // stored groups whose replicas may have to be hidden
  std::set<GroupId> hidden_;
  std::set<NodeId> reporting_;  // as of the last poll, unless that is old
  std::uint64_t polled_at_ = 0;
  std::set<GroupId> saving_;
  std::map<GroupId, std::uint64_t> resting_until_;  // after an attempt
};

}  // namespace raftkit::placement
