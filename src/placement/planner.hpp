// The steps of make_plan().
#pragma once

#include "placement/plan.hpp"
#include "placement/room.hpp"
#include "placement/spread.hpp"

namespace raftkit::placement {

/// Owner: one call of make_plan().
class Planner {
 public:
  Planner(const HostList& list, const Survey& survey, const Rules& rules)
      : list_(list), survey_(survey), rules_(rules) {}

  [[nodiscard]] Plan run() &&;

 private:
  using Hosts = Spread::Hosts;

  /// A group whose leader has reported, and whose hosts are all listed.
  struct Group {
    GroupId id;
    const Survey::Group* seen = nullptr;
    Hosts voters;
    std::optional<Order> move = {};  // under way
    bool is_busy = false;            // It gets no further order in this round.
    bool is_whole = true;            // All its members are current.
  };

  // plan.cpp: the hosts, and the founding of groups
  void improve();
  void review_origin();
  void review_range();
  void review_level();
  void review_service();
  void review_hosts();
  void review_host(NodeId id, const ListedHost& listed);
  void review_absence(NodeId id, const ListedHost& listed);
  [[nodiscard]] bool has_namesake(const ListedHost& absent) const;
  [[nodiscard]] bool is_among_founders(NodeId host) const;
  void review_report(NodeId id, const ListedHost& listed, const HostReport& report);
  void say(NodeId host, const std::string& what) {
    plan_.overview.waiting.push_back("host " + list_.name_of(host) + what);
  }
  void say(NodeId host, const std::string& what, Obstacle::Kind kind) {
    plan_.overview.add({kind, "host " + list_.name_of(host) + what, host});
  }
  void begin();
  void review_group(GroupId id, const Survey::Group& seen);
  void track(GroupId id, const Survey::Group& seen, const Hosts& voters);
  void choose_founders(GroupId id, ListedGroup group);
  void order_founding(GroupId id, const Survey::Group& seen);
  [[nodiscard]] bool may_move();
  void wait(GroupId group, const char* reason) { waiting_[reason].insert(group); }
  void name_files_set_aside();
  void describe_waits();

  // plan_moves.cpp
  void continue_move(Group& group);
  void heal(Group& group);
  void vacate(Group& group);
  void replace(Group& group, NodeId from);
  void explain_lack_of_target(const Group& group, NodeId from);
  void relieve(NodeId host);
  [[nodiscard]] NodeId most_crowded(const Group& group);
  void shed(Group& group);
  void separate(Group& group, std::size_t zones, std::size_t kernels);
  [[nodiscard]] NodeId fullest_giver(const Group& group, NodeId to);
  [[nodiscard]] bool even_out_one(Hosts& takers);
  void even_out_leaders();
  void begin_move(Group& group, NodeId from, NodeId to);
  void count_move(const Order& move);
  void order(Group& group, Order::Kind kind, NodeId from, NodeId to = {});
  [[nodiscard]] NodeId target_for(const Group& group, NodeId from, Hosts candidates);
  [[nodiscard]] Hosts with_room(Hosts candidates, const Group& group, Room::Purpose purpose) const;
  [[nodiscard]] std::size_t wanted(GroupId group) const;
  [[nodiscard]] bool has_failed(const Order& move) const;
  /// Returns whether the host runs, but no longer stores its member of the group.
  [[nodiscard]] bool has_lost(const Group& group, NodeId host) const;
  [[nodiscard]] bool is_recent(std::uint64_t time) const {
    return survey_.now < time + rules_.grace_ticks;
  }
  [[nodiscard]] bool may_begin_move() const { return used_slots_ < rules_.max_moves; }

  // plan_cordons.cpp
  void lead_elsewhere(Group& group, std::map<NodeId, std::uint64_t>& leaders);
  void regain_quorum(Group& group);
  void review_cordons();
  /// Returns the cordoned hosts that have a replica of the group, or may be getting one.
  [[nodiscard]] Hosts cordoned_in(GroupId id, const Survey::Group& seen) const;
  /// Returns why the group needs those, or null.
  [[nodiscard]] const char* need_of(const Survey::Group& seen) const;

  const HostList& list_;
  const Survey& survey_;
  const Rules& rules_;
  const Hosts cordoned_ = list_.cordoned();
  Plan plan_;
  Spread spread_{list_};
  Room room_{survey_};
  std::set<NodeId> used_;        // by any group
  Hosts active_;                 // neither retired nor dead
  Hosts targets_;                // those of them that may get a replica now
  Hosts avoided_;                // They would be targets, but a move to them has failed.
  Hosts missing_;                // They have replicas, are not retired, and do not report.
  bool are_hosts_known_ = true;  // Each host has reported, or has had its time.
  bool is_calm_ = true;  // All active hosts have been reporting for a while, and none is cordoned.
  std::size_t used_slots_ = 0;  // by the moves that make progress
  bool lacks_room_ = false;     // for a replica that must move
  std::vector<Group> groups_;
  std::map<std::string, std::set<GroupId>> waiting_;
  std::map<std::pair<Obstacle::Kind, NodeId>, std::set<GroupId>> without_target_;
};

}  // namespace raftkit::placement
