// Which of the program's options raftkit changes, and which it leaves alone.
#include "rocks/settings.hpp"

#include <rocksdb/memtablerep.h>
#include <rocksdb/slice_transform.h>

#include "rocks/level_sizes.hpp"
#include "unit/rocksdb/lone_database.hpp"

namespace raftkit::test::rocksdb_settings {

rocks::Settings settings_for(const RocksDbOptions& options, const StateMachineHome& home = {}) {
  return must(rocks::Settings::make(options, home, nullptr));
}

TEST_CASE("One thread flushes, and the program's other jobs compact") {
  RocksDbOptions options;
  options.database.max_background_jobs = 8;
  options.database.max_subcompactions = 4;
  const rocksdb::DBOptions by_jobs = settings_for(options).database;
  CHECK((by_jobs.max_background_flushes == 1 && by_jobs.max_background_compactions == 6));
  CHECK(by_jobs.max_subcompactions == 1);

  options.database.max_background_jobs = 1;
  CHECK(settings_for(options).database.max_background_compactions == 1);
  options.database.max_background_compactions = 3;
  CHECK(settings_for(options).database.max_background_compactions == 3);
}

TEST_CASE("A flush has three eighths of the largest write buffer, within the limit for all") {
  RocksDbOptions options{.families = {{"large", {}}}};
  options.families[0].options.write_buffer_size = 128 << 20;
  const rocks::Settings settings = settings_for(options);
  CHECK(settings.flush_bytes == 48 << 20);
  CHECK(settings.families[0].options.write_buffer_size == std::size_t{1} << 31);

  options.database.db_write_buffer_size = 8 << 20;
  CHECK(settings_for(options).flush_bytes == 3 << 20);
}

TEST_CASE("A filter of the memtable keeps its size, and the memtable is raftkit's tree") {
  RocksDbOptions options;
  rocksdb::Options& given = options.database;
  given.memtable_prefix_bloom_size_ratio = 0.125;
  given.memtable_factory = std::make_shared<rocksdb::VectorRepFactory>();
  given.memtable_insert_with_hint_prefix_extractor.reset(rocksdb::NewFixedPrefixTransform(1));

  const rocksdb::ColumnFamilyOptions family = settings_for(options).families[0].options;

  CHECK(family.memtable_prefix_bloom_size_ratio * static_cast<double>(family.write_buffer_size) ==
        Approx(3 << 20));
  CHECK(family.memtable_factory->IsInstanceOf("raftkit.TreeMemtable"));
  CHECK(family.memtable_insert_with_hint_prefix_extractor == nullptr);
}

TEST_CASE("Only a pooled or placed database gets more write buffers") {
  const bool is_placed = GENERATE(false, true);
  const auto settings = must(rocks::Settings::make(
      {}, {.directory = "", .is_placed = is_placed}, rocksdb::NewLRUCache(1 << 20)));
  CHECK(settings.most_unflushed_bytes == (is_placed ? 16U : 2U) * settings.flush_bytes);
}

TEST_CASE("A manager without a limit stays with RocksDB") {
  const std::size_t limit = GENERATE(0U, 64U << 20U);
  RocksDbOptions options;
  options.database.write_buffer_manager = std::make_shared<rocksdb::WriteBufferManager>(limit);
  CHECK((settings_for(options).manager == nullptr) == (limit == 0));
}

TEST_CASE("A database that is only brought up to date neither compacts nor flushes at its close") {
  const rocks::Settings staging = settings_for({}).for_staging();
  CHECK((staging.postpones_compactions && staging.database.avoid_flush_during_shutdown));
}

TEST_CASE("raftkit sizes the levels of a family only if the program has set none of their sizes") {
  const int choice = GENERATE(range(0, 6));
  rocksdb::ColumnFamilyDescriptor family;
  rocksdb::ColumnFamilyOptions& options = family.options;
  options.level_compaction_dynamic_level_bytes = false;
  options.disable_auto_compactions = choice == 1;
  if (choice == 2) options.max_bytes_for_level_base /= 2;
  if (choice == 3) options.target_file_size_base /= 2;
  if (choice == 4) options.target_file_size_multiplier = 2;
  if (choice == 5) options.compaction_style = rocksdb::kCompactionStyleUniversal;

  rocks::LevelSizes().take_over(family);

  CHECK(options.level_compaction_dynamic_level_bytes == (choice == 0));
}

TEST_CASE("A parallel read uses a snapshot that the program names") {
  LoneDatabase state({.sessions = false});
  const auto live = state.machine->database();
  rocksdb::ManagedSnapshot before(live->db);
  state.apply({"a"});
  const auto pin = state.machine->pin_state_for_thread();
  rocksdb::ReadOptions reading;
  std::string value;

  CHECK(state.machine->database()->db->Get(reading, "1", &value).ok());
  reading.snapshot = before.snapshot();
  CHECK(state.machine->database()->db->Get(reading, "1", &value).IsNotFound());
}

}  // namespace raftkit::test::rocksdb_settings
