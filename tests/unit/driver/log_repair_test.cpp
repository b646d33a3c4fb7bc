// A member whose log has lost entries, and those that help it: rules L2 to L4 of docs/protocol.md.
#include "driver/peers/era.hpp"
#include "driver/repair/survey.hpp"
#include "lone_replica.hpp"

namespace raftkit::test::log_repair_test {

using Kind = LoneReplica::Kind;

const Proposal kIntact{EntryType::normal, Bytes::copy_of("command")};
const Proposal kHollow{EntryType::hollow, {}};
const Proposal kLost{EntryType::lost, {}};
constexpr std::uint32_t kTurn = 20;  // two election timeouts

Proposal change(MemberOperation operation, std::uint64_t member) {
  return {EntryType::membership,
          encode(MembershipChange{.steps = {{operation, {NodeId{member}}}}})};
}

Proposal publication(std::uint64_t member, bool is_witness = false) {
  return {EntryType::member_update, encode(Member{.id = NodeId{member}, .is_witness = is_witness})};
}

AppendRequest answer(const std::vector<EntryId>& ids, const Proposal& content = kIntact) {
  AppendRequest request;
  for (const EntryId id : ids)
    request.entries.push_back({id, content.type, content.payload});
  return request;
}

/// Of the entries 2 to 7, it has lost 3, 4 and 6.
struct Lacking : LoneReplica {
  explicit Lacking(std::uint64_t commit = 2) {
    options.digest_version = 1;
    store({kIntact, kLost, kLost, kIntact, kLost, kIntact}, commit).start();
  }
  void get_all(std::uint64_t from = 2) {
    hear(from, answer({at(2, 3), at(2, 4), at(2, 6), at(2, 7)}));
  }
  LoadedLog stored() { return log->load({}).value().value(); }
};

TEST_CASE("A member with a lost entry takes no part in Raft", "[driver][repair]") {
  Lacking member(7);
  member.hear(3, VoteRequest{VoteKind::election, at(3, 9)}, Term{3});
  member.hear(2, append_of(at(2, 2), {2, 2, 2, 2}, 6), Term{2});
  member.hear(2, HeartbeatRequest{Index{7}}, Term{2});
  member.hear(2, TimeoutNow{}, Term{2});
  member.hear(2, SnapshotRequest{{at(2, 9), member.members}}, Term{2});
  member.hear(2, HeartbeatResponse{0, Index{2}}, Term{1});
  member.repairs().repair({});
  member.tick(101);

  CHECK(std::ranges::all_of(member.ports.sent, [](auto& sent) { return sent.term <= Term{1}; }));
  CHECK(member.ports.snapshot_sends.empty());
  CHECK(member.ports.restarts == 0);
  CHECK(member.stored().hard_state == HardState{Term{2}, NodeId{2}, Index{7}});
  CHECK(member.node->applied_index() == Index{2});
  CHECK(member.node->refusal_of_callers() == Errc::damaged);
  CHECK(member.ports.health ==
        std::vector{Kind::entries_lost, Kind::refused, Kind::no_entry_source});
}

TEST_CASE("Lost entries are stored at once when the last one has arrived", "[driver][repair]") {
  Lacking member;
  CHECK(member.asks(4 * kTurn - 1).ends_with("3 for state 6"));
  member.hear(3, answer({at(2, 3), at(2, 4)}));
  CHECK(member.asks(kTurn - 1) == "3 for 6-6");
  CHECK(member.recover().value().lost.value().first == Index{3});

  member.get_all();
  member.offer(3, at(2, 9));
  CHECK(member.ports.restarts == 1);
  CHECK_FALSE(member.repairs().wants_state());
  member.start();
  member.get_all();

  CHECK(member.ports.sent.empty());
  CHECK(member.node->is_sound());
  CHECK(member.node->status().last == Index{7});
  CHECK(member.reported(Kind::log_whole) == 1);
}

TEST_CASE("Only a data member's entry with the same ID replaces a lost one", "[driver][repair]") {
  Lacking member;
  member.hear(2, answer({at(3, 3), at(2, 4)}));
  member.hear(2, answer({at(2, 3)}, kHollow));
  member.get_all(4);
  member.get_all(9);
  CHECK(member.asks(0).empty());
  CHECK(member.asks() == "2 for 3-4");
}

TEST_CASE("Each connected data member is asked for entries before any is asked for its state",
          "[driver][repair]") {
  Lacking member;
  member.hear(2, HeartbeatRequest{}, Term{2});
  CHECK(member.asks(kTurn) == "2 for 3-4");
  CHECK(member.asks() == "3 for 3-4");
  member.hear(3, AppendRequest{at(2, 5), {}, {}});
  CHECK(member.asks() == "2 for 3-4, 2 for state 6");
  member.hear(2, AppendRequest{at(3, 5), {}, {}});  // A later leader has replaced entry 6.
  CHECK(member.asks() == "2 for state 5");
  member.offer(2, at(2, 5));
  member.disconnect(2);
  CHECK(member.asks() == "3 for state 6");
  member.disconnect(3);
  CHECK(member.asks().empty());
}

TEST_CASE("A member that a lost entry has added is a source once it leads or campaigns",
          "[driver][repair]") {
  LoneReplica member;
  const Proposal addition = change(MemberOperation::make_voter, 5);
  const Term term = GENERATE(Term{2}, driver::next_era(Term{2}));  // as in a forced group
  PersistBatch ballot;
  ballot.hard_state = HardState{term, {}, Index{3}};
  REQUIRE(member.store({kLost, kIntact}, 3).log->write({&ballot, 1}));
  member.start();
  member.disconnect(2);
  member.disconnect(3);

  const auto call = GENERATE(values<Message>({HeartbeatRequest{}, VoteRequest{}}));
  for (const std::uint64_t caller : {5U, 5U, 6U})
    member.hear(caller, call, Term{term.value + 1});
  CHECK(member.asks(2 * kTurn) == "5 for 2-2, 6 for 2-2");
  member.hear(5, answer({at(2, 2)}, addition));
  member.start();

  CHECK(member.node->membership()->is_voter(NodeId{5}));
}

TEST_CASE("In a forced group, the introduction of a single node does not make it a source",
          "[driver][repair]") {
  LoneReplica member;
  member.options.is_hosted = true;
  const bool is_forced = GENERATE(false, true);
  const bool is_host = GENERATE(false, true);
  PersistBatch ballot;
  ballot.hard_state = HardState{is_forced ? driver::next_era(Term{2}) : Term{2}, {}, Index{3}};
  REQUIRE(member.store({kLost, kIntact}, 3).log->write({&ballot, 1}));
  member.start();
  member.disconnect(2);
  member.disconnect(3);

  REQUIRE(member.node->admit(
      {.node = NodeId{5}, .store = StoreId{5}, .knows_up_to = Index{3}, .is_host = is_host}));

  CHECK(member.asks() == (is_forced && !is_host ? "" : "5 for 2-2"));
}

TEST_CASE("A member with a lost entry remembers only so many newcomers", "[driver][repair]") {
  Lacking member;
  member.disconnect(2);
  member.disconnect(3);
  for (std::uint64_t caller = 10; caller <= 26; ++caller)
    member.hear(caller, HeartbeatRequest{}, Term{3});
  CHECK(member.asks() == to_string(NodeId{26}) + " for 3-4");
}

TEST_CASE("The repair of a log counts for the limit", "[driver][repair]") {
  LoneReplica member;
  member.options.max_repairs = 0;
  member.store({kLost, kIntact}).start();
  CHECK(member.ports.failures.size() == 1);
  CHECK(member.reported(Kind::entries_lost) == 0);
}

TEST_CASE("A state replaces lost entries only if nothing acknowledged goes with them",
          "[driver][repair]") {
  struct Row {
    EntryId state;
    std::uint64_t base;
    std::uint64_t last;
  };
  const Row row = GENERATE(values<Row>({{at(2, 5), 1, 7},
                                        {at(2, 6), 6, 7},
                                        {at(2, 9), 9, 9},
                                        {at(1, 9), 1, 7},
                                        {at(3, 4), 1, 7},
                                        {at(3, 5), 5, 5}}));
  Lacking member(4);

  member.offer(2, row.state);

  const LoadedLog log = member.stored();
  const bool is_taken = row.base > 1;
  CHECK(member.ports.restarts == (is_taken ? 1 : 0));
  CHECK(member.repairs().wants_state() == !is_taken);
  CHECK(log.base.index == Index{row.base});
  CHECK(log.last == Index{row.last});
  CHECK(log.hard_state.term == std::max(Term{2}, log.base.term));
  CHECK(log.hard_state.voted_for.has_value() == (log.hard_state.term == Term{2}));
}

TEST_CASE("A damaged log takes no state from another history", "[driver][repair]") {
  const auto lineage = [](EntryId id, std::uint64_t seed) {
    const Proposal mark = core::make_mark(seed, id.term);
    return core::extend_lineage({}, core::mark_of({id, mark.type, mark.payload}).value());
  };
  const bool is_mark_lost = GENERATE(false, true);
  const auto [mark, seed] =
      GENERATE(table<EntryId, std::uint64_t>({{at(2, 3), 1}, {at(2, 3), 5}, {at(3, 3), 1}}));
  LoneReplica member;
  member.store({kLost, is_mark_lost ? kLost : core::make_mark(1, Term{2}), kIntact, kLost}, 5);
  member.start();
  driver::MemberReport report;
  report.stamp = 1;
  report.history = core::History{lineage(mark, seed), Index{2}, Index{9}};
  Envelope offer{{}, NodeId{2}, NodeId{1}, {}, SnapshotRequest{{at(3, 9), member.members}}};
  offer.report = encode(report);

  member.node->receive(offer);
  member.settle();

  // Entry 2 may be a mark too, so only two marks of one term prove anything.
  const bool differs = !is_mark_lost && seed != 1;
  CHECK(member.reported(Kind::peer_differs) == (differs ? 1 : 0));
  CHECK(member.ports.restarts == (differs ? 0 : 1));
}

TEST_CASE("A state for a damaged log must list the member in its role", "[driver][repair]") {
  Membership without = *voters(3);
  without.voters.erase(without.voters.begin());
  without.members.erase(without.members.begin());
  Membership invalid = *voters(3);
  invalid.learners = invalid.voters;
  Lacking member;

  for (const MembershipPtr& members : {MembershipPtr(),
                                       std::make_shared<const Membership>(without),
                                       std::make_shared<const Membership>(invalid),
                                       voters_with_witness(3, 1)})
    member.hear(2, SnapshotRequest{{at(2, 9), members}});

  CHECK(member.ports.restarts == 0);
}

TEST_CASE("Damage to the state waits for the log, whose repair may replace the state by a copy",
          "[driver][repair]") {
  const bool is_replaced = GENERATE(false, true);
  const auto first = GENERATE(UntilRepaired::keep_serving, UntilRepaired::stop_serving);
  Lacking member(7);
  member.repairs().report_damage(Errc::damaged, first);
  member.repairs().report_damage(Errc::damaged, UntilRepaired::keep_serving);
  member.recovery.state_machine_applied = Index{is_replaced ? 2U : 7U};

  REQUIRE(member.snapshots->create({at(2, 6), member.members}).value()->commit());
  member.offer(3, at(2, 6));
  member.start();

  CHECK(member.origin() == NodeId{is_replaced ? 3U : 0U});
  CHECK(member.repairs().is_damaged() == !is_replaced);
  CHECK(member.node->is_sound() == (is_replaced || first == UntilRepaired::keep_serving));
}

TEST_CASE("A member's own snapshot is no new state after a log repair", "[driver][repair]") {
  Lacking member;
  const SnapshotMeta own{at(2, 2), member.members};
  REQUIRE(member.snapshots->create(own).value()->commit());
  REQUIRE(member.log->compact({}, own, Index{3}));
  member.repairs().report_damage(Errc::damaged);
  member.get_all();
  member.start();
  CHECK(member.repairs().is_damaged());
}

/// Returns the entries with which `source` answers a request up to index 7.
std::vector<Entry> sent_by(LoneReplica& source, std::uint64_t to, EntryId first) {
  source.hear(to, AppendResponse{Index{7}, AppendResponse::Rejection{first}});
  REQUIRE(source.ports.sent.size() == 1);
  const auto reply = std::get<AppendRequest>(std::exchange(source.ports.sent, {})[0].message);
  CHECK(reply.previous.index == (reply.entries.empty() ? Index{2} : first.index - 1));
  return {reply.entries.begin(), reply.entries.end()};
}

TEST_CASE("A source sends members the intact entries that they name", "[driver][repair]") {
  Lacking source;
  CHECK(sent_by(source, 2, at(2, 5)) == std::vector<Entry>{{at(2, 5), {}, kIntact.payload}});
  CHECK(sent_by(source, 4, at(2, 2)) == std::vector<Entry>{{at(2, 2), EntryType::hollow, {}}});
  for (const EntryId first : {at(2, 3), at(3, 5), at(1, 1), at(2, 8), at(0, 0)})
    CHECK(sent_by(source, 2, first).empty());

  const AppendResponse request{Index{7}, AppendResponse::Rejection{at(2, 7)}};
  source.hear(9, request);
  source.hear(2, request, Term{2});
  source.hear(2, AppendResponse{});
  CHECK(source.ports.sent.empty());

  source.node->receive({{}, NodeId{2}, NodeId{1}, driver::kRepairTerm, request});
  CHECK(sent_by(source, 2, at(2, 7)).size() == 1);  // Both requests get one answer.
}

TEST_CASE("A request for no entry reaches neither the source's log nor its core",
          "[driver][repair]") {
  LoneReplica source;
  source.store({kIntact}).start();
  const AppendResponse request{{}, AppendResponse::Rejection{}};
  CHECK(source.repairs().receive({{}, NodeId{2}, NodeId{1}, driver::kRepairTerm, request}));
  CHECK(source.ports.fetches.empty());
  CHECK(source.ports.sent.size() == 1);
}

TEST_CASE("A source sends no more entries than the transport carries", "[driver][repair]") {
  const std::size_t count = GENERATE(0U, 1U);
  LoneReplica source;
  source.options.self.settings.max_payload_bytes = kIntact.payload.size() - 1 + count;
  source.store({kIntact, kIntact}).start();
  CHECK(sent_by(source, 2, at(2, 2)).size() == count);
}

TEST_CASE("A log with lost entries starts only if it may name another data member",
          "[driver][repair]") {
  const auto starts = [](const std::vector<Proposal>& entries, std::uint64_t commit) {
    return LoneReplica(voters(1)).store(entries, commit).recover().has_value();
  };
  const Proposal addition = change(MemberOperation::make_voter, 2);
  const Proposal removal = change(MemberOperation::remove, 2);
  CHECK_FALSE(starts({kLost, publication(1), driver::DigestNote().to_proposal()}, 4));
  CHECK(starts({kLost, publication(2)}, 2));
  CHECK(starts({kLost, addition}, 2));
  CHECK(starts({kLost, addition, removal}, 3));
  CHECK_FALSE(starts({kLost, addition, removal}, 4));
}

TEST_CASE("Lost entries excuse no other reason to refuse a start", "[driver][repair]") {
  LoneReplica member;
  SECTION("repairs are off") {
    member.recovery.may_repair = false;
  }
  SECTION("a new cluster is forced") {
    member.recovery.is_forced = true;
  }
  SECTION("the log is older than the state") {
    member.recovery.state_machine_applied = Index{4};
  }
  CHECK_FALSE(member.store({kLost, kIntact}).recover());
}

TEST_CASE("A survey finds the role and the committed part of a damaged log", "[driver][repair]") {
  const auto survey = [](const std::vector<Proposal>& entries) {
    LoneReplica member;
    LogStorage& log = *member.store(entries).log;
    return driver::survey(log, {}, log.load({}).value().value(), NodeId{1}).value();
  };
  CHECK(survey({kIntact, kIntact, kLost}).intact.last == at(2, 2));
  CHECK(survey({kIntact, kIntact, kLost}).lost.settled == Index{2});
  CHECK(survey({kLost, kIntact}).lost.settled == Index{1});
  CHECK(survey({kLost, kIntact}).is_witness == false);
  CHECK(survey({kLost, kHollow}).is_witness == true);
  CHECK(survey({kLost, publication(1, true), publication(2)}).is_witness == true);

  std::vector<Proposal> large(513, {EntryType::normal, Bytes::copy_of(std::string(1 << 20, 'l'))});
  large.front() = kLost;
  CHECK(survey(large).lost.tail.empty());
}

}  // namespace raftkit::test::log_repair_test
