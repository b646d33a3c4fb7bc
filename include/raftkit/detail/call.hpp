// The part of an interruptible call that the code which carries it out sees.
#pragma once

#include <chrono>
#include <memory>
#include <optional>

namespace raftkit::detail {

/// Decides the race between a call's work and its timeout or cancellation. Thread-safe.
class Call {
 public:
  Call() = default;
  Call(const Call&) = delete;
  Call(Call&&) = delete;
  Call& operator=(const Call&) = delete;
  Call& operator=(Call&&) = delete;
  virtual ~Call() = default;

  /// The work is about to have an effect. Returns false if the caller was told that it has none.
  [[nodiscard]] virtual bool begin() = 0;
  /// The work that began has had no effect after all.
  virtual void take_back() = 0;
  /// Returns whether the caller has its answer.
  [[nodiscard]] virtual bool has_ended() const = 0;
  /// Returns for how long the caller still waits, if it has a timeout.
  [[nodiscard]] virtual std::optional<std::chrono::nanoseconds> time_left() const { return {}; }
};

/// Null for a call that nothing can interrupt.
using CallPtr = std::shared_ptr<Call>;

}  // namespace raftkit::detail
