// Hosts and groups that are added to a placed cluster, and that leave it.
#include <set>

#include "unit/placement/counting.hpp"

namespace raftkit::test::growth {

TEST_CASE(
    "A host that joins serves all groups, gets its share, and takes over from a retired one") {
  VirtualCluster cluster(1, kGroups);
  cluster.placement->replicas = 1;
  cluster.found();
  must(cluster[0].change({.paused = true}));
  VirtualHost& second = cluster[1].start();
  count_to(second, 2);
  cluster.pass(seconds(20));
  CHECK(second.says("paused"));
  CHECK(second.stored_groups().empty());
  CHECK(second.locate({}) == std::vector{cluster[0].id()});
  CHECK_THAT(message_of(second.query({}, "what")), Catch::Contains("ask nothing"));

  must(second.change({.paused = false}));
  cluster.settle();
  CHECK(second.listed().replicas == kGroups / 2);
  must(second.change(retiring(cluster[0])));
  cluster.await([&] { return cluster[0].listed().is_empty; });
  count_to(cluster[0], 3);
  cluster[0].stop();
  count_to(second, 4);
}

TEST_CASE("A dead host keeps its replicas for the grace time, and then they are replaced") {
  VirtualCluster cluster(4, kGroups);
  cluster.placement->replace_after = seconds(40);
  cluster.found();
  cluster[3].kill();

  cluster.pass(seconds(30));
  CHECK(cluster[0].stored_groups().size() == 3);
  CHECK_FALSE(cluster[0].status().hosts.at(3).is_reachable);
  CHECK_FALSE(cluster[0].status().hosts.at(3).is_dead);

  for (std::size_t each = 0; each < 3; ++each)
    await_copies(cluster, cluster[each], 1);
  CHECK(cluster[0].status().hosts.at(3).is_dead);
  cluster[3].start();
  cluster.await(
      [&] { return cluster[3].listed().replicas == 3 && cluster[3].listed().leaders == 1; });
  CHECK_FALSE(cluster[3].listed().is_dead);
}

TEST_CASE("A coordinator that could not read the list for a while goes on in the same term") {
  VirtualCluster cluster(1);
  cluster.placement->replicas = 1;
  cluster.found();
  VirtualHost& host = cluster[0];

  host.troubles.is_stuck = true;
  cluster.pass(seconds(60));
  host.troubles.is_stuck = false;

  must(host.change({.added = {{GroupId{7}, {}}}}));
  CHECK(host.ask(GroupId{7}) == "1");
}

TEST_CASE("A retired host is not empty while it has a group that the cluster does not place") {
  VirtualCluster cluster(1, kGroups);
  cluster.placement->replicas = 1;
  cluster.found();
  VirtualHost& first = cluster[0];
  must(first.start_replica(GroupId{99}, {cluster.founders()}));
  must(cluster[1].start().change(retiring(first)));
  cluster.await(
      [&] { return cluster[1].listed().replicas == kGroups && first.says("does not place"); });
  cluster.pass(seconds(10));
  CHECK_FALSE(first.listed().is_empty);

  must(first.change({.added = {{GroupId{99}, {}}}}));
  cluster.await([&] { return first.listed().is_empty; });
}

TEST_CASE("A lower number of replicas takes effect when all hosts have it") {
  VirtualCluster cluster(2, kGroups);
  cluster.placement->replicas = 2;
  cluster.found();

  cluster.placement->replicas = 1;
  for (const std::size_t each : {0U, 1U}) {
    cluster.pass(seconds(30));
    CHECK(cluster[0].stored_groups().size() == kGroups);
    cluster[each].stop();
    cluster[each].start();
  }

  cluster.await([&] {
    return cluster[0].listed().replicas == kGroups / 2 &&
           cluster[1].listed().replicas == kGroups / 2;
  });
  count_to(cluster[0], 2);
}

TEST_CASE("A call adds groups, which a host serves although its options do not name them") {
  VirtualCluster cluster(1, kGroups);
  cluster.placement->replicas = 1;
  cluster.found();
  VirtualHost& host = cluster[0];
  CHECK(error_of(host.propose(GroupId{99}, "a")) == Errc::not_found);
  must(host.change({.added = {{GroupId{0}, {}}, {GroupId{kGroups}, {}}, {GroupId{99}, {}}}}));
  CHECK(host.ask(GroupId{99}) == "1");
  host.stop();
  CHECK(host.start().ask(GroupId{kGroups}) == "1");
  count_to(host, 2);
}

TEST_CASE("An existing cluster switches the placement on host by host, and keeps its replicas") {
  VirtualCluster cluster(3, kGroups);
  const auto placed = std::exchange(cluster.placement, std::nullopt);
  cluster.found("");
  for (std::size_t each = 0; each < 3; ++each) {
    for (GroupId group{1}; group.value < kGroups; ++group.value)
      must(cluster[each].start_replica(group, {cluster.founders()}));
  }
  cluster.settle();
  int count = 1;
  count_to(cluster[0], count);
  const auto voters = [&] { return cluster[0].replica({})->status().copy().membership->voters; };
  const std::vector<NodeId> before = voters();

  cluster.placement = placed;
  for (std::size_t each = 0; each < 3; ++each) {
    cluster[each].stop();
    count_to(cluster[each].start(), ++count);
  }

  cluster.settle();
  CHECK(voters() == before);
  cluster[3].start();
  cluster.await([&] { return cluster[3].listed().replicas == 3; });
  count_to(cluster[3], ++count);
}

TEST_CASE("A removed group leaves all hosts, also one that was away, and never returns") {
  constexpr GroupId gone{1};
  VirtualCluster cluster(3, kGroups);
  cluster.found();
  cluster[2].stop();
  CHECK(error_of(cluster[0].change({.removed = {gone, GroupId{99}}})) == Errc::not_found);
  CHECK(error_of(cluster[0].change({.removed = {kHostListGroup}})) == Errc::invalid_argument);
  count_to(cluster[0], 2);

  must(cluster[0].change({.removed = {gone}}));

  CHECK(error_of(cluster[2].start().query(GroupId{99})) == Errc::not_found);
  for (std::size_t each = 0; each < 3; ++each) {
    cluster.await([&] { return cluster[each].stored_groups().size() == kGroups - 1; });
    CHECK(error_of(cluster[each].query(gone)) == Errc::not_found);
  }
  CHECK(error_of(cluster[1].change({.added = {{gone, {}}}})) == Errc::removed);
  must(cluster[1].change({.removed = {gone}}));
  CHECK(cluster[1].status().removed_groups == std::vector{gone});
}

TEST_CASE("A host measures all its replicas in turn") {
  constexpr std::uint64_t groups = 40;
  VirtualCluster cluster(1, groups);
  cluster.placement->replicas = 1;
  cluster.found("");
  cluster[0].measured.clear();

  cluster.pass(5 * VirtualCluster::kElectionTimeout);

  CHECK(std::set(cluster[0].measured.begin(), cluster[0].measured.end()).size() == groups + 1);
}

}  // namespace raftkit::test::growth
