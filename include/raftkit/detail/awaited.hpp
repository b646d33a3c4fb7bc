// A completion handler for which a thread can wait.
#pragma once

#include <chrono>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <utility>

#include "raftkit/result.hpp"

namespace raftkit::detail {

/// The waiter can give up, because the application may have stopped the executor that would answer.
/// Copies share the result. Thread-safe.
template <class T>
class Awaited {
 public:
  void operator()(Result<T> result) const {
    const std::lock_guard lock(state_->mutex);
    state_->result.emplace(std::move(result));
    state_->is_given.notify_one();
  }
  template <class... Values>
  void operator()(error_code failed, Values... values) const {
    (*this)(failed ? Result<T>(Error(failed)) : Result<T>(std::move(values)...));
  }

  /// Errors: stopped · timed_out · that of the call.
  [[nodiscard]] Result<T> wait(const std::stop_token& stop,
                               std::chrono::milliseconds timeout = std::chrono::years(1)) const {
    std::unique_lock lock(state_->mutex);
    std::optional<Result<T>>& result = state_->result;
    state_->is_given.wait_for(lock, stop, timeout, [&] { return result.has_value(); });
    if (result) return *std::move(result);
    return stop.stop_requested() ? Errc::stopped : Errc::timed_out;
  }

 private:
  struct State {
    std::mutex mutex;  // guards result
    std::condition_variable_any is_given;
    std::optional<Result<T>> result;
  };
  std::shared_ptr<State> state_ = std::make_shared<State>();
};

/// Sleeps, and returns false as soon as a stop is requested.
[[nodiscard]] inline bool sleep_unless(const std::stop_token& stop,
                                       std::chrono::milliseconds time) {
  return Awaited<void>().wait(stop, time).error() == Errc::timed_out;
}

}  // namespace raftkit::detail
