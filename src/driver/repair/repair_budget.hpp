// The limit on automatic repairs.
#pragma once

#include <cstdint>
#include <vector>

#include "raftkit/result.hpp"

namespace raftkit::driver {

/// A disk that loses data again and again must be replaced, and repairs would only hide that.
/// Owner: one thread.
class RepairBudget {
 public:
  explicit RepairBudget(std::uint32_t max_repairs) : max_repairs_(max_repairs) {}

  /// Errors: corrupt_data, which includes `damage`.
  [[nodiscard]] Result<void> take(std::uint64_t now_nanoseconds, const Error& damage) {
    constexpr std::uint64_t day = std::uint64_t{86'400} * 1'000'000'000;
    if (max_repairs_ == 0) return Error(Errc::corrupt_data, damage.message());
    std::erase_if(times_, [&](std::uint64_t time) { return now_nanoseconds - time >= day; });
    times_.push_back(now_nanoseconds);
    if (times_.size() <= max_repairs_) return {};
    return Error(Errc::corrupt_data,
                 damage.message() + ". Damage was found " + std::to_string(times_.size()) +
                     " times within 24 hours, so the disk that holds these data is probably "
                     "failing: replace it");
  }

 private:
  std::uint32_t max_repairs_;
  std::vector<std::uint64_t> times_;
};

}  // namespace raftkit::driver
