// Counting keys without walking over them.
#include <catch2/catch.hpp>

#include "machine.hpp"
#include "mvcc/key_counts.hpp"
#include "mvcc/records.hpp"

namespace kvstore::test::count_test {

namespace {

using mvcc::KeyRange;

/// Reads a view and notes how many keys it had to show.
class Watched final : public Reader {
 public:
  explicit Watched(const mvcc::View& view) : reader_(view) {}

  [[nodiscard]] std::int64_t revision() const override { return reader_.revision(); }
  [[nodiscard]] std::int64_t compacted() const override { return reader_.compacted(); }
  [[nodiscard]] raftkit::Result<std::optional<mvcc::KeyValue>> get(
      std::string_view key, std::int64_t revision) const override {
    return reader_.get(key, revision);
  }
  [[nodiscard]] raftkit::Result<void> scan(const KeyRange& range,
                                           std::int64_t revision,
                                           const mvcc::Visitor& visit) const override {
    return reader_.scan(range, revision, [&](const mvcc::KeyValueView& version) {
      ++shown_;
      return visit(version);
    });
  }
  [[nodiscard]] raftkit::Result<std::int64_t> count(const KeyRange& range,
                                                    std::int64_t revision) const override {
    return reader_.count(range, revision);
  }
  [[nodiscard]] raftkit::Result<void> read_value(std::string_view key,
                                                 const mvcc::ValueRef& ref,
                                                 std::string& out) const override {
    return reader_.read_value(key, ref, out);
  }
  [[nodiscard]] int shown() const { return shown_; }

 private:
  ViewReader reader_;
  mutable int shown_ = 0;
};

std::string key_of(int number) {
  return std::to_string(100'000 + number);
}

/// Revisions 2 to 5: `count` keys; every second one overwritten; the first ten deleted; one more.
void fill(Machine& machine, int count) {
  TxnRequest all;
  TxnRequest half;
  for (int i = 0; i < count; ++i) {
    set(*all.add_success(), put_of(key_of(i), "1"));
    if (i % 2 == 0) set(*half.add_success(), put_of(key_of(i), "22"));
  }
  machine.apply({command_of(all), command_of(half)});
  must(machine.erase(key_of(0), key_of(10)));
  must(machine.put(key_of(count), "1"));
}

/// At every revision, and for ranges that begin and end anywhere.
void check_counts(const mvcc::View& view) {
  for (std::int64_t revision = 1; revision <= view.revision(); ++revision) {
    for (const int begin : {0, 1, 9, 10, 700, 1500, 2999}) {
      for (const int end : {0, 5, 11, 1024, 2000, 3001}) {
        const std::string first = key_of(begin);
        const std::string last = key_of(end);
        const KeyRange range = {first, std::string_view(last)};
        std::int64_t expected = 0;
        must(view.scan(range, revision, [&](const mvcc::KeyValueView&) {
          ++expected;
          return true;
        }));
        REQUIRE(view.count(range, revision).value() == expected);
      }
    }
    const auto whole = view.count({"", std::nullopt}, revision);
    REQUIRE(*whole == evaluate(view, everything(revision))->kvs_size());
  }
}

/// A page of two keys reads a third one, which tells that there are more.
void check_page_of_two(const Machine& machine, std::int64_t revision, std::int64_t count) {
  const Watched reader(*machine.view());
  RangeRequest request = everything(revision);
  request.set_limit(2);

  const auto page = range(reader, request, limits_of(Level::first_release)).value();

  CHECK(page.kvs_size() == 2);
  CHECK(page.more());
  CHECK(page.count() == count);
  CHECK(reader.shown() == 3);
}

}  // namespace

TEST_CASE("A page tells how many keys the whole range has, and reads only its own",
          "[kvstore][range]") {
  Machine machine;
  fill(machine, 3000);

  check_page_of_two(machine, 0, 2991);
  check_page_of_two(machine, 4, 2990);
  check_page_of_two(machine, 3, 3000);
  check_page_of_two(machine, 2, 3000);
}

TEST_CASE("Any range of keys is counted right, at any revision", "[kvstore][range]") {
  Machine machine;
  fill(machine, 3000);
  check_counts(*machine.view());
  machine.reopen();
  check_counts(*machine.view());
}

TEST_CASE("A store that a version without key counts has written to is counted anew",
          "[kvstore][range]") {
  Machine machine;
  fill(machine, 3000);
  auto& database = machine.view()->database();
  leveldb::WriteBatch batch;
  SECTION("It never had key counts") {
    batch.Delete(mvcc::slice(mvcc::kKeyCountsKey));
  }
  SECTION("It has key counts of an older revision") {
    batch.Put(mvcc::slice(mvcc::kKeyCountsKey), mvcc::encode_number(4) + mvcc::encode_number(1));
    batch.Put(mvcc::tally_key("2"), mvcc::encode_number(7) + mvcc::encode_number(7));
  }
  REQUIRE(database.write(batch, mvcc::Database::Durability::staged));

  machine.reopen();

  check_counts(*machine.view());
  machine.wait_until_compacted(0);
  machine.apply({}, 1);
  check_counts(*machine.view());
  CHECK(mvcc::has_key_counts(machine.view()->database(), nullptr, 5).value());
}

TEST_CASE("What a refused command has deleted is counted again", "[kvstore][count]") {
  constexpr int count = 3000;
  raftkit::testing::MemoryDisk disk;
  mvcc::StoreOptions options;
  options.directory = "store";
  options.disk = &disk;
  const auto store = mvcc::Store::open(options).value();
  const KeyRange all = {"", std::nullopt};
  const auto write_lock = store->lock_for_writing();
  mvcc::Writer filling = store->begin();
  for (int i = 0; i < count; ++i)
    filling.put(key_of(i), std::nullopt, "1", 0);
  filling.end_revision();
  must(store->commit(filling, 1));

  mvcc::Writer writer = store->begin();
  must(writer.erase(all));
  CHECK(writer.count(all)->keys == 0);
  writer.rollback();
  CHECK(writer.count(all)->keys == count);
}

TEST_CASE("What is known of how many keys there are grows and shrinks with them",
          "[kvstore][range]") {
  constexpr int count = 3000;
  Machine machine;
  machine.set_step_bytes(std::size_t{64} << 10);  // of some 60 keys
  machine.reopen();
  const auto buckets = [&] { return records_of(*machine.view())[mvcc::kTallyTable]; };
  fill(machine, count);
  machine.wait_until_compacted(0);
  machine.apply({}, 1);
  CHECK(buckets() > count / 100);
  CHECK(buckets() < count / 10);
  check_counts(*machine.view());

  must(machine.erase(kNoEnd, kNoEnd));
  machine.wait_until_compacted(0);
  machine.apply({}, 1);
  CHECK(buckets() == 1);
  must(machine.put("new", ""));
  CHECK(machine.read(everything())->count() == 1);
}

}  // namespace kvstore::test::count_test
