// A mutex that prefers requests to background work.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <mutex>

namespace kvstore::mvcc {

/// Background work acquires the mutex only while no request is waiting for it. Thread-safe.
class PriorityMutex {
 public:
  /// Unlocks the mutex when it is destroyed.
  class [[nodiscard]] Lock {
   public:
    explicit Lock(PriorityMutex& owner) : owner_(owner) {}
    Lock(const Lock&) = delete;
    Lock& operator=(const Lock&) = delete;
    Lock(Lock&&) = delete;
    Lock& operator=(Lock&&) = delete;
    ~Lock() { owner_.unlock(); }

   private:
    PriorityMutex& owner_;
  };

  /// Background work delays this call by one of its steps at most.
  Lock lock_for_request() {
    std::unique_lock lock(mutex_);
    ++waiting_requests_;
    changed_.wait(lock, [this] { return !is_locked_; });
    --waiting_requests_;
    is_locked_ = true;
    return Lock(*this);
  }
  Lock lock_for_background() {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [this] { return !is_locked_ && waiting_requests_ == 0; });
    is_locked_ = true;
    return Lock(*this);
  }

 private:
  void unlock() {
    {
      const std::lock_guard lock(mutex_);
      is_locked_ = false;
    }
    changed_.notify_all();
  }

  std::mutex mutex_;  // guards everything below
  std::condition_variable changed_;
  bool is_locked_ = false;
  std::size_t waiting_requests_ = 0;
};

}  // namespace kvstore::mvcc
