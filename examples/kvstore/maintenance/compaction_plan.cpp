#include "maintenance/compaction_plan.hpp"

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <deque>
#include <system_error>

#include "raftkit/config.hpp"

namespace kvstore {

using raftkit::Errc;
using raftkit::Error;
using raftkit::Result;
using std::chrono::nanoseconds;

namespace {

// Below it the plan would do nothing else.
constexpr std::chrono::milliseconds kShortestTime{100};

std::optional<std::int64_t> parse_number(const std::string& text) {
  std::int64_t number = 0;
  const char* const end = text.data() + text.size();
  const auto read = std::from_chars(text.data(), end, number);
  if (read.ec != std::errc() || read.ptr != end || number < 0) return std::nullopt;
  return number;
}

/// Keeps the history of a retention period. It samples the current revision ten times per period,
/// or every six minutes if the period is longer than an hour. It compacts at the oldest sample:
/// first after a whole period, then once per period, or every hour if the period is longer.
class Periodic final : public CompactionPlan {
 public:
  Periodic(nanoseconds time, const Moment& start)
      : cycle_(std::min<nanoseconds>(time, std::chrono::hours(1))),
        most_notes_(static_cast<std::size_t>(time / interval()) + 1),
        notes_{start.revision},
        last_compaction_(start.time),
        wait_(time) {}

  [[nodiscard]] nanoseconds interval() const override { return cycle_ / 10; }

  [[nodiscard]] std::optional<std::int64_t> next(const Moment& now) override {
    std::optional<std::int64_t> revision;
    if (now.is_leader && now.time - last_compaction_ >= wait_) {
      wait_ = cycle_;
      revision = notes_.front();
    }
    notes_.push_back(now.revision);
    if (notes_.size() > most_notes_) notes_.pop_front();
    return revision;
  }
  void on_compacted(Time now) override { last_compaction_ = now; }

 private:
  nanoseconds cycle_;
  std::size_t most_notes_;
  std::deque<std::int64_t> notes_;
  Time last_compaction_;
  nanoseconds wait_;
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
  if (const auto hours = parse_number(text)) {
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
  const auto revisions = parse_number(text);
  if (revisions) return Retention{.time = {}, .revisions = *revisions};
  return Error(
      Errc::invalid_option,
      "--auto-compaction-retention=" + text +
          ": with --auto-compaction-mode=revision the value must be a number of revisions");
}

std::unique_ptr<CompactionPlan> make_compaction_plan(const Retention& retention,
                                                     const CompactionPlan::Moment& start) {
  if (retention.time.count() > 0) return std::make_unique<Periodic>(retention.time, start);
  if (retention.revisions > 0) return std::make_unique<ByRevision>(retention.revisions);
  return nullptr;
}

}  // namespace kvstore
