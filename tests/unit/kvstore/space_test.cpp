// What compaction leaves on the disk, and when it fails.
#include <condition_variable>
#include <future>
#include <mutex>
#include <thread>

#include <catch2/catch.hpp>

#include "machine.hpp"
#include "mvcc/reclaimer.hpp"
#include "mvcc/records.hpp"
#include "storage/disk/disk_wrapper.hpp"
#include "support/log_lines.hpp"
#include "testing/conformance/snapshots.hpp"

namespace kvstore::test {

namespace {

using mvcc::middle_of;
using raftkit::test::noise;

/// Tables are made by the thread that opens a store. LevelDB's own has to wait, and then fails.
class BusyDisk final : public raftkit::storage::DiskWrapper {
 public:
  using DiskWrapper::DiskWrapper;

  void wait_for_leveldb() {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [this] { return is_waiting_; });
  }

  raftkit::Result<std::unique_ptr<raftkit::storage::WritableFile>> open_writable(
      const std::string& path, Open mode) override {
    if (!path.ends_with(".ldb") || std::this_thread::get_id() == opener_)
      return DiskWrapper::open_writable(path, mode);
    std::unique_lock lock(mutex_);
    is_waiting_ = true;
    changed_.notify_all();
    changed_.wait(lock, [this] { return !is_busy_; });
    return raftkit::Error(raftkit::Errc::io_error, path);
  }
  void set_busy(bool is_busy) {
    {
      const std::lock_guard lock(mutex_);
      is_busy_ = is_busy;
    }
    changed_.notify_all();
  }

 private:
  std::thread::id opener_ = std::this_thread::get_id();
  std::mutex mutex_;
  std::condition_variable changed_;
  bool is_busy_ = false;
  bool is_waiting_ = false;
};

/// Beside so many tables that LevelDB has not merged.
void check_compaction_ends(mvcc::Store& store, std::int64_t revision, std::uint64_t table_count) {
  std::string tables;
  REQUIRE(store.view()->database().db().GetProperty("leveldb.num-files-at-level0", &tables));
  CHECK(tables == std::to_string(table_count));
  std::promise<bool> done;
  store.async_compacted(
      revision, [&](const raftkit::Result<void>& outcome) { done.set_value(outcome.has_value()); });
  CHECK(done.get_future().get());
}

/// Past the store, as damage or another version would.
void write_past_the_store(mvcc::Database& database, leveldb::WriteBatch batch) {
  REQUIRE(database.write(batch, mvcc::Database::Durability::staged));
}

}  // namespace

TEST_CASE("History goes although LevelDB never catches up with what is written",
          "[kvstore][compaction]") {
  raftkit::testing::MemoryDisk memory;
  BusyDisk disk(memory);
  mvcc::StoreOptions options;
  options.directory = "store";
  options.disk = &disk;
  constexpr std::uint64_t openings = 7;  // each makes a new table, and nothing merges them
  for (std::uint64_t opening = 1; opening <= openings; ++opening) {
    disk.set_busy(true);
    const auto store = mvcc::Store::open(options).value();
    mvcc::Writer writer = store->begin();
    writer.put("k", writer.get("k").value(), "v", 0);
    writer.end_revision();
    if (opening == openings) writer.compact(writer.revision());
    REQUIRE(store->commit(writer, opening));
    REQUIRE(store->view()->database().drain());
    if (opening == openings) check_compaction_ends(*store, writer.revision(), openings - 1);
    disk.set_busy(false);
  }
}

