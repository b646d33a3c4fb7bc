#include "testing/simulation/checks/sim_cluster_time.hpp"

#include <algorithm>

#include "sessions/encoding.hpp"

namespace raftkit::testing {

namespace {

/// Returns the time of a clock that showed `stamp`, and has run at `percent` of the true speed.
std::int64_t time_at(const SimClusterTime::Stamp& stamp, SimTime now, std::int64_t percent) {
  return static_cast<std::int64_t>(stamp.cluster_time) +
         (now - stamp.true_time) / 100 * percent / milliseconds(1);
}

}  // namespace

void SimClusterTime::appended(const PersistBatch& batch, Term term, SimTime now) {
  for (const Entry& entry : batch.append) {
    if (entry.id.term == term && entry.id.index > checked_)
      appended_at_.try_emplace({entry.id.index, term}, now);
  }
}

void SimClusterTime::applied(const driver::ApplyBatch& batch) {
  constexpr std::int64_t fastest_percent = 111;
  constexpr std::int64_t rounding = 3;  // of two clocks, and the delay of an event loop
  for (const Command& command : batch.commands) {
    const auto appended = appended_at_.find({command.id.index, command.id.term});
    const auto given = sessions::stamp_of(command.payload);
    state_time_ = std::max(state_time_, given.value_or(0));
    if (appended == appended_at_.end() || !given) continue;
    const Stamp stamp{appended->second, state_time_};
    const std::int64_t excess = static_cast<std::int64_t>(stamp.cluster_time) -
                                time_at(tightest_, stamp.true_time, fastest_percent);
    require(!latest_ || excess <= rounding,
            "time: the command at ",
            command.id.index,
            " is ",
            excess,
            " ms ahead of the fastest clock");
    if (!latest_ || excess < 0) tightest_ = stamp;
    latest_ = stamp;
  }
  checked_ = std::max(checked_, batch.last.index);
  appended_at_.erase(appended_at_.begin(), appended_at_.lower_bound({checked_ + 1, Term()}));
}

milliseconds SimClusterTime::lost_since(const Stamp& earlier) const {
  constexpr std::int64_t slowest_percent = 90;
  const Stamp last = latest_.value_or(earlier);
  return milliseconds(time_at(earlier, last.true_time, slowest_percent) -
                      static_cast<std::int64_t>(last.cluster_time));
}

}  // namespace raftkit::testing
