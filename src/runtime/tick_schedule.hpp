// When a node ticks, and when a timer has to wake it for that.
#pragma once

#include <chrono>
#include <optional>

namespace raftkit::runtime {

/// A tick is due once per interval. A follower is woken as often by its leader, so its ticks are
/// deferred: it takes what is due just before it reads a message, and the timer only wakes it when
/// an interval has passed without one. Each message finds the same count as with a punctual timer.
///
/// Owner: the node's strand.
class TickSchedule {
 public:
  using Clock = std::chrono::steady_clock;

  struct Due {
    int ticks = 0;
    /// For how long the timer was overdue, if that was more than an interval.
    std::optional<Clock::duration> stall;
  };

  explicit TickSchedule(Clock::duration interval) : interval_(interval) {}

  void start(Clock::time_point now) { due_ = now + interval_; }
  /// For the timer. It changes when ticks are taken, and with stop_deferring().
  [[nodiscard]] Clock::time_point wake_at() const {
    return is_deferring_ ? due_ + interval_ : due_;
  }

  [[nodiscard]] Due on_timer(Clock::time_point now) {
    if (now < wake_at()) return {};  // it expired just before it was set anew
    const Due due = take(now);
    is_deferring_ = !is_deferring_ && has_heard_;
    has_heard_ = false;
    return due;
  }

  /// A follower is about to read a message.
  [[nodiscard]] Due on_message(Clock::time_point now) {
    has_heard_ = true;
    return is_deferring_ && now >= due_ ? take(now) : Due{};
  }

  /// The node is no follower. Returns whether wake_at() has changed.
  [[nodiscard]] bool stop_deferring() {
    const bool was_deferring = is_deferring_;
    is_deferring_ = has_heard_ = false;
    return was_deferring;
  }

 private:
  [[nodiscard]] Due take(Clock::time_point now) {
    // A process that was stopped for a while has missed ticks, not lived through them: catching up
    // in a burst would let it time out, or campaign, before it has read a single waiting message.
    if (const Clock::duration late = now - wake_at(); late > interval_) {
      start(now);
      return {.ticks = 1, .stall = late};
    }
    const int ticks = is_deferring_ && now >= wake_at() ? 2 : 1;
    due_ += ticks * interval_;
    return {.ticks = ticks, .stall = std::nullopt};
  }

  Clock::duration interval_;
  Clock::time_point due_;
  bool is_deferring_ = false;
  bool has_heard_ = false;  // since the timer last woke the node
};

}  // namespace raftkit::runtime
