// Range deletions of more than is moved to the history at once.
#include <thread>

#include <catch2/catch.hpp>

#include "machine.hpp"
#include "mvcc/records.hpp"
#include "state_machine/changes.hpp"
#include "state_machine/limits.hpp"
#include "state_machine/snapshot_stream.hpp"

namespace kvstore::test {

namespace {

using mvcc::KeyRange;
using mvcc::KeyValueView;
using mvcc::Store;
using mvcc::Writer;
using Shown = std::vector<std::string>;

const KeyRange kAll = {"", std::nullopt};

std::unique_ptr<Store> open_on(raftkit::storage::Disk& disk) {
  mvcc::StoreOptions options;
  options.directory = "store";
  options.disk = &disk;
  options.step_bytes = 1;  // one key
  return Store::open(options).value();
}

void put(Writer& writer, const std::string& key, const std::string& value) {
  writer.put(key, writer.get(key).value(), value, 0);
  writer.end_revision();
}

Shown shown(const mvcc::View& view, std::int64_t revision) {
  Shown keys;
  must(view.scan(kAll, revision, [&](const KeyValueView& kv) {
    keys.push_back(std::string(kv.key) + "=" + std::string(kv.value));
    const auto same = view.get(kv.key, revision);
    CHECK(same.value()->value == kv.value);
    return true;
  }));
  return keys;
}

void finish(Store& store) {
  do {
    std::promise<void> done;
    store.async_compacted(store.view()->compacted(),
                          [&](const raftkit::Result<void>&) { done.set_value(); });
    done.get_future().get();
  } while (!store.view()->position().deletions.empty());
  Writer writer = store.begin();  // shows what compaction has removed
  REQUIRE(store.commit(writer, store.view()->position().applied));
}

/// Revisions 2 to 6: a=1, b=1, c=1, b=2; all deleted.
void fill_and_delete(Store& store) {
  Writer writer = store.begin();
  for (const char* key : {"a", "b", "c"})
    put(writer, key, "1");
  put(writer, "b", "2");
  REQUIRE(store.commit(writer, 4));
  REQUIRE(writer.erase(kAll));
  writer.end_revision();
  REQUIRE(store.commit(writer, 5));
}

void check_all_deleted(const Store& store) {
  const auto view = store.view();
  CHECK(view->revision() == 6);
  CHECK(shown(*view, 6).empty());
  CHECK_FALSE(view->get("b", 6).value());
  CHECK(shown(*view, 5) == Shown{"a=1", "b=2", "c=1"});
  CHECK(shown(*view, 4) == Shown{"a=1", "b=1", "c=1"});
  CHECK(shown(*view, 2) == Shown{"a=1"});
}

/// Revisions 2 and 3: so many keys; all deleted.
void fill_and_delete_many(Store& store, int key_count) {
  const auto write_lock = store.lock_for_writing();
  Writer writer = store.begin();
  for (int i = 0; i < key_count; ++i)
    writer.put("k" + std::to_string(i), std::nullopt, "1", 0);
  writer.end_revision();
  REQUIRE(store.commit(writer, 1));
  REQUIRE(writer.erase(kAll));
  writer.end_revision();
  REQUIRE(store.commit(writer, 2));
}

/// fill_and_delete(), and then revision 7: b=3.
void check_b_began_anew(const Store& store) {
  const auto view = store.view();
  CHECK(shown(*view, 7) == Shown{"b=3"});
  CHECK(view->get("b", 7).value()->info.version == 1);
  CHECK(shown(*view, 6).empty());
  CHECK(shown(*view, 5) == Shown{"a=1", "b=2", "c=1"});
}

}  // namespace

TEST_CASE("A range deletion shows the same before, while and after it is carried out",
          "[kvstore][delete]") {
  raftkit::testing::MemoryDisk disk;
  auto store = open_on(disk);
  {
    const auto write_lock = store->lock_for_writing();  // nothing is carried out meanwhile
    fill_and_delete(*store);
    check_all_deleted(*store);
    CHECK(records_of(*store->view())['c'] == 3);

    Writer writer = store->begin();
    REQUIRE(writer.carry_out_deletion());
    REQUIRE(store->commit(writer, 5));
    check_all_deleted(*store);
    CHECK(records_of(*store->view())['c'] == 2);
  }
  finish(*store);
  check_all_deleted(*store);
  auto records = records_of(*store->view());
  CHECK(records['c'] == 0);
  CHECK(records['h'] == 4);
  CHECK(records['r'] == 7);
}

TEST_CASE("Keys are counted as they were before a deletion that is not carried out yet",
          "[kvstore][delete]") {
  raftkit::testing::MemoryDisk disk;
  const auto store = open_on(disk);
  const auto write_lock = store->lock_for_writing();
  Writer writer = store->begin();
  for (const char* key : {"a", "b", "c", "d", "e"})
    writer.put(key, std::nullopt, "1", 0);
  writer.end_revision();
  REQUIRE(store->commit(writer, 1));
  REQUIRE(writer.erase({"d", std::nullopt}));
  writer.end_revision();
  REQUIRE(store->commit(writer, 2));

  CHECK(store->view()->count(kAll, 2).value() == 5);
  CHECK(store->view()->count(kAll, 3).value() == 3);
}

TEST_CASE("A deletion that a power loss interrupts goes on after the start", "[kvstore][delete]") {
  raftkit::testing::MemoryDisk disk;
  auto store = open_on(disk);
  {
    const auto write_lock = store->lock_for_writing();
    fill_and_delete(*store);
  }
  REQUIRE(store->view()->database().drain());
  disk.lose_power(1, raftkit::testing::Survivors::all);
  store.reset();

  store = open_on(disk);
  check_all_deleted(*store);
  finish(*store);
  check_all_deleted(*store);
  CHECK(records_of(*store->view())['c'] == 0);
}

TEST_CASE("A store may be closed while a deletion is being carried out", "[kvstore][delete]") {
  constexpr int key_count = 300;
  raftkit::testing::MemoryDisk disk;
  auto store = open_on(disk);
  fill_and_delete_many(*store, key_count);
  for (int closed = 0; closed < 10; ++closed) {
    while (records_of(*store->view())['c'] > static_cast<std::size_t>(key_count - 20 * closed))
      std::this_thread::yield();
    store.reset();
    store = open_on(disk);
    CHECK(shown(*store->view(), 3).empty());
  }
  finish(*store);
  CHECK(records_of(*store->view())['h'] == key_count);
}

TEST_CASE("A put where a deletion is not carried out yet begins anew and keeps the history",
          "[kvstore][delete]") {
  raftkit::testing::MemoryDisk disk;
  auto store = open_on(disk);
  {
    const auto write_lock = store->lock_for_writing();
    fill_and_delete(*store);
    Writer writer = store->begin();
    writer.put("b", writer.get("b").value(), "never", 0);
    writer.rollback();
    put(writer, "b", "3");
    REQUIRE(store->commit(writer, 6));
  }
  for (int i = 0; i < 2; ++i) {
    check_b_began_anew(*store);
    finish(*store);
  }
  CHECK(records_of(*store->view())['r'] == 8);
}

TEST_CASE("What is deleted and compacted is not moved to the history first", "[kvstore][delete]") {
  raftkit::testing::MemoryDisk disk;
  auto store = open_on(disk);
  {
    const auto write_lock = store->lock_for_writing();
    fill_and_delete(*store);
    Writer writer = store->begin();
    writer.compact(6);
    REQUIRE(store->commit(writer, 6));
    REQUIRE(writer.carry_out_deletion());
    REQUIRE(store->commit(writer, 6));
    auto records = records_of(*store->view());
    CHECK(records['c'] == 2);
    CHECK(records['h'] == 1);
  }
  finish(*store);
  auto records = records_of(*store->view());
  CHECK(records['c'] + records['h'] == 0);
  CHECK(records['r'] == 3);  // for watchers that begin there
}

TEST_CASE("A snapshot holds deletions as if they were carried out, for versions without them",
          "[kvstore][delete][snapshot]") {
  raftkit::testing::MemoryDisk disk;
  auto store = open_on(disk);
  std::string stream;
  {
    const auto write_lock = store->lock_for_writing();
    fill_and_delete(*store);
    CHECK(store->view()->database().get(mvcc::kFormatKey, nullptr).value() ==
          mvcc::encode_number(mvcc::kFormatWithDeletions));
    const auto source = make_source(meta_at(5), store->view());
    stream = raftkit::test::drain(*source, 100).value();
  }
  Machine machine;

  must(machine.restore(stream, 5));

  const auto view = machine.view();
  CHECK(shown(*view, 6).empty());
  CHECK(shown(*view, 5) == Shown{"a=1", "b=2", "c=1"});
  auto records = records_of(*view);
  CHECK(records['c'] == 0);
  CHECK(records['h'] == 4);
  CHECK(records['r'] == 7);
  CHECK_FALSE(view->database().get(mvcc::kDeletionsKey, nullptr).value());
  CHECK(view->database().get(mvcc::kFormatKey, nullptr).value() ==
        mvcc::encode_number(mvcc::kFormat));
}

TEST_CASE("Deleting very much holds little in memory, whatever it is", "[kvstore][delete]") {
  raftkit::testing::MemoryDisk disk;
  mvcc::StoreOptions options;
  options.directory = "store";
  options.disk = &disk;
  const auto store = Store::open(options).value();
  const auto write_lock = store->lock_for_writing();
  constexpr int key_count = 20'000;
  Writer writer = store->begin();
  for (int i = 0; i < key_count; ++i)
    writer.put("k" + std::to_string(i), std::nullopt, std::string(100, 'v'), 0);
  writer.end_revision();
  REQUIRE(store->commit(writer, 1));

  const auto response = erase(writer, delete_of(kNoEnd, kNoEnd), limits_of(kNewestLevel)).value();
  writer.end_revision();

  CHECK(response.deleted() == key_count);
  CHECK(writer.held_bytes() < 1000);
  REQUIRE(store->commit(writer, 2));
  CHECK(shown(*store->view(), 3).empty());
}

TEST_CASE("What a deletion shows has a limit, and what it deletes only under the oldest ones",
          "[kvstore][delete]") {
  raftkit::testing::MemoryDisk disk;
  auto store = open_on(disk);
  const auto write_lock = store->lock_for_writing();
  Writer writer = store->begin();
  put(writer, "a", "12345");
  put(writer, "b", "12345");
  DeleteRangeRequest request = delete_of("a", "c");
  Limits limits = limits_of(kNewestLevel);
  CHECK(limits.deleted_bytes == kNoLimit);
  CHECK(limits_of(Level::first_release).deleted_bytes == std::size_t{1} << 30);

  limits.deleted_bytes = 11;
  CHECK(refusal(erase(writer, request, limits)) == RequestError::response_too_large);
  writer.rollback();
  limits.deleted_bytes = 12;
  limits.response_bytes = 2 * limits.response_key_bytes + 11;
  request.set_prev_kv(true);
  CHECK(refusal(erase(writer, request, limits)) == RequestError::response_too_large);
  writer.rollback();
  ++limits.response_bytes;

  CHECK(erase(writer, request, limits)->prev_kvs_size() == 2);
}

}  // namespace kvstore::test
