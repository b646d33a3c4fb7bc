// The threads on which state machines answer queries while they apply commands.
#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>
#include <shared_mutex>
#include <vector>

#include "base/worker.hpp"

namespace raftkit::runtime {

/// Starts a thread when a job finds all others busy, so a process without such queries has none.
/// The callers bound the jobs. Owner: the engine's strand.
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

  explicit QueryThreads(base::Scheduler* scheduler) : scheduler_(scheduler) {}

  /// Returns false if there is no thread, and none to be had.
  [[nodiscard]] bool run(std::function<void()> job);
  /// Waits for the jobs that are running, and drops the others. The strand must not run.
  void stop();

 private:
  struct Thread {
    explicit Thread(base::Scheduler* scheduler) : worker("raftkit-query", scheduler) {}

    std::atomic<std::size_t> jobs = 0;
    base::FunctionWorker worker;
  };

  base::Scheduler* scheduler_;
  std::vector<std::unique_ptr<Thread>> threads_;
};

}  // namespace raftkit::runtime
