// When a report is sent, believed and forgotten: rules X1 to X5 of docs/protocol.md.
#include "reported_replica.hpp"

namespace raftkit::test::report_exchange_test {

using driver::Condition;
using driver::MemberReport;
using Kind = LoneReplica::Kind;

constexpr std::uint32_t kElectionTimeout = 10;

struct Reporter : ReportedReplica {
  explicit Reporter(bool leads = false) {
    options.raft.check_quorum = false;
    options.tick_milliseconds = 100;
    begin();
    leads ? win_election() : hear(2, HeartbeatRequest{}, Term{2});
    tick();
  }

  [[nodiscard]] driver::ReportExchange& reports() const { return node->reports(); }
  /// Returns the report that the next message for `peer` carries, if any.
  std::optional<MemberReport> next_report(std::uint64_t peer) {
    reports().send(NodeId{peer}, driver::bare_report());
    const Bytes& attached = ports.sent.back().report;
    return attached.empty() ? std::nullopt : std::optional(driver::decode_report(attached).value());
  }
  /// Both peers confirm this member's report, on a message of `term`.
  void confirm(Term term, std::uint64_t after_milliseconds = 0) {
    const MemberReport answer = answer_of(2);
    ports.clock += after_milliseconds * 1'000'000;
    for (const std::uint64_t peer : {2U, 3U})
      tell(peer, answer, {term, HeartbeatResponse{}});
  }
  [[nodiscard]] Condition condition_of(std::uint64_t member) const {
    return reports().health_of(NodeId{member}).condition;
  }
};

TEST_CASE("A message with a malformed report is ignored", "[driver][reports]") {
  const Reporter member;
  Envelope envelope = driver::bare_report().between(NodeId{2}, NodeId{1});
  envelope.report = Bytes::copy_of("\x08");
  CHECK_FALSE(member.reports().admit(envelope));
}

TEST_CASE("A leader takes only an echo from its own term, and asks again later",
          "[driver][reports]") {
  Reporter leader(true);
  leader.acknowledge_all();
  leader.confirm(Term{2});
  CHECK(leader.next_report(2));
  leader.confirm(Term{3}, 30);
  CHECK_FALSE(leader.next_report(2));

  leader.tick(kElectionTimeout);

  const MemberReport next = leader.next_report(2).value();
  CHECK((next.wants_echo && next.has_leader && !next.history));
  CHECK(next.founding_digest == Reporter::kFoundingDigest);
  CHECK(next.round_trip_microseconds / 1'000 == leader.reports().round_trip_milliseconds());
  CHECK(next.round_trip_microseconds > 29'000);
}

TEST_CASE("A request for an echo does not displace one for a confirmation", "[driver][reports]") {
  Reporter member;
  member.reports().renew();
  member.reports().ask(NodeId{2});
  CHECK(member.next_report(2).value().history);
}

TEST_CASE("A follower tells only its leader of its progress, and only once", "[driver][reports]") {
  Reporter member;
  member.confirm(Term{2});
  member.hear(2, append_of(at(2, 4), {2}, 5), Term{2});
  member.tick();
  CHECK(member.next_report(2).value().health.applied == Index{5});
  CHECK_FALSE(member.next_report(3));
  member.tick();
  CHECK_FALSE(member.next_report(2));
}

TEST_CASE("A new condition is reported to all peers", "[driver][reports]") {
  Reporter member;
  member.confirm(Term{2});
  member.node->log_is_full(Errc::out_of_space);
  CHECK(member.reports().owes_leader_a_report());

  SECTION("at the next tick") {
    member.tick();
  }
  SECTION("as soon as one has heard of it") {
    member.reports().ask(NodeId{2});
  }

  for (const std::uint64_t peer : {2U, 3U})
    CHECK(member.next_report(peer).value().health.condition == Condition::cannot_write);
  CHECK_FALSE(member.reports().owes_leader_a_report());
}

TEST_CASE("Only the present leader's news count, and they end with its term", "[driver][reports]") {
  Reporter member;
  MemberReport report = member.answer_of(2);
  report.leads = GENERATE(false, true);
  report.term = Term{GENERATE(1U, 2U)};
  report.snapshot.error = Errc::io_error;
  report.heartbeat_milliseconds = 1'000;
  for (const std::uint32_t round_trip : {30'000U, 0U}) {
    report.round_trip_microseconds = round_trip;
    ++report.stamp;
    member.tell(2, report);
  }

  const bool counts = report.leads && report.term == Term{2};
  const auto times = static_cast<unsigned>(counts);
  CHECK((member.condition_of(1) == Condition::cannot_catch_up) == counts);
  CHECK(member.reports().round_trip_milliseconds() == 30U * times);
  SECTION("another member leads") {
    member.hear(3, HeartbeatRequest{}, Term{3});
    member.tick();
    CHECK(member.reports().timeout_factor() == 1);
  }
  SECTION("nobody leads") {
    report.heartbeat_milliseconds = 100;
    ++report.stamp;
    member.tell(2, report);
    member.tick(3 * kElectionTimeout);
  }
  CHECK(member.condition_of(1) == Condition::works);
  CHECK(member.reported(Kind::rare_heartbeats) == times);
}

TEST_CASE("A peer that sends no report on a new connection is forgotten", "[driver][reports]") {
  Reporter member;
  member.tell(3, member.answer_of(3));
  member.node->on_peer({NodeId{3}, PeerState::connected});
  member.tick();
  bool is_kept = true;
  SECTION("it sends none") {
    is_kept = false;
  }
  SECTION("it sends one") {
    member.tell(3, member.answer_of(3));
  }
  SECTION("it has gone again") {
    member.disconnect(3);
  }
  REQUIRE(member.reports().find(NodeId{3}) != nullptr);
  member.reports().renew();

  member.tick(kElectionTimeout);

  CHECK((member.reports().find(NodeId{3}) != nullptr) == is_kept);
  CHECK((member.reports().shortest_lease() == 0) == is_kept);
}

TEST_CASE("A peer's failure holds until it connects again", "[driver][reports]") {
  const Reporter member;
  member.reports().on_failed(NodeId{3}, Errc::io_error);
  member.disconnect(3);
  CHECK(member.condition_of(3) == Condition::failed);
  member.node->on_peer({NodeId{3}, PeerState::connected});
  CHECK(member.condition_of(3) == Condition::works);
}

TEST_CASE("Only a report of a full disk grows old at a leader", "[driver][reports]") {
  Reporter leader(true);
  leader.acknowledge_all();
  MemberReport report = leader.answer_of(3);
  report.health.condition = GENERATE(Condition::cannot_write, Condition::unsound);
  report.health.error = Errc::io_error;
  leader.tell(3, report);
  leader.tick(kElectionTimeout);
  CHECK(leader.condition_of(3) == report.health.condition);
  leader.tick(2 * kElectionTimeout);
  CHECK((leader.condition_of(3) == Condition::busy) ==
        (report.health.condition == Condition::cannot_write));
}

TEST_CASE("A leader reports when it is blocked, and when others may replace it",
          "[driver][reports]") {
  Reporter leader(true);
  leader.acknowledge_all();
  for (std::uint32_t tick = 0; tick < kElectionTimeout + 2; ++tick) {
    MemberReport report = leader.answer_of(2);
    report.health = {Index{4}, Condition::cannot_write, Errc::out_of_space};
    for (const std::uint64_t peer : {2U, 3U}) {
      leader.tell(peer, report, {Term{3}, HeartbeatResponse{}});
      leader.hear(peer, AppendResponse{leader.node->status().last, {}}, Term{3});
    }
    leader.tick();
  }
  CHECK(leader.own_report(2).is_blocked);
  CHECK_FALSE(leader.own_report(2).is_replaceable);

  leader.disconnect(2);
  leader.disconnect(3);
  leader.tick(2);

  CHECK(leader.own_report(2).is_replaceable);
}

TEST_CASE("A leader is blocked by the members of a change that it is still syncing",
          "[driver][reports]") {
  DriverGroup group({.voters = 5});
  group.elect(1);
  group.tick_all(2);
  // Of the voters 1 to 4 that remain, the leader cannot write, and does not hear member 3.
  group.hold(1, DriverGroup::Port::disk);
  group.change(1, MemberOperation::remove, 5);
  group.settle();
  REQUIRE_FALSE(group.node(2).membership()->contains(NodeId{5}));
  group.is_lost = [](const Envelope& sent) {
    return (sent.from == NodeId{3} && sent.to == NodeId{1}) ||
           (sent.from == NodeId{1} && sent.to == NodeId{3});
  };

  group.tick_all(200);

  CHECK((group.node(2).leads() || group.node(3).leads() || group.node(4).leads()));
}

TEST_CASE("The last report of a member bounds the size of commands", "[driver][reports]") {
  Reporter leader(true);
  for (const std::uint64_t limit : {5'000U, 1'000U}) {
    MemberReport report = leader.answer_of(3);
    report.max_payload_bytes = limit;
    leader.tell(3, report);
  }
  const auto answer = std::make_shared<error_code>();

  leader.node->propose(Bytes::copy_of(std::string(2'000, 'x')),
                       [answer](error_code code, const driver::Proposed&) { *answer = code; });
  leader.settle();

  CHECK(*answer == Errc::command_too_large);
}

TEST_CASE("The last report of each voter bounds the lease", "[driver][reports]") {
  Reporter member;
  for (const std::uint64_t lease : {200U, 700U}) {
    member.tell(9, member.answer_of(9));
    MemberReport report = member.answer_of(3);
    report.lease_nanoseconds = lease;
    member.tell(3, report);
    CHECK(member.reports().shortest_lease() == lease);
  }
}

TEST_CASE("A member states no lease before its log has the promise", "[driver][reports]") {
  ReportedReplica member;
  member.options.lease_nanoseconds = 700;
  member.options.raft.lease_reads = LeaseReads::by_clock;
  member.options.self.settings.promise_milliseconds = 1'000;
  member.begin();
  CHECK(member.own_report(2).lease_nanoseconds == 0);
}

TEST_CASE("Only a leader's echo from a voter measures a round trip", "[driver][reports]") {
  Reporter member;
  member.confirm(Term{2}, 10);
  member.win_election();
  member.acknowledge_all();
  for (const std::uint64_t peer : {2U, 9U}) {
    const MemberReport answer = member.answer_of(peer);
    member.ports.clock += peer * 20'100'000;
    member.tell(peer, answer, {Term{3}, HeartbeatResponse{}});
  }
  member.node->on_peer({NodeId{3}, PeerState::connected});
  member.tick();
  CHECK(member.reports().round_trip_milliseconds() == 40);
}

TEST_CASE("A peer that is gone owes no confirmation", "[driver][reports]") {
  Reporter member;
  member.confirm(Term{2});
  member.node->on_peer({NodeId{3}, PeerState::connected});
  CHECK(member.reports().is_exchanging());
  member.disconnect(3);
  CHECK_FALSE(member.reports().is_exchanging());
}

TEST_CASE("A witness does not make a peer with a verdict wait for its log", "[driver][reports]") {
  ReportedReplica witness(voters_with_witness(3, 1));
  witness.store({ReportedReplica::mark()}).start();
  MemberReport report = witness.answer_of(2);
  report.has_verdict = true;
  witness.tell(2, report);
  CHECK(witness.own_report(2).last == EntryId{});
}

TEST_CASE("A member whose state machine hangs reports that it is busy", "[driver][reports]") {
  DriverGroup group({});
  group.elect(1);
  group.hold(3, DriverGroup::Port::state_machine);
  group.propose(1, "a");
  group.tick_all(50);
  CHECK(group.node(1).reports().health_of(NodeId{3}).condition == Condition::busy);
}

TEST_CASE("A member whose state machine lacks disk space says so, and takes no commands",
          "[driver][reports]") {
  DriverGroup group({});
  group.elect(1);
  group.node(1).set_state_full(true);
  const auto forwarded = group.propose(2, "a");
  group.tick_all(3);
  CHECK(group.propose(1, "b")->code == Errc::out_of_space);
  CHECK(group.node(2).reports().health_of(NodeId{1}).error == Errc::out_of_space);
  CHECK(forwarded->count == 0);

  group.node(1).set_state_full(false);
  group.tick_all(kElectionTimeout);

  CHECK((forwarded->count == 1 && !forwarded->code));
}

TEST_CASE("A member is not left behind while it has committed entries to apply",
          "[driver][reports]") {
  Reporter member;
  const MemberReport report = member.fork_of(2);
  member.node->receive({{}, NodeId{2}, NodeId{1}, Term{2}, append_of(at(2, 4), {2}, 5)});
  member.tell(2, report);
  CHECK((member.ignores(2) && member.ports.failures.empty()));
}

TEST_CASE("A member remembers few strangers", "[driver][reports]") {
  Reporter member;
  for (std::uint64_t peer = 3; peer < 30; ++peer)
    member.tell(peer, member.answer_of(peer));
  CHECK(member.reports().find(NodeId{3}) != nullptr);
  CHECK(member.reports().find(NodeId{4}) == nullptr);
}

TEST_CASE("A node that fails sends one last report to the peers that know reports",
          "[driver][reports]") {
  ReportedReplica member;
  member.options.is_hosted = GENERATE(false, true);
  const Errc code = GENERATE(Errc::io_error, Errc::removed);
  member.begin();
  member.tell(3, member.answer_of(3));
  member.ports.sent.clear();

  member.node->fail({code, "the disk is gone"});
  member.node->reports().send(NodeId{3}, driver::bare_report());

  CHECK(member.ports.sent.size() == (member.options.is_hosted || code == Errc::removed ? 0 : 1));
  for (const Envelope& sent : member.ports.sent)
    CHECK(driver::decode_report(sent.report).value().failure == "the disk is gone");
}

}  // namespace raftkit::test::report_exchange_test
