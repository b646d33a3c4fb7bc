// One driver that recovers from a log in memory, and whose peers and workers the test plays.
#pragma once

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <catch2/catch.hpp>

#include "raftkit/storage.hpp"

#include "driver/recovery.hpp"
#include "support/core_group.hpp"
#include "support/driver_group.hpp"
#include "support/printing.hpp"

namespace raftkit::test {

/// The voters 1 to `count`, of which `witness` is one.
inline MembershipPtr voters_with_witness(std::size_t count, std::uint64_t witness) {
  Membership members = *voters(count);
  members.members.at(witness - 1).is_witness = true;
  return std::make_shared<const Membership>(std::move(members));
}

/// Member 1, which has voted for member 2 in term 2. By default 2 and 3 have data, and 4 is a
/// witness.
struct LoneReplica {
  using Kind = driver::HealthReport::Kind;

  explicit LoneReplica(MembershipPtr founders = voters_with_witness(4, 4))
      : members(std::move(founders)) {
    options.raft.id = options.self.id = NodeId{1};
    options.self.is_witness = members->is_witness(NodeId{1});
    options.max_repairs = 3;
    options.kind = StateMachineKind::on_disk;
    options.snapshots = {.snapshot_count = 1'000, .snapshot_bytes = 1'000'000};
    REQUIRE(driver::bootstrap(*log, {}, members));
  }

  /// Stores the entries from index 2 on, in term 2.
  LoneReplica& store(const std::vector<Proposal>& entries, std::uint64_t commit = 2) {
    PersistBatch batch;
    batch.hard_state = HardState{Term{2}, vote, Index{commit}};
    for (const Proposal& each : entries)
      batch.append.push_back({at(2, 2 + batch.append.size()), each.type, each.payload});
    REQUIRE(log->write({&batch, 1}));
    return *this;
  }
  Result<driver::Recovered> recover() {
    recovery.kind = options.kind;
    recovery.role = {NodeId{1}, options.self.is_witness};
    return driver::recover(*log, *snapshots, recovery);
  }
  /// Starts a driver, which succeeds the present one if there is any.
  void start() {
    const auto before = std::exchange(
        node, driver::Driver::create(options, recover().value(), ports, metrics).value());
    node->start();
    if (before) repairs().succeed(before->repairs());
    for (const NodeId peer : members->all()) {
      if (peer != NodeId{1}) node->on_peer({peer, PeerState::connected});
    }
    greetings = std::exchange(ports.sent, {}).size();
    settle();
  }

  /// Carries out the log's jobs, and applies entries.
  void settle() {
    const auto drain = [this](auto& jobs, const auto& run) {
      for (node->flush(); !jobs.empty(); jobs.pop_front(), node->flush())
        run(jobs.front());
    };
    drain(ports.writes, [&](auto& job) { node->persisted(job.id, log->write({&job, 1})); });
    drain(ports.fetches, [&](auto& job) {
      node->fetched(job.id, log->read({{}, job.first, job.last, job.max_bytes}));
    });
    drain(ports.compactions,
          [&](auto& job) { node->compacted(job.second, log->compact({}, job.first, job.second)); });
    drain(ports.applies, [&](auto& job) {
      suspensions += job.suspends ? 1 : 0;
      job.results.resize(job.commands.size());
      node->applied(job, {});
    });
  }
  void tick(std::uint32_t count = 1) {
    for (; count > 0; --count) {
      node->tick();
      settle();
    }
  }
  void hear(std::uint64_t from, Message message, Term term = driver::kRepairTerm) {
    node->receive({{}, NodeId{from}, NodeId{1}, term, std::move(message)});
    settle();
  }
  void offer(std::uint64_t from, EntryId last) { hear(from, SnapshotRequest{{last, members}}); }
  void disconnect(std::uint64_t peer) const {
    node->on_peer({NodeId{peer}, PeerState::disconnected});
  }

  /// Ticks, and returns the different requests for help since the last call.
  std::string asks(std::uint32_t ticks = 1) {
    tick(ticks);
    std::string all;
    for (const Envelope& sent : std::exchange(ports.sent, {})) {
      const auto* entries = std::get_if<AppendResponse>(&sent.message);
      const auto* state = std::get_if<HeartbeatResponse>(&sent.message);
      std::string text = to_string(sent.to) + " for ";
      if (entries != nullptr && entries->rejection) {
        text += to_string(entries->rejection->hint.index) + "-" + to_string(entries->index);
      } else if (state != nullptr && state->wants_state != Index{0}) {
        text += "state " + to_string(state->wants_state);
      } else {
        continue;
      }
      if (!all.ends_with(text)) all += (all.empty() ? "" : ", ") + text;
    }
    return all;
  }
  [[nodiscard]] auto reported(Kind kind) const { return std::ranges::count(ports.health, kind); }
  [[nodiscard]] driver::Repairs& repairs() const { return node->repairs(); }
  [[nodiscard]] NodeId origin() const { return node->publication().origin(); }

  MembershipPtr members;
  NodeId vote{2};
  driver::DriverOptions options;
  driver::RecoverOptions recovery{.group = {}, .state_machine_applied = {}, .may_repair = true};
  std::unique_ptr<LogStorage> log = storage::make_memory_log_storage();
  std::unique_ptr<SnapshotStore> snapshots = storage::make_memory_snapshot_store();
  FakePorts ports;
  SeenMetrics metrics;
  std::unique_ptr<driver::Driver> node;
  int suspensions = 0;        ///< of the state machine
  std::size_t greetings = 0;  ///< the messages that it has sent when its peers connected
};

}  // namespace raftkit::test
