#include "driver/recovery.hpp"

#include <algorithm>

#include <catch2/catch.hpp>

#include "raftkit/storage.hpp"

#include "support/core_group.hpp"
#include "support/driver_group.hpp"
#include "support/printing.hpp"

using namespace raftkit;        // NOLINT(google-build-using-namespace): domain words of the test
using namespace raftkit::test;  // NOLINT(google-build-using-namespace): as above

namespace {

constexpr Index kNothingApplied{0};

/// A log and snapshots in memory, and a state machine that is only an index.
struct World {
  std::unique_ptr<LogStorage> log = storage::make_memory_log_storage();
  std::unique_ptr<SnapshotStore> snapshots = storage::make_memory_snapshot_store();

  World() { REQUIRE(driver::bootstrap(*log, {}, voters(3))); }

  void write(PersistBatch batch) { REQUIRE(log->write({&batch, 1})); }
  /// Entries of `term` from `first` to `last`.
  void append(Term term, Index first, Index last) {
    PersistBatch batch;
    for (Index index = first; index <= last; ++index) {
      batch.append.push_back({{term, index}, EntryType::normal, Bytes::copy_of("x")});
    }
    write(std::move(batch));
  }
  void set_hard_state(HardState state) {
    PersistBatch batch;
    batch.hard_state = state;
    batch.sync_hard_state = true;
    write(std::move(batch));
  }
  void store_snapshot(const SnapshotMeta& meta) {
    auto sink = snapshots->create(meta);
    REQUIRE(sink);
    REQUIRE((*sink)->commit());
  }
  Result<driver::Recovered> recover(StateMachineKind kind, Index applied = kNothingApplied) {
    return driver::recover(*log, *snapshots, {{}, kind, applied});
  }
};

}  // namespace

TEST_CASE("A bootstrapped member wakes up at index 1 of term 1 with the initial membership",
          "[driver]") {
  World world;

  const auto recovered = world.recover(StateMachineKind::in_memory);

  REQUIRE(recovered);
  CHECK(recovered->initial.base == EntryId{Term{1}, Index{1}});
  CHECK(recovered->applied_id == EntryId{Term{1}, Index{1}});
  CHECK(recovered->initial.hard_state == HardState{Term{1}, std::nullopt, Index{1}});
  CHECK(recovered->initial.membership->voters.size() == 3);
  CHECK_FALSE(recovered->restore);
  CHECK(RawNode::create({.id = NodeId{1}}, recovered->initial));
}

TEST_CASE("Recovery notices a log that has dropped the lineage", "[driver]") {
  World world;
  const bool is_published = GENERATE(false, true);  // The members of a seed are not.
  const bool is_kept = GENERATE(false, true);
  Membership members = *voters(1);
  members.members = {{.id = NodeId{1}, .store = StoreId{is_published ? 7U : 0U}}};
  if (is_kept) members.lineage = core::extend_lineage({}, {{Term{2}, Index{2}}, 1});
  world.write(
      driver::first_batch({}, {{Term{2}, Index{5}}, std::make_shared<const Membership>(members)}));

  CHECK(world.recover(StateMachineKind::on_disk, Index{5}).value().lacks_lineage ==
        (is_published && !is_kept));
}

