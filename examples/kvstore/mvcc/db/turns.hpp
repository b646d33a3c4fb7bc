// Who may do now what only one may do at a time.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <mutex>

namespace kvstore::mvcc {

/// One at a time; work in the background waits until no request does. Thread-safe.
class Turns {
 public:
  class [[nodiscard]] Turn {
   public:
    explicit Turn(Turns& turns) : turns_(turns) {}
    Turn(const Turn&) = delete;
    Turn& operator=(const Turn&) = delete;
    Turn(Turn&&) = delete;
    Turn& operator=(Turn&&) = delete;
    ~Turn() { turns_.end(); }

   private:
    Turns& turns_;
  };

  /// Blocks for as long as one step of the work in the background takes.
  Turn take_for_request() {
    std::unique_lock lock(mutex_);
    ++waiting_requests_;
    changed_.wait(lock, [this] { return !is_taken_; });
    --waiting_requests_;
    is_taken_ = true;
    return Turn(*this);
  }
  Turn take_in_background() {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [this] { return !is_taken_ && waiting_requests_ == 0; });
    is_taken_ = true;
    return Turn(*this);
  }

 private:
  void end() {
    {
      const std::lock_guard lock(mutex_);
      is_taken_ = false;
    }
    changed_.notify_all();
  }

  std::mutex mutex_;  // guards everything below
  std::condition_variable changed_;
  bool is_taken_ = false;
  std::size_t waiting_requests_ = 0;
};

}  // namespace kvstore::mvcc
