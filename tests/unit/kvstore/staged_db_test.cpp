// Writes that wait in memory: reads cannot tell, and a slow or failing disk is noticed in time.
#include <atomic>
#include <future>
#include <map>
#include <random>
#include <thread>

#include <catch2/catch.hpp>

#include "mvcc/database.hpp"
#include "support/snapshots.hpp"
#include "testing/disk/faulty_disk.hpp"
#include "testing/disk/memory_disk.hpp"

namespace kvstore::test::staged_db_test {

namespace {

using mvcc::Database;
using raftkit::storage::WritableFile;
using raftkit::testing::DiskOperation;
using raftkit::testing::FaultyDisk;
using raftkit::testing::MemoryDisk;
using Content = std::map<std::string, std::string>;

constexpr std::size_t kStageBytes = 2000;

/// By default no stage gets old enough to leave.
std::shared_ptr<Database> open(raftkit::storage::Disk& disk,
                               std::chrono::milliseconds age = std::chrono::hours(1)) {
  return Database::open(disk, "db", {.cache_bytes = 0, .stages = {kStageBytes, age}}).value();
}

bool put(Database& database, const Content& content) {
  leveldb::WriteBatch batch;
  for (const auto& [key, value] : content)
    batch.Put(key, value);
  return database.write(batch, Database::Durability::staged).has_value();
}

Content walk(Database& database, const leveldb::Snapshot* snapshot, const std::string& from = "") {
  leveldb::ReadOptions options;
  options.snapshot = snapshot;
  const std::unique_ptr<leveldb::Iterator> records(database.db().NewIterator(options));
  Content found;
  for (records->Seek(from); records->Valid(); records->Next()) {
    if (!found.empty() && found.rbegin()->first >= records->key().ToString()) return {{"?", ""}};
    found.emplace(records->key().ToString(), records->value().ToString());
  }
  return found;
}

/// A database and a map that get the same writes.
class Twins {
 public:
  explicit Twins(unsigned seed) : random_(seed) {}
  Twins(const Twins&) = delete;
  Twins& operator=(const Twins&) = delete;
  Twins(Twins&&) = delete;
  Twins& operator=(Twins&&) = delete;
  ~Twins() { release_snapshots(); }

  /// Now and then more than a stage takes.
  void write() {
    leveldb::WriteBatch batch;
    for (auto count = random_() % 5; count > 0; --count) {
      const std::string key = some_key();
      if (random_() % 3 == 0) {
        batch.Delete(key);
        content_.erase(key);
      } else {
        const std::size_t size = random_() % 30 == 0 ? kStageBytes : random_() % 3;
        batch.Put(key, content_[key] = std::string(size, static_cast<char>(random_())));
      }
    }
    REQUIRE(database_->write(batch, Database::Durability::staged));
    if (random_() % 20 == 0) snapshots_.emplace(database_->db().GetSnapshot(), content_);
  }
  void compare() {
    compare(nullptr, content_);
    for (const auto& [snapshot, content] : snapshots_)
      compare(snapshot, content);
  }
  void reopen() {
    release_snapshots();
    database_.reset();
    database_ = open(disk_);
  }

 private:
  /// With the bytes that sort first and last, also where the parts of a stage's Key meet.
  std::string some_key() {
    std::string key(random_() % 4, '\0');
    for (char& byte : key)
      byte = std::string_view("\0a\xff", 3)[random_() % 3];
    return std::string(random_() % 3 * 7, 'a') + key;
  }
  void compare(const leveldb::Snapshot* snapshot, const Content& content) {
    const std::string key = some_key();
    REQUIRE(walk(*database_, snapshot, key) == Content(content.lower_bound(key), content.end()));
    const auto expected = content.contains(key) ? std::optional(content.at(key)) : std::nullopt;
    REQUIRE(database_->get(key, snapshot).value() == expected);
  }
  void release_snapshots() {
    for (const auto& [snapshot, content] : std::exchange(snapshots_, {}))
      database_->db().ReleaseSnapshot(snapshot);
  }

  std::mt19937 random_;
  MemoryDisk disk_;
  std::shared_ptr<Database> database_ = open(disk_);
  Content content_;
  std::map<const leveldb::Snapshot*, Content> snapshots_;
};

/// Writes to files wait from hang() to resume().
class HangingDisk final : public raftkit::storage::DiskWrapper {
 public:
  using DiskWrapper::DiskWrapper;

  void hang() { hangs_ = true; }
  void wait_for_write() const { is_awaited_.wait(false); }
  void resume() {
    hangs_ = false;
    hangs_.notify_all();
  }
  raftkit::Result<std::unique_ptr<WritableFile>> open_writable(const std::string& path,
                                                               Open mode) override {
    return std::make_unique<File>(*this, DiskWrapper::open_writable(path, mode).value());
  }

