// A damaged replica between the report and its new state.
#include <vector>

#include <catch2/catch.hpp>

#include "lone_replica.hpp"

namespace raftkit::test::repairs_test {

using Kind = driver::HealthReport::Kind;

/// Member 1 leads, and member 3 has just found damage.
struct Damaged : DriverGroup {
  explicit Damaged(std::uint32_t max_repairs = 1)
      : DriverGroup({.tune = [max_repairs](driver::DriverOptions& options) {
          options.max_repairs = max_repairs;
          options.kind = StateMachineKind::on_disk;
        }}) {
    elect(1);
    propose(1, "a");
    tick_all(2);
    repairs().report_damage({Errc::damaged, "a checksum is wrong"});
    settle();
  }

  driver::Repairs& repairs() { return node(3).repairs(); }
};

TEST_CASE("A damaged replica serves again when another member's state is installed",
          "[driver][repair]") {
  Damaged group;
  const auto refused = group.read(3);
  group.tick_all(2);
  CHECK(refused->code == Errc::damaged);
  CHECK(group.repairs().health() == ReplicaHealth::repairing);
  REQUIRE(group.ports(3).rebuilds.size() == 1);

  group.repairs().rebuilt(group.ports(3).rebuilds.front().first, {});
  const auto served = group.read(3);
  group.tick_all(2);

  CHECK((served->count == 1 && !served->code));
  CHECK(group.ports(3).health == std::vector{Kind::damaged, Kind::installing, Kind::repaired});
}

TEST_CASE("A repair whose state is damaged too is repeated, as far as the limit allows",
          "[driver][repair]") {
  const std::uint32_t max_repairs = GENERATE(1U, 2U);
  Damaged group(max_repairs);
  group.tick_all(2);

  group.repairs().rebuilt(group.ports(3).rebuilds.at(0).first, Errc::corrupt_data);
  group.tick_all(2);

  CHECK(group.ports(3).rebuilds.size() == max_repairs);
  CHECK(std::ranges::count(group.ports(3).health, Kind::damaged) == max_repairs);
  CHECK(group.ports(3).failures.empty() == (max_repairs == 2));
}

using Note = driver::DigestNote;
using Ids = std::vector<std::uint64_t>;
constexpr auto kKeepServing = UntilRepaired::keep_serving;

/// Follows member 2, and has applied the entries up to index 3.
struct Follower : LoneReplica {
  explicit Follower(std::uint32_t digest_version = 0,
                    MembershipPtr founders = voters_with_witness(4, 4),
                    StateMachineKind kind = StateMachineKind::on_disk)
      : LoneReplica(std::move(founders)) {
    options.digest_version = digest_version;
    options.kind = kind;
    store({}, 1).start();
    commit();
    commit();
  }

