#include "runtime/apply_pool.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace raftkit::runtime {

namespace {

using TaskKind = base::Scheduler::Task::Kind;

/// The pool for which the calling thread writes, or null.
const ApplyPool*& pool_of_writer() {
  thread_local const ApplyPool* pool = nullptr;
  return pool;
}

bool is_restore(const ApplyPool::Job& job) {
  return std::holds_alternative<ApplyPool::Restore>(job);
}

/// Removes the first `count` commands from `batch`, and returns them. `count` must not be 0.
driver::ApplyBatch split_off(driver::ApplyBatch& batch, std::size_t count) {
  const auto end = batch.commands.begin() + static_cast<std::ptrdiff_t>(count);
  driver::ApplyBatch front;
  front.commands.assign(std::make_move_iterator(batch.commands.begin()),
                        std::make_move_iterator(end));
  batch.commands.erase(batch.commands.begin(), end);
  front.last = front.commands.back().id;
  const auto own_end = std::ranges::upper_bound(batch.own, front.last);
  front.own.assign(batch.own.begin(), own_end);
  batch.own.erase(batch.own.begin(), own_end);
  return front;
}

}  // namespace

/// Takes one restore, or the jobs before the next one, up to the lane's number of commands. A
/// blocked apply() must not count as a restore.
std::vector<ApplyPool::Job> ApplyPool::Lane::take_turn() {
  commands_ = 0;
  auto end = jobs_.begin();
  for (; end != jobs_.end() && !is_restore(*end) && commands_ < most_commands_; ++end) {
    auto* batch = std::get_if<driver::ApplyBatch>(&*end);
    if (batch == nullptr) continue;
    if (commands_ + batch->commands.size() > most_commands_)
      end = jobs_.emplace(end, split_off(*batch, most_commands_ - commands_));
    commands_ += std::get<driver::ApplyBatch>(*end).commands.size();
  }
  end = std::max(end, jobs_.begin() + 1);
  if (end == jobs_.end()) return std::exchange(jobs_, {});
  std::vector<Job> turn(std::make_move_iterator(jobs_.begin()), std::make_move_iterator(end));
  jobs_.erase(jobs_.begin(), end);
  return turn;
}

ApplyPool::ApplyPool(std::size_t threads,
                     std::chrono::microseconds spin,
                     base::Scheduler* scheduler)
    : width_(threads),
      spin_(spin),
      scheduler_(scheduler),
      max_restores_(std::max<std::size_t>(threads, 2) - 1) {
  while (threads_.size() < threads)
    add_thread();
  add_writer();
}

void ApplyPool::add_thread() {
  const std::size_t thread = threads_.size();
  const auto work = [this, thread](std::vector<Nudge>&) {
    std::unique_lock lock(mutex_);
    is_waking_ = false;
    serve(thread, std::move(lock));
  };
  threads_.push_back(std::make_unique<Thread>("raftkit-apply", work, spin_, scheduler_));
  if (threads_.back()->started()) idle_threads_.push_back(thread);
}

void ApplyPool::tick(std::uint32_t overdue_ticks) {
  const std::lock_guard lock(mutex_);
  overdue_ticks_ = overdue_ticks;
  for (Lane* const lane : running_)
    ++lane->ticks_;
  if (width_ == 1) return;
  for (Lane* const lane : running_) {
    if (lane->is_overdue_ || lane->ticks_ < overdue_ticks) continue;
    if (overdue_ == kMostSpareThreads) break;
    lane->is_overdue_ = true;
    ++overdue_;
    if (std::exchange(lane->is_restoring_, false)) --restores_;
  }
  admit_restore();
  if (!ready_.empty() && threads_.size() < width_ + overdue_) add_thread();
  constexpr std::uint32_t many_writes = 4;
  const auto next = next_write();
  const bool is_waiting = next != waiting_writes_.end();
  const bool are_slow = std::exchange(writes_in_tick_, 0) < many_writes * writing_.size();
  const bool is_held_up = std::exchange(were_writes_waiting_, is_waiting) && is_waiting &&
                          are_slow &&
                          (next->lane == nullptr || std::ranges::contains(writing_, nullptr));
  if ((++write_ticks_ < overdue_ticks && !is_held_up) || !is_waiting) return;
  if (writing_.size() == writers_.size() && writers_.size() < kMostWriters + kMostSpareThreads)
    add_writer();
  wake_writer();
}

Result<void> ApplyPool::started() const {
  for (const auto& thread : threads_) {
    if (!thread->started()) return thread->started();
  }
  return writers_.front()->started();
}

