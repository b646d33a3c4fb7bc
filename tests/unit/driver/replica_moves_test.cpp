// The steps of a move, and what each refuses. A member's host has the member's ID here, unless a
// move has added it; such a member never runs.
#include <memory>
#include <string>
#include <vector>

#include <catch2/catch.hpp>

#include "support/driver_group.hpp"
#include "support/printing.hpp"

namespace raftkit::test::replica_moves_test {

using Port = DriverGroup::Port;
using Ids = std::vector<std::uint64_t>;

constexpr int kPatienceTicks = 200;  // well over the request timeout

struct Setup {
  bool promotes_learners = false;
  bool has_witness = false;  ///< member 3
  bool has_small_queues = false;
};

std::vector<std::string> urls_of(std::uint64_t host) {
  return {"host" + std::to_string(host)};
}

MembershipPtr three_founders(Setup setup) {
  Membership founders;
  for (std::uint64_t id = 1; id <= 3; ++id) {
    founders.voters.emplace_back(id);
    founders.members.push_back(
        {.id = NodeId{id}, .peer_urls = urls_of(id), .is_witness = setup.has_witness && id == 3});
  }
  return std::make_shared<const Membership>(founders);
}

/// Member 1 leads members 2 and 3. Nodes 4 and 5 wait to be added.
struct Group : DriverGroup {
  explicit Group(Setup setup = {})
      : DriverGroup({.tune =
                         [setup](driver::DriverOptions& options) {
                           options.promote_learners = setup.promotes_learners;
                           options.raft.pre_vote = options.raft.check_quorum = true;
                           if (!setup.has_small_queues) return;
                           options.max_pending_bytes = 1'000;
                           options.max_pending_reads = 2;
                         },
                     .joining = {4, 5},
                     .founders = three_founders(setup)}) {
    elect(1);
    tick_all(4);
  }

  struct Hosts {
    std::uint64_t by = 1;
    std::uint64_t from = 0;
    std::uint64_t to = 0;
    std::uint64_t at = to;  ///< whose address `to` has
  };
  std::shared_ptr<Answer> move(Hosts hosts, detail::CallPtr call = {}) {
    auto answer = std::make_shared<Answer>();
    const raftkit::Member to{
        .id = NodeId{77 + hosts.to}, .peer_urls = urls_of(hosts.at), .host = NodeId{hosts.to}};
    node(hosts.by).moves().add(
        {NodeId{hosts.from}, to, std::move(call)},
        [answer](error_code code) { *answer = {code, {}, {}, answer->count + 1}; });
    settle();
    return answer;
  }
  error_code outcome(const std::shared_ptr<Answer>& answer) {
    for (int tick = 0; tick < kPatienceTicks && answer->count == 0; ++tick)
      tick_all();
    REQUIRE(answer->count == 1);
    return answer->code;
  }
  void alter(MemberOperation operation, std::uint64_t member) {
    REQUIRE_FALSE(outcome(change(1, operation, member)));
  }
  void disconnect(std::uint64_t id) {
    hold(id, Port::network);
    for (std::uint64_t other = 1; other <= 5; ++other)
      node(other).on_peer({NodeId{id}, PeerState::disconnected});
  }

