// RocksDB's options and features with digests, snapshots and rollbacks.
#include <fstream>
#include <rocksdb/compaction_filter.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/merge_operator.h>
#include <rocksdb/slice_transform.h>
#include <rocksdb/table.h>

#include "raftkit/file_snapshot.hpp"

#include "unit/rocksdb/lone_database.hpp"

namespace raftkit::test::rocksdb_features {

using rocksdb::Slice;

struct DropsDead final : rocksdb::CompactionFilter {
  bool Filter(int /*level*/,
              const Slice& /*key*/,
              const Slice& value,
              std::string* /*changed*/,
              bool* /*is_changed*/) const override {
    return value == "dead";
  }
  [[nodiscard]] const char* Name() const override { return "DropsDead"; }
};

struct Appends final : rocksdb::AssociativeMergeOperator {
  bool Merge(const Slice& /*key*/,
             const Slice* before,
             const Slice& value,
             std::string* after,
             rocksdb::Logger* /*log*/) const override {
    *after = (before == nullptr ? "" : before->ToString()) + value.ToString();
    return value != "bad";
  }
  [[nodiscard]] const char* Name() const override { return "Appends"; }
};

struct Descending final : rocksdb::Comparator {
  [[nodiscard]] const char* Name() const override { return "Descending"; }
  [[nodiscard]] int Compare(const Slice& left, const Slice& right) const override {
    return right.compare(left);
  }
  void FindShortestSeparator(std::string* /*start*/, const Slice& /*limit*/) const override {}
  void FindShortSuccessor(std::string* /*key*/) const override {}
};

RocksDbOptions with(const std::string& feature) {
  static const DropsDead filter;
  static const Descending order;
  RocksDbOptions options{.families = {{"copy", {}}}, .sessions = false};
  rocksdb::Options& database = options.database;
  database.merge_operator = std::make_shared<Appends>();
  database.enable_blob_files = feature == "blobs";
  database.allow_2pc = database.enable_pipelined_write = database.inplace_update_support =
      feature == "writes";
  if (feature == "filter") database.compaction_filter = &filter;
  if (feature == "comparator") database.comparator = &order;
  if (feature == "universal") database.compaction_style = rocksdb::kCompactionStyleUniversal;
  if (feature == "ttl") database.ttl = database.periodic_compaction_seconds = 1;
  if (feature == "prefixes") {
    rocksdb::BlockBasedTableOptions tables;
    tables.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
    database.table_factory.reset(rocksdb::NewBlockBasedTableFactory(tables));
    database.prefix_extractor.reset(rocksdb::NewFixedPrefixTransform(1));
  }
  return options;
}

void merge(const Command& command, IndexedRows::Batch& batch) {
  IndexedRows::check(batch.Merge("all", command.payload.view()));
}

TEST_CASE("With each feature, a compacted state and its snapshot have the same digest") {
  const std::string feature =
      GENERATE("blobs", "writes", "filter", "comparator", "universal", "ttl", "prefixes");
  CAPTURE(feature);
  LoneDatabase state(with(feature));
  state.machine->before_command = merge;
  state.apply({"a", "dead", std::string(300'000, 'b'), "c"});
  const std::uint64_t digest = must(state.digest());

  state.compact();
  LoneDatabase copy(with(feature));
  must(copy.restore(*state.capture()));

  CHECK(must(copy.digest(4'096)) == digest);
  CHECK(copy.machine->rows() == (feature == "filter" ? 4 : 5));
  CHECK((copy.machine->digest_version() == 1) == (feature != "filter"));
  copy.apply({"d"});
  CHECK(must(copy.digest()) != digest);
  CHECK_FALSE(copy.machine->database()->db->GetOptions().disable_auto_compactions);
}

TEST_CASE("A compaction filter goes on after a restore") {
  LoneDatabase state(with("filter"));
  state.apply({"a"});
  must(state.restore(*state.capture()));

  state.apply({"dead"});
  state.compact();

  CHECK(state.machine->rows() == 1);
}

TEST_CASE("A digest and a snapshot find a wrong byte") {
  RocksDbOptions options = with(GENERATE("tables", "blobs", "filter"));
  options.families.clear();
  LoneDatabase state(options);
  state.apply({std::string(100'000, 'a')});
  must(state.sync());
  for (const auto& file : std::filesystem::directory_iterator(state.root / "state-0")) {
    if (file.file_size() >= 100'000) std::fstream(file.path()).seekp(50'000) << '!';
  }

  CHECK(error_of(state.digest()) == Errc::damaged);
  CHECK(error_of(LoneDatabase(options).restore(*state.capture())) == Errc::damaged);
}

TEST_CASE("A merge operator that fails is not taken for damage") {
  LoneDatabase state(with("tables"));
  state.machine->before_command = merge;
  state.apply({"a", "bad"});
  CHECK(error_of(state.digest()) == Errc::state_machine_failed);
}

TEST_CASE("An older release opens a family in an unknown order while that is empty") {
  const bool is_used = GENERATE(false, true);
  const rocksdb::ColumnFamilyDescriptor added(is_used ? "copy" : "scores",
                                              with("comparator").database);
  LoneDatabase state({.families = {added}, .sessions = false});
  state.apply({"a", "b"});
  LoneDatabase older({.sessions = false});
  const error_code expected = is_used ? Errc::invalid_option : error_code();

  CHECK(error_of(older.restore(*state.capture())) == expected);
  state.options.families.clear();
  CHECK(error_of(state.crash()) == expected);
  CHECK(error_of(state.crash()) == expected);

  state.options.families = {added};
  CHECK(must(state.crash()) == Index{2});
}

TEST_CASE("A database that has left its log in a wal_dir is refused until the log is copied") {
  const TemporaryDirectory root;
  rocksdb::Options options;
  options.create_if_missing = true;
  options.wal_dir = root / "wal";
  std::unique_ptr<rocksdb::DB> old = open_without_raftkit(options, root / "old");
  IndexedRows::check(old->Put({}, "key", "value"));
  old.reset();
  LoneDatabase state;
  const auto seed = [&] {
    return state.restore(*storage::make_file_snapshot_source(
        state.disk, {{Term{1}, Index{2}}, nullptr}, root / "old"));
  };

  CHECK_THAT(message_of(seed()), Catch::Contains("wal_dir " + options.wal_dir));

  std::filesystem::copy(options.wal_dir, root / "old");
  must(seed());
  CHECK(state.machine->rows() == 1);
}

}  // namespace raftkit::test::rocksdb_features
