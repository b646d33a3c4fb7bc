// Runs the program's compaction filters on the flushed state.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <rocksdb/compaction_filter.h>
#include <shared_mutex>

#include "rocks/view.hpp"

namespace raftkit::rocks {

/// What a filter drops stays dropped, but after a kill the commands since the last flush run again.
/// So a filter must judge by no later state than the files hold. Each open database has one of
/// these. Thread-safe.
class Filters : public std::enable_shared_from_this<Filters> {
 public:
  /// Returns the filters of `owner` if the calling thread is inside one of them, or null.
  [[nodiscard]] static const Filters* running_for(const void* owner);

  /// Replaces the family's filter, if it has one, with one that calls it through this object.
  void take_over(rocksdb::ColumnFamilyOptions& family);
  /// Compactions keep all rows before start() and after stop(), because a filter may use the state
  /// machine.
  void start(const void* owner, const RocksDbStateMachine::Database& database);
  /// Waits for the calls that are running.
  void stop();

  void on_sealed();
  void on_flushed(Index index, std::uint64_t cluster_time);
  /// A filter ignores RocksDB's snapshots. So compactions keep all rows while a reader holds a
  /// result that is older than the last seal.
  [[nodiscard]] std::shared_ptr<const void> begin_read();

  [[nodiscard]] const DatabasePtr& flushed_view() const { return view_; }
  [[nodiscard]] Index flushed_index() const { return Index{index_}; }

 private:
  class Factory;
  class Filter;

  /// Returns false if `call` has not run, or has thrown.
  template <class Call>
  bool run(const Call& call);
  [[nodiscard]] bool has_older_reads() const { return older_reads_.use_count() > 1; }

  std::shared_mutex gate_;  // guards the next two, and is held during a filter's call
  const void* owner_ = nullptr;
  DatabasePtr view_;
  std::atomic<std::uint64_t> index_ = 0;
  std::atomic<std::uint64_t> cluster_time_ = 0;
  std::atomic<bool> has_thrown_ = false;

  std::mutex mutex_;  // guards reads_
  /// The reads since the last seal share it. The next seal gives it a reference to `older_reads_`.
  std::shared_ptr<std::shared_ptr<const void>> reads_;
  const std::shared_ptr<const void> older_reads_ = std::make_shared<bool>();
};

}  // namespace raftkit::rocks
