#include "runtime/query_threads.hpp"

#include <mutex>
#include <utility>

namespace raftkit::runtime {

void QueryThreads::Gate::pass(const std::function<void()>& job) {
  if (is_closed_) return;
  const std::shared_lock lock(mutex_);
  if (!is_closed_) job();
}

void QueryThreads::Gate::close() {
  is_closed_ = true;
  const std::lock_guard lock(mutex_);
}

bool QueryThreads::run(GroupId group, std::function<void()> job) {
  std::unique_lock lock(mutex_);
  if (idle_.empty() && threads_.size() < kMostThreads && !is_stopped_) {
    auto added = std::make_unique<base::FunctionWorker>("raftkit-query", scheduler_);
    if (added->started()) idle_.push_back(threads_.emplace_back(std::move(added)).get());
  }
  if (threads_.empty()) return false;
  Lane& lane = lanes_[group];
  lane.jobs.push_back(std::move(job));
  if (lane.turns == most_per_group_) return true;
  ++lane.turns;
  turns_.push_back(group);
  if (idle_.empty()) return true;
  base::FunctionWorker* const chosen = idle_.back();
  idle_.pop_back();
  lock.unlock();
  chosen->add([this, chosen] { work(*chosen); });
  return true;
}

/// A turn goes to the back of the queue after each job, and ends when it finds none.
void QueryThreads::work(base::FunctionWorker& own) {
  std::unique_lock lock(mutex_);
  while (!turns_.empty() && !is_stopped_) {
    const auto lane = lanes_.find(turns_.front());
    turns_.pop_front();
    if (lane->second.jobs.empty()) {
      if (--lane->second.turns == 0) lanes_.erase(lane);
      continue;
    }
    std::function<void()> job = std::move(lane->second.jobs.front());
    lane->second.jobs.pop_front();
    lock.unlock();
    std::exchange(job, nullptr)();
    lock.lock();
    turns_.push_back(lane->first);
  }
  idle_.push_back(&own);
}

void QueryThreads::stop() {
  std::unique_lock lock(mutex_);
  is_stopped_ = true;
  lock.unlock();
  for (const auto& each : threads_)
    each->stop();
  lanes_.clear();
}

}  // namespace raftkit::runtime
