// Replicas on hosts whose results differ, in groups that sleep.
#include <algorithm>

#include "unit/placement/counting.hpp"

namespace raftkit::test::results {

namespace {

/// Counts its commands.
class Worded final : public CounterMachine {
 public:
  explicit Worded(bool rewords) : rewords_(rewords) {}

  void apply(std::span<const Command> commands, EntryId last, std::span<Bytes> results) override {
    CounterMachine::apply(commands, last, results);
    for (std::size_t i = 0; i < commands.size(); ++i) {
      const std::string_view command = commands[i].payload.view();
      if (rewords_ && command != "a") results[i] = Bytes::copy_of("done");
      commands[i].has_local_result = command == "local";
    }
  }

 private:
  bool rewords_;
};

struct Releases : VirtualCluster {
  explicit Releases(std::size_t hosts) : VirtualCluster(hosts), size(hosts) {
    placement->replicas = static_cast<std::uint32_t>(hosts);
    machine = [this] { return std::make_unique<Worded>(std::exchange(is_next_new, false)); };
    found();
    must((*this)[0].change({.paused = true}));
  }

  void upgrade(VirtualHost& host) {
    host.stop();
    is_next_new = true;
    host.start();
    await([&] { return host.replica({}) != nullptr; });
    pass(seconds(10));
  }
  const driver::Driver& driver_on(std::size_t host) {
    return (*this)[host].replica({})->replica().driver();
  }
  std::vector<NodeId> suspended() {
    std::vector<NodeId> hosts;
    for (std::size_t each = 0; each < size; ++each) {
      if (!driver_on(each).is_sound()) hosts.push_back((*this)[each].id());
    }
    return hosts;
  }
  void repair(std::size_t host, std::size_t source) {
    (*this)[host].replica({})->ask([from = driver_on(source).options().self.id](
                                       driver::Driver& own) { own.repairs().repair(from); });
    pass(seconds(10));
  }

  std::size_t size;
  bool is_next_new = false;
};

}  // namespace

TEST_CASE("One result that differs suspends its replica, although the group falls idle") {
  Releases cluster(GENERATE(3U, 5U));
  VirtualHost& odd = cluster[1];
  cluster.upgrade(odd);
  if (GENERATE(false, true)) odd.take_leadership({});
  cluster[0].ask({}, "local");
  cluster.pass(seconds(10));
  REQUIRE(cluster.suspended().empty());

  cluster[0].ask({}, "reworded");
  cluster.pass(seconds(10));

  CHECK(cluster.suspended() == std::vector{odd.id()});
  CHECK(odd.log->has("replica_suspended"));
  CHECK(odd.ask({}) == "4");
}

TEST_CASE("A replica that is too late for a comparison is compared again") {
  Releases cluster(3);
  VirtualHost& odd = cluster[1];
  cluster.upgrade(odd);
  cluster[0].take_leadership({});
  odd.troubles.command_time = seconds(1);

  cluster[0].ask({}, "reworded");
  cluster.pass(milliseconds(300));
  for (int each = 0; each < 15; ++each)
    cluster[0].ask({});
  cluster.pass(seconds(30));

  CHECK(cluster.suspended() == std::vector{odd.id()});
}

TEST_CASE("A replica that no comparison disputes is repaired from a source that is named") {
  Releases cluster(3);

  cluster.repair(1, 0);

  CHECK(cluster[1].log->has("repaired"));
  CHECK(cluster.suspended().empty());
}

TEST_CASE("An upgrade that rewords a result leaves a quorum serving, and ends with repairs") {
  Releases cluster(GENERATE(2U, 3U, 5U));
  for (std::size_t each = 0; each < cluster.size; ++each) {
    cluster.upgrade(cluster[each]);
    cluster[each].ask({}, "reworded");
    cluster.pass(seconds(10));
    CHECK(2 * cluster.suspended().size() < cluster.size);
  }
  REQUIRE((!cluster.suspended().empty() || cluster.driver_on(0).comparisons().is_disputed()));

  for (std::size_t each = 0; each < cluster.size / 2; ++each)
    cluster.repair(each, cluster.size - 1);
  cluster[0].ask({}, "reworded");
  cluster.pass(seconds(10));

  CHECK(cluster.suspended().empty());
  for (std::size_t each = 0; each < cluster.size; ++each)
    CHECK_FALSE(cluster.driver_on(each).comparisons().is_disputed());
}

}  // namespace raftkit::test::results
