// How a call finds a replica that works.
#include <algorithm>

#include "support/machines.hpp"
#include "unit/placement/counting.hpp"

namespace raftkit::test::routing {

/// A command and a query must each end within five election timeouts.
void require_prompt_calls(VirtualCluster& cluster, VirtualHost& caller) {
  const SimTime began = cluster.now();
  const std::string count = caller.ask({});
  const SimTime answered = cluster.now();
  CHECK(must(caller.query({})) == count);
  CHECK(std::max(answered - began, cluster.now() - answered) / milliseconds(1) <= 5'000);
}

TEST_CASE("A host that has just started locates a group, and names its leader first") {
  VirtualCluster cluster(3);
  cluster.found();
  must(cluster[0].change({.paused = true}));
  VirtualHost& remote = cluster[3].start();
  cluster.await([&] { return remote.locate({}).size() == 3; });

  for (std::size_t each = 0; each < 3; ++each) {
    cluster[each].take_leadership({});
    CHECK(remote.locate({}).at(0) == cluster[each].id());
    CHECK(cluster[(each + 1) % 3].locate({}).at(0) == cluster[each].id());
  }
}

TEST_CASE("A host that starts again names the leader at its first call") {
  VirtualCluster cluster(3);
  cluster.found();
  must(cluster[0].change({.paused = true}));
  cluster[0].stop();
  cluster[2].take_leadership({});

  CHECK(cluster[0].start().locate({}).at(0) == cluster[2].id());
}

TEST_CASE("A group is located although the first host that is asked knows no leader") {
  VirtualCluster cluster(3);
  cluster.found();
  must(cluster[0].change({.paused = true}));
  VirtualHost& remote = cluster[3].start();
  cluster.await([&] { return remote.locate({}).size() == 3; });
  const std::size_t wiped = GENERATE(0U, 1U, 2U);
  VirtualHost& leader = cluster[(wiped + 1) % 3];
  leader.take_leadership({});

  must(cluster[wiped].erase_replica({}));

  CHECK(remote.locate({}).at(0) == leader.id());
}

TEST_CASE("A frozen leader costs one election, also if the caller has no session yet") {
  VirtualCluster cluster(3);
  cluster.found("");
  cluster.settle();
  cluster[0].take_leadership({});
  cluster[0].ask({});
  VirtualHost& caller = GENERATE(false, true) ? cluster[3].start() : cluster[1];
  cluster.pass(seconds(3));

  cluster.cut_off(cluster[0]);
  const auto call = caller.begin_proposal({}, Bytes::copy_of("a"));
  cluster.await([&] { return cluster[1].leads({}) || cluster[2].leads({}); });
  const SimTime elected = cluster.now();

  must(cluster.get(call));
  CHECK((cluster.now() - elected) / milliseconds(1) < 300);
}

TEST_CASE("An empty command is refused before the program is asked for its version") {
  struct Inspecting final : CounterMachine {
    explicit Inspecting(bool& flag) : has_seen_empty(flag) {}
    [[nodiscard]] CommandVersions command_versions() const override {
      return {.newest = 1, .of = [this](const auto& command) {
                if (command.empty()) has_seen_empty = true;
                return 0U;
              }};
    }
    bool& has_seen_empty;
  };
  bool has_seen_empty = false;
  VirtualCluster cluster(1);
  cluster.placement->replicas = 1;
  cluster.has_sessions = false;
  cluster.machine = [&] { return std::make_unique<Inspecting>(has_seen_empty); };
  cluster.found();

  CHECK(error_of(cluster[0].propose({}, "")) == Errc::invalid_argument);
  CHECK_FALSE(has_seen_empty);
}

TEST_CASE("A call finds a group that another host has just added, and no other") {
  VirtualCluster cluster(3);
  cluster.found();
  must(cluster[0].change({.paused = true}));
  VirtualHost& remote = cluster[3].start();
  remote.ask({});

  must(cluster[0].change({.added = {{GroupId{7}, {}}}, .paused = false}));

  CHECK(remote.ask(GroupId{7}) == "1");
  CHECK(error_of(remote.propose(GroupId{8}, "a")) == Errc::not_found);
  CHECK(error_of(remote.query(GroupId{8})) == Errc::not_found);
}

TEST_CASE("A routed forward() needs sessions") {
  VirtualCluster cluster(1);
  cluster.placement->replicas = 1;
  cluster.has_sessions = false;
  cluster.found();

  CHECK(error_of(cluster[0].forward({}, OpenSession{})) == Errc::invalid_argument);
  CHECK(error_of(cluster[0].forward({}, SessionCommand{SessionId{5}, 1, 1, Bytes::copy_of("a")})) ==
        Errc::invalid_argument);
  CHECK(must(cluster[0].query({})) == "1");
}

TEST_CASE("Calls leave a replica that hangs, and the cluster replaces it after the grace") {
  VirtualCluster cluster(3);
  cluster.placement->replace_after = seconds(10);
  cluster.found();
  VirtualHost& stuck = cluster[(cluster.leader_of({}).id().value - GENERATE(0U, 1U)) % 3];
  stuck.troubles.is_stuck = true;

  require_prompt_calls(cluster, stuck);

  VirtualHost& newcomer = cluster[3].start();
  cluster.await([&] {
    const std::vector<NodeId> found = newcomer.locate({});
    return std::ranges::count(found, newcomer.id()) == 1 &&
           std::ranges::count(found, stuck.id()) == 0;
  });
}

TEST_CASE(
    "Calls leave each replica whose disk becomes slow, and return to those that have recovered") {
  VirtualCluster cluster(3);
  cluster.found();
  must(cluster[0].change({.paused = true}));
  VirtualHost& caller = GENERATE(false, true) ? cluster[3].start() : cluster[0];
  caller.ask({});

  for (const std::size_t slow : {0U, 1U, 2U, 1U, 0U}) {
    cluster[slow].troubles.write_time = milliseconds(1'600);
    for (int round = 0; round < 3; ++round)
      require_prompt_calls(cluster, caller);
    cluster[slow].troubles.write_time = milliseconds(1);
    cluster.pass(seconds(5));
  }
}

TEST_CASE("A replica that waits for a snapshot gives its host's calls back") {
  VirtualCluster cluster(3);
  cluster.host_options.max_log_bytes = 2 * testing::SimFiles::kSegmentBytes;
  cluster.tune = [](NodeOptions& node) {
    node.snapshot_count = 10;
    node.retained_entries = node.retained_bytes = 0;
  };
  cluster.found();
  VirtualHost& behind = cluster[2];
  behind.stop();
  for (int each = 0; each < 50; ++each)
    cluster[0].ask({}, std::string(10'000, 'a'));
  behind.troubles.snapshot_time = seconds(9);

  behind.start();
  cluster.await([&] { return behind.log->has("snapshot_receive"); });

  require_prompt_calls(cluster, behind);
}

TEST_CASE("Calls that cannot be routed take bounded memory, and end with the stop") {
  VirtualCluster cluster(3);
  cluster.host_options.max_held_bytes = 16 << 20;
  VirtualHost& host = cluster[0].start();
  const Bytes command = Bytes::copy_of(std::string(1 << 20, 'a'));
  std::vector<Pending<ProposeResult>> calls;
  while (calls.size() < 16)
    calls.push_back(host.begin_proposal({}, command));

  CHECK(error_of(cluster.get(host.begin_proposal({}, command))) == Errc::overloaded);
  host.stop();
  for (const auto& each : calls)
    CHECK_FALSE(each->value());
}

TEST_CASE("The calls to a group without a quorum leave room for those to others") {
  VirtualCluster cluster(2, 2);
  cluster.placement->replicas = 1;
  cluster.host_options.max_held_bytes = 16 << 20;
  cluster.found();
  VirtualHost& host = cluster[0];
  const GroupId own = host.stored_groups().at(0);
  const GroupId lost{1 - own.value};
  cluster[1].stop();
  const Bytes command = Bytes::copy_of(std::string(1 << 20, 'a'));
  for (int each = 0; each < 20; ++each)
    host.begin_proposal(lost, command);

  CHECK(error_of(cluster.get(host.begin_proposal(lost, command))) == Errc::overloaded);
  CHECK(host.ask(own) == "2");
}

TEST_CASE("A stop with a backlog answers the commands that it has sent, and sends no others") {
  VirtualCluster cluster(3);
  cluster.found();
  std::vector<Pending<ProposeResult>> calls;
  while (calls.size() < 5'000)
    calls.push_back(cluster[0].begin_proposal({}, Bytes::copy_of("a")));

  cluster[0].stop();

  const auto applied =
      std::ranges::count_if(calls, [](const auto& each) { return each->value().has_value(); });
  const auto refused = std::ranges::count_if(
      calls, [](const auto& each) { return error_of(each->value()) == Errc::stopped; });
  CHECK(applied > 0);
  CHECK(applied + refused == std::ssize(calls));
  CHECK(must(cluster[1].query({})) == std::to_string(1 + applied));
}

}  // namespace raftkit::test::routing
