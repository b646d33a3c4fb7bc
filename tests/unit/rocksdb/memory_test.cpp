// How much memory a database gets, with a pool and without one.
#include <deque>
#include <rocksdb/filter_policy.h>
#include <rocksdb/perf_context.h>
#include <rocksdb/slice_transform.h>
#include <rocksdb/table.h>

#include "rocks/pool.hpp"
#include "rocks/settings.hpp"
#include "unit/rocksdb/lone_database.hpp"

namespace raftkit::test::rocksdb_memory {

using Tables = rocksdb::BlockBasedTableOptions;

RocksDbOptions with_tables(const Tables& tables = {}) {
  RocksDbOptions options{.sessions = false};
  options.database.table_factory.reset(rocksdb::NewBlockBasedTableFactory(tables));
  return options;
}

Tables tables_of(const RocksDbStateMachine& machine) {
  return *machine.database()->db->GetOptions().table_factory->GetOptions<Tables>();
}

std::size_t default_cache_bytes() {
  return with_tables().database.table_factory->GetOptions<Tables>()->block_cache->GetCapacity();
}

TEST_CASE("Without a pool, a database has the cache that its options say") {
  const RocksDbOptions options = with_tables();
  const LoneDatabase first(options);
  const LoneDatabase second(options);
  const Tables tables = tables_of(*second.machine);

  CHECK(tables.block_cache->GetCapacity() <= default_cache_bytes() + (1 << 20));
  CHECK_FALSE(tables.cache_index_and_filter_blocks);
  CHECK(tables.index_type == Tables::kBinarySearch);
}

TEST_CASE("A cache that the program holds is kept, whatever its size") {
  Tables tables;
  tables.block_cache = rocksdb::NewLRUCache(default_cache_bytes());
  const LoneDatabase state(with_tables(tables));
  CHECK(tables_of(*state.machine).block_cache == tables.block_cache);
}

TEST_CASE("The default caches of many databases together stay within the default pool") {
  std::deque<LoneDatabase> groups;
  while (groups.size() < 30)
    groups.emplace_back(with_tables());
  const auto cache = tables_of(*groups.front().machine).block_cache;

  CHECK(cache == tables_of(*groups.back().machine).block_cache);
  CHECK(cache->GetCapacity() == RocksDbPool::kDefaultBytes / 8 * 3);
  groups.resize(1);
  CHECK(cache->GetCapacity() <= default_cache_bytes() + (1 << 20));
}

TEST_CASE("A placed database keeps its indexes and filters in the default pool") {
  const TemporaryDirectory root;
  const IndexedRows machine({.directory = root.path(), .is_first_start = true, .is_placed = true});

  CHECK(tables_of(machine).block_cache->GetCapacity() == RocksDbPool::kDefaultBytes / 8 * 3);
  CHECK(tables_of(machine).cache_index_and_filter_blocks);
}

TEST_CASE("The pool of the process does not cut a larger write buffer short") {
  RocksDbOptions large;
  large.database.write_buffer_size = RocksDbPool::kDefaultBytes;
  const auto usual = rocks::Pool::of_process({}, {});

  CHECK(rocks::Pool::of_process({}, {}) == usual);
  CHECK(rocks::Pool::of_process(large, {}) != usual);
  RocksDbOptions large_in_all;
  large_in_all.database.db_write_buffer_size = RocksDbPool::kDefaultBytes;
  CHECK(rocks::Pool::of_process(large_in_all, {}) != usual);
  RocksDbOptions larger_in_all;
  larger_in_all.database.db_write_buffer_size = 2 * RocksDbPool::kDefaultBytes;
  CHECK(rocks::Pool::of_process(larger_in_all, {}) != rocks::Pool::of_process(large_in_all, {}));
  RocksDbOptions more = large;
  more.database.max_write_buffer_number = 3;
  CHECK(rocks::Pool::of_process(more, {}) != rocks::Pool::of_process(large, {}));
  RocksDbOptions unlimited;
  unlimited.database.write_buffer_manager = std::make_shared<rocksdb::WriteBufferManager>(0);
  CHECK(rocks::Pool::of_process(unlimited, {}) == usual);
  const StateMachineHome placed{.directory = "", .is_placed = true};
  CHECK(rocks::Pool::of_process(large, placed) == rocks::Pool::of_process({}, placed));
}

TEST_CASE("The cache gets three eighths of a pool, which has at least 16 MiB") {
  CHECK(rocks::Pool::with_limit(1)->cache()->GetCapacity() == 6 << 20);
  CHECK(rocks::Pool::with_limit(64 << 20)->cache()->GetCapacity() == 24 << 20);
}

TEST_CASE("A pool partitions each filter that holds whole keys") {
  Tables tables;
  tables.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
  tables.whole_key_filtering = GENERATE(false, true);
  RocksDbOptions options = with_tables(tables);
  options.database.prefix_extractor.reset(rocksdb::NewFixedPrefixTransform(1));
  options.pool = RocksDbPool(16 << 20);

  const LoneDatabase state(options);

  CHECK(tables_of(*state.machine).partition_filters == tables.whole_key_filtering);
}

TEST_CASE("A lookup reads one block of a table whose filter is larger than a shard of the cache") {
  constexpr int rows = 100'000;
  Tables tables;
  tables.filter_policy.reset(rocksdb::NewBloomFilterPolicy(80));
  LoneDatabase state(with_tables(tables));
  state.machine->before_command = [](const Command&, auto& batch) {
    for (int row = 0; row < rows; ++row)
      IndexedRows::check(batch.GetWriteBatch()->Put(std::to_string(row), "value"));
  };
  state.apply({"a"});
  must(state.sync());
  if (GENERATE(false, true)) state.options.pool = RocksDbPool(16 << 20);
  must(state.crash());

  rocksdb::SetPerfLevel(rocksdb::kEnableCount);
  rocksdb::get_perf_context()->Reset();
  std::string value;
  for (int row = 0; row < rows; row += rows / 10)
    CHECK(IndexedRows::check(state.machine->database()->db->Get({}, std::to_string(row), &value)));

  CHECK(rocksdb::get_perf_context()->block_read_byte > 0);
  CHECK(rocksdb::get_perf_context()->block_read_byte < std::uint64_t{10} * 8'192);
}

}  // namespace raftkit::test::rocksdb_memory