TEST_CASE("The size of a store has what is still staged", "[kvstore]") {
  Machine machine;
  machine.set_write_buffer_bytes(std::size_t{4} << 20);
  machine.reopen();

  must(machine.put("k", noise(600'000)));

  CHECK((*machine).sizes().in_use_bytes > 600'000);
}

TEST_CASE("A sync that fails while tables are merged is an error, and nothing worse",
          "[kvstore][compaction]") {
  raftkit::testing::MemoryDisk memory;
  BusyDisk disk(memory);
  REQUIRE(disk.create_directories("db"));
  leveldb::WriteBatch batch;
  for (int opening = 0; opening < 2; ++opening) {  // two tables with the same key
    const auto database = mvcc::Database::open(disk, "db", {}).value();
    batch.Put("k", "v");
    REQUIRE(database->write(batch, mvcc::Database::Durability::synced));
  }
  const auto database = mvcc::Database::open(disk, "db", {}).value();
  disk.set_busy(true);
  auto merge = std::async(std::launch::async, [&] { database->merge_tables("a", "z"); });
  disk.wait_for_leveldb();
  memory.fail_sync_after(0);
  auto sync = std::async(std::launch::async, [&] {
    leveldb::WriteBatch nothing;
    return database->write(nothing, mvcc::Database::Durability::synced);
  });

  // Time enough to fail amid the merge, if it could.
  CHECK(sync.wait_for(std::chrono::milliseconds(20)) == std::future_status::timeout);
  disk.set_busy(false);

  merge.get();
  CHECK_FALSE(sync.get());
}

TEST_CASE("When most of the data is deleted and compacted its space is free again",
          "[kvstore][compaction]") {
  constexpr int key_count = 1500;
  constexpr std::size_t value_bytes = 10'000;
  Machine machine;
  machine.set_write_buffer_bytes(std::size_t{1} << 20);
  machine.reopen();
  for (int i = 0; i < key_count; ++i)
    must(
        machine.put(std::to_string(10'000 + i), noise(value_bytes, static_cast<std::uint64_t>(i))));
  machine.drain();
  const auto before = (*machine).sizes().file_bytes;
  CHECK(before > key_count * value_bytes);
  must(machine.erase("10000", std::to_string(10'000 + key_count * 9 / 10)));

  const std::int64_t revision = machine.view()->revision();  // without holding the view
  must(machine.compact(revision));
  machine.wait_until_compacted(revision);
  machine.wait_until_compacted(revision);  // and for what follows

  CHECK((*machine).sizes().file_bytes < before / 5);
  CHECK((*machine).sizes().in_use_bytes < before / 5);
  CHECK(machine.read(everything())->count() == key_count / 10);
}

TEST_CASE("The space of old versions is free again though nothing is written any more",
          "[kvstore][compaction]") {
  constexpr std::uint32_t versions = 1000;
  constexpr std::size_t value_bytes = 10'000;
  Machine machine;
  machine.set_write_buffer_bytes(std::size_t{1} << 20);
  machine.reopen();
  for (std::uint32_t i = 0; i < versions; ++i)
    must(machine.put("key", noise(value_bytes, i)));
  machine.drain();
  const auto before = (*machine).sizes().file_bytes;

  const std::int64_t revision = machine.view()->revision();  // without holding the view
  must(machine.compact(revision));
  machine.wait_until_compacted(revision);
  machine.wait_until_compacted(revision);  // and for what follows

  CHECK((*machine).sizes().file_bytes < before / 5);
}

TEST_CASE("A compaction that fails is logged, tried again, and succeeds when it can",
          "[kvstore][compaction]") {
  raftkit::testing::MemoryDisk disk;
  const auto log = std::make_shared<raftkit::test::Lines>(raftkit::LogLevel::warn);
  mvcc::StoreOptions options;
  options.directory = "store";
  options.disk = &disk;
  options.log = log;
  // A caller that waits ends the pause between two attempts.
  options.retry_after = std::chrono::milliseconds(GENERATE(1, 86'400'000));
  const auto store = mvcc::Store::open(options).value();
  mvcc::Writer writer = store->begin();
  writer.put("k", std::nullopt, "1", 0);
  writer.end_revision();
  auto& database = store->view()->database();
  leveldb::WriteBatch batch;
  batch.Put(mvcc::change_key(2, 7), "not a change");
  write_past_the_store(database, batch);
  writer.compact(2);
  const auto wait = [&] {
    std::promise<bool> done;
    store->async_compacted(
        2, [&](const raftkit::Result<void>& outcome) { done.set_value(outcome.has_value()); });
    return done.get_future().get();
  };

  REQUIRE(store->commit(writer, 1));
  CHECK_FALSE(wait());
  CHECK_FALSE(wait());
  CHECK(log->of("compaction_failed").size() >= 2);
  std::promise<bool> defragmented;
  store->async_defragment(
      [&](const raftkit::Result<void>& outcome) { defragmented.set_value(outcome.has_value()); });
  CHECK_FALSE(defragmented.get_future().get());

  batch.Delete(mvcc::change_key(2, 7));
  write_past_the_store(database, batch);
  while (!wait()) {
  }
  CHECK(wait());
}

TEST_CASE("The middle of two texts lies between them, if something does", "[kvstore][compaction]") {
  CHECK(middle_of("", "\xff") == "\x7f\x80");
  CHECK(middle_of("a", "c") == "b");
  CHECK(middle_of("a", "b") == "a\x80");
  CHECK(middle_of("same", "same") == "same");
  CHECK(middle_of("a", std::string("a\0", 2)) == "a");
}

TEST_CASE("However close two texts are, there is a middle again", "[kvstore][compaction]") {
  std::string begin = "prefix/1";
  const std::string end = "prefix/2";
  for (int i = 0; i < 500; ++i) {
    const std::string middle = middle_of(begin, end);
    REQUIRE(begin <= middle);
    REQUIRE(middle < end);
    begin = middle;
  }
}

}  // namespace kvstore::test
