// What members tell each other about their options, histories and health, and what follows from it.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <catch2/catch.hpp>

#include "support/core_group.hpp"
#include "support/driver_group.hpp"
#include "support/printing.hpp"

namespace raftkit::test::reports_test {

using driver::Condition;
using driver::DriverOptions;
using Kind = driver::HealthReport::Kind;
using Port = DriverGroup::Port;

constexpr int kElectionTimeout = 10;
constexpr int kStallTimeout = 20;

/// Member 1 leads members 2 and 3. Node 4 waits to be added.
struct Group : DriverGroup {
  explicit Group(std::function<void(DriverOptions&)> tune = [](DriverOptions&) {})
      : DriverGroup({.tune = std::move(tune), .joining = {4}}) {
    elect(1);
    tick_all(3);
  }

  /// Returns what `id` sends after `action`, and delivers none of it.
  std::deque<Envelope> intercept(std::uint64_t id, const std::function<void()>& action) {
    hold(id, Port::network);
    action();
    settle();
    resume(id, Port::network);
    return std::exchange(ports(id).sent, {});
  }
  bool has_logged(std::uint64_t id, Kind kind) {
    return std::ranges::count(ports(id).health, kind) > 0;
  }
  driver::MemberHealth seen_by_leader(std::uint64_t id) {
    return node(1).reports().health_of(NodeId{id});
  }
  void cut(std::uint64_t one, std::uint64_t other) {
    node(one).on_peer({NodeId{other}, PeerState::disconnected});
    node(other).on_peer({NodeId{one}, PeerState::disconnected});
    is_lost = [=](const Envelope& each) {
      return std::minmax(each.from.value, each.to.value) == std::minmax(one, other);
    };
  }
};

bool is_for(const DriverOptions& options, std::uint64_t id) {
  return options.raft.id == NodeId{id};
}

// --- reports

TEST_CASE("Members whose transport drops reports say so, and send few", "[driver][reports]") {
  DriverGroup group({.voters = 2});
  int reports = 0;
  group.is_lost = [&](Envelope& each) {
    if (!std::exchange(each.report, {}).empty()) ++reports;
    return false;
  };
  group.elect(1);
  group.tick_all(2 * kElectionTimeout);

  reports = 0;
  for (int tick = 0; tick < kElectionTimeout; ++tick) {
    group.propose(1, "x");
    group.tick_all();
  }
  CHECK(reports == 2);
  CHECK(group.ports(1).health == std::vector{Kind::peer_unchecked});
  CHECK(group.ports(2).health == std::vector{Kind::peer_unchecked});

  group.is_lost = [](const Envelope&) { return false; };
  group.tick_all(kElectionTimeout + 1);
  CHECK(group.node(1).reports().find(NodeId{2}) != nullptr);
  CHECK(group.node(2).reports().find(NodeId{1}) != nullptr);
}

TEST_CASE("A peer that is down is not taken for one without reports", "[driver][reports]") {
  DriverGroup group({});
  group.hold(3, Port::network);
  group.elect(1);

  group.tick(1, 3 * kElectionTimeout);

  CHECK(group.ports(1).health.empty());
}

TEST_CASE("A report is decoded as it was encoded, and its text stays text", "[driver][reports]") {
  driver::MemberReport report;
  report.stamp = 9;
  report.history = core::History{Bytes::copy_of("marks"), Index{0}, Index{5}};
  report.health = {Index{4}, Condition::failed, Errc::io_error};
  report.failure = "disk\nlost";

  const auto decoded = driver::decode_report(encode(report)).value();

  CHECK(decoded.failure == "disk?lost");
  report.failure = decoded.failure;
  CHECK(encode(decoded) == encode(report));
  CHECK(decoded.history.value().settled == Index{5});
  CHECK(decoded.health.error == Errc::io_error);
  CHECK(driver::decode_report(Bytes::copy_of("\x08")).error() == Errc::malformed);
}

TEST_CASE("Appends carry no report once the followers have confirmed one", "[driver][reports]") {
  Group group;
  const auto has_report = [](const Envelope& each) { return !each.report.empty(); };

  const auto steady = group.intercept(1, [&] { group.propose(1, "a"); });
  group.node(1).on_peer({NodeId{2}, PeerState::connected});
  const auto reconnected = group.intercept(1, [&] { group.propose(1, "b"); });

  REQUIRE(steady.size() == 2);
  CHECK(std::ranges::none_of(steady, has_report));
  CHECK(std::ranges::count_if(reconnected, has_report) == 1);
}

// --- settings

TEST_CASE("A lease lasts as long as the voter that promises least allows", "[driver][reports]") {
  const std::uint64_t promised = GENERATE(0U, 200U, 700U);
  Group group([promised](DriverOptions& options) {
    options.lease_nanoseconds = is_for(options, 3) ? promised : 700;
    if (options.lease_nanoseconds > 0) options.raft.lease_reads = LeaseReads::by_clock;
  });
  const std::uint64_t elapsed = GENERATE(0U, 199U, 200U, 699U);
  group.ports(1).clock += elapsed;

  group.hold(1, Port::network);
  const auto read = group.read(1);
  group.settle();

  CHECK((read->count == 1) == (elapsed < promised));
}

TEST_CASE("No member takes a command that another one cannot receive", "[driver][reports]") {
  constexpr std::size_t limit = 1'000;
  Group group([](DriverOptions& options) {
    options.self.settings.max_payload_bytes = is_for(options, 3) ? limit : 10 * limit;
  });
  const std::uint64_t asked = GENERATE(1U, 2U);

  const auto large = group.propose(asked, std::string(limit + 1, 'x'));
  const auto largest = group.propose(asked, std::string(limit, 'x'));
  group.tick_all();

  CHECK(large->code == Errc::command_too_large);
  CHECK((largest->count == 1 && !largest->code));
  CHECK(group.applied(3).size() == 1);
}

TEST_CASE("A leader splits an append for a follower with a lower limit", "[driver][reports]") {
  Group group([](DriverOptions& options) {
    options.self.settings.max_payload_bytes = is_for(options, 3) ? 1'000 : 10'000;
  });

  const std::uint64_t behind = GENERATE(2U, 3U);
  group.hold(behind, Port::network);
  for (int count = 0; count < 3; ++count)
    group.propose(1, std::string(600, 'x'));
  group.settle();
  std::size_t most_entries = 0;
  group.is_lost = [&](const Envelope& each) {
    const auto* append = std::get_if<AppendRequest>(&each.message);
    if (append != nullptr) most_entries = std::max(most_entries, append->entries.size());
    return false;
  };

  group.resume(behind, Port::network);
  group.tick_all(3);

  CHECK(group.applied(behind).size() == 3);
  CHECK(most_entries == (behind == 3 ? 1 : 3));
}

TEST_CASE("A member gets a snapshot in place of an entry that it cannot receive",
          "[driver][reports]") {
  Group group([](DriverOptions& options) {
    options.self.settings.max_payload_bytes = is_for(options, 4) ? 1'000 : 10'000;
  });
  group.propose(1, std::string(5'000, 'x'));
  group.tick_all();

  group.change(1, MemberOperation::make_learner, 4);
  group.tick_all(3 * kElectionTimeout);

  CHECK(group.has_logged(1, Kind::entry_too_large));
  CHECK_THAT(group.applied(4).at(0), Catch::StartsWith("snapshot"));
}

TEST_CASE("A member learns at once that its snapshot is no longer on its way",
          "[driver][reports]") {
  Group group([](DriverOptions& options) {
    options.self.settings.max_payload_bytes = is_for(options, 4) ? 1'000 : 10'000;
  });
  const auto awaits = [&] { return group.node(4).reports().health_of(NodeId{4}).awaits_snapshot; };
  group.propose(1, std::string(5'000, 'x'));
  group.tick_all();
  group.hold(1, Port::snapshots);
  group.change(1, MemberOperation::make_learner, 4);
  group.tick_all(3 * kElectionTimeout + GENERATE(0, kElectionTimeout / 2));
  REQUIRE(awaits());

  group.node(1).snapshot_sent(NodeId{4}, Errc::io_error);
  group.tick_all(2);

  CHECK_FALSE(awaits());
}

TEST_CASE("That snapshot does not wait for the pause between those of a full disk",
          "[driver][reports]") {
  DriverGroup group({.tune = [](DriverOptions& options) {
    options.self.settings.max_payload_bytes = is_for(options, 3) ? 1'000 : 10'000;
  }});
  group.hold(3, Port::network);
  group.is_lost = [](const Envelope& each) { return each.to == NodeId{3}; };
  group.elect(1);
  group.tick_all(3);
  group.node(1).on_peer({NodeId{3}, PeerState::disconnected});
  group.hold(1, Port::compaction);
  group.node(1).retention().shrink_log();
  group.tick_all();
  group.propose(1, std::string(5'000, 'x'));
  group.tick_all();

  group.is_lost = [](const Envelope&) { return false; };
  group.resume(3, Port::network);
  group.node(1).on_peer({NodeId{3}, PeerState::connected});
  group.tick_all(kElectionTimeout);
  group.resume(1, Port::compaction);
  group.tick_all(6 * kElectionTimeout);

  CHECK(std::ranges::count(group.ports(1).health, Kind::entry_too_large) == 1);
  CHECK(group.node(3).applied_index() == group.node(1).applied_index());
}

TEST_CASE("A follower waits for a leader whose heartbeats are rarer than its own timeout",
          "[driver][reports]") {
  Group group(
      [](DriverOptions& options) { options.tick_milliseconds = is_for(options, 2) ? 5 : 100; });
  const auto is_following = [&] { return group.node(2).soft_state().leader.has_value(); };

  group.tick(2, 60);
  CHECK((is_following() && group.has_logged(2, Kind::rare_heartbeats)));
  group.tick(2, 100);
  CHECK_FALSE(is_following());
}

// --- histories

TEST_CASE("A member with another history than its leader's keeps it, and stops",
          "[driver][reports]") {
  // The same terms and indexes, as after all machines were restored from images.
  Group original;
  Group restored([](DriverOptions& options) { options.incarnation += 100; });
  original.propose(1, "one");
  restored.propose(1, "another");
  original.tick_all();
  restored.tick_all();

  restored.node(1).on_peer({NodeId{3}, PeerState::connected});
  for (Envelope& each : restored.intercept(1, [&] { restored.propose(1, "next"); })) {
    if (each.to == NodeId{3}) original.node(3).receive(std::move(each));
  }
  original.settle();

  CHECK(original.applied(3) == std::vector<std::string>{"one"});
  CHECK_THAT(original.ports(3).failures.at(0).message(), Catch::Contains("only copy"));
}

TEST_CASE("A leader ignores a member that has acknowledged more than it holds",
          "[driver][reports]") {
  Group group;
  group.node(1).receive(
      {{}, NodeId{3}, NodeId{1}, group.node(1).term(), AppendResponse{Index{99}, {}}});
  group.hold(2, Port::network);

  const auto written = group.propose(1, "a");
  group.tick_all(2);

  CHECK(written->count == 0);
  CHECK(group.has_logged(1, Kind::peer_differs));
  CHECK_THAT(group.ports(3).failures.at(0).message(), Catch::Contains("only copy"));
}

TEST_CASE("A member that was ignored is heard again after a rollback to a release without reports",
          "[driver][reports]") {
  Group group;
  group.node(1).reports().on_proof_of_loss(NodeId{3}, "it has another history");
  group.hold(3, Port::network);
  const Envelope plain{{}, NodeId{3}, NodeId{1}, group.node(1).term(), HeartbeatResponse{}};
  REQUIRE_FALSE(group.node(1).reports().admit(plain));

  group.node(1).on_peer({NodeId{3}, PeerState::connected});
  group.tick(1, kElectionTimeout);

  CHECK(group.node(1).reports().admit(plain));
}

// --- health

TEST_CASE("A leader learns what a follower has applied, and why it has failed",
          "[driver][reports]") {
  Group group;
  group.propose(1, "a");
  group.tick_all(3);
  CHECK(group.seen_by_leader(3).applied == group.node(1).applied_index());

  group.node(3).fail({Errc::state_machine_failed, "no database"});
  group.settle();

  CHECK(group.seen_by_leader(3).error == Errc::state_machine_failed);
  CHECK(group.has_logged(1, Kind::peer_failed));
  const auto transfer = group.transfer(1, NodeId{3});
  CHECK(transfer->code == Errc::transfer_aborted);
}

TEST_CASE("A learner that stores entries but does not apply them is not promoted",
          "[driver][reports]") {
  const std::uint64_t asked = GENERATE(0U, 1U, 2U);  // 0: the leader promotes by itself
  Group group([asked](DriverOptions& options) { options.promote_learners = asked == 0; });
  group.hold(4, Port::state_machine);
  group.change(1, MemberOperation::make_learner, 4);
  group.tick_all(2);

  if (asked != 0) group.promote(asked, 4);
  group.tick_all(3 * kElectionTimeout);
  CHECK(group.node(1).membership()->is_learner(NodeId{4}));

  group.resume(4, Port::state_machine);
  group.tick_all(3 * kElectionTimeout);
  CHECK(group.node(1).membership()->is_voter(NodeId{4}));
}

TEST_CASE("A promotion ends with the learner's failure, although the learner restarts at once",
          "[driver][reports]") {
  Group group([](DriverOptions& options) { options.promote_learners = false; });
  group.hold(4, Port::state_machine);
  group.change(1, MemberOperation::make_learner, 4);
  group.tick_all(2);
  const auto promotion = group.promote(1, 4);
  group.tick_all(2);
  REQUIRE(promotion->count == 0);

  group.node(1).reports().on_failed(NodeId{4}, Errc::io_error);

  CHECK(promotion->code == Errc::io_error);
}

TEST_CASE("The last sound copy is not removed", "[driver][reports]") {
  Group group([](DriverOptions& options) { options.max_repairs = 1; });
  const bool is_last = GENERATE(false, true);
  group.node(2).repairs().report_damage({Errc::damaged, "a checksum is wrong"});
  if (is_last) group.node(3).repairs().report_damage({Errc::damaged, "a checksum is wrong"});
  group.tick_all(2);

  const auto removal = group.change(1, MemberOperation::remove, 1);
  group.tick_all(2);

  CHECK(removal->code == (is_last ? make_error_code(Errc::not_caught_up) : error_code()));
}

TEST_CASE("The others replace a leader that is blocked and cannot reach a successor",
          "[driver][reports]") {
  Group group;
  const bool was_full = GENERATE(false, true);
  if (was_full) group.node(3).log_is_full(Errc::out_of_space);
  group.tick_all(2);
  if (was_full) {  // Both ends take the link for connected.
    group.is_lost = [](const Envelope& each) { return each.from.value + each.to.value == 4; };
  } else {
    group.cut(1, 3);
  }
  group.node(3).log_has_room();
  group.hold(1, Port::disk);
  group.propose(1, "a");

  bool has_said_so = false;
  for (int tick = 0; tick < kStallTimeout + 8 * kElectionTimeout; ++tick) {
    group.tick_all();
    has_said_so = has_said_so || group.node(2).reports().knows_blocked_leader();
  }

  CHECK(has_said_so);
  CHECK((group.node(2).leads() || group.node(3).leads()));
}

TEST_CASE("A damaged member says that it cannot write, until that report is old",
          "[driver][reports]") {
  Group group([](DriverOptions& options) { options.max_repairs = 1; });
  const auto seen = [&] { return group.seen_by_leader(3); };
  group.hold(3, Port::state_machine);
  group.node(3).log_is_full(Errc::out_of_space);
  group.node(3).repairs().report_damage(Errc::damaged);
  group.tick_all(2);
  CHECK(seen().cannot_write());

  group.is_lost = [](const Envelope& each) { return each.from == NodeId{3}; };
  group.tick_all(4 * kElectionTimeout);

  CHECK_FALSE(seen().cannot_write());
  CHECK_FALSE(seen().has_state());
}

// --- distance

TEST_CASE("A distant leader that stops stays to refuse the proposals on their way",
          "[driver][reports]") {
  Group group;
  group.node(1).on_peer({NodeId{2}, PeerState::connected});
  const auto heartbeats = group.intercept(1, [&] { group.tick(1); });
  group.ports(1).clock += 150'500'000;
  for (const Envelope& each : heartbeats)
    group.node(each.to.value).receive(each);
  group.settle();
  group.tick_all();
  REQUIRE(group.node(1).reports().round_trip_milliseconds() == 150);

  bool has_stopped = false;
  group.node(1).begin_stop([&] { has_stopped = true; });
  group.settle();
  group.tick_all(3);
  CHECK((!group.node(1).leads() && !has_stopped));
  group.tick_all(3);
  CHECK(has_stopped);
}

}  // namespace raftkit::test::reports_test
