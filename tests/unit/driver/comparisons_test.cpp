// A comparison of digests, from its question to its verdict.
#include <optional>
#include <vector>

#include <catch2/catch.hpp>

#include "lone_replica.hpp"

namespace raftkit::test::comparisons_test {

/// Member 1 leads, and its question is committed. Member 4 is a witness.
struct Asked : DriverGroup {
  explicit Asked(std::uint32_t version_of_third = 1)
      : DriverGroup({.tune =
                         [version_of_third](driver::DriverOptions& options) {
                           options.digest_version =
                               options.self.id == NodeId{3} ? version_of_third : 1;
                         },
                     .founders = voters_with_witness(4, 4)}) {
    elect(1);
    tick_all(2);
    ask(1);
    tick_all(2);
  }

  void ask(std::uint64_t member) {
    node(member).comparisons().ask([this](error_code code, const DigestComparison& result) {
      outcome = code;
      verdict = result;
    });
  }
  void answer(std::uint64_t member, std::uint64_t digest) {
    node(member).comparisons().answer(ports(member).digest_round, digest);
    tick_all(2);
  }
  void outwait_deadline() { tick_all(100); }

  std::optional<error_code> outcome;
  DigestComparison verdict;
};

TEST_CASE("A verdict names the member whose digest of the same version differs",
          "[driver][repair]") {
  const bool is_comparable = GENERATE(false, true);
  Asked group(is_comparable ? 1 : 2);
  const Index question = group.node(1).status().last;
  group.answer(2, 7);
  group.answer(3, 8);
  group.outwait_deadline();
  CHECK_FALSE(group.outcome);  // The deadline depends on how long member 1 needs.

  group.answer(1, 7);

  CHECK(group.outcome == error_code());
  CHECK(group.verdict.index == question);
  CHECK(group.verdict.agreeing == std::vector{NodeId{1}, NodeId{2}});
  CHECK(group.node(3).is_sound() == !is_comparable);
  CHECK(group.node(1).comparisons().is_due() == is_comparable);
  CHECK(group.node(2).comparisons().latest() != nullptr);
}

TEST_CASE("A verdict waits for a connected data member until the deadline", "[driver][repair]") {
  Asked group;
  group.answer(1, 7);
  group.answer(2, 7);
  CHECK_FALSE(group.outcome);

  SECTION("the deadline passes") {
    group.outwait_deadline();
  }
  SECTION("the connection breaks") {
    group.node(1).on_peer({NodeId{3}, PeerState::disconnected});
    group.tick_all(3);
  }
  CHECK(group.verdict.has_majority);
}

TEST_CASE("A verdict that is slow to commit is proposed once", "[driver][repair]") {
  Asked group;
  for (const std::uint64_t member : {1U, 2U, 3U})
    group.node(member).comparisons().answer(group.ports(member).digest_round, 7);
  group.settle();
  const Index last_answer = group.node(1).status().last;
  group.hold(1, DriverGroup::Port::network);

  group.tick(1, 3);

  CHECK(group.node(1).status().last == last_answer + 1);
}

TEST_CASE("A comparison fails only with an entry of the member that asked", "[driver][repair]") {
  Asked group;
  group.is_lost = [](const Envelope& sent) {
    return std::holds_alternative<ProposeRequest>(sent.message);
  };
  group.answer(2, 7);
  group.outwait_deadline();
  CHECK_FALSE(group.outcome);

  group.ask(2);
  group.outwait_deadline();

  CHECK(group.outcome == make_error_code(Errc::commit_unknown));
  CHECK(group.node(2).comparisons().is_due());
}

TEST_CASE("A member that stops ends its comparison, and gives no digest", "[driver][repair]") {
  Asked group;
  group.node(1).end_stop();
  group.node(1).comparisons().answer(group.ports(1).digest_round, 7);
  CHECK(group.outcome == make_error_code(Errc::stopped));
  CHECK_FALSE(group.node(1).has_callers());
}

TEST_CASE("A comparison is refused without digests, and to too many callers", "[driver][repair]") {
  Asked group(0);
  group.ask(4);
  CHECK(group.outcome == make_error_code(Errc::is_witness));
  group.ask(3);
  CHECK(group.outcome == make_error_code(Errc::not_supported));
  for (int caller = 0; caller <= 1'000; ++caller)
    group.ask(2);
  CHECK(group.outcome == make_error_code(Errc::overloaded));
}

}  // namespace raftkit::test::comparisons_test
