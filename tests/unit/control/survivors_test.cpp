// Which survivor may recover a group, and when two histories are a problem.
#include <array>

#include "control/stakes.hpp"
#include "support/results.hpp"

namespace raftkit::test::survivors {

using Catch::Contains;

/// Hosts 1 and 2 are what is left of five voters, or of three. Returns why host 1 must not recover.
std::string obstacle_to_recovery(std::uint64_t voters,
                                 const std::array<control::ReplicaReport, 2>& left) {
  control::ClusterView::Reports reports;
  for (NodeId host{1}; host.value <= voters; ++host.value) {
    if (host.value > left.size()) {
      reports.emplace(host, Errc::peer_unreachable);
      continue;
    }
    control::HostReport report;
    control::ReplicaReport& own = report.replicas[{}] = left.at(host.value - 1);
    own.id = host;
    for (NodeId each{1}; each.value <= voters; ++each.value)
      own.members.push_back({each, each, true});
    reports.emplace(host, std::move(report));
  }
  control::ClusterView view{NodeId{1}, true};
  view.take(std::move(reports));
  return message_of(check_survivor(view, {}, view.self));
}

TEST_CASE("Only the sound survivor with the newest log may recover a group without a quorum") {
  const auto ending = [](std::uint64_t term, std::uint64_t index) {
    return control::ReplicaReport{
        .id = {}, .problem = {}, .is_sound = true, .last = {Term{term}, Index{index}}};
  };
  control::ReplicaReport damaged = ending(3, 9);
  damaged.is_sound = false;
  control::ReplicaReport left_behind = ending(2, 5);
  left_behind.is_left_behind = true;

  CHECK(obstacle_to_recovery(5, {ending(3, 5), ending(2, 9)}).empty());
  CHECK_THAT(obstacle_to_recovery(5, {ending(2, 9), ending(3, 5)}), Contains("has a newer log"));
  CHECK_THAT(obstacle_to_recovery(5, {ending(2, 5), ending(2, 6)}), Contains("has a newer log"));
  CHECK(obstacle_to_recovery(5, {ending(2, 5), damaged}).empty());
  CHECK_THAT(obstacle_to_recovery(5, {damaged, ending(2, 5)}), Contains("no healthy copy"));
  CHECK_THAT(obstacle_to_recovery(3, {ending(2, 5), ending(2, 5)}), Contains("needs no recovery"));
  CHECK(obstacle_to_recovery(3, {left_behind, left_behind}).empty());
}

TEST_CASE("The list is founded again only if no host can still have a replica of it") {
  control::HostReport own;
  own.replicas[{}].id = NodeId{1};
  Result<control::HostReport> other = Errc::peer_unreachable;
  std::string obstacle;
  SECTION("the other host is down") {}
  SECTION("it is silent") {
    other = Errc::timed_out;
    obstacle = "still connected";
  }
  SECTION("it has a replica") {
    other = control::HostReport{{}, {{kHostListGroup, {}}}, {}, {}};
    obstacle = "another survivor";
  }
  control::ClusterView view{NodeId{1}, true};
  view.placement = ClusterStatus{.hosts = {{{.id = NodeId{2}}, ""}}};

  view.take({{NodeId{1}, own}, {NodeId{2}, other}});

  const Result<void> verdict = check_survivor(view, kHostListGroup, view.self);
  CHECK(verdict.has_value() == obstacle.empty());
  CHECK_THAT(message_of(verdict), Contains(obstacle));
}

TEST_CASE("Two leaders of one group are a problem, unless one is only late") {
  const bool shares_member = GENERATE(false, true);
  control::ClusterView::Reports reports;
  for (const NodeId host : {NodeId{1}, NodeId{2}}) {
    control::HostReport report;
    report.replicas[{}] = {.id = host,
                           .problem = {},
                           .leader = host,
                           .term = Term{host.value},
                           .members = {{host, host, true}}};
    if (shares_member && host == NodeId{1})
      report.replicas[{}].members.push_back({NodeId{2}, NodeId{2}, true});
    reports.emplace(host, std::move(report));
  }
  control::ClusterView view{NodeId{1}, true};

  view.take(std::move(reports));

  CHECK(view.has(control::Code::two_histories) == !shares_member);
}

}  // namespace raftkit::test::survivors
