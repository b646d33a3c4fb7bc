// The threads on which state machines answer queries while they apply commands.
#pragma once

#include <atomic>
#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <shared_mutex>
#include <vector>

#include "raftkit/types.hpp"

#include "base/worker.hpp"

namespace raftkit::runtime {

/// Any free thread takes the next job, and the groups take turns. A thread starts when a job finds
/// all others busy, so a process without such queries has none. The callers bound the jobs. Owner:
/// the engine's strand.
class QueryThreads {
 public:
  /// Keeps the jobs of one replica from its state machine once it is closed. Thread-safe.
  class Gate {
   public:
    void pass(const std::function<void()>& job);
    /// Waits for the jobs that are running.
    void close();

   private:
    std::atomic<bool> is_closed_ = false;
    std::shared_mutex mutex_;  // It guards the running jobs against close().
  };

  /// If `is_shared` is set, each group leaves two threads to the others.
  QueryThreads(base::Scheduler* scheduler, bool is_shared)
      : scheduler_(scheduler), most_per_group_(kMostThreads - (is_shared ? 2 : 0)) {}

  /// Queues a job, which may wait for wake(). Returns false if there is no thread, and none to be
  /// had.
  [[nodiscard]] bool add(GroupId group, std::function<void()> job);
  /// Wakes one thread for all jobs that were added. A wake-up costs more than most queries, so a
  /// thread wakes the next one only if jobs still wait when it begins its own.
  void wake();
  /// Waits for the jobs that are running, and drops the others. The strand must not run.
  void stop();

 private:
  static constexpr std::size_t kMostThreads = 8;
  struct Lane {
    std::deque<std::function<void()>> jobs;
    std::size_t turns = 0;  // that are running, or are in `turns_`
  };

  void maybe_add_thread();
  /// Releases the lock.
  void wake_one(std::unique_lock<std::mutex>& lock);
  void work(base::FunctionWorker& own);

  base::Scheduler* scheduler_;
  const std::size_t most_per_group_;
  bool has_new_jobs_ = false;  // since the last wake()
  std::mutex mutex_;           // guards the rest
  std::size_t waiting_jobs_ = 0;
  bool is_waking_ = false;  // A thread has been woken, and has not looked for a job yet.
  std::map<GroupId, Lane> lanes_;
  std::deque<GroupId> turns_;
  std::vector<base::FunctionWorker*> idle_;
  bool is_stopped_ = false;
  std::vector<std::unique_ptr<base::FunctionWorker>> threads_;
};

}  // namespace raftkit::runtime
