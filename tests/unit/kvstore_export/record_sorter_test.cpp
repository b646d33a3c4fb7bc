#include "backup/record_sorter.hpp"

#include <algorithm>
#include <cstddef>
#include <string>

#include <catch2/catch.hpp>

#include "read_back.hpp"

namespace kvstore::test {
namespace {

using backup::RecordSorter;

/// The keys are distinct, and some have bytes above 127.
BucketRecords unsorted_records(std::size_t count) {
  BucketRecords records;
  for (std::size_t i = 0; i < count; ++i) {
    const std::size_t value_bytes = i % 1000 == 999 ? 40'000 : i % 50;
    records.emplace_back(static_cast<char>(i * 7919 % 256) + std::to_string(i),
                         std::string(value_bytes, static_cast<char>(i)));
  }
  return records;
}

raftkit::Result<void> sort_all(RecordSorter& sorter, const BucketRecords& records) {
  for (const auto& [key, value] : records) {
    if (auto added = sorter.add(key, value); !added) return added;
  }
  return sorter.finish();
}

raftkit::Result<BucketRecords> sorted_by(const RecordSorter& sorter) {
  BucketRecords records;
  const auto visited = sorter.for_each([&](std::string_view key, std::string_view value) {
    records.emplace_back(key, value);
    return raftkit::Result<void>();
  });
  if (!visited) return visited.error();
  return records;
}

TEST_CASE("The sorter gives the same order in memory, after one merge and after several",
          "[kvstore][sorter]") {
  const std::size_t memory = GENERATE(as<std::size_t>(), 1'000, 200'000, 10'000'000);
  BucketRecords records = unsorted_records(GENERATE(as<std::size_t>(), 0, 1, 5'000));
  raftkit::testing::MemoryDisk disk;
  {
    RecordSorter sorter({.directory = "scratch", .disk = &disk, .memory_bytes = memory});

    REQUIRE(sort_all(sorter, records));

    std::sort(records.begin(), records.end());
    const std::pair twice(sorted_by(sorter).value(), sorted_by(sorter).value());
    CHECK((twice == std::pair(records, records)));
    CHECK(disk.files().size() == (records.size() > 1 && memory < 10'000'000 ? 1 : 0));
  }
  CHECK_FALSE(disk.exists("scratch"));
}

TEST_CASE("The sorter leaves the reserved disk space free, and says what to do",
          "[kvstore][sorter]") {
  raftkit::testing::MemoryDisk disk;
  disk.set_capacity(1'100'000);
  RecordSorter sorter(
      {.directory = "scratch", .disk = &disk, .memory_bytes = 1'000, .reserved_bytes = 1'000'000});

  const auto sorted = sort_all(sorter, unsorted_records(5'000));

  REQUIRE_FALSE(sorted);
  CHECK(sorted.error() == raftkit::Errc::out_of_space);
  CHECK_THAT(sorted.error().message(), Catch::Contains("free some disk space"));
  CHECK(disk.free_bytes("scratch").value() >= 1'000'000);
}

TEST_CASE("The sorter notices a damaged byte in its file", "[kvstore][sorter]") {
  raftkit::testing::MemoryDisk disk;
  RecordSorter sorter({.directory = "scratch", .disk = &disk, .memory_bytes = 200'000});
  REQUIRE(sort_all(sorter, unsorted_records(5'000)));
  const std::string path = disk.files().at(0);
  std::string content = disk.content(path);
  content.at(GENERATE(as<std::size_t>(), 0, 3, 7, 8, 12, 100'000)) ^= 0x40;
  disk.set_content(path, content);

  const auto sorted = sorted_by(sorter);

  REQUIRE_FALSE(sorted);
  CHECK(sorted.error() == raftkit::Errc::corrupt_data);
}

TEST_CASE("A long merge can be cancelled", "[kvstore][sorter]") {
  raftkit::testing::MemoryDisk disk;
  RecordSorter sorter(
      {.directory = "scratch", .disk = &disk, .memory_bytes = 1'000, .on_merged = [] {
         return raftkit::Result<void>(raftkit::Errc::stopped);
       }});

  const auto sorted = sort_all(sorter, unsorted_records(500));

  REQUIRE_FALSE(sorted);
  CHECK(sorted.error() == raftkit::Errc::stopped);
}

}  // namespace
}  // namespace kvstore::test
