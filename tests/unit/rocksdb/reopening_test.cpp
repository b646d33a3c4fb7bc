// A database that has had a background error is replaced by a new one on the same files.
#include <cerrno>
#include <deque>
#include <rocksdb/merge_operator.h>
#include <system_error>

#include "rocks/settings.hpp"
#include "unit/rocksdb/lone_database.hpp"

namespace raftkit::test::rocksdb_reopening {

rocksdb::Status system_error(const std::string& call, const std::string& path, int number) {
  return rocksdb::Status::IOError(call + ": " + path, std::generic_category().message(number));
}

TEST_CASE("After a failed flush, no command is lost or carried out again, and readers go on") {
  RocksDbOptions options{.families = {{"copy", {}}}, .sessions = false};
  if (GENERATE(false, true)) options.database.IncreaseParallelism(8);
  LoneDatabase state(options);
  state.files.failure = system_error("While appending", "1.sst", GENERATE(ENOSPC, EDQUOT, EIO));
  int carried_out = 0;
  state.machine->before_command = [&](const auto&...) { ++carried_out; };
  state.apply({"a"});
  must(state.sync());
  state.apply({"b"});
  std::unique_lock held(state.files.gate);
  auto older = state.begin_sync();
  wait_until([&] { return state.files.begun > 3; });
  state.apply({"c"});
  auto younger = state.begin_sync();
  state.files.is_full = true;
  held.unlock();
  const auto older_outcome = get(std::move(older));
  const auto younger_outcome = get(std::move(younger));
  CHECK_FALSE(older_outcome.has_value());
  CHECK_FALSE(younger_outcome.has_value());
  const auto reader = state.machine->database();

  state.files.is_full = false;
  state.apply({"d"});

  std::string value;
  CHECK((IndexedRows::check(reader->db->Get({}, "3", &value)) && value == "c"));
  CHECK((carried_out == 4 && must(state.sync()) == Index{4}));
  CHECK((must(state.crash()) == Index{4} && state.machine->rows("copy") == 4));
}

TEST_CASE("A reopening repeats no write that is in the files already") {
  struct Appending final : rocksdb::AssociativeMergeOperator {
    bool Merge(const rocksdb::Slice& /*key*/,
               const rocksdb::Slice* before,
               const rocksdb::Slice& value,
               std::string* after,
               rocksdb::Logger* /*log*/) const override {
      *after = (before == nullptr ? "" : before->ToString()) + value.ToString();
      return true;
    }
    [[nodiscard]] const char* Name() const override { return "appending"; }
  };
  RocksDbOptions options{.sessions = false};
  options.database.merge_operator = std::make_shared<Appending>();
  Barrier barrier;
  LoneDatabase state(options);
  state.machine->before_command = [](const Command& command, auto& batch) {
    IndexedRows::check(batch.Merge("all", command.payload.view()));
  };
  // While this callback blocks, raftkit does not learn that the first flush has succeeded.
  state.machine->async_sync([&](const auto&) { barrier.pass(); });
  barrier.await_arrival();
  state.apply({"a"});
  state.compact();
  state.apply({"b"});
  state.files.is_full = true;
  CHECK_THROWS(state.compact());
  state.files.is_full = false;
  barrier.open();

  state.apply({"c"});

  std::string all;
  IndexedRows::check(state.machine->database()->db->Get({}, "all", &all));
  CHECK(all == "abc");
}

TEST_CASE("A compaction that does not fit holds up neither commands nor flushes") {
  RocksDbOptions options{.sessions = false};
  options.database.disable_auto_compactions = true;
  options.database.level0_file_num_compaction_trigger = 2;
  LoneDatabase state(options);
  state.machine->before_command = [](const Command&, auto& batch) {
    IndexedRows::check(batch.Put("overlap", ""));
  };
  for (int file = 0; file < 2; ++file) {
    state.apply({"a"});
    must(state.sync());
  }
  state.apply({"b"});
  const auto failed = state.machine->database();
  state.files.is_full = true;
  IndexedRows::check(failed->db->SetOptions({{"disable_auto_compactions", "false"}}));
  rocksdb::WriteBatch empty;
  rocksdb::WriteOptions unlogged;
  unlogged.disableWAL = true;
  wait_until([&] { return !failed->db->GetRootDB()->Write(unlogged, &empty).ok(); });
  state.files.is_full = false;

  state.apply({"c"});

  CHECK(must(state.sync()) == Index{4});
  CHECK((must(state.crash()) == Index{4} && state.machine->rows() == 5));
}

TEST_CASE(
    "A database opens without a free byte, and flushes what it has taken when there is room") {
  LoneDatabase state;
  state.apply({"a"});
  must(state.sync());
  state.files.has_no_byte = true;
  state.disk.free = 0;

  CHECK(must(state.crash()) == Index{1});
  state.apply({"b"});
  CHECK(state.machine->rows() == 2);
  CHECK(error_of(state.sync()) == Errc::out_of_space);
  CHECK(error_of(LoneDatabase().restore(*state.capture())) == Errc::out_of_space);
  if (GENERATE(false, true)) {
    CHECK(must(state.crash()) == Index{1});
    state.apply({"b"});
  }

  state.files.has_no_byte = false;
  state.disk.free = std::uint64_t{1} << 40;
  CHECK(must(state.sync()) == Index{2});
  CHECK((must(state.crash()) == Index{2} && state.machine->rows("copy") == 2));
}

TEST_CASE("A reopening that cannot remove its directory leaves that to the next one") {
  LoneDatabase state;
  state.apply({"a"});
  state.files.is_full = state.disk.keeps_trees = true;
  CHECK_FALSE(state.sync());
  CHECK_FALSE(state.sync());
  CHECK_FALSE(std::filesystem::is_empty(state.root / "staging"));

  state.files.is_full = state.disk.keeps_trees = false;

  wait_until([&] { return state.sync().has_value(); });
  CHECK(std::filesystem::is_empty(state.root / "staging"));
}

TEST_CASE("Without hard links, a reopening copies the files as soon as it can") {
  LoneDatabase state;
  state.apply({"a"});
  state.files.is_full = true;
  CHECK_FALSE(state.sync());
  state.files.is_full = false;
  state.disk.has_no_links = state.disk.has_no_descriptor = true;
  CHECK(error_of(state.sync()) == Errc::out_of_space);

  state.disk.has_no_descriptor = false;

  wait_until([&] { return state.sync().has_value(); });
  CHECK((must(state.crash()) == Index{1} && state.machine->rows() == 1));
}

TEST_CASE("Only an existing database on a full disk opens without its files") {
  LoneDatabase state;
  state.machine.reset();
  state.files.has_no_byte = true;

  IndexedRows fresh({state.root / "fresh", true, &state.disk}, state.options);

  CHECK(error_of(fresh.applied_index()) == Errc::out_of_space);
  state.files.failure = system_error("While open a file for appending", "MANIFEST", EROFS);
  CHECK(error_of(state.crash()) == Errc::io_error);
}

TEST_CASE("A database whose callback blocks holds up no other one of its pool") {
  Barrier barrier;
  const RocksDbOptions options{.sessions = false, .pool = RocksDbPool(16 << 20)};
  LoneDatabase blocked(options);
  LoneDatabase other(options);
  blocked.machine->async_sync([&](const auto&) { barrier.pass(); });
  barrier.await_arrival();
  other.apply({"a"});

  CHECK(must(other.sync()) == Index{1});
  barrier.open();
}

TEST_CASE("Many small memtables do not reach the limit of a WriteBufferManager") {
  const auto manager = std::make_shared<rocksdb::WriteBufferManager>(2 << 20, nullptr, true);
  RocksDbOptions options{.families = {{"copy", {}}}, .sessions = false};
  options.database.write_buffer_manager = manager;
  std::deque<LoneDatabase> groups;
  while (groups.size() < 20) {
    groups.emplace_back(options).apply({std::string(3'000, 'a')});
    REQUIRE(manager->mutable_memtable_memory_usage() <= manager->buffer_size() / 4 * 3);
  }
  CHECK(manager->mutable_memtable_memory_usage() > manager->buffer_size() / 2);
  groups.clear();
  CHECK((manager->memory_usage() == 0 && manager->mutable_memtable_memory_usage() == 0));
}

TEST_CASE("The words of a path do not decide what an error means") {
  const auto code_of = [](const rocksdb::Status& status) {
    return error_of(rocks::result_of(status));
  };
  const std::string full = std::generic_category().message(ENOSPC);

  CHECK(code_of(system_error("While pread offset 0 len 9", "/a/1.sst", EIO)) == Errc::damaged);
  CHECK(code_of(system_error("While appending to file", "/threads/1.sst", EIO)) == Errc::io_error);
  CHECK(code_of(rocksdb::Status::InvalidArgument(
            system_error("While open", "/OPTIONS", EMFILE).ToString())) == Errc::out_of_space);
  CHECK(code_of(system_error("While fsync", "/" + full, EROFS)) == Errc::io_error);
  CHECK(code_of(system_error("While fsync", "/Merge operator failed", EDQUOT)) ==
        Errc::out_of_space);
  CHECK(code_of(system_error("While fsync", "/1.sst", ENOSPC)) == Errc::out_of_space);
  CHECK(code_of(system_error("While fsync", "/read/1.sst", EIO)) == Errc::io_error);
  CHECK(code_of(system_error("While pread offset 0 len 9", "/1.sst", EINTR)) == Errc::io_error);
  CHECK(code_of(rocksdb::Status::PathNotFound("/1.sst")) == Errc::damaged);
  CHECK(code_of(rocksdb::Status::Corruption("Merge operator failed")) ==
        Errc::state_machine_failed);
  CHECK(error_of(rocks::as_shortage(Errc::damaged)) == Errc::damaged);
}

}  // namespace raftkit::test::rocksdb_reopening
