// The lifecycle state of a driver.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>

#include "raftkit/result.hpp"

#include "base/unique_function.hpp"

namespace raftkit::driver {

/// A driver waits for its start, runs, is asked to stop, and stops. It can fail at any time, and
/// can then only stop. A leader that is asked to stop transfers leadership first.
///
/// Owner: driver.
class Life {
 public:
  void start() { is_started_ = true; }

  /// Refuses new requests from now on. Returns false if a stop was already requested.
  [[nodiscard]] bool begin_stop() {
    if (phase_ != Phase::running) return false;
    phase_ = Phase::stopping;
    return true;
  }
  /// `done` is called when tick() finds nothing to wait for, or at the deadline unless it expects
  /// results.
  void hand_over(base::UniqueFunction<void()> done, std::uint64_t deadline, bool awaits_successor) {
    handed_over_ = std::move(done);
    deadline_ = deadline;
    awaits_successor_ = awaits_successor;
  }
  /// The node has lost the leadership, and a stop does not end before `until`.
  void linger(std::uint64_t until) { lingers_until_ = until; }
  [[nodiscard]] bool lingers(std::uint64_t now) const { return now < lingers_until_; }
  struct Progress {
    bool is_leader = false;
    bool has_commands = false;     ///< queued, or under way
    bool expects_results = false;  ///< of commands that a working leader has got
  };
  void tick(const Progress& seen, std::uint64_t now) {
    const bool waits = seen.has_commands || (awaits_successor_ && (seen.is_leader || lingers(now)));
    if (phase_ == Phase::stopping && (!waits || (now >= deadline_ && !seen.expects_results)))
      handed_over_();
  }
  void end() { phase_ = Phase::over; }
  /// Calls the callback of hand_over() if it is still pending.
  void settle() { handed_over_(); }

  void fail(Error error) { failure_ = std::move(error); }
  /// The embedder may exit as soon as it sees a failure, so one that is still being written to the
  /// log stays hidden, at most until `deadline`.
  void hide_failure(std::uint64_t deadline) { hidden_until_ = deadline; }
  /// Returns whether the failure was hidden.
  [[nodiscard]] bool reveal_failure() { return std::exchange(hidden_until_, 0) != 0; }
  [[nodiscard]] bool must_reveal_failure(std::uint64_t now) const {
    return hidden_until_ != 0 && now >= hidden_until_;
  }
  [[nodiscard]] std::optional<Error> revealed_failure() const {
    return hidden_until_ != 0 && !has_ended() ? std::nullopt : failure_;
  }

  [[nodiscard]] bool is_started() const { return is_started_; }
  /// Returns true if the driver is neither stopping nor failed.
  [[nodiscard]] bool takes_requests() const { return phase_ == Phase::running && !failure_; }
  [[nodiscard]] bool is_stopping() const { return phase_ == Phase::stopping && !failure_; }
  /// Returns whether the stop waits for nothing any more, or only for results.
  [[nodiscard]] bool is_about_to_end(std::uint64_t now) const {
    return phase_ == Phase::stopping && (!handed_over_ || now >= deadline_);
  }
  [[nodiscard]] std::uint64_t deadline() const { return deadline_; }
  [[nodiscard]] bool has_ended() const { return phase_ == Phase::over; }
  /// Returns true if the driver has failed or stopped, so that late completions must be ignored.
  [[nodiscard]] bool is_over() const { return failure_.has_value() || has_ended(); }
  /// Returns the fatal error, if any.
  [[nodiscard]] const std::optional<Error>& failure() const { return failure_; }

 private:
  enum class Phase : std::uint8_t { running, stopping, over };

  bool is_started_ = false;
  bool awaits_successor_ = false;
  Phase phase_ = Phase::running;
  base::UniqueFunction<void()> handed_over_;
  std::uint64_t deadline_ = 0;       // in ticks
  std::uint64_t lingers_until_ = 0;  // in ticks
  std::optional<Error> failure_;
  std::uint64_t hidden_until_ = 0;  // in ticks; 0: the failure is not hidden
};

}  // namespace raftkit::driver