 private:
  class File final : public raftkit::storage::WritableFileWrapper {
   public:
    File(HangingDisk& disk, std::unique_ptr<WritableFile> inner)
        : WritableFileWrapper(std::move(inner)), disk_(disk) {}
    raftkit::Result<void> write_at(std::uint64_t offset,
                                   std::span<const std::byte> bytes) override {
      disk_.is_awaited_ = disk_.hangs_.load();
      disk_.is_awaited_.notify_all();
      disk_.hangs_.wait(true);
      return WritableFileWrapper::write_at(offset, bytes);
    }

   private:
    HangingDisk& disk_;
  };

  std::atomic<bool> hangs_ = false;
  std::atomic<bool> is_awaited_ = false;
};

/// Fills a stage, and is too small to pass it.
const std::string kFilling(kStageBytes - 50, 'v');

}  // namespace

TEST_CASE("Reads of the present and of snapshots are the same wherever the writes are",
          "[kvstore][stages]") {
  Twins twins(GENERATE(Catch::Generators::range(0U, 10U)));
  for (int step = 1; step <= 400; ++step) {
    twins.write();
    if (step % 150 == 0) twins.reopen();
    twins.compare();
  }
}

TEST_CASE("A reader beside a writer sees whole batches, and never an older one than before",
          "[kvstore][stages]") {
  MemoryDisk disk;
  const auto database = open(disk);
  constexpr std::size_t last = 3000;
  auto writer = std::async(std::launch::async, [&] {
    for (std::size_t size = 1; size <= last; ++size) {
      const std::string value = std::to_string(size);
      const std::string padding(size % 7 == 0 ? kStageBytes : 0, 'v');
      (void)put(*database, {{"a", value}, {"m", padding}, {"z", value}});
    }
  });
  for (std::size_t seen = 0; seen < last;) {
    const Content content = walk(*database, nullptr);
    if (content.empty() && seen == 0) continue;
    REQUIRE(content.at("a") == content.at("z"));
    REQUIRE(std::stoul(content.at("a")) >= seen);
    seen = std::stoul(content.at("a"));
  }
}

TEST_CASE("While the disk hangs reads go on, and writes until two stages are full",
          "[kvstore][stages]") {
  MemoryDisk memory;
  HangingDisk disk(memory);
  const auto database = open(disk);
  disk.hang();
  CHECK(put(*database, {{"a", kFilling}}));
  disk.wait_for_write();
  CHECK(put(*database, {{"b", kFilling}}));

  auto third = std::async(std::launch::async, [&] { return put(*database, {{"c", ""}}); });

  CHECK(third.wait_for(std::chrono::milliseconds(20)) == std::future_status::timeout);
  CHECK(walk(*database, nullptr) == Content{{"a", kFilling}, {"b", kFilling}});
  CHECK(database->get("a", nullptr).value() == kFilling);
  disk.resume();
  CHECK(third.get());
}

TEST_CASE("A stage that does not fill up reaches the disk by its age", "[kvstore][stages]") {
  MemoryDisk memory;
  HangingDisk disk(memory);
  const auto database = open(disk, std::chrono::milliseconds(1));
  disk.hang();

  CHECK(put(*database, {{"a", "1"}}));

  disk.wait_for_write();
  disk.resume();
}

TEST_CASE("After a stage was refused no write is taken, and what was taken can be read",
          "[kvstore][stages]") {
  MemoryDisk memory;
  FaultyDisk disk(memory);
  auto database = open(disk);
  REQUIRE(put(*database, {{"a", "1"}}));
  REQUIRE(database->drain());
  disk.set({.operation = DiskOperation::write});
  REQUIRE(put(*database, {{"b", "2"}}));

  CHECK_FALSE(database->drain());
  CHECK_FALSE(put(*database, {{"c", GENERATE(std::string(), std::string(kStageBytes, 'v'))}}));
  leveldb::WriteBatch nothing;
  CHECK_FALSE(database->write(nothing, Database::Durability::synced));
  CHECK(walk(*database, nullptr) == Content{{"a", "1"}, {"b", "2"}});
  database.reset();
  CHECK(walk(*open(disk), nullptr) == Content{{"a", "1"}});
}

TEST_CASE("A walk that cannot read a table does not go on with the stage alone",
          "[kvstore][stages]") {
  MemoryDisk memory;
  FaultyDisk disk(memory);
  const auto database = open(disk);
  const std::string large = raftkit::test::noise(200'000);  // small tables stay in memory
  REQUIRE(put(*database, {{"a", large}}));
  database->merge_tables("", "z");
  REQUIRE(put(*database, {{"b", "staged"}}));
  disk.set({.operation = DiskOperation::read, .lasts = true});

  const std::unique_ptr<leveldb::Iterator> records(database->db().NewIterator({}));
  records->SeekToFirst();

  CHECK_FALSE(records->Valid());
  CHECK_FALSE(records->status().ok());
}

}  // namespace kvstore::test::staged_db_test
