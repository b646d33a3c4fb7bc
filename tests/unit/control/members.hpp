// Reports that a test writes by hand.
#pragma once

#include "control/stakes.hpp"
#include "support/results.hpp"

namespace raftkit::test::diagnosed {

using Catch::Contains;
using control::ClusterView;
using control::Code;
using control::Step;

inline constexpr NodeId kOne{1};
inline constexpr NodeId kTwo{2};
inline constexpr NodeId kThree{3};

/// The reports of single members m1, m2, ... that are healthy, with m1 as their leader.
struct Members {
  explicit Members(std::uint64_t count) {
    control::HostReport report;
    control::ReplicaReport& own = report.replicas[{}] = {.id = {},
                                                         .problem = {},
                                                         .is_sound = true,
                                                         .is_ready = true,
                                                         .leader = kOne,
                                                         .term = Term{2},
                                                         .last = {Term{2}, Index{9}},
                                                         .commit = Index{9},
                                                         .applied = Index{9}};
    for (NodeId id{1}; id.value <= count; ++id.value) {
      own.members.push_back({id, id, true});
      report.hosts[id] = {id, "m" + std::to_string(id.value)};
    }
    for (own.id = kOne; own.id.value <= count; ++own.id.value)
      reports.emplace(own.id, report);
  }

  control::ReplicaReport& replica(NodeId id) { return reports.at(id)->replicas[{}]; }
  void cut(NodeId from, NodeId to, bool is_refused = false) {
    reports.at(from)->details.links[to] = {
        is_refused ? "bad certificate" : "no route", 7, is_refused};
  }
  void kill(NodeId id, bool is_refused = false) {
    reports.at(id) = Errc::peer_unreachable;
    for (auto& [other, report] : reports) {
      if (report) cut(other, id, is_refused);
    }
  }
  void lose_leader() {
    for (auto& [id, report] : reports) {
      if (report) replica(id).leader = {};
    }
  }
  [[nodiscard]] ClusterView view(const ClusterView* earlier = nullptr) const {
    ClusterView seen{kOne, false};
    seen.take(ClusterView::Reports(reports), earlier);
    return seen;
  }
  [[nodiscard]] std::string refusal(Step step, const std::set<NodeId>& hosts) const {
    return message_of(weigh(view(), {}, step, hosts));
  }

  ClusterView::Reports reports;
};

}  // namespace raftkit::test::diagnosed
