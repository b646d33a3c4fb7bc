// Nodes that are started with another role than the group knows them by, and their stored data.
#include <catch2/catch.hpp>

#include "raftkit/storage.hpp"

#include "driver/recovery.hpp"
#include "support/core_group.hpp"
#include "support/printing.hpp"
#include "unit/witness/cores.hpp"

namespace raftkit::test::witness::role_test {

Entry hollow_at(std::uint64_t index) {
  return {at(1, index), EntryType::hollow, {}};
}

Result<RawNode> node_of(std::uint64_t id,
                        bool is_witness,
                        MembershipPtr membership,
                        std::vector<Entry> entries = {}) {
  RaftOptions options{.id = NodeId{id}};
  options.is_witness = is_witness;
  InitialState initial = bootstrapped(std::move(membership));
  initial.entries = std::move(entries);
  return RawNode::create(options, std::move(initial));
}

error_code receive(RawNode& node, std::uint64_t from, Message message) {
  return code_of(node.step({{}, NodeId{from}, node.status().id, Term{1}, std::move(message)}));
}

// --- at creation

TEST_CASE("The log of a witness cannot be opened by a data member", "[witness][W3]") {
  CHECK(code_of(node_of(3, false, Shape{}.founders())) == Errc::invalid_option);
  CHECK(code_of(node_of(3, false, voters(2), {hollow_at(2)})) == Errc::invalid_option);
  CHECK(node_of(3, true, voters(2), {hollow_at(2)}));
}

TEST_CASE("The log of a data member cannot be opened by a witness", "[witness][W3]") {
  Membership published = *voters(3);
  published.members[2].store = StoreId{103};

  CHECK(code_of(node_of(3, true, std::make_shared<Membership>(published))) == Errc::invalid_option);
  CHECK(code_of(node_of(3, true, voters(3), entries_of(2, {1}))) == Errc::invalid_option);
  CHECK(node_of(3, true, voters(3)).value().status().awaits_conversion);
}

// --- at run time

TEST_CASE("A data member fails at a message for a witness, and takes nothing of it",
          "[witness][W3]") {
  const Message message = GENERATE(Message(AppendRequest{at(1, 1), Index{2}, {hollow_at(2)}}),
                                   Message(HeartbeatRequest{Index{1}, 0, true}),
                                   Message(SnapshotRequest{{at(1, 9), Shape{}.founders()}}));
  RawNode node = node_of(3, false, voters(GENERATE(2U, 3U))).value();

  CHECK(receive(node, 1, message) == Errc::is_witness);

  Ready ready;
  node.take_ready(ready);
  CHECK(ready.send_now.empty());
  CHECK_FALSE(ready.persist);
}

TEST_CASE("A stranger cannot stop a data member by calling it a witness", "[witness][W3]") {
  RawNode node = node_of(3, false, voters(3)).value();

  CHECK(receive(node, 9, HeartbeatRequest{Index{1}, 0, true}) == Errc::peer_not_found);
}

// A new leader that has not applied the conversion yet sends these, and may not have synced them.
TEST_CASE("A witness ignores every message that is meant for a data member", "[witness][W3]") {
  const Entry first_of_term{at(1, 2), EntryType::normal, {}};
  const Message message = GENERATE_COPY(Message(append_of(at(1, 1), {1})),
                                        Message(SnapshotRequest{{at(1, 9), voters(3)}}),
                                        Message(AppendRequest{at(1, 1), Index{1}, {first_of_term}}),
                                        Message(HeartbeatRequest{Index{1}, 0, false}));
  RawNode node = node_of(3, true, Shape{}.founders()).value();

  CHECK_FALSE(receive(node, 1, message));

  Ready ready;
  node.take_ready(ready);
  CHECK(ready.send_now.empty());
  CHECK_FALSE(ready.persist);
}

TEST_CASE("A witness that was added as a learner is silent until it is converted", "[witness]") {
  Cores cores({2, 0});
  cores.start(3, Cores::As::witness);
  REQUIRE_FALSE(cores.change(MemberOperation::make_learner, 3));
  cores.propose("a");

  cores.tick(3 * kTimeout);
  CHECK(std::ranges::count(cores.sent, NodeId{3}, &Envelope::from) == 0);
  CHECK(cores.status(3).awaits_conversion);

  cores.change(MemberOperation::make_witness, 3);
  cores.tick(2);
  CHECK(cores.status(3).applied == cores.status(1).last);
  CHECK_FALSE(cores.status(3).awaits_conversion);
  CHECK(cores.stored(3, EntryType::normal) == 0);
}

TEST_CASE("A leader sends a witness no snapshot from before its conversion", "[witness]") {
  Cores cores({2, 0});
  RawNode& leader = cores.core(1).node;
  const auto take_snapshot = [&] {
    const RaftStatus status = leader.status();
    leader.snapshot_available({{status.term, status.applied}, status.membership});
    leader.compact(status.applied);
    cores.tick(2);
  };
  cores.start(3, Cores::As::witness);
  cores.change(MemberOperation::make_learner, 3);
  take_snapshot();

  cores.change(MemberOperation::make_witness, 3);
  cores.tick(2);
  CHECK(cores.messages<SnapshotRequest>(1, 3).empty());
  CHECK(cores.core(1).wants_snapshot);

  take_snapshot();
  CHECK(cores.status(3).membership->is_witness(NodeId{3}));
}

// --- recovery

/// A log that holds committed entries, and a snapshot file that recovery would remove.
struct Directory {
  Directory(const MembershipPtr& founders, std::vector<Entry> entries) {
    driver::bootstrap(*log, {}, founders).value();
    PersistBatch batch;
    batch.hard_state = HardState{Term{1}, std::nullopt, Index{1 + entries.size()}};
    batch.append = std::move(entries);
    log->write({&batch, 1}).value();
    snapshots->create({at(1, 99), founders}).value()->commit().value();
  }

