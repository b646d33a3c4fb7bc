// The history of small puts, which the store appends to files. property_test.cpp compares its reads
// with the twin's.
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include <catch2/catch.hpp>

#include "large_values.hpp"
#include "mvcc/history/history_trimmer.hpp"
#include "mvcc/history/stored_changes.hpp"

namespace kvstore::test::history_files_test {

namespace {

constexpr std::size_t kValueBytes = 500;

/// Different numbers give different values, which cannot be compressed.
std::string small_value(std::int64_t number) {
  std::mt19937 random(static_cast<std::uint32_t>(number));
  std::string value(kValueBytes, '\0');
  for (char& each : value)
    each = static_cast<char>(random());
  return value;
}

/// Each put is a block, and has the value of its revision.
void overwrite(Machine& machine, const std::string& key, int count) {
  for (int i = 0; i < count; ++i)
    must(machine.put(key, small_value(machine.view()->revision() + 1)));
}

std::vector<std::string> history_files_of(Machine& machine) {
  return files_of(machine, mvcc::kHistoryFile);
}

std::size_t stored_records(const Machine& machine, char table) {
  const auto view = machine.view();
  const auto records = view->raw();
  std::size_t count = 0;
  for (records->Seek({&table, 1}); records->Valid() && records->key()[0] == table; records->Next())
    ++count;
  return count;
}

/// Writes the key "k" into several files first. Returns the damaged file's path.
std::string damage_first_file(Machine& machine, bool is_removed) {
  overwrite(machine, "k", 60);
  std::string path = history_files_of(machine).front();
  machine.disk().set_content(path, std::string(machine.disk().file_size(path).value(), 'x'));
  if (is_removed) must(machine.disk().remove_file(path));
  machine.reopen();
  return path;
}

}  // namespace

TEST_CASE("Only every sixteenth overwrite of a small value reaches the tables of the history",
          "[kvstore][history]") {
  Machine machine = machine_with_value_files();

  overwrite(machine, "k", 65);

  CHECK(stored_records(machine, mvcc::kHistoryTable) == 4);
  CHECK(stored_records(machine, mvcc::kChangeTable) == 4);
  CHECK(machine.view()->position().format == mvcc::kFormatWithHistoryFiles);
  for (std::int64_t revision = 2; revision <= 66; ++revision)
    CHECK(value_at(machine, "k", revision) == small_value(revision));
}

TEST_CASE("A store that 0.2.0 must be able to read has no history files", "[kvstore][history]") {
  Machine machine;
  if (GENERATE(false, true)) {
    allow_value_files(machine);
    overwrite(machine, "k", 3);
    prepare_rollback(machine);
  }

  overwrite(machine, "k", 3);

  CHECK(history_files_of(machine).empty());
  CHECK(machine.view()->position().format == mvcc::kFormat);
}

TEST_CASE("A read of an old revision needs only the blocks up to the key's next anchor",
          "[kvstore][history]") {
  Machine machine = machine_with_value_files();
  overwrite(machine, "k", 1000);
  const std::vector<std::string> files = history_files_of(machine);
  REQUIRE(files.size() > 50);

  for (std::size_t at = 4; at < files.size(); ++at)
    machine.disk().set_content(files[at], "");

  for (std::int64_t revision = 2; revision < 40; ++revision) {
    CHECK(value_at(machine, "k", revision) == small_value(revision));
    CHECK(
        machine.view()->scan({"", std::nullopt}, revision, [&](const mvcc::KeyValueView& version) {
          CHECK(version.value == small_value(revision));
          return true;
        }));
  }
}

TEST_CASE("A compaction deletes whole history files, as soon as no reader needs them",
          "[kvstore][history]") {
  Machine machine = machine_with_value_files();
  machine.set_step_bytes(GENERATE(1U, 1U << 20));
  machine.reopen();
  overwrite(machine, "k", 200);
  const std::size_t files_before = history_files_of(machine).size();
  auto reader = machine.view();

  must(machine.compact(150));
  wait_until_idle(machine);

  CHECK(evaluate(*reader, range_of("k", "", 3)).value().kvs(0).value() == small_value(3));
  reader.reset();
  CHECK(history_files_of(machine).size() <= files_before / 4 + 2);
  CHECK(value_at(machine, "k", 150) == small_value(150));
  CHECK(mvcc::StoredChanges(*machine.view(), 150).revision() == 150);
}

TEST_CASE("A defragmentation frees the compacted part of a history file", "[kvstore][history]") {
  Machine machine;
  allow_value_files(machine);
  overwrite(machine, "k", 100);
  must(machine.compact(99));
  const auto hash = hash_of(machine);
  wait_until_idle(machine);
  REQUIRE(history_files_of(machine).size() == 1);

  must(defragment_now(machine));

  CHECK(history_files_of(machine).empty());
  CHECK(hash_of(machine) == hash);
  CHECK(value_at(machine, "k", 99) == small_value(99));
}

TEST_CASE("After a defragmentation the files are about as large as what is in use",
          "[kvstore][history]") {
  Machine machine;
  allow_value_files(machine);
  for (int key = 0; key < 200; ++key)
    overwrite(machine, std::to_string(key), 10);

  must(defragment_now(machine));

  CHECK(history_files_of(machine).empty());
  const auto sizes = (*machine).sizes();
  CHECK(sizes.file_bytes < sizes.in_use_bytes / 10 * 12);
}

TEST_CASE("The compactor commits nothing while no block is compacted", "[kvstore][history]") {
  Machine machine = machine_with_value_files();
  overwrite(machine, "k", 20);
  auto view = machine.view();
  const std::atomic<bool> is_stopping = false;
  int commits = 0;
  const auto commit = [&](const mvcc::ValueCollector::Edit&) {
    ++commits;
    return view;
  };
  mvcc::HistoryTrimmer trimmer(
      view->database(), {commit, [] {}}, [&] { return view->position(); }, is_stopping);
  must(trimmer.remove_compacted());  // It looks for files that an earlier run has left.
  commits = 0;

  must(trimmer.remove_compacted());
  must(trimmer.maybe_convert());

  CHECK(commits == 0);
}

TEST_CASE("A hash notices a file that was deleted while the store has it open",
          "[kvstore][history]") {
  Machine machine = machine_with_value_files();
  overwrite(machine, "k", 3);
  must(machine.put("large", large_value(1)));
  (void)hash_of(machine);
  const std::string path =
      files_of(machine, GENERATE(false, true) ? mvcc::kHistoryFile : mvcc::kValueFile).front();

  must(machine.disk().remove_file(path));

  CHECK_THROWS(hash_of(machine));
  CHECK_THAT(machine.view()->database().verify_files().error().message(), Catch::Contains(path));
}

TEST_CASE("A compaction frees LevelDB's overwritten records, although it removes none",
          "[kvstore][history]") {
  constexpr int keys = 500;
  Machine machine;
  machine.set_write_buffer_bytes(std::size_t{8} << 20);
  machine.reopen();
  allow_value_files(machine);
  for (int round = 0; round < 4; ++round) {
    for (int key = 0; key < keys; ++key)
      overwrite(machine, std::to_string(key), 1);
    machine.drain();
  }

  compact_all(machine);

  CHECK(machine.view()->used_bytes() < kValueBytes * keys * 2);
}

TEST_CASE("After the loss of all history files, a compaction spares the new ones",
          "[kvstore][history]") {
  Machine machine = machine_with_value_files();
  overwrite(machine, "k", 60);
  for (const std::string& path : history_files_of(machine))
    must(machine.disk().remove_file(path));
  machine.reopen();
  overwrite(machine, "new", 5);

  must(machine.compact(55));
  wait_until_idle(machine);

  CHECK(value_at(machine, "new", 63) == small_value(63));
}

TEST_CASE("A start notices that a store with history files has lost all value files",
          "[kvstore][history]") {
  Machine machine = machine_with_value_files();
  must(machine.put("large", large_value(1)));
  overwrite(machine, "small", 1);
  must(machine.disk().remove_file(value_files_of(machine).front()));

  machine.reopen();
  wait_until_idle(machine);

  CHECK(machine.view()->database().damage().is_known());
}

TEST_CASE("The puts of a revision beyond a full block go to the tables", "[kvstore][history]") {
  constexpr int count = 300;
  Machine machine = machine_with_value_files();
  for (int round = 0; round < 3; ++round) {
    Txn txn;
    // Each key is in a block in one round, and in the tables in another.
    for (int i = 0; i < count; ++i)
      txn.then(put_of(std::to_string((i + round * count / 3) % count), small_value(round)));
    must(machine.txn(txn));
  }
  CHECK(stored_records(machine, mvcc::kChangeTable) > count);
  CHECK(records_of(*machine.view())[mvcc::kChangeTable] == std::size_t{3} * count);

  for (int round = 0; round < 3; ++round) {
    for (int i = 0; i < count; ++i) {
      const auto version = machine.view()->version(std::to_string(i), 2 + round).value();
      CHECK(version.value_or(mvcc::KeyValue()).value == small_value(round));
    }
  }
}

TEST_CASE("The puts of a refused transaction are in no block", "[kvstore][history]") {
  Machine machine = machine_with_value_files();
  must(machine.put("large", std::string(std::size_t{2} << 20, 'v')));
  // Each range returns all keys, which together exceeds the limit of a response.
  Command refused = command_of(Txn().then(put_of("z", "refused")).request());
  refused.set_limits(number_of(kNewestLevel));
  for (int i = 0; i < 100; ++i)
    *refused.mutable_txn()->add_success()->mutable_request_range() = everything();

  const auto results =
      machine.apply({command_of(put_of("a", "1")), refused, command_of(put_of("b", "2"))});

  REQUIRE(is_refusal(results[1]));
  const auto view = machine.view();
  std::vector<std::string> keys;
  for (mvcc::StoredChanges changes(*view, 3); !changes.at_end(); changes.next())
    keys.emplace_back(changes.change().value().key);
  CHECK(keys == std::vector<std::string>{"a", "b"});
}

TEST_CASE("A hold moves the history from its files into the tables", "[kvstore][history]") {
  Machine machine = machine_with_value_files();
  overwrite(machine, "k", 300);
  must(machine.compact(20));
  const auto hash = hash_of(machine);

  prepare_rollback(machine);

  CHECK(history_files_of(machine).empty());
  CHECK(machine.view()->position().format <= mvcc::kFormatWithValueFiles);
  CHECK_FALSE(machine.view()->database().get(mvcc::kHistoryTotalsKey, nullptr).value());
  CHECK(stored_records(machine, mvcc::kBlockTable) == 0);
  CHECK(stored_records(machine, mvcc::kHistoryTable) == 281);
  CHECK(hash_of(machine) == hash);
}

TEST_CASE("The way back waits for disk space, and a compaction needs none", "[kvstore][history]") {
  Machine machine;
  allow_value_files(machine);
  overwrite(machine, "k", 20);
  machine.disk().set_capacity(std::uint64_t{32} << 20);

  prepare_rollback(machine);
  CHECK(machine.view()->position().format == mvcc::kFormatWithHistoryFiles);

  if (GENERATE(false, true)) {
    machine.disk().set_capacity(std::uint64_t{1} << 30);
    machine.reopen();
    wait_until_idle(machine);
    CHECK(value_at(machine, "k", 5) == small_value(5));
  } else {
    overwrite(machine, "k", 1);
    compact_all(machine);
  }
  CHECK(history_files_of(machine).empty());
  CHECK(machine.view()->position().format <= mvcc::kFormatWithValueFiles);
}

TEST_CASE("A damaged history file fails the reads that need it", "[kvstore][history]") {
  Machine machine = machine_with_value_files();
  const std::string path = damage_first_file(machine, GENERATE(false, true));

  const raftkit::Error error = machine.read(range_of("k", "", 3)).error();

  CHECK(error == raftkit::Errc::corrupt_data);
  CHECK_THAT(error.message(), Catch::Contains(path));
  CHECK(mvcc::StoredChanges(*machine.view(), 2).outcome().error() == raftkit::Errc::corrupt_data);
  CHECK_THROWS(machine.capture());
}

TEST_CASE("A store with a damaged history file goes on, and a compaction removes the damage",
          "[kvstore][history]") {
  Machine machine = machine_with_value_files();
  damage_first_file(machine, GENERATE(false, true));
  CHECK_THROWS(hash_of(machine));
  CHECK(machine.view()->database().damage().is_known());
  overwrite(machine, "k", 1);
  CHECK(value_at(machine, "k", 50) == small_value(50));

  compact_all(machine);

  (void)hash_of(machine);
  CHECK_FALSE(machine.view()->database().damage().is_known());
}

}  // namespace kvstore::test::history_files_test
