#include "runtime/scrubber.hpp"

#include <algorithm>
#include <utility>

#include "base/no_throw.hpp"
#include "runtime/engine.hpp"
#include "runtime/group.hpp"

namespace raftkit::runtime {

Scrubber::Scrubber(Engine& engine, const HealthOptions& options, std::chrono::milliseconds tick)
    : engine_(engine),
      interval_ticks_(
          options.check_interval.count() == 0
              ? 0
              : static_cast<std::uint64_t>(std::max(options.check_interval, tick) / tick)),
      step_bytes_(std::max<std::size_t>(
          1,
          driver::saturated_product(options.check_bytes_per_second,
                                    static_cast<std::uint64_t>(tick.count())) /
              1'000)),
      budget_(options.max_repairs) {
  // A process that is restarted more often than the interval must be checked too.
  const auto first_rest =
      std::min<std::chrono::milliseconds>(options.check_interval / 4, std::chrono::minutes(15));
  rest_ticks_ = std::min(interval_ticks_, static_cast<std::uint64_t>(first_rest / tick) + 1);
}

void Scrubber::tick() {
  if (phase_ == Phase::resting && rest_ticks_ > 0 && --rest_ticks_ == 0)
    phase_ = Phase::reading_log;
  if (!steps_.empty()) {
    if (const auto group = engine_.find(steps_.front())) group->checks().step(step_bytes_);
    steps_.pop_front();
  } else if (phase_ == Phase::reading_log) {
    read_log();
  } else if (phase_ == Phase::checking_groups || phase_ == Phase::shrinking_logs) {
    visit_groups();
  }
}

void Scrubber::suspect_log(GroupId group, const Error& damage) {
  if (retry_ticks_ > 0 || phase_ == Phase::reading_log || phase_ == Phase::awaiting_disk) return;
  suspicion_.emplace(group, damage);
  unvisited_.clear();
  phase_ = Phase::reading_log;
}

void Scrubber::read_log() {
  phase_ = Phase::awaiting_disk;
  engine_.after_writes([this] {
    auto has_more =
        base::no_throw(Errc::io_error, [this] { return engine_.log().scrub(step_bytes_); });
    engine_.in_strand({nullptr, [this, has_more = std::move(has_more)] {
                         if (!engine_.is_finished()) on_log_read(has_more);
                       }});
  });
}

void Scrubber::on_log_read(const Result<bool>& has_more) {
  phase_ = Phase::reading_log;
  if (has_more && *has_more) return;
  phase_ = Phase::checking_groups;
  for (const auto& group : engine_.groups())
    unvisited_.push_back(group->id());
  const auto suspicion = std::exchange(suspicion_, std::nullopt);
  if (!has_more && has_more.error() == Errc::corrupt_data) {
    if (on_log_damaged(has_more.error())) phase_ = Phase::shrinking_logs;
  } else if (suspicion) {
    if (const auto group = engine_.find(suspicion->first)) group->driver().fail(suspicion->second);
  } else if (!has_more) {
    engine_.log_sink().log(LogLevel::warn,
                           "log_not_checked",
                           "the log could not be checked",
                           {{"error", has_more.error().message()}});
  } else if (std::exchange(retry_ticks_, 0) > 0) {
    engine_.metrics().add(CounterMetric::repairs, 1);
    engine_.log_sink().log(
        LogLevel::info, "log_repaired", "snapshots have replaced the damaged part of the log");
    // Only now, so that the member can start again.
    if (!may_go_on_) engine_.hub().fail(may_go_on_.error());
  }
}

/// Returns whether the log may be repaired.
bool Scrubber::on_log_damaged(const Error& damage) {
  if (retry_ticks_ == 0) {
    engine_.metrics().add(CounterMetric::damage_found, 1);
    may_go_on_ = budget_.take(engine_.now(), damage);
  }
  if (engine_.options().health.max_repairs == 0) {
    engine_.hub().fail(damage);
    return false;
  }
  retry_ticks_ = std::max<std::uint64_t>(std::min(2 * retry_ticks_, interval_ticks_),
                                         engine_.options().hub.election_timeout_ticks);
  engine_.log_sink().log(LogLevel::error,
                         "log_damaged",
                         "the log is damaged, and snapshots are being taken to replace that part. "
                         "If this line repeats, a "
                         "replica is stopped, is not healthy or cannot take snapshots",
                         {{"error", damage.message()}});
  return true;
}

void Scrubber::visit_groups() {
  constexpr std::size_t snapshots_per_tick = 16;
  const bool shrinks = phase_ == Phase::shrinking_logs;
  // Damage that stays must not end the checks of the groups.
  const bool checks = !shrinks || (interval_ticks_ > 0 && retry_ticks_ >= interval_ticks_);
  for (std::size_t left = checks ? 1 : snapshots_per_tick; left > 0 && !unvisited_.empty();
       --left) {
    const auto group = engine_.find(unvisited_.back());
    if (group != nullptr && shrinks) group->driver().retention().drop_before();
    if (group != nullptr && checks) group->checks().take_turn();
    unvisited_.pop_back();
  }
  if (!unvisited_.empty()) return;
  phase_ = Phase::resting;
  rest_ticks_ = shrinks ? retry_ticks_ : interval_ticks_;
}

}  // namespace raftkit::runtime
