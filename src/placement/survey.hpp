// What a coordinator knows from the hosts' reports.
#pragma once

#include <cstddef>
#include <set>

#include "placement/messages.hpp"

namespace raftkit::placement {

struct Rules {
  std::map<GroupId, ListedGroup> first_groups;
  std::size_t replicas = 3;
  std::size_t max_moves = 1;
  std::uint64_t grace_ticks = 0;
  /// A host counts as steady after so long, and a learner gets three times this to come back.
  std::uint64_t steady_ticks = 0;
  bool balances_leaders = true;
  GroupRange range = {};
  bool is_forecast = false;  ///< It plans only what must move, and as if that had happened at once.
};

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
    /// The last round in which it was in maintenance. Its absence counts only from then on.
    std::optional<std::uint64_t> excused_at = {};
  };
  struct Group {
    NodeId leader;
    LedGroup led;
    std::set<NodeId> stored_on;
    std::map<NodeId, Order> working;
    std::uint64_t bytes = 0;  ///< of its largest replica
  };
  /// The time for which a member, or the target of a move, has been neither current nor making
  /// progress. A short spell of work does not end it, unless the member catches up in long steps.
  struct Trouble {
    std::uint64_t ticks = 0;
    std::uint64_t broken_ticks = 0;  ///< those of them in which it was gone or had failed
    std::uint64_t seen_at = 0;
  };
  /// A move that is under way, or whose result the reports may not show yet.
  struct Move {
    NodeId from;
    std::uint64_t seen_at = 0;
    std::uint64_t began_at = 0;
    bool is_called_off = false;
  };
  using Place = std::pair<GroupId, NodeId>;
  struct Round {
    std::uint64_t now = 0;
    std::map<NodeId, HostReport> reports;
    std::set<NodeId> heard;
  };

  void take(const HostList& list, Round round, const Rules& rules);
  void note_moves(const std::vector<ShownMove>& under_way);
  void note_called_off(GroupId group, NodeId target);
  /// Returns zeros if the place's member works now.
  [[nodiscard]] Trouble trouble_of(GroupId group, NodeId host) const;

  std::uint64_t now = 0;
  std::map<NodeId, Host> hosts = {};                 ///< those of the list
  std::map<GroupId, Group> groups = {};              ///< those of the list, and kHostListGroup
  std::map<GroupId, std::uint32_t> called_off = {};  ///< moves, since one has succeeded
  std::map<Place, Trouble> troubles = {};
  std::map<Place, Move> moves = {};  ///< by their targets

 private:
  void take_report(NodeId host, const HostReport& report);
  void add_trouble(const Place& place, std::uint64_t before, bool is_broken);
  void note_member(GroupId group, const SeenMember& member, std::uint64_t before);
  void note_troubles(std::uint64_t before, const Rules& rules);
};

}  // namespace raftkit::placement