void ApplyPool::add(Lane& lane, Job job) {
  const std::lock_guard lock(mutex_);
  if (lane.is_closed_) return;
  lane.jobs_.push_back(std::move(job));
  if (lane.state_ == Lane::State::idle || lane.state_ == Lane::State::held) make_ready(lane);
}

void ApplyPool::make_ready(Lane& lane) {
  lane.state_ = Lane::State::ready;
  ready_.push_back(&lane);
}

void ApplyPool::hold(Lane& lane, driver::ApplyBatch batch) {
  const std::lock_guard lock(mutex_);
  if (lane.is_closed_) return;
  lane.jobs_.emplace_back(std::move(batch));
  if (lane.state_ != Lane::State::idle) return;
  lane.state_ = Lane::State::held;
  lane.delay_ = driver::ApplyDelay::until_tick;
  if (!std::exchange(lane.is_listed_, true)) held_.push_back(&lane);
}

void ApplyPool::hurry(Lane& lane, driver::ApplyDelay delay) {
  const std::lock_guard lock(mutex_);
  if (lane.state_ != Lane::State::held) return;
  lane.delay_ = std::min(lane.delay_, delay);
  if (delay == driver::ApplyDelay::none) make_ready(lane);
  if (delay == driver::ApplyDelay::few_milliseconds) has_short_delays_ = true;
}

void ApplyPool::release(driver::ApplyDelay delay) {
  const std::lock_guard lock(mutex_);
  if (!std::exchange(has_short_delays_, false) && delay != driver::ApplyDelay::until_tick) return;
  std::erase_if(held_, [&](Lane* lane) {
    if (lane->state_ == Lane::State::held && lane->delay_ <= delay) make_ready(*lane);
    lane->is_listed_ = lane->state_ == Lane::State::held;
    return !lane->is_listed_;
  });
}

