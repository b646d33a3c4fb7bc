#include "rocks/open_database.hpp"

#include <algorithm>
#include <atomic>
#include <cstdlib>
#include <limits>
#include <mutex>
#include <rocksdb/convenience.h>
#include <rocksdb/listener.h>
#include <rocksdb/utilities/checkpoint.h>
#include <system_error>

#include "base/thread_posix.hpp"
#include "rocks/level_sizes.hpp"

namespace raftkit::rocks {

namespace {

/// RocksDB makes some of its static objects when it opens the first database, so they end before a
/// global Service does. From then on a database cannot be closed, and is left as after a kill.
std::atomic<bool>& is_process_ending() {
  static std::atomic<bool> is_ending = false;
  return is_ending;
}

Result<void> open_rocksdb(const Settings& settings,
                          const std::string& directory,
                          std::vector<rocksdb::ColumnFamilyHandle*>& handles,
                          std::unique_ptr<rocksdb::DB>& database) try {
  const base::SignalsBlocked blocked;  // RocksDB starts threads of its own.
#if ROCKSDB_MAJOR >= 10
  const auto status =
      rocksdb::DB::Open(settings.database, directory, settings.families, &handles, &database);
#else
  rocksdb::DB* opened = nullptr;
  const auto status =
      rocksdb::DB::Open(settings.database, directory, settings.families, &handles, &opened);
  database.reset(opened);
#endif
  [[maybe_unused]] static const int registered = std::atexit([] { is_process_ending() = true; });
  // RocksDB says so whenever only its first attempt to open the file CURRENT has failed.
  if (!settings.database.use_direct_reads &&
      status.ToString().contains("Direct I/O is not supported"))
    return as_shortage(Error(Errc::io_error, "RocksDB could not open " + directory + "/CURRENT"));
  return result_of(status);
} catch (const std::system_error& failure) {
  return as_shortage(
      Error(Errc::io_error, std::string("RocksDB has no thread: ") + failure.what()));
}

}  // namespace

class OpenDatabase::Listener final : public rocksdb::EventListener {
 public:
  explicit Listener(std::shared_ptr<Filters> filters) : filters_(std::move(filters)) {}

  void set_observer(Observer* observer) {
    const std::lock_guard lock(mutex_);
    observer_ = observer;
    if (observer_ != nullptr && !early_failure_) observer_->on_failed(early_failure_.error());
  }

  void OnMemTableSealed(const rocksdb::MemTableInfo& /*info*/) override {
    filters_->on_sealed();
    const std::lock_guard lock(mutex_);
    if (observer_ != nullptr) observer_->on_sealed();
  }
  void OnFlushCompleted(rocksdb::DB* /*db*/, const rocksdb::FlushJobInfo& info) override {
    levels.on_flushed(info.cf_name, info.table_properties.data_size);
    const std::lock_guard lock(mutex_);
    if (observer_ != nullptr) observer_->on_flushed();
  }
  /// After a soft error RocksDB would begin further flushes, which can wait for ever.
  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* status) override {
    if (!status->ok()) *status = rocksdb::Status(*status, rocksdb::Status::kFatalError);
    if (reason == rocksdb::BackgroundErrorReason::kCompaction) has_failed_compaction = true;
    note_failure(result_of(*status));
  }
  void note_failure(const Result<void>& outcome) {
    const std::lock_guard lock(mutex_);
    if (observer_ == nullptr) early_failure_ = outcome;
    if (observer_ != nullptr && !outcome) observer_->on_failed(outcome.error());
  }
  void OnErrorRecoveryBegin(rocksdb::BackgroundErrorReason /*reason*/,
                            rocksdb::Status /*status*/,
                            bool* recovers) override {
    *recovers = false;
  }

  std::atomic<bool> has_failed_compaction = false;
  LevelSizes levels;

 private:
  std::shared_ptr<Filters> filters_;
  std::mutex mutex_;  // guards what follows, and is held during the observer's calls
  Observer* observer_ = nullptr;
  Result<void> early_failure_;
};

Result<std::shared_ptr<OpenDatabase>> OpenDatabase::open(
    std::shared_ptr<const std::string> directory, Settings settings) {
  if (auto listed = settings.add_stored_families(*directory); !listed)
    return std::move(listed).error();
  auto self = std::make_shared<OpenDatabase>();
  self->settings_ = settings;
  self->listener_ = std::make_shared<Listener>(self->filters_);
  settings.database.listeners.push_back(self->listener_);
  for (rocksdb::ColumnFamilyDescriptor& family : settings.families) {
    self->filters_->take_over(family.options);
    self->listener_->levels.take_over(family);
    if (self->postpones(family.options)) family.options.disable_auto_compactions = true;
  }
  if (auto opened = open_rocksdb(settings, *directory, self->handles_, self->owned_); !opened)
    return std::move(opened).error();
  self->db = self->owned_.get();
  self->directory_ = std::move(directory);
  for (rocksdb::ColumnFamilyHandle* handle : self->handles_)
    self->families.emplace(handle->GetName(), handle);
  self->own_ = self->families.at(kOwnFamily);
  if (!rocksdb::Env::Default()->FileExists(self->directory() + "/CURRENT").ok())
    return Error(Errc::invalid_option,
                 "RocksDbOptions: the env must keep its files in the database's directory, from "
                 "which snapshots are read");
  if (auto empty = self->check_stand_ins(); !empty) return std::move(empty).error();
  return self;
}