  Ids voters() {
    Ids hosts;
    for (const NodeId voter : node(1).membership()->voters)
      hosts.push_back(node(1).membership()->find(voter)->host_id().value);
    return hosts;
  }
  /// Returns 0 if the host has no member.
  std::uint64_t member_on(std::uint64_t host) {
    for (const raftkit::Member& member : node(1).membership()->members) {
      if (member.host_id() == NodeId{host}) return member.id.value;
    }
    return 0;
  }
};

TEST_CASE("A move replaces its source when the target has caught up, however long that takes",
          "[driver][moves]") {
  Group group;
  const std::uint64_t by = GENERATE(1U, 2U, 3U);
  group.hold(4, Port::network);
  group.alter(MemberOperation::make_learner, 4);

  const auto moved = group.move({.by = by, .from = 3, .to = 4});
  group.tick_all(kPatienceTicks);
  CHECK(moved->count == 0);
  CHECK(group.voters() == Ids{1, 2, 3});
  CHECK(group.metrics().counters[CounterMetric::proposals_failed] < 5);  // One step runs at a time.
  group.resume(4, Port::network);

  CHECK_FALSE(group.outcome(moved));
  CHECK(group.voters() == Ids{1, 2, 4});
  CHECK_FALSE(group.outcome(group.move({.from = 3, .to = 4})));
}

TEST_CASE("Callers who fill every queue do not keep a replica from moving", "[driver][moves]") {
  enum class Full : std::uint8_t { proposals, reads, memory };
  const Full full = GENERATE(Full::proposals, Full::reads, Full::memory);
  Group group({.has_small_queues = true});
  group.alter(MemberOperation::make_learner, 4);
  group.node(1).set_short_of_memory(full == Full::memory);

  group.hold(1, Port::network);
  const auto last = std::make_shared<error_code>();
  const auto note = [last](error_code code, const auto&) { *last = code; };
  for (int each = 0; each < 10; ++each) {
    full == Full::reads ? group.node(1).read_index(note)
                        : group.node(1).propose(Bytes::copy_of("c"), note);
  }
  REQUIRE(*last == Errc::overloaded);

  const auto added = group.change(1, MemberOperation::make_learner, 5);
  const auto moved = group.move({.from = 3, .to = 4});
  const auto failures = group.metrics().counters[CounterMetric::reads_failed];
  group.tick(1);
  CHECK(group.metrics().counters[CounterMetric::reads_failed] == failures);
  group.resume(1, Port::network);

  CHECK_FALSE(group.outcome(added));
  CHECK_FALSE(group.outcome(moved));
  CHECK(group.voters() == Ids{1, 2, 4});
}

TEST_CASE("A member that moves away need not see the end of the joint phase", "[driver][moves]") {
  Group group;
  group.alter(MemberOperation::make_learner, 4);
  group.tick_all(2);
  group.hold(1, Port::state_machine);

  CHECK_FALSE(group.outcome(group.move({.by = 3, .from = 3, .to = 4})));

  CHECK(group.node(3).membership()->is_joint());
}

TEST_CASE("Only so many moves wait at one member", "[driver][moves]") {
  Group group;
  for (int count = 0; count < 100; ++count)
    REQUIRE(group.move({.from = 3, .to = 9})->count == 0);

  CHECK(group.move({.from = 3, .to = 9})->code == Errc::overloaded);
}

TEST_CASE("A move keeps its source while the target does not run", "[driver][moves]") {
  Group group({.promotes_learners = true});
  SECTION("the move has added it") {}
  SECTION("the source is down") {
    group.disconnect(3);
  }
  SECTION("it is a voter") {
    group.alter(MemberOperation::make_voter, 9);
  }

  CHECK(group.outcome(group.move({.from = 3, .to = 9})) == Errc::not_caught_up);

  CHECK(group.member_on(9) != 0);
  CHECK(group.node(1).membership()->is_voter(NodeId{3}));
}

TEST_CASE("A move between two voters removes one only if the leader promotes learners",
          "[driver][moves]") {
  const bool promotes = GENERATE(false, true);
  Group group({.promotes_learners = promotes});

  const error_code code = group.outcome(group.move({.from = 3, .to = 2}));

  CHECK(code == (promotes ? error_code() : make_error_code(Errc::already_exists)));
  CHECK(group.voters() == (promotes ? Ids{1, 2} : Ids{1, 2, 3}));
}

TEST_CASE("A move keeps its source while the promoted target does not work", "[driver][moves]") {
  Group group({.promotes_learners = true});
  group.alter(MemberOperation::make_voter, 4);
  group.tick_all(4);
  const bool is_full = GENERATE(false, true);
  is_full ? group.node(4).log_is_full(Errc::out_of_space) : group.disconnect(4);
  group.tick_all(4);

  CHECK(group.outcome(group.move({.from = 3, .to = 4})) ==
        (is_full ? Errc::out_of_space : Errc::not_caught_up));

  CHECK(group.voters() == Ids{1, 2, 3, 4});
}

TEST_CASE("A witness and a data member do not replace each other", "[driver][moves]") {
  Group group({.promotes_learners = true, .has_witness = true});

  CHECK(group.outcome(group.move({.from = 3, .to = 2})) == Errc::already_exists);
  CHECK(group.outcome(group.move({.from = 2, .to = 3})) == Errc::already_exists);
  CHECK(group.voters() == Ids{1, 2, 3});
}

TEST_CASE("A move adds nothing unless its source is a voter, or it has none", "[driver][moves]") {
  Group group;
  group.alter(MemberOperation::make_learner, 4);

  CHECK(group.outcome(group.move({.from = 4, .to = 9})) == Errc::invalid_argument);
  CHECK(group.outcome(group.move({.from = 8, .to = 9})) == Errc::peer_not_found);
  group.alter(MemberOperation::make_voter, 4);
  group.tick_all(2);
  CHECK(group.member_on(9) == 0);
  group.move({.from = 0, .to = 9});
  CHECK(group.member_on(9) != 0);
}

TEST_CASE("A move whose learner is removed brings no member ID back", "[driver][moves]") {
  Group group;
  const auto moved = group.move({.from = 3, .to = 9});
  const std::uint64_t first = group.member_on(9);
  REQUIRE(first != 0);

  SECTION("before the move has seen it, so that it takes its step for lost") {
    group.change(1, MemberOperation::remove, first);
    group.settle();
    group.tick_all(2);
    CHECK(group.member_on(9) != 0);
    CHECK(group.member_on(9) != first);
  }
  SECTION("afterwards, which calls it off") {
    group.tick_all(2);
    group.alter(MemberOperation::remove, first);
    CHECK(group.outcome(moved) == Errc::peer_not_found);
    CHECK(group.member_on(9) == 0);
  }
}

TEST_CASE("The last call of a move decides the address of a target that has not run",
          "[driver][moves]") {
  Group group;
  group.move({.by = 1, .from = 3, .to = 9, .at = 8});
  const NodeId learner{group.member_on(9)};

  group.outcome(group.move({.by = 2, .from = 3, .to = 9}));

  REQUIRE(group.node(1).membership()->is_learner(learner));
  CHECK(group.node(1).membership()->find(learner)->peer_urls == urls_of(9));
}

TEST_CASE("A move does not change the address of a target that has run", "[driver][moves]") {
  Group group;
  const raftkit::Member learner{.id = NodeId{4}, .peer_urls = urls_of(4)};
  group.request_change(1, {.steps = {{MemberOperation::make_learner, learner}}});
  group.tick_all(4);

  CHECK_FALSE(group.outcome(group.move({.from = 3, .to = 4, .at = 8})));

  CHECK(group.node(1).membership()->find(NodeId{4})->peer_urls == urls_of(4));
}

TEST_CASE("A move to another host calls off the unfinished one from the same host",
          "[driver][moves]") {
  Group group;
  const bool has_taken_address = GENERATE(false, true);
  if (has_taken_address) group.disconnect(3);
  const auto first = group.move({.by = 1, .from = 3, .to = 8, .at = has_taken_address ? 3U : 8U});
  group.tick_all(GENERATE(0, 2));
  group.move({.by = 1, .from = 2, .to = 7});
  REQUIRE(group.member_on(8) != 0);

  group.move({.by = 2, .from = 3, .to = 9});

  CHECK(group.outcome(first) == Errc::peer_not_found);
  CHECK(group.member_on(8) == 0);
  CHECK((group.member_on(9) != 0 && group.member_on(7) != 0));
}

TEST_CASE("A move replaces the idle learner of a move from another host", "[driver][moves]") {
  Group group;
  const auto [first, from] =
      GENERATE(table<std::uint64_t, std::uint64_t>({{3, 0}, {3, 2}, {0, 2}}));
  const auto earlier = group.move({.from = first, .to = 9});
  const std::uint64_t learner = group.member_on(9);

  const auto later = group.move({.by = 2, .from = from, .to = 9});

  CHECK(group.outcome(later) == Errc::not_caught_up);
  CHECK(group.member_on(9) != learner);
  CHECK(group.member_on(9) != 0);
  CHECK(group.outcome(earlier).failed());
  CHECK(group.voters() == Ids{1, 2, 3});
}

TEST_CASE("A move waits for another move whose learner is catching up", "[driver][moves]") {
  Group group;
  group.move({.from = 3, .to = 9});
  const NodeId learner{group.member_on(9)};
  const auto later = group.move({.from = 2, .to = 9});

  driver::MemberReport report;
  report.health.awaits_snapshot = true;
  for (report.stamp = 1; report.stamp < kPatienceTicks; ++report.stamp) {
    Envelope news{{}, learner, NodeId{1}, Term{0}, HeartbeatResponse{}};
    news.report = encode(report);
    group.node(1).receive(news);
    group.tick_all();
  }
  CHECK(later->count == 0);
  REQUIRE(group.member_on(9) == learner.value);

  group.alter(MemberOperation::make_voter, learner.value);
  CHECK(group.outcome(later) == Errc::already_exists);
}

TEST_CASE("A move without a source leaves another move's learner alone", "[driver][moves]") {
  Group group;
  group.move({.from = 3, .to = 9});

  CHECK(group.outcome(group.move({.from = 7, .to = 9})) == Errc::already_exists);
}

TEST_CASE("A move removes no learner that has been promoted meanwhile", "[driver][moves]") {
  Group group;
  group.move({.by = 1, .from = 3, .to = 8});
  const std::uint64_t learner = group.member_on(8);
  // Member 2 decides on its step, and keeps the proposal until its leader is connected again.
  group.node(2).on_peer({NodeId{1}, PeerState::disconnected});
  group.move({.by = 2, .from = 3, .to = 9});
  group.alter(MemberOperation::make_voter, learner);

  group.node(2).on_peer({NodeId{1}, PeerState::connected});
  group.tick_all(4);

  CHECK(group.node(1).membership()->is_voter(NodeId{learner}));
}

TEST_CASE("A move takes no step after its caller has given up", "[driver][moves]") {
  struct Call final : detail::Call {
    bool begin() override { return true; }
    void take_back() override {}
    [[nodiscard]] bool has_ended() const override { return true; }
  };
  Group group;

  group.move({.from = 3, .to = 9}, std::make_shared<Call>());
  group.tick_all(2);

  CHECK(group.member_on(9) == 0);
}

TEST_CASE("A member that is cut off does not judge a move by what it knows", "[driver][moves]") {
  Group group;
  group.disconnect(2);
  group.alter(MemberOperation::remove, 3);

  CHECK(group.outcome(group.move({.by = 2, .from = 0, .to = 3})));
}

TEST_CASE("A move waits for the end of a joint phase", "[driver][moves]") {
  Group group;
  const MembershipChange swap{.transition = Transition::joint_explicit,
                              .steps = {{MemberOperation::make_voter, {NodeId{4}}},
                                        {MemberOperation::remove, {NodeId{3}}}}};
  REQUIRE_FALSE(group.outcome(group.request_change(1, swap)));
  group.tick_all(4);

  const auto moved = group.move({.from = 3, .to = 4});
  group.tick_all(4);
  CHECK(moved->count == 0);
  group.request_change(1, {});

  CHECK_FALSE(group.outcome(moved));
}

TEST_CASE("A witness is replaced at once, but only while the others are a quorum",
          "[driver][moves]") {
  Group group({.has_witness = true});
  const bool is_needed = GENERATE(false, true);
  if (is_needed) group.disconnect(2);

  const error_code code = group.outcome(group.move({.from = 3, .to = 9}));

  CHECK(code == (is_needed ? Errc::peer_unreachable : Errc::not_caught_up));
  CHECK(group.voters() == (is_needed ? Ids{1, 2, 3} : Ids{1, 2, 9}));
  CHECK(group.node(1).membership()->is_witness(NodeId{group.member_on(is_needed ? 3 : 9)}));
}

TEST_CASE("Only a source that is down gives its address to the target", "[driver][moves]") {
  Group group;

  CHECK(group.outcome(group.move({.by = 1, .from = 3, .to = 9, .at = 3})) == Errc::already_exists);
  CHECK(group.outcome(group.move({.by = 3, .from = 3, .to = 9, .at = 3})) == Errc::already_exists);
  CHECK(group.voters() == Ids{1, 2, 3});
  group.disconnect(3);
  group.move({.by = 1, .from = 3, .to = 9, .at = 3});
  group.tick_all(2);
  CHECK(group.voters() == Ids{1, 2});
  CHECK(group.member_on(9) != 0);
}

TEST_CASE("A move that another change overtakes does not claim success", "[driver][moves]") {
  Group group;
  group.alter(MemberOperation::make_learner, 5);
  group.hold(4, Port::network);
  group.alter(MemberOperation::make_learner, 4);
  const auto moved = group.move({.by = GENERATE(3U, 5U), .from = 3, .to = 4});
  group.tick_all(2);

  SECTION("the target is promoted, and the source stays") {
    group.alter(MemberOperation::make_voter, 4);
  }
  SECTION("the source is removed, and the target is still a learner") {
    group.alter(MemberOperation::remove, 3);
    group.disconnect(4);
  }

  CHECK(group.outcome(moved));
}

}  // namespace raftkit::test::replica_moves_test
