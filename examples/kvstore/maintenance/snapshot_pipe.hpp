// A bounded queue that carries a backup from the thread that exports it to the thread of its call.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <deque>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

namespace kvstore {

/// Thread-safe.
class SnapshotPipe {
 public:
  /// Waits while the queue is full. Returns false if the pipe is closed.
  [[nodiscard]] bool push(std::string message) {
    std::unique_lock lock(mutex_);
    has_room_.wait(lock, [this] { return is_closed_ || messages_.size() < kMaxMessages; });
    if (is_closed_) return false;
    messages_.push_back(std::move(message));
    return true;
  }

  /// Returns the oldest message, if there is one. It never waits for one.
  [[nodiscard]] std::optional<std::string> pop() {
    const std::lock_guard lock(mutex_);
    if (messages_.empty()) return std::nullopt;
    std::string message = std::move(messages_.front());
    messages_.pop_front();
    has_room_.notify_one();
    return message;
  }

  /// Cancels the export. Only the first reason is kept.
  void close(std::string reason) {
    const std::lock_guard lock(mutex_);
    if (is_closed_) return;
    is_closed_ = true;
    reason_ = std::move(reason);
    messages_.clear();
    has_room_.notify_one();
  }

  [[nodiscard]] bool is_closed() const { return is_closed_; }
  [[nodiscard]] std::string reason() const {
    const std::lock_guard lock(mutex_);
    return reason_;
  }

 private:
  static constexpr std::size_t kMaxMessages = 32;  // 1 MiB

  mutable std::mutex mutex_;  // It guards all other members, except for reads of is_closed_.
  std::condition_variable has_room_;
  std::deque<std::string> messages_;
  std::atomic<bool> is_closed_ = false;
  std::string reason_;
};

}  // namespace kvstore
