// A worker thread that runs blocking jobs in order. The pure layers must not include it.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <mutex>
#include <string>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include "raftkit/result.hpp"

#include "base/scheduler.hpp"
#include "base/thread_posix.hpp"

namespace raftkit::base {

/// A thread that passes all queued jobs to `work` at once, so that one fsync can serve many writes.
/// The constructor starts the thread, because creating one later might fail. The callers bound the
/// queue (through the core's windows and limits). Thread-safe.
template <class Job>
class Worker {
 public:
  using Work = std::function<void(std::vector<Job>&)>;

  /// `name` is the thread name that `top -H`, debuggers and profilers show, at most 15 characters.
  /// As long as each job arrives within `spin` of the end of the previous one, the thread
  /// busy-waits for up to `spin` before it sleeps.
  /// With a `scheduler` there is no thread, and each call of `work` is a `task`.
  Worker(const char* name,
         Work work,
         std::chrono::microseconds spin = {},
         Scheduler* scheduler = nullptr,
         Scheduler::Task task = {})
      : work_(std::move(work)), spin_(spin), scheduler_(scheduler), task_(task) {
    if (scheduler_ != nullptr) return;
    try {
      thread_ = start_thread(name, [this] { run(); });
    } catch (const std::system_error& error) {
      started_ = Error(Errc::overloaded, std::string("cannot start a thread: ") + error.what());
    }
  }
  /// Creates a worker whose jobs are functions.
  explicit Worker(const char* name, Scheduler* scheduler = nullptr)
      : Worker(name,
               [](std::vector<Job>& jobs) {
                 for (Job& job : jobs)
                   std::exchange(job, nullptr)();
               },
               {},
               scheduler,
               {Scheduler::Task::Kind::background}) {}
  Worker(const Worker&) = delete;
  Worker& operator=(const Worker&) = delete;
  Worker(Worker&&) = delete;
  Worker& operator=(Worker&&) = delete;
  /// Runs the remaining jobs, unless stop() was called.
  ~Worker() { end(State::finishing); }

  /// Returns whether the thread was started. If it was not, no job ever runs. Errors: overloaded.
  [[nodiscard]] const Result<void>& started() const { return started_; }

  void add(Job job) {
    {
      const std::lock_guard lock(mutex_);
      if (state_ == State::stopped) return;
      jobs_.push_back(std::move(job));
      is_due_ = true;
    }
    notify();  // under the lock, the thread would wake up only to wait for that
  }

  /// Adds a job without waking the thread. The job waits for the next add() or wake().
  void add_quietly(Job job) {
    const std::lock_guard lock(mutex_);
    if (state_ != State::stopped) jobs_.push_back(std::move(job));
  }
  void wake() {
    {
      const std::lock_guard lock(mutex_);
      if (jobs_.empty()) return;
      is_due_ = true;
    }
    notify();
  }

  /// Replaces `taken` with the jobs that are queued now, without waiting. Only `work` may call it.
  void take_next(std::vector<Job>& taken) {
    taken.clear();
    const std::lock_guard lock(mutex_);
    std::swap(taken, jobs_);
    is_due_ = false;
  }

  /// Returns whether all jobs are done. If so, the caller may use the jobs' data until the next
  /// add().
  [[nodiscard]] bool is_idle() {
    const std::lock_guard lock(mutex_);
    return state_ == State::running && !is_working_ && jobs_.empty();
  }

  /// Waits for the jobs that the thread has taken and drops the rest. Must not be called from the
  /// worker thread.
  void stop() { end(State::stopped); }

 private:
  enum class State : std::uint8_t { running, finishing, stopped };

  void notify() {
    if (scheduler_ == nullptr) return wake_.notify_one();
    if (!is_due_ || jobs_.empty() || std::exchange(is_working_, true)) return;
    is_due_ = false;
    scheduler_->run(task_, [this, taken = std::exchange(jobs_, {})]() mutable {
      work_(taken);
      is_working_ = false;
      notify();
    });
  }

  void end(State how) {
    {
      const std::lock_guard lock(mutex_);
      state_ = how;
      is_due_ = true;
      if (how == State::stopped) jobs_.clear();
    }
    wake_.notify_one();
    if (thread_.joinable()) thread_.join();
  }

  void run() {
    for (std::vector<Job> taken;; taken.clear()) {
      {
        std::unique_lock lock(mutex_);
        is_working_ = false;
        wait(lock);
        if (jobs_.empty()) return;
        std::swap(taken, jobs_);
        is_due_ = false;
        is_working_ = true;
      }
      work_(taken);
    }
  }

  void wait(std::unique_lock<std::mutex>& lock) {
    using Clock = std::chrono::steady_clock;
    const auto is_over = [this] { return state_ != State::running || is_due_; };
    if (spin_.count() == 0) return wake_.wait(lock, is_over);
    const auto end = Clock::now() + spin_;
    if (are_jobs_frequent_ && state_ == State::running) {
      lock.unlock();
      while (!(is_due_ && lock.try_lock()) && Clock::now() < end)
        std::this_thread::yield();
      if (!lock) lock.lock();
    }
    wake_.wait(lock, is_over);
    are_jobs_frequent_ = Clock::now() < end;
  }

  Work work_;
  std::chrono::microseconds spin_;
  Scheduler* scheduler_;
  Scheduler::Task task_;
  bool are_jobs_frequent_ = false;  // used by the thread alone
  Result<void> started_;
  std::mutex mutex_;  // guards what follows
  std::condition_variable wake_;
  std::vector<Job> jobs_;
  std::atomic<bool> is_due_ = false;  // read without the mutex, too
  bool is_working_ = false;
  State state_ = State::running;
  std::thread thread_;
};

using FunctionWorker = Worker<std::function<void()>>;

}  // namespace raftkit::base
