// The alarms of all groups on one timer.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <set>
#include <utility>

#include "raftkit/types.hpp"

#include "hub/ports.hpp"

namespace raftkit::hub {

/// Each group has at most one alarm, and keeps the time of it. Owner: hub.
class Alarms {
 public:
  using Time = std::optional<std::uint64_t>;  ///< as HostPorts::now()

  explicit Alarms(HostPorts& ports) : ports_(ports) {}

  /// Replaces the group's alarm at `time`, and updates `time`.
  void set(GroupId group, Time& time, std::uint32_t milliseconds) {
    cancel(group, time);
    time = ports_.now() + std::uint64_t{milliseconds} * kMillisecond;
    due_.emplace(*time, group);
  }
  void cancel(GroupId group, Time& time) {
    if (time) due_.erase({*time, group});
    time.reset();
  }

  /// Called when the timer has expired. Returns the time up to which alarms are due.
  [[nodiscard]] std::uint64_t expired() {
    // The timer may follow another clock than now(), and end a little early by this one.
    const std::uint64_t armed = std::exchange(armed_, std::nullopt).value_or(0);
    return std::max(armed, ports_.now());
  }
  /// Removes and returns a group whose alarm is due at `time`.
  [[nodiscard]] std::optional<GroupId> take_due(std::uint64_t time) {
    if (due_.empty() || due_.begin()->first > time) return std::nullopt;
    return due_.extract(due_.begin()).value().second;
  }

  /// Sets the timer for the first alarm. The time is rounded up to milliseconds, so that the alarms
  /// of many groups share one wake-up.
  void arm() {
    if (due_.empty() || (armed_ && *armed_ < due_.begin()->first + kMillisecond)) return;
    const std::uint64_t now = ports_.now();
    const std::uint64_t wait = std::max(due_.begin()->first, now) - now;
    const std::uint64_t milliseconds = (wait + kMillisecond - 1) / kMillisecond;
    armed_ = now + milliseconds * kMillisecond;
    ports_.set_alarm(static_cast<std::uint32_t>(milliseconds));
  }

 private:
  static constexpr std::uint64_t kMillisecond = 1'000'000;

  HostPorts& ports_;
  std::set<std::pair<std::uint64_t, GroupId>> due_;
  Time armed_;
};

}  // namespace raftkit::hub
