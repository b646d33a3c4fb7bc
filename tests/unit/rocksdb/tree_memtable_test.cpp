// The tree gives what RocksDB's skip list gives. It needs nothing of raftkit but its own two files,
// so that it is quickly built with a sanitizer, or with another release of RocksDB.
#include "rocks/tree_memtable.hpp"

#include <atomic>
#include <random>
#include <rocksdb/comparator.h>
#include <rocksdb/convenience.h>
#include <rocksdb/db.h>
#include <rocksdb/env.h>
#include <rocksdb/merge_operator.h>
#include <rocksdb/utilities/options_util.h>
#include <thread>

#include <catch2/catch.hpp>

namespace raftkit::test::tree_memtable {

void require(const rocksdb::Status& status) {
  if (!status.ok() && !status.IsNotFound()) throw std::runtime_error(status.ToString());
}

/// It first reads `other`, as if it were in the middle of a lookup there.
struct Joining final : rocksdb::AssociativeMergeOperator {
  bool Merge(const rocksdb::Slice& key,
             const rocksdb::Slice* before,
             const rocksdb::Slice& value,
             std::string* after,
             rocksdb::Logger* /*log*/) const override {
    if (other != nullptr) require(other->Get({}, key, after));
    *after = (before == nullptr ? "" : before->ToString()) + value.ToString();
    return true;
  }
  [[nodiscard]] const char* Name() const override { return "Joining"; }

  rocksdb::DB* other = nullptr;
};

enum class Kind : std::uint8_t { tree, skip_list };

struct Store {
  explicit Store(Kind kind, rocksdb::DB* other = nullptr) {
    const auto joining = std::make_shared<Joining>();
    joining->other = other;
    rocksdb::Options options;
    options.env = files.get();
    options.create_if_missing = true;
    options.allow_concurrent_memtable_write = false;
    options.merge_operator = joining;
    options.max_successive_merges = 3;
    if (kind == Kind::tree) options.memtable_factory = rocks::memtables_for(options);
#if ROCKSDB_MAJOR >= 10
    require(rocksdb::DB::Open(options, "/store", &db));
#else
    rocksdb::DB* opened = nullptr;
    require(rocksdb::DB::Open(options, "/store", &opened));
    db.reset(opened);
#endif
  }

  std::unique_ptr<rocksdb::Env> files{rocksdb::NewMemEnv(rocksdb::Env::Default())};
  std::unique_ptr<rocksdb::DB> db;
};

/// Keys differ before, at and behind the eighth byte, and in their size alone. Some need two bytes
/// for their size.
std::string draw_key(std::mt19937_64& random) {
  constexpr std::array<std::size_t, 6> common = {0, 0, 4, 7, 8, 118};
  std::string key(common.at(random() % common.size()), '\0');
  for (std::uint64_t left = random() % 6; left > 0; --left)
    key += std::string_view("\0\1a\x80\xFF", 5).at(random() % 5);
  return key;
}

void move_iterator(rocksdb::Iterator& row, std::uint64_t how, const std::string& key) {
  if (how < 2) row.Seek(key);
  if (how == 2 || how == 3) row.SeekForPrev(key);
  if (how == 4) key.size() % 2 == 0 ? row.SeekToFirst() : row.SeekToLast();
  if (how > 4 && row.Valid()) how % 2 == 0 ? row.Next() : row.Prev();
}

/// Returns all that the reads have seen. The iterator stays open across writes.
std::vector<std::string> play(rocksdb::DB& db, std::uint64_t seed) {
  std::mt19937_64 random(seed);
  std::vector<std::string> seen;
  std::unique_ptr<rocksdb::Iterator> row(db.NewIterator({}));
  for (int step = 0; step < 12'000; ++step) {
    const std::string key = draw_key(random);
    const std::uint64_t what = random() % 40;
    std::string value;
    if (what < 14) require(db.Put({}, key, std::to_string(step)));
    if (what == 14) require(db.Delete({}, key));
    if (what == 15 || what == 16) require(db.Merge({}, key, "m"));
    if (what == 17 && random() % 100 == 0) require(db.Flush({}));
    if (what == 18) row.reset(db.NewIterator({}));
    if (what == 19 || what == 20) require(db.Get({}, key, &value));
    if (what > 20) move_iterator(*row, what - 21, key);
    seen.push_back(value + (row->Valid() ? row->key().ToString() + row->value().ToString() : "-"));
  }
  return seen;
}

TEST_CASE("The tree answers random reads and seeks as the skip list does") {
  const std::uint64_t seed = Catch::rngSeed() + GENERATE(range(0U, 6U));
  CAPTURE(seed);
  const Store other(Kind::tree);
  const auto expected = play(*Store(Kind::skip_list).db, seed);

  const auto seen = play(*Store(Kind::tree, other.db.get()).db, seed);

  CHECK(std::ranges::mismatch(seen, expected).in1 - seen.begin() == std::ssize(expected));
}

int count_rows(rocksdb::DB& db, bool goes_back) {
  const std::unique_ptr<rocksdb::Iterator> row(db.NewIterator({}));
  int count = 0;
  for (goes_back ? row->SeekToLast() : row->SeekToFirst(); row->Valid(); ++count)
    goes_back ? row->Prev() : row->Next();
  return count;
}

TEST_CASE("Readers on other threads miss no row while the tree grows to four levels") {
  constexpr int rows = 40'000;
  const Store store(Kind::tree);
  const auto key_of = [](int number) { return std::to_string(number * 7'919 % rows); };
  std::atomic<int> written = 0;
  std::atomic<int> mistakes = 0;
  const auto read = [&](bool goes_back) {
    for (int known = 0; known < rows;) {
      known = written;
      std::string value;
      if (known > 0 && !store.db->Get({}, key_of(known / 2), &value).ok()) ++mistakes;
      const int count = count_rows(*store.db, goes_back);
      if (count < known || count > rows) ++mistakes;
    }
  };

  {
    const std::jthread forwards(read, false);
    const std::jthread backwards(read, true);
    for (; written < rows; ++written)
      require(store.db->Put({}, key_of(written), ""));
  }

  CHECK(mistakes == 0);
  std::uint64_t count = 0;
  std::uint64_t bytes = 0;
  store.db->GetApproximateMemTableStats({"10000", "10010"}, &count, &bytes);
  CHECK(count == 11);  // with 1001
}

TEST_CASE("RocksDB's tools can load the options of a database with the tree") {
  const Store store(Kind::tree);
  rocksdb::ConfigOptions config;
  config.env = store.files.get();
  rocksdb::DBOptions options;
  std::vector<rocksdb::ColumnFamilyDescriptor> families;

  require(rocksdb::LoadLatestOptions(config, "/store", &options, &families));

  CHECK(families.at(0).options.memtable_factory->IsInstanceOf("SkipListFactory"));
}

TEST_CASE("Another comparator, and options that only the skip list has, keep the skip list") {
  const auto is_skip_list = [](const rocksdb::ColumnFamilyOptions& family) {
    return rocks::memtables_for(family)->IsInstanceOf(rocksdb::SkipListFactory::kClassName());
  };
  rocksdb::ColumnFamilyOptions reversed;
  reversed.comparator = rocksdb::ReverseBytewiseComparator();
  rocksdb::ColumnFamilyOptions purging;
  purging.experimental_mempurge_threshold = 1;

  CHECK_FALSE(is_skip_list({}));
  CHECK(is_skip_list(reversed));
  CHECK(is_skip_list(purging));
}

}  // namespace raftkit::test::tree_memtable
