#include "platform/memory_pool.hpp"

#include <algorithm>
#include <vector>

namespace kvstore::platform {

MemoryPool::Held::~Held() {
  std::unique_lock lock(pool_->mutex_);
  pool_->reminded_at_.erase(this);
  pool_->used_bytes_ -= bytes_;
  pool_->serve_waiters(lock);
}

std::size_t MemoryPool::Held::bytes() const {
  const std::lock_guard lock(pool_->mutex_);
  return bytes_;
}

void MemoryPool::Held::resize(std::size_t bytes) {
  std::unique_lock lock(pool_->mutex_);
  pool_->used_bytes_ = pool_->used_bytes_ - std::exchange(bytes_, bytes) + bytes;
  pool_->serve_waiters(lock);
}

void MemoryPool::Held::on_contention(std::function<void()> remind) {
  const std::lock_guard lock(pool_->mutex_);
  remind_.swap(remind);
  pool_->reminded_at_.emplace(this, pool_->contended_);
}

Reservation MemoryPool::try_take(std::size_t bytes, std::size_t spare_bytes) {
  const std::lock_guard lock(mutex_);
  const bool fits = waiters_.empty() && used_bytes_ + bytes + spare_bytes <= limit_bytes_;
  return fits ? grant(bytes) : nullptr;
}

Reservation MemoryPool::take(std::size_t bytes) {
  const std::lock_guard lock(mutex_);
  return grant(bytes);
}

void MemoryPool::async_take(std::size_t bytes,
                            std::function<void(Reservation)> then,
                            std::function<bool()> is_given_up) {
  std::unique_lock lock(mutex_);
  waiters_.push_back({bytes, std::move(then), std::move(is_given_up)});
  serve_waiters(lock);
}

Reservation MemoryPool::grant(std::size_t bytes) {
  used_bytes_ += bytes;
  peak_bytes_ = std::max(peak_bytes_, used_bytes_);
  return std::make_shared<Held>(shared_from_this(), bytes);
}

void MemoryPool::serve_waiters(std::unique_lock<std::mutex>& lock) {
  std::vector<std::pair<Waiter, Reservation>> served;
  for (; !waiters_.empty(); waiters_.pop_front()) {
    const std::size_t bytes = waiters_.front().bytes;
    if (used_bytes_ > 0 && used_bytes_ + bytes > limit_bytes_ && !is_stopped_) break;
    served.emplace_back(std::move(waiters_.front()), grant(bytes));
  }
  lock.unlock();
  for (auto& [waiter, reservation] : served)
    waiter.then(std::move(reservation));
}

void MemoryPool::drop_given_up() {
  std::vector<Waiter> dropped;
  std::unique_lock lock(mutex_);
  for (Waiter& waiter : std::exchange(waiters_, {})) {
    if (waiter.is_given_up && waiter.is_given_up()) {
      dropped.push_back(std::move(waiter));
    } else {
      waiters_.push_back(std::move(waiter));
    }
  }
  serve_waiters(lock);
  for (const Waiter& waiter : dropped)
    waiter.then(nullptr);
}

void MemoryPool::tick(std::chrono::steady_clock::time_point now) {
  drop_given_up();
  std::vector<std::weak_ptr<Held>> due;
  {
    const std::lock_guard lock(mutex_);
    const auto passed = now - std::exchange(last_tick_, now).value_or(now);
    if (waiters_.empty()) return;
    // No client could make progress while this process was paused.
    contended_ += std::min<std::chrono::nanoseconds>(passed, std::chrono::seconds(1));
    for (auto& [held, reminded_at] : reminded_at_) {
      if (contended_ - reminded_at < kPatience) continue;
      reminded_at = contended_;
      due.push_back(held->weak_from_this());
    }
  }
  for (const auto& each : due) {
    const Reservation held = each.lock();
    if (held == nullptr) continue;
    std::unique_lock lock(mutex_);
    const auto remind = held->remind_;
    lock.unlock();
    if (remind) remind();
  }
}

void MemoryPool::stop() {
  std::unique_lock lock(mutex_);
  is_stopped_ = true;
  serve_waiters(lock);
}

std::size_t MemoryPool::used_bytes() const {
  const std::lock_guard lock(mutex_);
  return used_bytes_;
}

std::size_t MemoryPool::waiting() const {
  const std::lock_guard lock(mutex_);
  return waiters_.size();
}

std::size_t MemoryPool::take_peak_bytes() {
  const std::lock_guard lock(mutex_);
  return std::exchange(peak_bytes_, used_bytes_);
}

}  // namespace kvstore::platform
