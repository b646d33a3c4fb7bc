// Work that other threads hand to a strand.
#pragma once

#include <memory>
#include <mutex>
#include <utility>
#include <vector>

namespace raftkit::runtime {

/// Gathers jobs, so that a burst of them costs the strand one handler. That handler owns them: if
/// its executor never runs it, they end with it. Thread-safe.
template <class Job>
class Inbox {
 public:
  using Burst = std::shared_ptr<std::vector<Job>>;

  /// If `job` begins a burst, calls `post(burst)`, which must have the strand call take() later.
  template <class Post>
  void add(Job job, const Post& post) {
    Burst burst;  // ends outside of the lock: its jobs may add others as they end
    const std::lock_guard lock(mutex_);
    burst = open_.lock();
    if (burst != nullptr) return burst->push_back(std::move(job));
    open_ = burst = std::make_shared<std::vector<Job>>();
    burst->push_back(std::move(job));
    // Under the lock. Otherwise a worker's report could join a burst that is not posted yet, and
    // the end of a stop, which that worker posts next, would overtake the report.
    post(burst);
  }

  /// Ends the burst: the next job begins another.
  [[nodiscard]] std::vector<Job> take(const Burst& burst) {
    const std::lock_guard lock(mutex_);
    open_.reset();
    return std::move(*burst);
  }

 private:
  std::mutex mutex_;  // guards open_ and what it points to
  std::weak_ptr<std::vector<Job>> open_;
};

}  // namespace raftkit::runtime
