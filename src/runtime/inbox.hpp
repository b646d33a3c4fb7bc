// A queue through which other threads pass jobs to a strand in batches.
#pragma once

#include <cstddef>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

namespace raftkit::runtime {

/// Collects jobs, so that a burst of them costs the strand only one handler. That handler owns the
/// jobs. If its executor never runs it, the jobs are destroyed with it. Thread-safe.
template <class Job>
class Inbox {
 public:
  using Burst = std::shared_ptr<std::vector<Job>>;

  /// Adds a job. If it begins a burst, calls `post(burst)`, which must make the strand call take()
  /// later.
  template <class Post>
  void add(Job job, const Post& post) {
    Burst burst;  // destroyed outside the lock: a job's destructor may add other jobs
    const std::lock_guard lock(mutex_);
    burst = open_.lock();
    if (burst != nullptr) return burst->push_back(std::move(job));
    open_ = burst = spare_ != nullptr ? std::move(spare_) : std::make_shared<std::vector<Job>>();
    burst->push_back(std::move(job));
    // Under the lock. Otherwise a worker's report could join a burst that is not posted yet, and
    // the end of a stop, which that worker posts next, would overtake the report.
    post(burst);
  }

  /// Closes the burst, and swaps its jobs into `jobs`, which must be empty. The next job begins a
  /// new burst.
  void take(Burst burst, std::vector<Job>& jobs) {
    constexpr std::size_t most_spare_jobs = 1'024;
    const std::lock_guard lock(mutex_);
    open_.reset();
    jobs.swap(*burst);
    if (burst->capacity() <= most_spare_jobs) spare_ = std::move(burst);
  }

 private:
  std::mutex mutex_;  // guards what follows, and what open_ points to
  std::weak_ptr<std::vector<Job>> open_;
  Burst spare_;  // empty, and kept for its memory
};

}  // namespace raftkit::runtime
