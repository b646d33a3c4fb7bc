// Removes what nobody can read any more.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <boost/asio/steady_timer.hpp>

#include "raftkit/log_sink.hpp"

#include "mvcc/database.hpp"
#include "mvcc/history/history_trimmer.hpp"
#include "mvcc/reclaimer.hpp"
#include "mvcc/value_collector.hpp"
#include "platform/thread_pool.hpp"

namespace kvstore::mvcc {

/// Carries out deletions, removes history and gives its space back, on a thread of its own, beside
/// readers and writers. What it had not finished when the process ended it does after the next
/// start; what fails is tried again. Thread-safe.
class Compactor {
 public:
  using Done = std::function<void(const raftkit::Result<void>&)>;

  struct Options {
    /// One step of carrying out deletions; returns whether there may be more.
    std::function<raftkit::Result<bool>()> carry_out_deletions;
    /// Lets go of the newest view, in which everything that was removed is still there.
    std::function<void()> renew_view;
    Reclaimer::Rewrite rewrite;
    ValueCollector::Commit commit;
    HistoryTrimmer::Position position;
    std::shared_ptr<raftkit::LogSink> log;
    std::chrono::milliseconds retry_after;
  };

  Compactor(std::shared_ptr<Database> database, Options options);
  Compactor(const Compactor&) = delete;
  Compactor& operator=(const Compactor&) = delete;
  ~Compactor() { stop(); }

  /// Ends the thread; callers that wait, now or later, are told `stopped`. Until it returns, the
  /// thread may use what `Options` refer to.
  void stop();

  /// Versions superseded at `revision` or before may go; and there may be deletions to carry out.
  void start(std::int64_t revision);
  /// The next start() also moves the values that the feature level wants elsewhere.
  void request_value_collection() { value_collector_.request(); }
  /// `bytes` of versions were superseded at `revision`, or before.
  void add_superseded(std::int64_t revision, std::uint64_t bytes) {
    reclaimer_.add(revision, bytes);
  }
  /// Calls `done`, on any thread, when everything up to `revision` is gone, or could not go. If the
  /// thread is busy with something else, when that is done, too. Errors: io_error · corrupt_data ·
  /// stopped.
  void wait(std::int64_t revision, Done done);
  /// Has everything merged, whether it is worth the work or not, and calls `done`, on any thread.
  /// Errors: as wait().
  void defragment(Done done);
  /// Whoever waits, now or later, is told `stopped`.
  void stop_waiting();

 private:
  void run();
  [[nodiscard]] raftkit::Result<void> work(std::int64_t revision);
  /// Calls `take_step` for as long as it returns true.
  [[nodiscard]] raftkit::Result<void> repeat(
      const std::function<raftkit::Result<bool>()>& take_step);
  /// One batch; returns whether there may be more.
  [[nodiscard]] raftkit::Result<bool> step(std::int64_t revision);
  [[nodiscard]] raftkit::Result<bool> forget_sums(char table, std::int64_t revision);
  /// Counts the value of a history record that is about to be removed as garbage.
  [[nodiscard]] raftkit::Result<void> release_value(const std::string& history_record);
  void catch_up();
  void collect_values();
  void delete_retired_files();
  void reach(std::int64_t revision);
  void merge_tables(std::int64_t revision);
  /// Returns whether the merge has to wait; then the thread looks again soon.
  [[nodiscard]] bool maybe_postpone_merge();
  /// Returns whether there is more to do.
  bool finish();
  void pause_after(const raftkit::Error& failure);
  [[nodiscard]] std::vector<Done> take_waiting(std::int64_t revision);  // with mutex_ held
  void tell_all(const raftkit::Error& why);

  std::shared_ptr<Database> database_;
  Options options_;
  Reclaimer reclaimer_;
  // The pool's: where the changes begin that were not looked at for goal_. Seeking from the
  // beginning would walk over all that were removed again.
  std::string next_;
  std::int64_t goal_ = 0;
  bool has_removed_ = false;
  bool is_merge_due_ = false;
  std::optional<std::chrono::steady_clock::time_point> postponed_since_;
  std::atomic<bool> is_stopping_ = false;
  ValueCollector value_collector_;
  HistoryTrimmer history_trimmer_;
  std::mutex mutex_;  // guards everything down to defragmenting_
  std::condition_variable pause_ends_;
  bool is_running_ = false;
  bool has_more_to_do_ = false;
  bool has_stopped_waiting_ = false;
  std::int64_t wanted_ = 0;
  std::int64_t reached_ = 0;
  std::multimap<std::int64_t, Done> waiting_;
  std::vector<Done> defragmenting_;
  platform::ThreadPool pool_{"kvstore-compact"};
  // The pool's:
  boost::asio::steady_timer merge_timer_{pool_};
  boost::asio::steady_timer collection_timer_{pool_};
  boost::asio::steady_timer deletion_timer_{pool_};
};

}  // namespace kvstore::mvcc
