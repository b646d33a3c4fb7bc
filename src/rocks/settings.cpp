#include "rocks/settings.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdarg>
#include <cstdio>
#include <mutex>
#include <rocksdb/comparator.h>
#include <rocksdb/memtablerep.h>
#include <rocksdb/slice_transform.h>
#include <rocksdb/table.h>
#include <rocksdb/utilities/options_util.h>
#include <stdexcept>
#include <system_error>

#include "raftkit/log_sink.hpp"

#include "base/full_disk.hpp"
#include "rocks/memory_overlay.hpp"
#include "rocks/patient_files.hpp"
#include "rocks/pool.hpp"
#include "rocks/tree_memtable.hpp"

namespace raftkit::rocks {

namespace {

using Family = rocksdb::ColumnFamilyDescriptor;

/// Takes the place of the file LOG, which needs a descriptor and disk space.
class SinkLogger final : public rocksdb::Logger {
 public:
  explicit SinkLogger(const StateMachineHome& home)
      : sink_(home.log_sink ? home.log_sink : null_log_sink()), directory_(home.directory) {}

  void Logv(const char* format, va_list values) override {
    Logv(rocksdb::INFO_LEVEL, format, values);
  }
  [[gnu::format(printf, 3, 0)]] void Logv(const rocksdb::InfoLogLevel level,
                                          const char* format,
                                          va_list values) override {
    // RocksDB also logs routine work as warnings.
    const bool is_error = level == rocksdb::ERROR_LEVEL || level == rocksdb::FATAL_LEVEL;
    const bool matters =
        is_error || std::string_view(format).find("Stopping writes") != std::string_view::npos;
    if (!matters && !sink_->enabled(LogLevel::debug)) return;
    std::array<char, 2048> text{};
    (void)std::vsnprintf(text.data(), text.size(), format, values);
    sink_->log(matters ? LogLevel::warn : LogLevel::debug,
               "rocksdb",
               "RocksDB has logged a message",
               {{"directory", directory_}, {"message", text.data()}});
  }

 private:
  std::shared_ptr<LogSink> sink_;
  std::string directory_;
};

class NamedComparator final : public rocksdb::Comparator {
 public:
  explicit NamedComparator(std::string name) : name_(std::move(name)) {}

  [[nodiscard]] const char* Name() const override { return name_.c_str(); }
  [[nodiscard]] int Compare(const rocksdb::Slice& left,
                            const rocksdb::Slice& right) const override {
    return left.compare(right);
  }
  void FindShortestSeparator(std::string* /*start*/,
                             const rocksdb::Slice& /*limit*/) const override {}
  void FindShortSuccessor(std::string* /*key*/) const override {}

 private:
  std::string name_;
};

/// Gives a prefix extractor another name. In a SeekForPrev, RocksDB then ignores the filters and
/// hash indexes of the tables that were written without make_tables_safe().
class RenamedPrefixes final : public rocksdb::SliceTransform {
 public:
  explicit RenamedPrefixes(std::shared_ptr<const SliceTransform> given)
      : given_(std::move(given)), name_("raftkit." + given_->GetId()) {}

  [[nodiscard]] const char* Name() const override { return name_.c_str(); }
  [[nodiscard]] rocksdb::Slice Transform(const rocksdb::Slice& key) const override {
    return given_->Transform(key);
  }
  [[nodiscard]] bool InDomain(const rocksdb::Slice& key) const override {
    return given_->InDomain(key);
  }
  bool FullLengthEnabled(std::size_t* bytes) const override {
    return given_->FullLengthEnabled(bytes);
  }

