// What a coordinator knows from the hosts' reports.
#pragma once

#include <set>

#include "placement/messages.hpp"

namespace raftkit::placement {

/// All times are ticks of the coordinator's clock. A new coordinator starts with a new survey, so
/// it may wait longer than its predecessor would have, but never less. Owner: the coordinator.
struct Survey {
  struct Host {
    std::optional<HostReport> report;  ///< of this round
    std::uint64_t heard_at = 0;        ///< also by the beats of a host that does not report
    std::uint64_t missed_at = 0;       ///< the last round without a report
    std::map<GroupId, std::uint64_t> failed_at = {};  ///< when a move to it was last called off
    /// Since then it has answered from another data directory of this cluster.
    std::optional<std::uint64_t> replaced_at = {};
  };
  struct Group {
    NodeId leader;
    LedGroup led;
    std::set<NodeId> stored_on;
    std::map<NodeId, Order> working;
  };
  struct Round {
    std::uint64_t now = 0;
    std::map<NodeId, HostReport> reports;
    std::set<NodeId> heard;
  };

  void take(const HostList& list, Round round);

  std::uint64_t now = 0;
  std::map<NodeId, Host> hosts = {};     ///< those of the list
  std::map<GroupId, Group> groups = {};  ///< those of the list, and kHostListGroup
  std::map<std::pair<GroupId, NodeId>, std::uint64_t> broken_since = {};

 private:
  void take_report(NodeId host, const HostReport& report);
  void note_broken();
};

}  // namespace raftkit::placement
