// The value log by itself, and the choice of files to collect.
#include "mvcc/values/value_log.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <catch2/catch.hpp>
#include <leveldb/write_batch.h>

#include "mvcc/database.hpp"
#include "mvcc/values/victims.hpp"
#include "testing/disk/memory_disk.hpp"

namespace kvstore::test::value_log_test {
namespace {

using mvcc::ValueLog;
using raftkit::Errc;
using raftkit::testing::MemoryDisk;
using raftkit::testing::Survivors;
using Numbers = std::set<std::uint32_t>;

constexpr auto kFresh = ValueLog::Age::fresh;

std::unique_ptr<ValueLog> open_log(MemoryDisk& disk) {
  disk.create_directories("d").value();
  return ValueLog::open(disk, "d", {.file_bytes = 100'000}).value();
}

std::string read_back(const mvcc::ValueFiles& files, const mvcc::ValueRef& ref) {
  std::string value;
  const auto read = files.read("key", ref, value);
  return read ? value : read.error().message();
}

TEST_CASE("Buffered and unbuffered values are read back in any order of sizes", "[values]") {
  MemoryDisk disk;
  const auto log = open_log(disk);
  std::vector<std::pair<mvcc::ValueRef, std::string>> written;
  for (const std::size_t size : {10U, 40'000U, 20U, 30'000U, 30'000U, 300'000U, 5U}) {
    const std::string value(size, static_cast<char>('a' + written.size()));
    written.emplace_back(log->append(value, kFresh).value(), value);
  }
  REQUIRE(log->flush());

  for (const auto& [ref, value] : written)
    CHECK(read_back(*log->files(), ref) == value);
  CHECK(log->seal().value() == ValueLog::Sizes{{1, 100'030}, {2, 300'000}, {3, 5}});
}

TEST_CASE("A directory that disappears under a database counts as damage", "[values]") {
  MemoryDisk disk;
  const auto database = mvcc::Database::open(disk, "d", {}).value();
  const auto write = [&database] {
    leveldb::WriteBatch batch;
    batch.Put("key", "value");
    return database->write(batch, mvcc::Database::Durability::synced);
  };

  SECTION("before a file is created") {
    disk.remove_tree("d").value();
    CHECK(database->values().append("value", kFresh).error() == Errc::corrupt_data);
  }
  SECTION("before the name of the file is durable") {
    REQUIRE(database->values().append("value", kFresh));
    disk.remove_tree("d").value();
    CHECK(write().error() == Errc::corrupt_data);
  }
  SECTION("before LevelDB changes its log, whose failure only the next write learns") {
    disk.remove_tree("d").value();
    database->merge_tables("a", "z");
    CHECK(write().error() == Errc::corrupt_data);
  }
  SECTION("before a check, while all records are in memory") {
    database->verify_files().value();
    disk.remove_tree("d").value();
    CHECK(database->verify_files().error() == Errc::corrupt_data);
  }
  CHECK(database->damage().is_known());
}

TEST_CASE("A synced value survives a power cut, and its file is not appended to again",
          "[values]") {
  MemoryDisk disk;
  auto log = open_log(disk);
  const auto ref = log->append("durable", kFresh).value();
  log->flush().value();
  log->sync().value();
  (void)log->append("torn", kFresh).value();
  log->flush().value();

  disk.lose_power(1, Survivors::none);
  log = open_log(disk);

  CHECK(read_back(*log->files(), ref) == "durable");
  CHECK(log->append("next", kFresh).value().file == 2);
}

TEST_CASE("A damaged, truncated or missing value file is an error that names it", "[values]") {
  MemoryDisk disk;
  auto log = open_log(disk);
  const auto ref = log->append("value", kFresh).value();
  log->flush().value();
  std::string value;

  disk.set_content("d/000001.val", "vaLue");
  CHECK(log->files()->read("key", ref, value).error() == Errc::corrupt_data);
  CHECK_THAT(
      read_back(*log->files(), ref),
      Catch::Contains("d/000001.val: the value of 5 bytes at offset 0 has a wrong checksum"));
  disk.set_content("d/000001.val", "val");
  CHECK_THAT(read_back(*log->files(), ref), Catch::Contains("past the end of the file"));
  disk.remove_file("d/000001.val").value();
  CHECK_THAT(read_back(*open_log(disk)->files(), ref), Catch::Contains("d/000001.val is missing"));
}

TEST_CASE("A retired value file stays until its last reader is done", "[values]") {
  MemoryDisk disk;
  const auto log = open_log(disk);
  const auto ref = log->append("value", kFresh).value();
  (void)log->seal().value();
  auto reader = log->files();

  log->retire({ref.file});

  CHECK_FALSE(log->has_files());
  CHECK(log->delete_retired());
  CHECK(read_back(*reader, ref) == "value");
  reader.reset();
  CHECK(disk.exists("d/000001.val"));
  CHECK_FALSE(log->delete_retired());
  CHECK_FALSE(disk.exists("d/000001.val"));
}

TEST_CASE("After a failed write the value log accepts nothing more", "[values]") {
  MemoryDisk disk;
  const auto log = open_log(disk);
  (void)log->append(std::string(10'000, 'v'), kFresh).value();
  disk.set_capacity(100);
  CHECK(log->flush().error() == Errc::out_of_space);

  disk.set_capacity(1'000'000);

  // The offsets of later values would be wrong.
  CHECK(log->append("value", kFresh).error() == Errc::out_of_space);
  CHECK(log->flush().error() == Errc::out_of_space);
}

TEST_CASE("Only the exact name of a value file has a number", "[values]") {
  CHECK(mvcc::kValueFile.number_of("000007.val") == 7U);
  CHECK(mvcc::kValueFile.number_of("12345678.val") == 12345678U);
  for (const char* other : {"7.val", "000000.val", "000007 (1).val", "000007.ldb", ".val"})
    CHECK_FALSE(mvcc::kValueFile.number_of(other));
}

TEST_CASE("The emptiest files are collected, and no more than the goal needs", "[values]") {
  const mvcc::Usage usage = {{1, {100, 100}}, {2, {100, 10}}, {3, {100, 60}}, {4, {100, 30}}};
  const auto victims = [&](std::uint64_t percent, std::uint64_t disk_space) {
    return choose_victims(usage, {.garbage_percent = percent, .most_moved_bytes = disk_space});
  };

  CHECK(victims(100, 1000).empty());
  CHECK(victims(60, 1000) == Numbers{2});
  CHECK(victims(20, 1000) == Numbers{2, 4});
  CHECK(victims(0, 1000) == Numbers{2, 3, 4});
  CHECK(victims(0, 50) == Numbers{2, 4});
}

TEST_CASE("Tiny value files are merged although they hold no garbage", "[values]") {
  const mvcc::Usage usage = {{1, {1000, 1000}}, {2, {1, 1}}, {3, {2, 2}}};

  CHECK(choose_victims(usage, {.least_file_bytes = 100, .most_moved_bytes = 1000}) ==
        Numbers{2, 3});
}

}  // namespace
}  // namespace kvstore::test::value_log_test
