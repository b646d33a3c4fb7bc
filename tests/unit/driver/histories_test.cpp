// Who stops when histories or data directories differ: rules H1 to H3, H5 and H6 of
// docs/protocol.md.
#include "base/random.hpp"
#include "driver/peers/era.hpp"
#include "reported_replica.hpp"

namespace raftkit::test::histories_test {

using driver::MemberReport;
using Kind = LoneReplica::Kind;
using Reason = base::Verdict::Reason;

struct Follower : ReportedReplica {
  explicit Follower(std::uint64_t commit = 4, std::size_t count = 3)
      : ReportedReplica(founders(count)) {
    begin(commit);
  }

  /// Returns fork_of() for a side whose members have changed after the fork.
  MemberReport grown_fork_of(std::uint64_t peer) {
    MemberReport report = fork_of(peer);
    report.members = {report.members.digest + 2, Index{40}, Index{50}};
    return report;
  }
  [[nodiscard]] bool has_contested(std::uint64_t peer) const {
    return std::ranges::any_of(ports.sent, [peer](const Envelope& each) {
      return each.to == NodeId{peer} &&
             driver::decode_report(each.report).value_or(MemberReport()).contests;
    });
  }
};

struct Leader : Follower {
  Leader() {
    win_election();
    acknowledge_all();
    acknowledge_all();
  }
  void add_learner() {
    const MembershipChange change{.steps = {{MemberOperation::make_learner, {NodeId{4}}}}};
    node->membership_requests().request_change(
        change, [](error_code code, const driver::Proposed&) { CHECK_FALSE(code); });
    settle();
    hear(2, HeartbeatResponse{.read_round = 1}, node->term());
    acknowledge_all();
    REQUIRE(node->membership()->contains(NodeId{4}));
  }
};

struct SoleVoter : Follower {
  SoleVoter() : Follower(4, 1) {
    tick(50);
    REQUIRE(node->leads());
  }
  void change(MemberOperation operation) {
    node->membership_requests().request_change(
        {.steps = {{operation, {NodeId{4}}}}},
        [](error_code code, const driver::Proposed&) { CHECK_FALSE(code); });
    tick(2);
  }
};

// --- reports

TEST_CASE("An overtaken report changes nothing", "[driver][histories]") {
  Follower member;
  const bool does_newer_differ = GENERATE(false, true);
  const MemberReport older = does_newer_differ ? member.answer_of(2) : member.grown_fork_of(2);
  const MemberReport newer = does_newer_differ ? member.grown_fork_of(2) : member.answer_of(2);

  member.tell(2, newer);
  member.tell(2, older, {Term{2}, HeartbeatRequest{}});

  CHECK(member.ignores(2) == does_newer_differ);
  CHECK(member.node->soft_state().leader.has_value() != does_newer_differ);
}

TEST_CASE("A peer is ignored until it reports a history that agrees", "[driver][histories]") {
  Follower member;
  member.tell(2, member.grown_fork_of(2));
  MemberReport silent = member.answer_of(2);
  silent.history.reset();
  member.tell(2, silent, {Term{2}, HeartbeatRequest{}});
  member.hear(2, HeartbeatRequest{}, Term{2});
  CHECK_FALSE(member.node->soft_state().leader);
  CHECK(member.metrics.gauges[GaugeMetric::differing_peers] == 1);

  member.tell(2, member.answer_of(2), {Term{2}, HeartbeatRequest{}});

  CHECK(member.node->soft_state().leader == NodeId{2});
  CHECK(member.metrics.gauges[GaugeMetric::differing_peers] == 0);
}

TEST_CASE("Only the heartbeat of another history is answered with a report",
          "[driver][histories]") {
  Follower member;
  const MemberReport report = member.grown_fork_of(2);
  const bool is_heartbeat = GENERATE(false, true);
  member.ports.sent.clear();

  member.tell(2, report, {report.term, is_heartbeat ? Message(HeartbeatRequest{}) : TimeoutNow{}});

  CHECK(member.ports.sent.empty() != is_heartbeat);
}

TEST_CASE("A leader's whole log counts as committed, except in a past term",
          "[driver][histories]") {
  const bool is_past = GENERATE(false, true);
  Follower member;
  SECTION("this member leads") {
    member.win_election();
    MemberReport report = member.answer_of(3, 9);
    report.term = Term{is_past ? 4U : 3U};
    member.tell(3, report);
  }
  SECTION("the peer leads") {
    if (is_past) member.hear(2, HeartbeatRequest{}, Term{10});
    MemberReport report = member.fork_of(3);
    report.history->settled = Index{3};
    member.tell(3, report);
  }
  CHECK(member.ignores(3) != is_past);
}

TEST_CASE("A leader's word that it lacks entries holds for its term", "[driver][histories]") {
  Follower member;
  MemberReport report = member.answer_of(2);
  report.lacks_entries = true;
  report.term = Term{GENERATE(1U, 2U)};
  member.tell(2, report);
  CHECK(member.ignores(2) == (report.term == Term{2}));
}

TEST_CASE("A proof of loss holds for the term, with or without reports", "[driver][histories]") {
  Follower member;
  const bool has_reports = GENERATE(false, true);
  const auto hear_again = [&] {
    has_reports ? member.tell(3, member.answer_of(3)) : member.hear(3, HeartbeatResponse{});
  };
  for (int proof = 0; proof < 2; ++proof)
    member.node->reports().on_proof_of_loss(NodeId{3}, "it has more");

  hear_again();
  CHECK((member.ignores(3) && member.reported(Kind::peer_differs) == 1));
  CHECK_FALSE(member.node->reports().health_of(NodeId{3}).has_state());
  member.hear(2, HeartbeatRequest{}, Term{3});
  hear_again();
  CHECK_FALSE(member.ignores(3));
}

TEST_CASE("Of members that count differently, only one that joined with wrong founders stops",
          "[driver][histories]") {
  const std::vector<NodeId> founders =
      GENERATE(std::vector{NodeId{2}}, std::vector{NodeId{3}}, std::vector{NodeId{1}, NodeId{2}});
  Membership members = *ReportedReplica::founders(3);
  members.founders = founders;
  ReportedReplica member(std::make_shared<const Membership>(members));
  member.begin();
  const bool has_forked = GENERATE(false, true);
  MemberReport report = has_forked ? member.fork_of(2) : member.answer_of(2);
  report.leads = GENERATE(false, true);
  report.founding_digest = GENERATE(7U, 8U);
  report.members = {report.members.digest + 2, Index{4}, Index{4}};

  member.tell(2, report);

  const bool is_misled = founders.size() == 1 && report.leads && report.founding_digest != 7;
  CHECK(member.ignores(2));
  CHECK(member.reported(Kind::other_founders) == 0);  // A snapshot would come too late.
  CHECK(member.ports.failures.empty() != (is_misled && founders[0] == NodeId{2} && !has_forked));
  CHECK_FALSE(member.stored_verdict());
}

TEST_CASE("A newcomer says once that its leader has other founders", "[driver][histories]") {
  ReportedReplica member;
  member.start();
  MemberReport report = member.answer_of(2);
  report.leads = GENERATE(false, true);
  report.founding_digest = GENERATE(0U, 7U, 8U);

  for (int count = 0; count < 2; ++count, ++report.stamp)
    member.tell(2, report);

  CHECK(member.reported(Kind::other_founders) ==
        (report.leads && report.founding_digest == 8 ? 1 : 0));
}

TEST_CASE("A node that is no member yet compares no members", "[driver][histories]") {
  ReportedReplica member;
  member.options.raft.id = member.options.self.id = NodeId{9};
  member.begin();
  MemberReport report = member.answer_of(2);
  report.members = {5, Index{1}, Index{4}};
  member.tell(2, report);
  CHECK_FALSE(member.ignores(2));
}

// --- verdicts

TEST_CASE("A member that a quorum has left behind stops", "[driver][histories]") {
  Follower member;
  member.tell(2, member.fork_of(2));
  CHECK(member.has_stopped_for(Reason::only_copy, 2));
  CHECK_THAT(member.ports.failures.at(0).message(), Catch::Contains("--withdraw-verdict"));
  CHECK(member.reported(Kind::peer_differs) == 0);
}

TEST_CASE("A member syncs its first verdict, and tells its peers", "[driver][histories]") {
  Follower member;
  member.tell(3, member.answer_of(3));
  member.ports.sent.clear();

  for (const NodeId peer : {NodeId{2}, NodeId{3}})
    member.node->on_peer(
        {peer, PeerState::rejected, Error(Errc::store_mismatch), PeerReport::By::peer});

  REQUIRE(member.ports.writes.size() == 1);
  CHECK(member.ports.writes.front().sync_hard_state);
  CHECK(member.ports.sent.size() == 1);
}

TEST_CASE("A member that may not have been left behind goes on", "[driver][histories]") {
  Follower member;
  MemberReport report = member.fork_of(2);
  std::uint64_t sender = 2;
  SECTION("the peer does not lead") {
    report.leads = false;
  }
  SECTION("the peer has not committed its mark") {
    report.history->settled = Index{3};
  }
  SECTION("the peer counts other members") {
    report = member.grown_fork_of(2);
  }
  SECTION("the peer is no member") {
    sender = 9;
  }
  SECTION("this member has another leader") {
    member.hear(3, HeartbeatRequest{}, Term{2});
  }

  member.tell(sender, report);

  CHECK(member.ignores(sender));
  CHECK(member.ports.failures.empty());
}

TEST_CASE("A heartbeat commits no entry of another history", "[driver][histories]") {
  Follower member(2);
  const std::uint64_t commit = GENERATE(3U, 4U);
  const std::uint64_t sender = GENERATE(2U, 9U);  // The second one has joined since.
  const bool is_stale = GENERATE(false, true);
  if (is_stale) member.hear(3, HeartbeatRequest{}, Term{10});

  member.tell(sender, member.fork_of(sender), {Term{9}, HeartbeatRequest{Index{commit}}});

  CHECK(member.has_stopped_for(Reason::lost_entries, sender) == (commit == 4 && !is_stale));
  if (member.stored_verdict()) CHECK(member.node->status().commit == Index{2});
}

TEST_CASE("A heartbeat whose report has no history commits as usual", "[driver][histories]") {
  Follower member(2);
  MemberReport report = member.answer_of(2);
  report.history.reset();
  member.tell(2, report, {Term{2}, HeartbeatRequest{Index{4}}});
  CHECK(member.node->status().commit == Index{4});
}

TEST_CASE("A heartbeat for what is committed here shows no loss of this member",
          "[driver][histories]") {
  Follower member;
  member.tell(2, member.fork_of(2), {Term{9}, HeartbeatRequest{Index{GENERATE(4U, 5U)}}});
  CHECK(member.has_stopped_for(Reason::only_copy, 2));
}

TEST_CASE("A sole voter that has forgotten a membership change stops or waits",
          "[driver][histories]") {
  SoleVoter leader;
  const bool waits = GENERATE(false, true);
  leader.options.waits_with_verdict = waits;
  leader.node.reset();
  leader.start();
  leader.tick(50);

  leader.tell(9, leader.grown_fork_of(9));
  leader.tick(50);

  CHECK(leader.stored_verdict().value().reason == Reason::outdated);
  CHECK(leader.has_stopped_for(Reason::outdated, 9) != waits);
  CHECK((!waits || !leader.node->leads()));
}

TEST_CASE("A sole voter that is not provably outdated stops with the other side",
          "[driver][histories]") {
  SoleVoter leader;
  leader.node->on_peer({NodeId{3}, PeerState::connected});
  MemberReport report = leader.grown_fork_of(3);
  SECTION("both sides have changed their members") {
    leader.change(MemberOperation::make_learner);
    leader.change(MemberOperation::remove);
  }
  SECTION("the other side's change precedes the fork") {
    report.members.from = Index{3};
  }
  SECTION("the other side's lineage does not reach back to the fork") {
    report.history->lineage = {};
    for (std::uint64_t each = 0; each < core::kMaxMarks; ++each)
      report.history->lineage =
          core::extend_lineage(report.history->lineage, {at(9 + each, 4 + each), 1});
    report.term = Term{8 + core::kMaxMarks};
    report.history->settled = Index{100};
  }

  leader.tell(3, report);

  CHECK(leader.has_stopped_for(Reason::other_history, 3));
  CHECK(leader.has_contested(3));
}

TEST_CASE("A rival that proves no fork only raises an alert", "[driver][histories]") {
  SoleVoter leader;
  leader.node->on_peer({NodeId{3}, PeerState::connected});
  MemberReport report = leader.grown_fork_of(3);
  report.members.from = Index{3};
  SECTION("the other side has other founders") {
    ++report.founding_digest;
  }
  SECTION("its leader has not committed its mark") {
    report.term = Term{10};
  }
  SECTION("it was recovered") {
    report.term = driver::next_era(report.term);
    report.history->lineage =
        core::extend_lineage(report.history->lineage, {{report.term, Index{9}}, 1});
  }
  SECTION("only a follower has reported") {
    report.leads = false;
  }

  leader.tell(3, report);

  CHECK(leader.ports.failures.empty());
  CHECK(leader.node->reports().has_rival());
  leader.disconnect(3);
  CHECK_FALSE(leader.node->reports().has_rival());
}

TEST_CASE("A member takes a peer's contest, and passes it on once", "[driver][histories]") {
  Follower member;
  member.options.waits_with_verdict = true;
  member.node.reset();
  member.start();
  member.tell(3, member.answer_of(3));
  MemberReport contest = member.answer_of(2);
  contest.contests = true;

  member.tell(2, contest);
  CHECK(member.stored_verdict().value().reason == Reason::other_history);
  CHECK(member.has_contested(3));

  member.ports.sent.clear();
  member.tell(2, contest);
  member.tell(2, member.answer_of(2));
  member.tick(50);
  CHECK_FALSE(member.has_contested(3));
  CHECK(member.stored_verdict());

  MemberReport serving = member.answer_of(3);
  serving.has_leader = true;
  member.tell(3, serving);
  CHECK_FALSE(member.stored_verdict());
}

TEST_CASE("A leader of several members stops with the other side if that serves too",
          "[driver][histories]") {
  Leader leader;
  MemberReport report = leader.grown_fork_of(3);
  constexpr std::uint64_t sender = 3;
  bool is_contested = true;
  SECTION("only the other side has changed its members") {}
  SECTION("only this side has") {
    report = leader.fork_of(3);
    leader.add_learner();
  }
  SECTION("the other side has no leader") {
    is_contested = report.leads = report.has_leader = false;
  }
  SECTION("the other side counts the same members") {
    report.members.digest -= 2;
    is_contested = false;
  }
  SECTION("the other side is an outdated sole voter") {
    report = leader.fork_of(3);
    const std::uint64_t voters = base::Random(base::Random(sender).next()).next() | 1U;
    report.members.digest = base::Random(base::Random(voters).next() | 1U).next() | 1U;
    leader.add_learner();
    is_contested = false;
  }

  leader.tell(sender, report);

  CHECK(leader.node->differing_peers() == 1);
  CHECK(leader.ports.failures.empty() != is_contested);
  CHECK(leader.has_stopped_for(Reason::other_history, sender) == is_contested);
  CHECK(leader.has_contested(sender) == is_contested);
}

TEST_CASE("A member that may not know its side's last change is not outdated",
          "[driver][histories]") {
  Follower member;
  SECTION("it follows") {
    member.hear(2, HeartbeatRequest{}, Term{2});
  }
  SECTION("it leads, but has not committed its mark") {
    member.win_election();
  }

  member.tell(3, member.grown_fork_of(3));

  CHECK(member.ignores(3));
  CHECK(member.ports.failures.empty());
}

// --- refusals

TEST_CASE("The refusal of a data directory proves nothing if it is mutual", "[driver][histories]") {
  const std::uint64_t own = GENERATE(1U, 8U);
  const std::uint64_t peers = GENERATE(0U, 2U);
  const auto publication = [](std::uint64_t id, std::uint64_t store) {
    return Proposal{EntryType::member_update,
                    encode(Member{.id = NodeId{id}, .store = StoreId{store}})};
  };
  ReportedReplica member;
  member.store({publication(1, own), publication(2, peers)}, 3).start();

  member.refuse(2, Errc::store_mismatch);

  const bool is_mutual = own == 1 && peers != 0;
  CHECK(member.has_stopped_for(Reason::other_directory, 2) != is_mutual);
  CHECK(member.ignores(2) == is_mutual);
}

TEST_CASE("A stranger's refusal stops only a sole member", "[driver][histories]") {
  const std::size_t count = GENERATE(1U, 3U);
  ReportedReplica member(ReportedReplica::founders(count));
  member.begin();
  member.refuse(9, Errc::store_mismatch, PeerReport::By::us);
  member.refuse(9, Errc::duplicate_member);
  REQUIRE(member.ports.failures.empty());

  member.refuse(9, Errc::store_mismatch);

  CHECK(member.has_stopped_for(Reason::other_directory, 9) == (count == 1));
}

TEST_CASE("A process at the recorded address is a duplicate only if most members say so",
          "[driver][histories]") {
  Follower member;
  member.refuse(3, Errc::cluster_mismatch);
  member.refuse(2, Errc::duplicate_member);
  REQUIRE(member.ports.failures.empty());
  member.refuse(3, Errc::duplicate_member);
  CHECK(member.has_stopped_for(Reason::duplicate, 3));
}

TEST_CASE("A leader that a member takes for removed insists when its quorum has confirmed it twice",
          "[driver][histories]") {
  DriverGroup group({.voters = 5});
  group.elect(1);
  group.tick_all(2);
  const std::uint64_t caller = GENERATE(1U, 2U);
  const NodeId refuser{GENERATE(5U, 9U)};
  const Errc why = GENERATE(Errc::peer_not_found, Errc::cluster_mismatch);
  const auto insists = [&] { return group.node(caller).knows_up_to() > Index{1'000}; };

  for (int call = 0; call < 2; ++call) {
    CHECK_FALSE(insists());
    group.node(caller).on_peer({refuser, PeerState::rejected, Error(why), PeerReport::By::peer});
    group.tick_all(2);
  }

  CHECK(insists() == (caller == 1 && refuser == NodeId{5} && why == Errc::peer_not_found));
  SECTION("time passes") {
    if (insists()) group.tick_all(1'000);
  }
  SECTION("member 2 takes over") {
    group.transfer(1, NodeId{2});
    group.tick_all(2);
  }
  CHECK_FALSE(insists());
}

// --- elections

TEST_CASE("A member reports at once to a peer that may campaign", "[driver][histories]") {
  const bool is_voter = GENERATE(false, true);
  const MembershipChange change{
      .steps = {{MemberOperation::make_learner, {NodeId{is_voter ? 3U : 1U}}}}};
  ReportedReplica member;
  member.store({{EntryType::membership, encode(change)}}).start();
  CHECK(member.greetings == 2);

  member.hear(2, HeartbeatRequest{}, Term{2});
  member.ports.sent.clear();
  for (const NodeId peer : {NodeId{2}, NodeId{3}})
    member.node->on_peer({peer, PeerState::connected});

  REQUIRE(member.ports.sent.size() == (is_voter ? 1 : 2));
  CHECK(member.ports.sent.front().to == NodeId{2});
}

TEST_CASE("A candidate gives up while a member has committed what it lacks",
          "[driver][histories]") {
  Follower member;
  bool wins = true;
  SECTION("a member is ahead") {
    member.tell(3, member.answer_of(3, 5));
    wins = false;
  }
  SECTION("it is not ahead") {
    member.tell(3, member.answer_of(3, 4));
  }
  SECTION("it has gone") {
    member.tell(3, member.answer_of(3, 5));
    member.disconnect(3);
  }
  SECTION("it cannot be reached") {
    member.disconnect(3);
    member.tell(3, member.answer_of(3, 5));
  }
  SECTION("it has come back, perhaps with another directory") {
    member.tell(3, member.answer_of(3, 5));
    member.disconnect(3);
    member.node->on_peer({NodeId{3}, PeerState::connected});
  }
  SECTION("it has another history") {
    member.tell(3, member.answer_of(3, 5));
    member.tell(3, member.grown_fork_of(3));
  }
  SECTION("it is no member") {
    member.node->on_peer({NodeId{9}, PeerState::connected});
    member.tell(9, member.answer_of(9, 5));
  }

  for (int round = 0; round < 4; ++round)
    member.win_election();

  CHECK(member.node->leads() == wins);
  CHECK(member.reported(Kind::member_ahead) == (wins ? 0 : 1));
}

}  // namespace raftkit::test::histories_test
