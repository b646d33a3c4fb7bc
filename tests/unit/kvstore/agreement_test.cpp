// Who is told to hold something else than the others.
#include "mvcc/hash/agreement.hpp"

#include <catch2/catch.hpp>

namespace kvstore::test {

namespace {

using mvcc::HashQuestion;
using mvcc::HashReport;
using Members = std::vector<std::uint64_t>;

/// Member 1 of `count` asks for its revision 50, compacted at 10, and is at 60 and 20 afterwards.
HashQuestion question(std::size_t count = 3) {
  return {.own = {.member = 1, .revision = 50, .compacted = 10, .hash = 7},
          .afterwards = {.applied = 0, .revision = 60, .compacted = 20, .deletions = {}},
          .member_count = count};
}
HashReport report(std::uint64_t member, std::optional<std::uint32_t> hash) {
  return {.member = member, .revision = 55, .compacted = 10, .hash = hash};
}

mvcc::Agreement compare(const HashQuestion& question, const std::vector<HashReport>& others) {
  return mvcc::compare(question, others);
}

}  // namespace

TEST_CASE("Members with equal hashes agree", "[kvstore][agreement]") {
  const auto agreement = compare(question(), {report(2, 7), report(3, 7)});

  CHECK(agreement.differing.empty());
  CHECK(agreement.undecided.empty());
  CHECK(agreement.is_majority);
}

TEST_CASE("A member that holds something else than the majority is named", "[kvstore][agreement]") {
  CHECK(compare(question(), {report(2, 7), report(3, 8)}).differing == Members{3});
  CHECK(compare(question(), {report(2, 8), report(3, 8)}).differing == Members{1});
  CHECK(compare(question(5), {report(5, 8), report(2, 7), report(3, 9), report(4, 7)}).differing ==
        Members{3, 5});
}

TEST_CASE("Without a majority the others are named, and that it is uncertain",
          "[kvstore][agreement]") {
  const auto all_differ = compare(question(), {report(2, 8), report(3, 9)});
  CHECK(all_differ.differing == Members{2, 3});
  CHECK_FALSE(all_differ.is_majority);

  const auto one_is_away = compare(question(), {report(2, 8)});
  CHECK(one_is_away.differing == Members{2});
  CHECK_FALSE(one_is_away.is_majority);
}

TEST_CASE("A member with too few or too many revisions differs, whatever its hash",
          "[kvstore][agreement]") {
  HashReport wrong = report(3, 7);
  SECTION("it has not come to what was committed before it was asked") {
    wrong.revision = 49;
    wrong.hash.reset();
  }
  SECTION("it has more than was committed when all had answered") {
    wrong.revision = 61;
  }
  SECTION("it has not compacted what was compacted before it was asked") {
    wrong.compacted = -1;
  }
  SECTION("it has compacted more than was asked for when all had answered") {
    wrong.compacted = 21;
  }

  CHECK(compare(question(), {report(2, 7), wrong}).differing == Members{3});
  wrong.member = 2;
  HashReport also_wrong = wrong;
  also_wrong.member = 3;
  CHECK(compare(question(), {wrong, also_wrong}).differing == Members{1});
}

TEST_CASE("A member that a compaction overtook is asked again", "[kvstore][agreement]") {
  HashReport compacted = report(3, 99);
  compacted.compacted = 20;

  const auto agreement = compare(question(), {report(2, 7), compacted});

  CHECK(agreement.differing.empty());
  CHECK(agreement.undecided == Members{3});
  CHECK(agreement.is_majority);
}

}  // namespace kvstore::test
