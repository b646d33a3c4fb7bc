// An interface for observing calls, used by metrics and by the log of slow requests.
#pragma once

#include <chrono>
#include <cstddef>
#include <optional>
#include <utility>

#include "grpc/status.hpp"

namespace kvstore {

/// Receives each event of the calls to one method exactly once. Must not block. Owner: the thread
/// of the calls.
class CallObserver {
 public:
  CallObserver() = default;
  CallObserver(const CallObserver&) = delete;
  CallObserver& operator=(const CallObserver&) = delete;
  CallObserver(CallObserver&&) = delete;
  CallObserver& operator=(CallObserver&&) = delete;
  virtual ~CallObserver() = default;

  virtual void on_start() = 0;
  virtual void on_received(std::size_t bytes) = 0;
  virtual void on_sent(std::size_t bytes) = 0;
  virtual void on_end(StatusCode code, std::chrono::nanoseconds took) = 0;
};

/// Reports the events of one call to its observer, if it has one. Owner: the call's thread.
class ObservedCall {
 public:
  /// `observer` must stay alive until end().
  void start(CallObserver* observer) {
    observer_ = observer;
    if (observer_ == nullptr) return;
    begin_ = Clock::now();
    observer_->on_start();
  }
  void received(std::size_t bytes) {
    if (observer_ != nullptr) observer_->on_received(bytes);
  }
  void sent(std::size_t bytes) {
    if (observer_ != nullptr) observer_->on_sent(bytes);
  }
  /// The time that the client takes to read a response is not part of the call's duration.
  void begin_response() { answered_ = Clock::now(); }
  /// Reports the end of the call. Only the first end() has an effect.
  void end(StatusCode code) {
    if (auto* observer = std::exchange(observer_, nullptr))
      observer->on_end(code, (answered_ ? *answered_ : Clock::now()) - begin_);
  }

 private:
  using Clock = std::chrono::steady_clock;

  CallObserver* observer_ = nullptr;
  Clock::time_point begin_;
  std::optional<Clock::time_point> answered_;
};

}  // namespace kvstore