TEST_CASE("A published promise binds until a committed entry replaces it", "[driver]") {
  World world;
  Member self{NodeId{1}};
  self.settings.promise_milliseconds = 1'000;
  PersistBatch batch;
  batch.append.push_back({{Term{2}, Index{2}}, EntryType::member_update, encode(self)});
  self.settings.promise_milliseconds = 250;
  batch.append.push_back({{Term{2}, Index{3}}, EntryType::member_update, encode(self)});
  const MembershipChange removal{.steps = {{MemberOperation::remove, self}}};
  batch.append.push_back({{Term{2}, Index{4}}, EntryType::membership, encode(removal)});
  world.write(std::move(batch));
  const auto promise_at = [&](Index commit) {
    world.set_hard_state({Term{2}, {}, commit});
    return driver::recover(*world.log, *world.snapshots, {{}, {}, {}, {self.id}})
        .value()
        .promise_milliseconds;
  };

  CHECK(promise_at(Index{2}) == 1'000);
  CHECK(promise_at(Index{3}) == 250);
}

TEST_CASE("A member that joins wakes up with no log and no members", "[driver]") {
  const auto log = storage::make_memory_log_storage();
  const auto snapshots = storage::make_memory_snapshot_store();
  REQUIRE(driver::begin_to_join(*log, {}));

  const auto recovered = driver::recover(*log, *snapshots, {});

  REQUIRE(recovered);
  CHECK(recovered->initial.base == EntryId{});
  CHECK(recovered->applied_id == EntryId{});
  CHECK(recovered->initial.hard_state == HardState{});
  CHECK(*recovered->initial.membership == Membership{});
  CHECK_FALSE(recovered->restore);
  CHECK(RawNode::create({.id = NodeId{4}}, recovered->initial));
}

TEST_CASE("A member that the others have left for good goes on alone, with all that it has",
          "[driver]") {
  World world;
  world.append(Term{2}, Index{2}, Index{9});
  world.set_hard_state({Term{5}, NodeId{2}, Index{4}});
  PersistBatch joint;
  MembershipChange change;
  change.transition = Transition::joint_explicit;
  change.steps.push_back({MemberOperation::make_learner, {NodeId{1}, {}, {}, {}, {}}});
  joint.append.push_back({{Term{5}, Index{10}}, EntryType::membership, encode(change)});
  SECTION("while nothing else happens") {}
  SECTION("amid a joint phase, after which it would not vote") {
    world.write(std::move(joint));
  }

  auto plan = driver::plan_to_survive(*world.log, {}, {.id = NodeId{1}});
  REQUIRE(plan);
  REQUIRE(*plan);
  world.write(**std::move(plan));

  const auto recovered = world.recover(StateMachineKind::in_memory);
  REQUIRE(recovered);
  auto node = RawNode::create({.id = NodeId{1}}, recovered->initial);
  REQUIRE(node);
  CHECK(recovered->initial.hard_state.term == Term{6});
  CHECK(recovered->initial.hard_state.commit == recovered->initial.entries.back().id.index);
  CHECK_FALSE(driver::plan_to_survive(*world.log, {}, {.id = NodeId{1}}).value());
}

TEST_CASE("A survivor leads alone whatever changes its log ends with", "[driver]") {
  using Removed = std::vector<std::uint64_t>;
  const Removed removed = GENERATE(Removed{2, 3}, Removed{1}, Removed{3, 1});
  const Transition last_one = GENERATE(Transition::automatic, Transition::joint_explicit);
  const bool is_committed = GENERATE(false, true);
  World world;
  PersistBatch tail;
  Index last{1};
  for (const std::uint64_t id : removed) {
    const MembershipChange change{id == removed.back() ? last_one : Transition::automatic,
                                  {{MemberOperation::remove, {.id = NodeId{id}}}}};
    tail.append.push_back({{Term{2}, ++last}, EntryType::membership, encode(change)});
  }
  tail.hard_state = HardState{Term{2}, std::nullopt, is_committed ? last : last - 1};
  world.write(std::move(tail));

  auto plan = driver::plan_to_survive(*world.log, {}, {.id = NodeId{1}});
  REQUIRE(plan);
  if (*plan) world.write(**std::move(plan));

  // A state machine on disk that has applied all that is committed shows the membership.
  const Index commit = world.log->load({}).value()->hard_state.commit;
  const auto recovered = world.recover(StateMachineKind::on_disk, commit);
  REQUIRE(recovered);
  CHECK(recovered->initial.membership->all() == std::vector{NodeId{1}});
  CHECK(recovered->initial.membership->voters == std::vector{NodeId{1}});
  CHECK(recovered->initial.membership->find(NodeId{1}) != nullptr);
}

TEST_CASE("A member that has never received any data cannot be the survivor", "[driver]") {
  const auto log = storage::make_memory_log_storage();
  REQUIRE(driver::begin_to_join(*log, {}));
  CHECK(driver::plan_to_survive(*log, {}, {.id = NodeId{4}}).error() == Errc::invalid_argument);
}

TEST_CASE("A log that was never written is not there", "[driver]") {
  const auto log = storage::make_memory_log_storage();
  const auto snapshots = storage::make_memory_snapshot_store();
  CHECK(driver::recover(*log, *snapshots, {}).error() == Errc::not_found);
}

TEST_CASE("A state machine in memory starts over from the log", "[driver]") {
  World world;
  world.append(Term{2}, Index{2}, Index{9});
  world.set_hard_state({Term{3}, NodeId{2}, Index{7}});

  const auto recovered = world.recover(StateMachineKind::in_memory);

  REQUIRE(recovered);
  CHECK(recovered->initial.applied == Index{1});
  CHECK(recovered->initial.entries.size() == 8);
  auto node = RawNode::create({.id = NodeId{1}}, recovered->initial);
  REQUIRE(node);
  CHECK(node->status().commit == Index{7});
  CHECK(node->status().voted_for == NodeId{2});
  Ready ready;
  node->take_ready(ready);
  CHECK(ready.apply.size() == 6);
}

TEST_CASE("A state machine on disk goes on where it was", "[driver]") {
  World world;
  world.append(Term{2}, Index{2}, Index{9});
  world.set_hard_state({Term{2}, std::nullopt, Index{4}});

  const auto recovered = world.recover(StateMachineKind::on_disk, Index{6});

  REQUIRE(recovered);
  CHECK(recovered->applied_id == EntryId{Term{2}, Index{6}});
  CHECK(recovered->initial.entries.front().id.index == Index{7});
  auto node = RawNode::create({.id = NodeId{1}}, recovered->initial);
  REQUIRE(node);
  CHECK(node->status().commit == Index{6});  // what was applied had been committed
}

TEST_CASE("A state machine that has applied the whole log needs no entries but the last",
          "[driver]") {
  World world;
  world.append(Term{2}, Index{2}, Index{9});
  world.set_hard_state({Term{2}, std::nullopt, Index{9}});

  const auto recovered = world.recover(StateMachineKind::on_disk, Index{9});

  REQUIRE(recovered);
  CHECK(recovered->initial.entries.size() == 1);
  auto node = RawNode::create({.id = NodeId{1}}, recovered->initial);
  REQUIRE(node);
  CHECK(node->status().last == Index{9});
}

TEST_CASE("A snapshot that was received but not installed is due", "[driver]") {
  World world;
  const SnapshotMeta snapshot{{Term{4}, Index{50}}, voters(3)};
  world.store_snapshot(snapshot);
  PersistBatch batch;
  batch.snapshot = snapshot;
  batch.hard_state = HardState{Term{4}, std::nullopt, Index{50}};
  world.write(std::move(batch));

  for (const auto kind : {StateMachineKind::in_memory, StateMachineKind::on_disk}) {
    const auto recovered = world.recover(kind, Index{1});
    REQUIRE(recovered);
    REQUIRE(recovered->restore);
    CHECK(recovered->restore->last == snapshot.last);
    CHECK(recovered->initial.applied == Index{50});
  }
}

TEST_CASE("Reads wait until the state machine has been given its snapshot", "[driver]") {
  World world;
  const SnapshotMeta snapshot{{Term{4}, Index{50}}, voters(3)};
  world.store_snapshot(snapshot);
  PersistBatch batch;
  batch.snapshot = snapshot;
  batch.hard_state = HardState{Term{4}, std::nullopt, Index{50}};
  world.write(std::move(batch));
  auto recovered = world.recover(StateMachineKind::in_memory);
  REQUIRE(recovered);
  driver::DriverOptions options;
  options.raft.id = NodeId{2};
  FakePorts ports;
  NullMetrics metrics;
  auto created = driver::Driver::create(options, *std::move(recovered), ports, metrics);
  REQUIRE(created);
  driver::Driver& node = **created;
  node.start();
  REQUIRE(ports.restores.size() == 1);

  // The leader has committed nothing since.
  node.receive({{}, NodeId{1}, NodeId{2}, Term{4}, HeartbeatRequest{}});
  node.flush();
  int answers = 0;
  node.read_index([&](error_code code, Index index) {
    CHECK_FALSE(code);
    CHECK(index == Index{50});
    ++answers;
  });
  node.flush();
  const auto asked = std::find_if(ports.sent.begin(), ports.sent.end(), [](const Envelope& sent) {
    return std::holds_alternative<ReadIndexRequest>(sent.message);
  });
  REQUIRE(asked != ports.sent.end());
  const ReadId read = std::get<ReadIndexRequest>(asked->message).read;
  node.receive({{}, NodeId{1}, NodeId{2}, Term{4}, ReadIndexResponse{read, Index{50}}});
  node.flush();
  CHECK(answers == 0);

  node.restored(ports.restores.front(), {});
  node.flush();
  CHECK(answers == 1);
}

TEST_CASE("Parts that do not fit together are refused with the remedy", "[driver]") {
  World world;
  world.append(Term{2}, Index{2}, Index{9});
  REQUIRE(world.log->compact({}, {{Term{2}, Index{8}}, voters(3)}, Index{8}));

  const auto lost_state = world.recover(StateMachineKind::on_disk, kNothingApplied);
  CHECK(lost_state.error() == Errc::corrupt_data);
  CHECK(lost_state.error().message().find("remove it from the cluster and add it again") !=
        std::string::npos);

  const auto lost_log = world.recover(StateMachineKind::on_disk, Index{100});
  CHECK(lost_log.error() == Errc::corrupt_data);

  const auto lost_snapshot = world.recover(StateMachineKind::in_memory);
  CHECK(lost_snapshot.error() == Errc::corrupt_data);
}

TEST_CASE("A newer snapshot stands in for the one that the log names", "[driver]") {
  // As after a crash that removed the old file before the log named the new one.
  World world;
  world.append(Term{2}, Index{2}, Index{9});
  world.set_hard_state({Term{2}, std::nullopt, Index{9}});
  REQUIRE(world.log->compact({}, {{Term{2}, Index{5}}, voters(3)}, Index{3}));
  world.store_snapshot({{Term{1}, Index{7}}, voters(3)});   // of another history
  world.store_snapshot({{Term{2}, Index{4}}, voters(3)});   // too old
  world.store_snapshot({{Term{2}, Index{12}}, voters(3)});  // beyond the log
  CHECK(world.recover(StateMachineKind::in_memory).error() == Errc::corrupt_data);

  world.store_snapshot({{Term{2}, Index{6}}, voters(3)});
  world.store_snapshot({{Term{2}, Index{8}}, voters(5)});
  const auto recovered = world.recover(StateMachineKind::in_memory);

  REQUIRE(recovered);
  REQUIRE(recovered->restore);
  CHECK(recovered->restore->last == EntryId{Term{2}, Index{8}});
  CHECK(recovered->snapshot.last == EntryId{Term{2}, Index{8}});
  CHECK(recovered->initial.applied == Index{8});
  CHECK(recovered->initial.membership->voters.size() == 5);
  CHECK(RawNode::create({.id = NodeId{1}}, recovered->initial));
}

TEST_CASE("Stored snapshots that are not needed are removed at the start", "[driver]") {
  World world;
  world.append(Term{2}, Index{2}, Index{9});
  const SnapshotMeta named{{Term{2}, Index{5}}, voters(3)};
  REQUIRE(world.log->compact({}, named, Index{3}));
  for (const Index index : {Index{4}, Index{5}, Index{7}, Index{20}})
    world.store_snapshot({{Term{2}, index}, voters(3)});

  REQUIRE(world.recover(StateMachineKind::in_memory));
  const auto in_memory = world.snapshots->list();
  REQUIRE(in_memory);
  CHECK(*in_memory == std::vector<SnapshotMeta>{named});

  REQUIRE(world.recover(StateMachineKind::on_disk, Index{9}));
  const auto on_disk = world.snapshots->list();
  REQUIRE(on_disk);
  CHECK(on_disk->empty());
}

TEST_CASE("A log with entries of an unknown kind is refused", "[driver]") {
  World world;
  PersistBatch batch;
  batch.append = {
      Entry{{Term{2}, Index{2}}, EntryType::membership, Bytes::copy_of("from the future")}};
  batch.hard_state = HardState{Term{2}, std::nullopt, Index{2}};
  world.write(std::move(batch));

  CHECK(world.recover(StateMachineKind::in_memory).error() == Errc::not_supported);
  CHECK(world.recover(StateMachineKind::on_disk, Index{2}).error() == Errc::not_supported);
}

TEST_CASE("The membership is as of the applied index", "[driver]") {
  World world;
  PersistBatch batch;
  const auto update = [](std::uint64_t index, const char* name) {
    const Member member{NodeId{2}, name, {}, StoreId{7}, {}};
    return Entry{{Term{2}, Index{index}}, EntryType::member_update, encode(member)};
  };
  batch.append = {update(2, "early"), update(3, "late")};
  batch.hard_state = HardState{Term{2}, std::nullopt, Index{3}};
  world.write(std::move(batch));

  const auto at_2 = world.recover(StateMachineKind::on_disk, Index{2});
  const auto at_3 = world.recover(StateMachineKind::on_disk, Index{3});

  REQUIRE(at_2);
  REQUIRE(at_3);
  CHECK(at_2->initial.membership->find(NodeId{2})->name == "early");
  CHECK(at_3->initial.membership->find(NodeId{2})->name == "late");
}

TEST_CASE("A snapshot hides whether a sole member has had peers", "[driver]") {
  const auto log = storage::make_memory_log_storage();
  const bool is_published = GENERATE(false, true);
  Membership members = *voters(1);
  members.members.at(0).store = StoreId{is_published ? 7U : 0U};
  const PersistBatch batch =
      driver::first_batch({}, {at(2, 9), std::make_shared<const Membership>(members)});
  REQUIRE(log->write({&batch, 1}));
  CHECK(driver::may_have_had_peers(*log, {}).value() == is_published);
}

TEST_CASE("Forcing a group ends the verdict of the member with the only copy", "[driver]") {
  World world;
  world.append(Term{1}, Index{2}, Index{3});
  world.set_hard_state({Term{1}, std::nullopt, Index{3}});
  driver::DriverOptions options;
  options.raft.id = options.self.id = NodeId{1};
  FakePorts ports;
  NullMetrics metrics;
  const auto holder =
      driver::Driver::create(
          options, world.recover(StateMachineKind::in_memory).value(), ports, metrics)
          .value();
  holder->start();

  holder->receive(
      {{}, NodeId{2}, NodeId{1}, Term{2}, AppendRequest{{Term{2}, Index{3}}, Index{3}, {}}});
  world.write(ports.writes.back());

  const auto again = world.recover(StateMachineKind::in_memory);
  CHECK(again.value().verdict.value().reason == base::Verdict::Reason::only_copy);
  world.write(
      *driver::plan_to_survive(*world.log, {}, options.self, {driver::Fence::by_era}).value());
  CHECK_FALSE(world.recover(StateMachineKind::in_memory).value().verdict);
}
