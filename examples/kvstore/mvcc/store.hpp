// Keys with their history, in a directory.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "raftkit/disk.hpp"
#include "raftkit/log_sink.hpp"
#include "raftkit/result.hpp"

#include "mvcc/compactor.hpp"
#include "mvcc/database.hpp"
#include "mvcc/db/priority_mutex.hpp"
#include "mvcc/observer.hpp"
#include "mvcc/view.hpp"
#include "mvcc/writer.hpp"
#include "platform/thread_pool.hpp"

namespace kvstore::mvcc {

struct StoreOptions {
  std::string directory;
  raftkit::storage::Disk* disk = nullptr;  ///< null: the operating system's
  DatabaseOptions database;
  /// A directory without a store is damage, to be left as it is.
  bool must_exist = false;
  /// What one step of the work in the background holds in memory, roughly. Range deletions of more
  /// are left to it.
  std::size_t step_bytes = std::size_t{1} << 20;
  std::shared_ptr<raftkit::LogSink> log = raftkit::null_log_sink();
  std::chrono::milliseconds retry_after = std::chrono::minutes(1);  ///< work in the background
  std::size_t key_cache_bytes = std::size_t{8} << 20;               ///< for KeyCache
  std::size_t event_bytes = std::size_t{64}
                            << 20;  ///< Watchers read the events of a larger batch from the store.
  std::size_t batch_bytes = std::size_t{16}
                            << 20;  ///< Larger changes of a batch are written in parts.
                                    /// A store or snapshot at a higher feature level is refused.
  std::uint32_t newest_level = kFirstGuardedLevel;
  /// With less free disk space, a large deletion is carried out only after it has been compacted.
  /// Before that, it would copy its values into the history.
  std::uint64_t least_free_bytes = 0;
  /// Opens an empty, temporary store beside a damaged one. That one stays until a Replacement
  /// commits.
  bool is_placeholder = false;
  /// For open_quota_sums(). A tool leaves it empty, and the member's first start then counts the
  /// store that the tool has made.
  std::optional<std::uint64_t> quota_bytes = {};
};

/// The database lives in DIRECTORY/db-N; the file DIRECTORY/current names it, so that another one
/// can take its place atomically.
class Store {
 public:
  struct Sizes {
    std::uint64_t file_bytes = 0;    ///< with what is about to be written; at least `in_use_bytes`
    std::uint64_t in_use_bytes = 0;  ///< count_for_quota(), which is the same on all members
  };

  /// Opens what is there, or makes an empty store. Errors: io_error · out_of_space · corrupt_data ·
  /// not_supported (written by a newer release) · invalid_option (the quota is too small).
  [[nodiscard]] static raftkit::Result<std::unique_ptr<Store>> open(const StoreOptions& options);

  Store(const Store&) = delete;
  Store& operator=(const Store&) = delete;
  ~Store();  // waits for what runs in the background

  /// open() found nothing.
  [[nodiscard]] const StoreOptions& options() const { return options_; }
  [[nodiscard]] bool is_new() const { return is_new_; }

  /// The newest state that was committed. Threads: any.
  [[nodiscard]] std::shared_ptr<const View> view() const;
  /// Of view(), which keeps files open.
  [[nodiscard]] std::int64_t revision() const;
  [[nodiscard]] Alarms alarms() const;
  [[nodiscard]] FeatureLevel feature_level() const;
  [[nodiscard]] auth::PolicyPtr policy() const;
  [[nodiscard]] bool is_damaged() const;
  /// Whether a Replacement exists. Threads: any.
  [[nodiscard]] bool is_being_replaced() const { return replacements_ > 0; }
  /// For readers to find() and remember() in. Threads: any.
  [[nodiscard]] KeyCache& key_cache() const { return key_cache_; }

  /// `observer` is told where the store stands, and then of each commit; the one before is not any
  /// more when this returns. Null: none is. Threads: any, but not within a call to an observer.
  void observe(Observer* observer);

  /// To be held from begin() to the last commit(): the store has changes to make, too.
  [[nodiscard]] PriorityMutex::Lock lock_for_writing() { return write_mutex_.lock_for_request(); }
  /// Changes on top of the newest state; one at a time.
  [[nodiscard]] Writer begin() const;
  /// Writes them, and shows them to everybody. Errors: io_error · out_of_space; the store is done
  /// then.
  [[nodiscard]] raftkit::Result<void> commit(Writer& writer, std::uint64_t applied);

  /// Makes everything committed so far durable; completes on another thread with the applied index
  /// that is.
  void async_sync(std::function<void(raftkit::Result<std::uint64_t>)> done);
  /// Completes, on any thread, when the history before `revision` is removed. Threads: any.
  void async_compacted(std::int64_t revision, Compactor::Done done);
  /// Completes, on any thread, when everything that was removed has given its space back, but for
  /// what old views hold. Threads: any.
  void async_defragment(Compactor::Done done);

