// What the groups of a hub share: identities, turns, the log and the leaders.
#include <algorithm>

#include <catch2/catch.hpp>

#include "base/founders.hpp"
#include "driver/peers/era.hpp"
#include "driver/recovery.hpp"
#include "support/core_group.hpp"
#include "support/printing.hpp"
#include "unit/hub/hubs.hpp"

namespace raftkit::test::hub_test {

using hub::NoticeKind;
using Kind = hub::HostEvent::Kind;
using State = Hubs::State;
using Strings = std::vector<std::string>;
using Groups = std::vector<GroupId>;

/// Runs a job on host 3's log, and returns its outcome.
template <class Job>
error_code outcome_of(Hubs& hubs, const Job& job) {
  error_code code = Errc::timed_out;
  job(*hubs.host(3).hub, [&code](const Result<void>& outcome) {
    code = outcome ? error_code() : outcome.error().code();
  });
  hubs.settle();
  return code;
}

error_code erase(Hubs& hubs, std::uint64_t group) {
  return outcome_of(hubs, [&](hub::Hub& hub, auto done) { hub.erase_log(GroupId{group}, done); });
}

error_code create(Hubs& hubs, std::uint64_t group, std::uint64_t member) {
  const auto first = driver::first_batch(GroupId{group}, {driver::kBootstrap, voters(3)});
  return outcome_of(
      hubs, [&](hub::Hub& hub, auto done) { hub.create_log({NodeId{member}, first}, done); });
}

Envelope heartbeat(std::uint64_t group) {
  return {GroupId{group}, NodeId{1}, NodeId{3}, Term{7}, HeartbeatRequest{}};
}

// --- identity

TEST_CASE("A message never creates a group, and gets one absent per election timeout", "[hub]") {
  Hubs hubs({});

  for (int tick = 0; tick < 3 * kTimeoutTicks; ++tick) {
    hubs.host(3).hub->receive(heartbeat(9), StoreId{101});
    hubs.tick();
  }

  CHECK(hubs.host(3).hub->catalog().groups() == Groups{GroupId{1}});
  CHECK(hubs.sent(NoticeKind::absent) >= 3);
  CHECK(hubs.sent(NoticeKind::absent) <= 4);
  CHECK(hubs.messages.empty());
}

TEST_CASE("A message for another member of a running group is dropped", "[hub]") {
  Hubs hubs({});
  Envelope envelope = heartbeat(1);
  envelope.to_member = NodeId{33};

  hubs.host(3).hub->receive(std::move(envelope), StoreId{101});
  hubs.settle();

  CHECK(hubs.raft(3, 1).term == Term{2});
  CHECK(hubs.notices ==
        std::vector<hub::Notice>{{NoticeKind::absent, GroupId{1}, NodeId{33}, NodeId{1}}});
}

TEST_CASE("A message is dropped if its sender is known to run on another host", "[hub]") {
  Hubs hubs({});
  Envelope envelope = heartbeat(1);
  envelope.from_member = NodeId{2};

  hubs.host(3).hub->receive(std::move(envelope), StoreId{101});
  hubs.settle();

  CHECK(hubs.raft(3, 1).term == Term{2});
}

TEST_CASE("A replica does not take the absence of all others for its removal", "[hub]") {
  Hubs hubs({.groups = 2});
  hubs.end(1, 1);
  hubs.end(2, 1);

  hubs.propose(3, 1, "lost");
  hubs.tick(20 * kTimeoutTicks);

  CHECK_FALSE(hubs.at(3, 1).failure);
  hubs.start(2, 1);
  CHECK(hubs.succeeds(hubs.propose(3, 1, "a")));
}

TEST_CASE("A replica that was removed while it was away learns that from a refusal", "[hub]") {
  Hubs hubs({.groups = GENERATE(1U, 2U)});
  hubs.kill(3);
  REQUIRE(hubs.succeeds(hubs.change(1, MemberOperation::remove, {NodeId{3}})));
  REQUIRE(hubs.rest());

  hubs.restart(3);

  REQUIRE(hubs.within(5 * kTimeoutTicks, [&] { return hubs.at(3, 1).failure.has_value(); }));
  CHECK(*hubs.at(3, 1).failure == Errc::removed);
  CHECK(hubs.sent(NoticeKind::refused) > 0);
  CHECK(hubs.raft(1, 1).term == Term{2});
}

TEST_CASE("A host that has lost its data is refused under its old member ID", "[hub]") {
  Hubs hubs({});
  REQUIRE(hubs.succeeds(hubs.propose(1, 1, "a")));
  REQUIRE(hubs.rest());
  hubs.host(3).groups.clear();
  hubs.host(3).log = storage::make_memory_log_storage();
  hubs.host(3).store = StoreId{999};

  hubs.restart(3);
  hubs.start(3, 1);

  REQUIRE(hubs.within(5 * kTimeoutTicks, [&] { return hubs.at(3, 1).failure.has_value(); }));
  CHECK(*hubs.at(3, 1).failure == Errc::store_mismatch);
  CHECK(hubs.at(3, 1).applied.empty());
}

TEST_CASE("In a forced group, a replica asks a learner on another host for lost entries", "[hub]") {
  Hubs hubs({.hosts = 4, .tune_group = [](auto& options) { options.max_repairs = 1; }});
  const RaftStatus before = hubs.raft(3, 1);
  hubs.end(3, 1);
  const Member learner{.id = NodeId{44}, .host = NodeId{4}};
  REQUIRE(hubs.succeeds(hubs.change(1, MemberOperation::make_learner, learner)));
  hubs.join(4, 1, 44);
  REQUIRE(hubs.within(5 * kTimeoutTicks, [&] { return hubs.raft(4, 1).applied > before.last; }));
  hubs.kill(1);
  hubs.kill(2);
  PersistBatch batch;
  batch.group = GroupId{1};
  batch.hard_state = HardState{driver::next_era(before.term), {}, hubs.raft(4, 1).commit};
  REQUIRE(hubs.host(4).log->write({&batch, 1}));
  batch.hard_state->commit = before.last + 1;
  batch.append = {{{before.term, before.last + 1}, EntryType::lost, {}}};
  REQUIRE(hubs.host(3).log->write({&batch, 1}));
  hubs.messages.clear();

  hubs.restart(3);
  hubs.restart(4);
  hubs.tick(5 * kTimeoutTicks);

  CHECK(std::ranges::any_of(hubs.messages, [](const Envelope& sent) {
    return sent.to == NodeId{4} && std::holds_alternative<AppendResponse>(sent.message);
  }));
}

TEST_CASE("An erased replica never starts again, but a new member on its host does", "[hub]") {
  Hubs hubs({});
  hubs.end(3, 1);
  REQUIRE_FALSE(erase(hubs, 1));

  CHECK(erase(hubs, 1) == Errc::not_found);
  CHECK(create(hubs, 1, 3) == Errc::removed);
  hubs.restart(3);
  CHECK(create(hubs, 1, 3) == Errc::removed);
  CHECK_FALSE(create(hubs, 1, 33));
}

TEST_CASE("A hub without group 0 does not tell a single Node that it was removed", "[hub]") {
  const Hubs hubs({});

  CHECK(hubs.host(1).hub->admit({NodeId{7}, StoreId{7}}).error() == Errc::stopped);
  CHECK(hubs.host(1).hub->admit({NodeId{7}, StoreId{7}, {}, {}, true}));
}

// --- turns

TEST_CASE("A turn makes one send and one write for all groups", "[hub][turns]") {
  Hubs hubs({.groups = 10});
  FakeHost& host = hubs.host(1);
  host.sends = host.disk_wakes = host.log_writes = 0;

  for (std::uint64_t group = 1; group <= 10; ++group)
    hubs.propose(1, group, "a");
  CHECK_FALSE(host.hub->turn());

  CHECK(host.sends == 1);
  CHECK(host.disk_wakes == 1);
  CHECK(host.writes.size() == 10);
}

TEST_CASE("A turn takes 256 requests of one group, and later turns the rest in order",
          "[hub][turns]") {
  Hubs hubs({.groups = 2});
  const Index last = hubs.raft(1, 1).last;
  Strings commands;

  for (int number = 0; number < 600; ++number)
    hubs.propose(1, 1, commands.emplace_back(std::to_string(number)));
  hubs.propose(1, 2, "a");

  CHECK(hubs.host(1).hub->turn());
  CHECK(hubs.raft(1, 1).last.value == last.value + 256);
  CHECK(hubs.raft(1, 2).last.value == last.value + 1);
  hubs.propose(1, 1, commands.emplace_back("late"));
  hubs.tick();
  CHECK(hubs.at(3, 1).applied == commands);
}

TEST_CASE("Only 16,384 requests of a group wait for a turn", "[hub][turns]") {
  Hubs hubs({});
  std::vector<int> taken;

  for (int number = 0; number < 256 + 16'384 + 2; ++number)
    hubs.at(1, 1).replica->request([&taken, number] { taken.push_back(number); });

  CHECK(taken.size() == 256 + 2);
  hubs.settle();
  CHECK(taken.size() == 256 + 16'384 + 2);
  CHECK(std::is_sorted(taken.begin(), taken.end()));
}

TEST_CASE("A group that ends answers the requests that wait for a turn", "[hub][turns]") {
  Hubs hubs({});
  Hubs::Reply last;
  for (int number = 0; number < 300; ++number)
    last = hubs.propose(1, 1, "a");

  hubs.end(1, 1);

  CHECK(last->count == 1);
  CHECK(last->code == Errc::stopped);
}

TEST_CASE("A group that holds too much memory refuses proposals, and the others go on",
          "[hub][memory]") {
  Hubs hubs({.groups = 2, .tune_hub = [](auto& options) { options.max_held_bytes = 1 << 20; }});
  hubs.at(1, 1).is_blocked = true;
  const int burst = GENERATE(1, 100);
  Hubs::Reply last;

  for (int number = 1; number <= 100; ++number) {
    last = hubs.propose(1, 1, std::string(20'000, 'x'));
    if (number % burst == 0) hubs.settle();
  }

  CHECK(last->code == Errc::overloaded);
  CHECK(hubs.status(1).held_bytes <= 1 << 20);
  CHECK(hubs.succeeds(hubs.propose(1, 2, "a")));
  hubs.at(1, 1).is_blocked = false;
  CHECK(hubs.rest());
  CHECK(hubs.status(1).held_bytes == 0);
}

// --- the log

TEST_CASE("A batch that does not continue its log ends only that group", "[hub][log]") {
  Hubs hubs({.groups = 2});
  hubs.host(1).garbled = GroupId{1};

  hubs.propose(1, 1, "a");
  const auto other = hubs.propose(1, 2, "b");

  CHECK(hubs.succeeds(other));
  CHECK(hubs.at(1, 1).failure.value() == Errc::invariant_violated);
  CHECK_FALSE(hubs.host(1).hub->failure());
  CHECK(hubs.succeeds(hubs.propose(3, 1, "c")));
}

TEST_CASE("A failed write ends all groups of the host, also the sleeping ones", "[hub][log]") {
  Hubs hubs({.groups = 2});
  hubs.host(3).write_outcome = Errc::storage_failed;

  REQUIRE(hubs.succeeds(hubs.propose(1, 1, "a")));

  CHECK(hubs.at(3, 1).failure.value() == Errc::storage_failed);
  CHECK(hubs.at(3, 2).failure.value() == Errc::storage_failed);
  CHECK(hubs.host(3).failures.size() == 1);
  CHECK(create(hubs, 5, 3) == Errc::storage_failed);
  CHECK(erase(hubs, 1) == Errc::storage_failed);
}

TEST_CASE("On a full disk all groups refuse proposals until there is space again", "[hub][log]") {
  Hubs hubs({.groups = 2});
  hubs.host(3).write_outcome = Errc::out_of_space;
  REQUIRE(hubs.succeeds(hubs.propose(1, 1, "a")));

  const auto refused = hubs.propose(3, 2, "b");
  hubs.tick(3 * kTimeoutTicks);

  CHECK(refused->code == Errc::out_of_space);
  CHECK(create(hubs, 5, 3) == Errc::out_of_space);
  CHECK(hubs.host(3).count(Kind::log_full) == 1);
  hubs.host(3).write_outcome = {};
  CHECK(hubs.within(2 * kTimeoutTicks, [&] { return !hubs.status(3).log_full; }));
  CHECK(hubs.succeeds(hubs.propose(3, 2, "c")));
}

TEST_CASE("A host with a full disk hands over the groups that wrote nothing, too", "[hub][log]") {
  Hubs hubs({.groups = 5});
  REQUIRE(hubs.status(1).leaders == 5);
  hubs.host(1).write_outcome = Errc::out_of_space;

  hubs.propose(1, 1, "a");

  CHECK(hubs.within(2 * kTimeoutTicks, [&] { return hubs.status(1).leaders == 0; }));
  CHECK(hubs.succeeds(hubs.propose(2, 5, "b")));
}

TEST_CASE("A host with a full disk asks another host when a transfer fails", "[hub][log]") {
  const NodeId deaf{GENERATE(as<std::uint64_t>(), 2, 3)};
  Hubs hubs({.groups = 2});
  hubs.loses_message = [&](const Envelope& lost) {
    return lost.to == deaf && std::holds_alternative<TimeoutNow>(lost.message);
  };
  hubs.host(1).write_outcome = Errc::out_of_space;

  hubs.propose(1, 1, "a");

  CHECK(hubs.within(6 * kTimeoutTicks, [&] { return hubs.status(1).leaders == 0; }));
}

TEST_CASE("A host with a full disk stays the leader if the others could not elect one",
          "[hub][log]") {
  Hubs hubs({.groups = 2});
  hubs.host(1).write_outcome = hubs.host(2).write_outcome = Errc::out_of_space;

  hubs.propose(1, 1, "a");
  hubs.tick(5 * kTimeoutTicks);

  CHECK(hubs.status(1).leaders == 2);
}

TEST_CASE("On a full disk only the groups in the oldest part take a snapshot", "[hub][log]") {
  Hubs hubs({.groups = 3});
  hubs.host(3).oldest = {{GroupId{2}, 100}};
  hubs.host(3).write_outcome = Errc::out_of_space;

  hubs.propose(1, 1, "a");
  hubs.tick(2 * kTimeoutTicks);

  CHECK(hubs.at(3, 1).saves == 0);
  CHECK(hubs.at(3, 2).saves == 1);
  CHECK(hubs.at(3, 3).saves == 0);
  CHECK(hubs.host(3).moved.empty());
}

TEST_CASE("The held writes of a group that has stopped never reach the log", "[hub][log]") {
  Hubs hubs({.groups = 2});
  FakeHost& host = hubs.host(3);
  const Index last = hubs.raft(3, 1).last;
  host.write_outcome = Errc::out_of_space;
  hubs.propose(1, 1, "a");
  hubs.propose(1, 2, "b");
  hubs.settle();

  hubs.end(3, 1);
  host.write_outcome = {};
  hubs.tick(8 * kTimeoutTicks);

  CHECK(host.log->load(GroupId{1}).value()->last == last);
  CHECK(hubs.at(3, 2).applied == Strings{"b"});
  CHECK(host.count(Kind::disk_hung) == 0);
}

TEST_CASE("Above its limit a host moves small groups and has large ones take a snapshot",
          "[hub][log]") {
  Hubs hubs({.groups = 3, .tune_hub = [](auto& options) { options.max_log_bytes = 1 << 30; }});
  FakeHost& host = hubs.host(3);
  host.oldest = {{GroupId{1}, 100}, {GroupId{2}, 2 << 20}};
  host.log_bytes = (1 << 30) + 1;

  hubs.propose(1, 3, "a");
  hubs.tick(2);

  CHECK(host.moved == Groups{GroupId{1}});
  CHECK(hubs.at(3, 1).saves == 0);
  CHECK(host.log->load(GroupId{2}).value()->base.index == hubs.raft(3, 2).last);
  CHECK(hubs.at(1, 2).saves == 0);
  CHECK(hubs.state(1, 2) == State::asleep);
}

TEST_CASE("A host names a large group that is not started and keeps its log", "[hub][log]") {
  Hubs hubs({.groups = 2, .tune_hub = [](auto& options) { options.max_log_bytes = 1 << 30; }});
  FakeHost& host = hubs.host(3);
  host.oldest = {{GroupId{2}, 2 << 20}};
  host.log_bytes = (1 << 30) + 1;

  hubs.end(3, 2);
  hubs.tick(5 * kTimeoutTicks);

  CHECK(hubs.status(3).holding_log == Groups{GroupId{2}});
  CHECK(host.count(Kind::log_held) == 1);
  host.log_bytes = 0;
  CHECK_FALSE(erase(hubs, 2));
  CHECK(hubs.status(3).holding_log.empty());
}

TEST_CASE("A host whose disk hangs for five election timeouts hands its leaderships over",
          "[hub][log]") {
  Hubs hubs({.groups = 5});
  hubs.host(1).is_disk_hung = true;

  hubs.propose(1, 1, "a");
  hubs.tick(5 * kTimeoutTicks - 2);

  CHECK(hubs.status(1).leaders >= 4);
  CHECK(hubs.within(kTimeoutTicks, [&] { return hubs.status(1).leaders == 0; }));
  CHECK(hubs.status(2).leaders + hubs.status(3).leaders == 5);
  CHECK(hubs.host(1).count(Kind::disk_hung) == 1);
}

// --- snapshots

TEST_CASE("A snapshot is captured only with a slot, which a hung state machine loses",
          "[hub][snapshots]") {
  Hubs hubs({.hosts = 4, .groups = 2});
  const Member learner{.id = NodeId{44}, .host = NodeId{4}};
  REQUIRE(hubs.succeeds(hubs.change(1, MemberOperation::make_learner, learner)));
  hubs.at(1, 1).replica->input().retention().drop_before();  // for a snapshot that has the learner
                                                             // as a member
  hubs.settle();
  hubs.at(1, 1).is_blocked = true;
  hubs.join(4, 1, 44);
  REQUIRE(hubs.within(kTimeoutTicks, [&] { return hubs.at(1, 1).captures == 1; }));

  REQUIRE(hubs.succeeds(hubs.change(2, MemberOperation::make_learner, learner)));
  hubs.join(4, 2, 44);
  hubs.tick(kTimeoutTicks);

  CHECK(hubs.at(1, 2).captures == 0);
  CHECK(hubs.within(2 * kTimeoutTicks, [&] { return hubs.raft(4, 2).commit > Index{1}; }));
  CHECK(hubs.at(1, 2).captures == 1);
}

TEST_CASE("A snapshot is captured only when its receiver has a place for it", "[hub][snapshots]") {
  Hubs hubs({.hosts = 4, .groups = 2, .tune_hub = [](hub::HubOptions& options) {
               options.max_snapshots = 1;
               options.rank = [](GroupId group, NodeId host) {
                 return group.value == host.value ? 1U : 0U;
               };
             }});
  for (const std::uint64_t group : {1U, 2U}) {
    REQUIRE(hubs.leads(group, group));
    REQUIRE(hubs.succeeds(
        hubs.change(group, MemberOperation::make_learner, {.id = NodeId{44}, .host = NodeId{4}})));
    hubs.at(group, group).replica->input().retention().drop_before();
    hubs.settle();
  }
  hubs.at(1, 1).is_blocked = true;
  hubs.join(4, 1, 44);
  REQUIRE(hubs.within(kTimeoutTicks, [&] { return hubs.at(1, 1).captures == 1; }));

  hubs.join(4, 2, 44);
  hubs.tick(kTimeoutTicks);

  CHECK(hubs.at(2, 2).captures == 0);
  hubs.at(1, 1).is_blocked = GENERATE(false, true);  // A capture that hangs loses its place.
  CHECK(hubs.within(10 * kTimeoutTicks, [&] { return hubs.raft(4, 2).commit > Index{1}; }));
  CHECK(hubs.at(2, 2).captures == 1);
}

TEST_CASE("Freeing a segment cuts only its entries, and one snapshot serves several",
          "[hub][log]") {
  Hubs hubs(
      {.tune_hub = [](hub::HubOptions& options) { options.max_log_bytes = 1 << 30; },
       .tune_group =
           [](driver::DriverOptions& options) { options.snapshots.retained_entries = 1'000; }});
  for (int count = 0; count < 30; ++count)
    REQUIRE(hubs.succeeds(hubs.propose(1, 1, "a")));
  hubs.host(1).log_bytes = (1 << 30) + 1;

  for (const Index keep_from : {Index{10}, Index{20}}) {
    hubs.host(1).oldest = {{GroupId{1}, hubs.host(1).log_bytes, keep_from}};
    REQUIRE(hubs.succeeds(hubs.propose(1, 1, "b")));
    hubs.tick(2);
    CHECK(hubs.raft(1, 1).first == keep_from);
  }
  CHECK(hubs.at(1, 1).saves == 1);
}

// --- founding

TEST_CASE("A new founder campaigns early only when each running host has welcomed it",
          "[hub][founding]") {
  Hubs hubs({.groups = 0, .founders = base::with_founders(*voters(3))});
  hubs.start(1, 1);
  hubs.start(2, 1);

  hubs.tick(kTimeoutTicks / 2);
  CHECK(hubs.raft(1, 1).term == Term{1});

  hubs.start(3, 1);
  CHECK(hubs.within(3, [&] { return hubs.leads(1, 1); }));
}

// --- balancing

void balance(hub::HubOptions& options) {
  options.balance_leaders = true;
  options.max_waking = 32;
}

TEST_CASE("Leaders return, a few per tick, to a host that has been heard for 30 timeouts",
          "[hub][leaders]") {
  Hubs hubs({.groups = 20, .tune_hub = balance});
  hubs.kill(1);
  REQUIRE(hubs.rest());

  hubs.restart(1);
  hubs.tick(29 * kTimeoutTicks);

  CHECK(hubs.status(1).leaders == 0);
  CHECK(hubs.within(3 * kTimeoutTicks, [&] { return hubs.status(1).leaders > 0; }));
  CHECK(hubs.status(1).leaders <= 2);
  CHECK(hubs.within(3 * kTimeoutTicks, [&] { return hubs.status(1).leaders == 20; }));
  CHECK(hubs.raft(1, 20).term == Term{4});
}

TEST_CASE("A voter that has not applied what is committed does not take over", "[hub][leaders]") {
  Hubs hubs({.tune_hub = balance});
  hubs.kill(1);
  REQUIRE(hubs.rest());
  hubs.restart(1);
  REQUIRE(hubs.rest());

  hubs.at(1, 1).is_blocked = true;
  hubs.propose(2, 1, "a");
  hubs.tick(40 * kTimeoutTicks);

  CHECK(hubs.leads(2, 1));
  hubs.at(1, 1).is_blocked = false;
  CHECK(hubs.within(3 * kTimeoutTicks, [&] { return hubs.leads(1, 1); }));
}

TEST_CASE("A host that is stopping claims no leadership", "[hub][leaders]") {
  Hubs hubs({.tune_hub = balance});
  hubs.kill(1);
  REQUIRE(hubs.rest());
  hubs.restart(1);

  hubs.host(1).hub->begin_stop();
  hubs.tick(40 * kTimeoutTicks);

  CHECK(hubs.leads(2, 1));
}

TEST_CASE("Without balancing, leaders stay where they are", "[hub][leaders]") {
  Hubs hubs({});
  hubs.kill(1);
  REQUIRE(hubs.rest());

  hubs.restart(1);
  hubs.tick(40 * kTimeoutTicks);

  CHECK(hubs.leads(2, 1));
  CHECK(hubs.sent(NoticeKind::claim) == 0);
}

}  // namespace raftkit::test::hub_test
