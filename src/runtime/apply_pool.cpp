#include "runtime/apply_pool.hpp"

#include <algorithm>
#include <utility>

namespace raftkit::runtime {

ApplyPool::ApplyPool(std::size_t threads, std::chrono::microseconds spin)
    : max_restores_(std::max<std::size_t>(threads, 2) - 1) {
  for (std::size_t thread = 0; thread < threads; ++thread) {
    idle_threads_.push_back(thread);
    threads_.push_back(std::make_unique<base::Worker<Nudge>>(
        "raftkit-apply", [this, thread](std::vector<Nudge>&) { serve(thread); }, spin));
  }
}

Result<void> ApplyPool::started() const {
  for (const auto& thread : threads_) {
    if (!thread->started()) return thread->started();
  }
  return writer_.started();
}

void ApplyPool::add(Lane& lane, Job job) {
  const auto* of_the_state = std::get_if<driver::ApplyQueue::Job>(&job);
  const bool is_restore =
      of_the_state != nullptr && std::holds_alternative<driver::ApplyQueue::Restore>(*of_the_state);
  const std::lock_guard lock(mutex_);
  if (lane.is_closed_) return;
  lane.jobs_.push_back(std::move(job));
  lane.has_restore_ = lane.has_restore_ || is_restore;
  if (lane.state_ != Lane::State::idle) return;
  lane.state_ = Lane::State::ready;
  ready_.push_back(&lane);
}

/// One thread usually keeps up. If it does not, lanes are still waiting at the next call.
bool ApplyPool::wake() {
  std::size_t thread = 0;
  bool could_use_more = false;
  {
    const std::lock_guard lock(mutex_);
    if (ready_.empty() || idle_threads_.empty()) return false;
    if (is_waking_) return true;
    is_waking_ = true;
    thread = idle_threads_.back();
    idle_threads_.pop_back();
    could_use_more = ready_.size() > 1 && !idle_threads_.empty();
  }
  threads_[thread]->add({});
  return could_use_more;
}

void ApplyPool::run_here(Lane& lane, Job job) {
  std::unique_lock lock(mutex_);
  if (lane.state_ != Lane::State::idle || lane.is_closed_) {
    lock.unlock();
    return add(lane, std::move(job));
  }
  std::vector<Job> jobs;
  jobs.push_back(std::move(job));
  run(lane, jobs, lock);
}

ApplyPool::Lane* ApplyPool::take_next() {
  if (restores_ < max_restores_ && !waiting_restores_.empty()) {
    ready_.push_front(waiting_restores_.front());
    waiting_restores_.pop_front();
  }
  while (!ready_.empty()) {
    Lane* const lane = ready_.front();
    ready_.pop_front();
    if (!lane->has_restore_ || restores_ < max_restores_) return lane;
    waiting_restores_.push_back(lane);
  }
  return nullptr;
}

void ApplyPool::serve(std::size_t thread) {
  std::unique_lock lock(mutex_);
  is_waking_ = false;
  while (Lane* const lane = take_next()) {
    std::vector<Job> jobs = std::exchange(lane->jobs_, {});
    run(*lane, jobs, lock);
  }
  idle_threads_.push_back(thread);
}

void ApplyPool::run(Lane& lane, std::vector<Job>& jobs, std::unique_lock<std::mutex>& lock) {
  const std::size_t restores = std::exchange(lane.has_restore_, false) ? 1 : 0;
  restores_ += restores;
  lane.state_ = Lane::State::running;
  lock.unlock();
  lane.work(jobs);
  jobs.clear();
  lock.lock();
  restores_ -= restores;
  lane.state_ = lane.jobs_.empty() ? Lane::State::idle : Lane::State::ready;
  if (!lane.jobs_.empty()) ready_.push_back(&lane);
  if (lane.is_closed_) lane_rests_.notify_all();
}

void ApplyPool::write(Lane& lane, std::function<void()> job) {
  {
    const std::lock_guard lock(mutex_);
    ++lane.writes_;
  }
  writer_.add([this, &lane, job = std::move(job)]() mutable {
    std::unique_lock lock(mutex_);
    const bool is_wanted = !lane.is_closed_;
    lock.unlock();
    if (is_wanted) job();
    job = nullptr;  // it holds a state of the state machine, which close() must outlast
    lock.lock();
    --lane.writes_;
    lane_rests_.notify_all();
  });
}

void ApplyPool::after_writes(Lane& lane, std::function<void()> done) {
  std::unique_lock lock(mutex_);
  const bool is_writing = lane.writes_ > 0;
  lock.unlock();
  is_writing ? write(lane, std::move(done)) : done();
}

void ApplyPool::close(Lane& lane) {
  std::vector<Job> dropped;  // destroyed outside the lock: a job's destructor may answer a caller
  std::unique_lock lock(mutex_);
  lane.is_closed_ = true;
  dropped = std::exchange(lane.jobs_, {});
  if (lane.state_ == Lane::State::ready) {
    std::erase(ready_, &lane);
    std::erase(waiting_restores_, &lane);
    lane.state_ = Lane::State::idle;
  }
  lane_rests_.wait(lock, [&lane] { return lane.state_ == Lane::State::idle && lane.writes_ == 0; });
}

void ApplyPool::stop() {
  for (const auto& thread : threads_)
    thread->stop();
  writer_.stop();
}

}  // namespace raftkit::runtime
