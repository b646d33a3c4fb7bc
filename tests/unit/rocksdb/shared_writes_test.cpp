// The commands of one apply() share a write, and none of them can tell.
#include <rocksdb/snapshot.h>
#include <rocksdb/utilities/stackable_db.h>

#include "base/beside_commands.hpp"
#include "base/renewal.hpp"
#include "rocks/view.hpp"
#include "unit/rocksdb/lone_database.hpp"

namespace raftkit::test::rocksdb_shared_writes {

using Batch = RocksDbStateMachine::Batch;

std::string plain(const std::string& text) {
  return std::string(must(encode_plain_command(Bytes::copy_of(text), 5)).view());
}

/// Reads the key "1" in one of the ways that RocksDB has.
std::string read_first(rocksdb::DB& db, Batch& batch, int way) {
  std::string value;
  const rocksdb::Slice key = "1";
  rocksdb::PinnableSlice pinned;
  rocksdb::Status status;
  std::vector<std::string> values;
  switch (way) {
    case 0:
      return db.Get({}, key, &value).ok() ? value : "";
    case 1:
      return batch.GetFromBatchAndDB(&db, {}, key, &value).ok() ? value : "";
    case 2:
      batch.MultiGetFromBatchAndDB(
          &db, {}, db.DefaultColumnFamily(), 1, &key, &pinned, &status, true);
      return pinned.ToString();
    case 3:
      return db.MultiGet({}, {key}, &values).at(0).ok() ? values.at(0) : "";
    case 4:
      return db.KeyMayExist({}, key, &value) && db.GetRootDB()->Get({}, key, &value).ok() ? value
                                                                                          : "";
    case 5: {
      rocksdb::ManagedSnapshot snapshot(&db);
      rocksdb::ReadOptions options;
      options.snapshot = snapshot.snapshot();
      return db.Get(options, key, &value).ok() ? value : "";
    }
    case 6:
      return db.MultiGet({}, {key}, &values, nullptr).at(0).ok() ? values.at(0) : "";
    case 7:
      db.MultiGet({}, db.DefaultColumnFamily(), 1, &key, &pinned, nullptr, &status);
      return pinned.ToString();
    default:
      const std::unique_ptr<rocksdb::Iterator> row(db.NewIterator({}));
      row->Seek(key);
      return row->Valid() ? row->value().ToString() : "";
  }
}

/// Returns how many writes the database has had.
std::uint64_t writes_of(const LoneDatabase& state) {
  std::map<std::string, std::string> figures;
  REQUIRE(state.machine->database()->db->GetMapProperty("rocksdb.dbstats", &figures));
  return std::stoull(figures.at("db.user_writes_by_self"));
}

std::uint64_t writes_for_100_commands(LoneDatabase& state) {
  const std::uint64_t before = writes_of(state);
  state.apply(std::vector<std::string>(100, plain("a")));
  return writes_of(state) - before;
}

TEST_CASE("Commands share a write until one of them has read") {
  if (!rocks::kGuardsEveryRead) return;
  LoneDatabase state(RocksDbOptions{});
  CHECK(writes_for_100_commands(state) == 1);
  CHECK(state.machine->rows() == 100);
  CHECK(state.machine->rows("raftkit") == 2);  // the index and the journal

  state.machine->before_command = [&](const Command&, Batch&) {
    std::jthread([&] { CHECK(base::pin_for_parallel_read(*state.machine) != nullptr); });
  };
  CHECK(writes_for_100_commands(state) == 1);

  state.machine->before_command = [&](const Command& command, Batch&) {
    if (command.id.index == Index{250}) CHECK(state.machine->rows() == 249);
  };
  CHECK(writes_for_100_commands(state) == 1 + 51);
  state.compact();
  CHECK(must(state.crash()) == Index{300});
}

TEST_CASE("Each kind of read sees the write of the command before, on any thread") {
  const int way = GENERATE(range(0, 9));
  const bool has_thread = GENERATE(false, true);
  const bool pins = GENERATE(false, true);
  LoneDatabase state(RocksDbOptions{});
  std::string seen;
  state.machine->before_command = [&](const Command& command, Batch& batch) {
    if (command.id.index != Index{2}) return;
    const auto read = [&] {
      const auto pin = pins ? state.machine->pin_state_for_thread() : nullptr;
      return read_first(*state.machine->database()->db, batch, way);
    };
    seen = std::async(has_thread ? std::launch::async : std::launch::deferred, read).get();
  };

  state.apply({plain("first"), plain("second")});

  CAPTURE(way, has_thread, pins);
  CHECK(seen == "first");
}

TEST_CASE("A database can be read after its state machine is gone") {
  LoneDatabase state(RocksDbOptions{});
  state.apply({plain("first")});
  const auto open = state.machine->database();

  state.machine.reset();

  Batch batch;
  CHECK(read_first(*open->db, batch, 0) == "first");
}

TEST_CASE("A command that throws leaves no write, and those before it keep theirs") {
  LoneDatabase state(RocksDbOptions{});
  state.machine->before_command = [](const Command& command, Batch& batch) {
    if (command.id.index != Index{3}) return;
    IndexedRows::check(batch.Put("half", "done"));
    throw std::runtime_error("a bug");
  };

  CHECK_THROWS(state.apply({plain("a"), plain("b"), plain("c"), plain("d")}));

  CHECK(must(state.machine->applied_index()) == Index{2});
  CHECK(state.machine->rows() == 2);
}

/// A flush fails in the background, and the database takes no writes afterwards.
void fail_a_flush(LoneDatabase& state) {
  const auto open = state.machine->database();
  // The view's own GetBaseDB() would count as a read.
  auto* const view = static_cast<rocksdb::StackableDB*>(
      open->db);  // NOLINT(*-static-cast-downcast): RocksDB may lack RTTI
  IndexedRows::check(view->StackableDB::GetBaseDB()->Put({}, "other", ""));
  state.files.is_full = true;
  CHECK_THROWS(state.compact());
  state.files.is_full = false;
}

/// A write fails between two commands, right before the second one reads.
struct Interrupted {
  Interrupted() {
    base::Renewal::current() = nullptr;
    state.machine->before_command = [this](const Command& command, Batch& batch) {
      if (command.id.index == Index{1}) return fail_a_flush(state);
      CHECK_THROWS(read_first(*state.machine->database()->db, batch, 0));
      seen.emplace_back("interrupted");
    };
  }