/// One thread usually keeps up. If it does not, lanes are still waiting at the next call.
bool ApplyPool::wake() {
  Thread* thread = nullptr;
  bool is_due_again = false;
  {
    const std::lock_guard lock(mutex_);
    if (ready_.empty() || idle_threads_.empty() || !may_run_more()) return has_short_delays_;
    if (is_waking_) return true;
    is_waking_ = true;
    thread = threads_[idle_threads_.back()].get();
    idle_threads_.pop_back();
    is_due_again = has_short_delays_ || (ready_.size() > 1 && !idle_threads_.empty());
  }
  thread->add({});
  return is_due_again;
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

void ApplyPool::admit_restore() {
  if (restores_ >= max_restores_ || waiting_restores_.empty()) return;
  ready_.push_front(waiting_restores_.front());
  waiting_restores_.pop_front();
}

ApplyPool::Lane* ApplyPool::take_next() {
  admit_restore();
  while (!ready_.empty() && may_run_more()) {
    Lane* const lane = ready_.front();
    ready_.pop_front();
    if (!is_restore(lane->jobs_.front()) || restores_ < max_restores_) return lane;
    waiting_restores_.push_back(lane);
  }
  return nullptr;
}

void ApplyPool::serve(std::size_t thread, std::unique_lock<std::mutex> lock) {
  while (Lane* const lane = take_next()) {
    std::vector<Job> jobs = lane->take_turn();
    lane->state_ = Lane::State::running;
    lane->ticks_ = 0;
    lane->is_restoring_ = is_restore(jobs.front());
    if (lane->is_restoring_) ++restores_;
    running_.push_back(lane);
    if (scheduler_ != nullptr) {
      const TaskKind kind = lane->is_restoring_ ? TaskKind::restore : TaskKind::apply;
      const base::Scheduler::Task task{kind, lane->group_, lane->commands_};
      return scheduler_->run(task, [=, this, jobs = std::move(jobs)]() mutable {
        std::unique_lock again(mutex_);
        run_taken(*lane, jobs, again);
        serve(thread, std::move(again));
      });
    }
    run_taken(*lane, jobs, lock);
  }
  idle_threads_.push_back(thread);
}

void ApplyPool::run_taken(Lane& lane, std::vector<Job>& jobs, std::unique_lock<std::mutex>& lock) {
  run(lane, jobs, lock);
  if (lane.ticks_ > overdue_ticks_)
    lane.most_commands_ = std::max(Lane::kFewestCommands, lane.commands_ / 2);
  if (lane.commands_ == lane.most_commands_ && 2 * lane.ticks_ <= overdue_ticks_)
    lane.most_commands_ *= 2;
  std::erase(running_, &lane);
  if (std::exchange(lane.is_restoring_, false)) --restores_;
  if (std::exchange(lane.is_overdue_, false)) --overdue_;
}

void ApplyPool::run(Lane& lane, std::vector<Job>& jobs, std::unique_lock<std::mutex>& lock) {
  lane.state_ = Lane::State::running;
  const bool is_wanted = !lane.is_closed_;
  lock.unlock();
  if (is_wanted) lane.work(jobs);
  jobs.clear();
  lock.lock();
  lane.state_ = lane.jobs_.empty() ? Lane::State::idle : Lane::State::ready;
  if (!lane.jobs_.empty()) ready_.push_back(&lane);
  if (lane.is_closed_) lane_rests_.notify_all();
}

void ApplyPool::add_writer() {
  const std::size_t writer = writers_.size();
  const auto work = [this, writer](std::vector<Nudge>&) {
    pool_of_writer() = this;
    serve_writes(writer, std::unique_lock(mutex_));
  };
  writers_.push_back(
      std::make_unique<Thread>("raftkit-save", work, std::chrono::microseconds(0), scheduler_));
  if (writers_.back()->started()) idle_writers_.push_back(writer);
}

bool ApplyPool::is_only_writer() const {
  return width_ == 1 && pool_of_writer() == this;
}

void ApplyPool::write(Lane& lane, std::function<void()> job) {
  add_write({&lane, std::move(job)});
}

void ApplyPool::add_write(Write write) {
  const std::lock_guard lock(mutex_);
  if (write.lane != nullptr) ++write.lane->writes_;
  waiting_writes_.push_back(std::move(write));
  if (waiting_writes_.size() == 1 && writing_.empty()) wake_writer();
}

void ApplyPool::wake_writer() {
  if (idle_writers_.empty()) return;
  writers_[idle_writers_.back()]->add({});
  idle_writers_.pop_back();
}

std::deque<ApplyPool::Write>::iterator ApplyPool::next_write() {
  const auto without_lane = static_cast<std::size_t>(std::ranges::count(writing_, nullptr));
  return std::ranges::find_if(waiting_writes_, [&](const Write& write) {
    if (write.lane == nullptr) return without_lane < kMostSpareThreads;
    return writing_.size() - without_lane < kMostWriters &&
           !std::ranges::contains(writing_, write.lane);
  });
}

void ApplyPool::serve_writes(std::size_t writer, std::unique_lock<std::mutex> lock) {
  for (auto next = next_write(); next != waiting_writes_.end(); next = next_write()) {
    Write write = std::move(*next);
    waiting_writes_.erase(next);
    writing_.push_back(write.lane);
    write_ticks_ = 0;
    ++writes_in_tick_;
    if (scheduler_ != nullptr) {
      base::Scheduler::Task task{TaskKind::background};
      if (write.lane != nullptr) task = {TaskKind::save, write.lane->group_};
      return scheduler_->run(task, [this, writer, write = std::move(write)]() mutable {
        std::unique_lock again(mutex_);
        run_taken(write, again);
        serve_writes(writer, std::move(again));
      });
    }
    run_taken(write, lock);
  }
  idle_writers_.push_back(writer);
}

void ApplyPool::run_taken(Write& write, std::unique_lock<std::mutex>& lock) {
  const bool is_wanted = write.lane == nullptr || !write.lane->is_closed_;
  lock.unlock();
  if (is_wanted) write.job();
  write.job = nullptr;  // it holds a state of the state machine, which close() must outlast
  lock.lock();
  writing_.erase(std::ranges::find(writing_, write.lane));
  if (write.lane != nullptr) --write.lane->writes_;
  lane_rests_.notify_all();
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
  const bool was_closed = std::exchange(lane.is_closed_, true);
  dropped = std::exchange(lane.jobs_, {});
  if (std::exchange(lane.is_listed_, false)) std::erase(held_, &lane);
  if (lane.state_ == Lane::State::ready || lane.state_ == Lane::State::held) {
    std::erase(ready_, &lane);
    std::erase(waiting_restores_, &lane);
    lane.state_ = Lane::State::idle;
  }
  if (scheduler_ != nullptr) {
    std::erase_if(waiting_writes_, [&lane](const Write& write) { return write.lane == &lane; });
    lock.unlock();
    if (!was_closed) scheduler_->join(lane.group_);
    return;
  }
  lane_rests_.wait(lock, [&lane] { return lane.state_ == Lane::State::idle && lane.writes_ == 0; });
}

void ApplyPool::stop() {
  for (const auto& thread : threads_)
    thread->stop();
  std::unique_lock lock(mutex_);
  const auto dropped = std::exchange(waiting_writes_, {});
  lock.unlock();
  for (const auto& writer : writers_)
    writer->stop();
}

}  // namespace raftkit::runtime
