// With any options of docs/reference/rocksdb.md, file errors and power cuts, a state machine gives
// the answers and digests of one that has no faults, no pool, no table files and RocksDB's skip
// list. A typed machine with bundles gives the answers of one in memory.
#include <cstdlib>
#include <rocksdb/comparator.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/memtablerep.h>
#include <rocksdb/slice_transform.h>
#include <rocksdb/table.h>
#include <rocksdb/write_buffer_manager.h>

#include "base/renewal.hpp"
#include "unit/rocksdb/bundled_commands.hpp"
#include "unit/rocksdb/failing_files.hpp"
#include "unit/rocksdb/lone_database.hpp"
#include "unit/rocksdb/reading_commands.hpp"

namespace raftkit::test::rocksdb_random_options {

class Dice {
 public:
  explicit Dice(std::uint64_t seed) : random_(seed) {}

  std::uint64_t below(std::uint64_t limit) { return random_() % limit; }
  /// Returns true in one of `cases`, and then remembers `name` for the report.
  bool draws(std::uint64_t cases, const std::string& name) {
    if (below(cases) != 0) return false;
    drawn += " " + name;
    return true;
  }

  std::string drawn;

 private:
  std::mt19937_64 random_;
};

void draw_tables(Dice& dice, rocksdb::ColumnFamilyOptions& family) {
  using Tables = rocksdb::BlockBasedTableOptions;
  Tables tables;
  tables.block_size = tables.metadata_block_size = 64;
  if (dice.draws(2, "prefixes")) {
    family.prefix_extractor.reset(rocksdb::NewFixedPrefixTransform(ReadingCommands::kPrefixBytes));
    if (dice.draws(2, "prefixes-only")) tables.whole_key_filtering = false;
    if (dice.draws(4, "hash-index")) tables.index_type = Tables::kHashSearch;
    if (dice.draws(4, "memtable-filter")) family.memtable_prefix_bloom_size_ratio = 0.1;
    if (dice.draws(8, "hash-memtable"))
      family.memtable_factory.reset(rocksdb::NewHashSkipListRepFactory(64));
    if (dice.draws(4, "hints"))
      family.memtable_insert_with_hint_prefix_extractor = family.prefix_extractor;
  }
  if (!dice.draws(4, "no-bloom")) tables.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
  if (dice.draws(6, "partitions")) {
    tables.index_type = Tables::kTwoLevelIndexSearch;
    tables.partition_filters = true;
  }
  if (dice.draws(6, "block-hash")) tables.data_block_index_type = Tables::kDataBlockBinaryAndHash;
  if (dice.draws(6, "no-checksum")) tables.checksum = rocksdb::kNoChecksum;
  family.table_factory.reset(rocksdb::NewBlockBasedTableFactory(tables));
}

void draw_family(Dice& dice, rocksdb::ColumnFamilyOptions& family) {
  draw_tables(dice, family);
  family.level0_file_num_compaction_trigger = 2 + static_cast<int>(dice.below(3));
  if (!dice.draws(4, "large-buffers")) family.write_buffer_size = 64 << 10;
  if (dice.draws(2, "uncompressed")) family.compression = rocksdb::kNoCompression;
  if (dice.draws(3, "small-files")) family.target_file_size_base = 4 << 10;
  if (dice.draws(4, "universal")) family.compaction_style = rocksdb::kCompactionStyleUniversal;
  if (dice.draws(4, "blobs")) {
    family.enable_blob_files = family.enable_blob_garbage_collection = true;
    family.min_blob_size = 30;
  }
  if (dice.draws(8, "in-place")) family.inplace_update_support = true;
  if (dice.draws(8, "early-merges")) family.max_successive_merges = 2;
  if (dice.draws(8, "filters-for-hits")) family.optimize_filters_for_hits = true;
  if (dice.draws(8, "ttl")) family.ttl = family.periodic_compaction_seconds = 3'600;
}

void draw_database(Dice& dice, RocksDbOptions& options) {
  rocksdb::Options& database = options.database;
  if (dice.draws(2, "pool")) options.pool = RocksDbPool(16 << 20);
  if (dice.draws(3, "row-cache")) database.row_cache = rocksdb::NewLRUCache(1 << 20);
  if (dice.draws(6, "manager"))
    database.write_buffer_manager = std::make_shared<rocksdb::WriteBufferManager>(512 << 10);
  if (dice.draws(6, "few-open-files")) database.max_open_files = 20;
  if (dice.draws(6, "subcompactions")) database.max_subcompactions = 3;
  if (dice.draws(8, "recycled-logs")) database.recycle_log_file_num = 2;
  if (dice.draws(8, "stored-statistics")) database.persist_stats_to_disk = true;
  if (dice.draws(8, "writes")) database.allow_2pc = database.enable_pipelined_write = true;
  if (dice.draws(8, "two-queues")) database.two_write_queues = true;
}

template <class T>
T value_of(Result<T> result) {  // NOLINT(performance-unnecessary-value-param): unless T is void
  if (!result) throw std::runtime_error(result.error().message());
  if constexpr (!std::is_void_v<T>) return *std::move(result);
}

/// Only a shortage may fail a call.
template <class T>
bool has_room(const Result<T>& result) {
  if (!result && result.error() != Errc::out_of_space)
    throw std::runtime_error(result.error().message());
  return result.has_value();
}

void expect(bool holds, const std::string& otherwise) {
  if (!holds) throw std::runtime_error(otherwise);
}

Result<std::uint64_t> digest_of(StateMachine& machine) {
  const auto source = machine.capture_digest({});
  while (source) {
    const auto step = (*source)->step(4'096);
    if (!step || *step) return step ? Result<std::uint64_t>(**step) : step.error();
  }
  return source.error();
}

/// raftkit gives each comparator but RocksDB's own the skip list.
struct SameOrder final : rocksdb::Comparator {
  [[nodiscard]] const char* Name() const override { return "SameOrder"; }
  [[nodiscard]] int Compare(const rocksdb::Slice& one, const rocksdb::Slice& other) const override {
    return one.compare(other);
  }
  void FindShortestSeparator(std::string* /*key*/, const rocksdb::Slice& /*end*/) const override {}
  void FindShortSuccessor(std::string* /*key*/) const override {}
};

enum class Commands : std::uint8_t { bytes, bundles };

/// One seed. It plays the node, which waits while the state machine lacks something.
class Run final : base::StateCaller {
 public:
  Run(std::uint64_t seed, Commands commands)
      : dice_(seed), files_(seed), sound_files_(seed), is_typed_(commands == Commands::bundles) {
    options_.database.avoid_flush_during_shutdown = true;
    if (is_typed_) {
      reference_ = value_of(
          detail::open_in_memory(detail::machine_type<BundledCommands>(), {}, {}, nullptr));
    } else {
      options_.sessions = !dice_.draws(4, "no-sessions");
      options_.database.merge_operator = std::make_shared<Concatenation>();
      options_.families = {{"elements", {}}};
      if (!dice_.draws(3, "no-filter")) options_.families[0].options.compaction_filter = &filter_;
      RocksDbOptions plain = options_;
      plain.database.env = &sound_files_;
      plain.database.comparator = plain.families[0].options.comparator = &same_order_;
      reference_ =
          std::make_unique<ReadingCommands>(StateMachineHome{root_ / "reference", true}, plain);
    }
    options_.database.env = &files_;
    draw_family(dice_, options_.database);
    for (auto& family : options_.families)
      draw_family(dice_, family.options);
    draw_database(dice_, options_);
    is_placed_ = dice_.draws(3, "placed");
    has_errors_ = dice_.draws(2, "file-errors");
    if (dice_.draws(3, "shared-writes")) reads_one_in_ = 12;
  }

  /// Returns what went wrong, or an empty text.
  std::string check() {
    current() = this;
    try {
      start();
      for (int step = 0; step < 150; ++step) {
        append();
        if (dice_.below(3) != 0) catch_up();
        disturb(dice_.below(60));
      }
      files_.fail(0);
      catch_up();
      compare_digests();
      return {};
    } catch (const std::exception& failure) {
      return failure.what() + (", with" + dice_.drawn);
    }
  }
  [[nodiscard]] int dropped() const { return filter_.dropped; }

 private:
  bool wait_for_room(const Error& /*cause*/) override {
    std::this_thread::sleep_for(std::chrono::milliseconds(5));
    return ++waits_ < 10'000;
  }

  [[nodiscard]] std::string home() const { return root_ / std::to_string(starts_); }

  void start() {
    base::Renewal renewal;
    *renewal.renew = [] { return Result<void>(); };  // The object has no state of its own.
    base::Renewal::current() = &renewal;
    const StateMachineHome place{
        .directory = home(), .is_first_start = starts_ == 0, .is_placed = is_placed_};
    std::shared_ptr<StateMachine> made =
        is_typed_ ? value_of(make_state_machine<BundledCommands>({}, place, &options_))
                  : std::make_unique<ReadingCommands>(place, options_);
    subject_ = std::static_pointer_cast<RocksDbStateMachine>(std::move(made));
    base::Renewal::current() = nullptr;
    filter_.machine = &*subject_;
    applied_ = value_of(subject_->applied_index()).value;
    expect(applied_ >= durable_, "a power cut has lost commands that were synced");
  }

  Bytes draw_bundle() {
    std::vector<BundledCommands::Change> changes(1 + dice_.below(40));
    const bool reads = dice_.below(reads_one_in_) == 0;
    for (BundledCommands::Change& each : changes)
      each = {dice_.below(600),
              dice_.below(dice_.below(2) == 0 ? 30 : 1'000),
              reads && dice_.below(3) == 0};
    return BundledCommands::bundle_of(changes);
  }

  Bytes draw_command() {
    constexpr std::array verbs = {
        "fill", "put", "put", "merge", "delete", "single", "clear", "drop", "set", "set"};
    // Some commands meet on a few keys.
    const std::uint64_t key = dice_.below(dice_.below(2) == 0 ? 8 : 1'000);
    return Bytes::copy_of(verbs.at(dice_.below(verbs.size())) + (" " + std::to_string(key) + " ") +
                          std::to_string(dice_.below(1'000)) +
                          (dice_.below(reads_one_in_) == 0 ? " 1" : " 0"));
  }

  void append() {
    Bytes payload = is_typed_ ? draw_bundle() : draw_command();
    const std::uint64_t index = log_.size() + 1;
    if (options_.sessions) {
      const SessionRequest request = SessionCommand{SessionId{1}, index - 1, index - 1, payload};
      payload = value_of(encode_session_request(index == 1 ? OpenSession{} : request, 50 * index));
    }
    const Command& command = log_.emplace_back(Command{{Term{1}, Index{index}}, payload});
    reference_->apply({&command, 1}, command.id, {&answers_.emplace_back(), 1});
  }

  void catch_up() {
    while (applied_ < log_.size()) {
      const auto batch = std::span(log_).subspan(applied_, 1 + dice_.below(log_.size() - applied_));
      std::vector<Bytes> results(batch.size());
      subject_->apply(batch, batch.back().id, results);
      for (const Bytes& result : results) {
        expect(result == answers_.at(applied_),
               "command " + std::to_string(applied_ + 1) + " has another answer");
        ++applied_;
      }
    }
  }

  void disturb(std::uint64_t event) {
    constexpr std::array errors = {ENOSPC, EMFILE, EIO};
    if (event < 5) sync();
    if (event == 5 || event == 6) compact();
    if (event == 7) cut_power();
    if (event == 8) {
      compact();
      cut_power();
    }
    if (event == 9) restore();
    if (event == 10) compare_digests();
    if (event == 11 && !is_typed_) read_for_long();
    if (event == 12 && has_errors_)
      files_.fail(1 + static_cast<int>(dice_.below(2)), errors.at(dice_.below(errors.size())));
  }

  void sync() {
    const auto promise = std::make_shared<std::promise<Result<Index>>>();
    subject_->async_sync([promise](const Result<Index>& durable) { promise->set_value(durable); });
    if (const auto durable = promise->get_future().get(); has_room(durable))
      durable_ = durable->value;
  }

  /// CompactRange() would flush first. Unlike the compactions in the background, which may hold the
  /// files already, CompactFiles() does not survive an error in the MANIFEST.
  void compact() {
    const auto database = subject_->database();
    files_.fail(0);
    for (const auto& [name, family] : database->families) {
      rocksdb::ColumnFamilyMetaData stored;
      database->db->GetColumnFamilyMetaData(family, &stored);
      std::vector<std::string> tables;
      for (const auto& level : stored.levels) {
        for (const auto& file : level.files)
          tables.push_back(file.name);
      }
      if (!tables.empty()) (void)database->db->CompactFiles({}, family, tables, 6);
    }
  }

  void cut_power() {
    const std::filesystem::path from = subject_->database()->db->GetName();
    files_.fail(0);
    // An attempt to reopen that has failed may have left a newer directory.
    std::filesystem::path newest = from;
    for (const auto& each : std::filesystem::directory_iterator(home())) {
      const auto rank = [](const std::string& path) { return std::pair(path.size(), path); };
      if (exists(each.path() / "CURRENT") && rank(each.path()) > rank(newest)) newest = each;
    }
    ++starts_;
    files_.cut_power(newest, home() / newest.filename());
    filter_.machine = nullptr;
    subject_.reset();
    start();
  }

  void restore() {
    if (applied_ == 0) return;
    const SnapshotMeta meta{log_.at(applied_ - 1).id, nullptr};
    std::vector<std::byte> content;
    std::vector<std::byte> buffer(1 << 16);
    for (const auto source = value_of(subject_->capture(meta));;) {
      const auto count = source->read(buffer);
      if (!has_room(count)) return;
      if (*count == 0) break;
      std::ranges::copy(std::span(buffer).first(*count), std::back_inserter(content));
    }
    for (bool is_done = false; !is_done;) {
      const auto sink = value_of(subject_->restore(meta));
      value_of(sink->write(content));
      is_done = has_room(sink->commit());
    }
    durable_ = applied_;
  }

  void compare_digests() {
    catch_up();
    if (is_typed_) return;  // A machine in memory has another kind of digest.
    if (const auto digest = digest_of(*subject_); has_room(digest))
      expect(*digest == value_of(digest_of(*reference_)), "the digests differ");
  }

  /// A parallel read goes on while commands are applied, flushed and compacted.
  void read_for_long() {
    files_.fail(0);
    const auto pin = subject_->pin_state_for_thread();
    const auto read = [this] {
      std::string sets;
      for (std::uint64_t set = 0; set < ReadingCommands::kSets; ++set)
        sets += ReadingCommands::elements(*subject_->database(), set, 0);
      return sets;
    };
    const std::string before = read();
    const std::uint64_t time = 50 * applied_;
    for (int each = 0; each < 10; ++each)
      append();
    catch_up();
    sync();
    if (dice_.below(2) == 0) compact();
    std::istringstream deadlines(before);
    const std::string after = " " + read();
    for (std::uint64_t deadline = 0; deadlines >> deadline;) {
      expect(
          deadline <= time || after.find(" " + std::to_string(deadline) + " ") != std::string::npos,
          "a parallel read has lost an element");
    }
  }

  Dice dice_;
  TemporaryDirectory root_;
  FailingFiles files_;
  FailingFiles sound_files_;
  bool is_typed_;
  SameOrder same_order_;
  DeadElements filter_;
  RocksDbOptions options_;
  bool is_placed_ = false;
  bool has_errors_ = false;
  std::uint64_t reads_one_in_ = 1;  // of the commands
  std::vector<Command> log_;
  std::vector<Bytes> answers_;
  std::uint64_t applied_ = 0;
  std::uint64_t durable_ = 0;
  int starts_ = 0;
  int waits_ = 0;
  std::unique_ptr<StateMachine> reference_;
  std::shared_ptr<RocksDbStateMachine> subject_;
};

/// Runs the seeds on several threads, because each of them mostly waits for RocksDB.
void check_seeds(std::uint64_t count) {
  const Commands commands = GENERATE(Commands::bytes, Commands::bundles);
  CAPTURE(commands);
  const char* const given = std::getenv("RAFTKIT_SEED");  // NOLINT(concurrency-mt-unsafe)
  const std::uint64_t first = given == nullptr ? 1 : std::stoull(given);
  std::vector<std::string> failures(count);
  std::atomic<std::uint64_t> next = 0;
  std::atomic<int> dropped = 0;
  std::vector<std::jthread> threads(6);
  for (std::jthread& thread : threads) {
    thread = std::jthread([&] {
      for (std::uint64_t each = next++; each < count; each = next++) {
        Run run(first + each, commands);
        failures[each] = run.check();
        dropped += run.dropped();
      }
    });
  }
  threads.clear();
  for (std::uint64_t each = 0; each < count; ++each) {
    if (!failures[each].empty()) FAIL_CHECK("seed " << first + each << ": " << failures[each]);
  }
  CHECK((count == 1 || commands == Commands::bundles || dropped > 0));
}

TEST_CASE("Random options, file errors and power cuts change no answer", "[options]") {
  check_seeds(30);
}

TEST_CASE("Random options change no answer in 2,000 seeds", "[.many_options]") {
  check_seeds(2'000);
}

TEST_CASE("Random options change no answer with RAFTKIT_SEED alone", "[.one_seed]") {
  check_seeds(1);
}

}  // namespace raftkit::test::rocksdb_random_options
