// Who may do now what only one may do at a time.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <mutex>

namespace kvstore::mvcc {

/// One at a time; work in the background waits until no request does. Thread-safe.
class PriorityMutex {
 public:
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

  /// Blocks for as long as one step of the work in the background takes.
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