  [[nodiscard]] Result<driver::Recovered> recover(std::uint64_t id, bool is_witness) const {
    return driver::recover(
        *log, *snapshots, {{}, StateMachineKind::in_memory, {}, {NodeId{id}, is_witness}});
  }
  [[nodiscard]] std::size_t snapshot_count() const { return snapshots->list().value().size(); }

  std::unique_ptr<LogStorage> log = storage::make_memory_log_storage();
  std::unique_ptr<SnapshotStore> snapshots = storage::make_memory_snapshot_store();
};

TEST_CASE("Recovery refuses a witness's log to a data member, and removes no snapshot",
          "[witness]") {
  const Directory directory = GENERATE(true, false) ? Directory(Shape{}.founders(), {})
                                                    : Directory(voters(2), {hollow_at(2)});

  CHECK(code_of(directory.recover(3, false)) == Errc::invalid_option);
  CHECK(directory.snapshot_count() == 1);

  CHECK(directory.recover(3, true));
  CHECK(directory.snapshot_count() == 0);
}

TEST_CASE("Recovery refuses a data member's log to a witness, and removes no snapshot",
          "[witness]") {
  const Entry publication{
      at(1, 2), EntryType::member_update, encode(Member{.id = NodeId{3}, .store = StoreId{103}})};
  const Directory directory(voters(3),
                            GENERATE(true, false) ? entries_of(2, {1}) : std::vector{publication});

  CHECK(code_of(directory.recover(3, true)) == Errc::invalid_option);
  CHECK(directory.snapshot_count() == 1);
  CHECK(directory.recover(3, false));
}

TEST_CASE("Forced recovery leaves a data member as the only member", "[witness]") {
  const Shape shape = GENERATE(from_range(all_shapes()));
  const Directory directory(shape.founders(), entries_of(2, {1}));

  const auto plan = driver::plan_to_survive(*directory.log, {}, {NodeId{1}});
  REQUIRE(directory.log->write({&plan.value().value(), 1}));

  CoreBench bench({.id = NodeId{1}}, directory.recover(1, false).value().initial);
  bench.run();
  CHECK(*bench.status().membership == *voters(1));
  CHECK(commands(bench.applied).size() == 1);
}

TEST_CASE("Forced recovery refuses a witness, however it is started", "[witness]") {
  const Directory converted(Shape{}.founders(), {hollow_at(2)});
  const Directory unconverted(voters(3), {});

  CHECK(code_of(driver::plan_to_survive(*converted.log, {}, {NodeId{3}})) == Errc::is_witness);
  CHECK(code_of(driver::plan_to_survive(
            *unconverted.log, {}, {.id = NodeId{3}, .is_witness = true})) == Errc::is_witness);
}

TEST_CASE("A group that starts from existing data cannot be founded with a witness", "[witness]") {
  CHECK(code_of(driver::check_seed({at(1, 9), Shape{}.founders()})) == Errc::invalid_argument);
  CHECK(driver::check_seed({at(1, 9), voters(3)}));
}

}  // namespace raftkit::test::witness::role_test
