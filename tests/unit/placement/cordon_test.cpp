// The maintenance of placed hosts, and what the coordinator foresees.
#include <algorithm>

#include "unit/placement/counting.hpp"

namespace raftkit::test::cordons {

namespace {

placement::ListChange cordoning(const VirtualHost& host, bool is_wanted = true) {
  placement::ListChange change;
  (is_wanted ? change.cordoned : change.uncordoned).push_back({{host.id()}});
  return change;
}

void cordon(VirtualCluster& cluster, VirtualHost& host) {
  must(host.change(cordoning(host)));
  cluster.await(
      [&] { return std::ranges::contains(host.placement().overview().may_stop, host.id()); });
}

bool leads_any(const VirtualHost& host) {
  return host.leads(kHostListGroup) ||
         std::ranges::any_of(host.stored_groups(), [&](GroupId id) { return host.leads(id); });
}

}  // namespace

TEST_CASE("A cordoned host leads nothing, and keeps its replicas until the cordon has ended") {
  VirtualCluster cluster(4, kGroups);
  cluster.placement->replace_after = seconds(10);
  cluster.found();
  cluster.settle();
  VirtualHost& away = cluster.leader_of(kHostListGroup);
  VirtualHost& other = cluster[&away == &cluster[0] ? 1 : 0];
  const std::vector<GroupId> stored = away.stored_groups();

  cordon(cluster, away);

  CHECK_FALSE(leads_any(away));
  CHECK_THAT(message_of(other.change(cordoning(other))), Catch::Contains("(cordoned)"));
  away.stop();
  cluster.pass(seconds(40));
  count_to(other, 2);
  away.start();
  cluster.pass(seconds(20));
  CHECK((away.listed().is_cordoned && away.stored_groups() == stored && !leads_any(away)));

  away.stop();
  cluster.pass(seconds(20));
  must(other.change(cordoning(away, false)));
  cluster.pass(seconds(6));
  CHECK(other.stored_groups().size() + other.status().moves.size() == 3);
  await_copies(cluster, other, 2);
}

TEST_CASE("A cordoned host does not claim the leadership that its rank would give it") {
  VirtualCluster cluster(3);
  cluster.host_options.balance_leaders = true;
  cluster.host_options.rank = [first = cluster[0].id()](GroupId, NodeId host) {
    return host == first ? 1U : 0U;
  };
  cluster.found();
  cluster.await([&] { return cluster[0].leads({}); });

  cordon(cluster, cluster[0]);

  const Term term = cluster[0].replica({})->status().copy().term;
  cluster.pass(seconds(60));
  CHECK(cluster[0].replica({})->status().copy().term == term);
  must(cluster[1].change(cordoning(cluster[0], false)));
  cluster.await([&] { return cluster[0].leads({}); });
}

TEST_CASE("The coordinator says beforehand whether a host could be emptied") {
  VirtualCluster cluster(3);
  cluster.found();
  cluster.settle();
  const auto obstacles = [&] {
    const auto answer = std::make_shared<std::optional<Result<placement::Overview>>>();
    placement::Placement& layer = cluster[1].placement();
    const auto keep = [answer](const Result<placement::Overview>& given) { *answer = given; };
    layer.forecast(retiring(cluster[2]), {keep, layer.executor()});
    return must(cluster.get<placement::Overview>(answer)).obstacles.size();
  };

  CHECK(obstacles() == 1);
  CHECK_FALSE(cluster[2].listed().is_retired);
  cluster[3].start();
  cluster.pass(seconds(10));
  cluster.settle();
  CHECK(obstacles() == 0);
}

TEST_CASE("A founder waits for a coordinator also while it can name a missing founder") {
  VirtualCluster cluster(3);
  cluster[0].start();
  cluster.await([&] { return !cluster[0].placement().overview().obstacles.empty(); });

  CHECK(cluster[0].says("no coordinator polls"));
}

}  // namespace raftkit::test::cordons
