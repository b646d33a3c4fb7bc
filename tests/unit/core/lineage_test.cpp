// The marks of leaders, and the other proofs that two members hold different histories.
#include "core/lineage.hpp"

#include <cstdint>
#include <initializer_list>

#include <catch2/catch.hpp>

#include "support/core_group.hpp"
#include "support/printing.hpp"

namespace raftkit::test::lineage_test {

using core::History;
using core::Mark;

/// The leader of `term` began at index 10 * `term`.
Mark mark(std::uint64_t term, std::uint32_t number = 7) {
  return {{Term{term}, Index{10 * term}}, number};
}

History history(std::initializer_list<Mark> marks, std::uint64_t settled, Index since = Index{1}) {
  History made{{}, since, Index{settled}};
  for (const Mark& each : marks)
    made.lineage = core::extend_lineage(made.lineage, each);
  return made;
}

bool differ(const History& one, const History& other) {
  const bool found = core::find_difference(one, other).has_value();
  REQUIRE(core::find_difference(other, one).has_value() == found);
  return found;
}

CoreBench marking_bench() {
  return CoreBench({.tune = [](RaftOptions& options) { options.mark_seed = 5; }});
}

TEST_CASE("Histories differ if one term has two marks, committed or not", "[core][lineage]") {
  CHECK(differ(history({mark(2), mark(3, 1)}, 20), history({mark(2), mark(3, 2)}, 20)));
  CHECK_FALSE(differ(history({mark(2), mark(3)}, 35), history({mark(2), mark(3)}, 20)));
}

TEST_CASE("A missing mark is a difference only where both have committed", "[core][lineage]") {
  const History full = history({mark(2), mark(3)}, 40);

  CHECK(differ(full, history({mark(2)}, 30)));
  CHECK_FALSE(differ(full, history({mark(2)}, 29)));
  CHECK_FALSE(differ(history({mark(2), mark(3)}, 29), history({mark(2), mark(4)}, 45)));
}

TEST_CASE("Marks that a snapshot of an older release has dropped are not missed",
          "[core][lineage]") {
  const History full = history({mark(2), mark(3), mark(4)}, 50);

  CHECK_FALSE(differ(full, history({mark(4)}, 50, Index{31})));
  CHECK(differ(full, history({mark(4)}, 50, Index{30})));
}

TEST_CASE("A lineage keeps the latest marks, and those before them are not missed",
          "[core][lineage]") {
  constexpr std::uint64_t last_term = 3 * core::kMaxMarks;
  History long_lived = history({}, 10 * last_term);
  for (std::uint64_t term = 2; term <= last_term; ++term)
    long_lived.lineage = core::extend_lineage(long_lived.lineage, mark(term));

  CHECK(long_lived.lineage.size() <= core::kMaxLineageBytes);
  CHECK(core::has_settled_mark(long_lived, Term{last_term}));
  CHECK_FALSE(differ(long_lived, history({mark(2)}, 25)));
  CHECK(differ(long_lived, history({mark(last_term, 8)}, 25)));
}

TEST_CASE("A leader's mark enters the membership when it is applied", "[core][lineage]") {
  CoreBench bench = marking_bench();
  bench.lead_all();
  const Bytes lineage = bench.status().membership->lineage;

  CHECK(bench.status().last == Index{2});
  CHECK(core::has_settled_mark({lineage, Index{1}, Index{2}}, Term{2}));
  CHECK_FALSE(core::has_settled_mark({lineage, Index{1}, Index{1}}, Term{2}));
  CHECK_FALSE(core::has_settled_mark({lineage, Index{1}, Index{2}}, Term{3}));
}

TEST_CASE("A leader with marks takes an answer beyond its log for another history",
          "[core][lineage]") {
  CoreBench bench = marking_bench();
  bench.lead();

  CHECK(bench.receive(2, 2, AppendResponse{Index{9}, {}}).error() == Errc::history_mismatch);
}

TEST_CASE("A follower does not listen to a second leader of its term", "[core][lineage]") {
  CoreBench bench = marking_bench();
  REQUIRE(bench.receive(2, 5, HeartbeatRequest{}));

  CHECK(bench.receive(3, 5, HeartbeatRequest{}).error() == Errc::history_mismatch);
  CHECK(bench.status().leader == NodeId{2});
}

TEST_CASE("An append that contradicts an entry behind the commit index is proof of a loss",
          "[core][lineage]") {
  CoreBench bench({.term = 3, .log = {2, 2, 2}, .commit = 4});
  AppendRequest request;
  SECTION("in the previous entry") {
    request.previous = {Term{3}, Index{2}};
  }
  SECTION("in a new entry") {
    request.previous = {Term{2}, Index{2}};
    request.entries.push_back({{Term{3}, Index{3}}, EntryType::normal, {}});
  }

  CHECK(bench.receive(2, 3, request).error() == Errc::corrupt_data);
}

TEST_CASE("A candidate that cannot win does not keep a follower from campaigning",
          "[core][election]") {
  CoreBench bench({.term = 2, .log = {2, 2}});
  const std::uint32_t longest_timeout = 2 * RaftOptions{}.election_timeout_ticks;

  for (std::uint32_t tick = 0; tick < longest_timeout; ++tick) {
    const std::uint64_t term = bench.status().term.value + 1;
    REQUIRE(bench.receive(2, term, VoteRequest{VoteKind::election, {Term{1}, Index{1}}, 0}));
    bench.tick(1);
    if (bench.status().role != Role::follower) break;
  }

  CHECK(bench.status().role == Role::pre_candidate);
}

}  // namespace raftkit::test::lineage_test
