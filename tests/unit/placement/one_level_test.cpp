// The one level of a placed cluster.
#include <algorithm>
#include <memory>
#include <set>

#include "support/machines.hpp"
#include "unit/placement/counting.hpp"

namespace raftkit::test::one_level {

namespace {

constexpr std::uint64_t kManyGroups = 8;

class Release final : public CounterMachine {
 public:
  explicit Release(std::uint32_t newest) : newest_(newest) {}

  [[nodiscard]] CommandVersions command_versions() const override {
    return {.newest = newest_, .of = [](const auto&) { return 0U; }};
  }

 private:
  std::uint32_t newest_;
};

/// Four hosts of release 1, so that some groups have no replica on the last one.
struct Releases : VirtualCluster {
  Releases() : VirtualCluster(4, kManyGroups) {
    machine = [] { return std::make_unique<Release>(1); };
    found();
  }

  void upgrade(std::size_t host) {
    machine = [] { return std::make_unique<Release>(2); };
    (*this)[host].stop();
    (*this)[host].start();
    settle();
  }
  std::uint32_t level_of(GroupId group) {
    return leader_of(group).replica(group)->replica().driver().membership()->level;
  }
  /// Returns the levels of the groups and of the status, after they have had time to rise.
  std::set<std::uint32_t> levels() {
    pass(seconds(10));
    std::set<std::uint32_t> all = {(*this)[0].status().level};
    for (GroupId group; group.value < kManyGroups; ++group.value)
      all.insert(level_of(group));
    return all;
  }
};

}  // namespace

TEST_CASE("No group's level rises until the last host can follow") {
  Releases cluster;
  for (std::size_t each = 0; each < 3; ++each)
    cluster.upgrade(each);
  CHECK(cluster.levels() == std::set{1U});

  cluster[3].kill();
  CHECK(cluster.levels() == std::set{1U});

  SECTION("it is upgraded") {
    cluster[3].start();
  }
  SECTION("it is retired") {
    must(cluster[0].change(retiring(cluster[3])));
    cluster.pass(seconds(60));
  }
  CHECK(cluster.levels() == std::set{2U});
}

TEST_CASE("A hold of 0 on one host keeps the level of all groups, until any host releases it") {
  Releases cluster;
  cluster.upgrade(0);
  cluster[0].placement().hold_level(0);
  for (std::size_t each = 1; each < 4; ++each)
    cluster.upgrade(each);
  cluster.upgrade(0);
  CHECK(cluster.levels() == std::set{1U});

  cluster[2].placement().hold_level({});
  CHECK(cluster.levels() == std::set{2U});
}

TEST_CASE("A host that knows no level yet lets no group rise") {
  Releases cluster;
  for (std::size_t each = 0; each < 4; ++each)
    cluster[each].forget_ceiling();  // as after an upgrade from 0.8.0
  for (std::size_t each = 0; each < 3; ++each)
    cluster[each].stop();
  cluster.machine = [] { return std::make_unique<Release>(2); };

  for (std::size_t each = 0; each < 3; ++each)
    cluster[each].start();

  CHECK(cluster.levels() == std::set{1U});
}

TEST_CASE("A new group begins at the cluster's level, although a founder is down") {
  VirtualCluster cluster(3, kGroups);
  cluster.found();
  cluster[2].kill();
  const GroupId added{kGroups};

  must(cluster[0].change({.added = {{added, {}}}}));

  CHECK(cluster[0].ask(added) == "1");
  CHECK(cluster[0].replica(added)->replica().driver().membership()->level == 1);
  cluster[2].start();
  cluster.settle();
  CHECK(must(cluster[2].query(added)) == "1");
}

}  // namespace raftkit::test::one_level