  /// Callers that wait for async_compacted() or async_defragment() are told `stopped`. Threads:
  /// any.
  void stop_waiting();

  /// Threads: any. Asks the file system.
  [[nodiscard]] Sizes sizes() const;

  /// Where the records of a Replacement come from.
  enum class Origin : std::uint8_t {
    snapshot,  ///< They are a copy of a View::raw().
    /// The present versions are added in key order, and the replacement derives the key counts from
    /// them. It uses little memory, and is fast only if most records are added in key order.
    import,
  };

  /// A new database, to take this store's place.
  class Replacement {
   public:
    /// In any order, and with the values themselves. Large values go to value files at once if
    /// the feature level comes before them. Errors: io_error · out_of_space · corrupt_data.
    [[nodiscard]] raftkit::Result<void> add(std::string_view key, std::string_view value);
    /// Durable and in place on return. Errors: io_error · out_of_space · corrupt_data (what was
    /// added is no store).
    [[nodiscard]] raftkit::Result<void> commit(std::uint64_t applied);
    /// A path for temporary files, which does not exist yet. What is left there is removed with
    /// this object, or at the next start.
    [[nodiscard]] std::string scratch_directory() const;
    [[nodiscard]] raftkit::storage::Disk& disk() const { return store_.disk_; }
    ~Replacement();  // removes it unless it was committed

   private:
    friend class Store;
    Replacement(Store& store, std::string name, std::shared_ptr<Database> database);
    [[nodiscard]] raftkit::Result<void> add_version(std::string_view key, std::string_view record);
    [[nodiscard]] raftkit::Result<void> write(Database::Durability durability);
    [[nodiscard]] raftkit::Result<void> finish_import();

    Store& store_;
    std::string name_;
    std::shared_ptr<Database> database_;
    leveldb::WriteBatch batch_;
    std::size_t added_bytes_ = 0;  // since the last write
    bool allows_value_files_ = false;
    bool is_named_ = false;  // perhaps: from then on only the next start may remove it
    std::optional<KeyCounts> key_counts_;  // These two are used only with Origin::import.
    KeyCounts::Buckets buckets_ = {{"", {}}};
  };
  [[nodiscard]] raftkit::Result<std::unique_ptr<Replacement>> replace(
      Origin origin = Origin::snapshot);

 private:
  explicit Store(StoreOptions options);
  [[nodiscard]] std::string path(const std::string& name) const;
  [[nodiscard]] raftkit::Result<void> open_current();
  [[nodiscard]] raftkit::Result<void> open_placeholder();
  [[nodiscard]] raftkit::Result<void> make_current(const std::string& name);
  void remove_leftovers(const std::string& current);
  [[nodiscard]] raftkit::Result<void> use(std::shared_ptr<Database> database,
                                          View::Position position,
                                          std::uint64_t quota_bytes);
  /// Fails if a writer was given up, whose changes a commit in the background would store in part.
  /// The caller holds write_mutex_.
  [[nodiscard]] raftkit::Result<void> check_no_failed_writer() const;
  /// A step of carrying out deletions, or of counting keys; returns whether there was one to take.
  [[nodiscard]] raftkit::Result<bool> take_step();
  /// ValueCollector::Commit, for the collector of `database`.
  [[nodiscard]] raftkit::Result<std::shared_ptr<const View>> commit_edit(
      const Database& database, const ValueCollector::Edit& edit);
  /// The same state, without the snapshot that LevelDB keeps removed records for.
  void renew_view();
  /// Changes nothing but where LevelDB has what stands at `stored`, a key of its own.
  void rewrite(std::string_view stored);
  [[nodiscard]] std::shared_ptr<Compactor> compactor() const;
  /// The caller holds write_mutex_.
  void tell_observer(std::optional<Events> events) const;

  StoreOptions options_;
  raftkit::storage::Disk& disk_;
  bool is_new_ = false;
  std::atomic<int> replacements_ = 0;
  std::string name_;  // of the directory in use
  mutable KeyCache key_cache_{options_.key_cache_bytes};
  PriorityMutex write_mutex_;
  std::shared_ptr<KeyCounts> key_counts_;  // guarded by write_mutex_
  Observer* observer_ = nullptr;           // guarded by write_mutex_
  std::shared_ptr<Compactor> compactor_;
  mutable std::mutex mutex_;  // guards view_ and compactor_: that both belong to one database
  std::shared_ptr<const View> view_;
  platform::ThreadPool syncs_{"kvstore-sync"};
};

}  // namespace kvstore::mvcc
