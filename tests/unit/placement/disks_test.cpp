// Placed hosts whose disks are full.
#include "unit/placement/counting.hpp"

namespace raftkit::test::placed_disks {

TEST_CASE("A full host gives up its replicas at once, and erases them") {
  VirtualCluster cluster(3, kGroups);
  cluster.found();
  cluster[2].fill_disk();
  CHECK(cluster[2].ask({}) == "2");
  cluster.await([&] { return cluster[0].says("no host has room; free some, or add a host"); });

  cluster[3].start();

  cluster.await([&] { return cluster[2].stored_groups().empty(); });
  CHECK(cluster[3].stored_groups().size() == kGroups);
  CHECK(cluster[2].ask({}) == "3");
}

TEST_CASE("While all disks are full, reads go on, hosts join, and replicas move to them") {
  VirtualCluster cluster(1, kGroups);
  cluster.placement->replicas = 1;
  cluster.found();
  VirtualHost& full = cluster[0];
  full.fill_disk();
  CHECK(full.ask({}) == "2");  // It was under way when the log noticed.
  CHECK_FALSE(full.propose({}, "a"));
  CHECK(must(full.query({})) == "2");
  must(full.change({.paused = true}));

  must(cluster[1].start().change({.paused = false}));

  CHECK(full.ask({}) == "3");
  cluster.await([&] { return full.stored_groups().empty(); });
}

TEST_CASE("A group whose quorum is full moves its replicas, and takes commands again") {
  VirtualCluster cluster(3, kGroups);
  cluster.found();
  cluster[0].fill_disk();
  cluster[1].fill_disk();
  must(cluster[0].change({.paused = true}));
  CHECK(must(cluster[1].query({})) == "1");

  must(cluster[3].start().change({.paused = false}));

  cluster.await([&] { return cluster[3].stored_groups().size() == kGroups; });
  CHECK(cluster[0].ask({}) == "2");
}

}  // namespace raftkit::test::placed_disks
