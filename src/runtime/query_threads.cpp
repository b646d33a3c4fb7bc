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

void QueryThreads::maybe_add_thread() {
  if (!idle_.empty() || threads_.size() == kMostThreads || is_stopped_) return;
  auto added = std::make_unique<base::FunctionWorker>("raftkit-query", scheduler_);
  if (added->started()) idle_.push_back(threads_.emplace_back(std::move(added)).get());
}

bool QueryThreads::add(GroupId group, std::function<void()> job) {
  const std::lock_guard lock(mutex_);
  if (threads_.empty()) maybe_add_thread();
  if (threads_.empty()) return false;
  Lane& lane = lanes_[group];
  lane.jobs.push_back(std::move(job));
  ++waiting_jobs_;
  has_new_jobs_ = true;
  if (lane.turns == most_per_group_) return true;
  ++lane.turns;
  turns_.push_back(group);
  return true;
}

void QueryThreads::wake() {
  if (!std::exchange(has_new_jobs_, false)) return;
  std::unique_lock lock(mutex_);
  wake_one(lock);
}

void QueryThreads::wake_one(std::unique_lock<std::mutex>& lock) {
  const bool is_needed = !is_waking_ && waiting_jobs_ > 0 && !turns_.empty();
  if (is_needed) maybe_add_thread();
  if (!is_needed || idle_.empty()) return lock.unlock();
  is_waking_ = true;
  base::FunctionWorker* const chosen = idle_.back();
  idle_.pop_back();
  lock.unlock();
  chosen->add([this, chosen] { work(*chosen); });
}

/// A turn goes to the back of the queue after each job, and ends when it finds none.
void QueryThreads::work(base::FunctionWorker& own) {
  std::unique_lock lock(mutex_);
  is_waking_ = false;
  while (!turns_.empty() && !is_stopped_) {
    const auto lane = lanes_.find(turns_.front());
    turns_.pop_front();
    if (lane->second.jobs.empty()) {
      if (--lane->second.turns == 0) lanes_.erase(lane);
      continue;
    }
    std::function<void()> job = std::move(lane->second.jobs.front());
    lane->second.jobs.pop_front();
    --waiting_jobs_;
    wake_one(lock);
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
