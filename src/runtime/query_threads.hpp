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

  /// Returns false if there is no thread, and none to be had.
  [[nodiscard]] bool run(GroupId group, std::function<void()> job);
  /// Waits for the jobs that are running, and drops the others. The strand must not run.
  void stop();

 private:
  static constexpr std::size_t kMostThreads = 8;
  struct Lane {
    std::deque<std::function<void()>> jobs;
    std::size_t turns = 0;  // that are running, or are in `turns_`
  };

  void work(base::FunctionWorker& own);

  base::Scheduler* scheduler_;
  const std::size_t most_per_group_;
  std::mutex mutex_;  // guards the next four
  std::map<GroupId, Lane> lanes_;
  std::deque<GroupId> turns_;
  std::vector<base::FunctionWorker*> idle_;
  bool is_stopped_ = false;
  std::vector<std::unique_ptr<base::FunctionWorker>> threads_;
};

}  // namespace raftkit::runtime
