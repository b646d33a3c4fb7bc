// How clients and files share the file descriptors.
#include <catch2/catch.hpp>

#include "process/descriptor_limited_disk.hpp"
#include "server/connection_limiter.hpp"
#include "support/log_lines.hpp"
#include "support/watched_disk.hpp"
#include "testing/disk/memory_disk.hpp"

namespace kvstore::test {

using raftkit::storage::Disk;

namespace {

std::string read_all(const raftkit::storage::ReadableFile& file) {
  std::string content(file.size(), '\0');
  REQUIRE(file.read_at(0, std::as_writable_bytes(std::span(content))).value() == content.size());
  return content;
}

using Files = std::vector<std::unique_ptr<raftkit::storage::ReadableFile>>;

/// Each holds its own name.
Files make_tables(Disk& disk, int count) {
  Files tables;
  for (int i = 0; i < count; ++i) {
    const std::string path = std::to_string(i) + ".ldb";
    auto file = disk.open_writable(path, Disk::Open::create_new).value();
    REQUIRE(file->append(std::as_bytes(std::span(path))));
    tables.push_back(disk.open_readable(path).value());
  }
  return tables;
}

/// Each time only for a moment. Returns when it is over.
ConnectionLimiter::Time make_clients_wait(ConnectionLimiter& gate,
                                          int times,
                                          ConnectionLimiter::Time now) {
  for (int i = 0; i < times; ++i) {
    now += std::chrono::seconds(10);
    CHECK_FALSE(gate.admits(99, now));
    CHECK(gate.admits(10, now));
  }
  return now;
}

}  // namespace

TEST_CASE("Clients leave descriptors to the member, as many as etcd's", "[kvstore][server]") {
  const DescriptorBudget many(40'000);
  CHECK(many.is_enough_left(20'000));
  CHECK_FALSE(many.is_enough_left(40'000 - 150));

  DescriptorBudget few(100);
  CHECK(few.is_enough_left(49));
  CHECK_FALSE(few.is_enough_left(50));
  // What files have taken need not be kept for them any more.
  while (few.take_for_reading()) {
  }
  CHECK(few.is_enough_left(74));
  CHECK_FALSE(few.is_enough_left(75));
}

TEST_CASE("A store with more tables than descriptors can be read", "[kvstore][server]") {
  constexpr int count = 60;
  raftkit::testing::MemoryDisk memory;
  raftkit::test::WatchedDisk watched(memory);
  DescriptorBudget budget(100);
  const auto disk = make_descriptor_limited_disk(watched, budget);
  Files tables = make_tables(*disk, count);

  CHECK(watched.open_files() == 25);
  for (int i = 0; i < count; ++i)
    CHECK(read_all(*tables[static_cast<std::size_t>(i)]) == std::to_string(i) + ".ldb");
  CHECK(watched.open_files() == 25);

  tables.clear();
  CHECK(watched.open_files() == 0);
  CHECK(budget.take_for_reading());
}

TEST_CASE("Only tables are looked for by name again: other files may get another's",
          "[kvstore][server]") {
  raftkit::testing::MemoryDisk memory;
  DescriptorBudget budget(0);
  const auto disk = make_descriptor_limited_disk(memory, budget);
  for (const char* name : {"old.wal", "new.wal"}) {
    auto file = disk->open_writable(name, Disk::Open::create_new).value();
    REQUIRE(file->append(std::as_bytes(std::span(std::string_view(name)))));
  }
  const auto file = disk->open_readable("old.wal").value();
  REQUIRE(disk->rename("new.wal", "old.wal"));
  CHECK(read_all(*file) == "old.wal");
}

TEST_CASE("A spell of clients that have to wait is one line in the log", "[kvstore][server]") {
  const auto log = std::make_shared<raftkit::test::Lines>();
  const DescriptorBudget budget(100);
  ConnectionLimiter gate(budget, log);
  const ConnectionLimiter::Time start;

  CHECK(gate.admits(10, start));
  CHECK(log->all().empty());
  const ConnectionLimiter::Time now = make_clients_wait(gate, 100, start);
  CHECK(log->all().size() == 1);
  CHECK_FALSE(gate.admits(99, now + std::chrono::hours(1)));
  CHECK(log->all().size() == 2);
}

}  // namespace kvstore::test
