#include "maintenance/compaction_plan.hpp"

#include <algorithm>
#include <cstddef>
#include <deque>
#include <span>
#include <system_error>

#include "raftkit/config.hpp"
#include "raftkit/crc32c.hpp"
#include "raftkit/detail/text.hpp"

#include "mvcc/records.hpp"

namespace kvstore {

using raftkit::Errc;
using raftkit::Error;
using raftkit::Result;
using std::chrono::nanoseconds;

namespace {

// Below it the plan would do nothing else.
constexpr std::chrono::milliseconds kShortestTime{100};

std::optional<std::int64_t> parse_count(const std::string& text) {
  const auto number = raftkit::parse_number<std::int64_t>(text);
  return number >= 0 ? number : std::nullopt;
}

std::string checksum_of_samples(std::string_view bytes) {
  return mvcc::encode_number(raftkit::crc32c(std::as_bytes(std::span(bytes))));
}

/// Keeps the history of a retention period. It samples the current revision ten times per period,
/// or every six minutes if the period is longer than an hour. It compacts at the newest sample that
/// is older than the period: once per period, or every hour if the period is longer.
///
/// Samples age only while the member runs. A wall clock that is wrong at a start could otherwise
/// make the member compact all history.
class Periodic final : public CompactionPlan {
 public:
  Periodic(nanoseconds period, const Moment& start, std::string_view saved)
      : period_(period),
        cycle_(std::min<nanoseconds>(period, std::chrono::hours(1))),
        due_(start.time) {
    load(saved, start);
    sample(start);
  }

  [[nodiscard]] nanoseconds interval() const override { return cycle_ / 10; }

  [[nodiscard]] std::optional<std::int64_t> next(const Moment& now) override {
    sample(now);
    const auto is_old = [&](const Moment& each) { return now.time - each.time >= period_; };
    while (samples_.size() > 1 && is_old(samples_[1]))
      samples_.pop_front();
    if (!now.is_leader || now.time < due_ || !is_old(samples_.front())) return std::nullopt;
    return samples_.front().revision;
  }
  void on_compacted(Time now) override { due_ = now + cycle_; }

  [[nodiscard]] std::string save(Time now) const override {
    std::string bytes;
    for (const Moment& each : samples_) {
      bytes += mvcc::encode_number(static_cast<std::uint64_t>((now - each.time) / nanoseconds(1)));
      bytes += mvcc::encode_number(static_cast<std::uint64_t>(each.revision));
    }
    return checksum_of_samples(bytes) + bytes;
  }

 private:
  void sample(const Moment& now) {
    if (samples_.empty() || samples_.back().revision != now.revision) samples_.push_back(now);
  }

  void load(std::string_view saved, const Moment& start) {
    constexpr std::size_t size = mvcc::kNumberBytes;
    if (saved.size() < size || !saved.starts_with(checksum_of_samples(saved.substr(size)))) return;
    const auto number = [&](std::size_t at) {
      return static_cast<std::int64_t>(mvcc::decode_number(saved.substr(at, size)).value_or(0));
    };
    // A revision that the store does not have belongs to a history that was given up.
    for (std::size_t at = size;
         at + 2 * size <= saved.size() && number(at + size) <= start.revision;
         at += 2 * size)
      samples_.push_back(
          {.time = start.time - nanoseconds(number(at)), .revision = number(at + size)});
  }

  nanoseconds period_;
  nanoseconds cycle_;
  Time due_;
  std::deque<Moment> samples_;  // The oldest is first.
};

/// Keeps a number of revisions.
class ByRevision final : public CompactionPlan {
 public:
  explicit ByRevision(std::int64_t revisions) : revisions_(revisions) {}

  [[nodiscard]] nanoseconds interval() const override { return std::chrono::minutes(5); }

  [[nodiscard]] std::optional<std::int64_t> next(const Moment& now) override {
    planned_ = now.revision - revisions_;
    if (!now.is_leader || planned_ <= 0 || planned_ == compacted_) return std::nullopt;
    return planned_;
  }
  void on_compacted(Time /*now*/) override { compacted_ = planned_; }

 private:
  std::int64_t revisions_;
  std::int64_t planned_ = 0;
  std::int64_t compacted_ = 0;
};

Result<Retention> parse_time(const std::string& text) {
  Retention retention;
  if (const auto hours = parse_count(text)) {
    constexpr auto most = std::chrono::duration_cast<std::chrono::hours>(nanoseconds::max());
    if (*hours <= most.count()) {
      retention.time = std::chrono::hours(*hours);
      return retention;
    }
  } else if (raftkit::config::bind(retention.time)->set(text)) {
    if (retention.time.count() == 0 || retention.time >= kShortestTime) return retention;
  }
  return Error(
      Errc::invalid_option,
      "--auto-compaction-retention=" + text +
          ": the value must be a number of hours, or a duration of at least 100ms such as 30m");
}

}  // namespace

Result<Retention> parse_retention(const std::string& mode, const std::string& given) {
  // Templates write an option without a value for its default.
  const std::string text = given.empty() ? "0" : given;
  if (mode == "periodic" || mode.empty()) return parse_time(text);
  if (mode != "revision") {
    return Error(Errc::invalid_option,
                 "--auto-compaction-mode=" + mode + " must be periodic or revision");
  }
  const auto revisions = parse_count(text);
  if (revisions) return Retention{.time = {}, .revisions = *revisions};
  return Error(
      Errc::invalid_option,
      "--auto-compaction-retention=" + text +
          ": with --auto-compaction-mode=revision the value must be a number of revisions");
}

std::unique_ptr<CompactionPlan> make_compaction_plan(const Retention& retention,
                                                     const CompactionPlan::Moment& start,
                                                     std::string_view saved) {
  if (retention.time.count() > 0) return std::make_unique<Periodic>(retention.time, start, saved);
  if (retention.revisions > 0) return std::make_unique<ByRevision>(retention.revisions);
  return nullptr;
}

}  // namespace kvstore
