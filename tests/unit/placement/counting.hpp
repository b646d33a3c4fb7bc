// What the tests of placed clusters in virtual time share.
#pragma once

#include <string>

#include "support/virtual_cluster.hpp"

namespace raftkit::test {

inline constexpr std::uint64_t kGroups = 4;

/// Gives each group one more command, after which it must have `count`.
inline void count_to(VirtualHost& host, int count) {
  for (GroupId group; group.value < kGroups; ++group.value) {
    CHECK(host.ask(group) == std::to_string(count));
    CHECK(must(host.query(group)) == std::to_string(count));
  }
}

/// Waits until the host has a voter in each group of three, which has `count` commands.
inline void await_copies(VirtualCluster& cluster, VirtualHost& host, int count) {
  for (GroupId group; group.value < kGroups; ++group.value) {
    cluster.await([&] {
      const auto own = host.replica(group);
      if (own == nullptr) return false;
      const NodeStatus status = own->status().copy();
      return status.leader && status.membership->voters.size() == 3 &&
             status.membership->is_voter(status.id) && !status.has_verdict;
    });
    CHECK(must(host.query(group)) == std::to_string(count));
  }
}

/// Recovers all groups and the list of hosts from the replicas of this host.
inline void recover(VirtualHost& host) {
  for (const GroupId group : host.stored_groups())
    must(host.start_replica(group, {.force_new_group = true}));
  must(host.start_replica(kHostListGroup, {.force_new_group = true}));
}

inline placement::ListChange retiring(const VirtualHost& host) {
  return {.retired = {{host.id(), true}}};
}

}  // namespace raftkit::test
