// When a node ticks, and when a timer has to wake it for that.
#pragma once

#include <chrono>
#include <optional>

namespace raftkit::runtime {

/// A tick is due once per interval. An idle follower is woken as often by its leader, so its ticks
/// are deferred: it takes what is due just before it reads the leader's message, and the timer only
/// wakes it when an interval has passed without one. Any other work ends that, and first takes what
/// is due: each message and each request finds the same count as with a punctual timer.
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
  /// For the timer. Each of the calls below may change it.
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

  /// A follower is about to read a message of its leader.
  [[nodiscard]] Due on_leader(Clock::time_point now) {
    has_heard_ = true;
    return take_deferred(now);
  }

  /// The node is about to do anything else, or follows no leader.
  [[nodiscard]] Due stop_deferring(Clock::time_point now) {
    const Due due = take_deferred(now);
    is_deferring_ = has_heard_ = false;
    return due;
  }

 private:
  [[nodiscard]] Due take_deferred(Clock::time_point now) {
    return is_deferring_ && now >= due_ ? take(now) : Due{};
  }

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
  bool has_heard_ = false;  // of the leader, since the last timer or other work
};

}  // namespace raftkit::runtime
