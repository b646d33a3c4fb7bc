// When groups fall asleep, and what wakes them.
#include <algorithm>

#include <catch2/catch.hpp>

#include "support/printing.hpp"
#include "unit/hub/hubs.hpp"

namespace raftkit::test::sleep_test {

using hub::Notice;
using hub::NoticeKind;
using State = Hubs::State;
using Strings = std::vector<std::string>;

void use_leases(driver::DriverOptions& options) {
  options.raft.lease_reads = LeaseReads::by_clock;
  options.lease_nanoseconds = 700'000'000;
}

/// Returns the sum of the terms of groups 1 to `groups`, which rises by one with each election.
std::uint64_t terms(const Hubs& hubs, std::uint64_t host, std::uint64_t groups) {
  std::uint64_t sum = 0;
  for (std::uint64_t group = 1; group <= groups; ++group)
    sum += hubs.raft(host, group).term.value;
  return sum;
}

auto first_of_kind(NoticeKind kind) {
  return [kind, is_first = true](const Notice& notice) mutable {
    return notice.kind == kind && std::exchange(is_first, false);
  };
}

TEST_CASE("The founder with the highest rank wins the only election of a new group", "[hub]") {
  const Hubs hubs({.groups = 20});

  CHECK(hubs.status(1).leaders == 20);
  CHECK(terms(hubs, 1, 20) == 20UL * 2);
  CHECK(hubs.status(3).groups == 20);
  CHECK(hubs.status(3).leaderless == 0);
}

TEST_CASE("Sleeping groups send nothing, write nothing and keep their term", "[hub][sleep]") {
  Hubs hubs({.groups = 5});
  const std::size_t writes = hubs.host(1).log_writes;

  hubs.tick(20 * kTimeoutTicks);

  CHECK(hubs.messages.empty());
  CHECK(hubs.notices.empty());
  CHECK(hubs.host(1).log_writes == writes);
  CHECK(terms(hubs, 2, 5) == 5UL * 2);
}

TEST_CASE("A request wakes its group at once, and no other group", "[hub][sleep]") {
  Hubs hubs({.groups = 2});
  const std::uint64_t caller = GENERATE(1U, 3U);

  const auto reply = hubs.propose(caller, 1, "a");
  hubs.settle();

  CHECK(hubs.at(1, 1).applied == Strings{"a"});
  CHECK(hubs.state(2, 1) == State::awake);
  CHECK(hubs.state(1, 2) == State::asleep);
  CHECK(hubs.succeeds(reply));
  CHECK(hubs.rest());
  CHECK(hubs.at(2, 1).applied == Strings{"a"});
}

TEST_CASE("A follower that wakes gets no missed ticks while its leader's host is heard",
          "[hub][sleep]") {
  Hubs hubs({});
  hubs.freeze(1);
  hubs.tick(2);
  const std::uint64_t before = hubs.at(2, 1).replica->driver().now();

  hubs.read(2, 1);
  hubs.settle();

  CHECK(hubs.state(2, 1) == Hubs::State::awake);
  CHECK(hubs.at(2, 1).replica->driver().now() == before);
}

TEST_CASE("A group sleeps after the removal of a damaged member that has waited for a state",
          "[hub][sleep]") {
  Hubs hubs({.hosts = 4, .tune_group = [](driver::DriverOptions& options) {
               options.kind = StateMachineKind::on_disk;
             }});
  const Member damaged{.id = NodeId{44}, .host = NodeId{4}};
  REQUIRE(hubs.succeeds(hubs.change(1, MemberOperation::make_learner, damaged)));
  hubs.join(4, 1, 44);
  REQUIRE(hubs.rest());
  hubs.freeze(4);
  hubs.at(2, 1).replica->input().receive(
      {GroupId{1}, damaged.id, NodeId{2}, driver::kRepairTerm, HeartbeatResponse{0, Index{2}}});
  REQUIRE_FALSE(hubs.at(2, 1).replica->driver().is_idle());

  REQUIRE(hubs.succeeds(hubs.change(1, MemberOperation::remove, damaged)));
  hubs.kill(4);

  CHECK(hubs.within(20 * kTimeoutTicks, [&] { return hubs.state(2, 1) == Hubs::State::asleep; }));
}

TEST_CASE("A leader stays awake until it has been quiet for a whole tick", "[hub][sleep]") {
  Hubs hubs({});

  for (int round = 0; round < 5; ++round) {
    hubs.read(1, 1);
    hubs.tick();
  }

  CHECK(hubs.sent(NoticeKind::sleep) == 0);
  CHECK(hubs.within(2, [&] { return hubs.state(3, 1) == State::asleep; }));
}

TEST_CASE("A leader stays awake while a follower that is heard lacks an entry", "[hub][sleep]") {
  Hubs hubs({});
  hubs.host(3).is_disk_hung = true;

  REQUIRE(hubs.succeeds(hubs.propose(1, 1, "a")));
  hubs.tick(kTimeoutTicks);

  CHECK(hubs.sent(NoticeKind::sleep) == 0);
  hubs.host(3).is_disk_hung = false;
  CHECK(hubs.rest());
}

TEST_CASE("A leader stays awake until it has applied everything", "[hub][sleep]") {
  Hubs hubs({});
  hubs.at(1, 1).is_blocked = true;

  hubs.propose(2, 1, "a");
  hubs.tick(kTimeoutTicks);

  CHECK(hubs.at(2, 1).applied == Strings{"a"});
  CHECK(hubs.sent(NoticeKind::sleep) == 0);
}

TEST_CASE("A follower that is not settled refuses to sleep, and does not campaign",
          "[hub][sleep]") {
  Hubs hubs({});
  hubs.at(3, 1).is_blocked = true;

  REQUIRE(hubs.succeeds(hubs.propose(1, 1, "a")));
  hubs.tick(5 * kTimeoutTicks);

  CHECK(hubs.state(3, 1) == State::awake);
  CHECK(std::ranges::none_of(hubs.messages, [](const Envelope& envelope) {
    return std::holds_alternative<VoteRequest>(envelope.message);
  }));
  hubs.at(3, 1).is_blocked = false;
  CHECK(hubs.rest());
}

TEST_CASE("A follower that misses the notice to sleep does not campaign", "[hub][sleep]") {
  Hubs hubs({});
  hubs.loses = first_of_kind(NoticeKind::sleep);

  REQUIRE(hubs.succeeds(hubs.propose(1, 1, "a")));

  CHECK(hubs.rest());
  CHECK(std::ranges::none_of(hubs.messages, [](const Envelope& envelope) {
    return std::holds_alternative<VoteRequest>(envelope.message);
  }));
}

TEST_CASE("A group stays awake during a joint phase", "[hub][sleep]") {
  Hubs hubs({});
  MembershipChange change{Transition::joint_explicit};
  change.steps.push_back({MemberOperation::make_learner, {NodeId{3}}});
  hub::Replica& leader = *hubs.at(1, 1).replica;

  leader.request(
      [&] { leader.input().membership_requests().propose(change, [](error_code, auto&&) {}); });
  hubs.tick(3 * kTimeoutTicks);

  CHECK(hubs.raft(1, 1).membership->is_joint());
  CHECK(hubs.sent(NoticeKind::sleep) == 0);
}

TEST_CASE("A group stays awake until its learner has started and caught up", "[hub][sleep]") {
  Hubs hubs({.hosts = 4});
  const Member learner{.id = NodeId{44}, .host = NodeId{4}};
  REQUIRE(hubs.succeeds(hubs.change(1, MemberOperation::make_learner, learner)));

  hubs.tick(3 * kTimeoutTicks);
  CHECK(hubs.state(1, 1) == State::awake);

  hubs.join(4, 1, 44);
  CHECK(hubs.rest());
  CHECK(hubs.raft(4, 1).commit == hubs.raft(1, 1).commit);
  CHECK(hubs.raft(4, 1).membership->is_learner(NodeId{44}));
}

TEST_CASE("Replicas without a leader keep calling a new voter that they need", "[hub][sleep]") {
  Hubs hubs({.hosts = 4});
  const Member voter{.id = NodeId{44}, .host = NodeId{4}};
  REQUIRE(hubs.succeeds(hubs.change(1, MemberOperation::make_voter, voter)));
  hubs.tick(2);
  hubs.kill(1);

  hubs.tick(5 * kTimeoutTicks);
  CHECK(hubs.state(2, 1) == State::awake);

  hubs.join(4, 1, 44);
  CHECK(hubs.within(5 * kTimeoutTicks, [&] { return hubs.leads(2, 1) || hubs.leads(3, 1); }));
}

TEST_CASE("A replica that starts late wakes a leader that joined while it was away",
          "[hub][sleep]") {
  Hubs hubs({.hosts = 5});
  const auto replace = [&hubs](std::uint64_t old, std::uint64_t host) {
    const Member newcomer{.id = NodeId{11 * host}, .host = NodeId{host}};
    REQUIRE(hubs.succeeds(hubs.change(1, MemberOperation::make_learner, newcomer)));
    hubs.join(host, 1, newcomer.id.value);
    REQUIRE(hubs.succeeds(hubs.change(1, MemberOperation::make_voter, newcomer)));
    static_cast<void>(hubs.change(1, MemberOperation::remove, {NodeId{old}}));
    hubs.tick(5 * kTimeoutTicks);
    hubs.kill(old);
  };
  hubs.kill(3);
  replace(2, 4);
  replace(1, 5);
  hubs.restart(3);
  hubs.end(3, 1);
  hubs.tick(3 * kTimeoutTicks);
  REQUIRE(hubs.rest());

  hubs.start(3, 1);

  CHECK(hubs.rest());
  CHECK(hubs.raft(3, 1).membership->voters == std::vector{NodeId{3}, NodeId{44}, NodeId{55}});
}

TEST_CASE("A leader promotes a learner before the group sleeps", "[hub][sleep]") {
  Hubs hubs({.hosts = 4, .tune_group = [](auto& options) { options.promote_learners = true; }});
  const Member learner{.id = NodeId{44}, .host = NodeId{4}};
  REQUIRE(hubs.succeeds(hubs.change(1, MemberOperation::make_learner, learner)));

  hubs.join(4, 1, 44);

  CHECK(hubs.rest());
  CHECK(hubs.raft(4, 1).membership->is_voter(NodeId{44}));
}

TEST_CASE("A group with a single Node among its members never sleeps", "[hub][sleep]") {
  const std::uint64_t single = GENERATE(1U, 3U);
  Hubs hubs({.groups = 0, .tune_hub = [single](hub::HubOptions& options) {
               options.is_hosted = options.self != NodeId{single};
             }});
  hubs.found(0);
  REQUIRE(hubs.succeeds(hubs.propose(2, 0, "a")));
  const Term term = hubs.raft(2, 0).term;

  hubs.tick(10 * kTimeoutTicks);

  CHECK(hubs.sent(NoticeKind::sleep) == 0);
  CHECK(hubs.state(2, 0) == State::awake);
  CHECK(hubs.raft(single, 0).term == term);
  CHECK(hubs.at(2, 0).replica->hosted()->check_new_host(NodeId{4}).error() == Errc::not_supported);
}

TEST_CASE("A dead host does not keep groups awake, and catches up when it returns",
          "[hub][sleep]") {
  Hubs hubs({.groups = 3});
  const bool is_killed = GENERATE(true, false);
  is_killed ? hubs.kill(3) : hubs.freeze(3);

  REQUIRE(hubs.succeeds(hubs.propose(1, 2, "a")));
  CHECK(hubs.rest());

  is_killed ? hubs.restart(3) : hubs.thaw(3);
  CHECK(hubs.rest());
  CHECK(hubs.at(3, 2).applied == Strings{"a"});
  CHECK(terms(hubs, 1, 3) == 3UL * 2);
}

TEST_CASE("A sleeping leader whose followers' hosts fall silent steps down", "[hub][sleep]") {
  Hubs hubs({});

  hubs.freeze(2);
  hubs.freeze(3);

  CHECK(hubs.within(4 * kTimeoutTicks, [&] { return !hubs.leads(1, 1); }));
  CHECK(hubs.rest());
  hubs.thaw(2);
  CHECK(hubs.within(4 * kTimeoutTicks, [&] { return hubs.status(2).leaderless == 0; }));
  CHECK(hubs.succeeds(hubs.propose(2, 1, "a")));
}

TEST_CASE("A sleeping follower ignores requests for votes while its leader's host is heard",
          "[hub][sleep]") {
  Hubs hubs({});
  const VoteRequest request{VoteKind::election, {Term{8}, Index{100}}};

  hubs.host(2).hub->receive({GroupId{1}, NodeId{3}, NodeId{2}, Term{9}, request}, StoreId{103});
  hubs.settle();

  CHECK(hubs.state(2, 1) == State::asleep);
  CHECK(hubs.raft(2, 1).term == Term{2});
  CHECK(hubs.messages.empty());
}

TEST_CASE("Each orphan of a killed host gets a leader by one election, without a timeout",
          "[hub][sleep]") {
  Hubs hubs({.groups = 20});

  hubs.kill(1);

  CHECK(hubs.within(2, [&] { return hubs.status(2).leaders == 20; }));
  CHECK(hubs.rest());
  CHECK(terms(hubs, 3, 20) == 20UL * 3);
}

TEST_CASE("The orphans of a silent host wait for one election timeout, not for two",
          "[hub][sleep]") {
  Hubs hubs({.groups = 20});

  hubs.freeze(1);
  hubs.tick(kTimeoutTicks - 2);

  CHECK(hubs.messages.empty());
  CHECK(hubs.within(4, [&] { return hubs.status(2).leaders == 20; }));
  CHECK(terms(hubs, 3, 20) == 20UL * 3);
  CHECK(hubs.host(2).count(hub::HostEvent::Kind::peer_silent) == 1);
}

TEST_CASE("A woken follower gets the ticks for which its leader's host was silent",
          "[hub][sleep]") {
  Hubs hubs({.groups = 20, .tune_group = use_leases});

  hubs.freeze(1);

  // Without the missed ticks, the first election would come after two timeouts.
  CHECK(hubs.within(2 * kTimeoutTicks - 2, [&] { return terms(hubs, 2, 20) > 20UL * 2; }));
  CHECK(hubs.rest());
  CHECK(hubs.status(2).leaders + hubs.status(3).leaders == 20);
}

TEST_CASE("With leases, woken followers keep their promise to a leader whose port refuses",
          "[hub][sleep]") {
  Hubs hubs({.groups = 20, .tune_group = use_leases});
  hubs.tick(10 * kTimeoutTicks);
  hubs.read(1, 1);
  hubs.tick();

  hubs.kill(1);
  hubs.tick(kTimeoutTicks - 3);

  CHECK(terms(hubs, 2, 20) == 20UL * 2);
  CHECK(hubs.succeeds(hubs.propose(2, 1, "a")));
}

TEST_CASE("A lease runs out during sleep, so the first read needs a quorum", "[hub][sleep]") {
  Hubs hubs({.tune_group = use_leases});
  hubs.tick(2 * kTimeoutTicks);
  hubs.freeze(2);
  hubs.freeze(3);

  const auto read = hubs.read(1, 1);
  hubs.tick(2);

  CHECK(read->count == 0);
  hubs.thaw(2);
  CHECK(hubs.succeeds(read));
}

TEST_CASE("A leader that ends on a living host is replaced, even if its notice is lost",
          "[hub][sleep]") {
  Hubs hubs({.groups = 2});
  if (GENERATE(false, true)) {
    hubs.loses = [count = 0](const Notice& notice) mutable {
      return notice.kind == NoticeKind::absent && ++count <= 2;
    };
  }

  hubs.end(1, 1);

  CHECK(hubs.within(3, [&] { return hubs.leads(2, 1); }));
  CHECK(hubs.rest());
  CHECK(hubs.raft(2, 1).term == Term{3});
  CHECK(hubs.raft(2, 2).term == Term{2});
}

TEST_CASE("A leader's host that restarts without a group does not keep its followers asleep",
          "[hub][sleep]") {
  Hubs hubs({});

  // The other hosts see nothing of this restart but the new epoch.
  hubs.host(1).boot({.self = NodeId{1}, .is_hosted = true, .epoch = 999});
  hubs.host(2).connected.clear();
  hubs.host(3).connected.clear();

  CHECK(hubs.within(3, [&] { return hubs.leads(2, 1); }));
}

TEST_CASE("Groups in doubt wake a few at a time, and a caller's group wakes out of turn",
          "[hub][sleep]") {
  Hubs hubs({.groups = 40, .tune_hub = [](auto& options) { options.max_waking = 4; }});

  hubs.kill(1);
  hubs.settle();

  CHECK(hubs.status(2).awake <= 5);
  CHECK(hubs.state(2, 40) == State::waiting);
  hubs.propose(2, 40, "a");
  hubs.settle();
  CHECK(hubs.at(2, 40).applied == Strings{"a"});
  CHECK(hubs.rest());
  CHECK(terms(hubs, 2, 40) == 40UL * 3);
}

TEST_CASE("A cold start wakes few groups at a time, and each holds one election", "[hub][sleep]") {
  Hubs hubs({.groups = 40, .tune_hub = [](auto& options) { options.max_waking = 4; }});
  std::size_t most_awake = 0;

  for (const std::uint64_t host : {1U, 2U, 3U})
    hubs.kill(host);
  for (const std::uint64_t host : {1U, 2U, 3U})
    hubs.restart(host);

  CHECK(hubs.within(10 * kTimeoutTicks, [&] {
    most_awake = std::max(most_awake, hubs.status(1).awake);
    return hubs.status(1).leaderless == 0;
  }));
  CHECK(most_awake <= 3UL * (4 + 1));  // a group that one host wakes is awake on all three
  CHECK(hubs.rest());
  CHECK(terms(hubs, 1, 40) == 40UL * 3);
}

TEST_CASE("A replica without a quorum sleeps until another founder starts", "[hub][sleep]") {
  Hubs hubs({});
  hubs.start(3, 2);
  CHECK(hubs.rest());

  hubs.start(2, 2);

  CHECK(hubs.within(2 * kTimeoutTicks, [&] { return hubs.status(3).leaderless == 0; }));
}

TEST_CASE("A restart of a follower's host proposes nothing and causes no election",
          "[hub][sleep]") {
  Hubs hubs({.groups = 3});
  const Index last = hubs.raft(1, 2).last;

  hubs.restart(3);

  CHECK(hubs.rest());
  CHECK(hubs.at(3, 2).replica->driver().is_published());
  CHECK(hubs.raft(1, 2).last == last);
  CHECK(terms(hubs, 3, 3) == 3UL * 2);
}

TEST_CASE("Groups sleep beside a host that cannot write, which catches up later", "[hub][sleep]") {
  Hubs hubs({.groups = 2});
  FakeHost& host = hubs.host(3);
  host.is_disk_hung = GENERATE(true, false);
  if (!host.is_disk_hung) host.write_outcome = Errc::out_of_space;
  REQUIRE(hubs.succeeds(hubs.propose(1, 1, "a")));
  REQUIRE(hubs.succeeds(hubs.propose(1, 2, "b")));

  CHECK(hubs.rest());

  host.is_disk_hung = false;
  host.write_outcome = {};
  CHECK(hubs.within(3 * kTimeoutTicks, [&] { return hubs.at(3, 2).applied == Strings{"b"}; }));
  CHECK(hubs.rest());
  CHECK(hubs.at(3, 1).applied == Strings{"a"});
}

TEST_CASE("A sleeping follower tells its leader when its disk has room again", "[hub][sleep]") {
  Hubs hubs({.groups = 2});
  const auto& reports = hubs.at(1, 2).replica->driver().reports();
  const auto works = [&] { return reports.health_of(NodeId{3}).works(); };
  hubs.host(3).write_outcome = Errc::out_of_space;
  REQUIRE(hubs.succeeds(hubs.propose(1, 1, "a")));
  REQUIRE(hubs.succeeds(hubs.read(1, 2)));
  REQUIRE(hubs.rest());
  REQUIRE_FALSE(works());

  hubs.host(3).write_outcome = {};

  CHECK(hubs.within(3 * kTimeoutTicks, works));
  CHECK(hubs.rest());
}

TEST_CASE("A sleeping replica without a quorum is not woken by an introduction", "[hub][sleep]") {
  Hubs hubs({.hosts = 4});
  REQUIRE(hubs.succeeds(
      hubs.change(1, MemberOperation::make_learner, {.id = NodeId{44}, .host = NodeId{4}})));
  hubs.join(4, 1, 44);
  REQUIRE(hubs.rest());
  hubs.kill(1);
  hubs.kill(2);
  REQUIRE(hubs.rest());
  hubs.notices.clear();

  hubs.read(4, 1);
  hubs.settle();

  CHECK(hubs.sent(NoticeKind::introduce) > 0);
  CHECK(hubs.state(3, 1) == State::asleep);
}

TEST_CASE("A caller's request makes a waiting replica without a leader campaign", "[hub][sleep]") {
  Hubs hubs({.groups = 40, .tune_hub = [](auto& options) { options.max_waking = 2; }});
  for (const std::uint64_t host : {1U, 2U, 3U})
    hubs.restart(host);
  hubs.settle();
  REQUIRE(hubs.state(1, 40) != State::awake);

  hubs.propose(1, 40, "a");
  hubs.settle();

  CHECK(hubs.leads(1, 40));
}

}  // namespace raftkit::test::sleep_test
