// What a database writes, reads and keeps for its work.
#include <rocksdb/iostats_context.h>
#include <rocksdb/sst_file_manager.h>

#include "unit/rocksdb/failing_files.hpp"
#include "unit/rocksdb/lone_database.hpp"

namespace raftkit::test::rocksdb_costs {

constexpr std::size_t kMebibyte = std::size_t{1} << 20;

void flush(LoneDatabase& state, std::size_t bytes, int times = 1) {
  for (; times > 0; --times) {
    state.apply({std::string(bytes, 'a')});
    must(state.sync());
  }
}

TEST_CASE("The first level follows the size of a flush, unless the program has set it") {
  RocksDbOptions options{.sessions = false};
  const bool is_set = GENERATE(false, true);
  if (is_set) options.database.max_bytes_for_level_base = 100 * kMebibyte;
  LoneDatabase state(options);
  const auto now = [&] { return state.machine->database()->db->GetOptions(); };
  flush(state, 1'000, 2);
  CHECK(now().max_bytes_for_level_base == options.database.max_bytes_for_level_base);

  flush(state, kMebibyte / 4, 14);

  if (is_set) {
    CHECK(now().max_bytes_for_level_base == 100 * kMebibyte);
    return;
  }
  CHECK(now().max_bytes_for_level_base / kMebibyte == 1);
  CHECK(now().target_file_size_base == now().max_bytes_for_level_base / 2);
  CHECK((now().target_file_size_multiplier == 4 && now().level_compaction_dynamic_level_bytes));
  flush(state, 4 * kMebibyte, 5);
  CHECK(now().max_bytes_for_level_base > 6 * kMebibyte);
  CHECK(now().target_file_size_multiplier == 2);
}

TEST_CASE("A database that cannot store the new sizes of its levels is opened again") {
  FailingFiles files(1);
  RocksDbOptions options{.families = {{"copy", {}}}, .sessions = false};
  options.database.env = &files;
  options.database.level0_file_num_compaction_trigger = 10;
  options.families[0].options.level0_file_num_compaction_trigger = 10;
  LoneDatabase state(options);
  flush(state, kMebibyte / 16, 2);
  flush(state, 8 * kMebibyte);
  const auto first = state.machine->database();
  state.machine->before_command = [&](const auto&...) { files.fails_manifests = false; };

  // Small flushes follow, until the wanted size is far below that of the data.
  for (int each = 0; each < 4 && state.machine->database() == first; ++each) {
    files.fails_manifests = true;
    state.apply({"a"});
    must(state.sync());
  }

  CHECK(state.machine->database() != first);
  const Index applied = must(state.machine->applied_index());
  CHECK((must(state.crash()) == applied && state.machine->rows("copy") == applied.value));
}

TEST_CASE("The copies of the writes count against the program's write buffers") {
  RocksDbOptions options{.sessions = false};
  (GENERATE(false, true) ? options.database.write_buffer_size
                         : options.database.db_write_buffer_size) = 4 * kMebibyte;
  LoneDatabase state(options);

  state.apply(std::vector(17, std::string(100'000, 'a')));

  wait_until([&] { return state.files.begun > 0; });
}

TEST_CASE("A digest reads each byte once, and follows the family to new files") {
  constexpr std::size_t row_bytes = 100'000;
  LoneDatabase state({.sessions = false});
  state.apply(std::vector(30, std::string(row_bytes, 'a')));
  must(state.sync());
  rocksdb::get_iostats_context()->Reset();

  CHECK_FALSE(must(must(state.machine->capture_digest({}))->step(4'096)));
  CHECK(rocksdb::get_iostats_context()->bytes_read < 4 * row_bytes);
  rocksdb::get_iostats_context()->Reset();

  const std::uint64_t digest = must(state.digest(4'096));

  CHECK(rocksdb::get_iostats_context()->bytes_read < 33 * row_bytes);
  const auto source = must(state.machine->capture_digest({}));
  std::optional<std::uint64_t> stepped;
  for (; !stepped; stepped = must(source->step(5 * row_bytes)))
    flush(state, 1);
  CHECK(stepped == digest);
}

TEST_CASE("The program's SstFileManager counts the files of the present database alone") {
  RocksDbOptions options{.sessions = false};
  options.database.sst_file_manager.reset(rocksdb::NewSstFileManager(rocksdb::Env::Default()));
  LoneDatabase state(options);
  flush(state, kMebibyte);

  for (int each = 0; each < 2; ++each)
    must(state.restore(*state.capture()));

  CHECK(options.database.sst_file_manager->GetTotalSize() / kMebibyte == 1);
  CHECK((must(state.crash()) == Index{1} && state.machine->rows() == 1));
}

TEST_CASE("Each column family has its own disable_auto_compactions") {
  RocksDbOptions options{.families = {{"copy", {}}}, .sessions = false};
  options.database.disable_auto_compactions = true;
  const LoneDatabase state(options);
  const auto open = state.machine->database();

  for (const auto& [name, family] : open->families)
    CHECK(open->db->GetOptions(family).disable_auto_compactions == (name == "default"));
}

}  // namespace raftkit::test::rocksdb_costs
