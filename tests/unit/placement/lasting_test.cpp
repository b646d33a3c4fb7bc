// A placed cluster whose disks or state machines stay slow.
#include <algorithm>

#include "unit/placement/counting.hpp"

namespace raftkit::test::lasting {

const driver::Driver& leader_of(VirtualCluster& cluster, GroupId group = {}) {
  return cluster.leader_of(group).replica(group)->replica().driver();
}

std::uint64_t sum_of_terms(VirtualCluster& cluster) {
  std::uint64_t sum = 0;
  for (GroupId group; group.value < cluster.placement->groups; ++group.value)
    sum += leader_of(cluster, group).term().value;
  return sum;
}

/// Keeps `count` commands of one host under way in each group.
class Load {
 public:
  Load(VirtualCluster& cluster, VirtualHost& caller, std::size_t count)
      : cluster_(cluster), caller_(caller), calls_(count * cluster.placement->groups) {}

  void renew() {
    for (std::size_t each = 0; each < calls_.size(); ++each) {
      auto& [call, began] = calls_[each];
      if (call != nullptr && !call->has_value()) continue;
      if (call != nullptr) longest = std::max(longest, cluster_.now() - began);
      if (call != nullptr) must(call->value());
      call =
          caller_.begin_proposal(GroupId{each % cluster_.placement->groups}, Bytes::copy_of("a"));
      began = cluster_.now();
    }
  }
  void keep_up(SimTime time) {
    for (const SimTime end = cluster_.now() + time; cluster_.now() < end;) {
      renew();
      cluster_.pass(milliseconds(100));
    }
  }

  SimTime longest{0};

 private:
  VirtualCluster& cluster_;
  VirtualHost& caller_;
  std::vector<std::pair<Pending<ProposeResult>, SimTime>> calls_;
};

TEST_CASE("A backlog is written to the log once, also through a slower replica") {
  VirtualCluster cluster(3);
  cluster.found();
  VirtualHost& caller = cluster[(cluster.leader_of({}).id().value - GENERATE(0U, 1U)) % 3];
  caller.ask({});
  for (std::size_t each = 0; each < 3; ++each)
    cluster[each].troubles.command_time = milliseconds(20);
  caller.troubles.command_time = milliseconds(GENERATE(20, 28));
  const Index before = leader_of(cluster).last_entry().index;

  std::vector<Pending<ProposeResult>> calls;
  while (calls.size() < 600)
    calls.push_back(caller.begin_proposal({}, Bytes::copy_of("a")));
  for (const auto& each : calls)
    must(cluster.get(each));

  CHECK(leader_of(cluster).last_entry().index - before == calls.size());
}

TEST_CASE("The leaders leave one slow disk, and return when it is quick again") {
  VirtualCluster cluster(3, 6);
  cluster.found();
  cluster.settle();
  Load load(cluster, cluster[0], 1);
  cluster[2].troubles.write_time = milliseconds(1'500);
  load.keep_up(seconds(15));
  REQUIRE(cluster[2].listed().leaders == 0);
  const std::uint64_t terms = sum_of_terms(cluster);
  load.longest = {};

  load.keep_up(seconds(40));
  CHECK((sum_of_terms(cluster) == terms && load.longest < milliseconds(500)));

  cluster[2].troubles.write_time = milliseconds(1);
  load.keep_up(seconds(15));
  CHECK(cluster[2].listed().leaders == 2);
}

TEST_CASE("The leaders stay when all disks are equally slow") {
  VirtualCluster cluster(3, 3);
  cluster.found();
  cluster.settle();
  const std::uint64_t terms = sum_of_terms(cluster);
  Load load(cluster, cluster[0], 2);

  for (std::size_t step = 0; step < 100; ++step) {
    for (std::size_t each = 0; each < 3; ++each)
      cluster[each].troubles.write_time = milliseconds(1'200 + (step + 2 * each) % 7 * 100);
    load.keep_up(milliseconds(600));
  }

  CHECK(sum_of_terms(cluster) == terms);
}

TEST_CASE("A group at the limit of its state machine moves with one snapshot") {
  VirtualCluster cluster(3);
  cluster.placement->replace_after = seconds(10);
  cluster.tune = [](NodeOptions& node) {
    node.snapshot_count = 10;
    node.retained_entries = node.retained_bytes = 0;
  };
  cluster.found();
  Load load(cluster, cluster[0], 16);
  for (std::size_t each = 0; each < 4; ++each)
    cluster[each].troubles.command_time = milliseconds(20);
  load.keep_up(seconds(1));
  cluster[3].troubles.snapshot_time = seconds(9);
  cluster[2].troubles.snapshot_time = cluster[1].troubles.snapshot_time = seconds(9);
  cluster[0].troubles.snapshot_time = seconds(9);
  VirtualHost& newcomer = cluster[3].start();
  must(cluster[0].change(retiring(cluster[2])));

  ClusterStatus::Move last;
  cluster.await([&] {
    load.renew();
    for (const ClusterStatus::Move& move : cluster[0].status().moves) {
      if (move.group == GroupId{}) last = move;
      REQUIRE_FALSE(move.is_stuck);
    }
    return cluster[0].listed().replicas == newcomer.listed().replicas;
  });

  CHECK((last.to == newcomer.id() && last.age > seconds(9) && last.entries_left > 100));
}

TEST_CASE("A move whose target hangs frees its slot, and names the cause") {
  VirtualCluster cluster(3, 2);
  cluster.placement->max_moves = 1;
  cluster.found();
  cluster[3].troubles.is_stuck = true;
  cluster[3].start();
  must(cluster[0].change(retiring(cluster[2])));

  std::vector<ClusterStatus::Move> moves;
  cluster.await([&] { return (moves = cluster[0].status().moves).size() == 2; });

  const auto stuck = std::ranges::find(moves, true, &ClusterStatus::Move::is_stuck);
  REQUIRE(stuck != moves.end());
  CHECK((stuck->age >= seconds(15) && stuck->last_error));
  cluster[3].troubles.is_stuck = false;
  cluster.await([&] { return cluster[2].listed().is_empty; });
}

TEST_CASE("A replica on an older volume catches up with a leader that it has never known") {
  VirtualCluster cluster(3);
  cluster.found();
  cluster[2].kill();
  const VirtualHost::Image older = cluster[2].image();
  cluster[2].start();
  cluster[3].start();
  must(cluster[0].change(retiring(cluster[1])));
  cluster.await([&] { return cluster[1].listed().is_empty; });
  cluster[3].take_leadership({});
  cluster[0].ask({});
  cluster.pass(seconds(1));
  cluster[2].kill();
  cluster[2].restore(older);

  cluster[2].start();
  cluster.pass(seconds(3));
  cluster[0].ask({});
  cluster.pass(seconds(10));

  const driver::Driver& returned = cluster[2].replica({})->replica().driver();
  CHECK(returned.applied_index() == leader_of(cluster).applied_index());
  CHECK_FALSE(returned.probation().verdict());
}

}  // namespace raftkit::test::lasting
