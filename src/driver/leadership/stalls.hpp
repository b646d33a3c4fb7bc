// Detection of a log or a state machine that has stalled.
#pragma once

#include <cstdint>
#include <optional>

#include "raftkit/types.hpp"

namespace raftkit::driver {

/// A stall event that the driver reports for the operator's log.
struct StallReport {
  enum class Part : std::uint8_t { log, state_machine };
  enum class Stage : std::uint8_t { began, handing_over, ended };

  Part part = Part::log;
  Stage stage = Stage::began;
  std::uint64_t ticks = 0;  ///< without progress
  NodeId successor = {};    ///< handing_over only
};

/// Measures how long a worker has had work without finishing any of it.
///
/// A worker that is always slow is not stalled: the limit is four times the longest recent wait,
/// but at least `timeout_ticks` and at most five times that.
///
/// Owner: driver.
class StallWatch {
 public:
  explicit StallWatch(std::uint64_t timeout_ticks) : timeout_(timeout_ticks) {}

  void on_progress() { has_progressed_ = true; }
  /// Returns the stage that this tick begins, if any, with the length of the wait.
  [[nodiscard]] std::optional<StallReport> tick(StallReport::Part part, bool has_work);

  [[nodiscard]] std::uint64_t waited() const { return has_progressed_ ? 0 : waited_; }
  /// The worker has been busy for half of the timeout, and may be about to stall.
  [[nodiscard]] bool is_late() const { return waited() > timeout_ / 2; }
  [[nodiscard]] bool is_stalled() const { return is_stalled_; }

 private:
  std::uint64_t timeout_;
  std::uint64_t waited_ = 0;
  std::uint64_t recent_wait_ = 0;  // the longest one; fades while the worker is quick or idle
  bool has_progressed_ = false;    // since the last tick
  bool is_stalled_ = false;
};

}  // namespace raftkit::driver
