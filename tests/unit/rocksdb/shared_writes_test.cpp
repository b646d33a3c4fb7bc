// The commands of one apply() share a write, and none of them can tell.
#include <rocksdb/snapshot.h>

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
    default:
      const std::unique_ptr<rocksdb::Iterator> row(db.NewIterator({}));
      row->Seek(key);
      return row->Valid() ? row->value().ToString() : "";
  }
}

TEST_CASE("Commands that read nothing share one row of the journal") {
  LoneDatabase state(RocksDbOptions{});
  const auto writes = [&] { return state.machine->database()->db->GetLatestSequenceNumber(); };
  state.apply({plain("a")});
  const std::uint64_t before = writes();

  state.apply(std::vector<std::string>(100, plain("a")));

  CHECK(writes() - before == 101);
  state.compact();
  CHECK(must(state.crash()) == Index{101});
}

TEST_CASE("Each kind of read sees the write of the command before") {
  const int way = GENERATE(range(0, 7));
  LoneDatabase state(RocksDbOptions{});
  std::string seen;
  state.machine->before_command = [&](const Command& command, Batch& batch) {
    if (command.id.index == Index{2}) seen = read_first(*state.machine->database()->db, batch, way);
  };

  state.apply({plain("first"), plain("second")});

  CHECK(seen == "first");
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

TEST_CASE("A command starts again if the write before its read fails, even if it catches that") {
  LoneDatabase state(RocksDbOptions{});
  std::vector<std::string> seen;
  state.machine->before_command = [&](const Command& command, Batch& batch) {
    if (command.id.index != Index{1}) {
      try {
        seen.push_back(read_first(*state.machine->database()->db, batch, 0));
      } catch (...) {
        seen.emplace_back("interrupted");
      }
      return;
    }
    // A flush fails in the background.
    const auto open = state.machine->database();
    IndexedRows::check(open->db->Put({}, "other", ""));
    state.files.is_full = true;
    CHECK_THROWS(state.compact());
    state.files.is_full = false;
  };

  state.apply({plain("first"), plain("second")});

  CHECK(seen == std::vector<std::string>{"interrupted", "first"});
  CHECK(must(state.machine->applied_index()) == Index{2});
}

}  // namespace raftkit::test::rocksdb_shared_writes