 private:
  std::shared_ptr<const SliceTransform> given_;
  std::string name_;
};

/// Returns a value from the database's OPTIONS file, or an empty text. RocksDB's own parser drops
/// the name of a comparator that it does not know. Errors: out_of_space.
Result<std::string> stored_option(const std::string& directory,
                                  const std::string& section,
                                  const std::string& name) {
  std::string file;
  std::string text;
  auto status = rocksdb::GetLatestOptionsFileName(directory, rocksdb::Env::Default(), &file);
  if (status.ok())
    status = rocksdb::ReadFileToString(rocksdb::Env::Default(), directory + "/" + file, &text);
  if (const auto read = result_of(status); !read && read.error() == Errc::out_of_space)
    return read.error();
  const std::size_t line = text.find(" " + name + "=", text.find("[" + section + "]"));
  if (line == std::string::npos) return std::string();
  const std::size_t value = text.find('=', line) + 1;
  return text.substr(value, text.find('\n', value) - value);
}

using Tables = rocksdb::BlockBasedTableOptions;

constexpr int kMostMemtables = 16;

/// The family must have block-based tables.
const Tables& tables_of(const rocksdb::ColumnFamilyOptions& family) {
  const auto* tables = family.table_factory->GetOptions<Tables>();
  if (tables == nullptr) throw std::logic_error("RocksDB: the tables are not block-based");
  return *tables;
}

/// Returns why a column family cannot be replicated, or null.
const char* objection_to(const rocksdb::ColumnFamilyOptions& family) {
  if (!family.cf_paths.empty()) return "leave cf_paths empty, because a snapshot is one directory";
  if (family.compaction_style == rocksdb::kCompactionStyleFIFO)
    return "FIFO compaction drops data at other moments on each member, so choose another "
           "compaction_style, and expire keys with commands";
  if (family.inplace_update_support && family.inplace_callback != nullptr)
    return "the result of inplace_callback depends on when a member has flushed, so use a merge "
           "operator";
  if (family.comparator->timestamp_size() > 0)
    return "a comparator with timestamps lets each member drop other versions, so put the time "
           "into the key";
  if (family.table_factory == nullptr || family.table_factory->GetOptions<Tables>() == nullptr)
    return "use a block-based table_factory, because snapshots and repairs rely on its checksums";
  return nullptr;
}

/// A hash index hides rows from SeekForPrev. Before RocksDB 9.5, so does a partitioned filter that
/// holds only prefixes.
void make_tables_safe(rocksdb::ColumnFamilyOptions& family) {
  Tables tables = tables_of(family);
  const bool has_only_prefixes = tables.filter_policy != nullptr && !tables.whole_key_filtering;
  const bool may_hide_rows = family.prefix_extractor != nullptr &&
                             (has_only_prefixes || tables.index_type == Tables::kHashSearch);
  if (!may_hide_rows && tables.checksum != rocksdb::kNoChecksum) return;
  if (tables.checksum == rocksdb::kNoChecksum) tables.checksum = rocksdb::kCRC32c;
  if (may_hide_rows) {
    tables.partition_filters = false;
    if (tables.index_type == Tables::kHashSearch) tables.index_type = Tables::kBinarySearch;
    family.prefix_extractor = std::make_shared<RenamedPrefixes>(family.prefix_extractor);
  }
  family.table_factory.reset(rocksdb::NewBlockBasedTableFactory(tables));
}

/// Of RocksDB's own memtables, only the skip list seeks backwards, and a hint for its insertions
/// can be damaged by a range.
void make_memtables_safe(rocksdb::ColumnFamilyOptions& family) {
  family.memtable_factory = memtables_for(family);
  family.memtable_insert_with_hint_prefix_extractor = nullptr;
  family.inplace_update_support = false;  // It would change what a digest is reading.
}

/// Indexes and filters grow with the data, so they go into the cache, in small pieces. An older
/// table has them in one piece, which each lookup would read again if the cache could drop it.
void bound_by_cache(rocksdb::ColumnFamilyOptions& family,
                    const std::shared_ptr<rocksdb::Cache>& cache) {
  Tables tables = tables_of(family);
  tables.no_block_cache = false;
  tables.block_cache = cache;
  tables.cache_index_and_filter_blocks = true;
  tables.metadata_cache_options.unpartitioned_pinning = rocksdb::PinningTier::kAll;
  if (tables.index_type == Tables::kBinarySearch) {
    tables.index_type = Tables::kTwoLevelIndexSearch;
    tables.partition_filters = tables.filter_policy != nullptr;
  }
  family.table_factory.reset(rocksdb::NewBlockBasedTableFactory(tables));
}

/// RocksDB makes a cache for each table factory that has none, so many groups would have many. They
/// share one instead, which is no larger than their sum. A cache stays if the program can tell.
void share_default_cache(rocksdb::ColumnFamilyOptions& family, const StateMachineHome& home) {
  static const std::size_t usual = tables_of({}).block_cache->GetCapacity();
  const auto& own = tables_of(family).block_cache;
  if (own == nullptr || own->GetCapacity() != usual) return;
  if (home.is_placed) {
    static const auto placed = std::make_shared<int>();
    return bound_by_cache(family, claim_cache_of_process(placed, RocksDbPool::kDefaultBytes));
  }
  static std::mutex mutex;  // guards the count of references against the copy below
  const std::lock_guard lock(mutex);
  if (own.use_count() > 1) return;
  Tables tables = tables_of(family);
  tables.block_cache = claim_cache_of_process(family.table_factory, usual);
  family.table_factory.reset(rocksdb::NewBlockBasedTableFactory(tables));
}

/// The copies of the writes take half of a buffer. A quarter is for the writes during the flush.
std::size_t flush_bytes_for(const RocksDbOptions& options) {
  std::size_t bytes = options.database.write_buffer_size;
  for (const Family& family : options.families)
    bytes = std::max(bytes, family.options.write_buffer_size);
  if (const std::size_t all = options.database.db_write_buffer_size; all > 0)
    bytes = std::min(bytes, all);
  return bytes / 8 * 3;
}

/// Before RocksDB 8, a flush of its own that overlaps one of raftkit's can fail an assertion. So
/// RocksDB gets a buffer that raftkit never fills.
void let_pool_flush(rocksdb::ColumnFamilyOptions& family, std::size_t flush_bytes) {
  const std::size_t unreached_bytes = std::max(std::size_t{1} << 31, 2 * flush_bytes);
  family.memtable_prefix_bloom_size_ratio *=
      static_cast<double>(std::min(family.write_buffer_size, flush_bytes)) /
      static_cast<double>(unreached_bytes);
  family.write_buffer_size = unreached_bytes;
  if (family.arena_block_size == 0) family.arena_block_size = std::size_t{64} << 10;
  family.min_write_buffer_number_to_merge = 1;
  family.max_write_buffer_size_to_maintain = 0;
}

/// Its rows are short-lived, and each lands beside the last one with the same ten bytes in front.
rocksdb::ColumnFamilyOptions own_family(const rocksdb::Options& given) {
  rocksdb::ColumnFamilyOptions family;
  family.max_write_buffer_number = given.max_write_buffer_number;
  family.compression = rocksdb::kNoCompression;
  family.memtable_insert_with_hint_prefix_extractor.reset(rocksdb::NewCappedPrefixTransform(10));
  Tables tables;
  tables.block_cache = claim_cache_of_process(nullptr, std::size_t{1} << 20);
  family.table_factory.reset(rocksdb::NewBlockBasedTableFactory(tables));
  return family;
}

rocksdb::DBOptions database_options(rocksdb::DBOptions options, const StateMachineHome& home) {
  options.create_if_missing = home.is_first_start;
  options.create_missing_column_families = true;
  options.error_if_exists = false;
  options.atomic_flush = true;  // Without RocksDB's log, only this keeps the families consistent.
  // Before RocksDB 8.7, an atomic flush waits for ever for an older one that has failed.
  if (options.max_background_flushes == -1 && options.max_background_compactions == -1) {
    const int jobs = options.max_background_jobs;
    options.max_background_compactions = std::max(1, jobs - std::max(1, jobs / 4));
  }
  options.max_background_flushes = 1;
  options.max_bgerror_resume_count = 0;  // raftkit opens the database again instead.
  options.paranoid_checks = true;
  options.best_efforts_recovery = false;            // It would hide lost files from the repair.
  options.unordered_write = false;                  // A parallel read would see half a command.
  options.allow_concurrent_memtable_write = false;  // Only one thread writes.
  options.avoid_flush_during_recovery = options.allow_2pc = options.enable_pipelined_write = false;
  options.row_cache = nullptr;            // It can bring the keys of a deleted range back.
  options.recycle_log_file_num = 0;       // RocksDB 9.1 refuses writes without a log beside it.
  options.persist_stats_to_disk = false;  // Its column family would differ on each member.
  // RocksDB ends the process if it cannot start one of these threads.
  options.max_file_opening_threads = 1;
  options.max_subcompactions = 1;
#if ROCKSDB_MAJOR * 100 + ROCKSDB_MINOR < 806
  options.max_open_files = -1;  // An iterator can skip a table that it fails to open.
#endif
  options.db_write_buffer_size = 0;
  options.max_total_wal_size = std::size_t{1} << 20;  // It limits the space for the empty log.
  options.manifest_preallocation_size = std::size_t{64} << 10;
  // The simulator runs the destructor for a crash.
  if (home.simulated_clock != nullptr) options.avoid_flush_during_shutdown = true;
  if (options.info_log == nullptr && options.db_log_dir.empty()) {
    options.info_log = std::make_shared<SinkLogger>(home);
    if (options.statistics == nullptr) options.stats_dump_period_sec = 0;
  }
  return options;
}

}  // namespace

Result<void> result_of(const rocksdb::Status& status) {
  if (status.ok()) return {};
  const std::string message = "RocksDB: " + status.ToString();
  // RocksDB keeps the call and the system's error only as text, with a path between the two.
  const std::string_view state = status.getState() == nullptr ? "" : status.getState();
  const std::string_view call = state.substr(0, state.find(": "));
  const auto ends_with = [&](int number) {
    return state.ends_with(": " + std::generic_category().message(number));
  };
  // Every member has the same operands, so a repair would not help.
  if (message.starts_with("RocksDB: Corruption: Error: Could not perform merge") ||
      message.starts_with("RocksDB: Corruption: Merge operator failed"))
    return Error(Errc::state_machine_failed, message + " (the merge operator must not fail)");
  // RocksDB may wrap it into any other error.
  if (base::lacks_descriptor(message)) return Error(Errc::out_of_space, message);
  const bool is_read = call.starts_with("While ") && call.contains("read");
  if (status.IsCorruption() || status.IsPathNotFound() || (is_read && ends_with(EIO)))
    return Error(Errc::damaged, message);
  if (status.IsNoSpace() || ends_with(ENOSPC) || ends_with(EDQUOT))
    return Error(Errc::out_of_space, message);
  if (status.IsTryAgain()) return Error(Errc::overloaded, message);
  const bool is_option = status.IsInvalidArgument() || status.IsNotSupported();
  return Error(is_option ? Errc::invalid_option : Errc::io_error, message);
}

Result<void> as_shortage(const Result<void>& outcome) {
  if (outcome || outcome.error() != Errc::io_error) return outcome;
  return Error(Errc::out_of_space, base::kCannotWrite + outcome.error().message());
}

Result<Settings> Settings::make(const RocksDbOptions& options,
                                const StateMachineHome& home,
                                const std::shared_ptr<rocksdb::Cache>& cache) {
  const rocksdb::Options& given = options.database;
  if (!given.wal_dir.empty() || !given.db_paths.empty())
    return Error(
        Errc::invalid_option,
        "RocksDbOptions: leave wal_dir and db_paths empty, because a snapshot is one directory");
  Settings settings{database_options(rocksdb::DBOptions(given), home),
                    {{rocksdb::kDefaultColumnFamilyName, given}, {kOwnFamily, own_family(given)}},
                    flush_bytes_for(options)};
  if (given.write_buffer_manager != nullptr && given.write_buffer_manager->enabled())
    settings.manager.swap(settings.database.write_buffer_manager);
  for (const Family& family : options.families) {
    if (std::ranges::contains(settings.families, family.name, &Family::name))
      return Error(Errc::invalid_option,
                   "RocksDbOptions::families: the name \"" + family.name + "\" is taken");
    settings.families.push_back(family);
  }
  const bool is_pooled = options.pool || home.is_placed;
  const int memtables = std::max(given.max_write_buffer_number, is_pooled ? kMostMemtables : 2);
  settings.most_unflushed_bytes = static_cast<std::size_t>(memtables) * settings.flush_bytes;
  // RocksDB has one thread of each kind for all databases, which one long job would take.
  for (const auto kind : {rocksdb::Env::HIGH, rocksdb::Env::LOW}) {
    if (is_pooled) given.env->IncBackgroundThreadsIfNeeded(2, kind);
  }
  for (auto& [name, family] : settings.families) {
    if (const char* objection = objection_to(family))
      return Error(Errc::invalid_option,
                   "RocksDbOptions, column family \"" + name + "\": " + objection);
    options.pool ? bound_by_cache(family, cache) : share_default_cache(family, home);
    make_tables_safe(family);
    if (name != kOwnFamily) make_memtables_safe(family);
    family.compression_opts.parallel_threads = 1;  // as for max_subcompactions
    family.bottommost_compression_opts.parallel_threads = 1;
    let_pool_flush(family, settings.flush_bytes);
    // Memtables counts bytes instead, so that the small flush of a snapshot holds up no write.
    family.max_write_buffer_number = std::max(family.max_write_buffer_number, kMostMemtables);
    // The simulator copies the files.
    if (home.simulated_clock != nullptr) family.disable_auto_compactions = true;
  }
  const auto has_blobs = [](const Family& each) { return each.options.enable_blob_files; };
  const bool opens_late =
      settings.database.max_open_files != -1 || std::ranges::any_of(settings.families, has_blobs);
  if (opens_late && home.simulated_clock == nullptr) {
    settings.patient_files = make_patient_files(*given.env);
    settings.database.env = settings.patient_files.get();
  }
  return settings;
}

Settings Settings::for_staging() const {
  Settings staging = *this;
  staging.postpones_compactions = staging.database.avoid_flush_during_shutdown = true;
  staging.database.sst_file_manager = nullptr;  // It would count the files under both names.
  return staging;
}

Settings Settings::for_full_disk() const {
  Settings unwritten = *this;
  unwritten.overlay = make_memory_overlay(*database.env);
  unwritten.database.env = unwritten.overlay.get();
  unwritten.database.sst_file_manager = nullptr;  // It would delete files past the overlay.
  unwritten.database.avoid_flush_during_shutdown = true;
  for (auto& [name, family] : unwritten.families)
    family.disable_auto_compactions = true;
  return unwritten;
}

Result<void> Settings::add_stored_families(const std::string& directory) {
  std::vector<std::string> stored;
  auto listed = result_of(rocksdb::DB::ListColumnFamilies(database, directory, &stored));
  if (!listed && (!database.create_if_missing || listed.error() == Errc::out_of_space))
    return listed;
  for (const std::string& name : stored) {
    if (std::ranges::contains(families, name, &Family::name)) continue;
    rocksdb::ColumnFamilyOptions family = families.front().options;
    family.compaction_filter = nullptr;
    family.compaction_filter_factory = nullptr;
    const auto stored_order = stored_option(directory, "CFOptions \"" + name + "\"", "comparator");
    if (!stored_order) return stored_order.error();
    const std::string& order = *stored_order;
    for (const auto* known :
         {rocksdb::BytewiseComparator(), rocksdb::ReverseBytewiseComparator()}) {
      if (order == known->Name()) family.comparator = known;
    }
    if (!order.empty() && order != family.comparator->Name()) {
      family.comparator = stand_ins.emplace_back(std::make_shared<NamedComparator>(order)).get();
      family.disable_auto_compactions = true;
      family.force_consistency_checks = false;
    }
    family.memtable_factory = memtables_for(family);
    families.emplace_back(name, family);
  }
  return {};
}

Result<void> check_has_own_log(const std::string& directory) {
  const auto stored = stored_option(directory, "DBOptions", "wal_dir");
  if (!stored) return stored.error();
  const std::string& elsewhere = *stored;
  std::vector<std::string> names;
  if (elsewhere.empty() || !rocksdb::Env::Default()->GetChildren(directory, &names).ok() ||
      std::ranges::any_of(names, [](const std::string& name) { return name.ends_with(".log"); }))
    return {};
  return Error(Errc::invalid_option,
               "the database keeps its newest writes in the wal_dir " + elsewhere +
                   ": copy the files *.log from there into the database's directory");
}

}  // namespace raftkit::rocks
