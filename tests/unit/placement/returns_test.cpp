// Placed hosts that return with other data, and groups that are recovered or restored.
#include "base/records.hpp"
#include "unit/placement/counting.hpp"

namespace raftkit::test::returns {

TEST_CASE("A founder without its directory gets new replicas, and so does that directory") {
  VirtualCluster cluster(3, kGroups);
  cluster.placement->replace_after = seconds(10);
  cluster.found();
  VirtualHost& host = cluster[2];
  host.stop();
  const VirtualHost::Image own = host.image();
  host.wipe();

  host.start();
  count_to(cluster[0], 2);

  await_copies(cluster, host, 2);
  cluster.settle();
  host.stop();
  count_to(cluster[0], 3);
  host.restore(own);
  await_copies(cluster, host.start(), 3);
}

TEST_CASE("A host that returns to an older copy of its directory catches up") {
  VirtualCluster cluster(3, kGroups);
  cluster.found();
  VirtualHost& host = cluster[2];
  host.stop();
  const VirtualHost::Image older = host.image();
  count_to(host.start(), 2);
  host.stop();

  host.restore(older);
  await_copies(cluster, host.start(), 2);

  cluster.settle();
  cluster[0].stop();
  count_to(host, 3);
}

TEST_CASE(
    "A forgotten founder on an empty directory joins the cluster, and never founds it again") {
  VirtualCluster cluster(1, kGroups);
  cluster.placement->replicas = 1;
  cluster.placement->replace_after = milliseconds(1);
  cluster.found();
  VirtualHost& founder = cluster[0];
  VirtualHost& second = cluster[1].start();
  must(second.change(retiring(founder)));
  cluster.await([&] { return founder.listed().is_empty; });
  must(second.change({.retired = {{founder.id(), false}}, .paused = true}));
  founder.stop();
  cluster.await([&] { return second.status().hosts.size() == 1; });
  founder.wipe();

  count_to(founder.start(), 2);

  second.stop();
  founder.stop();
  CHECK_FALSE(founder.start().query({}));
  second.start();
  count_to(founder, 3);
}

TEST_CASE("A lone founder that has founded a twin harms no host, and stops serving") {
  VirtualCluster cluster(1, kGroups);
  count_to(cluster[0].start(), 1);
  cluster[1].start();
  await_copies(cluster, cluster[2].start(), 1);
  cluster.settle();
  for (std::size_t each = 0; each < 3; ++each)
    cluster[each].stop();
  VirtualHost& twin = cluster[0];
  const VirtualHost::Image own = twin.image();
  twin.wipe();
  twin.start();
  for (int count = 1; count < 20; ++count)
    count_to(twin, count);

  cluster[1].start();
  cluster.await([&] { return twin.says("calls this only initial member"); });

  CHECK(error_of(twin.query({})) == Errc::store_mismatch);
  count_to(cluster[2].start(), 2);
  twin.stop();
  twin.restore(own);
  count_to(twin.start(), 3);
}

TEST_CASE("A host with data from before the origins takes one only from a list that names it") {
  VirtualCluster cluster(1);
  const PlacementOptions options = std::exchange(cluster.placement, std::nullopt).value();
  cluster.found();
  VirtualHost& host = cluster[0];
  placement::LocalHost local_host(host.manager(), {options, {}});
  placement::HostList list{.version = {Term{1}, Index{5}}, .origin = 77};
  const bool is_named = GENERATE(false, true);
  if (is_named) list.hosts[host.id()] = {host.self()};

  local_host.adopt(base::encode_record(list));

  CHECK(local_host.origin() == (is_named ? 77 : 0));
}

TEST_CASE("Hosts that a recovery has left behind set their replicas aside, and get new ones") {
  VirtualCluster cluster(3, kGroups);
  cluster.found();
  cluster[0].stop();
  count_to(cluster[1], 2);
  count_to(cluster[2], 3);
  cluster[1].stop();
  cluster[2].stop();
  recover(cluster[0].start());
  count_to(cluster[0], 2);
  cluster.await([&] { return cluster[0].locate({}).size() == 1; });

  cluster[1].start();
  count_to(cluster[2].start(), 3);

  cluster.await([&] {
    return cluster[2].locate(kHostListGroup).size() == 3 && cluster[2].set_aside.size() >= kGroups;
  });
  await_copies(cluster, cluster[2], 3);
}

TEST_CASE("A replica that cannot be set aside stays, serves nobody, and can be recovered") {
  VirtualCluster cluster(3, kGroups);
  cluster.found();
  for (const std::size_t each : {1U, 2U}) {
    cluster[each].stop();
    cluster[each].troubles.can_set_aside = false;
  }
  // After two recoveries, one of an old replica must still begin the newest era.
  recover(cluster[0]);
  recover(cluster[0]);
  count_to(cluster[0], 2);
  cluster.await([&] { return cluster[0].locate({}).size() == 1; });

  cluster[1].start();
  count_to(cluster[2].start(), 3);
  count_to(cluster[1], 4);
  cluster.await([&] { return cluster[2].locate(kHostListGroup).size() == 3; });

  CHECK(cluster[1].stored_groups().size() == kGroups);
  CHECK(cluster[1].manager().find({}) == nullptr);
  cluster[0].stop();
  for (const GroupId group : cluster[1].stored_groups())
    must(cluster[1].start_replica(group, {.force_new_group = true}));
  count_to(cluster[1], 2);
  cluster.await([&] { return cluster[2].locate({}).at(0) == cluster[1].id(); });
  count_to(cluster[2], 3);
  count_to(cluster[0].start(), 4);
}

TEST_CASE("A host without a replica of the list can restore it, also after a restart") {
  VirtualCluster cluster(1, kGroups);
  VirtualHost& first = cluster[0].start();
  const placement::ListChange addition{.added = {{GroupId{99}, {}}}};
  must(first.change(addition));
  count_to(first, 1);
  CHECK(first.ask(GroupId{99}) == "1");
  cluster.await([&] { return !first.locate(GroupId{99}).empty(); });
  must(first.erase_replica(kHostListGroup));
  const bool restarts = GENERATE(false, true);
  if (restarts) {
    first.stop();
    first.start();
  }

  must(first.start_replica(kHostListGroup, {.force_new_group = true}));

  if (restarts) must(first.change(addition));
  count_to(cluster[1].start(), 2);
  cluster.await([&] { return cluster[1].listed().replicas == kGroups + 1; });
  CHECK(cluster[1].ask(GroupId{99}) == "2");
}

/// Founds group 0 again on this host alone, with an empty state.
void found_again(VirtualHost& host) {
  must(host.erase_replica({}));
  must(host.start_replica(
      {}, {.founders = {{.id = host.id(), .peer_urls = host.self().peer_urls}}, .generation = 1}));
}

TEST_CASE("A group that is restored leaves its old replicas behind") {
  VirtualCluster cluster(3, kGroups);
  cluster.found();
  count_to(cluster[0], 2);
  cluster[1].stop();
  cluster[2].stop();
  found_again(cluster[0]);
  CHECK(cluster[0].ask({}) == "1");

  cluster[1].start();
  cluster[2].start();

  cluster.await([&] { return cluster[2].set_aside == std::vector{GroupId{0}}; });
  cluster.settle();
  CHECK(must(cluster[2].query({})) == "1");
  CHECK(must(cluster[2].query(GroupId{1})) == "2");
}

TEST_CASE("After a restore, a host's command does not get the answer of another host's session") {
  VirtualCluster cluster(1);
  cluster.placement->replicas = 1;
  cluster.found("");
  must(cluster[0].change({.paused = true}));
  VirtualHost& survivor = cluster[1].start();
  const Index first_command = must(survivor.propose({}, "a")).index;
  found_again(cluster[0]);
  // This session is opened at the index that is the ID of the survivor's.
  cluster.pass(seconds(1));
  const Index opened = must(cluster[0].forward({}, OpenSession{})).index;
  REQUIRE(cluster[0].replica({})->status().copy().applied + 1 == first_command);
  for (const std::uint64_t sequence : {1U, 2U})
    must(cluster[0].forward(
        {}, SessionCommand{SessionId{opened.value}, sequence, 1, Bytes::copy_of("a")}));

  CHECK(survivor.ask({}) == "3");
}

TEST_CASE("A removed replica is erased although its group was recovered before the erasure") {
  VirtualCluster cluster(3);
  cluster.found();
  VirtualHost& leaving = cluster[2];
  cluster[0].take_leadership({});
  must(cluster[0].change({.paused = true}));
  const NodeId member = leaving.replica({})->replica().member();
  cluster[0].replica({})->change_membership({.steps = {{MemberOperation::remove, {member}, true}}},
                                            {});
  cluster.await_event([&] { return leaving.replica({}) == nullptr; });
  leaving.kill();
  must(cluster[0].start_replica({}, {.force_new_group = true}));
  cluster.pass(seconds(10));

  REQUIRE(leaving.start().manager().is_stored({}));

  cluster.await([&] { return leaving.stored_groups().empty(); });
}

TEST_CASE("An empty host takes no replica before it knows whose it would be") {
  VirtualCluster cluster(3);
  const bool knows_cluster = GENERATE(false, true);
  if (knows_cluster) cluster.found();
  VirtualHost& host = knows_cluster ? cluster[0] : cluster[0].start();
  cluster.pass(seconds(1));

  const hub::Notice invitation{.kind = hub::NoticeKind::invite,
                               .group = GroupId{7},
                               .from = NodeId{70},
                               .to = NodeId{71},
                               .is_newcomer = true};
  hub::Hub& own = host.manager().engine().hub();
  must(own.links().note_caller({NodeId{9}, StoreId{9}}));
  own.on_notices(NodeId{9}, StoreId{9}, encode(hub::Notices{1, 0, {invitation}}));
  cluster.pass(milliseconds(100));

  CHECK((host.replica(GroupId{7}) != nullptr) == knows_cluster);
}

}  // namespace raftkit::test::returns
