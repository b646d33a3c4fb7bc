// Placed hosts whose program or machine would give the data another meaning, or put them at risk.
#include "unit/placement/counting.hpp"

namespace raftkit::test::meaning {

namespace {

VirtualHost& restart(VirtualCluster& cluster, std::size_t host, std::uint64_t groups) {
  cluster[host].stop();
  cluster.placement.value().groups = groups;
  return cluster[host].start();
}

void require_refusal(VirtualHost& host, std::string_view reason) {
  CHECK(error_of(host.propose({}, "a")) == Errc::invalid_option);
  CHECK(error_of(host.query({})) == Errc::invalid_option);
  CHECK(host.says(reason));
  CHECK(host.log->has("groups_differ"));
  CHECK(host.manager().find({}) == nullptr);
}

/// `machines` has a letter for each host.
void check_spread(const std::string& machines, const std::vector<NodeId>& voters, bool is_list) {
  std::set<char> used;
  for (const NodeId host : voters)
    used.insert(machines.at(host.value - 1));
  const bool is_one = machines == "aaaaa";
  CHECK(used.size() == (is_one ? 1 : voters.size()));
  CHECK(voters.size() == (is_one && is_list ? 5 : 3));
}

}  // namespace

TEST_CASE("A host with another number of groups serves nothing, and changes nothing") {
  VirtualCluster cluster(3, kGroups);
  cluster.found();
  const bool is_higher = GENERATE(false, true);
  // A host that has just been upgraded has no record of its own.
  if (GENERATE(false, true)) cluster[2].accepted_range.reset();

  require_refusal(restart(cluster, 2, is_higher ? 2 * kGroups : kGroups - 1),
                  "Start it with groups = 4");

  CHECK(cluster[2].manager().find(kHostListGroup) != nullptr);
  count_to(cluster[0], 2);
  CHECK(cluster[0].status().groups.size() == kGroups);
  count_to(restart(cluster, 2, kGroups), 3);
}

TEST_CASE("A new host with fewer groups serves nothing") {
  VirtualCluster cluster(3, kGroups);
  cluster.found();
  cluster.placement.value().groups = 2;

  require_refusal(cluster[3].start(), "Start it with groups = 4");
}

TEST_CASE("Added and removed groups do not change the range") {
  VirtualCluster cluster(3, kGroups);
  cluster.found();
  must(cluster[0].change({.added = {{GroupId{kGroups}, {}}}}));
  CHECK(cluster[0].ask(GroupId{kGroups}) == "1");

  for (std::size_t each = 0; each < 3; ++each)
    require_refusal(restart(cluster, each, kGroups + 1), "fixed for the cluster's life");
  cluster.pass(seconds(10));
  count_to(restart(cluster, 0, kGroups), 2);

  must(cluster[0].change({.removed = {GroupId{kGroups - 1}}}));
  require_refusal(restart(cluster, 1, kGroups - 1), "Start it with groups = 4");
}

TEST_CASE("A cluster without a range takes the first one on which all hosts agree") {
  VirtualCluster cluster(3, 0);
  cluster.found();
  must(cluster[0].change({.added = {{GroupId{0}, {}}, {GroupId{1}, {}}}}));
  require_refusal(restart(cluster, 0, 3), "group 2 does not exist");

  for (std::size_t each = 0; each < 3; ++each)
    restart(cluster, each, 2);
  cluster.await([&] { return cluster[0].placement().list()->fixed_range().has_value(); });

  require_refusal(restart(cluster, 1, 1), "Start it with groups = 2");
}

TEST_CASE("Without any list of hosts, a host serves only with the range that it has had") {
  VirtualCluster cluster(1, kGroups);
  cluster.placement.value().replicas = 1;
  cluster.found();
  must(cluster[0].erase_replica(kHostListGroup));

  CHECK(error_of(restart(cluster, 0, 2).query({})) == Errc::no_leader);

  count_to(restart(cluster, 0, kGroups), 2);
}

TEST_CASE("A host that differs in its sessions applies nothing, as a member and as a newcomer") {
  VirtualCluster cluster(3, kGroups);
  cluster.has_sessions = GENERATE(false, true);
  cluster.found();
  const bool is_newcomer = GENERATE(false, true);
  VirtualHost& host = cluster[is_newcomer ? 3 : 2];
  if (host.is_up()) host.stop();
  cluster.has_sessions = !cluster.has_sessions;

  host.start();

  if (is_newcomer) must(cluster[0].change(retiring(cluster[2])));
  cluster.await([&] { return !host.manager().status().failed.empty(); });
  CHECK_THAT(host.manager().status().failed.front().error.message(),
             Catch::Contains(cluster.has_sessions ? "written without" : "written with sessions"));
  count_to(host, 2);
  host.stop();
  cluster.has_sessions = !cluster.has_sessions;
  await_copies(cluster, host.start(), 2);
}

TEST_CASE("A recovery expires the sessions that it has lost, and keeps the others") {
  VirtualCluster cluster(1);
  cluster.placement.value().replicas = 1;
  cluster.found("");
  VirtualHost& host = cluster[0];
  const auto open = [&] { return SessionId{must(host.forward({}, OpenSession{})).index.value}; };
  const auto send = [&](SessionId id, std::uint64_t sequence) {
    return error_of(host.forward({}, SessionCommand{id, sequence, 1, Bytes::copy_of("a")}));
  };
  const SessionId kept = open();
  host.stop();
  const VirtualHost::Image backup = host.image();
  std::vector<SessionId> lost;

  for (std::uint64_t history = 0; history < 3; ++history) {
    host.restore(backup);
    host.start();
    if (history > 0) must(host.start_replica({}, {.force_new_group = true}));
    std::vector<SessionId> own(5);
    std::ranges::generate(own, open);

    for (const SessionId each : lost)
      CHECK(send(each, 1) == Errc::session_expired);
    CHECK_FALSE(send(kept, 1));
    host.replica({})->borrow()->async_snapshot([](error_code, Index) {});
    cluster.pass(seconds(1));
    host.stop();
    host.start();
    CHECK_FALSE(send(own.front(), 1));
    lost.insert(lost.end(), own.begin(), own.end());
    host.stop();
  }
}

TEST_CASE("A session belongs to its group, and no opening of another caller ends it") {
  VirtualCluster cluster(1, 2);
  cluster.placement.value().replicas = 1;
  cluster.found("");
  VirtualHost& host = cluster[0];
  const auto open = [&](GroupId group) {
    return SessionId{must(host.forward(group, OpenSession{{.max_sessions = 1}})).index.value};
  };
  const auto send = [&](GroupId group, SessionId id) {
    return error_of(host.forward(group, SessionCommand{id, 1, 1, Bytes::copy_of("a")}));
  };
  const SessionId first = open(GroupId{0});
  for (const GroupId group : {GroupId{1}, GroupId{0}})
    open(group);

  CHECK(send(GroupId{1}, first) == Errc::session_expired);
  CHECK_FALSE(send(GroupId{0}, first));
}

TEST_CASE("Replicas avoid each other's machine, unless there is only one") {
  const std::string machines = GENERATE("aaabcd", "aaabc", "aaaaa");
  VirtualCluster cluster(3, 12);
  for (std::size_t each = 0; each < machines.size(); ++each)
    cluster[each].kernel = machines.substr(each, 1);
  cluster.found();

  for (std::size_t each = 3; each < machines.size(); ++each)
    cluster[each].start();
  cluster.pass(seconds(20));
  cluster.settle();

  for (const auto& [id, group] : cluster[0].placement().list()->groups) {
    check_spread(machines, group.hosts, id == kHostListGroup);
  }
  for (const ClusterStatus::Host& each : cluster[0].status().hosts)
    CHECK(each.replicas >= 4);
}

}  // namespace raftkit::test::meaning
