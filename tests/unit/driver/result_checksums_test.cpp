// The checksums by which members compare their results over ranges of the log.
#include "driver/repair/result_checksums.hpp"

#include <cstdint>

#include <catch2/catch.hpp>

namespace raftkit::test::result_checksums {

namespace {

using driver::ResultChecksums;

/// One member's way through the log. An index of 0 stands for none.
struct Walk {
  std::uint64_t start = 0;
  std::uint64_t last = 0;
  std::uint64_t other_result_at = 0;
  std::uint64_t local_result_at = 0;
};

ResultChecksums after(const Walk& walk) {
  ResultChecksums checksums(Index{walk.start});
  while (checksums.last().value < walk.last) {
    const Index index = checksums.last() + 1;
    const std::uint32_t checksum = index.value == walk.other_result_at ? 1 : 0;
    checksums.add(ResultChecksums::term_of(index, checksum, index.value == walk.local_result_at));
  }
  return checksums;
}

bool contradicts(const Walk& receiver, const Walk& sender) {
  return after(receiver).contradicts(
      after(sender).describe(Index{std::max(receiver.start, sender.start)}));
}

}  // namespace

TEST_CASE("Equal results agree wherever the members have begun, and however far they are") {
  const std::uint64_t start = GENERATE(0U, 2U, 64U, 4'097U);
  const std::uint64_t other_start = GENERATE(0U, 63U, 4'096U);
  const std::uint64_t last = GENERATE(4'097U, 4'160U, 600'000U);
  const std::uint64_t other_last = GENERATE(4'098U, 9'000U, 600'000U);

  CHECK_FALSE(contradicts({start, last}, {other_start, other_last}));
}

TEST_CASE("One result that differs shows for as long as the longest range reaches back") {
  const std::uint64_t at = GENERATE(2U, 64U, 65U, 4'096U, 4'097U);
  const std::uint64_t later = GENERATE(0U, 1U, 63U, 64U, 65U, 4'095U, 4'096U, 250'000U);

  CHECK(contradicts({0, at + later}, {0, at + later, at}));
  CHECK_FALSE(contradicts({0, at + 270'000}, {0, at + 270'000, at}));
}

TEST_CASE("A member that is far ahead compares the longer ranges") {
  CHECK(contradicts({0, 200'000}, {0, 10'000, 5'000}));
  CHECK_FALSE(contradicts({0, 4'000}, {0, 10'000, 5'000}));
}

TEST_CASE("The first result after a restart is compared") {
  CHECK(contradicts({0, 1'001}, {1'000, 1'001, 1'001}));
}

TEST_CASE("A local result is left out, also if only one member calls it so") {
  CHECK_FALSE(contradicts({0, 20, 0, 10}, {0, 20, 10, 10}));
  CHECK_FALSE(contradicts({0, 20}, {0, 20, 10, 10}));
  CHECK(contradicts({0, 20, 0, 10}, {0, 20, 11, 10}));
}

}  // namespace raftkit::test::result_checksums