Result<void> OpenDatabase::check_stand_ins() const {
  for (const auto& [name, family] : settings_.families) {
    const auto is_its = [order = family.comparator](const auto& each) {
      return each.get() == order;
    };
    std::uint64_t bytes = 0;
    if (std::ranges::any_of(settings_.stand_ins, is_its))
      db->GetIntProperty(families.at(name), rocksdb::DB::Properties::kLiveSstFilesSize, &bytes);
    if (bytes == 0) continue;
    return Error(Errc::invalid_option,
                 "the column family \"" + name + "\" has data in the order of " +
                     family.comparator->Name() + ": add it to RocksDbOptions::families");
  }
  return {};
}

Result<void> OpenDatabase::start_compactions() const {
  for (const auto& [name, family] : settings_.families) {
    if (!postpones(family)) continue;
    auto started = set_options(families.at(name), {{"disable_auto_compactions", "false"}});
    if (!started) return started;
  }
  return {};
}

/// It writes to the MANIFEST. Unlike a flush, it does not stop RocksDB if that fails, and after a
/// second such failure RocksDB 7.8 deletes the valid MANIFEST.
Result<void> OpenDatabase::set_options(
    rocksdb::ColumnFamilyHandle* family,
    const std::unordered_map<std::string, std::string>& options) const {
  auto outcome = result_of(db->SetOptions(family, options));
  if (outcome) return outcome;
  (void)db->DisableFileDeletions();
  listener_->note_failure(outcome);
  return outcome;
}

void OpenDatabase::maybe_adjust_levels() const {
  listener_->levels.maybe_adjust(*this);
}

void OpenDatabase::retire() {
  filters_->stop();
  is_retired_ = true;
}

void OpenDatabase::abandon() const {
  if (settings_.overlay != nullptr || is_process_ending()) return;
  // The option takes effect even if RocksDB cannot save it.
  (void)db->SetDBOptions({{"avoid_flush_during_shutdown", "true"}});
  rocksdb::CancelAllBackgroundWork(db, /*wait=*/true);
}

bool OpenDatabase::has_failed_compaction() const {
  return listener_->has_failed_compaction;
}

void OpenDatabase::set_observer(Observer* observer) const {
  listener_->set_observer(observer);
}

OpenDatabase::~OpenDatabase() {
  if (is_process_ending()) {
    [[maybe_unused]] const rocksdb::DB* const left_open = owned_.release();
    return;
  }
  for (const auto& [name, handle] : families)
    (void)db->DestroyColumnFamilyHandle(handle);
  owned_.reset();
  // The program's manager forgets only the files that RocksDB deletes.
  if (is_retired_ && settings_.database.sst_file_manager != nullptr)
    (void)rocksdb::DestroyDB(*directory_, {settings_.database, {}});
}

std::uint64_t OpenDatabase::sum_of(const std::string& property) const {
  std::uint64_t sum = 0;
  return db->GetAggregatedIntProperty(property, &sum) ? sum : 0;
}

Result<void> OpenDatabase::write(rocksdb::WriteBatch& batch) const {
  rocksdb::WriteOptions unlogged;
  unlogged.disableWAL = true;
  return as_shortage(result_of(db->Write(unlogged, &batch)));
}

Result<void> OpenDatabase::seal() const {
  rocksdb::FlushOptions at_once;
  at_once.wait = false;
  at_once.allow_write_stall = true;
  return result_of(db->Flush(at_once, handles_));
}

Result<void> OpenDatabase::checkpoint(const std::string& path) const {
  constexpr auto never_flush = std::numeric_limits<std::uint64_t>::max();
  if (settings_.overlay != nullptr)
    return Error(Errc::out_of_space, *directory_ + ": there is no disk space for a checkpoint");
  rocksdb::Checkpoint* made = nullptr;
  auto status = rocksdb::Checkpoint::Create(db, &made);
  const std::unique_ptr<rocksdb::Checkpoint> maker(made);
  if (status.ok()) status = maker->CreateCheckpoint(path, never_flush);
  return as_shortage(result_of(status));
}

Result<void> OpenDatabase::flush() const {
  return result_of(db->Flush({}, handles_));
}

}  // namespace raftkit::rocks
