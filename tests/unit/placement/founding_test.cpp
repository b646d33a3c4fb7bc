// When empty hosts found a cluster, and which ones a cluster takes.
#include "unit/placement/counting.hpp"

namespace raftkit::test::founding {

namespace {

bool calls(VirtualHost& caller, const VirtualHost& called) {
  return std::ranges::count(caller.manager().engine().hub().links().hosts(), called.id()) > 0;
}

}  // namespace

TEST_CASE("Founders wait for the last of them, name it, and then answer at once") {
  VirtualCluster cluster(3, kGroups);
  cluster[0].start();
  cluster[1].start();
  cluster.pass(seconds(60));
  CHECK(cluster[0].stored_groups().empty());
  CHECK(cluster[0].says("initial members at " + cluster[2].self().peer_urls.front() + " have"));
  CHECK(cluster[0].log->of("founders_missing").size() == 1);
  CHECK(cluster[0].placement().greeting().stage == placement::Greeting::Stage::empty);
  const auto early = cluster[0].begin_proposal({}, Bytes::copy_of("a"));

  const SimTime began = cluster.now();
  cluster[2].start();

  CHECK(must(cluster.get(early)).result.view() == "1");
  CHECK(cluster.now() - began < 2 * VirtualCluster::kElectionTimeout);
  CHECK(cluster[0].placement().greeting().text() == "founded 1 0 counter");
}

TEST_CASE("No kill during the founding blocks a founder") {
  VirtualCluster cluster(3, kGroups);
  const bool are_all_killed = GENERATE(false, true);
  for (std::size_t each = 0; each < 3; ++each)
    cluster[each].start();
  cluster.pass(milliseconds(GENERATE(range(0, 1'000, 70))));

  for (std::size_t each = are_all_killed ? 0 : 2; each < 3; ++each)
    cluster[each].kill();
  for (std::size_t each = are_all_killed ? 0 : 2; each < 3; ++each)
    cluster[each].start();

  count_to(cluster[2], 1);
  cluster.settle();
  await_copies(cluster, cluster[2], 1);
}

TEST_CASE("A quorum of empty founders founds nothing while the other founder is away") {
  VirtualCluster cluster(3, kGroups);
  cluster.found();
  for (std::size_t each = 0; each < 3; ++each)
    cluster[each].stop();
  cluster[0].wipe();
  cluster[1].wipe();

  cluster[0].start();
  CHECK_FALSE(cluster[1].start().query({}));

  cluster[2].start();
  cluster.pass(seconds(20));
  CHECK_FALSE(cluster[0].manager().is_stored(kHostListGroup));
  CHECK(cluster[0].stored_groups().empty());
}

TEST_CASE("A founder that has data but no list keeps the empty ones from founding") {
  VirtualCluster cluster(3, kGroups);
  cluster.found();
  for (std::size_t each = 0; each < 2; ++each) {
    cluster[each].stop();
    cluster[each].wipe();
  }
  must(cluster[2].erase_replica(kHostListGroup));
  cluster[2].stop();

  for (std::size_t each = 0; each < 3; ++each)
    cluster[each].start();

  cluster.pass(seconds(20));
  CHECK_FALSE(cluster[0].manager().is_stored(kHostListGroup));
  CHECK(cluster[0].says(cluster[2].self().peer_urls.front()));
}

TEST_CASE("A lone founder that others have joined keeps serving beside a foreign caller") {
  VirtualCluster cluster(1, kGroups);
  count_to(cluster[0].start(), 1);
  count_to(cluster[1].start(), 2);
  cluster.await([&] { return cluster[0].status().hosts.size() == 2; });
  cluster[0].stop();
  cluster[1].stop();
  cluster[0].wipe();
  count_to(cluster[0].start(), 1);
  cluster[2].start();
  cluster.await([&] { return cluster[0].status().hosts.size() == 2; });

  cluster[1].start();

  cluster.await(
      [&] { return cluster[0].manager().engine().hub().links().foreign_caller().has_value(); });
  cluster.pass(seconds(2));
  count_to(cluster[0], 2);
}

TEST_CASE("A new host's first query waits until the host knows its cluster") {
  VirtualCluster cluster(3, kGroups);
  cluster.found();

  CHECK(must(cluster[3].start().query({})) == "1");
}

TEST_CASE("A host that returns at another address is called only there") {
  VirtualCluster cluster(3, kGroups);
  cluster.found();
  cluster[2].stop();
  cluster[2].move_to("sim:elsewhere");
  cluster[2].start();

  const std::vector<std::string> moved = {"sim:elsewhere"};
  cluster.await_event([&] {
    return cluster[0].placement().list()->hosts.at(cluster[2].id()).member.peer_urls == moved;
  });

  cluster.pass(milliseconds(100));
  CHECK(cluster[0].urls_of(cluster[2]) == moved);
  count_to(cluster[2], 2);
}

TEST_CASE("A founder's successor at the same ID is not retired") {
  VirtualCluster cluster(3, kGroups);
  cluster.found();
  cluster[2].stop();
  must(cluster[0].change(retiring(cluster[2])));
  cluster[2].wipe();

  await_copies(cluster, cluster[2].start(), 1);

  CHECK_FALSE(cluster[2].listed().is_retired);
}

TEST_CASE("A host that has joined stays retired although the list has forgotten it meanwhile") {
  VirtualCluster cluster(3, kGroups);
  cluster.placement.value().replace_after = seconds(1);
  cluster.found();
  count_to(cluster[3].start(), 2);
  cluster.settle();
  must(cluster[0].change(retiring(cluster[3])));
  cluster.cut_off(cluster[3]);
  cluster.await([&] { return cluster[0].status().hosts.size() == 3; });

  cluster.heal();

  cluster.await([&] { return cluster[0].status().hosts.size() == 4; });
  cluster.pass(seconds(5));
  CHECK(cluster[3].listed().is_retired);
}

TEST_CASE("A founder whose first attempt has failed tries again") {
  VirtualCluster cluster(1, kGroups);
  cluster[0].start();
  cluster[0].set_disk_room(0);
  cluster.pass(seconds(8));
  CHECK_FALSE(cluster[0].manager().is_stored(kHostListGroup));

  cluster[0].set_disk_room(std::uint64_t{1} << 30);

  count_to(cluster[0], 1);
}

TEST_CASE("Only a lone founder that is not retired is called after it has left the list") {
  const std::size_t founders = GENERATE(1U, 3U);
  const bool is_retired = GENERATE(false, true);
  VirtualCluster cluster(founders, kGroups);
  cluster.placement.value().replace_after = seconds(1);
  for (std::size_t each = 0; each < 4; ++each)
    cluster[each].start();
  count_to(cluster[3], 1);
  cluster.settle();
  if (is_retired) must(cluster[3].change(retiring(cluster[0])));

  cluster[0].stop();

  cluster.await([&] { return cluster[3].status().hosts.size() == 3; });
  cluster.pass(seconds(30));
  CHECK(calls(cluster[3], cluster[0]) == (founders == 1 && !is_retired));
}

TEST_CASE("A new host of another service is not listed, and one that has joined stays") {
  VirtualCluster cluster(3, kGroups);
  cluster.found();
  const bool has_other_token = GENERATE(false, true);
  const placement::ServiceMark other =
      has_other_token ? placement::ServiceMark{2, "counter"} : placement::ServiceMark{1, "billing"};
  cluster[3].service = other;

  CHECK_FALSE(cluster[3].start().propose({}, "a"));

  CHECK(cluster[3].says(has_other_token ? "--initial-cluster-token" : "--program-name"));
  CHECK(cluster[3].placement().greeting().stage == placement::Greeting::Stage::founded);
  CHECK(cluster[0].status().hosts.size() == 3);
  for (int each = 0; each < 3; ++each) {
    CHECK(cluster[0].placement().list()->service.program == "counter");
    VirtualHost& host = cluster[static_cast<std::size_t>(each)];
    host.stop();
    host.service = other;
    count_to(host.start(), 2 + each);
    cluster.pass(seconds(10));
  }
  // The name follows the hosts. A token that is only the default does not.
  CHECK(cluster[0].placement().list()->service == placement::ServiceMark{1, other.program});
}

TEST_CASE("The cluster's token follows one that all hosts were given") {
  VirtualCluster cluster(3, kGroups);
  cluster.found();

  for (std::size_t each = 0; each < 3; ++each) {
    CHECK(cluster[0].placement().list()->service.token == 1);
    cluster[each].stop();
    cluster[each].given_token = 3;
    count_to(cluster[each].start(), 2 + static_cast<int>(each));
    cluster.pass(seconds(10));
  }
  CHECK(cluster[0].placement().list()->service.token == 3);
}

}  // namespace raftkit::test::founding