  [[nodiscard]] std::uint64_t last() const { return node->status().last.value; }
  void commit(const Proposal& content = {EntryType::member_update, encode(Member{})}) {
    AppendRequest append{node->dispatched().last, Index{last() + 1}, {}};
    append.entries.push_back({at(2, last() + 1), content.type, content.payload});
    hear(2, append, Term{2});
  }
  /// Commits a verdict on the state at `index`, by default the present one.
  void judge(const Ids& agreeing, const Ids& differing, std::uint64_t index = 0) {
    const DigestComparison verdict{Index{index == 0 ? last() : index},
                                   agreeing.size() > 1,
                                   std::vector<NodeId>(agreeing.begin(), agreeing.end()),
                                   std::vector<NodeId>(differing.begin(), differing.end())};
    commit(Note{.kind = Note::Kind::verdict, .verdict = verdict}.to_proposal());
  }
  void dispute() { judge({}, {1, 2, 3}); }
  void damage(UntilRepaired meanwhile = UntilRepaired::stop_serving) {
    repairs().report_damage(Errc::damaged, meanwhile);
    settle();
  }
  [[nodiscard]] bool installs(std::uint64_t source, std::uint64_t index) {
    offer(source, at(2, index));
    return is_installing();
  }
  [[nodiscard]] bool is_installing() const { return !ports.rebuilds.empty(); }
  void finish(const Result<void>& outcome = {}) {
    repairs().rebuilt(std::exchange(ports.rebuilds, {}).at(0).first, outcome);
    settle();
  }
  void finish_save() {
    node->snapshot_saved(std::exchange(ports.saves, {}).at(0), {});
    settle();
  }
  void copy_from(std::uint64_t source) {
    damage();
    repairs().repair({});
    REQUIRE(installs(source, last()));
    node->comparisons().fail_all(Errc::stopped);
    finish();
  }
  [[nodiscard]] bool refuses(std::optional<NodeId> source = {}) {
    ports.health.clear();
    repairs().repair(source);
    return reported(Kind::refused) == 1;
  }
  [[nodiscard]] bool sends_state(std::uint64_t to = 3, std::uint64_t least = 3) {
    hear(to, HeartbeatResponse{0, Index{least}}, Term{1});
    return !std::exchange(ports.snapshot_sends, {}).empty();
  }
  [[nodiscard]] ReplicaHealth health() const { return repairs().health(); }
};

TEST_CASE("Only a data member that knows of no damage sends its state", "[driver][repair]") {
  CHECK_FALSE(Follower(0, voters_with_witness(3, 1)).sends_state());
  Follower source;
  CHECK_FALSE(source.sends_state(9));
  CHECK_FALSE(source.sends_state(3, 4));
  SECTION("a transfer runs") {
    CHECK(source.sends_state());
  }
  SECTION("it serves with damage") {
    source.damage(kKeepServing);
  }
  SECTION("it stops") {
    source.node->begin_stop([] {});
  }
  SECTION("it restores") {
    source.hear(2, SnapshotRequest{{at(2, 9), source.members}}, Term{2});
  }
  CHECK_FALSE(source.sends_state());
}

TEST_CASE("A state in memory is saved for a repair, and again if its file is damaged",
          "[driver][repair]") {
  Follower source(0, voters(3), StateMachineKind::in_memory);
  CHECK_FALSE(source.sends_state());
  source.finish_save();
  CHECK(source.sends_state());

  source.repairs().report_damaged_snapshot(at(2, 2), Errc::corrupt_data);
  CHECK(source.ports.saves.empty());
  for (int round = 0; round < 5; ++round) {
    source.repairs().report_damaged_snapshot(at(2, 3), Errc::corrupt_data);
    source.repairs().report_damaged_snapshot(at(2, 3), Errc::corrupt_data);
    if (round < 3) source.finish_save();
  }
  CHECK(source.reported(Kind::snapshot_damaged) == 3);
  CHECK(source.metrics.counters[CounterMetric::repairs] == 3);
  CHECK(source.metrics.counters[CounterMetric::damage_found] == 4);
}

TEST_CASE("A damaged replica asks the connected data members in turn", "[driver][repair]") {
  Follower member;
  member.damage();
  CHECK(member.asks(41) == "2 for state 3, 3 for state 3, 2 for state 3");
  member.disconnect(2);
  CHECK(member.asks(60) == "3 for state 3");
  CHECK(member.reported(Kind::no_source) == 1);

  SECTION("none is connected") {
    member.disconnect(3);
  }
  SECTION("a state arrives") {
    member.ports.is_receiving = true;
  }
  SECTION("the disk is full") {
    member.node->log_is_full(Errc::out_of_space);
  }
  SECTION("it stops") {
    member.node->begin_stop([] {});
  }
  CHECK(member.asks().empty());
}

TEST_CASE("A replica installs only a data member's state that its log continues",
          "[driver][repair]") {
  Follower member;
  CHECK_FALSE(member.installs(2, 3));
  CHECK(std::exchange(member.ports.dropped, {}).size() == 1);
  member.damage();
  CHECK_FALSE(member.installs(4, 3));
  CHECK_FALSE(member.installs(9, 3));
  CHECK_FALSE(member.installs(2, 2));
  CHECK_FALSE(member.installs(2, 4));

  member.commit();
  member.damage();
  member.repairs().report_intact();
  member.repairs().repair({});
  CHECK(member.asks().empty());
  CHECK(member.ports.dropped.back() != at(2, 4));
  member.finish();

  CHECK(member.suspensions == 1);
  CHECK(member.origin() == NodeId{0});  // It has no digests.
  CHECK(member.ports.dropped.back() == at(2, 4));
  CHECK(member.log->load({}).value().value().snapshot.last == at(2, 4));
}

TEST_CASE("A failed installation is repeated only after damage", "[driver][repair]") {
  const Errc error = GENERATE(Errc::not_found, Errc::io_error);
  Follower member;
  member.damage();
  REQUIRE(member.installs(2, 3));
  GENERATE(false, true) ? member.commit() : member.judge({1, 2}, {3});
  member.finish(error);
  CHECK(member.asks() == (error == Errc::not_found ? "2 for state 4" : ""));
  CHECK(member.metrics.counters[CounterMetric::damage_found] == 1);
}

TEST_CASE("A state from before a verdict against any member is not used", "[driver][repair]") {
  Follower member;
  member.damage();
  member.judge({2, 3}, {});
  CHECK(member.asks() == "2 for state 3");
  SECTION("it has not arrived") {
    member.judge({1, 2}, {3});
  }
  SECTION("it waits for a snapshot") {
    member.node->retention().files().saving(at(2, 3));
    CHECK_FALSE(member.installs(3, 4));
    member.judge({1, 2}, {3});
    CHECK(member.ports.dropped == std::vector{at(2, 4)});
  }
  SECTION("it is being installed") {
    REQUIRE(member.installs(3, 4));
    member.dispute();
    CHECK(member.health() == ReplicaHealth::repairing);
    member.judge({2, 3}, {});
    member.finish();
    CHECK(member.suspensions == 2);
  }
  CHECK(member.asks() == "2 for state 5");
}

TEST_CASE("Only a majority suspends a replica, and only a command repairs it", "[driver][repair]") {
  Follower member;
  CHECK(member.refuses());
  member.dispute();
  member.judge({1, 2}, {3});
  CHECK(member.ports.health == std::vector{Kind::refused, Kind::disputed});
  CHECK(member.ports.saves.empty());

  error_code waiting;
  member.node->read_index([&](error_code code, Index) { waiting = code; });
  member.judge({2, 3}, {1});
  member.judge({2, 3}, {});
  member.damage();
  CHECK(waiting == Errc::damaged);
  CHECK(member.node->handover().declines_to_lead());
  CHECK(member.reported(Kind::suspended) == 1);
  CHECK(member.health() == ReplicaHealth::suspended);
  CHECK_FALSE(member.installs(2, 7));
  member.node->failover().abandon_leader();
  CHECK_FALSE(member.refuses());
  CHECK(member.asks() == "2 for state 6");
  member.judge({2, 3}, {1});
  CHECK(member.asks() == "2 for state 8");
}

TEST_CASE("A dispute pauses a repair until it ends, or a command names the source",
          "[driver][repair]") {
  Follower member;
  member.damage(GENERATE(UntilRepaired::keep_serving, UntilRepaired::stop_serving));
  member.dispute();
  CHECK(member.asks().empty());
  CHECK(member.reported(Kind::suspended) == member.suspensions);
  member.judge({2, 3}, {});
  CHECK(member.asks() == "2 for state 4");

  member.dispute();
  CHECK(member.refuses());
  CHECK(member.refuses(NodeId{1}));
  CHECK(member.refuses(NodeId{4}));
  CHECK_FALSE(member.refuses(NodeId{3}));
  CHECK_FALSE(member.node->is_sound());
  member.dispute();
  CHECK(member.asks() == "3 for state 6");
  CHECK_FALSE(member.installs(2, 6));
  CHECK(member.installs(3, 6));
}

TEST_CASE("Only the sole other copy may give a state from before the damage", "[driver][repair]") {
  const std::uint64_t members = GENERATE(3U, 4U);  // One of them is a witness.
  Follower replica(0, voters_with_witness(members, members));
  replica.damage();

  CHECK(replica.installs(2, 2) == (members == 3));
}

TEST_CASE("A repair turns to the other members when its named source is removed",
          "[driver][repair]") {
  Follower member(1, voters(5));
  member.damage();
  member.node->comparisons().fail_all(Errc::stopped);
  REQUIRE_FALSE(member.refuses(NodeId{3}));
  member.commit({EntryType::membership,
                 encode(MembershipChange{.steps = {{MemberOperation::remove, {NodeId{3}}}}})});
  CHECK(member.asks(2) == "2 for state 3");

  // The caller did not name this source, so the member compares it first.
  CHECK_FALSE(member.installs(2, 4));
  member.node->comparisons().fail_all(Errc::stopped);
  CHECK(member.installs(2, 4));
}

TEST_CASE("Observers hear of damage and of each verdict", "[driver][repair]") {
  Follower member;
  member.ports.status_changes = 0;
  GENERATE(false, true) ? member.damage() : member.judge({1, 2, 3}, {});
  CHECK(member.ports.status_changes == 1);
}

TEST_CASE("A damaged leader asks a follower that seems to need a snapshot how far it is",
          "[driver][repair]") {
  Follower member(0, voters_with_witness(3, 3));
  member.node->retention().save();
  member.finish_save();
  member.tick(20);
  for (const VoteKind kind : {VoteKind::pre_vote, VoteKind::election})
    member.hear(3, VoteResponse{kind, true}, Term{3});
  REQUIRE(member.node->leads());
  member.damage();
  member.ports.sent.clear();
  member.hear(2, AppendResponse{Index{3}, AppendResponse::Rejection{}}, Term{3});
  member.tick();
  CHECK(std::ranges::any_of(member.ports.sent, [](const Envelope& sent) {
    const auto* append = std::get_if<AppendRequest>(&sent.message);
    return append != nullptr && append->previous == driver::kBootstrap;
  }));
}

TEST_CASE("A disputed replica keeps its state while the source may need it", "[driver][repair]") {
  Follower member(0, voters_with_witness(3, 3));
  member.dispute();
  member.node->retention().save();
  member.finish_save();
  member.tick(20);
  CHECK(member.refuses());  // It has no leader.
  for (const VoteKind kind : {VoteKind::pre_vote, VoteKind::election})
    member.hear(2, VoteResponse{kind, true}, Term{3});
  REQUIRE(member.node->leads());
  CHECK(member.refuses());

  member.hear(2, AppendResponse{Index{member.last()}, {}}, Term{3});
  CHECK_FALSE(member.refuses());
}

TEST_CASE("A witness has no state to repair or to compare", "[driver][repair]") {
  Follower witness(1, voters_with_witness(3, 1));
  witness.damage();
  witness.commit(Note().to_proposal());
  witness.dispute();
  CHECK(witness.refuses(NodeId{2}));
  witness.hear(2, SnapshotRequest{{at(2, 9), witness.members}}, Term{2});
  witness.node->restored(witness.ports.restores.at(0), {});
  CHECK(witness.reported(Kind::repaired) == 0);
  CHECK(witness.node->is_sound());
  CHECK(witness.ports.digests == 0);
  CHECK(witness.origin() == NodeId{0});
}

TEST_CASE("Only an undamaged replica computes a digest, and only for a new question",
          "[driver][repair]") {
  const int version = GENERATE(0, 1);
  Follower member(static_cast<std::uint32_t>(version));
  member.commit(Note().to_proposal());
  member.commit(Note{Note::Kind::answer}.to_proposal());
  member.node.reset();
  member.start();
  member.damage(kKeepServing);
  member.commit(Note().to_proposal());
  CHECK(member.ports.digests == version);
}

TEST_CASE("A state is a copy until a comparison of all data voters confirms it",
          "[driver][repair]") {
  Follower member(1);
  member.copy_from(3);
  CHECK_FALSE(member.node->comparisons().is_idle());
  member.judge({1, 2, 3}, {});  // This is about the state that was replaced.
  CHECK(member.ports.saves.empty());
  member.judge({1, 3}, {});
  member.judge({1}, {2, 3});
  CHECK(member.origin() == NodeId{3});

  const bool agrees = GENERATE(false, true);
  agrees ? member.judge({1, 3}, {2}) : member.judge({2, 3}, {1});
  CHECK(member.origin() == NodeId{agrees ? 0U : 3U});
}

TEST_CASE("A verdict that is replayed confirms no copy", "[driver][repair]") {
  Follower member(1);
  member.judge({1, 2, 3}, {});
  const Member copy{.id = NodeId{1}, .attributes = {{"raftkit_copy_of", "3"}}};
  member.commit({EntryType::member_update, encode(copy)});
  member.node.reset();
  member.start();
  CHECK(member.origin() == NodeId{3});
}

TEST_CASE("A late verdict counts against the source of the state", "[driver][repair]") {
  const std::uint64_t source = GENERATE(2U, 3U);
  Follower member(1, voters(5));
  member.copy_from(source);
  member.judge({2, 4, 5}, {1, 3}, 3);
  CHECK(member.node->is_sound() == (source == 2));
  CHECK(member.ports.saves.empty() == (source == 3));
}

TEST_CASE("A leader's snapshot repairs a replica, unless the damage came later",
          "[driver][repair]") {
  Follower member(1);
  const SnapshotMeta state{at(2, 9), member.members};
  const bool is_later = GENERATE(false, true);
  if (!is_later) member.damage();
  member.node->receive({{}, NodeId{2}, NodeId{1}, Term{2}, SnapshotRequest{state}});
  member.hear(3, SnapshotRequest{state}, Term{1});
  if (is_later) member.repairs().report_damage(Errc::damaged);

  member.node->restored(state, {});
  member.judge({2, 3}, {1}, 3);

  CHECK(member.node->is_sound() == !is_later);
  CHECK(member.origin() == NodeId{2});
}

TEST_CASE("An automatic repair with a choice of sources waits for their comparison",
          "[driver][repair]") {
  Follower without_choice(1, voters_with_witness(3, 3));
  without_choice.damage();
  CHECK(without_choice.installs(2, 3));

  const auto [outcome, rounds] = GENERATE(table<error_code, int>({{error_code(), 1},
                                                                  {Errc::stopped, 1},
                                                                  {Errc::damaged, 1},
                                                                  {Errc::timed_out, 3},
                                                                  {Errc::no_leader, 9}}));
  Follower member(1);
  member.damage();
  int round = 0;
  for (; round < 9 && !member.installs(2, 3); ++round)
    member.node->comparisons().fail_all(outcome);
  CHECK(round == rounds);
}

TEST_CASE("A replica that keeps serving stops only for a state that its log continues",
          "[driver][repair]") {
  Follower member;
  member.damage(kKeepServing);
  member.commit();
  member.damage(kKeepServing);
  CHECK(member.asks() == "2 for state 3");
  member.node->retention().save();
  const bool arrives_first = GENERATE(false, true);
  if (arrives_first) CHECK_FALSE(member.installs(2, 3));
  member.finish_save();
  CHECK(member.asks() == "2 for state 4");
  CHECK_FALSE(member.installs(2, 3));
  CHECK_FALSE(member.repairs().allows_snapshot());  // It would overtake the next state too.
  CHECK(member.health() == ReplicaHealth::sound);

  member.disconnect(2);
  member.disconnect(3);
  member.tick();
  CHECK(member.repairs().allows_snapshot());
  CHECK(member.installs(2, 4));
  CHECK(member.suspensions == 1);
}

TEST_CASE("A replica that keeps serving stops when a command needs the damaged data",
          "[driver][repair]") {
  Follower member;
  member.damage(kKeepServing);
  member.damage();
  CHECK(member.suspensions == 1);
  CHECK(member.metrics.counters[CounterMetric::damage_found] == 1);
}

TEST_CASE("Damage that is gone ends the repair, but counts for the limit", "[driver][repair]") {
  Follower member(1);
  for (int round = 0; round < 5; ++round) {
    member.damage(kKeepServing);
    member.repairs().report_intact();
    member.repairs().report_intact();
    member.node->comparisons().fail_all(Errc::timed_out);
  }
  CHECK(member.reported(Kind::damaged_but_serving) == 3);
  CHECK(member.reported(Kind::repaired) == 3);
  CHECK(member.metrics.counters[CounterMetric::damage_found] == 4);
}

TEST_CASE("The only data member stops when it cannot serve, and no entry can add another",
          "[driver][repair]") {
  Follower member(0, voters(1));
  member.damage(kKeepServing);
  member.tick();
  member.hear(2, append_of(at(2, 3), {2}), Term{2});
  member.damage();
  member.tick();
  CHECK(member.ports.failures.empty());
  member.hear(2, HeartbeatRequest{Index{4}}, Term{2});
  member.tick();
  CHECK(member.ports.failures.size() == 1);
}

TEST_CASE("A replica that has failed takes no further step of its repair", "[driver][repair]") {
  Follower member;
  member.damage(kKeepServing);
  member.repairs().report_damaged_snapshot(driver::kBootstrap, Errc::corrupt_data);
  CHECK(member.reported(Kind::snapshot_damaged) == 0);
  member.node->receive(
      {{}, NodeId{2}, NodeId{1}, driver::kRepairTerm, SnapshotRequest{{at(2, 3), member.members}}});
  if (GENERATE(false, true)) member.settle();
  member.node->fail(Errc::io_error);
  member.ports.health.clear();

  member.repairs().repair({});
  member.repairs().report_intact();
  member.is_installing() ? member.finish() : member.settle();

  CHECK(member.ports.health.empty());
}

TEST_CASE("A leader names the connected, sound members that gave no digest", "[driver][repair]") {
  Damaged group;
  group.hold(1, DriverGroup::Port::snapshots);
  group.tick_all(2);
  const auto named = [&](std::uint64_t by, std::vector<NodeId> agreeing) {
    const Note note{.kind = Note::Kind::verdict, .verdict = {Index{2}, false, std::move(agreeing)}};
    group.ports(by).health.clear();
    group.node(by).repairs().on_note(note, Index{3});
    return group.ports(by).health.size();
  };
  CHECK(named(1, {}) == 1);
  CHECK(named(1, {NodeId{2}}) == 0);
  CHECK(named(2, {}) == 0);
  group.node(1).on_peer({NodeId{2}, PeerState::disconnected});
  CHECK(named(1, {}) == 0);
}

TEST_CASE("A damaged replica that knows no member yet waits", "[driver][repair]") {
  LoneReplica member(std::make_shared<const Membership>());
  member.recovery.damage = Errc::damaged;
  member.start();
  member.tick();
  CHECK(member.ports.failures.empty());
}

TEST_CASE("A replica that starts damaged asks for all that it has committed", "[driver][repair]") {
  LoneReplica member;
  member.recovery.damage = Errc::damaged;
  member.store({{}, {}, {}}, 4).start();
  CHECK(member.asks() == "2 for state 4");
}

TEST_CASE("A replica does not campaign early before its state is restored", "[driver]") {
  LoneReplica member;
  const SnapshotMeta own{at(2, 2), member.members};
  member.store({{}});
  REQUIRE(member.snapshots->create(own).value()->commit());
  REQUIRE(member.log->compact({}, own, Index{3}));
  member.start();

  member.node->failover().campaign_early(driver::Failover::FirstCampaign::now);
  CHECK(member.node->soft_state().role == Role::follower);
  member.node->restored(member.ports.restores.at(0), {});
  member.node->alarm();

  CHECK(member.node->soft_state().role != Role::follower);
}

}  // namespace raftkit::test::repairs_test