  base::Renewal renewal;
  base::Renewal* offered = base::Renewal::current() = &renewal;  // only to the first object
  LoneDatabase state{RocksDbOptions{}};
  std::vector<std::string> seen;
};

TEST_CASE_METHOD(Interrupted, "A command that a failed write interrupts starts on a new object") {
  if (!rocks::kGuardsEveryRead) return;
  std::optional<IndexedRows> next;
  *renewal.renew = [&] {
    renewal.holder = nullptr;
    base::Renewal::current() = &renewal;
    next.emplace(StateMachineHome{state.root.path()});
    base::Renewal::current() = nullptr;
    next->before_command = [&](const Command&, Batch& batch) {
      seen.push_back(read_first(*next->database()->db, batch, 0));
    };
    return Result<void>();
  };

  state.apply({plain("first"), plain("second")});

  CHECK(seen == std::vector<std::string>{"interrupted", "first"});
  CHECK(must(state.machine->applied_index()) == Index{2});
}

TEST_CASE_METHOD(Interrupted, "Without a factory, an interrupted command does not start again") {
  if (!rocks::kGuardsEveryRead) return;

  CHECK_THROWS_WITH(state.apply({plain("first"), plain("second")}),
                    Catch::Contains("nothing is lost"));

  CHECK(seen == std::vector<std::string>{"interrupted"});
  CHECK(must(state.machine->applied_index()) == Index{1});
}

TEST_CASE("A command's read waits for a descriptor, so the command runs once") {
  struct Scarce final : rocksdb::EnvWrapper, base::StateCaller {
    Scarce() : EnvWrapper(Env::Default()) {}
    rocksdb::Status NewRandomAccessFile(const std::string& path,
                                        std::unique_ptr<rocksdb::RandomAccessFile>* file,
                                        const rocksdb::EnvOptions& options) override {
      if (!path.ends_with(".blob") || waits == 3)
        return target()->NewRandomAccessFile(path, file, options);
      return rocksdb::Status::IOError("While open: " + path,
                                      std::generic_category().message(EMFILE));
    }
    bool wait_for_room(const Error& /*cause*/) override { return ++waits > 0; }
    int waits = 0;
  } files;
  RocksDbOptions options;
  options.database.env = &files;
  options.database.enable_blob_files = true;
  LoneDatabase state(options);
  state.apply({plain("first")});
  must(state.sync());
  std::vector<std::string> seen;
  const int way = GENERATE(0, 1, 8);
  state.machine->before_command = [&](const Command&, Batch& batch) {
    seen.push_back(read_first(*state.machine->database()->db, batch, way));
  };

  base::StateCaller::current() = &files;
  CHECK_NOTHROW(state.apply({plain("second")}));
  base::StateCaller::current() = nullptr;

  CHECK(seen == std::vector<std::string>{"first"});
  CHECK(files.waits == 3);
}

TEST_CASE(
    "A command neither counts nor starts again if the write fails for another thread's read") {
  if (!rocks::kGuardsEveryRead) return;
  LoneDatabase state(RocksDbOptions{});
  int runs = 0;
  state.machine->before_command = [&](const Command& command, Batch&) {
    if (command.id.index == Index{1}) return fail_a_flush(state);
    ++runs;
    CHECK_NOTHROW(std::async(std::launch::async, [&] { return state.machine->rows(); }).get());
  };

  CHECK_THROWS(state.apply({plain("first"), plain("second")}));

  CHECK(runs == 1);
  CHECK(must(state.machine->applied_index()) == Index{1});
}

TEST_CASE("The callback of a sync reads without writing, also during a command") {
  if (!rocks::kGuardsEveryRead) return;
  LoneDatabase state(RocksDbOptions{});
  state.apply({plain("a")});
  std::unique_lock flushes(state.files.gate);
  std::promise<std::uint64_t> rows;
  state.machine->async_sync([&](const Result<Index>&) { rows.set_value(state.machine->rows()); });
  state.machine->before_command = [&](const Command& command, Batch&) {
    if (command.id.index != Index{3}) return;
    flushes.unlock();
    CHECK(get(rows.get_future()) == 1);
  };

  state.apply({plain("b"), plain("c")});

  CHECK(state.machine->rows() == 3);
}

}  // namespace raftkit::test::rocksdb_shared_writes
