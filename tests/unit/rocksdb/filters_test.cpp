// What compaction filters see, and filters of tables that would hide rows.
#include <rocksdb/compaction_filter.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/slice_transform.h>
#include <rocksdb/table.h>

#include "raftkit/file_snapshot.hpp"

#include "unit/rocksdb/lone_database.hpp"

namespace raftkit::test::rocksdb_filters {

/// It would like to filter flushes too. Its filters drop each row for which `is_dead` says so.
struct Judging final : rocksdb::CompactionFilterFactory {
  struct Each final : rocksdb::CompactionFilter {
    explicit Each(std::function<bool()> given) : is_dead(std::move(given)) {}
    bool Filter(int /*level*/,
                const rocksdb::Slice& /*key*/,
                const rocksdb::Slice& /*value*/,
                std::string* /*changed*/,
                bool* /*is_changed*/) const override {
      return is_dead();
    }
    [[nodiscard]] const char* Name() const override { return "Each"; }
    std::function<bool()> is_dead;
  };

  [[nodiscard]] bool ShouldFilterTableFileCreation(
      rocksdb::TableFileCreationReason /*reason*/) const override {
    return true;
  }
  std::unique_ptr<rocksdb::CompactionFilter> CreateCompactionFilter(
      const rocksdb::CompactionFilter::Context& /*context*/) override {
    on_creation();
    return std::make_unique<Each>(is_dead);
  }
  [[nodiscard]] const char* Name() const override { return "Judging"; }

  std::function<void()> on_creation = [] {};
  std::function<bool()> is_dead = [] { return true; };
};

/// Has one row in a table file, from the cluster time 100.
struct Filtered {
  Filtered() : state(options()) {
    apply_at(100);
    must(state.sync());
  }

  [[nodiscard]] RocksDbOptions options() const {
    RocksDbOptions made;
    made.database.compaction_filter_factory = filters;
    made.database.disable_auto_compactions = true;
    return made;
  }
  void apply_at(std::uint64_t time) {
    const Bytes request = must(encode_session_request(PlainCommand{Bytes::copy_of("a")}, time));
    state.apply({std::string(request.view())});
  }
  /// Flushes nothing.
  void compact() const {
    std::vector<rocksdb::LiveFileMetaData> tables;
    const auto open = state.machine->database();
    open->db->GetLiveFilesMetaData(&tables);
    std::vector<std::string> names;
    for (const auto& table : tables) {
      if (table.column_family_name == "default") names.push_back(table.name);
    }
    IndexedRows::check(open->db->CompactFiles({}, names, 6));
  }

  std::shared_ptr<Judging> filters = std::make_shared<Judging>();
  LoneDatabase state;
};

TEST_CASE("A compaction filter and its factory get the rows, time and index of the last flush") {
  Filtered filtered;
  IndexedRows& machine = filtered.state.machine.value();
  if (GENERATE(false, true)) must(filtered.state.crash());
  filtered.apply_at(50'000);
  std::string seen;
  const auto look = [&, clock = machine.clock_of_sessions()] {
    std::string value;
    for (const char* key : {"1", "2"})
      seen += IndexedRows::check(machine.database()->db->Get({}, key, &value)) ? key : "-";
    seen += " " + std::to_string(clock->now()) + " " + to_string(*machine.applied_index()) + ";";
    return false;
  };
  filtered.filters->on_creation = look;
  filtered.filters->is_dead = look;

  filtered.compact();

  CHECK(seen == "1- 100 1;1- 100 1;");
  CHECK(machine.clock_of_sessions()->now() >= 50'000);
  must(filtered.state.sync());
  filtered.compact();
  CHECK_THAT(seen, Catch::EndsWith("12 50000 2;"));
}

TEST_CASE("Each kind of read in a compaction filter misses the commands since the flush") {
  Filtered filtered;
  filtered.state.machine->before_command = [](const Command&, auto& batch) {
    IndexedRows::check(batch.Delete("1"));
  };
  filtered.apply_at(200);
  std::vector<bool> found;
  filtered.filters->is_dead = [&] {
    const auto open = filtered.state.machine->database();
    rocksdb::DB& db = *open->db;
    std::string value;
    std::vector<std::string> values;
    rocksdb::PinnableWideColumns columns;
    rocksdb::PinnableSlice operand;
    rocksdb::GetMergeOperandsOptions limits;
    limits.expected_max_number_of_operands = 1;
    int count = 0;
    found = {
        db.KeyMayExist({}, "1", &value),
        db.MultiGet({}, {"1"}, &values).at(0).ok(),
        db.GetEntity({}, db.DefaultColumnFamily(), "1", &columns).ok(),
        db.GetMergeOperands({}, db.DefaultColumnFamily(), "1", &operand, &limits, &count).ok()};
    return false;
  };

  filtered.compact();

  CHECK(found == std::vector(4, true));
}

TEST_CASE("A compaction filter drops nothing in a flush, or while an older read goes on") {
  Filtered filtered;
  CHECK(filtered.state.machine->rows() == 1);
  auto read = filtered.state.machine->pin_state_for_thread();
  filtered.apply_at(200);
  must(filtered.state.sync());

  filtered.compact();

  read.reset();
  read = filtered.state.machine->pin_state_for_thread();
  CHECK(filtered.state.machine->rows() == 2);
  filtered.compact();
  CHECK(filtered.state.machine->rows() == 0);
}

TEST_CASE("A compaction filter that wants an iterator keeps its rows, and the log says why") {
  Filtered filtered;
  filtered.filters->is_dead = [&] { return filtered.state.machine->rows() < 9; };

  filtered.compact();
  filtered.compact();

  CHECK(filtered.state.machine->rows() == 1);
  CHECK(std::ranges::count_if(filtered.state.log->of("rocksdb"), [](const auto& line) {
          return line.tail().find("no iterators") != std::string::npos;
        }) == 1);
}

TEST_CASE("Partitioned filters of prefixes and hash indexes in older tables hide no row") {
  constexpr int streams = 500;
  RocksDbOptions options{.sessions = false};
  rocksdb::BlockBasedTableOptions tables;
  tables.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
  tables.whole_key_filtering = false;
  tables.partition_filters = GENERATE(false, true);
  tables.index_type = tables.partition_filters
                          ? rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch
                          : rocksdb::BlockBasedTableOptions::kHashSearch;
  tables.block_size = tables.metadata_block_size = 64;
  options.database.table_factory.reset(rocksdb::NewBlockBasedTableFactory(tables));
  options.database.prefix_extractor.reset(rocksdb::NewFixedPrefixTransform(4));
  options.database.create_if_missing = true;
  const TemporaryDirectory root;
  std::unique_ptr<rocksdb::DB> old = open_without_raftkit(options.database, root / "old");
  for (int stream = 1'000; stream < 1'000 + streams; ++stream)
    IndexedRows::check(old->Put({}, std::to_string(stream), "value"));
  IndexedRows::check(old->Flush({}));
  old.reset();
  LoneDatabase state(options);

  must(state.restore(*storage::make_file_snapshot_source(
      state.disk, {{Term{1}, Index{2}}, nullptr}, root / "old")));

  const auto open = state.machine->database();
  const std::unique_ptr<rocksdb::Iterator> at(open->db->NewIterator({}));
  int found = 0;
  for (int stream = 1'000; stream < 1'000 + streams; ++stream) {
    at->SeekForPrev(std::to_string(stream) + "z");
    found += at->Valid() && at->key() == std::to_string(stream) ? 1 : 0;
  }
  CHECK(found == streams);
}

}  // namespace raftkit::test::rocksdb_filters
