// A member that starts with a verdict: rule H4 of docs/protocol.md.
#include "reported_replica.hpp"

namespace raftkit::test::probation_test {

using base::Verdict;
using driver::MemberReport;
using Kind = LoneReplica::Kind;
using Reason = Verdict::Reason;

/// Member 2 is its accuser.
struct Accused : ReportedReplica {
  explicit Accused(Reason reason) : Accused(Verdict(reason, NodeId{2}).as_vote()) {}
  explicit Accused(NodeId record) {
    vote = record;
    begin();
  }

  bool votes_for(EntryId last, Term term = Term{3}) {
    ports.sent.clear();
    hear(3, VoteRequest{VoteKind::election, last}, term);
    return std::ranges::any_of(ports.sent, [](const Envelope& each) {
      const auto* response = std::get_if<VoteResponse>(&each.message);
      return response != nullptr && response->granted;
    });
  }
};

Catch::Generators::GeneratorWrapper<Reason> all_reasons() {
  return Catch::Generators::values({Reason::lost_entries,
                                    Reason::other_directory,
                                    Reason::only_copy,
                                    Reason::duplicate,
                                    Reason::outdated,
                                    Reason::other_history});
}

TEST_CASE("A verdict names its reason and its accuser", "[driver][probation]") {
  const NodeId accuser{0x1234'5678'9abc'def0};
  const NodeId stored = Verdict(Reason::only_copy, accuser).as_vote();

  CHECK(stored == NodeId{0xffff'ff03'9abc'def0});
  CHECK_THAT(Verdict::in_vote(stored).value().describe(),
             Catch::Contains("only copy") && Catch::EndsWith("9abcdef0"));
  for (const NodeId vote :
       {NodeId{0x3'0000'0001}, base::kUnknownVote, NodeId{0xffff'ff07'0000'0001}})
    CHECK_FALSE(Verdict::in_vote(vote));
}

TEST_CASE("A member with a verdict takes no part until its accuser accepts it",
          "[driver][probation]") {
  Accused member(GENERATE(all_reasons()));
  member.hear(3, append_of(at(2, 4), {2}, 5), Term{2});
  member.ports.sent.clear();
  member.tick(50);
  CHECK(std::holds_alternative<VoteRequest>(member.ports.sent.at(0).message));
  CHECK_FALSE(member.votes_for(at(2, 9)));
  CHECK(member.node->soft_state().role == Role::follower);
  CHECK(member.node->status().last == Index{4});
  CHECK(member.own_report(3).has_verdict);
  CHECK_FALSE(member.own_report(3).health.has_state());
  CHECK(member.metrics.gauges[GaugeMetric::has_verdict] == 1);

  MemberReport leaders = member.answer_of(2);
  leaders.leads = leaders.has_leader = true;
  member.tell(2, leaders);

  CHECK_FALSE(member.stored_verdict());
  CHECK(member.ports.health == std::vector{Kind::verdict_stands, Kind::verdict_lifted});
  CHECK(member.metrics.gauges[GaugeMetric::has_verdict] == 0);
  CHECK_FALSE(member.votes_for(at(2, 9), Term{2}));  // The verdict has overwritten that vote.
  CHECK(member.votes_for(at(2, 9)));
}

TEST_CASE("A member that fails before its verdict is lifted keeps it", "[driver][probation]") {
  Accused member(Reason::outdated);
  Envelope envelope = driver::bare_report().between(NodeId{2}, NodeId{1});
  envelope.report = encode(member.answer_of(2));
  member.node->receive(std::move(envelope));
  const bool fails = GENERATE(false, true);

  if (fails) member.node->fail(Errc::io_error);
  member.settle();

  CHECK(member.stored_verdict().has_value() == fails);
}

TEST_CASE("An accuser that has not compared the histories does not vouch", "[driver][probation]") {
  Accused member(Reason::outdated);
  MemberReport report = member.answer_of(2);
  SECTION("it confirms an earlier report") {
    --report.echo;
  }
  SECTION("it confirms the report of another process") {
    report.echo += 1'000;
  }
  SECTION("it sends no history") {
    report.history.reset();
  }
  SECTION("its history differs") {
    report.history = member.fork_of(3).history;
  }
  SECTION("its lineage does not reach back to this member's") {
    for (std::uint64_t each = 0; each < core::kMaxMarks; ++each)
      report.history->lineage =
          core::extend_lineage(report.history->lineage, {at(9 + each, 9 + each), 1});
  }

  member.tell(2, report);

  CHECK(member.stored_verdict());
}

TEST_CASE("The reason decides whether another member than the accuser may vouch",
          "[driver][probation]") {
  const Reason reason = GENERATE(all_reasons());
  Accused member(reason);
  MemberReport report = member.answer_of(3);
  std::set<Reason> lifted;
  SECTION("it has no leader") {
    lifted = {Reason::only_copy};
  }
  SECTION("it has a verdict itself") {
    report.has_verdict = true;
  }
  SECTION("it has committed less") {
    report.history->settled = Index{3};
  }
  SECTION("it has committed less, but holds the entries or others") {
    report.history->settled = Index{3};
    report.last = at(GENERATE(2U, 3U), 4);
    if (report.last.term == Term{2}) lifted = {Reason::only_copy};
  }
  SECTION("it follows") {
    report.has_leader = true;
    lifted = {Reason::only_copy, Reason::other_history};
  }
  SECTION("it leads, but has not committed its mark") {
    report.has_leader = report.leads = true;
    report.term = Term{3};
    lifted = {Reason::only_copy, Reason::other_history};
  }
  SECTION("it leads") {
    report.has_leader = report.leads = true;
    lifted = {Reason::only_copy, Reason::duplicate, Reason::lost_entries, Reason::other_history};
  }

  member.tell(3, report);

  CHECK(member.stored_verdict().has_value() != lifted.contains(reason));
}

TEST_CASE("A verdict stays until the member has what its voucher has committed",
          "[driver][probation]") {
  Accused member(Reason::lost_entries);
  member.tell(2, member.answer_of(2, 5));
  member.win_election();
  CHECK(member.node->soft_state().role == Role::pre_candidate);
  CHECK_FALSE(member.votes_for(at(2, 4)));
  CHECK(member.votes_for(at(2, 5)));
  CHECK(member.stored_verdict());

  SECTION("it catches up") {
    member.hear(3, append_of(at(2, 4), {2}, 5), Term{3});
  }
  SECTION("the voucher was a copy") {
    member.tell(2, member.answer_of(2, 4));
  }

  CHECK(member.log->load({}).value().value().hard_state.voted_for == NodeId{3});
}

TEST_CASE("Only the voucher can change the goal of a verdict, and only downwards",
          "[driver][probation]") {
  Accused member(Reason::lost_entries);
  member.tell(2, member.answer_of(2, 5));

  SECTION("another peer has less") {
    member.tell(3, member.answer_of(3, 4));
    CHECK(member.stored_verdict());
    CHECK_FALSE(member.votes_for(at(2, 4)));
  }
  SECTION("the voucher has gone on") {
    member.tell(2, member.answer_of(2, 9));
    member.hear(3, append_of(at(2, 4), {2}, 5), Term{3});
    CHECK_FALSE(member.stored_verdict());
  }
}

TEST_CASE("A member that needs all voters must reach the one that has most",
          "[driver][probation]") {
  Accused member(Reason::duplicate);
  const bool is_first_ahead = GENERATE(false, true);

  member.tell(2, member.answer_of(2, is_first_ahead ? 5 : 4));
  member.tell(3, member.answer_of(3, is_first_ahead ? 4 : 5));

  CHECK_FALSE(member.node->probation().is_waiting());
  CHECK(member.stored_verdict());
}

TEST_CASE("A member can wait for the end of its verdict without a restart", "[driver][probation]") {
  ReportedReplica member;
  member.options.waits_with_verdict = true;
  member.begin();
  const MemberReport before = member.answer_of(2);
  const auto vouch = [&](MemberReport report) {
    report.stamp = ++member.stamps;
    report.leads = report.has_leader = true;
    member.tell(2, report);
  };

  for (int each = 0; each < 2; ++each)
    member.hear(2, HeartbeatRequest{Index{9}}, Term{2});

  CHECK(member.stored_verdict().value().reason == Reason::lost_entries);
  CHECK_FALSE(member.node->soft_state().leader);
  CHECK(member.metrics.gauges[GaugeMetric::has_verdict] == 1);
  vouch(before);
  CHECK(member.node->probation().is_waiting());

  for (int each = 0; each < 2; ++each)
    vouch(member.answer_of(2, 5));
  REQUIRE_FALSE(member.node->probation().is_waiting());
  member.hear(2, HeartbeatRequest{Index{9}}, Term{2});
  CHECK(member.node->probation().is_waiting());

  for (int each = 0; each < 2; ++each)
    vouch(member.answer_of(2, 5));
  member.hear(2, append_of(at(2, 4), {2}, 5), Term{2});
  CHECK_FALSE(member.stored_verdict());
  CHECK(member.ports.health == std::vector{Kind::verdict_stored, Kind::verdict_lifted});
  CHECK(member.ports.failures.empty());
}

TEST_CASE("A leader forgets what a member has acknowledged while that waits with a verdict",
          "[driver][probation]") {
  ReportedReplica leader;
  leader.begin();
  leader.win_election();
  leader.acknowledge_all();
  const Index commit = leader.node->status().commit;
  MemberReport report = leader.answer_of(2);
  report.has_verdict = GENERATE(false, true);
  const bool waits = GENERATE(false, true);
  if (waits) report.health = {{}, driver::Condition::unsound, Errc::history_mismatch};

  leader.tell(2, report);

  const RaftStatus status = leader.node->status();
  const auto progress = std::ranges::find(status.progress, NodeId{2}, &ProgressStatus::node);
  CHECK((progress->match == Index{0}) == (report.has_verdict && waits));
  CHECK(status.commit == commit);
}

TEST_CASE("A duplicate, or a member that 0.5.0 has barred, needs all other voters",
          "[driver][probation]") {
  Accused member(GENERATE(NodeId{~std::uint64_t{0}},
                          NodeId{~std::uint64_t{2}},
                          Verdict(Reason::duplicate, NodeId{2}).as_vote()));
  member.tell(2, member.answer_of(2));
  CHECK(member.stored_verdict());
  member.tell(3, member.answer_of(3));
  CHECK_FALSE(member.stored_verdict());
}

TEST_CASE("A member that has lost entries also needs the uncommitted ones of its voucher",
          "[driver][probation]") {
  const Reason reason = GENERATE(Reason::lost_entries, Reason::outdated);
  Accused member(reason);
  MemberReport report = member.answer_of(2);
  report.last = at(2, 5);
  member.tell(2, report);
  CHECK(member.stored_verdict().has_value() == (reason == Reason::lost_entries));
}

TEST_CASE("The right store ID still ends the verdict of 0.5.0 for a mistyped one",
          "[driver][probation]") {
  ReportedReplica member;
  member.vote = NodeId{~std::uint64_t{GENERATE(1U, 2U)}};
  const StoreId published{GENERATE(1U, 8U)};
  member.store({{EntryType::member_update, encode(Member{.id = NodeId{1}, .store = published})}})
      .start();
  CHECK((member.reported(Kind::verdict_stands) == 0) ==
        (member.vote == base::kMistypedStore && published == StoreId{1}));
}

TEST_CASE("A member that meets the cause again keeps its verdict", "[driver][probation]") {
  Accused member(Reason::lost_entries);
  member.tell(2, member.answer_of(2, 5));
  member.tell(2, member.answer_of(2, 4), {Term{2}, HeartbeatRequest{Index{9}}});
  CHECK(member.has_stopped_for(Reason::lost_entries, 2));
}

TEST_CASE("The voters cannot vouch in place of an accuser that they do not know",
          "[driver][probation]") {
  Accused member(Verdict(Reason::outdated, NodeId{9}).as_vote());
  for (const std::uint64_t peer : {2U, 3U})
    member.tell(peer, member.answer_of(peer));
  CHECK(member.stored_verdict());
}

TEST_CASE("An operator withdraws any verdict", "[driver][probation]") {
  Accused member(GENERATE(all_reasons()));
  member.options.withdraws_verdict = true;
  member.node.reset();
  member.start();
  CHECK(member.reported(Kind::verdict_withdrawn) == 1);
  CHECK_FALSE(member.stored_verdict());
}

TEST_CASE("A clone does not take the place of an original that has come further",
          "[driver][probation]") {
  const Reason reason = GENERATE(Reason::duplicate, Reason::lost_entries);
  Accused member(reason);
  MemberReport report = member.answer_of(2);
  report.receiver_applied = Index{GENERATE(4U, 5U)};

  member.tell(2, report);

  CHECK(member.has_stopped_for(Reason::duplicate, 2) ==
        (reason == Reason::duplicate && report.receiver_applied == Index{5}));
}

TEST_CASE("A peer with a verdict learns the history, and how far its member has come",
          "[driver][probation]") {
  ReportedReplica member;
  member.begin();
  const bool has_leader = GENERATE(false, true);
  if (has_leader) member.hear(3, HeartbeatRequest{}, Term{2});
  MemberReport original = member.answer_of(2);
  original.health.applied = Index{4};
  member.tell(2, original);
  MemberReport copy = member.answer_of(2);
  copy.has_verdict = GENERATE(false, true);
  copy.wants_echo = true;

  member.tell(2, copy, driver::progress_question(Term{2}));

  const MemberReport answer = driver::decode_report(member.ports.sent.back().report).value();
  CHECK(answer.history.has_value() == copy.has_verdict);
  CHECK(answer.last == (copy.has_verdict && !has_leader ? at(2, 4) : EntryId{}));
  CHECK(answer.receiver_applied == Index{copy.has_verdict ? 4U : 0U});
}

TEST_CASE("A verdict outlasts the repair of the log", "[driver][probation]") {
  ReportedReplica member;
  member.vote = Verdict(Reason::outdated, NodeId{2}).as_vote();
  member.options.withdraws_verdict = GENERATE(false, true);
  const Proposal command = ReportedReplica::command();
  member.store({ReportedReplica::mark(), {EntryType::lost, {}}, command}, 4).start();
  member.tick();

  SECTION("by entries") {
    AppendRequest missing;
    missing.entries.push_back({at(2, 3), command.type, command.payload});
    member.hear(2, missing);
  }
  SECTION("by a state of a later term") {
    member.offer(2, at(5, 9));
  }

  CHECK(member.ports.restarts == 1);
  CHECK(member.stored_verdict());
}

}  // namespace raftkit::test::probation_test
